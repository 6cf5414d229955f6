// Decides which sources are trusted to announce a region's address. This matters because the server at that
// address receives our login, and the messages that the region's rules allow. Decision 36 has the reasons.

import type { ServerUrl } from "../../connection/dialing/server-url.ts";
import { entryOf, type GatewayOptions } from "../../connection/gateway/options.ts";
import { configuredFor, isOwnRegion, regionOf } from "../../lib/region-name.ts";

/** Whether the configuration treats regions differently, by rules, logins or certificate hosts of their own.
 *  If it does, a region could gain rights by claiming another name. */
export function distinguishesRegions({
  remotes,
  rules,
  logins,
  knownHosts,
  identity,
}: GatewayOptions): boolean {
  const others = remotes.filter(({ name }) => !isOwnRegion(identity.gateway, name));
  return knownHosts !== null || others.some(({ name }) => rules.remotes.has(name) || logins.has(name));
}

/** Whether to trust the URLs that a gateway announces when it logs in. A login that several regions share
 *  does not prove that the gateway is the listed region it claims to be. */
export function trustsLogin(options: GatewayOptions, gateway: string): boolean {
  if (entryOf(options, gateway) === undefined || !distinguishesRegions(options)) return true;
  return options.knownHosts !== null || configuredFor(options.logins, gateway) !== undefined;
}

/** Whether gossip to the gateway `to` may name the gateway `about`. A region with rules of its own and the
 *  other regions must not learn of each other. Otherwise their nats-servers would connect directly, and
 *  bypass the rules. */
export function mayGossip({ rules, identity }: GatewayOptions, to: string, about: string): boolean {
  if (isOwnRegion(identity.gateway, about) || regionOf(to) === regionOf(about)) return true;
  return [to, about].every((name) => configuredFor(rules.remotes, name) === undefined);
}

/** Returns the URL with the login to send there. If the configuration treats regions differently, an
 *  announced URL gets the login of the region's configured URLs. Without that login, we would send
 *  `gateway.authorization` there, which is meant for other regions. */
export function withLogin(options: GatewayOptions, gateway: string, url: ServerUrl): ServerUrl {
  const listed = entryOf(options, gateway)?.urls ?? [];
  if (listed.includes(url) || !distinguishesRegions(options)) return url;
  const { user, password } = listed.find((each) => each.user !== null) ?? url;
  return { ...url, user, password };
}
