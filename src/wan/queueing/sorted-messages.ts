// Sorts a link's queued messages by account, traffic class and flow, and keeps their counts. The queue
// creates a new instance when its options change, and whenever it becomes empty.

import { bytesOf, startsWith } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { printableName } from "../../lib/printable.ts";
import { isJetStreamAck, isJetStreamApi } from "../../protocol/subject/reserved.ts";
import { Backlog, type Flow, type TrafficClass, type WaitingAccount } from "./backlog.ts";
import type { BacklogBound, Tables } from "./backlog-bound.ts";
import { FLOWS_MAX, META_HOLD_MILLIS_MAX } from "./constants.ts";
import type { LinkOptions } from "./options.ts";
import { ALL_ACCOUNTS, callerKeyOf, FlowKind, type Publisher, UNKNOWN_ACCOUNT } from "./publisher.ts";
import { Scheduler } from "./scheduler.ts";

const CONSUMER_DELETE = bytesOf("$JS.API.CONSUMER.DELETE.");
const STREAM_CHANGES = ["$JS.API.STREAM.UPDATE.", "$JS.API.STREAM.DELETE."].map(bytesOf);

/** Logs a warning about an account's messages. `text` is called only the first time for each `kind`. */
export type Warn = (kind: "claim" | "flows" | "redeliveries", text: () => string) => void;

export class SortedMessages {
  readonly accounts = new Map<string, WaitingAccount>();
  readonly scheduler: Scheduler;
  readonly tables: Tables = { bytes: 0 };
  /** The flow with the Raft log of JetStream's meta group. It is null until #holdMetaLog() makes it wait. */
  #heldMetaLog: Flow | null = null;
  /** The sequence number of the last message that was sorted again without a sender. It may have had one,
   *  because a queue that is not fair does not record them. */
  lastResorted = 0;

  constructor(
    options: LinkOptions,
    private readonly trafficClasses: readonly TrafficClass[],
    private readonly warn: Warn,
    private readonly bound: BacklogBound,
  ) {
    this.scheduler = new Scheduler(options);
  }

  /** Records the message that `publisher` has just read, and returns its flow. The caller must copy its bytes
   *  there. */
  add(publisher: Publisher, buf: Uint8Array, size: number, number: number, since: Millis): Flow {
    const account = this.#accountOf(publisher.account, publisher.isSystem);
    const trafficClass = trafficClassOf(account.trafficClasses, publisher, buf);
    const backlog = this.#backlogOf(account, trafficClass);
    const flow = backlog.flowFor(publisher, number, this.lastResorted);
    flow.note(size, number, since);
    if (flow.bytes >= (account.largestFlow?.bytes ?? 0)) account.largestFlow = flow;
    if (publisher.isCatchUp(buf, since)) flow.lastCatchUp = number;
    this.scheduler.update(flow);
    this.count(backlog, size);
    if (flow === backlog.overflow) this.warn("flows", () => tooManyFlows(account.name));
    if (flow === backlog.clients) this.#keepOrderOfClients(publisher, buf, backlog, number);
    return flow;
  }

