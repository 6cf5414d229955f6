// Messages between a nats-server and a fake session on a leaf node connection, in both directions, enough to
// fill the sockets between them.

import { expect } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import type { FakeSession, Rig } from "../../connection/net/fake-core.ts";
import { until, within } from "../../lab/wait.ts";

const COUNT = 40;
const BYTES = 500_000;

/** A payload that contains its number in every byte. */
const payload = (index: number): Uint8Array => new Uint8Array(BYTES).fill(index + 1);

/** Checks that everything that a client of the nats-server publishes to "up" arrives completely and in order.
 *  The session must have announced its interest. */
export async function expectUpward(client: NatsConnection, session: FakeSession): Promise<void> {
  const line = `LMSG up ${BYTES}\r\n`;
  const wanted: (string | Uint8Array)[] = [];
  const heard: Uint8Array[] = [];
  session.isQuiet = true;
  session.onBytes = (chunk) => void heard.push(chunk.slice());
  for (let i = 0; i < COUNT; i++) {
    client.publish("up", payload(i));
    wanted.push(line, payload(i), "\r\n");
  }
  await client.flush();
  const expected = Buffer.concat(wanted.map((part) => Buffer.from(part as string)));
  const isHere = (): boolean => heard.reduce((sum, { length }) => sum + length, 0) >= expected.length;
  await until("all messages are here", isHere);
  session.isQuiet = false;
  session.onBytes = () => {};
  expect(withoutPing(Buffer.concat(heard)).equals(expected)).toBe(true);
}

/** On a slow machine the peer's first PING may come between two messages. */
function withoutPing(bytes: Buffer): Buffer {
  const at = bytes.indexOf("PING\r\n");
  return at < 0 ? bytes : Buffer.concat([bytes.subarray(0, at), bytes.subarray(at + "PING\r\n".length)]);
}

/** Checks that everything that the session sends to "down" reaches a client of the nats-server completely and
 *  in order. */
export async function expectDownward(client: NatsConnection, session: FakeSession, rig: Rig): Promise<void> {
  const subscription = client.subscribe("down");
  await client.flush();
  await session.hears("LS+ down\r\n");
  const head = new TextEncoder().encode(`LMSG down ${BYTES}\r\n`);
  for (let i = 0; i < COUNT; i++) {
    session.egress.bytes(head);
    session.egress.bytes(payload(i));
    session.egress.text("\r\n");
  }
  rig.flush();
  await within("all messages arrive", received(), 20_000);
  // The answer to a PING that came meanwhile may still wait for the next turn.
  await until("everything has left", () => {
    rig.flush();
    return session.egress.pendingBytes === 0;
  });
  subscription.unsubscribe();

  async function received(): Promise<void> {
    let next = 0;
    for await (const { data } of subscription) {
      expect(data.length).toBe(BYTES);
      expect(data.every((byte) => byte === next + 1)).toBe(true);
      if (++next === COUNT) return;
    }
  }
}
