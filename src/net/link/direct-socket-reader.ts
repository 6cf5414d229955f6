// Reads busy sockets directly into the parser's buffer, and all ready sockets in one go. Bun copies each
// chunk into new memory, which is most of the cost of a message under load. As soon as Bun's event loop has
// events, it gets its turn.

import { ptr } from "bun:ffi";
import type { Arena } from "../../lib/arena.ts";
import type { Clock, Millis } from "../../lib/clock.ts";
import { CHUNK_BYTES, FIRST_CHUNK_BYTES } from "./deferred-input.ts";
import { INPUT_MILLIS, type InputBudget } from "./input-budget.ts";
import type { Link } from "./link.ts";
import type { SocketPoll, Sockets } from "./sockets.ts";

/** Maximum bytes in one read: the output they cause fits one output buffer block, and so one system call. */
const READ_BYTES = 384 * 1024;
/** After this time of a round, the remaining sockets get a short read. What the input time does not cover
 *  then stays in the system's buffers, which costs less than deferring it. */
const FULL_READS_MILLIS = INPUT_MILLIS - 2;
/** If all sockets together had less than this, there is most likely no more, so the output is flushed at
 *  once. */
const BUSY_BYTES = 16 * 1024;
/** Maximum bytes to read before the output is flushed, while there is more. */
const TURN_BYTES = 4 * 1024 * 1024;
/** Without data for this long, Bun reads the sockets again. A link whose chunks come more often is busy. */
const QUIET_MILLIS = 1;
/** Other links that sent something within this time are likely to send more. */
const CONVERSATION_MILLIS = 0.25;
/** Maximum delay of Bun's timers, and of output under constant load. With a thousand receivers, a shorter
 *  turn would need a system call for each message. */
const READ_MILLIS_MAX = 10;

/** Time before the next attempt to open epoll, after it failed: the system has none, or no file descriptor
 *  was free. Bun reads all sockets meanwhile. */
const RETRY_MILLIS = 5_000;

/** The parts of the driver that are called between reads. */
export interface TurnHost {
  readonly inputBudget: InputBudget;
  /** Runs late timers. */
  wake(): void;
  /** Flushes connections that have enough output for a full write. */
  flushLarge(): void;
  /** Defers input that the link did not process in this turn. */
  deferRead(link: Link): void;
  /** Flushes all output. Returns whether there is more work already. */
  turn(): boolean;
}

export class DirectSocketReader {
  readonly #base: number;
  /** Links that Bun does not read, by file descriptor. */
  readonly #links = new Map<number, Link>();
  /** Their descriptors. A link forgets its own when a resumable link begins, which in a tunnel the input of
   *  another socket causes. */
  readonly #fds = new WeakMap<Link, number>();
  /** Links that brought many bytes at once, since the last burst began. */
  readonly #bursting = new Set<Link>();
  #epoll: SocketPoll | null = null;
  /** When to try again to open epoll. */
  #openableAt: Millis = 0;
  /** Total bytes read this way. */
  bytes = 0;
  /** When timers of Bun are due that must not be delayed. */
  readonly dueTimes = new Set<Millis>();
  #receivedAt: Millis = 0;
  /** Readable links with low priority: they are read when no other link has data. */
  readonly #lowPriority: Link[] = [];
  /** Where among the ready sockets the short reads of the last round began. The next round begins there. */
  #firstReady = 0;
  #chunkBytes = FIRST_CHUNK_BYTES;
  /** When another link last had data. */
  #otherInputAt: Millis = 0;

  constructor(
    private readonly arena: Arena,
    private readonly clock: Clock,
    private readonly openPoll: Sockets["openPoll"],
  ) {
    this.#base = ptr(arena.bytes);
  }

  get isActive(): boolean {
    return this.#links.size > 0;
  }

