// Declares `pairs`, which divides a cluster's accounts among several pairs of sidecars. All pairs read the
// same file; see docs/develop/decisions/0069-several-pairs-share-one-file.md.

import { digest } from "../../lib/digest.ts";
import { FIRST_PAIR, nameInPair, PAIR_NAMES } from "../../lib/pair-name.ts";
import { namesServer, regionOf } from "../../lib/region-name.ts";
import { portToBind } from "../schema/address.ts";
import type { Locations } from "../schema/diagnostic.ts";
import { name } from "../schema/kinds.ts";
import { list, table, type ValueOf } from "../schema/schema.ts";
import { urlsOf } from "./gateway-remotes.ts";
import { collide, listenersOf } from "./listeners.ts";
import type { Optional } from "./other-blocks.ts";
import { destinationsOf, type TrafficSettings, writtenTraffic } from "./traffic.ts";
import { GLOBAL_ACCOUNT, isCredentialsFolder } from "./users.ts";

export const PAIRS = table(list(name("an account name", "ORDERS"), "a list of account names", "[ORDERS]"), {
  wants: "a list of accounts for each pair",
  example: "{b: [ORDERS]}",
});

/** The accounts of each pair except the first, which has all others. */
export type Division = ValueOf<typeof PAIRS>;

type Settings = Parameters<typeof listenersOf>[0] &
  TrafficSettings &
  Optional<{ pairs: Division; admin: string }>;

/** The distance between the ports of two pairs. With 1, pair b would take nats-server's monitoring port. */
const PORT_STEP = 10;

/** Returns the port that a pair uses in place of `port`. Port 0, which selects a free port, stays 0. */
export function portInPair(port: number, pair: string): number {
  return port === 0 ? 0 : port + PORT_STEP * PAIR_NAMES.indexOf(pair);
}

/** Maps each listed account to its pair. */
export function pairsByAccount(division: Division): Map<string, string> {
  return new Map(Object.entries(division).flatMap(([pair, all]) => all.map((account) => [account, pair])));
}

/** Yields the errors in a division itself, each with the pair to which it belongs. */
export function* divisionErrors(division: Division): Iterable<readonly [pair: string, message: string]> {
  const pairs = pairsByAccount(division);
  for (const [pair, accounts] of Object.entries(division)) {
    if (!PAIR_NAMES.slice(1).includes(pair)) {
      const letters = `use a letter from b to ${PAIR_NAMES.at(-1)}`;
      yield [pair, `cannot list a pair named ${pair}; ${letters}, because pair a has all unlisted accounts`];
    }
    for (const account of accounts.filter((each) => pairs.get(each) !== pair))
      yield [
        pair,
        `account ${account} is in two pairs, ${pair} and ${pairs.get(account)}; list it only once`,
      ];
  }
}

/** Whether the settings are those of a gateway box in a cluster. A letter then selects one of the boxes on
 *  this host, which all have the same accounts. */
export function isClusteredBox(settings: Settings): boolean {
  const isSidecar = (settings.leafnodes?.remotes ?? []).length > 0 || settings.pairs !== undefined;
  return !isSidecar && listenersOf(settings).some(({ is }) => is === "routes");
}

/** Checks the settings for all pairs. `own` is this server's pair, or its letter as a box. */
export function checkPairs(settings: Settings, own: string, locations: Locations): void {
  const { pairs = {}, gateway } = settings;
  const what = isClusteredBox(settings) ? "box" : "pair";
  if (own !== FIRST_PAIR && settings.admin === "auto")
    locations.onValue(
      ["admin"],
      `auto would give ${what} ${own} the socket of ${what} a; write a path instead`,
    );
  if (own !== FIRST_PAIR && what === "box") checkBoxPorts(settings, own, locations);
  else if (own !== FIRST_PAIR && !Object.hasOwn(pairs, own)) {
    const advice = "list its accounts here, or stop its servers. A further gateway box needs a cluster block";
    locations.onKey(["pairs"], `there is no pair ${own}; ${advice}`);
  }
  if (Object.keys(pairs).length === 0) return;
  const errors = [...divisionErrors(pairs)];
  for (const [pair, message] of errors) locations.onKey(["pairs", pair], message);
  if (errors.length > 0) return;
  if (!namesServer(gateway?.name ?? ""))
    return locations.onKey(["pairs"], "applies only to sidecars with a gateway.name such as east/1");
  checkNames(settings, locations);
  checkAccounts(settings, locations);
  checkOwnTraffic(settings, locations);
  checkPorts(settings, "pairs", [FIRST_PAIR, ...Object.keys(pairs)], locations);
  checkAddresses(settings, Object.keys(pairs).sort().at(-1)!, locations);
}

/** In pair b, the rules and the login of the entry `west` apply only to the name `west@b`. So that pair must
 *  not accept `west` as an unlisted region, and no other entry may take the name `west@b`. */
function checkNames({ pairs = {}, gateway }: Settings, locations: Locations): void {
  const { reject_unknown, gateways = [] } = gateway!;
  if (!reject_unknown) {
    const risk = "a region could connect to the wrong pair, where its rules and login do not apply";
    locations.onKey(["pairs"], `needs gateway.reject_unknown: true, because otherwise ${risk}`);
  }
  const regions = gateways.map(({ name = "" }) => regionOf(name));
  for (const region of new Set(regions.filter((_, at) => !gateways[at]!.undivided))) {
    for (const pair of Object.keys(pairs)) {
      const at = regions.indexOf(nameInPair(region, pair));
      const message = `pair ${pair} uses this name for ${region}; remove this entry, or use another letter`;
      if (at >= 0) locations.onValue(["gateway", "gateways", at, "name"], message);
    }
  }
}

