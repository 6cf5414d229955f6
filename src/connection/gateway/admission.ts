// Decides whether a remote gateway may connect, and under which cluster name. The name selects the rules for
// the connection, so it must belong to the login. Source: gateway.md §6.

import { areInOtherPairs } from "../../lib/pair-name.ts";
import { configuredFor, isOwnRegion, namesServer, regionOf } from "../../lib/region-name.ts";
import type { Connect } from "../../protocol/connect.ts";
import { type CertificateNames, userNamesOf } from "../session/transport.ts";
import { entryOf, type GatewayOptions } from "./options.ts";

/** The credentials that a gateway presented. */
export interface GatewayLogin {
  readonly asked: Connect;
  /** The names in its certificate; null without TLS. */
  readonly certificate: CertificateNames | null;
}

export interface GatewayRefusal {
  readonly reason: "Authentication Failure" | "Wrong Gateway" | "Maximum Connections Exceeded";
  /** The text of the -ERR that is sent to the peer. */
  readonly answer: string;
  /** The reason for our log; "" if it has been logged already. */
  readonly why: string;
  /** Whether the peer's certificate matches none of the configured URLs. */
  readonly isUnknownHost?: boolean;
}

export type PasswordCheck = (given: string, wanted: string) => boolean | "waits";

/** Returns the reason to refuse a gateway, null if it may connect, or "waits" while its password is being
 *  checked. It is called at each login, and again for open connections after a reload. `matches` compares the
 *  given password with the configured password, which may be a hash. */
export function refusalOf(
  options: GatewayOptions,
  login: GatewayLogin,
  matches: PasswordCheck,
): GatewayRefusal | "waits" | null {
  const refusal = loginRefusal(options, login, matches);
  if (refusal !== null) return refusal;
  const { gateway } = login.asked;
  const fault = nameFault(options, gateway);
  if (fault === null) return null;
  const answer = `Connection to gateway "${options.identity.gateway}" rejected`;
  return { reason: "Wrong Gateway", answer, why: `gateway "${gateway}" ${fault}` };
}

/** Returns why a gateway may not use this name, or null if it may. A server of our own region always needs an
 *  entry in `gateways`, even without reject_unknown. Such a server is trusted: it can take over from us as
 *  the active server, and can report incidents on behalf of our region. */
function nameFault(options: GatewayOptions, gateway: string): string | null {
  const own = options.identity.gateway;
  const isListed = entryOf(options, gateway) !== undefined;
  if (!isListed && gateway !== own && regionOf(gateway) === own)
    return `is in this region, but the name "${own}" implies a region with one gateway; rename one of them`;
  // Otherwise an unlisted pair of sidecars would bypass its region's rules and login.
  if (!isListed && namesServer(gateway) && options.remotes.some(({ name }) => areInOtherPairs(name, gateway)))
    return `is another pair of a listed region; use the same pairs block here, or list ${regionOf(gateway)} with that region's rules`;
  if (!isOwnRegion(own, gateway))
    return isListed || !options.rejectUnknown ? null : "is not in gateways (reject_unknown)";
  if (gateway === own) return "has the name of this server; give each server its own gateway.name";
  return isListed ? null : "is in this region, which is not in gateways; add it with the URL of each server";
}

/** Returns a key that is the same for all connections that one gateway opens with the same login. Only a
 *  connection with the same key may continue a resumable link. */
export function ownerOf({ asked, certificate }: GatewayLogin): string {
  return JSON.stringify([asked.gateway, asked.name, asked.user, certificate?.all ?? []]);
}

/** Checks that the credentials and the certificate belong to the claimed gateway name. Returns the same
 *  values as refusalOf(). */
export function loginRefusal(
  options: GatewayOptions,
  { asked, certificate }: GatewayLogin,
  matches: PasswordCheck,
): GatewayRefusal | "waits" | null {
  const denied = (fault: string): GatewayRefusal => ({
    reason: "Authentication Failure",
    answer: "Authorization Violation",
    why: `gateway "${asked.gateway}" may not connect: ${fault}`,
  });
  const { verifyAndMap, knownHosts, logins } = options;
  if (asked.account !== "") return denied("its CONNECT names an account, which gateways never do");
  const hosts = (knownHosts && configuredFor(knownHosts, asked.gateway)) ?? [];
  const named = certificate?.hosts ?? [];
  if (knownHosts !== null && !named.some((name) => hosts.some((host) => covers(name, host)))) {
    const fault =
      hosts.length === 0
        ? "gateway.gateways has no URL for it"
        : `its certificate is for ${listed(named)}, but its URLs in gateways have ${listed(hosts)}`;
    return { ...denied(`${fault} (verify_cert_and_check_known_urls)`), isUnknownHost: true };
  }
  const { user, password } = configuredFor(logins, asked.gateway) ?? options;
  if (verifyAndMap) {
    const isNamed = user !== null && userNamesOf(certificate).includes(user);
    return isNamed ? null : denied("its certificate does not name authorization.user (verify_and_map)");
  }
  if (user === null) return null;
  const isRight = matches(asked.pass, password ?? "");
  if (isRight === "waits") return "waits";
  return isRight && asked.user === user ? null : denied("wrong user or password");
}

function listed(hosts: readonly string[]): string {
  return hosts.length === 0 ? "no host" : hosts.join(", ");
}

/** Reports whether a name in a certificate covers the host. A `*` matches the first label only. */
export function covers(name: string, host: string): boolean {
  const [wanted, given] = [name, host].map((text) => text.toLowerCase().split("."));
  if (wanted!.length !== given!.length) return false;
  return wanted!.every((label, i) => label === given![i] || (i === 0 && label === "*"));
}
