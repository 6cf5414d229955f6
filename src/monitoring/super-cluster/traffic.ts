// Adds up the traffic that the tunnels have counted. A message is counted by the sending server's tunnel or,
// if that server has none, by the receiving server's tunnel.

import type { ResponseHead } from "../api/shapes/parts.ts";
import type { LinkTraffic, TrafficRow, Trafficz } from "../api/shapes/trafficz.ts";
import { GB, linkText, sortedRows, sumOfTraffic, totalsOf } from "../api/traffic.ts";
import type { TrafficQuery } from "../status/traffic/report.ts";
import type { Traffic } from "./responses.ts";
import type { Member } from "./roster.ts";
import type { PriceOf } from "./totals.ts";

/** `region` selects the links that start or end in that region. `direction` is relative to that region, or to
 *  our own region if none is given. */
export interface SuperClusterTrafficQuery extends TrafficQuery {
  /** Selects only the traffic that this server's tunnel has counted. */
  readonly server?: string;
  readonly price?: number | undefined;
}

/** Returns the sum of the responses, and lists the servers that contributed no counts. */
export function addedTraffic(members: readonly Member<Traffic>[]) {
  const responses = members.flatMap((member) =>
    "response" in member && member.response.enabled ? member.response : [],
  );
  const silent = members.filter(
    (member) => "failure" in member || ("response" in member && !member.response.enabled),
  );
  return {
    ...sumOfTraffic(responses),
    enabled: responses.length > 0 || members.every((member) => !("response" in member)),
    tunnels: responses.length,
    missing: silent.map(({ name }) => name),
    without_tunnel: members.filter((member) => "plain" in member).map(({ name }) => name),
  };
}

/** Throws a RangeError for a server that is not in the super-cluster. */
export function trafficOfSuperCluster(
  members: readonly Member<Traffic>[],
  { period, server, region, direction, verdict, sort = "bytes", limit }: SuperClusterTrafficQuery,
  asker: { readonly server_name: string; readonly region: string },
  priceOf: PriceOf,
): Omit<Trafficz, keyof ResponseHead> {
  const chosen = members.filter(({ name }) => !server || name === server);
  if (chosen.length === 0)
    throw new RangeError(`no server is named ${JSON.stringify(server)}; see isthmus status --all`);
  const end = region || asker.region;
  const isSelected = ({ from, region: to }: LinkTraffic | TrafficRow): boolean => {
    if (direction) return (direction === "outbound" ? from : to) === end;
    return !region || from === region || to === region;
  };
  const directed = chosen.map((member) => {
    if (!("response" in member)) return member;
    const { links, rows } = member.response;
    const once = <T extends LinkTraffic | TrafficRow>(all: readonly T[]): T[] =>
      all.map((each) => fromSource(each, member.region)).filter(isSelected);
    return { ...member, response: { ...member.response, links: once(links), rows: once(rows) } };
  });
  const sum = addedTraffic(directed);
  const links = new Map(sum.links.map((link) => [linkText(link), withCost(link, priceOf)]));
  const rows = sum.rows
    .filter((row) => !verdict || row.verdict === verdict)
    .map((row) => {
      const { cost, sent } = links.get(linkText(row)) ?? {};
      if (cost === undefined || row.verdict !== "sent") return row;
      return { ...row, cost: cost * Math.min(1, row.bytes / Math.max(1, sent!.bytes)) };
    });
  return {
    ...sum,
    server_name: asker.server_name,
    period,
    links: [...links].sort(([one], [other]) => (one < other ? -1 : 1)).map(([, link]) => link),
    totals: totalsOf(rows),
    rows: sortedRows(rows, sort).slice(0, limit),
  };
}

/** Rewrites a link or row as outbound from its sending region. `counter` is the counting tunnel's region. */
function fromSource<T extends LinkTraffic | TrafficRow>(counted: T, counter: string): T {
  const [from, region] =
    counted.direction === "outbound" ? [counter, counted.region] : [counted.region, counter];
  return { ...counted, from, region, direction: "outbound" };
}

function withCost(link: LinkTraffic, priceOf: PriceOf): LinkTraffic {
  const price = priceOf(link.from!, link.region);
  return price === 0 || link.wire_bytes === undefined
    ? link
    : { ...link, cost: (link.wire_bytes * price) / GB };
}