function checkAccounts({ pairs = {}, leafnodes }: Settings, locations: Locations): void {
  const remotes = (leafnodes?.remotes ?? []).filter(({ inspect }) => !inspect);
  // The accounts of a credentials folder are not known until it is read.
  if (remotes.some(({ credentials }) => isCredentialsFolder(credentials))) return;
  const known = new Set(remotes.map(({ account = GLOBAL_ACCOUNT }) => account));
  const listed = pairsByAccount(pairs);
  for (const [account, pair] of listed) {
    const message = `account ${account} is not in leafnodes.remotes; correct its name, unless only other regions have it`;
    if (!known.has(account)) locations.onKey(["pairs", pair], message, "warning");
  }
  const used = new Set([...known].map((account) => listed.get(account) ?? FIRST_PAIR));
  for (const pair of [FIRST_PAIR, ...Object.keys(pairs)].filter((each) => !used.has(each)))
    locations.onKey(["pairs"], `pair ${pair} has no account in this region; give it one, or use fewer pairs`);
}

/** Checks the imports and mappings that the sidecars apply themselves, as opposed to those of the cluster. */
function checkOwnTraffic(settings: Settings, locations: Locations): void {
  const listed = pairsByAccount(settings.pairs!);
  const pairOf = (account: string): string => listed.get(account) ?? FIRST_PAIR;
  for (const { account, path, imports, mappings } of writtenTraffic(settings)) {
    const pair = pairOf(account);
    for (const [at, { stream, service }] of imports.entries()) {
      const exporter = (stream ?? service)?.account ?? account;
      if (pairOf(exporter) === pair) continue;
      const fact = `account ${account} in pair ${pair} cannot import from ${exporter} in pair ${pairOf(exporter)}`;
      locations.onValue([...path, "imports", at], `${fact}; put both accounts in one pair`);
    }
    const own = settings.gateway!.name!;
    for (const [source, to] of Object.entries(mappings)) {
      if (pair === FIRST_PAIR || destinationsOf(to).every(({ cluster }) => cluster !== own)) continue;
      const message = `cluster ${own} never matches in pair ${pair}; write ${nameInPair(own, pair)}`;
      locations.onValue([...path, "mappings", source], message);
    }
  }
}

/** The file does not say which boxes run, so a box leaves room for all letters before its own. */
function checkBoxPorts(settings: Settings, own: string, locations: Locations): void {
  checkPorts(settings, "boxes", PAIR_NAMES.slice(0, PAIR_NAMES.indexOf(own) + 1), locations);
  for (const { address, port: path } of listenersOf(settings)) {
    const needed = portInPair(address.port, own);
    if (needed > 0 && portToBind(needed) === null)
      locations.onValue(path, `box ${own} would need port ${needed}; use a lower port`);
  }
}

function checkPorts(
  settings: Settings,
  what: string,
  letters: readonly string[],
  locations: Locations,
): void {
  const all = letters.flatMap((pair) =>
    listenersOf(settings).map(({ address: { host, port }, port: path }) => {
      return { pair, path, host, port: portInPair(port, pair) };
    }),
  );
  for (const one of all) {
    const other = all.find((each) => each.pair > one.pair && collide(each, one));
    if (other === undefined) continue;
    const fact = `${what} ${one.pair} and ${other.pair} would both listen on port ${one.port}`;
    locations.onValue(
      one.path,
      `${fact}, because each letter adds ${PORT_STEP} to every port; use another port`,
    );
  }
}

function checkAddresses(settings: Settings, last: string, locations: Locations): void {
  const { name = "", gateways = [] } = settings.gateway!;
  const listeners = listenersOf(settings);
  const advice = "connect clients and leaf nodes to the cluster instead";
  for (const { is, port } of listeners) {
    if (is === "clients" || is === "leafs" || is === "webSocket")
      locations.onKey(port, `cannot be combined with pairs, because no pair has all accounts; ${advice}`);
  }
  for (const [at, entry] of gateways.entries()) {
    if (entry.undivided && ["*", regionOf(name)].includes(regionOf(entry.name ?? "")))
      locations.onKey(["gateway", "gateways", at, "undivided"], "belongs in the entry of a remote region");
  }
  const urls = gateways.filter(({ undivided }) => !undivided).flatMap(urlsOf);
  const highest = Math.max(...listeners.map(({ address }) => address.port), ...urls.map(({ port }) => port));
  const needed = portInPair(highest, last);
  if (highest > 0 && portToBind(needed) === null)
    locations.onKey(["pairs", last], `would need port ${needed}; use a lower port than ${highest}`);
}

/** Returns null if the accounts are not divided. */
export function buildPairs({ pairs = {}, gateway }: Settings, own: string) {
  if (Object.keys(pairs).length === 0) return null;
  const byAccount = pairsByAccount(pairs);
  const undivided = (gateway?.gateways ?? []).filter((entry) => entry.undivided);
  return {
    own,
    byAccount,
    digest: digest(
      Array.from(byAccount, (entry) => entry.join(" "))
        .sort()
        .join("\n"),
    ),
    undividedRegions: undivided.map(({ name = "" }) => regionOf(name)),
  };
}
