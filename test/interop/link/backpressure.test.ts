// JetStream's transfers over a congested link between real nats-servers, with TLS. The limits of the sidecars
// are scaled down with the transfers, so that each exceeds the link's share of `max_backlog`.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { Statusz } from "../../../src/monitoring/api/shapes/statusz.ts";
import { whyNoIsthmus } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { whyNoNatsCli } from "../../lab/tools/nats-cli.ts";
import { startCongestedLink } from "../../lab/topology/congested-link.ts";
import { type WanWorld, whyNoWanWorld } from "../../lab/topology/wan-world.ts";
import * as transfers from "../../lab/traffic/transfers.ts";

setDefaultTimeout(150_000);
guardProcesses();

const BYTES = 6_000_000;

describeUnless(
  whyNoWanWorld() ?? whyNoNatsCli() ?? whyNoIsthmus(),
  "a congested link between sidecars",
  () => {
    let regions: WanWorld;
    beforeAll(async () => {
      regions = await startCongestedLink({
        bytesPerSecond: 2_500_000,
        top: { max_backlog: "3MB" },
        // The guide's advice, which a busy machine needs even for these transfers.
        leafnodes: { write_deadline: "10m" },
      });
    });
    afterAll(() => regions[Symbol.asyncDispose]());

    async function statusOf(name: string): Promise<Statusz> {
      return (await (await fetch(`${regions.world.member(name).monitorUrl}/statusz`)).json()) as Statusz;
    }

    test.each([
      ["an object that is put", transfers.objectPut],
      ["an object that is read", transfers.objectGet],
      ["one pull", transfers.pull],
      ["a mirror", transfers.mirror],
      ["a source", transfers.source],
      ["a batch of direct gets", transfers.directGets],
      ["async publishing", transfers.asyncPublish],
    ])("%s loses nothing, while another account's requests succeed", async (_, transfer) => {
      const active = (await statusOf("east/1")).regions[0]!.report!.active;
      const begin = await transfer(regions, BYTES);
      const requests = await transfers.otherAccountRequests(regions);
      await begin().finally(() => requests.stop());
      expect(await requests.stop()).toBe(0);
      const { losses, regions: seen } = await statusOf(active);
      expect([losses, seen[0]!.report!.active]).toEqual([undefined, active]);
    });
  },
);
