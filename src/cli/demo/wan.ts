// Simulates the network between two regions with a TCP relay on the loopback interface. The relay accepts all
// bytes at once, and delivers each connection's bytes in order, at a limited rate and after a delay.

import { connect, createServer, type Socket } from "node:net";
import { listenError } from "../../lib/system-error.ts";
import { type FreePorts, LOOPBACK, portOf } from "./ports.ts";

export const ROUND_TRIP_MILLIS = 80;
/** The rate of each connection in each direction. The demo never saturates more than one connection. */
export const BYTES_PER_SECOND = 1_000_000;
/** Isthmus can prioritize only the messages that queue up inside it. On a real network, TCP's congestion
 *  control causes that queue. The simulated WAN has no such backpressure, so the box and the tunnels get its
 *  rate as their `max_rate`, which needs Linux. */
export const LINK = process.platform === "linux" ? { max_rate: BYTES_PER_SECOND } : {};
/** Large writes are delivered in chunks of this size, so that they arrive gradually. */
const CHUNK_BYTES = 16 * 1024;

export class Wan {
  /** Bytes that have arrived, in both directions. */
  crossedBytes = 0;
  #isDown = false;
  readonly #sockets = new Set<Socket>();

  /** `edit` may change the bytes in place before they cross. */
  constructor(
    private readonly ports: FreePorts,
    private readonly edit: (bytes: Buffer) => void = () => {},
  ) {}

  /** Returns the address at which the other region reaches `address`. */
  async open(address: string): Promise<string> {
    const relay = createServer({ noDelay: true, allowHalfOpen: true }, (client) => {
      if (this.#isDown) return void client.destroy();
      const upstream = connect({ host: LOOPBACK, port: portOf(address), noDelay: true, allowHalfOpen: true });
      this.#forward(client, upstream);
      this.#forward(upstream, client);
    });
    const outer = this.ports.address();
    await new Promise<void>((resolve, reject) => {
      relay
        .on("error", (error) => reject(listenError(outer, error)))
        .listen(portOf(outer), LOOPBACK, resolve);
    });
    return outer;
  }

  /** Closes all connections, discards the bytes in flight, and refuses new connections for `millis`. */
  async disconnect(millis: number): Promise<void> {
    this.#isDown = true;
    for (const socket of this.#sockets) socket.destroy();
    await Bun.sleep(millis);
    this.#isDown = false;
  }

  #forward(from: Socket, to: Socket): void {
    let idleAt = 0;
    let previous = Promise.resolve();
    const afterCrossing = (bytes: number, arrive: () => void): void => {
      idleAt = Math.max(idleAt, performance.now()) + (bytes * 1_000) / BYTES_PER_SECOND;
      const dueAt = idleAt + ROUND_TRIP_MILLIS / 2;
      previous = previous.then(async () => {
        if (dueAt > performance.now()) await Bun.sleep(dueAt - performance.now());
        if (to.writable) arrive();
      });
    };
    this.#sockets.add(from);
    from.on("data", (bytes: Buffer) => {
      this.edit(bytes);
      for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
        const chunk = bytes.subarray(at, at + CHUNK_BYTES);
        afterCrossing(chunk.length, () => {
          this.crossedBytes += chunk.length;
          to.write(chunk);
        });
      }
    });
    from.on("end", () => afterCrossing(0, () => to.end()));
    // An error is followed by "close".
    from.on("error", () => {});
    from.on("close", () => {
      this.#sockets.delete(from);
      afterCrossing(0, () => to.destroySoon());
    });
  }
}
