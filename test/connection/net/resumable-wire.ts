// Resumable links over connections with a rate, in virtual time: both ends with their transports and links.

import { Link } from "../../../src/connection/link/link.ts";
import { ResumableTransport } from "../../../src/connection/net/resumable-transport.ts";
import type { Clock } from "../../../src/lib/clock.ts";
import { EncoderPool } from "../../../src/wan/compression/compression.ts";
import type { Carries } from "../../../src/wan/compression/line-owners.ts";
import { INITIAL_LIMITS, OPEN_BYTES, readOpening } from "../../../src/wan/frame.ts";
import type { ResumableOptions } from "../../../src/wan/options.ts";

/** How often bytes are moved. */
const STEP_MILLIS = 10;

/** Bytes that a socket takes beyond those that have arrived. */
const SOCKET_BYTES = 16_384;

export class Time {
  now = 0;
  readonly clock = { now: () => this.now } as unknown as Clock;
}

/** One direction of a connection. */
class Direction {
  isClosed = false;
  #queue = Buffer.alloc(0);
  #isFull = false;

  constructor(
    private readonly bytesPerSecond: number,
    private readonly drained: () => void,
  ) {}

  write(buf: Uint8Array, from: number, length: number): number {
    if (this.isClosed) return -1;
    const taken = Math.min(length, SOCKET_BYTES - this.#queue.length);
    this.#queue = Buffer.concat([this.#queue, buf.subarray(from, from + taken)]);
    this.#isFull = taken < length;
    return taken;
  }

  move(to: (bytes: Buffer) => void): void {
    const bytes = Math.floor((this.bytesPerSecond * STEP_MILLIS) / 1_000);
    const part = this.#queue.subarray(0, bytes);
    if (part.length === 0 || this.isClosed) return;
    this.#queue = this.#queue.subarray(bytes);
    to(part);
    if (!this.#isFull || this.isClosed) return;
    this.#isFull = false;
    this.drained();
  }
}

/** A TCP connection between the two ends of a link. */
export class Connection {
  readonly near: Link;
  readonly far: Link;
  readonly #out: Direction;
  readonly #back: Direction;
  #isAccepted = false;

  constructor(
    { clock }: Time,
    private readonly acceptor: ResumableTransport,
    /** What the peer answers instead of accepting the login; null: it accepts. */
    private readonly refusal: string | null = null,
    bytesPerSecond = 1e9,
  ) {
    this.#out = new Direction(bytesPerSecond, () => this.near.drained());
    this.#back = new Direction(bytesPerSecond, () => this.far.drained());
    const linkOver = (direction: Direction): Link =>
      new Link(clock, {
        write: (buf, from, length) => direction.write(buf, from, length),
        end: () => {},
        terminate: () => {
          this.#out.isClosed = this.#back.isClosed = true;
        },
      });
    this.near = linkOver(this.#out);
    this.far = linkOver(this.#back);
  }

  get isClosed(): boolean {
    return this.#out.isClosed;
  }

  move(): void {
    this.#out.move((bytes) => this.#accept(bytes));
    this.#back.move((bytes) => this.near.data(bytes));
  }

  /** The first bytes are the dialer's Open. */
  #accept(bytes: Buffer): void {
    if (this.refusal !== null) return void this.far.write(Buffer.from(this.refusal), 0, this.refusal.length);
    if (this.#isAccepted) return this.far.data(bytes);
    this.#isAccepted = true;
    const opening = readOpening(bytes)!;
    if (!this.acceptor.accepted(this.far, opening.received)) throw new Error("the link is not found");
    if (bytes.length > OPEN_BYTES) this.far.data(bytes.subarray(OPEN_BYTES));
  }
}

/** One end of a link. It records its events. */
export class End {
  readonly events: string[] = [];
  received = Buffer.alloc(0);
  onData = (): unknown => null;
  readonly transport: ResumableTransport;

  constructor(
    time: Time,
    owner: string,
    options: Partial<ResumableOptions> = {},
    limits = INITIAL_LIMITS,
    carries: Carries = "one account",
  ) {
    const all: ResumableOptions = {
      resumeMillisMax: 30_000,
      unacknowledgedBytesMax: 2 ** 24,
      compression: "off",
      isMetered: false,
      ...options,
    };
    const id = "00112233445566778899aabbccddeeff";
    this.transport = new ResumableTransport(
      id,
      owner,
      () => all,
      { now: () => time.now },
      {
        data: (bytes) => {
          this.received = Buffer.concat([this.received, bytes]);
          this.onData();
        },
        writable: () => {},
        paused: (why) => void this.events.push(`paused: ${why}`),
        refused: (why) => void this.events.push(`refused: ${why}`),
        overdue: () => {},
        resumed: () => void this.events.push("resumed"),
        rttMillis: () => 50,
        over: (reason, why) => void this.events.push(`over: ${reason}: ${why}`),
      },
      { limits, carries, pool: new EncoderPool() },
    );
  }

  /** Offers one chunk at a time, as a slow link does, and returns what was not taken. */
  write(bytes: Buffer): Buffer {
    const { transport } = this;
    for (let at = 0; ;) {
      const taken = transport.write(bytes, at, Math.min(transport.chunkBytes, bytes.length - at));
      if (taken <= 0) return bytes.subarray(at);
      at += taken;
    }
  }
}

/** Lets the time pass, and calls `step` after each step. */
export function pass(time: Time, millis: number, ends: readonly End[], step: () => void): void {
  for (const until = time.now + millis; time.now < until; time.now += STEP_MILLIS) {
    step();
    if (time.now % 100 === 0) for (const { transport } of ends) transport.tick(time.now);
  }
}
