// The backlog of a slow link. Protocol lines go first. Messages wait in flows (publisher.ts), which share the
// link fairly (scheduler.ts), so each publisher's messages stay in order and wait behind nobody else's. The
// queue drops a message only by the keys of a configured traffic class, at the limit of the link if pausing
// its source would not help, or if it is a redundant copy of a delivery (redeliveries.ts).

import { isDeepStrictEqual } from "node:util";
import type { Millis } from "../../lib/clock.ts";
import { INPUT_PAUSE_MILLIS } from "../../lib/limits.ts";
import { printableName } from "../../lib/printable.ts";
import { memoryOf } from "./backlog-bound.ts";
import {
  SERVER_PENDING_BYTES,
  SLICE_STEPS,
  STALL_MILLIS,
  STEP_BYTES,
  STEPS_PER_NEW_BYTE,
} from "./constants.ts";
import { DequeueBuffer } from "./dequeue-buffer.ts";
import { DrainRate } from "./drain-rate.ts";
import { Drops } from "./drops.ts";
import type { Flow, InFlightMessage } from "./flow.ts";
import type { FragmentWriter } from "./fragment.ts";
import type { FlowHost } from "./host.ts";
import { InFlightMessages } from "./in-flight-messages.ts";
import type { LossCause } from "./losses.ts";
import type { LinkOptions } from "./options.ts";
import { Publisher } from "./publisher.ts";
import { Redeliveries } from "./redeliveries.ts";
import type { WaitingAccount } from "./scheduler.ts";
import { SortedMessages, type Warn } from "./sorted-messages.ts";
import { largestOf, TrafficClass } from "./traffic-class.ts";
import { type IsDenied, UnsortedMessages, type Visit } from "./unsorted-messages.ts";
import { WaitingMessages } from "./waiting-messages.ts";
import { WrittenLine } from "./written-line.ts";

export class FlowQueue {
  /** Bytes of all lines and messages that wait here. */
  bytes = 0;
  /** The memory of the messages and of their tables, as `max_backlog` counts it. */
  heldBytes = 0;
  /** Bytes added by sources that cannot be paused, since the link went over its limit. */
  unpausedBytes = 0;
  /** The flow of the message that was added last, and whether it travels in another account. */
  lastFlow: Flow | null = null;
  isLastImported = false;
  readonly drops: Drops;
  readonly inFlight = new InFlightMessages();
  /** The account of all messages on a link whose lines name no account; 0: unknown. */
  account = 0;
  /** Send protocol lines after the messages: the last line is the error with which the connection closes. */
  linesLast = false;
  #isHeld = false;
  /** Bytes per second that the driver lets the socket send; 0: no limit. */
  rateMax = 0;
  /** Writes a warning to the log, with the name of the peer. */
  warn: (text: string) => void = () => {};
  readonly #warned = new Set<string>();
  #trafficClasses: readonly TrafficClass[] = [];
  #sorted!: SortedMessages;
  #unsorted = new UnsortedMessages();
  /** Messages that the peer has returned. They are not sent before putBack(). */
  #returned = new WaitingMessages();
  /** In-flight messages whose flows a reload has replaced. They go first, so that no later message passes
   *  them. */
  #leftOver: InFlightMessage[] = [];
  #messages = 0;
  /** The part of `heldBytes` that is for tables. */
  #tableBytes = 0;
  readonly #lines = new WaitingMessages();
  readonly #line = new WrittenLine();
  readonly #publisher: Publisher;
  readonly #out = new DequeueBuffer();
  #drainRate = new DrainRate();
  #lastNumber = 0;
  /** When the transport last took bytes, and when it last did so after a stall. */
  #movedAt: Millis = 0;
  #stallEndedAt: Millis = 0;

  constructor(
    readonly host: FlowHost,
    public options: LinkOptions,
    /** Messages name their account, as between gateways. */
    private readonly namesAccounts: boolean,
  ) {
    this.drops = new Drops(host);
    this.#publisher = new Publisher(host);
    this.configure(options);
  }

