// Whose word counts for the address of a region. The address decides who gets the messages that the region's
// rules allow, and our login. Decision 36 has the reasons.

import { configuredFor, isOwnRegion, regionOf } from "../../lib/region-name.ts";
import type { ServerUrl } from "../dialing/server-url.ts";
import { entryOf, type GatewayOptions } from "./options.ts";

/** Whether a region could gain something under another name: some have rules or a login of their own. */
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

/** Whether the URLs count that a gateway announces when it logs in. A login that several regions share does
 *  not prove the name of a listed one. */
export function believesLogin(options: GatewayOptions, gateway: string): boolean {
  if (entryOf(options, gateway) === undefined || !distinguishesRegions(options)) return true;
  return options.knownHosts !== null || configuredFor(options.logins, gateway) !== undefined;
}

/** Whether gossip to the gateway `to` may name the gateway `about`. A region with rules of its own learns of
 *  no other, and no other learns of it: a nats-server would connect to it, and apply no rules. */
export function mayGossip({ rules, identity }: GatewayOptions, to: string, about: string): boolean {
  if (isOwnRegion(identity.gateway, about) || regionOf(to) === regionOf(about)) return true;
  return [to, about].every((name) => configuredFor(rules.remotes, name) === undefined);
}

/** Returns the URL with the login to send there. An announced URL gets that of the region's configured URLs:
 *  without one it would get `gateway.authorization`, which is the login of other regions. */
export function withLogin(options: GatewayOptions, gateway: string, url: ServerUrl): ServerUrl {
  const listed = entryOf(options, gateway)?.urls ?? [];
  if (listed.includes(url) || !distinguishesRegions(options)) return url;
  const { user, password } = listed.find((each) => each.user !== null) ?? url;
  return { ...url, user, password };
}
