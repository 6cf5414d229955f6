// Metrics of accounts on gateway connections. Remote clusters choose account names, so the number of series
// is bounded, and a metric counts the accounts left out.

import { ACCOUNT_COUNT_MAX } from "../../lib/limits.ts";
import type { Core } from "../../server/core.ts";
import {
  type AccountTotals,
  addAccount,
  copyOf,
  type Direction,
  emptyAccountTotals,
  type GatewayAccount,
  type GatewaySession,
  keyOf,
  type PastTraffic,
} from "../../server/statistics/totals.ts";
import type { InboundMode } from "../../sessions/gateway/inbound-account.ts";
import type { TransitionCause } from "../../sessions/gateway/mode-history.ts";
import type { OutboundMode } from "../../sessions/gateway/outbound-account.ts";
import { pick } from "../common/pick.ts";
import { forEachInSlices, type Sliced } from "../common/slices.ts";
import type { MetricsWriter } from "./catalogue.ts";
import { type GatewayLink, gatewayLabels, stillOpen } from "./gateways.ts";
import { type Labels, labelsOf, withLabels } from "./text.ts";

/** Maximum number of accounts with series, counted per gateway and direction: each has about two dozen
 *  lines. */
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
const INBOUND_CAUSES: readonly TransitionCause[] = ["handshake", "account-added", "leaf-joined", "threshold"];

/** An account of a gateway in one direction, and the connections that were open when the scrape began. */
interface AccountSeries {
  readonly key: string;
  readonly gateway: string;
  readonly account: number;
  readonly direction: Direction;
  readonly sessions: readonly GatewaySession[];
}

/** Accounts of this server come first, then those that remotes named; each group in order of first
 *  appearance. */
export function* scrapeAccounts(
  scrape: MetricsWriter,
  core: Core,
  past: PastTraffic,
  links: readonly GatewayLink[],
): Sliced<void> {
  const crossings = yield* seriesOf(past, links);
  const { own } = core.users;
  const rank = ({ account }: AccountSeries): number => (own.has(account) ? 0 : ACCOUNT_COUNT_MAX) + account;
  const { items: shown, total } = yield* pick(crossings, {
    order: [(series) => -rank(series)],
    limit: ACCOUNT_SERIES_MAX,
  });
  for (const crossing of shown) {
    scrapeSeries(scrape, core, past, crossing);
    yield;
  }
  scrape.add("isthmus_metrics_left_out", labelsOf({ what: "accounts" }), total - shown.length);
}

function* seriesOf(past: PastTraffic, links: readonly GatewayLink[]): Sliced<AccountSeries[]> {
  const byName = new Map(links.map((link) => [link.name, link]));
  const crossings = new Map<string, AccountSeries>();
  yield* forEachInSlices(past.accounts.keys(), (key) => {
    const [direction, account, ...rest] = key.split("\n") as [Direction, string, ...string[]];
    const link = byName.get(rest.join("\n"));
    if (link === undefined) return;
    const of = { key, gateway: link.name, account: Number(account), direction };
    crossings.set(key, { ...of, sessions: link.sessions[direction] });
  });
  for (const { name: gateway, sessions } of links) {
    for (const direction of ["outbound", "inbound"] as const) {
      for (const session of sessions[direction]) {
        yield* forEachInSlices(session.accounts.keys(), (account) => {
          const key = keyOf(direction, account, gateway);
          if (!crossings.has(key)) {
            crossings.set(key, { key, gateway, account, direction, sessions: sessions[direction] });
          }
        });
      }
    }
  }
  return [...crossings.values()];
}

function scrapeSeries(scrape: MetricsWriter, core: Core, past: PastTraffic, crossing: AccountSeries): void {
  const { key, gateway, direction, sessions } = crossing;
  const before = past.accounts.get(key);
  const totals = before === undefined ? emptyAccountTotals() : copyOf(before);
  const states = stillOpen(core, sessions)
    .map(({ accounts }): GatewayAccount | undefined => accounts.get(crossing.account))
    .filter((state) => state !== undefined);
  for (const state of states) addAccount(totals, state);
  const account = core.accounts.text(crossing.account);
  const of = withLabels(gatewayLabels(gateway), { account, direction });
  scrape.add("isthmus_gateway_account_messages_total", of, totals.messages);
  scrape.add("isthmus_gateway_account_payload_bytes_total", of, totals.bytes);
  scrape.add("isthmus_gateway_account_suppressed_messages_total", of, totals.suppressed);
  scrape.add("isthmus_gateway_account_wire_bytes_total", of, totals.wireBytes);
  for (const [rule, messages] of totals.refused) {
    scrape.add("isthmus_gateway_account_refused_messages_total", withLabels(of, { rule }), messages);
  }
  for (const cause of direction === "outbound" ? OUTBOUND_CAUSES : INBOUND_CAUSES) {
    const times = totals.transitions.get(cause) ?? 0;
    scrape.add("isthmus_gateway_account_transitions_total", withLabels(of, { cause }), times);
  }
  const seconds = totals.transitionMillis / 1_000;
  scrape.add("isthmus_gateway_account_transition_seconds_total", of, seconds);
  const modes = direction === "outbound" ? OUTBOUND_MODES : INBOUND_MODES;
  for (const mode of modes) {
    const is = states.some((state) => state.mode === mode);
    scrape.add("isthmus_gateway_account_mode", withLabels(of, { mode }), is ? 1 : 0);
  }
  let lastMillis = 0;
  let muted = 0;
  for (const { transitions, noInterest: subjects } of states) {
    lastMillis = Math.max(lastMillis, transitions.lastMillis);
    muted += subjects.size;
  }
  scrape.add("isthmus_gateway_account_last_transition_seconds", of, lastMillis / 1_000);
  scrape.add("isthmus_gateway_account_muted_subjects", of, muted);
  if (direction !== "outbound") return;
  const sent = withLabels(gatewayLabels(gateway), { account });
  scrapeInterest(scrape, sent, totals, states);
  const usage = core.gateways?.usage.total.clusters.get(gateway)?.accounts.get(account);
  scrape.add("isthmus_gateway_account_sent_wire_bytes_total", sent, Math.round(usage?.wireBytes ?? 0));
}

function scrapeInterest(
  scrape: MetricsWriter,
  of: Labels,
  { refusedInterest }: AccountTotals,
  states: readonly GatewayAccount[],
): void {
  let plain = 0;
  let queue = 0;
  for (const state of states) {
    if (!("plainRows" in state)) continue;
    plain += state.plainRows;
    queue += state.queueRows;
  }
  scrape.add("isthmus_gateway_account_interest", withLabels(of, { kind: "plain" }), plain);
  scrape.add("isthmus_gateway_account_interest", withLabels(of, { kind: "queue" }), queue);
  scrape.add("isthmus_gateway_account_refused_interest_total", of, refusedInterest);
}