  get trafficClasses(): readonly TrafficClass[] {
    return this.#trafficClasses;
  }

  /** Whether messages wait, whatever room the transport has. */
  get isHeld(): boolean {
    return this.#isHeld;
  }

  /** Begins or ends an outage, in which messages are held. */
  hold(isHeld: boolean): void {
    if (isHeld !== this.#isHeld) this.#publisher.noteOutage(isHeld, this.host.now());
    this.#isHeld = isHeld;
  }

  get isFair(): boolean {
    return this.options.isFair !== false;
  }

  /** Bytes of the protocol lines that wait here. */
  get lineBytes(): number {
    return this.#lines.bytes;
  }

  /** Messages that wait here, or were dropped or denied. */
  get unsentMessages(): number {
    return this.#messages + this.drops.messages;
  }

  /** Whether the link has sent nothing for so long that sources may no longer be paused for it. */
  get isStalled(): boolean {
    return this.host.now() - this.#movedAt >= INPUT_PAUSE_MILLIS;
  }

  /** Whether the link holds more than its part of `max_backlog`. */
  get isOverBound(): boolean {
    return this.heldBytes > this.host.backlogBound.linkBytesMax();
  }

  /** Whether the link would hold more than that, or than `pendingMax`, with `moreBytes` added. */
  isFull(moreBytes: number, pendingMax: number): boolean {
    return this.heldBytes + moreBytes > Math.min(pendingMax, this.host.backlogBound.linkBytesMax(moreBytes));
  }

  /** The accounts that have had messages waiting since the queue was last empty, by name. */
  get accounts(): ReadonlyMap<string, WaitingAccount> {
    return this.#sorted.accounts;
  }

  /** The age of the oldest message that waits here. */
  ageMillis(): Millis {
    const now = this.host.now();
    const ofInFlight = Array.from(this.inFlight.all, ({ since }) => now - since);
    const ofUnsorted = now - this.#unsorted.oldestSince;
    return Math.max(
      ofUnsorted,
      ...ofInFlight,
      ...this.#trafficClasses.map((trafficClass) => trafficClass.ageMillis(now)),
    );
  }

  /** How long a message added at `since` has waited since the link last stalled. */
  waitedMillis(since: Millis): Millis {
    return this.#movedAt - Math.max(since, this.#stallEndedAt);
  }

  /** Names a flow in which messages wait, for an operator. */
  describe(flow: Flow): string {
    const buf = this.#publisher.readOldest(flow, this.#line, this.account, this.namesAccounts);
    return this.#publisher.describe(buf, this.#line);
  }

  /** Whether sortOn() has work to do. */
  get isSorting(): boolean {
    return this.#unsorted.count > 0;
  }

  /** Applies new options and begins to sort the waiting messages again. Those that `isDenied` selects are
   *  removed then, and none of them is sent meanwhile. */
  configure(options: LinkOptions, isDenied?: IsDenied): void {
    const before = this.options;
    this.options = options;
    this.rateMax = options.rateMax ?? 0;
    const isSame = isDeepStrictEqual(sortingOf(before), sortingOf(options));
    if (isDenied === undefined && this.#trafficClasses.length > 0 && isSame) return;
    this.#leftOver = [...this.inFlight.all];
    this.#unsort();
    if (isDenied !== undefined) this.#unsorted.deny(isDenied);
    this.sortOn();
  }

  /** Keeps a message that the peer has sent back, until putBack(). */
  keepReturned(message: Uint8Array): void {
    this.#returned.push(message, this.host.now());
    this.#hold(memoryOf(message.length, 1));
  }

  /** Prepares for a new peer: drops the protocol lines, and puts the returned messages, then `unsent`, and
   *  then those in flight before those that wait. */
  putBack(unsent: readonly Uint8Array[]): void {
    this.bytes -= this.#lines.bytes;
    this.#lines.dropAll();
    const first = this.#takeReturned();
    for (const message of unsent) first.push(message, this.host.now());
    for (const inFlight of [...this.inFlight.all].sort((one, other) => one.number - other.number)) {
      first.push(inFlight.message, inFlight.since);
      this.bytes += inFlight.sentBytes;
      this.#count(-1, -inFlight.message.length);
      this.inFlight.end(inFlight);
    }
    this.#leftOver = [];
    // The deliveries that were sent may be lost with the old peer.
    for (const flow of this.#flows) flow.redeliveries?.clear();
    if (first.count === 0) return;
    this.#count(first.count, first.bytes);
    this.#unsort();
    this.#unsorted.prepend([first]);
    this.sortOn();
  }

  #takeReturned(): WaitingMessages {
    const returned = this.#returned;
    this.#returned = new WaitingMessages();
    this.#hold(-memoryOf(returned.bytes, returned.count));
    return returned;
  }

  #unsort(): void {
    this.#unsorted.prepend(this.#flows);
    this.#trafficClasses = this.options.trafficClasses.map((trafficClass) => new TrafficClass(trafficClass));
    this.#reset();
  }

  /** Sorts the next slice of the backlog. Call it in each turn while `isSorting`. */
  sortOn(steps = SLICE_STEPS): void {
    if (!this.isSorting) return;
    for (let left = steps; left > 0 && this.isSorting; )
      left -= Math.ceil(this.#unsorted.shift(this.#sortMessage) / STEP_BYTES);
    if (this.isSorting) this.lastFlow = null;
  }

  readonly #sortMessage: Visit = (buf, at, size, since, isDenied) => {
    if (isDenied) {
      this.drops.deniedMessages++;
      return this.#finished(size);
    }
    this.#line.read(buf, at, this.namesAccounts);
    this.#addToFlow(buf, size, since).copy(buf, at, at + size);
  };

  get #flows(): Flow[] {
    return this.#trafficClasses.flatMap(({ backlogs }) => [...backlogs].flatMap(({ flows }) => flows));
  }

