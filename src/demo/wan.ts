// The demo's stand-in for the network between its regions: a TCP relay on the loopback address.

import { type AddressInfo, connect, createServer, type Socket } from "node:net";

export const LOOPBACK = "127.0.0.1";
export const ONE_WAY_MILLIS = 15;

/** Bytes under way in one direction, above which the sender has to wait. */
const WINDOW_BYTES = 1024 * 1024;

/** Only nats-servers before 2.9 lack this flag in their INFO, and only they are sent messages optimistically.
 *  The relay clears it to show that mode. The length stays, since the INFO may be in a frame. */
const [FLAG, NO_FLAG] = ['"gateway_iom":true', '"gateway_iom":null'];

/** Relays connections to `port`, and returns the port on which it listens. */
export async function openWan(port: number): Promise<number> {
  const relay = createServer({ noDelay: true }, (near) => {
    const far = connect({ host: LOOPBACK, port, noDelay: true });
    forward(near, far);
    forward(far, near);
  });
  await new Promise<void>((resolve) => relay.listen(0, LOOPBACK, resolve));
  return (relay.address() as AddressInfo).port;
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
