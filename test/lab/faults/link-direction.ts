// One direction of a proxied connection: a link with a rate, a delay and a buffer of fixed size, like the
// slowest hop between two regions. When the buffer is full, the sender has to wait.

import type { Socket } from "bun";
import { FrameReader } from "../raw/gateway-frames.ts";

/** How a link transports bytes. Applies to the bytes that arrive from now on. */
export interface Shape {
  /** From the sender to the receiver. */
  delayMillis: number;
  bytesPerSecond: number;
}

/** The size of parts that a limited link transports one after the other. */
const PACKET_BYTES = 1_500;
/** A limited link holds as much as it sends in this time. Then the sender has to wait. */
export const BUFFER_MILLIS = 50;

export class LinkDirection {
  readonly reader = new FrameReader();
  bytes = 0;
  from: Socket<undefined> | undefined;
  to: Socket<undefined> | undefined;
  /** Bytes under way, in order, with their time of arrival. */
  readonly #underWay: { readonly part: Uint8Array; readonly at: number }[] = [];
  /** When the slowest hop has sent everything that it has. */
  #freeAt = 0;
  #timer: Timer | undefined;
  /** Bytes that the receiver's socket has not taken. */
  #waiting: Uint8Array[] = [];
  #ended = false;
  #stalled = false;

  /** `isUnplugged`: the cable between the two servers is out, so that nothing gets through. */
  constructor(
    private readonly shape: Readonly<Shape>,
    private readonly isUnplugged: () => boolean,
    private readonly keepsLines: boolean,
  ) {}

  opened(from: Socket<undefined>, stalled: boolean): void {
    this.from = from;
    if (stalled) this.stall(true);
  }

  arrived(chunk: Uint8Array): void {
    this.bytes += chunk.length;
    const copy = Buffer.from(chunk);
    if (this.keepsLines) this.reader.feed(copy);
    const { delayMillis, bytesPerSecond } = this.shape;
    const now = performance.now();
    if (delayMillis === 0 && bytesPerSecond === Number.POSITIVE_INFINITY && this.#underWay.length === 0) {
      this.#deliver(copy);
      return;
    }
    const step = Number.isFinite(bytesPerSecond) ? PACKET_BYTES : copy.length;
    for (let from = 0; from < copy.length; from += step) {
      const part = copy.subarray(from, from + step);
      this.#freeAt = Math.max(now, this.#freeAt) + (part.length * 1_000) / bytesPerSecond;
      // A shorter delay doesn't change the order.
      const at = Math.max(this.#freeAt + delayMillis, this.#underWay.at(-1)?.at ?? 0);
      this.#underWay.push({ part, at });
    }
    this.#rest(now);
    this.#schedule(now);
  }

  /** The sender closed its end; the receiver learns it after everything sent before. */
  ended(isReset: boolean): void {
    // With a real cable, these bytes would wait in the sender's socket, and a reset discards them.
    if (isReset && this.isUnplugged()) this.#waiting.length = 0;
    setTimeout(() => {
      this.#ended = true;
      this.#endWhenSent();
    }, this.shape.delayMillis);
  }

  /** Writes what the receiver's socket takes. */
  flush(): void {
    if (this.isUnplugged()) return;
    while (this.to !== undefined && this.#waiting.length > 0) {
      const head = this.#waiting[0]!;
      const wrote = this.to.write(head);
      if (wrote < 0) return;
      if (wrote < head.length) {
        this.#waiting[0] = head.subarray(wrote);
        return;
      }
      this.#waiting.shift();
    }
    this.#endWhenSent();
  }

  /** Stops reading the sender, or goes on. */
  stall(stalled: boolean): void {
    this.#stalled = stalled;
    if (stalled) this.from?.pause();
    else this.from?.resume();
  }

  /** Loses everything under way. */
  cut(): void {
    clearTimeout(this.#timer);
    this.#underWay.length = this.#waiting.length = 0;
    this.from?.terminate();
  }

  #endWhenSent(): void {
    if (this.isUnplugged()) return;
    if (this.#ended && this.#underWay.length === 0 && this.#waiting.length === 0) this.to?.end();
  }

  #deliver(part: Uint8Array): void {
    this.#waiting.push(part);
    this.flush();
  }

  /** Reads no more than the buffer holds. */
  #rest(now: number): void {
    const millis = this.#freeAt - now - BUFFER_MILLIS;
    if (millis <= 0) return;
    this.from?.pause();
    setTimeout(() => {
      if (!this.#stalled) this.from?.resume();
    }, millis);
  }

  #schedule(now: number): void {
    const next = this.#underWay[0];
    if (next === undefined || this.#timer !== undefined) return;
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      const then = performance.now();
      while (this.#underWay.length > 0 && this.#underWay[0]!.at <= then) {
        this.#deliver(this.#underWay.shift()!.part);
      }
      this.#endWhenSent();
      this.#schedule(then);
    }, next.at - now);
  }
}
