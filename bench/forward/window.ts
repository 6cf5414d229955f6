// Limits the number of bytes under way. There are enough that the system never waits for the load, but not so
// many that it treats the sink as a slow consumer. Senders take turns; a blocked one continues after its
// drain event.

import type { RawEnd } from "./raw-end.ts";

/** Maximum number of bytes under way, before compression. */
const WINDOW_BYTES = 8 << 20;
/** Minimum window, also if each message is sent to many receivers. */
const WINDOW_BYTES_MIN = 512 << 10;
/** Maximum time for the messages of one round after sending has ended. */
const TAKE_MILLIS = 10_000;

export class Window {
  readonly #senders: readonly RawEnd[];
  readonly #sinks: readonly RawEnd[];
  readonly #windowBytes: number;
  readonly #copies: number;
  #scheduled = false;
  #open = true;
  /** The sender whose turn is next: with many senders, the window may be full before each had a turn. */
  #first = 0;

  /** `frameBytes` is the size of a message before compression; `copies` is the number of receivers. */
  constructor(senders: readonly RawEnd[], sinks: readonly RawEnd[], frameBytes: number, copies: number) {
    this.#senders = senders;
    this.#sinks = sinks;
    this.#copies = copies;
    const frames = Math.max(WINDOW_BYTES / copies, WINDOW_BYTES_MIN) / frameBytes;
    this.#windowBytes = frames * senders[0]!.messageBytes;
    for (const end of [...senders, ...sinks]) end.onActivity = () => this.open();
  }

  /** Lets the senders continue in the next turn of the event loop. */
  open(): void {
    if (this.#scheduled || !this.#open) return;
    this.#scheduled = true;
    setImmediate(() => {
      this.#scheduled = false;
      this.#turn();
    });
  }

  /** Resolves when every sender has used up its budget. */
  async finished(): Promise<void> {
    this.open();
    const done = () => this.#senders.every((sender) => sender.sent >= sender.budget);
    if (!(await this.#soon(done, TAKE_MILLIS))) throw new Error("the system stopped taking messages");
  }

  /** Resolves when `count` messages have arrived, or after `millis`; the caller compares the counts. */
  async arrived(count: number, millis: number): Promise<void> {
    await this.#soon(() => this.arrivedCount() >= count, millis);
  }

  sentCount(): number {
    let count = 0;
    for (const sender of this.#senders) count += sender.sentMessages;
    return count;
  }

  arrivedCount(): number {
    let count = 0;
    for (const end of this.#sinks) count += end.sink.messages;
    return count;
  }

  close(): void {
    this.#open = false;
  }

  #sentBytes(): number {
    let bytes = 0;
    for (const sender of this.#senders) bytes += sender.sent;
    return bytes;
  }

  #turn(): void {
    const { messageBytes } = this.#senders[0]!;
    const taken = (this.arrivedCount() / this.#copies) * messageBytes;
    let credit = this.#windowBytes - (this.#sentBytes() - taken);
    let goOn = false;
    const count = this.#senders.length;
    const first = this.#first;
    for (let step = 0; step < count; step++) {
      if (credit <= 0) return; // The sink opens the window again.
      this.#first = (first + step + 1) % count;
      const sender = this.#senders[(first + step) % count]!;
      if (!sender.willing) continue;
      credit -= sender.step(credit);
      goOn ||= sender.willing;
    }
    if (goOn) this.open();
  }

  /** Polls in every turn of the event loop, because a timer would add its delay to the round. */
  async #soon(holds: () => boolean, millis: number): Promise<boolean> {
    const end = performance.now() + millis;
    while (!holds()) {
      if (performance.now() > end) return false;
      this.#failOnClosed();
      await new Promise((done) => setImmediate(done));
    }
    return true;
  }

  #failOnClosed(): void {
    for (const end of [...this.#senders, ...this.#sinks]) {
      if (end.closed !== null) throw new Error(`the system let go of the load: ${end.closed}`);
    }
  }
}
