// Orders what waits for a slow link: protocol lines first, then messages by the priority of their lanes. The
// accounts with messages of one priority share the link by weight. Messages of one account and lane stay in
// order, and so do those of one publisher on one subject.

import { freeBytes } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { Count, makeCounters } from "../../lib/counters.ts";
import type { NameTable } from "../../lib/intern.ts";
import { routingPrefixBytes } from "../../protocol/subject/reserved.ts";
import { Lane } from "./lane.ts";
import { type LossCause, Losses, LossPeriod } from "./losses.ts";
import type { LinkOptions } from "./options.ts";
import { Stalls } from "./stalls.ts";
import { type Backlog, LaneSender, Turns } from "./turns.ts";
import { WaitingMessages } from "./waiting-messages.ts";
import { WrittenLine } from "./written-line.ts";

/** The transport gets as many bytes at a time as the link sends in this time: what is more urgent waits no
 *  longer than for these. Each batch costs a system call, which a fast link with a backlog would pay for
 *  every few messages. */
const BATCH_MILLIS: Millis = 5;
const BATCH_BYTES_MIN = 4 * 1024;
const BATCH_BYTES_MAX = 32 * 1024;
/** How often the batches follow the rate of the link. */
const RATE_MILLIS: Millis = 20;

/** When a message is too old, some will be lost whatever is sent. So new messages are sent instead of old
 *  ones: until nothing waits, those of the same account and lane may only wait for this part of the maximum
 *  age. */
const OVERLOADED = 0.1;

/** What the queue knows of an account while its messages wait. */
interface Account {
  readonly name: string;
  /** The lanes that its messages may belong to, in the order of the configuration. */
  readonly lanes: readonly Lane[];
  readonly backlogs: Map<Lane, Backlog>;
  readonly senders: Map<Turns, LaneSender>;
}

export class LaneQueue {
  /** Bytes of all lines and messages that wait here. */
  bytes = 0;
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
  /** By priority, highest first. */
  #turns: readonly Turns[] = [];
  #weights: LinkOptions["weights"] = new Map();
  readonly #accounts = new Map<number, Account>();
  #lines = new WaitingMessages();
  readonly #line = new WrittenLine();
  #batch = new Uint8Array(0);
  #batchBytes = BATCH_BYTES_MIN;
  /** What the transport was given since then. */
  #rateBytes = 0;
  #rateSince: Millis = 0;
  /** When the transport last took bytes. */
  #movedAt: Millis = 0;
  readonly #stalls = new Stalls();

