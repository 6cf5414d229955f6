// Tracks the links that have deferred input, and decides in which order they process it.
// connection/link/input-budget.ts explains turns and their time limit.

import { cpuMillisOf, type Millis } from "../../lib/clock.ts";
import { TurnQueue } from "../../wan/queueing/turn-queue.ts";
import { FIRST_CHUNK_BYTES } from "../link/deferred-input.ts";
import { INPUT_MILLIS } from "../link/input-budget.ts";
import type { Link } from "../link/link.ts";
import type { Driver } from "./driver.ts";
import { LoginInput } from "./login-input.ts";

/** The minimum time that one turn allows for deferred input, for all links together. */
const READ_MILLIS: Millis = 2;

/** Maximum time for which a sender stays paused after one read, while a receiver's output is compressed or
 *  written; see stall(). Compressing the data of one read with deflate takes half this time. With a longer
 *  pause, one receiving client could stop the messages of a whole region. It is this thread's CPU time,
 *  because no output is written while a CPU limit holds the process up. */
const STALL_MILLIS: Millis = 40;

/** The most CPU time that readTrunks() adds to a turn. */
const TRUNK_MILLIS_MAX: Millis = 20;

export class DeferredLinks {
  readonly #links = new TurnQueue<Link>();
  /** For each paused sender: the receivers that it waits for, and until which CPU time. */
  readonly #stalls = new Map<Link, { readonly receivers: Set<Link>; readonly until: Millis }>();
  readonly #loginInput = new LoginInput();

  constructor(private readonly driver: Driver) {}

  /** Whether no link can read now. Links that are paused for backpressure or a login (`awaitsRoom`) do not
   *  count, and need no polling: backpressure can end only during a turn or a tick, after which the driver
   *  checks `isIdle` again, and the end of a login's wait plans a turn. */
  get isIdle(): boolean {
    for (const link of this.#links) if (!link.awaitsRoom) return false;
    return true;
  }

  add(link: Link): void {
    this.#loginInput.update(link);
    this.#enqueue(link);
  }

  #enqueue(link: Link): void {
    this.#links.add(link, link.session?.region ?? null);
  }

  /** Pauses a sender while the output that it caused waits for this thread to compress or write it. Otherwise
   *  the sender would outrun the compression, and even a receiver that reads promptly would become a slow
   *  consumer.
   *
   *  A tunnel's socket carries all accounts, so it must be read for the fair queue to share the link between
   *  them. It is therefore paused only for a link that has proved to be fast and has room. The CPU is then
   *  the only bottleneck, and queueing would add to its load. */
  stall(sender: Link, receiver: Link): void {
    const output = receiver.session?.egress;
    const isSlow = output?.queue != null && this.driver.clock.now() >= output.fastUntil;
    if (sender.session?.source.isTunneled === true && (isSlow || receiver.isBlocked)) return;
    const begin = () => ({
      receivers: new Set<Link>(),
      until: cpuMillisOf(this.driver.clock) + STALL_MILLIS,
    });
    this.#stalls.getOrInsertComputed(sender, begin).receivers.add(receiver);
    sender.pauseInput();
    this.#enqueue(sender);
  }

  /** Processes deferred input for as long as this turn's flush took (`flushMillis`), but for at least
   *  READ_MILLIS and at most INPUT_MILLIS. The time grows with the flush because each flush costs one system
   *  call per receiver: with a thousand receivers and little time for input, each call would carry only a few
   *  messages. */
  read(flushMillis: Millis): void {
    const { clock } = this.driver;
    const millis = Math.min(flushMillis, INPUT_MILLIS);
    const until = clock.now() + Math.max(READ_MILLIS, millis);
    for (const link of [...this.#links]) {
      const now = clock.now();
      // A logged-in peer with only a few lines is read even after the time is up, so that floods from other
      // peers do not delay it.
      const isShort = link.unreadBytes <= FIRST_CHUNK_BYTES && !link.isUnauthenticated;
      const hasTime = now < until || (isShort && !link.mustWait) || link.session?.isUrgent === true;
      // A link that is paused for backpressure keeps its place in the queue. So when several links send to
      // the same full receiver, they alternate as room becomes free.
      const mayRead = hasTime && this.#mayRead(link);
      // Drain a closed link even without time left. Draining only frees the link's buffered input, which no
      // memory limit covers after the close.
      if (link.isClosed || mayRead) this.#drain(link, millis);
    }
  }

  /** Gives gateways, routes and hubs as much time as clients and edge servers have taken (`edgeMillis`). One
   *  such trunk carries the responses to all their requests. With the share of a single connection, it would
   *  fall behind, and an overloaded server would forward ever more requests and complete ever fewer. */
  readTrunks(edgeMillis: Millis): void {
    if (this.#links.size === 0 || edgeMillis < READ_MILLIS) return;
    const { clock, inputBudget } = this.driver;
    const until = clock.now() + edgeMillis;
    const cpuUntil = cpuMillisOf(clock) + TRUNK_MILLIS_MAX;
    while (clock.now() < until && cpuMillisOf(clock) < cpuUntil) {
      const trunk = Iterator.from(this.#links).find((link) => link.session?.isTrunk && this.#mayRead(link));
      if (trunk === undefined) return;
      this.#drain(trunk, 0);
      inputBudget.renew();
    }
  }

  #mayRead(link: Link): boolean {
    return !link.awaitsRoom && !this.#isStalled(link);
  }

  #isStalled(link: Link): boolean {
    const stall = this.#stalls.get(link);
    if (stall === undefined) return false;
    for (const receiver of stall.receivers) {
      if (!receiver.isOutputQueued) stall.receivers.delete(receiver);
      else if (cpuMillisOf(this.driver.clock) < stall.until) return true;
      else break;
    }
    this.#stalls.delete(link);
    return false;
  }

  #drain(link: Link, millis: Millis): void {
    const { driver } = this;
    link.drain(millis);
    // Flush now. A large output pauses the connection that is reading when it is flushed (see stall()), so a
    // later flush would pause the wrong connection.
    driver.flushLarge();
    this.#links.served(link);
    this.#loginInput.update(link);
    if (link.hasDeferredInput) return this.#enqueue(link);
    this.#stalls.delete(link);
    if (link.isClosed) driver.linkClosed(link, "Client Closed");
  }
}