  /** Called when Bun read bytes of a link. If the link is busy, it is read directly from now on. */
  received(link: Link, bytes: number): void {
    const before = this.#receivedAt;
    this.#receivedAt = this.clock.now();
    // Bytes that came although the link is paused may have requested a resumable link or TLS, which Bun
    // reads.
    if (link.room < 0) return this.remove(link);
    if (bytes >= BUSY_BYTES && !this.isActive) this.#beginBurst();
    if (bytes >= BUSY_BYTES) this.#bursting.add(link);
    // Many bytes also count as busy, since forwarding them may take longer than that.
    if (bytes >= BUSY_BYTES || this.#receivedAt - before <= QUIET_MILLIS) this.add(link);
  }

  /** The senders of the last burst are likely to be part of this one. Bun would read up to 512 KiB of each
   *  into new memory, before it is known to be busy. */
  #beginBurst(): void {
    for (const link of this.#bursting) this.add(link);
    this.#bursting.clear();
  }

  /** Reads the link directly from now on, if possible. */
  add(link: Link): void {
    if (link.fd < 0 || link.room < 0) return;
    if (this.#epoll === null && !this.#open(link.fd)) return;
    if (!this.#epoll!.add(link.fd)) return;
    this.#links.set(link.fd, link);
    this.#fds.set(link, link.fd);
    link.transport.pause?.();
  }

  /** Whether any other link has data; true if this cannot be determined. */
  hasOtherInput(link: Link): boolean {
    if (this.#epoll === null && (link.fd < 0 || !this.#open(link.fd))) return true;
    return this.#epoll!.wait(0) > 0;
  }

  /** Runs one turn, and more of them while messages arrive and Bun has no events. Returns true if Bun has
   *  events: the caller must then call it again after Bun's turn. */
  read(turns: TurnHost): boolean {
    const epoll = this.#epoll!;
    const until = Math.min(this.clock.now() + READ_MILLIS_MAX, ...this.dueTimes);
    let hasMore = turns.turn();
    for (let kept = 0; ; ) {
      const count = epoll.wait(kept > 0 || hasMore ? 0 : QUIET_MILLIS);
      turns.wake();
      const before = kept;
      let isBunReady = false;
      // A round serves every ready socket, so its input has the time of a turn.
      turns.inputBudget.renew();
      const fullUntil = this.clock.now() + FULL_READS_MILLIS;
      const first = this.#firstReady;
      this.#firstReady = 0;
      for (let i = 0, most = READ_BYTES; i < count; i++) {
        const at = (first + i) % count;
        const link = this.#links.get(epoll.ready(at));
        if (i > 0 && most === READ_BYTES && this.clock.now() >= fullUntil) {
          most = BUSY_BYTES;
          this.#firstReady = at;
        }
        if (link === undefined) isBunReady = true;
        else if (link.isLowPriority) this.#lowPriority.push(link);
        else {
          kept += this.#readLink(link, turns, most);
          turns.flushLarge();
        }
      }
      if (this.#lowPriority.length > 0) {
        if (count > this.#lowPriority.length) this.#otherInputAt = this.clock.now();
        const isFlood = kept - before >= BUSY_BYTES;
        // Flush first, so that no message waits for low-priority input.
        if (kept > 0) hasMore = turns.turn();
        kept = this.#readLowPriority(turns, isFlood);
      }
      this.#receivedAt = this.clock.now();
      const isOver = isBunReady || this.#receivedAt > until;
      const isMore = kept - before >= BUSY_BYTES && kept <= TURN_BYTES && !isOver;
      if ((kept > 0 && !isMore) || (count === 0 && hasMore)) {
        hasMore = turns.turn();
        kept = 0;
      } else if (count === 0) {
        this.#removeAll();
        return false;
      }
      if (isOver) return true;
    }
  }

  /** The link closed, or must be read by Bun again. */
  remove(link: Link): void {
    if (link.isClosed) this.#bursting.delete(link);
    const fd = this.#fds.get(link);
    if (fd === undefined) return;
    this.#fds.delete(link);
    if (this.#links.get(fd) !== link) return;
    this.#links.delete(fd);
    this.#epoll?.remove(fd);
    if (!link.isClosed && !link.hasDeferredInput) link.transport.resume?.();
  }

  close(): void {
    this.#removeAll();
    this.#epoll?.close();
    this.#epoll = null;
  }

  /** Reads a chunk of each low-priority link. While other links send now and then, the chunk is small,
   *  because their next message waits for it. Under constant load that delay does not matter. */
  #readLowPriority(turns: TurnHost, isFlood: boolean): number {
    const isTalk = !isFlood && this.clock.now() - this.#otherInputAt < CONVERSATION_MILLIS;
    this.#chunkBytes = isTalk ? FIRST_CHUNK_BYTES : Math.min(this.#chunkBytes * 2, CHUNK_BYTES);
    let bytes = 0;
    for (const link of this.#lowPriority) bytes += this.#readLink(link, turns, this.#chunkBytes);
    this.#lowPriority.length = 0;
    return bytes;
  }

  #readLink(link: Link, turns: TurnHost, most: number): number {
    // Its bytes stay in the system's buffer until the next round.
    if (link.mustWait) return 0;
    const at = link.room;
    const wanted = Math.min(most, this.arena.inputBytes - at);
    const count = at < 0 ? 0 : this.#epoll!.read(link.fd, this.#base + at, wanted);
    if (count > 0) {
      this.bytes += count;
      if (count >= BUSY_BYTES) this.#bursting.add(link);
      link.arrived(count);
    }
    // Bun detects and reports the end of a stream and errors, and it reads TLS.
    if (count <= 0 || link.room < 0) this.remove(link);
    if (link.hasDeferredInput) turns.deferRead(link);
    return Math.max(0, count);
  }

  #removeAll(): void {
    for (const link of this.#links.values()) this.remove(link);
  }

  #open(fd: number): boolean {
    const now = this.clock.now();
    if (now < this.#openableAt) return false;
    this.#epoll = this.openPoll(fd);
    if (this.#epoll === null) this.#openableAt = now + RETRY_MILLIS;
    return this.#epoll !== null;
  }
}
