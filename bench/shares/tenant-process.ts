// The process of a tenant that subscribes many times to one subject at one server, and floods that subject
// with empty messages at another.

import type { Socket } from "bun";
import { numbers } from "../../test/lab/traffic/messages.ts";
import { answer } from "../lib/worker.ts";

export type TenantOrder =
  | { readonly subscribeAt: number; readonly jwt: string; readonly count: number }
  | { readonly publishAt: number; readonly jwt: string; readonly millis: number }
  | "awaitClose";

const BATCH = Buffer.from("PUB x 0\r\n\r\n".repeat(4_096));
const closed = Promise.withResolvers<void>();

/** Resolves once the server has handled the login and `lines`. All later input is discarded. */
async function logIn(port: number, jwt: string, lines: string, onClose?: () => void): Promise<Socket> {
  const { promise, resolve } = Promise.withResolvers<Socket>();
  let isReady = false;
  const data = (socket: Socket, chunk: Buffer): void => {
    isReady ||= chunk.includes("PONG");
    if (isReady) resolve(socket);
  };
  const socket = await Bun.connect({
    hostname: "127.0.0.1",
    port,
    socket: { data, close: () => onClose?.() },
  });
  socket.write(`CONNECT ${JSON.stringify({ verbose: false, jwt })}\r\n${lines}PING\r\n`);
  return await promise;
}

answer<TenantOrder>(async (order) => {
  if (order === "awaitClose") return await closed.promise;
  if ("subscribeAt" in order) {
    const lines = numbers(order.count).map((sid) => `SUB x ${sid}\r\n`);
    return void (await logIn(order.subscribeAt, order.jwt, lines.join(""), closed.resolve));
  }
  const socket = await logIn(order.publishAt, order.jwt, "");
  const endAt = performance.now() + order.millis;
  for (let at = 0; performance.now() < endAt; await Bun.sleep(1))
    for (let batches = 0; batches < 4; batches++)
      at = (at + Math.max(0, socket.write(BATCH.subarray(at)))) % BATCH.length;
});
