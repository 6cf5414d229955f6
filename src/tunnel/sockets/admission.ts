// Decides whether a peer may connect to a tunnel. The login is checked as on any gateway. In addition, the
// peer's region must be allowed on the port that it dialed.

import { isAddress } from "../../connection/dialing/tls-name.ts";
import {
  type GatewayLogin,
  type GatewayRefusal,
  loginRefusal,
  type PasswordCheck,
} from "../../connection/gateway/admission.ts";
import type { Fields } from "../../protocol/documents.ts";
import type { TunnelOptions } from "../base/options.ts";
import type { Purpose } from "../lines/extensions.ts";

export interface TunnelLogin extends GatewayLogin {
  /** All fields of the peer's CONNECT. */
  readonly fields: Fields;
  /** Why the peer has dialed, or null if it is not a tunnel. */
  readonly purpose: Purpose | null;
}

export interface TunnelRefusal extends GatewayRefusal {
  /** Whether the credentials are valid, but the region has no entry in `gateway.gateways`. */
  readonly isUnlisted?: boolean;
}

/** The port on which the peer has connected. */
interface Port {
  /** It is "outbound" for the `tunnel_port` of `region`, and "inbound" for `listen`. */
  readonly direction: "outbound" | "inbound";
  readonly region: string;
}

/** Returns why the peer is refused, or null if it may connect. Returns "waits" while its password is still
 *  being checked. */
export function refusalAt(
  { options, regions }: { readonly options: TunnelOptions; readonly regions: ReadonlyMap<string, unknown> },
  { direction, region }: Port,
  login: TunnelLogin,
  matches: PasswordCheck,
): TunnelRefusal | "waits" | null {
  const { gateway } = login.asked;
  const own = options.identity.gateway;
  const wrong = (why: string): TunnelRefusal => {
    const text = `Connection to gateway "${direction === "inbound" ? own : region}" rejected: ${why}`;
    return { reason: "Wrong Gateway", answer: text, why: text };
  };
  if (gateway === "") return wrong("only gateways may connect to this port");
  const { hop } = options;
  // The co-located nats-server has already been authenticated by its TLS certificate.
  const isProven = hop !== null && direction === "outbound";
  const refusal = isProven ? null : (hop === null ? loginRefusal : serverRefusal)(options, login, matches);
  if (refusal === "waits") return refusal;
  if (refusal !== null) {
    const key = options.logins.has(gateway) ? `gateway.gateways[${gateway}]` : "gateway";
    return { ...refusal, why: `${refusal.why}; see ${key}.authorization and gateway.tls` };
  }
  if (direction === "outbound") {
    const why = `gateway.gateways[${region}].tunnel_port is for "${own}"; "${gateway}" must dial gateway.listen`;
    return gateway === own ? null : wrong(why);
  }
  if (login.purpose === "redial" && hop === null)
    return gateway === own ? null : wrong(`only "${own}" may announce a redial`);
  if (login.purpose === "ask" && gateway === own) return null;
  if (gateway === own) return wrong(`gateway.listen is for other regions; "${own}" must dial a tunnel_port`);
  if (regions.has(gateway) || (hop !== null && !options.rejectUnknown)) return null;
  if (hop !== null) return wrong(`"${gateway}" is not in gateways (reject_unknown_cluster)`);
  return { ...wrong(`"${gateway}" has no entry in gateway.gateways of its tunnels`), isUnlisted: true };
}

/** Checks a login exactly as a nats-server does. With `verify_cert_and_check_known_urls`, it accepts a
 *  certificate for any configured gateway's DNS name, whichever region the peer claims to be, and then
 *  requires no password. Source: gateway.md §6. */
const serverRefusal: typeof loginRefusal = (options, login, matches) => {
  const { knownHosts, verifyAndMap } = options;
  if (knownHosts === null) return loginRefusal(options, login, matches);
  const hosts = [...knownHosts.values()].flat().filter((host) => !isAddress(host));
  const anyEntry = new Map([[login.asked.gateway, hosts]]);
  const refusal = loginRefusal(
    { ...options, knownHosts: anyEntry, verifyAndMap: false, user: null },
    login,
    matches,
  );
  return refusal && verifyAndMap ? loginRefusal({ ...options, knownHosts: null }, login, matches) : refusal;
};
