// The laboratory's WAN: both kinds delay and count, and the delay line leaves nothing behind.

import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { narrow } from "../../lab/faults/packet-faults.ts";
import { delayLine, type Network, proxy } from "../../lab/network.ts";
import { freePort } from "../../lab/ports.ts";
import { testUnless } from "../../lab/skip.ts";
import { Wan, whyNoWan } from "../../lab/wan/wan.ts";

const missing = whyNoWan();

const ROUND_TRIP_MILLIS = 100;
const BYTES = 200_000;

/** The times, inside the network, until a connection is open and until a download has ended. */
async function download(network: Network): Promise<{ connectMillis: number; totalMillis: number }> {
  const port = freePort();
  const far = network.across(port);
  const script = `
    const open = (socket) => socket.write("?");
    let [sent, received] = [0, 0];
    const send = (socket) => { sent += socket.write(new Uint8Array(${BYTES} - sent)); };
    Bun.listen({ hostname: "${network.listenHost}", port: ${port}, socket: { data: send, drain: send } });
    const from = performance.now();
    const data = (_, chunk) => {
      if ((received += chunk.length) < ${BYTES}) return;
      console.log(JSON.stringify({ connectMillis, totalMillis: performance.now() - from }));
      process.exit();
    };
    await Bun.connect({ hostname: "${far.host}", port: ${far.port}, socket: { open, data } });
    const connectMillis = performance.now() - from;`;
  return await Bun.spawn([...network.enter, process.execPath, "-e", script]).stdout.json();
}

testUnless(
  missing,
  "on the delay line TCP's handshake takes a round trip",
  async () => {
    const network = await delayLine(ROUND_TRIP_MILLIS);
    try {
      expect((await download(network)).connectMillis).toBeGreaterThanOrEqual(ROUND_TRIP_MILLIS);
      expect(network.bytes()).toBeWithin(BYTES, 1.2 * BYTES);
    } finally {
      await network.close();
    }
    expect(existsSync(network.enter[1]!.replace("--net=", ""))).toBe(false);
  },
  30_000,
);

testUnless(
  missing,
  "a packet that is still leaving its site takes no room in the receiver's buffer",
  async () => {
    await using wan = await Wan.open(ROUND_TRIP_MILLIS, "east", "west", "north");
    const { east, west, north } = wan.sites;
    narrow(east, 1e6, 100);
    // At this rate, north needs ten minutes to send the first packet of a connection.
    narrow(north, 0.1, 100);
    const dial = (seconds: number) =>
      `LC_ALL=C timeout ${seconds} bash -c '</dev/tcp/${east.hostName}/1' 2>&1 || true`;
    expect(north.run("sh", "-c", dial(1))).toBe("");
    expect(west.run("sh", "-c", dial(10))).toContain("Connection refused");
  },
  30_000,
);

test("the proxy delays bytes", async () => {
  const network = proxy(ROUND_TRIP_MILLIS);
  try {
    expect((await download(network)).totalMillis).toBeGreaterThanOrEqual(ROUND_TRIP_MILLIS);
    expect(network.bytes()).toBe(BYTES + 1);
  } finally {
    await network.close();
  }
}, 30_000);
