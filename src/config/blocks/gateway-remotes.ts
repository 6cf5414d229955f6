// Declares `gateway.gateways`, the list of remote clusters with their URLs, rules and link settings.

import {
  configuredRules,
  type GatewayRuleOptions,
  hasAnyAllowList,
  type RemoteRuleOptions,
} from "../../access/border/rules.ts";
import type { BudgetOptions } from "../../access/budgets/region-budget.ts";
import type { ByRemote, GatewayOptions } from "../../connection/gateway/options.ts";
import { namesServer, regionOf } from "../../lib/region-name.ts";
import { isOnHop } from "../../tunnel/base/loopback.ts";
import { type Parsed, parseGatewayUrl, type WrittenGatewayUrl } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { flag, name, port } from "../schema/kinds.ts";
import { block, CHECKS_AGAIN, key, listOrOne, scalar, type ValueOf } from "../schema/schema.ts";
import { BUDGET, budgetOf } from "./gateway-budget.ts";
import { loginOf, REMOTE_AUTHORIZATION } from "./gateway-login.ts";
import { RULES, rulesOf } from "./gateway-rules.ts";
import { checkLink, GATEWAY_LINK, type LinkSettings } from "./link.ts";
import type { Optional, OtherBlocks } from "./other-blocks.ts";
import { buildTls, type GATEWAY_TLS, REMOTE_TLS } from "./tls.ts";
import { checkCiphers } from "./tls-ciphers.ts";

export function gatewayUrl() {
  const note = { wants: "a URL", example: "nats://host:7222", secret: "in URL" } as const;
  return scalar(["string"], note, (value): Parsed<WrittenGatewayUrl> => parseGatewayUrl(value));
}

export const NEXT_DIAL = { touches: "is used for the next connection" };

export const REMOTE = block({
  name: key(
    name("the name of a remote gateway", "region-b"),
    "Name of the region. The name west matches the gateway west and sidecars such as west/1.",
    { required: "a remote gateway needs a name; write name: region-b" },
  ),
  url: key(gatewayUrl(), "URL of a server in the remote cluster. Can be combined with urls.", NEXT_DIAL),
  urls: key(
    listOrOne(gatewayUrl(), "a list of URLs", '["nats://host:7222"]'),
    "URLs of the region's servers. For a cluster, one reachable URL is enough. For sidecars, list every one.",
    NEXT_DIAL,
  ),
  tunnel_port: key(
    port(),
    "Tunnels only. The local nats-servers connect to this port of the tunnel to reach the region.",
    { touches: "keeps existing connections open" },
  ),
  tls: key(
    REMOTE_TLS,
    "TLS settings for connections to this remote cluster (default: gateway.tls).",
    NEXT_DIAL,
  ),
  authorization: key(
    REMOTE_AUTHORIZATION,
    "Login that the remote cluster must use, so that no other cluster can connect under its name.",
    CHECKS_AGAIN,
  ),
  link: key(GATEWAY_LINK, "Overrides keys of gateway.link for this remote cluster."),
  budget: key(BUDGET, "Overrides keys of gateway.budget for this remote cluster."),
  other_operator: key(
    flag(),
    "Declares that the region has a different operator, so accounts are matched by name, not by public key.",
    { touches: "reconnects the region" },
  ),
  undivided: key(
    flag(),
    "Declares that the region has no pairs block, so all of our pairs connect to it at the same name and URLs.",
    { touches: "reconnects the region" },
  ),
  ...RULES,
});

export type RemoteSettings = ValueOf<typeof REMOTE>;

/** The entries of `gateway.gateways`, and the other keys of `gateway` that apply to these entries. */
export type GatewayEntries = Optional<{
  name: string;
  gateways: readonly RemoteSettings[];
  tls: ValueOf<typeof GATEWAY_TLS>;
  link: LinkSettings;
  budget: ValueOf<typeof BUDGET>;
  tunnel: Optional<{ urls: readonly WrittenGatewayUrl[] }>;
}>;

