// The transports for accepted and dialed WebSockets. They send the NATS byte stream as binary messages,
// without regard to line boundaries. They let Bun buffer very little, so that the session's output buffer
// knows how many bytes are pending. Source: leafnode.md §15.

import type { Millis } from "../../lib/clock.ts";
import { fdOf, type Transport } from "../link/transport.ts";
import { closeFrame, messageFrame, pongFrame } from "./frames.ts";

/** Maximum bytes of one WebSocket message. It is below nats-server's default max_payload, because nats-server
 *  limits the inflated size of a message by max_payload. */
const MESSAGE_BYTES = 65_536;

/** Maximum bytes in Bun's own buffer; the rest stays in the output buffer. */
const HELD_BYTES_MAX = 131_072;

/** Shorter messages are sent uncompressed, since compressing them costs more than it saves. nats-server uses
 *  a threshold of 64 bytes. */
const DEFLATE_BYTES_MIN = 256;

const NOTHING = new Uint8Array(0);

/** How often a WebSocket without a drain event is checked for room. */
const CHECK_MILLIS: Millis = 2;

/** The status code for a normal closure. */
const CLOSE_CODE = 1_000;

/** An accepted WebSocket, on top of the transport that carries its frames. */
export class AcceptedWebSocket implements Transport {
  /** Frame bytes that the transport has not taken yet. */
  #rest: Uint8Array = NOTHING;
  /** Ends the underlying transport after the last frame; null while the WebSocket is open. */
  #endBelow: (() => void) | null = null;
  #isClosed = false;

  constructor(
    private readonly transport: Transport,
    private readonly deflate: boolean,
  ) {}

  get fd(): number {
    return fdOf(this.transport);
  }

  get chunkBytes(): number | undefined {
    return this.deflate ? MESSAGE_BYTES : undefined;
  }

  write(buf: Uint8Array, from: number, length: number): number {
    let taken = 0;
    while (taken < length && this.#sendRest()) {
      const size = Math.min(MESSAGE_BYTES, length - taken);
      const message = buf.subarray(from + taken, from + taken + size);
      this.#send(messageFrame(message, this.deflate && size >= DEFLATE_BYTES_MIN));
      taken += size;
    }
    return this.#isClosed ? -1 : taken;
  }

  /** Answers a ping. The pong is skipped while an earlier frame is still unsent, so that pongs do not pile up
   *  for a peer that does not read. */
  pong(payload: Uint8Array): void {
    if (this.#sendRest()) this.#send(pongFrame(payload));
  }

  end(): void {
    this.#close(() => this.transport.end());
  }

  shutdown(): void {
    this.#close(() => this.transport.shutdown?.());
  }

  #close(endBelow: () => void): void {
    if (this.#endBelow !== null) return endBelow();
    this.#endBelow = endBelow;
    if (!this.#sendRest()) return;
    this.#send(closeFrame(CLOSE_CODE));
    if (this.#rest.length === 0) endBelow();
  }

  terminate(): void {
    this.transport.terminate();
  }

  pause(): void {
    this.transport.pause?.();
  }

  resume(): void {
    this.transport.resume?.();
  }

  drained(): void {
    this.transport.drained?.();
    this.#sendRest();
  }

  /** Sends the rest of the last frame. Returns whether the transport has taken all of it. */
  #sendRest(): boolean {
    if (this.#rest.length === 0) return !this.#isClosed;
    this.#send(this.#rest);
    if (this.#rest.length > 0 || this.#isClosed) return false;
    this.#endBelow?.();
    return true;
  }

  #send(frame: Uint8Array): void {
    const taken = this.transport.write(frame, 0, frame.length);
    this.#isClosed = taken < 0;
    this.#rest = this.#isClosed || taken === frame.length ? NOTHING : frame.subarray(taken);
  }
}

/** A dialed WebSocket. It has no drain event, so a timer checks for room while bytes are pending. */
export class DialedWebSocket implements Transport {
  /** Writes are limited in size because they cost CPU time: Bun masks each message, and may compress it. */
  readonly chunkBytes = MESSAGE_BYTES;
  #timer: Timer | null = null;

  constructor(
    private readonly socket: WebSocket,
    private readonly flush: () => void,
  ) {}

  write(buf: Uint8Array, from: number, length: number): number {
    const { socket } = this;
    let taken = 0;
    while (taken < length && socket.bufferedAmount <= HELD_BYTES_MAX) {
      if (socket.readyState !== WebSocket.OPEN) return -1;
      const size = Math.min(MESSAGE_BYTES, length - taken);
      socket.send(buf.subarray(from + taken, from + taken + size) as Uint8Array<ArrayBuffer>);
      taken += size;
    }
    if (taken < length) this.#timer ??= setInterval(() => this.#checkRoom(), CHECK_MILLIS);
    return taken;
  }

  end(): void {
    this.#stop();
    this.socket.close(CLOSE_CODE);
  }

  terminate(): void {
    this.#stop();
    this.socket.terminate();
  }

  #checkRoom(): void {
    const { bufferedAmount, readyState } = this.socket;
    if (bufferedAmount > HELD_BYTES_MAX && readyState === WebSocket.OPEN) return;
    this.#stop();
    this.flush();
  }

  #stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
  }
}
