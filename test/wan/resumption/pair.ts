// Two ends of a resumable link and the connections between them, which a seed writes to, cuts and resumes.

import { below, type Random, SeededRandom } from "../../../src/lib/random.ts";
import { FrameType, OPEN_BYTES, type Opening, readOpening } from "../../../src/wan/frame.ts";
import { type Ending, ResumableLink } from "../../../src/wan/resumption/resumable-link.ts";

export const ID = "00112233445566778899aabbccddeeff";
export const KEPT_MAX = 100_000;
const NONE = Buffer.alloc(0);

/** Everybody sends this again and again. Its length is longer than any chunk, so that a lost, duplicated or
 *  moved byte shows. */
const PERIOD = 70_001;
const PATTERN = Buffer.alloc(2 * PERIOD);
for (let i = 0, random = new SeededRandom(1); i < PERIOD; i++)
  PATTERN[i] = PATTERN[i + PERIOD] = random.uint32();
const bytesAt = (position: number, length: number): Buffer =>
  PATTERN.subarray(position % PERIOD, (position % PERIOD) + length);

class End {
  written = 0;
  delivered = 0;
  resumable = new ResumableLink(ID, KEPT_MAX);

  write(length: number): void {
    if (this.resumable.isFull) return;
    const bytes = bytesAt(this.written, length);
    this.resumable.write(FrameType.Plain, bytes);
    this.written += bytes.length;
  }

