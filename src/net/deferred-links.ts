// The links whose input waits for a later turn, and the order in which they read it.

import type { Millis } from "../lib/clock.ts";
import { HELD_BYTES_MAX } from "../lib/limits.ts";
import { SURPLUS } from "../wan/lanes/limits.ts";
import type { Driver } from "./driver.ts";
import { FIRST_CHUNK_BYTES } from "./link/deferred-input.ts";
import { INPUT_MILLIS } from "./link/input-budget.ts";
import type { Link } from "./link/link.ts";
import { TurnQueue } from "./link/turn-queue.ts";

/** Usual time of a turn for deferred input, for all links together. */
const READ_MILLIS: Millis = 2;

/** With this many links, further unauthenticated ones may not leave much input. A link can hold 512 KiB. */
const CROWD = 100;

/** Maximum time for which a sender waits for a receiver after one read. Deflate takes half as long for what
 *  one read brings. Longer waits would let one client stop the messages of a whole region. */
const STALL_MILLIS: Millis = 40;

export class DeferredLinks {
  readonly #links = new TurnQueue<Link>();
  /** By sender. */
  readonly #stalls = new Map<Link, { readonly receiver: Link; readonly until: Millis }>();

  constructor(private readonly driver: Driver) {}

  /** Whether no link can read now. Room for a message becomes free in a turn or a tick, so none is missed. */
  get isIdle(): boolean {
    for (const link of this.#links) if (!link.awaitsRoom) return false;
    return true;
  }

  add(link: Link): void {
    if (this.#links.size >= CROWD && link.isUnauthenticated && link.unreadBytes > HELD_BYTES_MAX)
      link.session!.refuse("Protocol Violation", "too much input before the login");
    this.#enqueue(link);
  }

  #enqueue(link: Link): void {
    this.#links.add(link, link.session?.region ?? null);
  }

  /** Pauses a sender while the output that it caused waits for this thread. It would otherwise outrun the
   *  compression, and make a slow consumer of a receiver that reads everything at once. A tunnel's socket is
   *  read for as long as possible: the urgent messages of all accounts can only overtake in the lanes. */
  stall(sender: Link, receiver: Link): void {
    if (sender.session?.source.hasAllAccounts === true && hasRoomInLanes(receiver)) return;
    const until = this.#stalls.get(sender)?.until ?? this.driver.clock.now() + STALL_MILLIS;
    this.#stalls.set(sender, { receiver, until });
    sender.pauseInput();
    this.driver.directReader.remove(sender);
    this.#enqueue(sender);
  }

  /** Reads for a short time. `flushMillis` is the time that the output of this turn took. Input gets as much
   *  if it can: with a thousand receivers, less would mean a system call for every few messages. */
  read(flushMillis: Millis): void {
    const { clock } = this.driver;
    const millis = Math.min(flushMillis, INPUT_MILLIS);
    const until = clock.now() + Math.max(READ_MILLIS, millis);
    for (const link of [...this.#links]) {
      const now = clock.now();
      // A few lines of a peer that has logged in do not queue behind the floods of others.
      const isShort = link.unreadBytes <= FIRST_CHUNK_BYTES && !link.isUnauthenticated;
      const hasTime = now < until || (isShort && !link.mustWait) || link.session?.isUrgent === true;
      // A link that awaits room keeps its place, so that the sources of a full link take turns.
      const mayRead = hasTime && !link.awaitsRoom && !this.#isStalled(link, now);
      // A closed link only frees its input, which no budget counts any more.
      if (link.isClosed || mayRead) this.#drain(link, millis);
    }
  }

  #isStalled(link: Link, now: Millis): boolean {
    const stall = this.#stalls.get(link);
    if (stall?.receiver.isOutputQueued && now < stall.until) return true;
    this.#stalls.delete(link);
    return false;
  }

  #drain(link: Link, millis: Millis): void {
    const { driver } = this;
    link.drain(() => driver.directReader.hasOtherInput(link), millis);
    // Now, or the next connection that reads would wait for this output.
    driver.flushLarge();
    this.#links.served(link);
    if (link.hasDeferredInput) return this.#enqueue(link);
    this.#stalls.delete(link);
    if (link.isClosed) driver.linkClosed(link, "Client Closed");
    // A link that sent this much probably has more.
    else driver.directReader.add(link);
  }
}

/** Whether further events can wait without being dropped. Awaited messages pause their source themselves. */
function hasRoomInLanes({ session }: Link): boolean {
  if (session === null) return false;
  const { lanes, pendingBytes, pendingMax } = session.egress;
  return lanes !== null && pendingBytes - lanes.awaitedBytes < (pendingMax * SURPLUS) / 2;
}