  constructor(
    private readonly names: Pick<NameTable, "find" | "text" | "hold" | "release">,
    options: LinkOptions,
    readonly now: () => Millis,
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

  /** The age of the oldest message that waits here, or in one lane. */
  ageMillis(lanes: readonly Lane[] = this.#lanes): Millis {
    const now = this.now();
    return Math.max(0, ...lanes.map((lane) => now - lane.oldestSince(now)));
  }

  /** Applies other lanes and weights, also to what waits already. */
  configure({ lanes, weights, rateMax = 0 }: LinkOptions): void {
    this.rateMax = rateMax;
    const backlogs = this.#lanes.flatMap((lane) => [...lane.backlogs]);
    this.#lanes = lanes.map((lane) => new Lane(lane));
    const priorities = new Set(lanes.map(({ priority }) => priority));
    this.#turns = [...priorities].sort((a, b) => b - a).map((priority) => new Turns(priority));
    this.#weights = weights;
    const held = [...this.#accounts.keys()];
    this.#accounts.clear();
    for (const { messages } of backlogs) this.#addAgain(messages);
    for (const account of held) this.#release(account);
  }

  #addAgain(messages: WaitingMessages): void {
    while (messages.count > 0) {
      const { nextSince, nextBytes } = messages;
      const buf = new Uint8Array(nextBytes);
      messages.take(buf, 0);
      this.bytes -= nextBytes;
      this.#line.read(buf, 0, this.namesAccounts);
      this.#backlogFor(buf, nextBytes).messages.add(buf, 0, nextBytes, nextSince);
      this.bytes += nextBytes;
    }
  }

  /** Adds the whole lines and messages buf[from, to). */
  add(buf: Uint8Array, from: number, to: number): void {
    const line = this.#line;
    const now = this.now();
    if (this.bytes === 0) this.#movedAt = now;
    // Where the messages begin that `into` has noted, and whose bytes it still needs.
    let first = from;
    let into = this.#lines;
    for (let at = from; at < to; at = line.end) {
      line.read(buf, at, this.namesAccounts);
      const size = line.end - at;
      const next = line.isMessage ? this.#backlogFor(buf, size).messages : this.#lines;
      if (next !== into) {
        if (at > first) into.copy(buf, first, at);
        first = at;
        into = next;
      }
      next.note(size, now);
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
  #backlogFor(buf: Uint8Array, size: number): Backlog {
    const { accountFrom, accountTo } = this.#line;
    const id = this.namesAccounts ? this.names.find(buf, accountFrom, accountTo) : this.account;
    const account = this.#accounts.get(id) ?? this.#newAccount(id);
    const lane = this.#laneOf(account, buf);
    const backlog = account.backlogs.get(lane) ?? this.#newBacklog(account, lane);
    if (backlog.messages.count === 0) {
      backlog.sender.begin(backlog);
      lane.backlogs.add(backlog);
    }
    lane.messages++;
    lane.bytes += size;
    return backlog;
  }

  /** Replies are recognised by their own subject, without the prefix that routes them. */
  #laneOf({ lanes }: Account, buf: Uint8Array): Lane {
    const { subjectFrom, subjectTo } = this.#line;
    const from = subjectFrom + routingPrefixBytes(buf, subjectFrom, subjectTo);
    let at = 0;
    while (!lanes[at]!.takesSubject(buf, from, subjectTo)) at++;
    return lanes[at]!;
  }

  #newAccount(id: number): Account {
    if (id > 0) this.names.hold(id);
    const name = this.names.text(id);
    const lanes = this.#lanes.filter((lane) => lane.takesAccount(name));
    const account = { name, lanes, backlogs: new Map(), senders: new Map() };
    this.#accounts.set(id, account);
    return account;
  }

  #newBacklog({ name, backlogs, senders }: Account, lane: Lane): Backlog {
    const turns = this.#turns.find(({ priority }) => priority === lane.options.priority)!;
    const sender = senders.get(turns) ?? new LaneSender(name, this.#weights.get(name) ?? 1, turns);
    senders.set(turns, sender);
    const backlog = { lane, sender, messages: new WaitingMessages(), isOverloaded: false, loss: null };
    backlogs.set(lane, backlog);
    return backlog;
  }

