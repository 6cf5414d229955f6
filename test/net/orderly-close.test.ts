// A peer that still writes when the server closes its connection gets the reason and no reset.

import { afterEach, expect, test } from "bun:test";
import { once } from "node:events";
import { connect } from "node:net";
import { Rig } from "./fake-core.ts";

let rig: Rig;
afterEach(() => rig.stop());

test("a refused peer can write until it closes its own end", async () => {
  rig = new Rig({ context: null, handshakeFirst: false });
  rig.core.onAccept = (session) => session.close("Loop Detected", "Loop detected");
  const port = rig.driver.listen("leaf", "127.0.0.1", 0);
  const socket = connect({ host: "127.0.0.1", port, allowHalfOpen: true });
  const events: string[] = [];
  socket.on("data", (chunk) => events.push(`${chunk}`));
  socket.on("error", (error) => events.push(error.message));
  await once(socket, "end");
  // A closed socket answers the first write with a reset, and the next ones fail.
  for (let i = 0; i < 3; i++) {
    socket.write("PING\r\n");
    await Bun.sleep(5);
  }
  expect([events, socket.destroyed]).toEqual([["-ERR 'Loop detected'\r\n"], false]);
  socket.destroy();
});
