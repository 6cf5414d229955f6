// `isthmus yield` while an object fills the link between real nats-servers. Chunks that took the successor's
// empty link would overtake the others, and the put would succeed with an object that cannot be read.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { Gatewayz } from "../../../src/monitoring-api/shapes/gatewayz.ts";
import { isthmus } from "../../lab/admin.ts";
import { whyNoIsthmus } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { Pair } from "../../lab/scenarios/pair/pair.ts";
import { describeUnless } from "../../lab/skip.ts";
import { whyNoNatsCli } from "../../lab/tools/nats-cli.ts";
import { startFullLink } from "../../lab/topology/full-link.ts";
import { SMALLEST, socketOf } from "../../lab/topology/sidecars.ts";
import { type WanWorld, whyNoWanWorld } from "../../lab/topology/wan-world.ts";
import { objectPut, objectPutToEast } from "../../lab/traffic/transfers.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(150_000);
guardProcesses();

/** The link needs 8 s for it, which is much longer than a switchover. */
const OBJECT_BYTES = 8_000_000;
const PENDING_MAX_BYTES = 1_048_576;

describeUnless(whyNoWanWorld() ?? whyNoNatsCli() ?? whyNoIsthmus(), "a yield on a full link", () => {
  let regions: WanWorld;
  beforeAll(async () => {
    regions = await startFullLink({
      bytesPerSecond: 1_000_000,
      hasSidecars: true,
      gateway: { max_pending: PENDING_MAX_BYTES },
      leafnodes: { write_deadline: "10m" },
    });
  });
  afterAll(() => regions[Symbol.asyncDispose]());

  /** Whether the server has a backlog near the limit at which it pauses its cluster. */
  async function isFull(name: string): Promise<boolean> {
    const { outbound_gateways: links } = await monitor<Gatewayz>(regions.world.member(name), "gatewayz");
    return Object.values(links ?? {}).some(
      ({ connection }) => (connection?.pending_bytes ?? 0) > PENDING_MAX_BYTES * 0.8,
    );
  }

  test.each([
    ["sends", objectPut],
    ["receives", objectPutToEast],
  ])("waits for the put, if its region %s the object", async (side, transfer) => {
    const pair = new Pair(regions.world, SMALLEST);
    const put = await transfer(regions, OBJECT_BYTES);
    await pair.settled();
    const { active, standby } = pair;
    const yieldWhenFull = async () => {
      await until("the link is full", () => isFull(side === "sends" ? active.name : "west"), 60_000);
      return isthmus("yield", "--admin", socketOf(active.name));
    };
    const [said, failure] = await Promise.all([yieldWhenFull(), put().catch(String)]);
    const success = { code: 0, out: `"${standby.name}" is active\n`, err: "" };
    expect({ said, failure }).toEqual({ said: success, failure: undefined });
  });
});
