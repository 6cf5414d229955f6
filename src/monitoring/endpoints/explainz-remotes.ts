// The parts of /explainz that concern other servers: whether each region would get the message and why, which
// subscriptions of gateways and leaf nodes match its subject, and how many bytes would be sent.

import { rulesOf } from "../../access/border/rules.ts";
import type { OutboundMode } from "../../connection/gateway/outbound-modes.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import { InterestKind, Source } from "../../connection/session/kind.ts";
import { MatchList } from "../../interest/store.ts";
import { bytesOf, textOf } from "../../lib/bytes.ts";
import { NEVER } from "../../lib/clock.ts";
import { isOwnRegion, regionOf } from "../../lib/region-name.ts";
import type { ProblemGroup, Report } from "../../protocol/report.ts";
import { matches } from "../../protocol/subject/match.ts";
import { ROUTING_PREFIX_BYTES } from "../../protocol/subject/reserved.ts";
import type { GatewayOutbound } from "../../router/gateway/outbound.ts";
import { shownMode } from "../../router/gateway/outbound-account.ts";
import type { GatewayRemote } from "../../router/gateway/remotes.ts";
import type { TargetSet } from "../../router/routing/receivers/targets.ts";
import type { ServerReport } from "../../server/region-view.ts";
import type { Core } from "../../server/router-core.ts";
import type { DeniedRegion, ExplainedRegion } from "../api/shapes/explainz.ts";
import { omitEmpty } from "../query/response.ts";
import { forEachInSlices, type Sliced } from "../query/slices.ts";
import { isStandby, lacksAccount, receivedReports } from "../status/problems/all-regions.ts";
import { remoteState } from "../status/remote-state.ts";
import { costFields } from "./usage.ts";

/** The keys are stable, for tools. The values appear in the field `says`, for people. */
const REASONS = {
  interest: "interest",
  passes: "if it has interest, which only the nats-servers know",
  queue: "nearest members of queue groups",
  waits: "the connection is lost, and the message waits for the next one",
  optimistic: "optimistic mode: it has not reported its interest yet",
  "one-hop": "messages from a gateway are not sent to other gateways",
  refused: "denied by rule",
  "equal-names": "a JetStream consumer or object store of this name exists in this region, or in two others",
  imported: "the cluster imports this subject, so it crosses only in the exporting account",
  muted: "it reported no interest in this subject",
  "no-account": "it reported no interest in this account",
  "no-interest": "no interest",
  "cluster-down": "that region is disconnected from its cluster in this account",
  "login-refused": "the cluster of that region refuses the login of this account",
  "account-differs": "in that region this name refers to a different account",
  "unknown-account": "that region does not have this account, or does not share it with us",
  "refused-there": "a rule of that region denies it",
  "cause-unknown": "no interest, or a problem or rule of that region; run isthmus explain there",
  "served-nearer": "its queue groups have nearer members",
  down: "not connected",
} as const;

type Reason = keyof typeof REASONS;

export function explainGateways(
  core: Core,
  account: number,
  subject: Uint8Array,
  set: TargetSet,
  source: Source,
  patterns: Patterns,
  message: ExplainedMessage,
  cost: Cost,
): ExplainedRegion[] {
  // Other servers of this cluster send their messages to the regions themselves.
  if (source === Source.Route) return [];
  const reports = Map.groupBy(receivedReports(core), ({ gateway }) => regionOf(gateway));
  return otherRemotes(core).map((remote) => {
    const session = connected(core, remote);
    if (session === null) return explainedRegion(remote.name, "down", { state: remoteState(remote) });
    const state = session.accounts.get(account);
    const mode = state?.mode ?? "Unknown";
    const by = patterns.of(session.id);
    const fields = { gid: session.id, mode: shownMode(mode), by };
    const target = set.gateways.find((each) => each.session === session);
    if (target === undefined) {
      const refusedBy = state?.out.names[state.out.denyingRule(subject, 0, subject.length)] ?? "";
      const isRegionLocal = set.isRegionLocal || set.clash?.blocks(session.gateway) === true;
      const reason = reasonNotSent(source, isRegionLocal, refusedBy, mode, by.length > 0);
      const author = reports.get(regionOf(remote.name))?.[0];
      const isUnwanted = reason === "no-interest" || reason === "no-account";
      const cause = isUnwanted && author !== undefined ? reportedCause(core, author, account, subject) : null;
      if (cause !== null) return explainedRegion(remote.name, cause.reason, { ...fields, code: cause.code });
      return explainedRegion(remote.name, reason, { ...fields, rule: reason === "refused" ? refusedBy : "" });
    }
    const queues = target.queues === null ? "" : textOf(target.queues);
    const bytes = cost.gateway(core.accounts.text(account), textOf(subject), queues, message);
    const isLost = session.disconnectedAt !== NEVER;
    const reason = !target.plain ? "queue" : by.length > 0 ? "interest" : "optimistic";
    return explainedRegion(remote.name, isLost ? "waits" : reason, {
      ...fields,
      sends: true,
      queues: queues === "" ? [] : queues.split(" "),
      bytes,
      ...costFields(core, remote.name, core.accounts.text(account), bytes),
      slow: session.egress.full,
    });
  });
}

