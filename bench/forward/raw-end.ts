// One raw connection to the system under test: sends control lines and prepared messages, and passes its
// input to a sink. A NATS client library would use more CPU time than the system that it measures.

import type { Socket } from "bun";
import { secured, type Tls } from "../lib/tls.ts";
import { Batch, type Encode } from "./batch.ts";
import { S2Link } from "./s2-link.ts";
import { Sink } from "./sink.ts";

/** The format of the messages that arrive on a connection. */
export interface Arriving {
  /** The first letters of a message, which no control line starts with. */
  readonly mark: string;
  readonly frameBytes: number;
}

/** For connections that receive no messages. */
export const NOTHING_ARRIVES: Arriving = { mark: "\0", frameBytes: 1 };

const STEP_BYTES = 128 << 10;
const DIAL_MILLIS = 10_000;
const encoder = new TextEncoder();

export class RawEnd {
  readonly sink: Sink;
  /** Message bytes written in this round, as on the wire. */
  sent = 0;
  /** Number of message bytes that may be written in this round: always whole messages; infinite while a round
   *  runs at full speed. */
  budget = 0;
  /** Whether the kernel's buffer is full, so that `drain` must come first. */
  blocked = false;
  /** Why the connection closed, if it did. */
  closed: string | null = null;
  /** Called when bytes arrive, when the socket drains, and when it closes. */
  onActivity: () => void = () => {};
  /** Called with every control line except PING, which is answered here. */
  onLine: (line: string) => void = () => {};

  readonly #socket: Socket<RawEnd>;
  #control: Uint8Array[] = [];
  #lastError = "";
  #batch = Batch.plain(new Uint8Array(1), 1);
  /** Message bytes written before this round. */
  #sentBefore = 0;
  #s2: S2Link | null = null;
  readonly #frameBytes: number;

