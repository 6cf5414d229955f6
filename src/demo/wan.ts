// The demo's stand-in for the network between its regions: a TCP relay on the loopback address.

import { type AddressInfo, connect, createServer, type Socket } from "node:net";

export const LOOPBACK = "127.0.0.1";
export const ONE_WAY_MILLIS = 15;

/** Bytes under way in one direction, above which the sender has to wait. */
const WINDOW_BYTES = 1024 * 1024;

/**
 * The relay clears this flag in INFO, so that the demo can show optimistic mode. That mode is used only with
 * peers that lack the flag (nats-servers before 2.9). The replacement has the same length, because the INFO
 * may be inside a frame of a resumable link, whose length must stay correct.
 */
const [FLAG, NO_FLAG] = ['"gateway_iom":true', '"gateway_iom":null'];

export class Wan {
  #isCut = false;
  readonly #sockets = new Set<Socket>();

  /** Relays connections to `port`, and returns the port on which it listens. */
  async open(port: number): Promise<number> {
    const relay = createServer({ noDelay: true }, (near) => {
      if (this.#isCut) return void near.destroy();
      const far = connect({ host: LOOPBACK, port, noDelay: true });
      for (const socket of [near, far])
        this.#sockets.add(socket.on("close", () => this.#sockets.delete(socket)));
      forward(near, far);
      forward(far, near);
    });
    await new Promise<void>((resolve) => relay.listen(0, LOOPBACK, resolve));
    return (relay.address() as AddressInfo).port;
  }

  /** Ends all connections, loses the bytes under way, and refuses new connections for this long. */
  async cut(millis: number): Promise<void> {
    this.#isCut = true;
    for (const socket of this.#sockets) socket.destroy();
    await Bun.sleep(millis);
    this.#isCut = false;
  }
}

function forward(from: Socket, to: Socket): void {
  let pendingBytes = 0;
  let isCleared = false;
  from.on("data", (bytes: Buffer) => {
    const at = isCleared ? -1 : bytes.indexOf(FLAG);
    if (at >= 0) bytes.write(NO_FLAG, at);
    isCleared ||= at >= 0;
    pendingBytes += bytes.length;
    if (pendingBytes > WINDOW_BYTES) from.pause();
    const written = (): void => {
      pendingBytes -= bytes.length;
      if (pendingBytes <= WINDOW_BYTES) from.resume();
    };
    setTimeout(() => to.write(bytes, written), ONE_WAY_MILLIS);
  });
  // An error is followed by "close".
  from.on("error", () => {});
  from.on("close", () => setTimeout(() => to.destroySoon(), ONE_WAY_MILLIS));
}