  #reset(): void {
    this.#sorted = new SortedMessages(this.options, this.#trafficClasses, this.#warnOnce);
    this.lastFlow = null;
    this.#countTables();
  }

  readonly #warnOnce: Warn = (kind, text) => {
    if (!this.#warned.has(kind)) this.warn(`${text()} (logged once)`);
    this.#warned.add(kind);
  };

  #count(messages: number, bytes: number): void {
    if (this.#messages === 0) this.host.backlogBound.queues.add(this);
    this.#messages += messages;
    this.bytes += bytes;
    this.#hold(memoryOf(bytes, messages));
    if (this.#messages === 0) this.host.backlogBound.queues.delete(this);
  }

  #countTables(): void {
    const { bytes } = this.#sorted.tables;
    this.#hold(bytes - this.#tableBytes);
    this.#tableBytes = bytes;
  }

  #hold(bytes: number): void {
    this.heldBytes += bytes;
    this.host.backlogBound.usedBytes += bytes;
  }

  // ---- adding ----

  /** Adds the whole lines and messages buf[from, to). */
  add(buf: Uint8Array, from: number, to: number): void {
    const now = this.host.now();
    if (this.bytes === 0) this.#movedAt = now;
    const line = this.#line;
    // buf[first, at) holds messages that `into` has recorded, but whose bytes it has not copied yet.
    let first = from;
    let into = this.#lines;
    for (let at = from; at < to; at = line.end) {
      line.read(buf, at, this.namesAccounts);
      const next = line.isMessage ? this.#addMessage(buf, line.end - at, now) : this.#addLine(line.end - at);
      if (next === into) continue;
      if (at > first) into.copy(buf, first, at);
      first = at;
      into = next;
    }
    if (to > first) into.copy(buf, first, to);
    this.sortOn((to - from) * STEPS_PER_NEW_BYTE);
  }

  #addMessage(buf: Uint8Array, size: number, since: Millis): WaitingMessages {
    this.#count(1, size);
    return this.isSorting ? this.#unsorted.append(size, since) : this.#addToFlow(buf, size, since);
  }

  /** For the message that `#line` has just read. */
  #addToFlow(buf: Uint8Array, size: number, since: Millis): Flow {
    const publisher = this.#publisher;
    if (this.isFair) publisher.read(buf, this.#line, this.account);
    else publisher.readNothing();
    this.isLastImported = publisher.account !== publisher.wireAccount;
    this.lastFlow = this.#sorted.add(publisher, buf, size, ++this.#lastNumber, since);
    if (publisher.isRedelivery(buf) && this.options.sourceDeadlineMillis !== undefined)
      this.lastFlow.redeliveries ??= new Redeliveries(this.#sorted.tables);
    this.#countTables();
    return this.lastFlow;
  }

  #addLine(size: number): WaitingMessages {
    this.bytes += size;
    this.#lines.note(size, 0, 0);
    return this.#lines;
  }

  /** Returns the offset of the first line that begins at or after `least`, or the end of the last line. `at`
   *  must be the start of a line, and the lines must reach `least`. */
  lineFrom(buf: Uint8Array, at: number, least: number): number {
    const line = this.#line;
    for (line.end = at; line.end < least; ) line.read(buf, line.end, this.namesAccounts);
    return line.end;
  }

  // ---- sending ----

  /** Call it when the transport takes bytes, whether from the queue or from the output ahead of it. */
  moves(bytes = 0): void {
    const now = this.host.now();
    if (!this.isHeld) this.#drainRate.sent(bytes, now);
    if (now - this.#movedAt > STALL_MILLIS) this.#stallEndedAt = now;
    this.#movedAt = now;
  }

  /** Returns the next whole lines and messages to send, which stay valid until the next call. Returns null if
   *  nothing waits, or if sendFragment() is due. */
  next(): Uint8Array | null {
    if (!this.isHeld) this.moves();
    let to = this.linesLast ? 0 : this.#takeLines(0);
    if (!this.isHeld) to = this.#takeMessages(to);
    if (this.linesLast && this.#messages === 0) to = this.#takeLines(to);
    this.#out.followRate(to, this.#movedAt);
    return to === 0 ? null : this.#out.buf.subarray(0, to);
  }

  get #hasSorted(): boolean {
    return this.#messages > this.#unsorted.count;
  }

  #takeLines(from: number): number {
    const lines = this.#lines;
    let to = from;
    while (lines.count > 0 && this.#out.hasRoom(to, lines.nextBytes)) {
      this.bytes -= lines.nextBytes;
      to = lines.take(this.#out.buf, to);
    }
    return to;
  }

  #takeMessages(from: number): number {
    this.#sorted.releaseMetaLog(this.#movedAt);
    const lastDrop = this.drops.redundantMessages + SLICE_STEPS;
    let to = from;
    while (this.#hasSorted && this.#leftOver.length === 0) {
      const flow = this.#sorted.scheduler.next();
      if (flow.inFlight !== null) break;
      if (this.#expire(flow, this.#movedAt)) continue;
      if (flow.redeliveries !== null && this.#dropRedundant(flow, flow.redeliveries, lastDrop)) continue;
      const { nextBytes } = flow;
      if (this.inFlight.isLarge(nextBytes) || !this.#out.hasRoom(to, nextBytes)) break;
      to = flow.take(this.#out.buf, to);
      this.#sorted.scheduler.sent(nextBytes);
      this.#removed(flow, nextBytes);
    }
    return to;
  }

  /** Sends the next fragment of a large message, and returns its bytes; 0 if no message waits. Call it only
   *  when next() has just returned null. */
  sendFragment(transport: FragmentWriter): number {
    if (!this.#hasSorted || this.isHeld) return 0;
    const isLeftOver = this.#leftOver.length > 0;
    const inFlight = this.#leftOver[0] ?? this.#inFlightOf(this.#sorted.scheduler.next());
    const { flow, channel, message, sentBytes: from } = inFlight;
    const to = Math.min(message.length, from + this.#out.bytes);
    transport.writeFragment!({ channel, message, from, to });
    inFlight.sentBytes = to;
    this.moves(to - from);
    this.#out.followRate(to - from, this.#movedAt);
    this.bytes -= to - from;
    if (!isLeftOver) this.#sorted.scheduler.sent(to - from);
    if (to < message.length) return to - from;
    this.inFlight.end(inFlight);
    if (isLeftOver) this.#leftOver.shift();
    else this.#sorted.scheduler.update(flow);
    flow.forgetRedeliveriesIfEmpty();
    // Its memory was held until now.
    this.bytes += to;
    this.#finished(to);
    return to - from;
  }

  /** Returns the message of which a fragment is sent for this flow, whose next message is large. */
  #inFlightOf(flow: Flow): InFlightMessage {
    const inFlight = flow.inFlight ?? this.inFlight.obstacleFor(flow);
    if (inFlight !== null) return inFlight;
    this.#sorted.count(flow.backlog, -flow.nextBytes);
    return this.inFlight.begin(flow);
  }

  /** Updates the counts after a whole message was sent or dropped from the flow. */
  #removed(flow: Flow, bytes: number): void {
    this.#sorted.count(flow.backlog, -bytes);
    this.#sorted.scheduler.update(flow);
    flow.forgetRedeliveriesIfEmpty();
    this.#finished(bytes);
    const { account } = flow.backlog;
    if (this.heldBytes <= account.refusesAbove) account.refusesAbove = Number.POSITIVE_INFINITY;
  }

  #finished(bytes: number): void {
    this.#count(-1, -bytes);
    if (this.#messages > 0) return this.#countTables();
    this.#reset();
    this.#drainRate = new DrainRate();
  }

  // ---- dropping ----

  /** Drops the messages that are older than the `max_age` of their traffic class, also while the link sends
   *  nothing. */
  expire(now: Millis): void {
    for (const { options, backlogs } of this.#trafficClasses) {
      if (options.maxAgeMillis === 0) continue;
      for (const { flows } of backlogs) for (const flow of flows) while (this.#expire(flow, now));
    }
  }

  /** Drops the flow's oldest message if it is too old, and returns whether it was. */
  #expire(flow: Flow, now: Millis): boolean {
    const { maxAgeMillis } = flow.backlog.trafficClass.options;
    const isTooOld = maxAgeMillis > 0 && flow.count > 0 && now - flow.nextSince > maxAgeMillis;
    if (isTooOld) this.drop(flow, "oldest", "max_age");
    return isTooOld;
  }

  /** Drops the flow's oldest message if it is a redundant redelivery, and returns whether it was. That begins
   *  only after a wait that a gateway does not allow either, because a pull consumer counts every copy
   *  towards its batch. After the drop numbered `lastDrop`, a copy is sent, which ends a long turn. */
  #dropRedundant(flow: Flow, redeliveries: Redeliveries, lastDrop: number): boolean {
    const publisher = this.#publisher;
    const buf = publisher.readOldest(flow, this.#line, this.account, this.namesAccounts);
    const key = publisher.deliveryKey(buf);
    if (key === null) return false;
    const { nextNumber: number, nextBytes, nextSince, lastNumber } = flow;
    const deadlineMillis = this.options.sourceDeadlineMillis ?? Number.POSITIVE_INFINITY;
    redeliveries.isDropping ||= this.waitedMillis(nextSince) > deadlineMillis;
    const mayDrop = redeliveries.isDropping && this.drops.redundantMessages < lastDrop;
    if (!mayDrop || !publisher.isRedelivery(buf) || !redeliveries.isRedundant(key, number)) {
      redeliveries.noteSent(key, { number, lastWaiting: lastNumber });
      return false;
    }
    this.#warnOnce("redeliveries", () => redundantCopies(flow.backlog.account.name, this.describe(flow)));
    flow.dropOldest();
    this.drops.redundantMessages++;
    this.#removed(flow, nextBytes);
    return true;
  }

  /** Enforces the `max_pending` of each traffic class. The account with the largest backlog for its weight
   *  loses first, from its largest flow. */
  trim(): void {
    for (const trafficClass of this.#trafficClasses) {
      const { pendingMax, drops } = trafficClass.options;
      while (pendingMax > 0 && trafficClass.bytes > pendingMax) {
        const [backlog, second] = largestOf(trafficClass.backlogs, (each) => each.weightedBytes);
        const [flow] = largestOf(backlog.flows, ({ bytes }) => bytes);
        do this.drop(flow, drops, "max_pending");
        while (trafficClass.bytes > pendingMax && flow.count > 0 && backlog.weightedBytes >= second);
      }
    }
  }

  /** Whether the link drops messages at its part of `max_backlog`, because it is too slow for a pause. That
   *  would hold up all accounts while the nats-server's buffer grows, and lose all their backlogs when its
   *  PINGs or a write time out. */
  get sheds(): boolean {
    const { sourceDeadlineMillis } = this.options;
    if (sourceDeadlineMillis === undefined || !this.isFair || this.isSorting) return false;
    return this.#drainRate.bytesIn(sourceDeadlineMillis) < Math.min(this.bytes, SERVER_PENDING_BYTES);
  }

  /** Keeps such a link within its part, by dropping from the longest queue. Source: RFC 8290 §4.1. */
  shed(): void {
    if (!this.isOverBound || !this.sheds) return;
    // A reload can lower the limit by millions of messages.
    const lastDrop = this.drops.messages + SLICE_STEPS;
    const isNeeded = (): boolean => this.isOverBound && this.drops.messages < lastDrop;
    while (isNeeded() && this.shorten(isNeeded));
  }

  drop(flow: Flow, which: "oldest" | "newest", cause: LossCause): void {
    // The oldest message may be recorded as sent already.
    if (which === "oldest") flow.redeliveries?.clear();
    this.#removed(flow, this.drops.one(flow, which, cause));
  }

  /** Drops the newest messages of the largest account's largest flow for as long as `isNeeded`. Size is
   *  measured in memory, as the limit is. Returns false if no message waits. */
  shorten(isNeeded: () => boolean): boolean {
    if (this.accounts.size === 0) return false;
    const [{ backlogs }] = largestOf(this.accounts.values(), ({ bytes, messages }) =>
      memoryOf(bytes, messages),
    );
    const flows = [...backlogs.values()].flatMap((backlog) => backlog.flows);
    if (flows.length === 0) return false;
    const [flow] = largestOf(flows, ({ bytes, count }) => memoryOf(bytes, count));
    while (flow.count > 0 && isNeeded()) this.drop(flow, "newest", "max_pending");
    return true;
  }

  /** Call it when the connection has closed. Drops all waiting messages and counts them as lost. */
  close(): void {
    for (const list of [...this.#flows, ...this.#unsorted.all]) this.drops.all(list);
    this.#unsorted = new UnsortedMessages();
    this.#takeReturned().dropAll();
    for (const inFlight of this.inFlight.all) {
      this.drops.inFlight(inFlight);
      this.inFlight.end(inFlight);
    }
    // Release the messages now: cached receivers may keep this session alive for a long time.
    this.#lines.dropAll();
    this.host.backlogBound.usedBytes -= this.heldBytes;
    this.host.backlogBound.queues.delete(this);
    this.bytes = this.heldBytes = this.#tableBytes = this.#messages = 0;
    this.#leftOver = [];
    this.#trafficClasses = this.#trafficClasses.map((trafficClass) => new TrafficClass(trafficClass.options));
    this.#reset();
  }
}

function redundantCopies(account: string, consumer: string): string {
  return (
    `In account "${printableName(account)}", ${printableName(consumer)} repeats deliveries that still wait ` +
    "for the link. The copies are dropped. Raise its ack_wait, or lower its max_ack_pending"
  );
}

/** The options that decide where a message waits. */
function sortingOf({ trafficClasses, weights, isFair = true }: LinkOptions): unknown {
  return { trafficClasses, weights, isFair };
}
