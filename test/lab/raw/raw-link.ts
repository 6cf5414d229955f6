// One TCP connection controlled by the test: sends text and returns frames. Raw clients, gateways and leaf
// nodes add a handshake.

import type { Socket } from "bun";
import { until } from "../wait.ts";
import { type Frame, FrameReader } from "./gateway-frames.ts";

const RAW_KEPT = 4 << 20;

export class RawLink {
  readonly #reader = new FrameReader();
  readonly #unsent: Buffer[] = [];
  #socket: Socket<undefined> | undefined;
  #raw = Buffer.alloc(0);
  #taken = 0;
  #closed = false;
  /** When it was opened and lost, in milliseconds of `performance.now()`; 0 before that. */
  readonly at = { opened: 0, lost: 0 };
  /** PINGs are answered automatically unless a test turns this off. */
  answersPings = true;

  /** Connects to a port of 127.0.0.1. */
  static async dial(port: number): Promise<RawLink> {
    const link = new RawLink();
    await Bun.connect({ hostname: "127.0.0.1", port, socket: link.handlers() });
    return link;
  }

  /** The socket handlers of this link; also used for accepted sockets. */
  handlers(): Bun.SocketHandler<undefined> {
    return {
      open: (socket) => this.opened(socket),
      data: (_, chunk) => this.received(chunk),
      drain: () => this.#flush(),
      close: () => this.lost(),
      error: () => this.lost(),
      connectError: () => this.lost(),
    };
  }

  opened(socket: Socket<undefined>): void {
    this.at.opened = performance.now();
    this.#socket = socket;
    this.#flush();
  }

  received(chunk: Uint8Array): void {
    this.#raw = Buffer.concat([this.#raw, chunk]).subarray(-RAW_KEPT);
    const before = this.#reader.frames.length;
    this.#reader.feed(chunk);
    if (!this.answersPings) return;
    for (const frame of this.#reader.frames.slice(before)) if (frame.verb === "PING") this.send("PONG\r\n");
  }

  lost(): void {
    if (this.at.lost === 0) this.at.lost = performance.now();
    this.#closed = true;
  }

  /** Every frame received so far. */
  get frames(): readonly Frame[] {
    return this.#reader.frames;
  }

  /** The last 4 MiB of the received bytes, one character per byte. */
  get text(): string {
    return this.#raw.toString("latin1");
  }

  get closed(): boolean {
    return this.#closed;
  }

  send(data: string | Uint8Array): void {
    this.#unsent.push(Buffer.from(data as string));
    this.#flush();
  }

  /** Waits for the next unread frame that matches; the frames before it count as read too. */
  async next(matches: string | ((frame: Frame) => boolean), withinMillis = 5_000): Promise<Frame> {
    const test = typeof matches === "string" ? (frame: Frame) => frame.verb === matches : matches;
    const what = `a frame ${matches} comes`;
    return until(
      what,
      () => {
        while (this.#taken < this.frames.length) {
          const frame = this.frames[this.#taken++]!;
          if (test(frame)) return frame;
        }
        if (this.#closed) throw new Error(`closed after ${this.frames.at(-1)?.line ?? "nothing"}`);
        return undefined;
      },
      withinMillis,
    );
  }

  /** Sends PING and waits for PONG: the other end has then processed everything sent before. */
  async barrier(): Promise<void> {
    const pongs = this.frames.filter((frame) => frame.verb === "PONG").length;
    this.send("PING\r\n");
    await until("PONG comes", () => this.frames.filter((frame) => frame.verb === "PONG").length > pongs);
  }

  /** Waits until the other end has closed the connection. */
  async gone(withinMillis = 5_000): Promise<void> {
    await until("the other end closes", () => this.#closed, withinMillis);
  }

  /** Stops reading: data stays in the other end's socket. */
  pause(): void {
    this.#socket?.pause();
  }

  close(): void {
    this.#socket?.end();
    this.#closed = true;
  }

  #flush(): void {
    while (this.#socket !== undefined && this.#unsent.length > 0) {
      const head = this.#unsent[0]!;
      const wrote = this.#socket.write(head);
      if (wrote < 0) return;
      if (wrote < head.length) {
        this.#unsent[0] = head.subarray(wrote);
        return;
      }
      this.#unsent.shift();
    }
  }
}