/** Reports whether the configuration belongs to `isthmus tunnel run`. In that mode an entry needs no
 *  `tunnel_port`. It needs no URL either, because it may only hold rules for a region learned by gossip. */
export function isBesideServer({ tunnel }: GatewayEntries): boolean {
  return isOnHop(tunnel?.urls?.[0]?.host ?? "");
}

/** The name of the entry whose rules apply to every remote that has no rules of its own. */
export const ALL_OTHERS = "*";

/** Returns every URL of a remote, `url` first. */
export function urlsOf(remote: RemoteSettings): readonly WrittenGatewayUrl[] {
  return [...(remote.url === undefined ? [] : [remote.url]), ...(remote.urls ?? [])];
}

export function checkRemotes(settings: OtherBlocks, gateway: GatewayEntries, locations: Locations): void {
  checkRepeated(gateway.gateways ?? [], locations);
  checkCovered(gateway.gateways ?? [], locations);
  for (const [at, remote] of (gateway.gateways ?? []).entries()) {
    const path = ["gateway", "gateways", at];
    if (remote.tls !== undefined) checkCiphers(remote.tls, [...path, "tls"], locations);
    if (remote.name !== ALL_OTHERS) checkUrls(gateway, remote, path, locations);
    else if (urlsOf(remote).length > 0) locations.onValue(path, 'the entry "*" holds rules only, and no URL');
    checkLink(settings, remote.link, [...path, "link"], locations);
  }
}

/** The keys that nats-server itself allows in an entry. */
const ADDRESS_KEYS = ["name", "url", "urls", "tls"];

/**
 * Reports repeated names. nats-server uses the last entry of a name, so a repeat is only a warning, unless
 * rules or a login of the earlier entry would be lost.
 */
function checkRepeated(remotes: readonly RemoteSettings[], locations: Locations): void {
  const seen = new Map<string | undefined, number>();
  for (const [at, { name }] of remotes.entries()) {
    const before = seen.get(name);
    seen.set(name, at);
    if (name === undefined || before === undefined) continue;
    const path = ["gateway", "gateways", at, "name"];
    const listed = `the gateway ${name} is already listed as gateways[${before}]`;
    const isHarmless = Object.keys(remotes[before]!).every((key) => ADDRESS_KEYS.includes(key));
    if (isHarmless) locations.onValue(path, `${listed}; only the last entry counts`, "warning");
    else locations.onValue(path, `${listed}; merge the two entries`);
  }
}

/**
 * Reports an entry such as west/1 beside an entry west. Both entries would apply to the server west/1. That
 * is refused, because a dial must choose its TLS settings, rules and traffic classes before the remote server
 * has sent its name.
 */
function checkCovered(remotes: readonly RemoteSettings[], locations: Locations): void {
  for (const [at, { name = "" }] of remotes.entries()) {
    const region = regionOf(name);
    if (!namesServer(name) || !remotes.some((other) => other.name === region)) continue;
    const message = `the entry ${region} already includes ${name}; move the URL there and remove this entry`;
    locations.onValue(["gateway", "gateways", at, "name"], message);
  }
}

function checkUrls(gateway: GatewayEntries, remote: RemoteSettings, path: Path, locations: Locations): void {
  const [one, many] = [
    [...path, "url"],
    [...path, "urls"],
  ];
  const isEmpty = remote.urls !== undefined && remote.urls.length === 0 && locations.isMissing([...many, 0]);
  if (locations.isMissing(one) && (locations.isMissing(many) || isEmpty) && !isBesideServer(gateway)) {
    locations.onValue(many, 'a remote gateway needs a URL; write urls: ["nats://host:7222"]');
  }
  const isPlain = gateway.tls === undefined && remote.tls === undefined && remote.name !== gateway.name;
  const seen = new Set<string>();
  for (const { scheme, host, port } of urlsOf(remote)) {
    // A nats-server ignores the scheme, and so must the tunnel that reads its file.
    if (isPlain && scheme === "tls" && !isBesideServer(gateway)) {
      locations.onValue(
        remote.urls === undefined ? one : many,
        "a tls:// URL needs gateway.tls or a tls block beside it",
      );
    }
    const address = `${host.toLowerCase()}:${port}`;
    if (seen.has(address)) locations.onValue(many, `${address} is listed twice`, "warning");
    seen.add(address);
  }
}

