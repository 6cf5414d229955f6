// The metrics for accounts on gateway connections. Remote clusters choose the account names, so the number of
// series is limited, and one metric counts the accounts that are left out.

import type { TransitionCause } from "../../connection/gateway/mode-history.ts";
import type { OutboundMode } from "../../connection/gateway/outbound-modes.ts";
import { ACCOUNT_COUNT_MAX } from "../../lib/limits.ts";
import type { InboundMode } from "../../router/gateway/inbound-account.ts";
import type { AnyCore } from "../../server/any-core.ts";
import type { GatewayAccount } from "../../server/statistics/region-connection.ts";
import { type LinkAccount, linkAccounts, totalsOfAccount } from "../query/account-totals.ts";
import { pick } from "../query/pick.ts";
import type { Sliced } from "../query/slices.ts";
import type { MetricsWriter } from "./catalogue.ts";
import { type GatewayLink, gatewayLabels } from "./gateways.ts";
import { type Labels, labelsOf, withLabels } from "./text.ts";

/** Maximum number of accounts that get series. An account counts once for each gateway and direction, and
 *  takes about two dozen lines each time. */
export const ACCOUNT_SERIES_MAX = 1_000;

const OUTBOUND_MODES: readonly OutboundMode[] = [
  "Unknown",
  "NoInterest",
  "Optimistic",
  "Transitioning",
  "InterestOnly",
];
const INBOUND_MODES: readonly InboundMode[] = ["Unknown", "Optimistic", "Transitioning", "InterestOnly"];

const OUTBOUND_CAUSES: readonly TransitionCause[] = ["first", "switched", "again"];
const INBOUND_CAUSES: readonly TransitionCause[] = [
  "handshake",
  "account-added",
  "leaf-joined",
  "threshold",
  "rules-changed",
];

/** Writes the series of accounts. This server's own accounts come first, then the accounts that only remotes
 *  have named. Each group is in order of first appearance. */
export function* scrapeAccounts(
  scrape: MetricsWriter,
  core: AnyCore,
  links: readonly GatewayLink[],
): Sliced<void> {
  const all = yield* linkAccounts(
    core,
    links.flatMap(({ connections }) => connections),
  );
  const gateways = new Set(links.map(({ name }) => name));
  const rank = ({ account }: LinkAccount): number => {
    const id = core.accounts.idOf(account) || ACCOUNT_COUNT_MAX;
    return (core.hasAccount(id) ? 0 : ACCOUNT_COUNT_MAX) + id;
  };
  const { items: shown, total } = yield* pick(all, {
    wanted: ({ gateway }) => gateways.has(gateway),
    order: [(series) => -rank(series)],
    limit: ACCOUNT_SERIES_MAX,
  });
  for (const series of shown) {
    scrapeSeries(scrape, core, series);
    yield;
  }
  scrape.add("isthmus_metrics_left_out", labelsOf({ what: "accounts" }), total - shown.length);
}

/**
 * Writes the series of one account. A tunnel has no series for interest, because it stores none. In both
 * directions, a tunnel uses the modes and causes of an outbound gateway connection.
 */
function scrapeSeries(scrape: MetricsWriter, core: AnyCore, series: LinkAccount): void {
  const { gateway, direction, account } = series;
  const { totals, states } = totalsOfAccount(core, series);
  const { isTunnel } = core;
  const isDialer = isTunnel || direction === "outbound";
  const of = withLabels(gatewayLabels(gateway), { account, direction });
  scrape.add("isthmus_gateway_account_messages_total", of, totals.messages);
  scrape.add("isthmus_gateway_account_payload_bytes_total", of, totals.bytes);
  if (isTunnel)
    scrape.add("isthmus_gateway_account_refused_queue_messages_total", of, totals.refusedQueueMessages);
  else scrape.add("isthmus_gateway_account_suppressed_messages_total", of, totals.suppressed);
  for (const [rule, messages] of totals.refused) {
    scrape.add("isthmus_gateway_account_refused_messages_total", withLabels(of, { rule }), messages);
  }
  for (const cause of isDialer ? OUTBOUND_CAUSES : INBOUND_CAUSES) {
    const times = totals.transitions.get(cause) ?? 0;
    scrape.add("isthmus_gateway_account_transitions_total", withLabels(of, { cause }), times);
  }
  const seconds = totals.transitionMillis / 1_000;
  scrape.add("isthmus_gateway_account_transition_seconds_total", of, seconds);
  const modes = isDialer ? OUTBOUND_MODES : INBOUND_MODES;
  for (const mode of modes) {
    const is = states.some((state) => state.mode === mode);
    scrape.add("isthmus_gateway_account_mode", withLabels(of, { mode }), is ? 1 : 0);
  }
  let muted = 0;
  for (const state of states) if ("noInterest" in state) muted += state.noInterest.size;
  if (!isTunnel) scrape.add("isthmus_gateway_account_muted_subjects", of, muted);
  if (direction !== "outbound") return;
  const sent = withLabels(gatewayLabels(gateway), { account });
  if (!isTunnel) scrapeInterest(scrape, sent, states);
  scrape.add("isthmus_gateway_account_refused_interest_total", sent, totals.refusedInterest);
  const usage = core.regions.usage.total.clusters.get(gateway)?.accounts.get(account);
  scrape.add("isthmus_gateway_account_sent_wire_bytes_total", sent, Math.round(usage?.wireBytes ?? 0));
}

function scrapeInterest(scrape: MetricsWriter, of: Labels, states: readonly GatewayAccount[]): void {
  let plain = 0;
  let queue = 0;
  for (const state of states) {
    if (!("plainRows" in state)) continue;
    plain += state.plainRows;
    queue += state.queueRows;
  }
  scrape.add("isthmus_gateway_account_interest", withLabels(of, { kind: "plain" }), plain);
  scrape.add("isthmus_gateway_account_interest", withLabels(of, { kind: "queue" }), queue);
}
