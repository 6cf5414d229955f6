// Orders the backlog of a slow link: protocol lines first, then messages by the priority of their lanes. The
// accounts with messages of one priority share the link by weight. Messages of one account and lane stay in
// order, and so do those of one publisher on one subject. Events are dropped when they are too old or too
// many. Awaited messages (see inboxes.ts) are dropped only by limits set on their own lane, and when
// ../backpressure.ts cannot pause their source.

import { isDeepStrictEqual } from "node:util";
import type { Millis } from "../../lib/clock.ts";
import { Count, makeCounters } from "../../lib/counters.ts";
import { INPUT_PAUSE_MILLIS } from "../../lib/limits.ts";
import { routingPrefixBytes } from "../../protocol/subject/reserved.ts";
import { Backlog, type WaitingAccount } from "./backlog.ts";
import { Batch } from "./batch.ts";
import { DropMeter } from "./drop-meter.ts";
import type { FlowHost } from "./host.ts";
import { Lane } from "./lane.ts";
import { eventBytesMax, isAccountOver, OVERLOADED, SURPLUS } from "./limits.ts";
import { type LossCause, Losses, LossPeriod } from "./losses.ts";
import type { LinkOptions } from "./options.ts";
import { STALL_MILLIS, Stalls } from "./stalls.ts";
import { LaneSender, Priorities } from "./turns.ts";
import { WaitingMessages } from "./waiting-messages.ts";
import { WrittenLine } from "./written-line.ts";

export class FlowQueue {
  /** Bytes of all lines and messages that wait here. */
  bytes = 0;
  /** The part of `bytes` that belongs to awaited messages. */
  awaitedBytes = 0;
  /** Bytes added by sources that cannot be paused, since the awaited messages went over the limit. */
  unpausedBytes = 0;
  /** The backlog of the message that was added last; null if that was an event. */
  lastAwaited: Backlog | null = null;
  readonly losses = new Losses();
  readonly lossPeriod = new LossPeriod(this.losses);
  readonly dropMeter: DropMeter;
  /** Waiting messages that were removed because a new rule denies them. They do not count as losses. */
  deniedMessages = 0;
  /** The counters of the connection, which include dropped messages. */
  counters = makeCounters();
  /** The account of all messages on a link whose lines name no account; 0: unknown. */
  account = 0;
  /** Send protocol lines after the messages: the last line is the error with which the connection closes. */
  linesLast = false;
  /** Bytes a second that the driver lets the socket send; 0: no limit. */
  rateMax = 0;
  #lanes: readonly Lane[] = [];
  #priorities = new Priorities([]);
  readonly #accounts = new Map<number, WaitingAccount>();
  #lines = new WaitingMessages();
  readonly #line = new WrittenLine();
  readonly #batch = new Batch();
  /** The sequence number of the last message. */
  #number = 0;
  /** When the transport last took bytes. */
  #movedAt: Millis = 0;
  readonly #stalls = new Stalls();

  constructor(
    readonly host: FlowHost,
    public options: LinkOptions,
    /** Messages name their account, as between gateways. */
    private readonly namesAccounts: boolean,
  ) {
    this.dropMeter = new DropMeter(host);
    this.configure(options);
  }

  get lanes(): readonly Lane[] {
    return this.#lanes;
  }

  /** Bytes of the protocol lines that wait here. */
  get lineBytes(): number {
    return this.#lines.bytes;
  }