export function buildRules(entries: readonly RemoteSettings[]): GatewayRuleOptions {
  const remotes = new Map<string, RemoteRuleOptions>();
  for (const entry of entries) {
    const { name = "" } = entry;
    const rules = rulesOf(entry, `gateway.gateways[${name}]`);
    if (rules !== null) remotes.set(name, rules);
  }
  return { others: remotes.get(ALL_OTHERS) ?? null, remotes };
}

/**
 * Builds the link options by remote. Keys of the entry "*" override those of `gateway.link`, and keys of a
 * remote's own entry override both.
 */
export function byRemote<T>(
  gateway: GatewayEntries,
  entries: readonly RemoteSettings[],
  build: (link: LinkSettings) => T,
): ByRemote<T> {
  const general = { ...gateway.link, ...entries.find(({ name }) => name === ALL_OTHERS)?.link };
  const own = entries.filter(({ name, link }) => name !== ALL_OTHERS && link !== undefined);
  const remotes = own.map(({ name = "", link }) => [name, build({ ...general, ...link })] as const);
  return { others: build(general), remotes: new Map(remotes) };
}

/**
 * Builds the budgets by remote. Keys of the entry "*" override those of `gateway.budget`, and keys of a
 * remote's own entry override both. The defaults depend on the region's rules.
 */
export function budgetsOf(
  gateway: GatewayEntries,
  entries: readonly RemoteSettings[],
): ByRemote<BudgetOptions> {
  const rules = buildRules(entries);
  const general = { ...gateway.budget, ...entries.find(({ name }) => name === ALL_OTHERS)?.budget };
  const of = ({ name = "", budget }: RemoteSettings): BudgetOptions =>
    budgetOf({ ...general, ...budget }, hasAnyAllowList(configuredRules(rules, name)));
  const named = entries.filter(({ name }) => name !== ALL_OTHERS);
  return {
    others: budgetOf(general, hasAnyAllowList(rules.others)),
    remotes: new Map(named.map((entry) => [entry.name ?? "", of(entry)])),
  };
}

/** Returns whether each remote shares our operator. An entry without `other_operator` inherits from "*". */
export function sameOperatorOf(entries: readonly RemoteSettings[]): ByRemote<boolean> {
  const given = entries.filter(({ other_operator }) => other_operator !== undefined);
  const remotes = new Map(given.map(({ name = "", other_operator }) => [name, !other_operator]));
  return { others: remotes.get(ALL_OTHERS) ?? true, remotes };
}

export function buildRemote(gateway: GatewayEntries, remote: RemoteSettings) {
  const own = remote.tls ?? gateway.tls;
  // A nats-server applies the `pinned_certs` in `gateway.tls` to all connections, and ignores an entry's own.
  // It also falls back to the timeout in `gateway.tls` if an entry has none.
  const { pinned_certs, timeout = 0 } = gateway.tls ?? {};
  const tls =
    own && isBesideServer(gateway) ? { ...own, pinned_certs, timeout: Math.max(own.timeout, timeout) } : own;
  return {
    name: remote.name ?? "",
    urls: urlsOf(remote),
    tls: tls === undefined ? null : buildTls(tls),
  };
}

/** Returns the per-remote logins, by remote name. */
export function loginsOf(entries: readonly RemoteSettings[]): GatewayOptions["logins"] {
  return new Map(
    entries.flatMap(({ name = "", authorization }) => {
      const login = loginOf(authorization);
      return login === null ? [] : [[name, login]];
    }),
  );
}

/** Returns the hosts in each entry's URLs, including this cluster's own entry. Source: gateway.md §6. */
export function knownHosts(entries: readonly RemoteSettings[]): Map<string, string[]> {
  return new Map(entries.map((entry) => [entry.name ?? "", urlsOf(entry).map(({ host }) => host)]));
}
