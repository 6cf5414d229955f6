// The metrics for leaf node connections and routes. One peer's connections to one account share a series,
// even across reconnects. An entry in `remotes` has series whether it is connected or not.

import { NEVER } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { chosenInTurns } from "../../lib/shares.ts";
import type { LeafRemote } from "../../router/leaf/hub-session.ts";
import type { LeafSession } from "../../router/leaf/session.ts";
import type { Core } from "../../server/router-core.ts";
import { LinkTotals, leafKey } from "../../server/statistics/totals.ts";
import { ONE_TRAFFIC_CLASS } from "../../wan/queueing/options.ts";
import { forEachInSlices, type Sliced } from "../query/slices.ts";
import { remoteState } from "../status/remote-state.ts";
import type { MetricsWriter } from "./catalogue.ts";
import { scrapeSessions, scrapeTrafficClasses } from "./gateways.ts";
import { type Labels, labelsOf, withLabels } from "./text.ts";

/** The maximum number of leaf nodes that get series, which the accounts divide. It also applies, separately,
 *  to remotes and to routes. */
export const LEAF_SERIES_MAX = 1_000;

export function* scrapeLeafs(scrape: MetricsWriter, core: Core): Sliced<void> {
  const links = new Map<string, LeafSession[]>();
  yield* forEachInSlices(core.leafs?.all ?? [], (session) => {
    if (session.wasReady) links.getOrInsert(leafKey(session), []).push(session);
  });
  for (const key of core.past.leafs.keys()) if (!links.has(key)) links.set(key, []);
  const shown = chosenInTurns(links, LEAF_SERIES_MAX, ([key]) => key.split("\n", 2)[1]);
  for (const [key, sessions] of shown) {
    // A connection that has closed since it was listed is already in the totals of closed connections.
    const stillOpen = sessions.filter(({ id }) => core.sessions.has(id));
    scrapeLink(scrape, core, key, stillOpen);
    yield;
  }
  scrape.add("isthmus_metrics_left_out", labelsOf({ what: "leafs" }), links.size - shown.length);
  for (const remote of (core.leafs?.remotes.ofAccounts ?? []).slice(0, LEAF_SERIES_MAX)) {
    scrapeRemote(scrape, remote);
    yield;
  }
}

function scrapeLink(scrape: MetricsWriter, core: Core, key: string, sessions: readonly LeafSession[]): void {
  const [role = "", account = "", ...name] = key.split("\n");
  const of = labelsOf({ leaf: name.join("\n"), account: core.accounts.text(Number(account)), role });
  const totals = new LinkTotals(core.past.leafs.get(key), sessions);
  const open = sessions.filter(({ ready, closing }) => ready && closing === null);
  scrape.add("isthmus_leaf_links", of, open.filter(({ disconnectedAt }) => disconnectedAt === NEVER).length);
  scrapeSessions(scrape, "leaf", of, open, totals, core.now());
  let interest = 0;
  for (const { rows } of open) interest += rows.count;
  scrape.add("isthmus_leaf_interest", of, interest);
  scrapeTraffic(scrape, of, totals);
  const link = core.options.leaf?.limits.link ?? ONE_TRAFFIC_CLASS;
  scrapeTrafficClasses(scrape, "leaf", of, link, open, totals.losses);
}

function scrapeTraffic(scrape: MetricsWriter, of: Labels, totals: LinkTotals): void {
  const [incoming, outgoing] = [withLabels(of, { direction: "in" }), withLabels(of, { direction: "out" })];
  scrape.add("isthmus_leaf_messages_total", incoming, totals.counters[Count.InMessages]!);
  scrape.add("isthmus_leaf_messages_total", outgoing, totals.counters[Count.OutMessages]!);
  scrape.add("isthmus_leaf_payload_bytes_total", incoming, totals.counters[Count.InBytes]!);
  scrape.add("isthmus_leaf_payload_bytes_total", outgoing, totals.counters[Count.OutBytes]!);
  scrapeCompression(scrape, "isthmus_leaf_compression_bytes_total", of, totals);
  const drops = { ...totals.losses.byCause(), payload_too_large: totals.counters[Count.TooLarge]! };
  for (const [cause, messages] of Object.entries(drops)) {
    scrape.add("isthmus_leaf_dropped_messages_total", withLabels(of, { cause }), messages);
  }
  scrape.add("isthmus_leaf_refused_messages_total", of, totals.counters[Count.Refused]!);
}

function scrapeCompression(
  scrape: MetricsWriter,
  name: "isthmus_leaf_compression_bytes_total" | "isthmus_route_compression_bytes_total",
  of: Labels,
  totals: LinkTotals,
): void {
  const sides = [
    ["in", "plain", totals.s2.plainIn],
    ["in", "wire", totals.s2.wireIn],
    ["out", "plain", totals.s2.plainOut],
    ["out", "wire", totals.s2.wireOut],
  ] as const;
  for (const [direction, side, bytes] of sides) scrape.add(name, withLabels(of, { direction, side }), bytes);
}

function scrapeRemote(scrape: MetricsWriter, remote: LeafRemote): void {
  const { index, account } = remote.options;
  const of = labelsOf({ remote: String(index), leaf: remote.name, account });
  const state = remoteState(remote);
  scrape.add("isthmus_leaf_remote_up", of, state === "connected" ? 1 : 0);
  if (state !== "connected" && state !== "standby") {
    scrape.add("isthmus_leaf_remote_down_info", withLabels(of, { reason: remote.reason }), 1);
  }
  scrape.add("isthmus_leaf_remote_reconnects_total", of, remote.reconnects);
  scrape.add("isthmus_leaf_remote_resumptions_total", of, remote.resumptions);
}

export function scrapeRoutes(scrape: MetricsWriter, core: Core): void {
  const servers = new Map<string, LinkTotals>();
  for (const [server, totals] of core.past.routes) servers.set(server, new LinkTotals(totals));
  for (const session of core.routes.all) {
    if (!session.ready) continue;
    servers.getOrInsertComputed(session.peer.serverName, () => new LinkTotals()).add(session);
  }
  for (const [server, totals] of [...servers].slice(0, LEAF_SERIES_MAX))
    scrapeCompression(scrape, "isthmus_route_compression_bytes_total", labelsOf({ server }), totals);
}