  /** Messages that wait here, or were dropped or denied. */
  get unsentMessages(): number {
    let count = this.losses.messages + this.deniedMessages;
    for (const lane of this.#lanes) count += lane.messages;
    return count;
  }

  /** Whether the link has sent nothing for so long that sources may no longer be paused for it. */
  get isStalled(): boolean {
    return this.host.now() - this.#movedAt >= INPUT_PAUSE_MILLIS;
  }

  /** Whether more than `limit` bytes of awaited messages wait, and this account is one of the causes. */
  isOverLimit(account: number, limit: number): boolean {
    return isAccountOver(this.#accounts.get(account)?.awaitedBytes ?? 0, this.awaitedBytes, limit);
  }

  /** Whether to pause the account's sources. Never if the link is stalled, or unpausable sources fill it. */
  pauses(account: number, limit: number): boolean {
    return this.isOverLimit(account, limit) && this.unpausedBytes <= limit * SURPLUS && !this.isStalled;
  }

  /** The age of the oldest message that waits here, or in one lane. */
  ageMillis(lanes: readonly Lane[] = this.#lanes): Millis {
    const now = this.host.now();
    return Math.max(0, ...lanes.map((lane) => now - lane.oldestSince(now)));
  }

  /** How long a message added at `since` has waited, not counting the time in which the link stalled. */
  waitedMillis(since: Millis): Millis {
    return this.#stalls.ageOf(since, this.#movedAt);
  }

  /** Applies new options and sorts the waiting messages again. Removes those that `isDenied` selects. */
  configure(options: LinkOptions, isDenied?: (buf: Uint8Array, at: number) => boolean): void {
    if (isDenied === undefined && this.#lanes.length > 0 && isDeepStrictEqual(options, this.options)) return;
    this.options = options;
    this.rateMax = options.rateMax ?? 0;
    const backlogs = this.#lanes.flatMap((lane) => [...lane.backlogs]);
    this.#lanes = options.lanes.map((lane) => new Lane(lane));
    this.#priorities = new Priorities(options.lanes);
    const held = [...this.#accounts.keys()];
    this.#accounts.clear();
    this.bytes = this.lineBytes;
    this.awaitedBytes = 0;
    for (const backlog of backlogs) this.#addAgain(backlog, isDenied);
    for (const account of held) if (account > 0) this.host.accounts.release(account);
  }

  #addAgain(backlog: Backlog, isDenied?: (buf: Uint8Array, at: number) => boolean): void {
    while (backlog.count > 0) {
      const messages = backlog.withOldest;
      const { nextSince, nextBytes } = messages;
      const { buf, at } = messages.locate("oldest");
      if (isDenied?.(buf, at)) this.deniedMessages++;
      else this.#addSince(buf, at, at + nextBytes, nextSince);
      messages.dropOldest();
    }
  }

  /** Adds the whole lines and messages buf[from, to). */
  add(buf: Uint8Array, from: number, to: number): void {
    const now = this.host.now();
    if (this.bytes === 0) this.#movedAt = now;
    this.#addSince(buf, from, to, now);
  }

  #addSince(buf: Uint8Array, from: number, to: number, since: Millis): void {
    const line = this.#line;
    // buf[first, at) holds messages that `into` has recorded, but whose bytes it has not copied yet.
    let first = from;
    let into = this.#lines;
    for (let at = from; at < to; at = line.end) {
      line.read(buf, at, this.namesAccounts);
      const size = line.end - at;
      const next = line.isMessage ? this.#queueFor(buf, size, since) : this.#lines;
      if (next !== into) {
        if (at > first) into.copy(buf, first, at);
        first = at;
        into = next;
      }
      this.#number = (this.#number + 1) | 0;
      next.note(size, this.#number, since);
      this.bytes += size;
    }
    if (to > first) into.copy(buf, first, to);
  }

  /** Returns the offset of the first line that begins at or after `least`, or the end of the last line. `at`
   *  must be the start of a line, and the lines must reach `least`. */
  lineFrom(buf: Uint8Array, at: number, least: number): number {
    const line = this.#line;
    for (line.end = at; line.end < least; ) line.read(buf, line.end, this.namesAccounts);
    return line.end;
  }

  /** Returns the queue for the message in `#line`, and adds the message to the counts of its lane. */
  #queueFor(buf: Uint8Array, size: number, now: Millis): WaitingMessages {
    const { accountFrom, accountTo, subjectFrom, subjectTo, hasReplyOrStatus } = this.#line;
    const { accounts, inboxes } = this.host;
    const id = this.namesAccounts ? accounts.find(buf, accountFrom, accountTo) : this.account;
    const account = this.#accounts.get(id) ?? this.#newAccount(id);
    const lane = this.#laneOf(account, buf);
    const backlog = account.backlogs.get(lane) ?? this.#newBacklog(account, lane);
    if (backlog.count === 0) {
      backlog.sender.begin(backlog);
      lane.backlogs.add(backlog);
    }
    const awaitsAll = this.options.awaitsAll === true || lane.options.isLossless === true;
    const isAwaited = awaitsAll || hasReplyOrStatus || inboxes.has(id, buf, subjectFrom, subjectTo, now);
    this.lastAwaited = isAwaited ? backlog : null;
    lane.messages++;
    this.#count(backlog, isAwaited, size);
    return isAwaited ? backlog.awaited : backlog.events;
  }

  #count({ lane, account }: Backlog, isAwaited: boolean, bytes: number): void {
    lane.bytes += bytes;
    if (!isAwaited) lane.eventBytes += bytes;
    else {
      account.awaitedBytes += bytes;
      this.awaitedBytes += bytes;
    }
  }

  /** Returns the lane of the message in `#line`. A routing prefix before its subject is ignored. */
  #laneOf({ lanes }: WaitingAccount, buf: Uint8Array): Lane {
    const { subjectFrom, subjectTo } = this.#line;
    const from = subjectFrom + routingPrefixBytes(buf, subjectFrom, subjectTo);
    let at = 0;
    while (!lanes[at]!.takesSubject(buf, from, subjectTo)) at++;
    return lanes[at]!;
  }