  constructor(socket: Socket<RawEnd>, arriving: Arriving) {
    this.#socket = socket;
    this.#frameBytes = arriving.frameBytes;
    this.sink = new Sink(arriving.mark, arriving.frameBytes, (line) => this.#receivedLine(line));
  }

  /** Sets the batch that `step` writes repeatedly. */
  load(batch: Batch): void {
    this.#batch = batch;
  }

  /** Starts a round at the end of a message and resets its counters. */
  begin(): void {
    this.#sentBefore += this.sent;
    this.sent = 0;
    this.sink.messages = 0;
    this.#s2?.begin();
  }

  /** Number of messages written completely in this round. */
  get sentMessages(): number {
    const before = this.#batch.messagesWithin(this.#sentBefore);
    return this.#batch.messagesWithin(this.#sentBefore + this.sent) - before;
  }

  /** Mean size on the wire of a message that `step` writes, in bytes. */
  get messageBytes(): number {
    return this.#batch.messageBytes;
  }

  /** Allows `messages` messages in this round. Only for messages of one size. */
  pace(messages: number): void {
    this.budget = messages * this.#batch.messageBytes;
  }

  /** Allows the first `messages` messages of the batch, up to the next position where a pause is possible. */
  allow(messages: number): void {
    this.budget = this.#batch.bytesFor(messages);
  }

  /** Sends control text between two messages. */
  send(text: string): void {
    const bytes = encoder.encode(text);
    this.#control.push(this.#s2?.encoded(bytes) ?? bytes);
    this.#flush();
  }

  /** Switches both directions to S2. */
  compress(encode: Encode): void {
    this.#s2 = new S2Link(encode, (plain) => this.sink.receive(plain));
  }

  /** Whether messages are only counted, as during measured rounds. PING is not answered then. */
  set counting(on: boolean) {
    if (this.#s2 !== null) this.#s2.counting = on;
  }

  /** Ends the round after the current message. */
  stopAtMessageEnd(): void {
    this.budget = this.sent + this.#batch.bytesToPause(this.#sentBefore + this.sent);
  }

  /** Whether `step` could write now if the window allows it. */
  get willing(): boolean {
    return !this.blocked && this.closed === null && this.sent < this.budget;
  }

  /** Writes at most `creditBytes` of messages, limited to one step. Returns the number of bytes written. */
  step(creditBytes: number): number {
    this.#flush();
    if (!this.willing) return 0;
    const total = this.#sentBefore + this.sent;
    const { bytes } = this.#batch;
    const at = total % bytes.length;
    // Control text waits for the end of a message, so write only up to there.
    const toPause = this.#control.length > 0 ? this.#batch.bytesToPause(total) : 0;
    const most = toPause > 0 ? toPause : Math.min(creditBytes, STEP_BYTES);
    const length = Math.ceil(Math.min(most, this.budget - this.sent, bytes.length - at));
    const wrote = Math.max(0, this.#socket.write(bytes, at, length));
    this.blocked = wrote < length;
    this.sent += wrote;
    return wrote;
  }

  received(chunk: Uint8Array): void {
    if (this.#s2 === null) this.sink.receive(chunk);
    else this.#receivedS2(this.#s2, chunk);
    this.onActivity();
  }

  drained(): void {
    this.blocked = false;
    this.#flush();
    this.onActivity();
  }

  ended(reason: string): void {
    this.closed ??= this.#lastError === "" ? reason : `${reason} after ${this.#lastError}`;
    this.onActivity();
  }

  #receivedS2(link: S2Link, chunk: Uint8Array): void {
    try {
      link.receive(chunk);
    } catch (error) {
      this.ended((error as Error).message);
    }
    // Rounded down, because a control line among the messages is shorter than a message.
    if (link.counting) this.sink.messages = Math.floor(link.plainBytes / this.#frameBytes);
  }

  #flush(): void {
    if (this.#control.length === 0 || this.#batch.bytesToPause(this.#sentBefore + this.sent) > 0) return;
    let next = this.#control[0];
    while (next !== undefined && !this.blocked && this.closed === null) {
      const wrote = Math.max(0, this.#socket.write(next));
      this.blocked = wrote < next.length;
      if (this.blocked) this.#control[0] = next.subarray(wrote);
      else this.#control.shift();
      next = this.#control[0];
    }
  }

  #receivedLine(line: string): void {
    if (line === "PING") this.send("PONG\r\n");
    else if (line.startsWith("-ERR")) this.#lastError = line;
    else this.onLine(line);
  }
}

/** Dials a port of the loopback interface, with TLS if `tls` is given. */
export async function dial(port: number, arriving: Arriving, tls: Tls | null = null): Promise<RawEnd> {
  const { promise, resolve, reject } = Promise.withResolvers<RawEnd>();
  const timer = setTimeout(() => reject(new Error(`no connection to port ${port}`)), DIAL_MILLIS);
  await Bun.connect<RawEnd>({
    hostname: "127.0.0.1",
    port,
    ...secured(tls),
    socket: handlers(tls, (socket) => {
      const end = new RawEnd(socket, arriving);
      resolve(end);
      return end;
    }),
  });
  return promise.finally(() => clearTimeout(timer));
}

/** Listens on a free loopback port; `onEnd` gets each connection before its first byte. */
export function listen(
  arriving: Arriving,
  onEnd: (end: RawEnd) => void,
  tls: Tls | null = null,
): { port: number } {
  const listener = Bun.listen<RawEnd>({
    hostname: "127.0.0.1",
    port: 0,
    ...secured(tls, { requestCert: true }),
    socket: handlers(tls, (socket) => {
      const end = new RawEnd(socket, arriving);
      onEnd(end);
      return end;
    }),
  });
  return { port: listener.port };
}

/** A connection counts as open when it can carry data in both directions: with TLS, after the handshake. */
function handlers(tls: Tls | null, open: (socket: Socket<RawEnd>) => RawEnd) {
  const begin = (socket: Socket<RawEnd>) => {
    socket.data = open(socket);
  };
  return {
    ...(tls === null ? { open: begin } : { handshake: begin }),
    data(socket: Socket<RawEnd>, chunk: Uint8Array) {
      socket.data.received(chunk);
    },
    drain(socket: Socket<RawEnd>) {
      socket.data?.drained();
    },
    close(socket: Socket<RawEnd>) {
      socket.data?.ended("the connection was closed");
    },
    error(socket: Socket<RawEnd>, error: Error) {
      socket.data?.ended(error.message);
    },
  };
}
