// Sidecars beside nats-servers, on a packet network that loses some packets, or all large ones.

import { expect, test } from "bun:test";
import type { Statusz } from "../../../src/monitoring/api/shapes/statusz.ts";
import { lose, mtuBlackHole } from "../../lab/faults/packet-faults.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { seededBytes } from "../../lab/seed.ts";
import { describeUnless } from "../../lab/skip.ts";
import { WanWorld, whyNoWanWorld } from "../../lab/topology/wan-world.ts";
import { eventually } from "../../lab/wait.ts";

guardProcesses();
const missing = whyNoWanWorld();

/** Several packets, also after compression. */
const body = (number: number): string => `${number} ${seededBytes(6_000).toBase64()}`;

/** The remedy of docs/how-to/regions.md. */
function lowerMtu({ west }: WanWorld): void {
  west.run("ip", "link", "set", "wan", "mtu", "1400");
}

/** Waits until east's status has a problem that matches, or without a pattern until it has none. */
async function status({ world }: WanWorld, pattern?: RegExp): Promise<void> {
  await eventually(async () => {
    const { problems } = await monitor<Statusz>(world.member("east"), "statusz");
    const texts = problems.map(({ kind, reason, remedy }) => `${kind}: ${reason}; ${remedy}`);
    if (pattern === undefined) expect(texts).toEqual([]);
    else expect(texts).toContainEqual(expect.stringMatching(pattern));
  }, 60_000);
}

async function largeMessagesPass(regions: WanWorld, count: number, everyMillis: number): Promise<void> {
  const flows = await regions.flows({ body, everyMillis });
  await Promise.all(flows.map((flow) => flow.flows(count, 60_000)));
  await Promise.all(flows.map((flow) => flow.intact()));
}

describeUnless(missing, "at 100 ms", () => {
  test.concurrent("1 % loss loses no message, and the links change to BBR", async () => {
    await using regions = await WanWorld.up();
    lose(regions.west, 0.01);
    // About 8 Mbit/s after compression; CUBIC would send less than a third of it.
    await largeMessagesPass(regions, 1_200, 6);
    for (const site of [regions.east, regions.west]) {
      const sockets = site.run("ss", "-tin", "not", "dst", site.listenHost, "and", "dst", "198.18.0.0/16");
      expect(sockets.match(/\b\w+(?= wscale)/g)).toContain("bbr");
      expect(sockets).toContain("bytes_retrans");
    }
  }, 120_000);

  test.concurrent("an MTU black hole that stops a link is named, and a lower MTU cures it", async () => {
    await using regions = await WanWorld.up({ hasTls: false });
    const flows = await regions.flows({ body, everyMillis: 500 });
    mtuBlackHole(regions.west);
    await status(regions, /^no progress: .*MTU/);
    lowerMtu(regions);
    await Promise.all(flows.map((flow) => flow.flows(1, 60_000)));
    await Promise.all(flows.map((flow) => flow.intact()));
    await status(regions);
  }, 180_000);

  test.concurrent("an MTU black hole that stops the handshake of TLS is named, and cured too", async () => {
    await using regions = await WanWorld.start({ prepare: ({ west }) => mtuBlackHole(west) });
    await status(regions, /^region down: .*MTU/);
    lowerMtu(regions);
    await status(regions);
    await largeMessagesPass(regions, 10, 50);
  }, 180_000);
});