  #newAccount(id: number): WaitingAccount {
    if (id > 0) this.host.accounts.hold(id);
    const name = this.host.accounts.text(id);
    const lanes = this.#lanes.filter((lane) => lane.takesAccount(name));
    const account = { id, name, lanes, backlogs: new Map(), senders: new Map(), awaitedBytes: 0 };
    this.#accounts.set(id, account);
    return account;
  }

  #newBacklog(account: WaitingAccount, lane: Lane): Backlog {
    const { name, backlogs, senders } = account;
    const turns = this.#priorities.of(lane.options.priority);
    const sender = senders.get(turns) ?? new LaneSender(name, this.options.weights.get(name) ?? 1, turns);
    senders.set(turns, sender);
    const backlog = new Backlog(account, lane, sender);
    backlogs.set(lane, backlog);
    return backlog;
  }

  /** Call it when the transport takes bytes, whether from the lanes or from the output ahead of them. */
  moves(): void {
    const now = this.host.now();
    this.expireInStall(now);
    if (this.#stalls.add(this.#movedAt, now)) this.#stalls.forgetBefore(now - this.ageMillis());
    this.#movedAt = now;
  }

  /** While the link is stalled, drops expired messages from the lanes that set their own `max_age`. */
  expireInStall(now: Millis): void {
    if (now - this.#movedAt <= STALL_MILLIS) return;
    for (const { options, backlogs } of this.#lanes) {
      if (!options.hasOwnMaxAge || options.maxAgeMillis === 0) continue;
      for (const backlog of backlogs) {
        while (backlog.count > 0 && now - backlog.since > options.maxAgeMillis)
          this.#drop(backlog, backlog.withOldest, "oldest", "max_age");
      }
    }
  }

  /** Returns the next bytes to send, which stay valid until the next call; null if nothing waits. */
  next(): Uint8Array | null {
    this.moves();
    let to = this.linesLast ? 0 : this.#takeLines(0);
    to = this.#takeMessages(to);
    if (this.linesLast && this.bytes === this.lineBytes) to = this.#takeLines(to);
    if (this.bytes === 0) this.#forget();
    this.#batch.followRate(to, this.#movedAt);
    return to === 0 ? null : this.#batch.buf.subarray(0, to);
  }

  #takeLines(from: number): number {
    const lines = this.#lines;
    let to = from;
    while (lines.count > 0 && this.#batch.hasRoom(to, lines.nextBytes)) {
      this.bytes -= lines.nextBytes;
      to = lines.take(this.#batch.buf, to);
    }
    return to;
  }

  #takeMessages(from: number): number {
    let to = from;
    for (let turns = this.#priorities.next; turns !== null; turns = this.#priorities.next) {
      const sender = turns.current;
      const backlog = sender.next;
      const messages = backlog.withOldest;
      const { nextBytes } = messages;
      if (this.#isTooOld(backlog, messages)) {
        backlog.isOverloaded = true;
        this.#drop(backlog, messages, "oldest", "max_age");
        continue;
      }
      if (!this.#batch.hasRoom(to, nextBytes)) return to;
      to = messages.take(this.#batch.buf, to);
      sender.sent(nextBytes);
      this.#priorities.sent(turns, nextBytes);
      this.#removed(backlog, messages, nextBytes);
    }
    return to;
  }

  /** Whether the oldest of `messages`, which is one of the backlog's two queues, has waited too long. */
  #isTooOld({ lane, awaited, isOverloaded }: Backlog, messages: WaitingMessages): boolean {
    const { maxAgeMillis, hasOwnMaxAge } = lane.options;
    if (maxAgeMillis === 0 || (messages === awaited && !hasOwnMaxAge)) return false;
    const { nextSince } = messages;
    const age = hasOwnMaxAge ? this.#movedAt - nextSince : this.#stalls.ageOf(nextSince, this.#movedAt);
    return age > (isOverloaded ? maxAgeMillis * OVERLOADED : maxAgeMillis);
  }

  /** Enforces each lane's own limit, by dropping messages of either kind. Then enforces `pendingMax` for the
   *  link, by dropping only events, from the least urgent lane first. In a lane, the account with the largest
   *  backlog for its weight loses first. `unsortedBytes`: pending output that is not in the lanes. */
  trim(pendingMax: number, unsortedBytes: number): void {
    if (this.awaitedBytes <= pendingMax) this.unpausedBytes = 0;
    let eventBytes = 0;
    for (const lane of this.#lanes) {
      if (lane.options.pendingMax > 0) this.#shorten(lane, "all", lane.bytes - lane.options.pendingMax);
      eventBytes += lane.eventBytes;
    }
    let surplus = eventBytes - eventBytesMax(pendingMax, this.bytes - eventBytes + unsortedBytes);
    if (surplus <= 0) return;
    const least = [...this.#lanes].sort((a, b) => a.options.priority - b.options.priority);
    for (const lane of least) surplus -= this.#shorten(lane, "events", Math.min(surplus, lane.eventBytes));
  }

  /** Drops at least `bytes` of the lane's messages, or only of its events. Returns the bytes dropped. */
  #shorten(lane: Lane, which: "all" | "events", bytes: number): number {
    const { drops } = lane.options;
    const before = lane.bytes;
    const bytesOf = (backlog: Backlog): number => (which === "all" ? backlog : backlog.events).bytes;
    while (before - lane.bytes < bytes) {
      const { backlog, downTo } = lane.longest(bytesOf);
      do {
        const any = drops === "oldest" ? backlog.withOldest : backlog.withNewest;
        this.#drop(backlog, which === "all" ? any : backlog.events, drops, "max_pending");
      } while (before - lane.bytes < bytes && bytesOf(backlog) >= Math.max(1, downTo));
    }
    return before - lane.bytes;
  }

  /** Drops the newest awaited message of the backlog. */
  dropNewest(backlog: Backlog): void {
    this.#drop(backlog, backlog.awaited, "newest", "max_pending");
  }

  #drop(backlog: Backlog, messages: WaitingMessages, which: "oldest" | "newest", cause: LossCause): void {
    const before = messages.bytes;
    this.dropMeter.one(backlog.account.id, messages, which);
    if (which === "oldest") messages.dropOldest();
    else messages.dropNewest();
    const bytes = before - messages.bytes;
    if (backlog.loss?.cause !== cause)
      backlog.loss = this.losses.of(backlog.lane.options.name, backlog.account.name, cause);
    this.losses.add(backlog.loss, 1, bytes, this.host.now());
    this.counters[Count.Dropped]!++;
    this.#removed(backlog, messages, bytes);
  }

  /** Updates the counts after a message was sent or dropped from `messages`, a queue of the backlog. */
  #removed(backlog: Backlog, messages: WaitingMessages, bytes: number): void {
    const { lane, sender } = backlog;
    lane.messages--;
    this.#count(backlog, messages === backlog.awaited, -bytes);
    this.bytes -= bytes;
    if (this.awaitedBytes <= backlog.refusesAbove) backlog.refusesAbove = Number.POSITIVE_INFINITY;
    if (backlog.count > 0) return;
    backlog.isOverloaded = false;
    lane.backlogs.delete(backlog);
    sender.end(backlog);
  }

  /** Call it when the connection has closed. Drops all waiting messages and counts them as lost. */
  close(): void {
    for (const { options, backlogs } of this.#lanes) {
      for (const { account, count, bytes, events, awaited } of backlogs) {
        this.losses.add(this.losses.of(options.name, account.name, "closed"), count, bytes, this.host.now());
        this.counters[Count.Dropped]! += count;
        for (const messages of [events, awaited]) {
          this.dropMeter.all(account.id, messages);
          messages.dropAll();
        }
      }
    }
    // Release the messages now: cached receivers may keep this session alive for a long time.
    this.#lanes = this.#lanes.map((lane) => new Lane(lane.options));
    this.#priorities = new Priorities(this.#lanes.map((lane) => lane.options));
    this.#lines = new WaitingMessages();
    this.bytes = this.awaitedBytes = 0;
    this.#forget();
  }

  /** Counts as lost the messages that were unacknowledged when a resumable link ended. Their lanes, accounts
   *  and sizes are no longer known. */
  addUnconfirmed(messages: number): void {
    if (messages <= 0) return;
    this.losses.add(this.losses.of("", "", "unconfirmed"), messages, 0, this.host.now());
    this.counters[Count.Dropped]! += messages;
    this.dropMeter.unknown(messages);
  }

  /** Releases the state of all accounts. Call it when the queue is empty. */
  #forget(): void {
    for (const account of this.#accounts.keys()) if (account > 0) this.host.accounts.release(account);
    this.#accounts.clear();
    this.#stalls.clear();
    this.lastAwaited = null;
  }
}
