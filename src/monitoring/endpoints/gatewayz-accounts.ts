// The accounts of one gateway connection in /gatewayz, with their interest mode, traffic and subjects.

import { changesOf } from "../../connection/gateway/mode-history.ts";
import { InterestKind } from "../../connection/session/kind.ts";
import type { Millis } from "../../lib/clock.ts";
import { timeText } from "../../lib/go-time.ts";
import type { GatewayInbound } from "../../router/gateway/inbound.ts";
import type { InboundAccount } from "../../router/gateway/inbound-account.ts";
import { GatewayOutbound } from "../../router/gateway/outbound.ts";
import {
  type OutboundAccount,
  type OutboundAccounts,
  shownMode,
} from "../../router/gateway/outbound-account.ts";
import type { AnyCore } from "../../server/any-core.ts";
import type { Core } from "../../server/router-core.ts";
import type { GatewayAccount } from "../../server/statistics/region-connection.ts";
import type {
  GatewayAccountInfo,
  GatewayAccounts,
  ModeFields,
  TransitionFields,
} from "../api/shapes/gatewayz.ts";
import type { SubjectFields, SubscriptionDetail } from "../api/shapes/parts.ts";
import type { Subs } from "../query/query.ts";
import { type ListLimits, omitEmpty } from "../query/response.ts";
import { Pace, type Sliced } from "../query/slices.ts";
import { type Listing, type Orders, pageOf } from "./listing.ts";
import { type SubjectLine, type SubjectOptions, SubjectPage } from "./subject-list.ts";
import { usageFields } from "./usage.ts";

type State = OutboundAccount | InboundAccount;
type Accounts = OutboundAccounts | ReadonlyMap<number, InboundAccount>;
type Named = readonly [name: string, state: State];

export const ACCOUNT_ORDERS = {
  name: ([name]) => name,
  messages: ([, { messages }]) => messages,
  bytes: ([, { bytes }]) => bytes,
  suppressed: ([, state]) => ("suppressed" in state ? state.suppressed : state.undelivered),
  refused: ([, { ruleHits }]) => ruleHits.total,
} as const satisfies Orders<Named, string>;

export interface AccountOptions {
  /** The account to show; "" selects all. */
  readonly account: string;
  readonly subs: Subs;
  readonly listing: Listing<keyof typeof ACCOUNT_ORDERS>;
  readonly subjects: SubjectOptions;
}

/** Returns `accounts`, sorted by name by default, and also `accounts_total` if the list is paged. */
export function* accountFields(
  core: Core,
  session: GatewayOutbound | GatewayInbound,
  options: AccountOptions,
  limits: ListLimits,
): Sliced<GatewayAccounts> {
  const all = chosen(core, session.accounts, options.account);
  const page = yield* pageOf(all, options.listing, ACCOUNT_ORDERS, ([name]) => [name], [ACCOUNT_ORDERS.name]);
  const accounts: GatewayAccountInfo[] = [];
  for (const [name, state] of page.items) {
    yield;
    accounts.push(
      session instanceof GatewayOutbound
        ? yield* outboundAccount(core, session, name, state as OutboundAccount, options, limits)
        : inboundAccount(core, name, state as InboundAccount),
    );
  }
  const totalField = page.hasTotal ? { accounts_total: page.total } : {};
  return accounts.length === 0 ? totalField : { accounts, ...totalField };
}

function* outboundAccount(
  core: Core,
  session: GatewayOutbound,
  name: string,
  state: OutboundAccount,
  options: AccountOptions,
  limits: ListLimits,
): Sliced<GatewayAccountInfo> {
  return {
    ...modeFields(core, name, state),
    ...omitEmpty({ num_subs: state.plainRows + state.queueRows, num_queue_subs: state.queueRows }),
    ...(options.subs === "none" ? {} : yield* subjectLists(core, session, state, options, limits)),
    suppressed: state.suppressed,
    ...refusedFields(state),
    ...omitEmpty({ refused_interest: state.deniedInterest }),
    ...traffic(core, state),
    ...usageFields(core, session.gateway, name, options.account !== ""),
  };
}

function inboundAccount(core: AnyCore, name: string, state: InboundAccount): GatewayAccountInfo {
  return {
    ...modeFields(core, name, state),
    unwanted: state.undelivered,
    ...refusedFields(state),
    ...traffic(core, state),
  };
}