/**
 * Returns the regions from which our rules would deny a message with this subject and reply, each with the
 * denying rule.
 */
export function deniedRegions(
  core: Core,
  account: number,
  subject: Uint8Array,
  reply: Uint8Array,
): DeniedRegion[] {
  return otherRemotes(core).flatMap(({ name }) => {
    const rules = rulesOf(core.gateways!.options, name, core).in(account);
    const isChecked =
      reply.length > 0 && rules.tag !== null && rules.tagEntering(reply, 0, reply.length) === null;
    const [rule] = (isChecked ? [subject, reply] : [subject]).flatMap(
      (each) => rules.names[rules.denyingRule(each, 0, each.length)] ?? [],
    );
    return rule === undefined ? [] : [{ name, rule }];
  });
}

/** Returns the regions for which the reply subject is tagged, so that the response can pass an allow list. */
export function taggingRegions(core: Core, account: number, reply: Uint8Array, source: Source): string[] {
  const tagging = otherRemotes(core).filter(({ name }) => {
    const rules = rulesOf(core.gateways!.options, name, core);
    return source === Source.Gateway
      ? rules.in(account).tagEntering(reply, 0, reply.length)
      : rules.out(account).tagLeaving(reply, 0, reply.length);
  });
  return [...new Set(tagging.map(({ name }) => regionOf(name)))];
}

/**
 * Returns the remotes in other regions. Servers of our own region are left out, because they get no messages.
 */
function otherRemotes({ gateways }: Core): GatewayRemote[] {
  if (gateways === null) return [];
  const own = gateways.options.identity.gateway;
  return [...gateways.remotes.all.values()].filter(({ name }) => !isOwnRegion(own, name));
}

function connected(core: Core, { session }: GatewayRemote): GatewayOutbound | null {
  return session !== null && core.outbounds.includes(session) ? session : null;
}

function reasonNotSent(
  source: Source,
  isRegionLocal: boolean,
  refusedBy: string,
  mode: OutboundMode,
  hasRows: boolean,
): Reason {
  if (source === Source.Gateway) return "one-hop";
  if (refusedBy !== "") return "refused";
  if (isRegionLocal) return "equal-names";
  if (mode === "NoInterest") return "no-account";
  if (hasRows) return "served-nearer";
  return mode === "Optimistic" ? "muted" : "no-interest";
}

export function explainedRegion(
  name: string,
  reason: Reason,
  fields: Partial<ExplainedRegion>,
): ExplainedRegion {
  return { name, sends: false, reason, says: REASONS[reason], ...omitEmpty(fields) };
}

interface ReportedCause {
  readonly reason: Reason;
  /** If the cause is an outage of the region's connection to its cluster, the close reason; otherwise "". */
  readonly code: string;
}

const LOGIN_CODES: ReadonlySet<string> = new Set<CloseReason>([
  "Authentication Failure",
  "Authentication Expired",
  "Credentials Revoked",
  "Account Mismatch",
]);

/** Uses a region's report to explain why the region has no interest. Returns null if it simply has no
 *  subscriber, or if the report is from a standby, which cannot know. */
function reportedCause(
  core: Core,
  author: ServerReport,
  account: number,
  subject: Uint8Array,
): ReportedCause | null {
  if (isStandby(author)) return null;
  const { report } = author;
  const name = core.accounts.text(account);
  const outages = report.problems.filter(({ kind }) => kind === "account down");
  const named = outages.find(({ accounts }) => accounts.includes(name));
  if (named !== undefined) return outageCause(named);
  if (core.gateways!.identities.differsAt(author.gateway, name))
    return { reason: "account-differs", code: "" };
  if (lacksAccount(core, author, account)) return { reason: "unknown-account", code: "" };
  // A report lists only the first few accounts of a problem, so ours may be among the unlisted ones.
  const unnamed = outages.filter(({ accounts, count }) => count > accounts.length);
  if (unnamed.length === 1 && report.accountsUp === 0) return outageCause(unnamed[0]!);
  if (isDenied(report, name, subject)) return { reason: "refused-there", code: "" };
  return unnamed.length > 0 || report.rules === null ? { reason: "cause-unknown", code: "" } : null;
}

function outageCause({ code }: ProblemGroup): ReportedCause {
  return { reason: LOGIN_CODES.has(code) ? "login-refused" : "cluster-down", code };
}