  feed(chunk: Uint8Array): Ending | null {
    return this.resumable.feed(chunk, this.#deliver);
  }

  /** Takes one more chunk, and then none until the next call. */
  readOne(): Ending | null {
    this.resumable.isPaused = false;
    this.#isSlow = true;
    return this.resumable.readBuffered(this.#deliver);
  }

  readAll(): Ending | null {
    this.resumable.isPaused = this.#isSlow = false;
    return this.resumable.readBuffered(this.#deliver);
  }

  #isSlow = false;
  readonly #deliver = (_: unknown, bytes: Uint8Array): null => {
    if (!bytesAt(this.delivered, bytes.length).equals(bytes))
      throw new Error(`wrong bytes at ${this.delivered}`);
    this.delivered += bytes.length;
    this.resumable.isPaused = this.#isSlow;
    return null;
  };
}

/** A connection that the dialer opened to continue the link, until it has the answer. */
interface Next {
  /** What is on its way to the acceptor, which has none of it until all is there. */
  opening: Buffer;
  toDialer: Buffer;
  isAccepted: boolean;
}

/** Two ends and their connections. Bytes are in transit until they are moved. */
export class Pair {
  readonly dialer = new End();
  readonly acceptor = new End();
  #toAcceptor: Buffer = NONE;
  #toDialer: Buffer = NONE;
  /** What the acceptor has of the first Open; null: all of it. */
  #opening: Buffer | null = NONE;
  #next: Next | null = null;
  /** What is written to the connection before gets lost. */
  #isCut = false;

  /** Opens the first connection. */
  connect(): void {
    this.dialer.resumable.dialed();
  }

  /** Opens another one. That before is used until the answer comes, if it was not cut. */
  connectAgain(): void {
    this.#isCut ||= this.#next?.isAccepted === true;
    this.#next = { opening: Buffer.from(this.dialer.resumable.ask()), toDialer: NONE, isAccepted: false };
  }

  /** The acceptor refuses the other connection, or it breaks. */
  refuse(): void {
    if (this.#next === null || this.#next.isAccepted) return;
    this.#next = null;
    this.dialer.resumable.refused();
  }

  /** Each end notices the loss on its own; the acceptor perhaps only by the next connection. */
  cut(isNoticed: boolean): void {
    this.#toAcceptor = this.#toDialer = NONE;
    this.#next = null;
    this.#isCut = true;
    this.dialer.resumable.disconnected();
    if (isNoticed) this.acceptor.resumable.disconnected();
  }

  /** Puts up to `bytes` bytes of an end into transit. */
  send(end: End, bytes: number): void {
    const head = end.resumable.head();
    if (head === null) return;
    const sent = head.subarray(0, bytes);
    const next = this.#next;
    if (end === this.dialer) this.#toAcceptor = Buffer.concat([this.#toAcceptor, sent]);
    else if (next?.isAccepted) next.toDialer = Buffer.concat([next.toDialer, sent]);
    else if (!this.#isCut) this.#toDialer = Buffer.concat([this.#toDialer, sent]);
    end.resumable.consumed(sent.length);
  }

  /** Delivers up to `bytes` bytes to an end. */
  arrive(end: End, bytes: number): void {
    if (this.#next !== null) this.#moveNext(this.#next, end);
    if (this.#isCut || this.#next?.isAccepted) this.#toAcceptor = NONE;
    if (end === this.dialer) {
      const chunk = this.#toDialer.subarray(0, bytes);
      this.#toDialer = this.#toDialer.subarray(bytes);
      return this.#expectNone(end.feed(chunk));
    }
    const chunk = this.#toAcceptor.subarray(0, bytes);
    this.#toAcceptor = this.#toAcceptor.subarray(bytes);
    if (this.#opening === null) return this.#expectNone(end.feed(chunk));
    this.#opening = Buffer.concat([this.#opening, chunk]);
    if (this.#opening.length < OPEN_BYTES) return;
    const opening = readOpening(this.#opening) as Opening;
    const rest = this.#opening.subarray(OPEN_BYTES);
    this.#opening = null;
    this.#is("the link is found", opening.id === ID && this.acceptor.resumable.accepted(opening.received));
    this.#expectNone(end.feed(rest));
  }

  /** The acceptor gets the whole Open at once, and closes the connection before: what it has sent there may
   *  still arrive, but nothing that is sent to it. */
  #moveNext(next: Next, to: End): void {
    if (to === this.acceptor && !next.isAccepted) {
      const opening = readOpening(next.opening) as Opening;
      this.#is("the link is found", this.acceptor.resumable.accepted(opening.received));
      next.isAccepted = true;
    }
    if (to !== this.dialer || next.toDialer.length === 0) return;
    this.dialer.resumable.answered();
    this.#toAcceptor = NONE;
    this.#toDialer = next.toDialer;
    this.#next = null;
    this.#isCut = false;
  }

  /** Moves everything until nothing is left. */
  settle(): void {
    for (const end of [this.dialer, this.acceptor]) this.#expectNone(end.readAll());
    for (let i = 0; i < 6; i++) {
      for (const end of [this.dialer, this.acceptor]) {
        end.resumable.acknowledge();
        while (end.resumable.head() !== null) this.send(end, 100_000);
      }
      this.arrive(this.acceptor, 1e9);
      this.arrive(this.dialer, 1e9);
    }
    this.#is("the acceptor has everything", this.acceptor.delivered === this.dialer.written);
    this.#is("the dialer has everything", this.dialer.delivered === this.acceptor.written);
    this.#is(
      "nothing is kept",
      this.dialer.resumable.unacknowledgedBytes + this.acceptor.resumable.unacknowledgedBytes === 0,
    );
  }

  #is(what: string, isSo: boolean): void {
    if (!isSo) throw new Error(`expected that ${what}`);
  }

  #expectNone(ending: Ending | null): void {
    this.#is(`the link goes on, not: ${ending}`, ending === null);
  }
}

function step(pair: Pair, random: Random): void {
  const end = below(random, 2) === 0 ? pair.dialer : pair.acceptor;
  const bytes = 1 + below(random, below(random, 4) === 0 ? 20_000 : 300);
  const action = below(random, 40);
  if (action < 10) end.write(bytes);
  else if (action < 22) pair.send(end, bytes);
  else if (action < 36) pair.arrive(end, bytes);
  else if (action < 37) end.resumable.acknowledge();
  else if (action < 38) end.readOne();
  else if (action < 39) end.readAll();
  else {
    if (below(random, 3) > 0) pair.cut(below(random, 2) === 0);
    pair.connectAgain();
    if (below(random, 8) === 0) pair.refuse();
  }
}

/** Writes, cuts and resumes in the order of this seed. Throws if anything is lost, duplicated or out of
 *  order. */
export function runSeed(seed: number): void {
  const random = new SeededRandom(seed);
  const pair = new Pair();
  pair.connect();
  pair.send(pair.dialer, OPEN_BYTES);
  pair.arrive(pair.acceptor, OPEN_BYTES);
  for (let i = 0; i < 300; i++) step(pair, random);
  pair.cut(true);
  pair.connectAgain();
  pair.settle();
}
