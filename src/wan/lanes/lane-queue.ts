// Orders what waits for a slow link: protocol lines first, then messages by the priority of their lanes. The
// accounts with messages of one priority share the link by weight. Messages of one account and lane stay in
// order, and so do those of one publisher on one subject. Events are dropped when they are too old or too
// many. Awaited messages (see inboxes.ts) are dropped only by the keys of their own lane, and when
// ../backpressure.ts cannot pause their source.

import type { Millis } from "../../lib/clock.ts";
import { Count, makeCounters } from "../../lib/counters.ts";
import type { NameTable } from "../../lib/intern.ts";
import { INPUT_PAUSE_MILLIS } from "../../lib/limits.ts";
import { routingPrefixBytes } from "../../protocol/subject/reserved.ts";
import { Backlog, type WaitingAccount } from "./backlog.ts";
import { Batch } from "./batch.ts";
import type { Inboxes } from "./inboxes.ts";
import { Lane } from "./lane.ts";
import { eventBytesMax, isAccountOver, OVERLOADED, SURPLUS } from "./limits.ts";
import { type LossCause, Losses, LossPeriod } from "./losses.ts";
import type { LinkOptions } from "./options.ts";
import { STALL_MILLIS, Stalls } from "./stalls.ts";
import { LaneSender, Priorities } from "./turns.ts";
import { WaitingMessages } from "./waiting-messages.ts";
import { WrittenLine } from "./written-line.ts";

/** What the lanes use of their server. */
export interface LaneHost {
  readonly accounts: Pick<NameTable, "find" | "text" | "hold" | "release">;
  readonly inboxes: Inboxes;
  now(): Millis;
}

