// One connection to the system under test, for loads that send more than messages. It queues output in order
// and passes its input to a line sink.

import type { Socket } from "bun";
import { until } from "../../test/lab/wait.ts";
import { LineSink } from "./line-sink.ts";
import { readSlowly } from "./slow-reader.ts";
import { secured, type Tls } from "./tls.ts";

const encoder = new TextEncoder();

export class WireEnd {
  readonly sink = new LineSink();
  /** Called with each received chunk, which the callee may keep. */
  receive: (chunk: Uint8Array) => void = (chunk) => this.sink.receive(chunk);
  /** Why the connection closed, if it did. */
  closed: string | null = null;
  /** Called with every line except PING and PONG. */
  onLine: (line: string) => void = () => {};
  #onPong: (() => void)[] = [];
  #lastError = "";
  readonly #socket: Socket<WireEnd>;
  readonly #queue: Uint8Array[] = [];
  #blocked = false;

  constructor(socket: Socket<WireEnd>) {
    this.#socket = socket;
    this.sink.onLine = (line) => this.#receivedLine(line);
  }

  /** Limits the receive rate from now on. */
  readSlowly(): void {
    readSlowly(this.#socket);
  }

  /** The bytes are not copied, so they must not change. */
  send(bytes: Uint8Array): void {
    this.#queue.push(bytes);
    this.#flush();
  }

  sendText(text: string): void {
    this.send(encoder.encode(text));
  }

  /** Resolves when the remote end has processed everything sent so far. */
  async answered(millis = 60_000): Promise<void> {
    let pong = false;
    this.ping(() => {
      pong = true;
    });
    await this.held("PONG", () => pong, millis);
  }

  /** Sends PING; `onPong` is called when the PONG arrives. */
  ping(onPong: () => void): void {
    this.#onPong.push(onPong);
    this.sendText("PING\r\n");
  }

  /** Waits for a condition that depends on this connection; polls in every turn of the event loop. */
  async held(what: string, holds: () => boolean, millis = 10_000): Promise<void> {
    const end = performance.now() + millis;
    while (!holds()) {
      if (this.closed !== null) throw new Error(`waiting for ${what}: ${this.closed}`);
      if (performance.now() > end) throw new Error(`waited ${millis} ms in vain for ${what}`);
      await new Promise((done) => setImmediate(done));
    }
  }

  drained(): void {
    this.#blocked = false;
    this.#flush();
  }

  ended(reason: string): void {
    this.closed ??= this.#lastError === "" ? reason : `${reason} after ${this.#lastError}`;
  }

  end(): void {
    this.closed ??= "we are done";
    this.#socket.end();
  }

  #flush(): void {
    for (let next = this.#queue[0]; next !== undefined && !this.#blocked; next = this.#queue[0]) {
      if (this.closed !== null) return;
      const wrote = Math.max(0, this.#socket.write(next));
      this.#blocked = wrote < next.length;
      if (this.#blocked) this.#queue[0] = next.subarray(wrote);
      else this.#queue.shift();
    }
  }

  #receivedLine(line: string): void {
    if (line === "PING") this.sendText("PONG\r\n");
    else if (line === "PONG") this.#onPong.shift()?.();
    else if (line.startsWith("-ERR")) this.#lastError = line;
    else this.onLine(line);
  }
}

/** Dials a port of the loopback interface. `onEnd` gets the connection before its first byte. */
export async function dialWire(
  port: number,
  { tls = null as Tls | null, onEnd = (_: WireEnd): void => {} } = {},
): Promise<WireEnd> {
  let made: WireEnd | undefined;
  await Bun.connect<WireEnd>({
    hostname: "127.0.0.1",
    port,
    ...secured(tls),
    socket: handlers(tls, (socket) => {
      made = new WireEnd(socket);
      onEnd(made);
      return made;
    }),
  });
  await until(`port ${port} is connected`, () => made !== undefined);
  return made!;
}

/** Listens on a free loopback port; `onEnd` gets each connection before its first byte. */
export function listenWire(tls: Tls, onEnd: (end: WireEnd) => void): { port: number; stop(): void } {
  const listener = Bun.listen<WireEnd>({
    hostname: "127.0.0.1",
    port: 0,
    ...secured(tls, { requestCert: true }),
    socket: handlers(tls, (socket) => {
      const end = new WireEnd(socket);
      onEnd(end);
      return end;
    }),
  });
  return { port: listener.port, stop: () => listener.stop(true) };
}

/** With TLS, a connection counts as open after the handshake. */
function handlers(tls: Tls | null, open: (socket: Socket<WireEnd>) => WireEnd) {
  const begin = (socket: Socket<WireEnd>): void => {
    socket.setNoDelay(true);
    socket.data = open(socket);
  };
  return {
    ...(tls === null ? { open: begin } : { handshake: begin }),
    data(socket: Socket<WireEnd>, chunk: Uint8Array) {
      socket.data.receive(chunk);
    },
    drain(socket: Socket<WireEnd>) {
      socket.data?.drained();
    },
    close(socket: Socket<WireEnd>) {
      socket.data?.ended("the connection was closed");
    },
    error(socket: Socket<WireEnd>, error: Error) {
      socket.data?.ended(error.message);
    },
  };
}

export function connectLine(fields: object): string {
  return `CONNECT ${JSON.stringify({ verbose: false, headers: true, ...fields })}\r\n`;
}
