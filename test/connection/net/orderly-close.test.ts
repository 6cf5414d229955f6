// A peer that still writes when the server closes its connection gets the reason and no reset.

import { afterEach, beforeEach, expect, test } from "bun:test";
import { once } from "node:events";
import { connect } from "node:net";
import { Rig } from "./fake-core.ts";

let rig: Rig;
beforeEach(() => {
  rig = new Rig();
});
afterEach(() => rig.stop());

/** Connects, and writes as many lines after the server's end. Returns what the socket reported. */
async function eventsOf(writes: number): Promise<string[]> {
  const port = rig.driver.listeners.listen("leaf", "127.0.0.1", 0);
  const socket = connect({ host: "127.0.0.1", port, allowHalfOpen: true });
  const events: string[] = [];
  socket.on("data", (chunk) => events.push(`${chunk}`));
  socket.on("end", () => events.push("end"));
  socket.on("error", (error) => events.push(error.message));
  await once(socket, "end");
  // A closed socket answers the first write with a reset, and the next ones fail.
  for (let i = 0; i < writes; i++) {
    socket.write("PING\r\n");
    await Bun.sleep(5);
  }
  socket.destroy();
  return events;
}

test("a refused peer can write until it closes its own end", async () => {
  rig.core.onAccept = (session) => session.close("Loop Detected", "Loop detected");
  expect(await eventsOf(3)).toEqual(["-ERR 'Loop detected'\r\n", "end"]);
});

test("a session that aborts before the login causes no reset", async () => {
  rig.core.onAccept = (session) => {
    Object.defineProperty(session, "isUnauthenticated", { value: true });
    session.close("Internal Error", null, true);
  };
  expect(await eventsOf(3)).toEqual(["end"]);
});

test("a connection for which no descriptor is free ends without a reset", async () => {
  rig.driver.descriptors.isReserved = () => true;
  expect(await eventsOf(0)).toEqual(["end"]);
});

test.each([
  ["an orderly end", "end", "Client Closed"],
  ["a reset", "resetAndDestroy", "Read Error"],
] as const)("%s by the peer is reported with its own close reason", async (_what, how, reason) => {
  rig.core.onAccept = (session) => session.egress.text("INFO {}\r\n");
  const socket = connect({ host: "127.0.0.1", port: rig.driver.listeners.listen("leaf", "127.0.0.1", 0) });
  await once(socket, "data");
  socket[how]();
  expect(await rig.core.sessions[0]!.ends()).toBe(reason);
});
