// JetStream in a region of nats-servers, used without a domain by clients of a server, which has no
// JetStream.

import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { jetstreamManager } from "@nats-io/jetstream";
import { guardProcesses } from "../../lab/process.ts";
import { testUnless } from "../../lab/skip.ts";
import { findNatsCli, nats, whyNoNatsCli } from "../../lab/tools/nats-cli.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { DistantStream } from "../../lab/traffic/jetstream.ts";
import { reaches, unique } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const COUNT = 50;
const NUMBERS = Array.from({ length: COUNT }, (_, i) => String(i));

describeWith("Isthmus and a region with JetStream", ["isthmus", "2.15"], () => {
  describe.each([undefined, "APP"])("in account %p", (account) => {
    let world: World;
    const login = account === undefined ? {} : { account };
    beforeAll(async () => {
      const accounts = account === undefined ? {} : { accounts: [account] };
      const region = { kind: "2.15", servers: 3, jetstream: true, gateways: ["E"] } as const;
      world = await World.up({
        clusters: [
          { name: "W", ...region, ...accounts },
          { name: "E", kind: "isthmus", gateways: ["W"], ...accounts, jetstream: "accounts" },
        ],
        links: [],
      });
      const client = await world.client("E", login);
      const asked = () => jetstreamManager(client, { timeout: 1_000 });
      await until(
        "JetStream answers",
        async () => (await (await asked()).getAccountInfo()) !== undefined,
        40_000,
      );
    });
    afterAll(() => world?.close());

    test("streams are created, filled, and read by pull and push consumers", async () => {
      const client = await world.client("E", login);
      const stream = await DistantStream.create(client, undefined, unique("S").replace(".", "_"));
      // The interest in the subjects of the stream takes another connection than the response.
      for (const home of await world.clients(["W"], login)) await reaches(client, home);
      expect(await stream.publish(COUNT)).toEqual(NUMBERS.map((number) => Number(number) + 1));
      expect(await stream.pull("puller", COUNT, { probeFrom: client })).toEqual(NUMBERS);
      expect(await stream.pushed("pushed", unique("push"), COUNT)).toEqual(NUMBERS);
    });

    testUnless(whyNoNatsCli(), "the nats tool stores and reads keys and values", async () => {
      const user = account === undefined ? "" : `${account}-user:${account}-pass@`;
      const url = `nats://${user}127.0.0.1:${world.member("E").ports.client}`;
      const run = (...args: string[]) => nats(findNatsCli()!, url, args, 20_000);
      expect(await run("kv", "add", "colours")).toMatchObject({ code: 0 });
      expect((await run("kv", "put", "colours", "sky", "blue")).code).toBe(0);
      expect((await run("kv", "get", "colours", "sky", "--raw")).out.trim()).toBe("blue");
      expect((await run("stream", "ls", "--all", "--names")).out).toContain("KV_colours");
    });
  });
});
