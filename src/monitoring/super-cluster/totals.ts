// Adds up the ledgers and the responses of all tunnels: by server, by region, and for each direction between
// two regions.

import { LOSS_COUNTS, lossCountsOf } from "../api/losses.ts";
import { DELIVERY_STATES, type Delivery } from "../api/shapes/delivery.ts";
import type {
  SuperClusterLink,
  SuperClusterServer,
  SuperClusterTotals,
  Superclusterz,
} from "../api/shapes/superclusterz.ts";
import { GB } from "../api/traffic.ts";
import { bytesByLink, type Ledger } from "./ledgers.ts";
import { present, type Status } from "./responses.ts";
import { isMissing, type Member } from "./roster.ts";

/** Returns the price per GB; 0 if there is none. */
export type PriceOf = (from: string, to: string) => number;

/** The servers of each region, our own region first. */
export type Members = ReadonlyMap<string, readonly Member<Status>[]>;

/** One contribution to a link's totals. `server` is the sender, or "" for servers without a tunnel. */
interface Contribution extends SuperClusterTotals {
  readonly from: string;
  readonly to: string;
  readonly server: string;
}

/** The maximum number of listed regions that we know only from other tunnels' responses. */
const REGIONS_MAX = 64;

const UNKNOWN = { state: "unknown" } as const;

const FIGURES = [
  "wire_bytes",
  "saved_bytes",
  "cost",
  "saved_cost",
  "bytes_per_second",
  ...LOSS_COUNTS,
  "unknown_loss_servers",
] as const;

const NO_LOSSES = lossCountsOf([]);

export function totalsOfSuperCluster(
  members: Members,
  ledgers: readonly Ledger[],
  month: string,
  priceOf: PriceOf,
): Pick<Superclusterz, "regions" | "links" | "totals"> {
  const answered = [...members.values()].flat().filter((member) => "response" in member);
  const deliveries = Map.groupBy(answered, ({ region }) => region);
  const deliveriesFrom = (from: string) =>
    (deliveries.get(from) ?? []).flatMap(({ response }) => response.deliveries);
  const [own = "", ...others] = members.keys();
  const named = answered.flatMap(({ response }) => response.deliveries.map(({ to }) => to));
  const unknown = [...new Set(named)].filter((name) => !members.has(name)).slice(0, REGIONS_MAX);
  const names = [own, ...[...others, ...unknown].sort()];
  const contributions = [
    ...ledgers.flatMap((ledger) => contributionsOfLedger(ledger, month, priceOf)),
    ...answered.flatMap(({ region, response }) => ratesOf(region, response)),
    ...names.flatMap((name) => unreportedIn(name, members.get(name))),
  ];
  const byRegion = Map.groupBy(contributions, ({ from }) => from);
  const dialers = new Set(answered.flatMap(({ response }) => response.dialers.map(dialerKey)));
  const linkOf = (from: string, to: string): SuperClusterLink[] => {
    const ofLink = (byRegion.get(from) ?? []).filter((contribution) => contribution.to === to);
    const judged = deliveriesFrom(from).filter((delivery) => delivery.to === to);
    // If we cannot query the region `from`, we assume that it has a link to each region that has a link to
    // it.
    const isHidden = !members.has(from) && deliveriesFrom(to).some((delivery) => delivery.to === from);
    const isAbsent = !isHidden && (deliveries.has(from) || !members.has(from) || !members.has(to));
    if (judged.length === 0 && isAbsent && !ofLink.some(({ wire_bytes }) => wire_bytes)) return [];
    const isCounted = (member: Member<Status>): boolean =>
      "response" in member || ("plain" in member && dialers.has(dialerKey({ name: member.name, from, to })));
    const uncounted = (members.get(from) ?? [])
      .filter((member) => !isCounted(member))
      .map(({ name }) => name);
    const worst = worstOf(judged);
    const delivery = worst.state === "in time" && mayBeCutOff(members.get(from)) ? UNKNOWN : worst;
    const totals = sumOf([...ofLink, ...(byRegion.get(from) ?? []).flatMap(unknownOnEveryLink)]);
    return [{ from, to, ...delivery, totals, uncounted: isHidden ? [from] : uncounted }];
  };
  return {
    regions: names.map((name) => {
      const ofRegion = byRegion.get(name) ?? [];
      const servers = (members.get(name) ?? []).map((member) => serverOf(member, ofRegion));
      return { name, servers, totals: sumOf(ofRegion) };
    }),
    links: names.flatMap((from) => names.flatMap((to) => (from === to ? [] : linkOf(from, to)))),
    totals: sumOf(contributions),
  };
}

