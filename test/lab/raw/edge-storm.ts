// Many edge servers that connect at the same moment to a leaf node port that begins with TLS.

import type { Socket } from "bun";
import type { JsonObject } from "../member.ts";
import { within } from "../wait.ts";
import { leafConnect } from "./raw-leaf.ts";

/** As in nats-server, an edge dials again a second after a failure. */
const REDIAL_MILLIS = 1_000;
const STORM_MILLIS = 60_000;

/** Resolves when all `count` edges have logged in with the certificate of the tls block. Disposing of the
 *  result closes their connections. */
export async function edgeStorm(port: number, block: JsonObject, count: number): Promise<Disposable> {
  const read = (name: string): Promise<string> => Bun.file(String(block[name])).text();
  const tls = { cert: await read("cert_file"), key: await read("key_file"), ca: await read("ca_file") };
  const sockets = new Set<Socket>();
  let isOver = false;
  const logIn = (name: string, done: () => void): void => {
    if (isOver) return;
    const again = (): void => void setTimeout(logIn, REDIAL_MILLIS, name, done);
    let hasLoggedIn = false;
    const socket: Bun.SocketHandler<undefined> = {
      open: (opened) => void (isOver ? opened.terminate() : sockets.add(opened)),
      data(from, chunk) {
        if (!hasLoggedIn) from.write(`${leafConnect({ name, server_id: name, cluster: name })}PING\r\n`);
        hasLoggedIn = true;
        if (chunk.includes("PING")) from.write("PONG\r\n");
        if (chunk.includes("PONG")) done();
      },
      close: (closed) => void (sockets.delete(closed) && again()),
      error() {},
      // Without this handler, Bun calls `open` only after a successful handshake.
      handshake() {},
    };
    Bun.connect({ hostname: "127.0.0.1", port, tls, socket }).catch(again);
  };
  using stack = new DisposableStack();
  stack.defer(() => {
    isOver = true;
    for (const each of sockets) each.terminate();
  });
  const logins = Array.from(
    { length: count },
    (_, i) => new Promise<void>((done) => logIn(`edge${i}`, done)),
  );
  await within("all edges have logged in", Promise.all(logins), STORM_MILLIS);
  return stack.move();
}