/** Returns how many messages each rule has denied, and which rule denied one last. */
function refusedFields({ ruleHits }: State): Partial<GatewayAccountInfo> {
  const { total, last } = ruleHits;
  const rules = total === 0 ? {} : { refused_by_rule: Object.fromEntries(ruleHits.byRule()) };
  return { ...omitEmpty({ refused: total, refused_by: last }), ...rules };
}

/** Returns a lazy iterator, because a region may name a very large number of accounts. */
function chosen(core: AnyCore, accounts: Accounts, only: string): Iterable<Named> {
  if (only === "")
    return Iterator.from<[number, State]>(accounts).map(([id, state]) => [core.accounts.text(id), state]);
  const state = accounts.get(core.accounts.idOf(only));
  return state === undefined ? [] : [[only, state]];
}

export function modeFields(core: AnyCore, name: string, state: GatewayAccount): ModeFields {
  return {
    name,
    interest_mode: shownMode(state.mode),
    ...omitEmpty({
      no_interest_count: "noInterest" in state ? state.noInterest.size : 0,
      interest_only_threshold: core.options.gateway?.interestOnlyThreshold,
    }),
    mode: state.mode,
    ...omitEmpty({
      mode_history: changesOf(state).map(({ at, mode }) => ({
        at: timeText(core.environment.clock, at),
        mode,
      })),
    }),
  };
}

function traffic(core: AnyCore, state: State) {
  const { messages, bytes, wireBytes } = state;
  return { messages, bytes, wire_bytes: wireBytes, ...transitionFields(core, state) };
}

export function transitionFields(core: AnyCore, { transitions, mode }: GatewayAccount): TransitionFields {
  const { count, startedAt, lastMillis, totalMillis, byCause } = transitions;
  if (count === 0) return { transitions: 0 };
  const began = {
    last_transition: timeText(core.environment.clock, startedAt),
    transition_causes: Object.fromEntries(byCause),
  };
  // While the first interest snapshot is being sent, there is no duration to report.
  const isFirst = count === 1 && mode === "Transitioning";
  const took = { last_transition_ms: toMicros(lastMillis), transitions_ms: toMicros(totalMillis) };
  return { transitions: count, ...began, ...(isFirst ? {} : took) };
}

function toMicros(millis: Millis): Millis {
  return Math.round(millis * 1_000) / 1_000;
}

/** Lists a subject once for each of its queue groups. */
function* subjectLists(
  core: Core,
  session: GatewayOutbound,
  state: OutboundAccount,
  { subs, subjects }: AccountOptions,
  limits: ListLimits,
): Sliced<SubjectFields> {
  const wanted = state.plainRows + state.queueRows;
  if (wanted === 0) return {};
  const page = new SubjectPage(subjects);
  const lines: SubjectLine[] = [];
  const { store } = core;
  using cursor = store.cursor(state.account);
  const pace = new Pace();
  let isTruncated = false;
  for (let seen = 0, lastLength = 0; seen < wanted && !isTruncated;) {
    if (pace.isOver(lastLength)) yield;
    lastLength = 0;
    const node = cursor.next(); // Valid until the next yield.
    if (node === 0) break;
    isTruncated = !page.visit() || !limits.visit();
    const queues = isTruncated ? [] : queuesOf(core, node, session.id);
    if (queues.length === 0) continue;
    seen += queues.length;
    const subject = store.subjectText(node);
    lastLength = subject.length;
    if (!page.matches(subject)) continue;
    for (const queue of queues) {
      if (page.addMatch() && limits.line(subject.length)) {
        lines.push(subs === "list" ? subject : detail(core, session, subject, queue));
      }
    }
    isTruncated = limits.truncated;
  }
  return page.fields(lines, subs, isTruncated || limits.truncated);
}

/** Returns the queue groups in which a remote has interest in the node's subject. 0 stands for plain
 *  interest. */
function queuesOf(core: Core, node: number, owner: number): number[] {
  const { store } = core;
  const queues: number[] = [];
  for (let group = store.nodeFirstGroup(node); group !== 0; group = store.nextGroup(group)) {
    if (store.groupClass(group) !== InterestKind.Gateway) continue;
    for (let row = store.groupFirstRow(group); row !== 0; row = store.nextRow(row)) {
      if (store.rowOwner(row) === owner) queues.push(store.groupQueue(group));
    }
  }
  return queues;
}

function detail(core: Core, session: GatewayOutbound, subject: string, queue: number): SubscriptionDetail {
  const group = queue === 0 ? {} : { qgroup: core.queues.text(queue) };
  return { subject, ...group, sid: "", msgs: 0, cid: session.id };
}
