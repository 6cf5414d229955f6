// Decides whether a peer may use a tunnel. The login is checked as at any gateway; in addition, the peer's
// region must fit the port.

import type { Fields } from "../../protocol/documents.ts";
import { isAddress } from "../../sessions/dialing/tls-name.ts";
import {
  type GatewayLogin,
  type GatewayRefusal,
  loginRefusal,
  type PasswordCheck,
} from "../../sessions/gateway-common/admission.ts";
import type { TunnelOptions } from "../common/options.ts";
import type { Purpose } from "../lines/extensions.ts";

export interface TunnelLogin extends GatewayLogin {
  /** The fields of its CONNECT. */
  readonly fields: Fields;
  /** null: the peer is no tunnel. */
  readonly purpose: Purpose | null;
}

export interface TunnelRefusal extends GatewayRefusal {
  /** The login is right, but the region has no entry in `gateway.gateways`. */
  readonly isUnlisted?: boolean;
}

/** Where the peer has connected. */
interface Port {
  /** outbound: on the `tunnel_port` of `region`. inbound: on `listen`. */
  readonly direction: "outbound" | "inbound";
  readonly region: string;
}

/** Returns why the peer may not connect; null if it may; "waits" while its password is being checked. */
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
  // On the loopback hop, the certificate is the login.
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

/** Checks a login as a nats-server does. With verify_cert_and_check_known_urls it accepts a DNS name of any
 *  entry, whichever region the peer claims to be, and then asks for no password. Source: gateway.md §6. */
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