/** Whether the rules in the report deny a message that we send. */
export function isDenied({ rules }: Report, account: string, subject: Uint8Array): boolean {
  const rule = rules?.find(([name]) => name === account || name === "");
  if (rule === undefined) return false;
  const [, allow, deny] = rule;
  // Match the entries one by one: the lists come from a peer, and compiling them costs more than a single
  // pass.
  const isMatch = (entry: string): boolean => {
    const pattern = bytesOf(entry);
    return matches(pattern, 0, pattern.length, subject, 0, subject.length);
  };
  return !allow.some(isMatch) || deny.some(isMatch);
}

/** Maximum number of patterns kept per connection. */
const PATTERNS_MAX = 16;

export class Patterns {
  readonly #by = new Map<number, { readonly isLeaf: boolean; readonly texts: Set<string> }>();

  add(owner: number, isLeaf: boolean, pattern: string): void {
    const { texts } = this.#by.getOrInsertComputed(owner, () => ({ isLeaf, texts: new Set() }));
    if (texts.size < PATTERNS_MAX) texts.add(pattern);
  }

  /** Returns a connection's matching patterns. A queue subscription's pattern is followed by a space and the
   *  group. */
  of(owner: number): string[] {
    return [...(this.#by.get(owner)?.texts ?? [])];
  }

  leafs(): number[] {
    return [...this.#by].filter(([, { isLeaf }]) => isLeaf).map(([owner]) => owner);
  }
}

/** Returns the patterns by which each gateway and leaf node has interest in the subject. Clients are left
 *  out, because their patterns are read from their subscriptions. */
export function* patternsOf(core: Core, account: number, subject: Uint8Array): Sliced<Patterns> {
  const { store, queues } = core;
  const matched = new MatchList();
  store.match(account, subject, 0, subject.length, matched);
  // Groups and rows may be removed during a yield, so read all of them first.
  const groups: { readonly isLeaf: boolean; readonly text: string; readonly owners: number[] }[] = [];
  for (let i = 0; i < matched.length; i++) {
    const group = matched.ids[i]!;
    const holder = store.groupClass(group);
    const isLeaf = holder === InterestKind.Spoke || holder === InterestKind.Hub;
    if (!isLeaf && holder !== InterestKind.Gateway) continue;
    const queue = store.groupQueue(group);
    const pattern = store.subjectText(store.groupNode(group));
    const text = queue === 0 ? pattern : `${pattern} ${queues.text(queue)}`;
    const owners: number[] = [];
    for (let row = store.groupFirstRow(group); row !== 0; row = store.nextRow(row)) {
      owners.push(store.rowOwner(row));
    }
    groups.push({ isLeaf, text, owners });
  }
  const found = new Patterns();
  for (const { isLeaf, text, owners } of groups) {
    yield* forEachInSlices(owners, (owner) => found.add(owner, isLeaf, text));
  }
  return found;
}

const CRLF_BYTES = 2;

/** The message to explain. */
export interface ExplainedMessage {
  readonly reply: Uint8Array;
  /** Payload size in bytes. */
  readonly size: number;
  /** Whether the reply subject gets a routed reply prefix when the message crosses a gateway. */
  readonly isMapped: boolean;
}

/** Counts the copies of a message and their bytes. Each method for a kind of receiver adds one copy, and
 *  returns its size in bytes. */
export class Cost {
  receivers = 0;
  bytes = 0;

  /** `MSG subject sid [reply] size`. */
  client(subject: string, sid: string, message: ExplainedMessage): number {
    return this.#line(["MSG", subject, sid], message.reply.length, message);
  }

  /** `LMSG subject [reply] size`. */
  leaf(subject: string, message: ExplainedMessage): number {
    return this.#line(["LMSG", subject], message.reply.length, message);
  }

  /** `RMSG account subject [reply] size`. */
  route(account: string, subject: string, message: ExplainedMessage): number {
    return this.#line(["RMSG", account, subject], message.reply.length, message);
  }

  /** `RMSG account subject [reply | + reply queues | | queues] size`. */
  gateway(account: string, subject: string, queues: string, message: ExplainedMessage): number {
    const { reply, isMapped } = message;
    const replyBytes = reply.length > 0 && isMapped ? reply.length + ROUTING_PREFIX_BYTES : reply.length;
    return this.#line(
      ["RMSG", account, subject, ...(queues === "" ? [] : ["+", queues])],
      replyBytes,
      message,
    );
  }

  /** Adds `count` receivers that are not listed, at an average size of `bytesEach`. */
  more(count: number, bytesEach: number): void {
    this.receivers += count;
    this.bytes += Math.round(count * bytesEach);
  }

  #line(words: readonly string[], replyBytes: number, { size }: ExplainedMessage): number {
    const named = words.reduce((sum, word) => sum + bytesOf(word).length + 1, 0);
    const line = named + (replyBytes > 0 ? replyBytes + 1 : 0) + String(size).length + CRLF_BYTES;
    const bytes = line + size + CRLF_BYTES;
    this.receivers++;
    this.bytes += bytes;
    return bytes;
  }
}