  /** The transport takes bytes, of what waits here or before. */
  moves(): void {
    const now = this.now();
    if (this.#stalls.add(this.#movedAt, now)) this.#stalls.forgetBefore(now - this.ageMillis());
    this.#movedAt = now;
  }

  /** Returns the next bytes to send, which stay valid until the next call; null if nothing waits. */
  next(): Uint8Array | null {
    this.moves();
    let to = this.linesLast ? 0 : this.#takeLines(0);
    to = this.#takeMessages(to);
    if (this.linesLast && this.bytes === this.lineBytes) to = this.#takeLines(to);
    if (this.bytes === 0) this.#forget();
    this.#followRate(to);
    return to === 0 ? null : this.#batch.subarray(0, to);
  }

  #followRate(bytes: number): void {
    const millis = this.#movedAt - this.#rateSince;
    if (millis >= RATE_MILLIS) {
      const wanted = (this.#rateBytes / millis) * BATCH_MILLIS;
      if (wanted >= this.#batchBytes * 2) this.#batchBytes = Math.min(this.#batchBytes * 2, BATCH_BYTES_MAX);
      else if (wanted < this.#batchBytes) this.#batchBytes = Math.max(this.#batchBytes / 2, BATCH_BYTES_MIN);
      this.#rateBytes = 0;
      this.#rateSince = this.#movedAt;
    }
    this.#rateBytes += bytes;
  }

  #takeLines(from: number): number {
    const lines = this.#lines;
    let to = from;
    while (lines.count > 0 && this.#hasRoom(to, lines.nextBytes)) {
      this.bytes -= lines.nextBytes;
      to = lines.take(this.#batch, to);
    }
    return to;
  }

  #takeMessages(from: number): number {
    const now = this.#movedAt;
    let to = from;
    for (const turns of this.#turns) {
      while (!turns.isEmpty) {
        const sender = turns.current;
        const backlog = sender.next;
        const { messages, lane } = backlog;
        const { nextBytes, nextSince } = messages;
        const { maxAgeMillis } = lane.options;
        const most = backlog.isOverloaded ? maxAgeMillis * OVERLOADED : maxAgeMillis;
        if (maxAgeMillis > 0 && this.#stalls.ageOf(nextSince, now) > most) {
          backlog.isOverloaded = true;
          this.#drop(backlog, "oldest", "max_age");
          continue;
        }
        if (!this.#hasRoom(to, nextBytes)) return to;
        to = messages.take(this.#batch, to);
        sender.sent(nextBytes);
        this.#removed(backlog, nextBytes);
      }
    }
    return to;
  }

  /** Whether `size` more bytes fit behind `to`. A message that is larger than a batch is sent alone. */
  #hasRoom(to: number, size: number): boolean {
    const wanted = Math.max(this.#batchBytes, size);
    if (to === 0 && this.#batch.length !== wanted) {
      if (this.#batch.length > BATCH_BYTES_MAX) freeBytes(this.#batch);
      this.#batch = new Uint8Array(wanted);
    }
    return to + size <= this.#batch.length;
  }

  /** Drops messages over the limits of lanes, and then, of the least urgent lanes, over `bytesMax` for
   *  everything that waits here. The account that uses most for its weight loses first. */
  trim(bytesMax: number): void {
    for (const lane of this.#lanes) {
      const { pendingMax } = lane.options;
      if (pendingMax > 0) this.#shorten(lane, pendingMax);
    }
    if (this.bytes <= bytesMax) return;
    const least = [...this.#lanes].sort((a, b) => a.options.priority - b.options.priority);
    for (const lane of least) this.#shorten(lane, lane.bytes - (this.bytes - bytesMax));
  }

  #shorten(lane: Lane, bytesMax: number): void {
    while (lane.bytes > Math.max(0, bytesMax)) {
      const { backlog, downTo } = lane.longest();
      do this.#drop(backlog, lane.options.drops, "max_pending");
      while (lane.bytes > bytesMax && backlog.messages.count > 0 && backlog.messages.bytes >= downTo);
    }
  }

  #drop(backlog: Backlog, which: "oldest" | "newest", cause: LossCause): void {
    const { messages, lane, sender } = backlog;
    const before = messages.bytes;
    if (which === "oldest") messages.dropOldest();
    else messages.dropNewest();
    const bytes = before - messages.bytes;
    if (backlog.loss?.cause !== cause)
      backlog.loss = this.losses.of(lane.options.name, sender.account, cause);
    this.losses.add(backlog.loss, 1, bytes);
    this.counters[Count.Dropped]!++;
    this.#removed(backlog, bytes);
  }

  /** A message was taken from the backlog. */
  #removed(backlog: Backlog, bytes: number): void {
    const { lane, sender, messages } = backlog;
    lane.messages--;
    lane.bytes -= bytes;
    this.bytes -= bytes;
    if (messages.count > 0) return;
    backlog.isOverloaded = false;
    lane.backlogs.delete(backlog);
    sender.end(backlog);
  }

  /** The connection is closed: everything that waits is lost. */
  close(): void {
    for (const { options, backlogs } of this.#lanes) {
      for (const { messages, sender } of backlogs) {
        const loss = this.losses.of(options.name, sender.account, "closed");
        this.losses.add(loss, messages.count, messages.bytes);
        this.counters[Count.Dropped]! += messages.count;
        messages.dropAll();
      }
    }
    // Cached receivers may refer to the session for long, so nothing here may refer to the messages.
    this.#lanes = this.#lanes.map((lane) => new Lane(lane.options));
    this.#turns = this.#turns.map(({ priority }) => new Turns(priority));
    this.#lines = new WaitingMessages();
    this.bytes = 0;
    this.#forget();
  }

  /** A resumable link has ended without an acknowledgement of this many messages. Their lanes, accounts and
   *  sizes are no longer known. */
  addUnconfirmed(messages: number): void {
    if (messages <= 0) return;
    this.losses.add(this.losses.of("", "", "unconfirmed"), messages, 0);
    this.counters[Count.Dropped]! += messages;
  }

  /** Nothing waits: the accounts are no longer needed. */
  #forget(): void {
    for (const account of this.#accounts.keys()) this.#release(account);
    this.#accounts.clear();
    this.#stalls.clear();
  }

  #release(account: number): void {
    if (account > 0) this.names.release(account);
  }
}
