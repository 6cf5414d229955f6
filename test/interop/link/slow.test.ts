// Over a slow link, messages wait for longer than a nats-server waits for PONGs. It must not close the link.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Authority, whyNoCertificates } from "../../lab/certificates.ts";
import type { Way } from "../../lab/faults/link-tap.ts";
import { guardProcesses } from "../../lab/process.ts";
import { seededBytes } from "../../lab/seed.ts";
import { describeUnless } from "../../lab/skip.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

/** The backlog takes 8 s, and the peer closes a link after 6 s without a PONG. */
const BYTES_PER_SECOND = 4_000_000;
const BACKLOG_MESSAGES = 540;
const BATCH_MESSAGES = 20;
const PINGS = { ping_interval: "2s", ping_max: 2 };
const BODY_BYTES = 60_000;
/** Random and longer than a compressed block, so that compression does not shorten it. */
const NOISE = seededBytes(50 * BODY_BYTES);

describeWith("a slow link to a nats-server", ["isthmus", "2.15"], () => {
  let world: World | undefined;
  afterEach(async () => {
    await world?.close();
    world = undefined;
  });

  /** Builds a backlog from ISTHMUS to PEER at the tap of the cluster `tapped`, and waits for it. */
  async function outlasts(all: World, tapped: string, way: Way): Promise<void> {
    const [near, far] = [await all.client("ISTHMUS"), await all.client("PEER")];
    let count = 0;
    far.subscribe("bulk", { callback: () => void count++ });
    await reaches(near, far);
    all.tap(tapped).throttle(way, BYTES_PER_SECOND);
    all.tap(tapped).limitOpenBuffers(way);
    let sent = 0;
    while (sent - count < BACKLOG_MESSAGES) {
      for (let i = 0; i < BATCH_MESSAGES; i++) {
        const from = (sent++ * BODY_BYTES) % NOISE.length;
        near.publish("bulk", NOISE.subarray(from, from + BODY_BYTES));
      }
      // The tap runs in this process, and passes no PING or PONG while it publishes.
      await near.flush();
    }
    const isStale = (): boolean => all.member("PEER").log.includes("Stale");
    await until("all messages arrive, or the link is closed", () => count === sent || isStale(), 60_000);
    expect([count, isStale()]).toEqual([sent, false]);
  }

  async function gateways(tls: (name: string) => object): Promise<void> {
    const regions = await startRegions(
      { name: "ISTHMUS", kind: "isthmus", gateway: { ...tls("isthmus") } },
      { name: "PEER", kind: "2.15", gateway: { ...tls("peer") }, top: PINGS, tapped: true },
    );
    world = regions;
    await regions.meshed();
    await outlasts(regions, "PEER", "forth");
  }

  test("a gateway is not closed as stale", () => gateways(() => ({})));

  describeUnless(whyNoCertificates(), "with TLS", () => {
    let dir: string;
    beforeAll(() => {
      dir = mkdtempSync(join(tmpdir(), "isthmus-slow-"));
    });
    afterAll(() => rmSync(dir, { recursive: true, force: true }));

    test("a gateway is not closed as stale", () => {
      const authority = new Authority(dir, "authority");
      return gateways((name) => ({ tls: authority.tls(name) }));
    });
  });

  test.each(["off", "s2_fast"])("a leaf node with compression %s stays connected", async (compression) => {
    world = await World.up({
      clusters: [
        { name: "ISTHMUS", kind: "isthmus", leafnodes: { compression }, tapped: true },
        { name: "PEER", kind: "2.15", top: PINGS },
      ],
      links: [{ from: "PEER", to: "ISTHMUS", remote: { compression } }],
    });
    await outlasts(world, "ISTHMUS", "back");
  });
});