export class LaneQueue {
  /** Bytes of all lines and messages that wait here. */
  bytes = 0;
  /** The part of `bytes` that awaited messages have. */
  awaitedBytes = 0;
  /** What sources that cannot be paused have added since the awaited messages are over the limit. */
  unpausedBytes = 0;
  /** The backlog of the message that was added last; null if that was an event. */
  lastAwaited: Backlog | null = null;
  readonly losses = new Losses();
  readonly lossPeriod = new LossPeriod(this.losses);
  /** The counters of the connection, which include dropped messages. */
  counters = makeCounters();
  /** The account of all messages, if they name none; 0: unknown. */
  account = 0;
  /** Protocol lines are sent last: what is written now is the reason why the connection closes. */
  linesLast = false;
  /** Bytes a second that the driver lets the socket send; 0: no limit. */
  rateMax = 0;
  #lanes: readonly Lane[] = [];
  #priorities = new Priorities([]);
  #weights: LinkOptions["weights"] = new Map();
  #awaitsAll = false;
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
    readonly host: LaneHost,
    options: LinkOptions,
    /** Messages name their account, as between gateways. */
    private readonly namesAccounts: boolean,
  ) {
    this.configure(options);
  }

  get lanes(): readonly Lane[] {
    return this.#lanes;
  }

  /** Bytes of the protocol lines that wait here. */
  get lineBytes(): number {
    return this.#lines.bytes;
  }

  /** Messages that wait here, or were dropped. */
  get unsentMessages(): number {
    let count = this.losses.messages;
    for (const lane of this.#lanes) count += lane.messages;
    return count;
  }

  /** Whether the link has taken nothing for so long that no source may wait for it any more. */
  get isStalled(): boolean {
    return this.host.now() - this.#movedAt >= INPUT_PAUSE_MILLIS;
  }

  /** Whether more than `limit` bytes of awaited messages wait, and this account is one of the causes. */
  isOverLimit(account: number, limit: number): boolean {
    return isAccountOver(this.#accounts.get(account)?.awaitedBytes ?? 0, this.awaitedBytes, limit);
  }

  /** Whether the account's sources must wait. They need not if others keep the link over its limit. */
  pauses(account: number, limit: number): boolean {
    return this.isOverLimit(account, limit) && this.unpausedBytes <= limit * SURPLUS && !this.isStalled;
  }

  /** The age of the oldest message that waits here, or in one lane. */
  ageMillis(lanes: readonly Lane[] = this.#lanes): Millis {
    const now = this.host.now();
    return Math.max(0, ...lanes.map((lane) => now - lane.oldestSince(now)));
  }

  /** Applies other lanes and weights, also to what waits already. */
  configure({ lanes, weights, rateMax = 0, awaitsAll = false }: LinkOptions): void {
    this.#awaitsAll = awaitsAll;
    this.rateMax = rateMax;
    const backlogs = this.#lanes.flatMap((lane) => [...lane.backlogs]);
    this.#lanes = lanes.map((lane) => new Lane(lane));
    this.#priorities = new Priorities(lanes);
    this.#weights = weights;
    const held = [...this.#accounts.keys()];
    this.#accounts.clear();
    this.bytes = this.lineBytes;
    this.awaitedBytes = 0;
    for (const backlog of backlogs) this.#addAgain(backlog);
    for (const account of held) if (account > 0) this.host.accounts.release(account);
  }

  #addAgain(backlog: Backlog): void {
    while (backlog.count > 0) {
      const messages = backlog.withOldest;
      const { nextSince, nextBytes } = messages;
      const buf = new Uint8Array(nextBytes);
      messages.take(buf, 0);
      this.#addSince(buf, 0, nextBytes, nextSince);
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
    // Where the messages begin that `into` has noted, and whose bytes it still needs.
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

  /** Returns the beginning of the first line that begins at `least` or later, or the end of the last line.
   *  There must be one: lines begin at `at`. */
  lineFrom(buf: Uint8Array, at: number, least: number): number {
    const line = this.#line;
    for (line.end = at; line.end < least; ) line.read(buf, line.end, this.namesAccounts);
    return line.end;
  }

  /** Returns where the message belongs that `#line` describes, and counts it there. */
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
    const awaitsAll = this.#awaitsAll || lane.options.isLossless === true;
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

  /** Replies are recognised by their own subject, without the prefix that routes them. */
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
    const sender = senders.get(turns) ?? new LaneSender(name, this.#weights.get(name) ?? 1, turns);
    senders.set(turns, sender);
    const backlog = new Backlog(account, lane, sender);
    backlogs.set(lane, backlog);
    return backlog;
  }

  /** The transport takes bytes, of what waits here or before. */
  moves(): void {
    const now = this.host.now();
    this.expireInStall(now);
    if (this.#stalls.add(this.#movedAt, now)) this.#stalls.forgetBefore(now - this.ageMillis());
    this.#movedAt = now;
  }

  /** While the link takes nothing, drops what is too old for a lane with its own `max_age`. */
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

  /** Whether the oldest of these messages of the backlog has waited for too long. */
  #isTooOld({ lane, awaited, isOverloaded }: Backlog, messages: WaitingMessages): boolean {
    const { maxAgeMillis, hasOwnMaxAge } = lane.options;
    if (maxAgeMillis === 0 || (messages === awaited && !hasOwnMaxAge)) return false;
    const { nextSince } = messages;
    const age = hasOwnMaxAge ? this.#movedAt - nextSince : this.#stalls.ageOf(nextSince, this.#movedAt);
    return age > (isOverloaded ? maxAgeMillis * OVERLOADED : maxAgeMillis);
  }

  /** Drops any message over the limit of its lane, and then events over that of the link: first those of the
   *  least urgent lane. The account that uses most for its weight loses first. `pendingMax` is the link's
   *  `max_pending`, and `unsortedBytes` wait outside the lanes. */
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

  /** Drops at least `bytes` of these messages of the lane. Returns how many bytes it has dropped. */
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
    if (which === "oldest") messages.dropOldest();
    else messages.dropNewest();
    const bytes = before - messages.bytes;
    if (backlog.loss?.cause !== cause)
      backlog.loss = this.losses.of(backlog.lane.options.name, backlog.account.name, cause);
    this.losses.add(backlog.loss, 1, bytes, this.host.now());
    this.counters[Count.Dropped]!++;
    this.#removed(backlog, messages, bytes);
  }

  /** One of these messages was taken from the backlog. */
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

  /** The connection is closed: everything that waits is lost. */
  close(): void {
    for (const { options, backlogs } of this.#lanes) {
      for (const { account, count, bytes, events, awaited } of backlogs) {
        this.losses.add(this.losses.of(options.name, account.name, "closed"), count, bytes, this.host.now());
        this.counters[Count.Dropped]! += count;
        events.dropAll();
        awaited.dropAll();
      }
    }
    // Cached receivers may refer to the session for long, so nothing here may refer to the messages.
    this.#lanes = this.#lanes.map((lane) => new Lane(lane.options));
    this.#priorities = new Priorities(this.#lanes.map((lane) => lane.options));
    this.#lines = new WaitingMessages();
    this.bytes = this.awaitedBytes = 0;
    this.#forget();
  }

  /** A resumable link has ended without an acknowledgement of this many messages. Their lanes, accounts and
   *  sizes are no longer known. */
  addUnconfirmed(messages: number): void {
    if (messages <= 0) return;
    this.losses.add(this.losses.of("", "", "unconfirmed"), messages, 0, this.host.now());
    this.counters[Count.Dropped]! += messages;
  }

  /** Nothing waits: the accounts are no longer needed. */
  #forget(): void {
    for (const account of this.#accounts.keys()) if (account > 0) this.host.accounts.release(account);
    this.#accounts.clear();
    this.#stalls.clear();
    this.lastAwaited = null;
  }
}