  /** Must be called for each message that enters the clients' flow. It keeps that flow in order with the
   *  others that the same clients can affect: an exporting account's flow, and JetStream's meta log. */
  #keepOrderOfClients(publisher: Publisher, buf: Uint8Array, backlog: Backlog, number: number): void {
    const claimed = publisher.claimedCaller === "" ? null : this.#claimedBy(publisher, backlog);
    if (publisher.isSystemOnWire && isJetStreamApi(buf, publisher.subjectFrom, publisher.subjectTo))
      (claimed ?? backlog).orderWithSenders(number);
    if (claimed !== null) backlog.claim(claimed, number);
    if (publisher.isSystemOnWire) return this.#holdMetaLog(publisher, buf, claimed ?? backlog);
    backlog.lastPublished = number;
    if (isJetStreamAck(buf, publisher.subjectFrom, publisher.subjectTo)) backlog.lastAcknowledged = number;
    if (publisher.wireAccount !== publisher.account)
      this.accounts.get(publisher.wireAccount)?.backlogs.get(backlog.trafficClass)?.confirmClaims(backlog);
  }

  /** If the message is an API call such as a stream's deletion or seal, makes the Raft log of JetStream's
   *  meta group wait for the caller's earlier messages. When the caller's own nats-server is the meta leader,
   *  it handles the call at once and sends the outcome in that log. If the outcome overtook the caller's
   *  messages, they would be lost. Only gateway connections carry this log. */
  #holdMetaLog({ wireAccount, subjectFrom, subjectTo }: Publisher, buf: Uint8Array, caller: Backlog): void {
    const is = (prefix: Uint8Array): boolean => startsWith(buf, subjectFrom, subjectTo, prefix);
    if (!is(CONSUMER_DELETE) && !STREAM_CHANGES.some(is)) return;
    const { metaLog } = this.#backlogOf(this.#accountOf(wireAccount, true), this.trafficClasses.at(-1)!);
    metaLog.follow(caller.clients, is(CONSUMER_DELETE) ? caller.lastAcknowledged : caller.lastPublished);
    this.#heldMetaLog = metaLog;
  }

  /** Lets the meta group's log overtake backlogs older than META_HOLD_MILLIS_MAX. It must be called before
   *  messages are sent. We measure from a backlog's oldest message, so more API calls cannot prolong the
   *  wait. */
  releaseMetaLog(now: Millis): void {
    this.#heldMetaLog?.forgetLeadersOlderThan(now - META_HOLD_MILLIS_MAX);
  }

  /** Must be called when this instance is discarded. */
  release(): void {
    for (const { backlogs } of this.accounts.values())
      for (const { senders } of backlogs.values()) senders?.release();
  }

  /** Counts a message that enters the backlog or, with negative `bytes`, leaves it. */
  count(backlog: Backlog, bytes: number): void {
    const { trafficClass, account } = backlog;
    if (backlog.bytes === 0) trafficClass.backlogs.add(backlog);
    backlog.bytes += bytes;
    account.bytes += bytes;
    account.messages += Math.sign(bytes);
    trafficClass.bytes += bytes;
    trafficClass.messages += Math.sign(bytes);
    if (backlog.bytes === 0) trafficClass.backlogs.delete(backlog);
  }

  /** Handles a message whose header names a calling account that we cannot verify. Returns that account's
   *  backlog, or null if the message cannot be a real service call. */
  #claimedBy({ account, claimedCaller, mayBeCall }: Publisher, backlog: Backlog): Backlog | null {
    this.warn("claim", () => unprovenCaller(account, claimedCaller));
    return mayBeCall ? this.#backlogOf(this.#accountOf(claimedCaller, false), backlog.trafficClass) : null;
  }

  #accountOf(name: string, isSystem: boolean): WaitingAccount {
    const known = this.accounts.get(name);
    if (known !== undefined) return known;
    const isExempt = isSystem || name === ALL_ACCOUNTS;
    const trafficClasses = isExempt
      ? this.trafficClasses.slice(-1)
      : this.trafficClasses.filter((trafficClass) => trafficClass.takesAccount(name));
    const counts = { bytes: 0, messages: 0, inFlightBytes: 0, refusesAbove: Number.POSITIVE_INFINITY };
    const flows = { backlogs: new Map(), largestFlow: null, refused: null };
    const account = { name, isSystem, trafficClasses, ...flows, ...counts };
    this.accounts.set(name, account);
    return account;
  }

  #backlogOf(account: WaitingAccount, trafficClass: TrafficClass): Backlog {
    const known = account.backlogs.get(trafficClass);
    if (known !== undefined) return known;
    const backlog = new Backlog(
      account,
      trafficClass,
      this.scheduler.sharesOf(account, trafficClass),
      this.tables,
      this.bound,
    );
    account.backlogs.set(trafficClass, backlog);
    // This account's earlier calls may be queued under UNKNOWN_ACCOUNT, and must not be overtaken.
    const unknown = this.accounts.get(UNKNOWN_ACCOUNT)?.backlogs.get(trafficClass);
    const earlierCalls = unknown?.find(callerKeyOf(account.name));
    if (earlierCalls !== undefined) backlog.clients.follow(earlierCalls);
    return backlog;
  }
}

/** @hot Returns the first of an account's traffic classes that matches the message. Raft always uses the
 *  default class, which is the last, so that no class can drop its messages or split up a group. */
function trafficClassOf(
  trafficClasses: readonly TrafficClass[],
  publisher: Publisher,
  buf: Uint8Array,
): TrafficClass {
  let at = publisher.kind === FlowKind.Raft ? trafficClasses.length - 1 : 0;
  while (!trafficClasses[at]!.takesSubject(buf, publisher.subjectFrom, publisher.subjectTo)) at++;
  return trafficClasses[at]!;
}

function tooManyFlows(account: string): string {
  const what = `more than ${FLOWS_MAX} flows (consumers or subjects)`;
  return `Account "${printableName(account)}" has messages waiting for ${what}; the rest share one queue`;
}

function unprovenCaller(account: string, caller: string): string {
  const [own, other] = [account, caller].map(printableName);
  const what = `a message whose Nats-Request-Info names "${other}" without proof`;
  return `Account "${own}" has ${what}; it counts toward the share of "${own}"`;
}