/** Whether the region has a missing server whose clients may be cut off from other regions. Always false if
 *  the region's tunnels run on dedicated hosts, because each such tunnel serves all nats-servers. */
function mayBeCutOff(all: readonly Member<Status>[] = []): boolean {
  const isBesideServers = all.some((member) => "response" in member && member.response.serverVersion !== "");
  return isBesideServers && all.some(isMissing);
}

/** Returns a contribution for each of a region's servers that has not reported its losses. */
function unreportedIn(from: string, all: readonly Member<Status>[] = []): Contribution[] {
  const names = all.length === 0 ? [""] : all.flatMap((member) => ("response" in member ? [] : member.name));
  return names.map((server) => ({ from, to: "", server, unknown_loss_servers: 1 }));
}

/** An unknown loss at a server, such as a crash, may have affected any link that leaves its region. */
function unknownOnEveryLink(contribution: Contribution): SuperClusterTotals[] {
  const { to, unknown_loss_incidents, unknown_loss_servers } = contribution;
  return to === ""
    ? [present({ unknown_loss_incidents: unknown_loss_incidents || undefined, unknown_loss_servers })]
    : [];
}

function dialerKey({ name, from, to }: Status["dialers"][number]): string {
  return `${from}\n${to}\n${name}`;
}

function contributionsOfLedger(ledger: Ledger, month: string, priceOf: PriceOf): Contribution[] {
  const { region, server } = ledger;
  const bytes = bytesByLink(ledger, region).map(({ from, to, isSent, wire, plain }) => {
    const [saved, price] = [Math.max(0, plain - wire), priceOf(from, to) / GB];
    const costs = price === 0 ? {} : { cost: wire * price, saved_cost: saved * price };
    const sender = isSent ? server : "";
    return { from, to, server: sender, wire_bytes: wire, saved_bytes: saved, ...costs, ...NO_LOSSES };
  });
  const losses = LOSS_COUNTS.flatMap((name) =>
    Object.entries({ "": 0, ...ledger[name] }).map(([to, count]) => {
      return { from: region, to, server, ...NO_LOSSES, [name]: count };
    }),
  );
  return [...(ledger.month === month ? bytes : []), ...losses];
}

function ratesOf(region: string, { name: server, sentRates, receivedRates }: Status): Contribution[] {
  return [
    ...Object.entries(sentRates).map(([to, rate]) => ({ from: region, to, server, bytes_per_second: rate })),
    ...Object.entries(receivedRates).map(([from, rate]) => ({
      from,
      to: region,
      server: "",
      bytes_per_second: rate,
    })),
  ];
}

function sumOf(contributions: readonly SuperClusterTotals[]): SuperClusterTotals {
  const sums: { -readonly [Name in keyof SuperClusterTotals]: number } = {};
  for (const contribution of contributions)
    for (const name of FIGURES)
      if (contribution[name] !== undefined) sums[name] = (sums[name] ?? 0) + contribution[name];
  return sums;
}

/** Returns the delivery with the worst state. The longest delay breaks a tie. */
function worstOf(
  deliveries: readonly Delivery[],
): Omit<SuperClusterLink, "from" | "to" | "totals" | "uncounted"> {
  const rank = ({ state }: Delivery): number => DELIVERY_STATES.indexOf(state);
  const [worst] = deliveries.toSorted((a, b) => rank(b) - rank(a) || (b.delay_ms ?? 0) - (a.delay_ms ?? 0));
  if (worst === undefined) return UNKNOWN;
  const { to, to_server, ...figures } = worst;
  return figures;
}

function serverOf(member: Member<Status>, ofRegion: readonly Contribution[]): SuperClusterServer {
  const { name, region } = member;
  const totals = sumOf(ofRegion.filter(({ server }) => server === name));
  const names = { name, ...present({ address: member.address || undefined }), totals };
  if ("failure" in member)
    return { ...names, state: isMissing(member) ? "missing" : "not asked", why: member.failure };
  if ("plain" in member)
    return {
      ...names,
      state: member.isBypassed ? "bypass" : "no tunnel",
      server_version: member.plain.version,
    };
  const { version, serverVersion, deliveries, dialers } = member.response;
  const users = [
    ...new Set(dialers.filter(({ from }) => from === region).map((dialer) => dialer.name)),
  ].sort();
  const server = serverVersion === "" ? { dialers: users } : { server_version: serverVersion };
  return { ...names, state: "tunnel", version, ...server, deliveries };
}
