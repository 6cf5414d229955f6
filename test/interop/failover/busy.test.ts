// A cluster or a sidecar that is busy is not taken for a dead one. `bun run lab pair --cores 0.2` has 1,000
// accounts.

import { expect, setDefaultTimeout, test } from "bun:test";
import { AckPolicy, jetstream, jetstreamManager } from "@nats-io/jetstream";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { during } from "../../lab/faults/faults.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { BusyPair } from "../../lab/scenarios/pair/busy.ts";
import { oneWayCut } from "../../lab/scenarios/pair/cuts.ts";
import { type Pair, regionAt } from "../../lab/scenarios/pair/pair.ts";
import { KILL, YIELD } from "../../lab/scenarios/pair/steps.ts";
import { expectKept, usePair } from "../../lab/scenarios/pair/suite.ts";
import { seededBytes } from "../../lab/seed.ts";
import { describeUnless } from "../../lab/skip.ts";
import { whyMissing } from "../../lab/tools/nats-server.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

describeWith("a pair whose cluster answers PINGs late", ["2.15"], () => {
  const pair = usePair({
    cabled: true,
    west: ["west/1"],
    except: { EAST: { jetstream: true, domain: "east" } },
  });

  test("a pull of 500 messages of 24 KB over a slow link changes no role", async () => {
    const { world, servers } = pair();
    const account = { account: "APP" };
    const [east, west] = [await world.client("EAST", account), await world.client("WEST", account)];
    const manager = await jetstreamManager(east);
    await manager.streams.add({ name: "FILES", subjects: ["files"] });
    await manager.consumers.add("FILES", { durable_name: "far", ack_policy: AckPolicy.Explicit });
    for (let i = 0; i < 500; i++) await east.request("files", seededBytes(24_000), { timeout: 10_000 });
    const far = jetstream(west, { domain: "east" });
    const consumer = await until("the consumer is reached", () => far.consumers.get("FILES", "far"));
    const states = () => Promise.all(servers.map(async (server) => (await regionAt(server)).since));
    const before = await states();
    const taps = servers.flatMap(({ name }) => world.cables(name).hubs);
    const throttle = (bytesPerSecond: number): void => {
      for (const tap of taps) tap.throttle("back", bytesPerSecond);
    };
    // The hub queues all messages at once, before its next PONG. It compresses them in blocks of 1 MiB, so
    // at first seconds of bytes arrive that complete no line. The rest comes at 12 Mbit/s.
    throttle(150_000);
    const slow = during(() => throttle(12e6 / 8), 7_000);
    const sequences: number[] = [];
    for await (const message of await consumer.fetch({ max_messages: 500, expires: 30_000 })) {
      sequences.push(message.seq);
      message.ack();
    }
    await slow;
    throttle(Number.POSITIVE_INFINITY);
    expect(await states()).toEqual(before);
    expect(sequences).toEqual(Array.from({ length: 500 }, (_, i) => i + 1));
  });

  test("a hub that sends but does not read is disconnected", () => expectKept(pair(), oneWayCut("forth")));
});

describeUnless(
  whyMissing("2.15") ?? whyNoCertificates(),
  "a pair with many accounts, TLS and half a core",
  () => {
    test("a yield and a kill need no login, and cause no further change of role", async () => {
      const accounts = 100;
      await using busy = await BusyPair.limitedTo(
        0.5,
        Array.from({ length: accounts }, (_, i) => `A${i}`),
      );
      const logins: number[] = [];
      for (const step of [YIELD, YIELD, KILL]) {
        const outcome = await busy.run(step);
        expect(outcome).toMatchObject({ changes: 1, duplicated: 0, loops: [] });
        logins.push(outcome.cost.connections);
        if (step === YIELD) await eventually(() => expectNoInterest(busy));
        else expect(outcome.cost.hasStoodDown).toBe(false);
      }
      // A stall of 150 ms in a yield rightly makes the new active server fence the remaining accounts, so
      // one of the two yields may need logins.
      expect(Math.min(...logins.slice(0, 2))).toBeLessThan(accounts / 4);
      expect(logins[2]).toBeLessThan(accounts / 4);
    });
  },
);

/** Expects that the cluster has no subscription of the standby. */
async function expectNoInterest({ world, standby }: Pair): Promise<void> {
  type Leafz = { leafs: { name: string; subscriptions: number }[] | null };
  const pages = await Promise.all(world.members("EAST").map((hub) => monitor<Leafz>(hub, "leafz")));
  const own = pages.flatMap(({ leafs }) => leafs ?? []).filter(({ name }) => name === standby.name);
  expect([...new Set(own.map(({ subscriptions }) => subscriptions))]).toEqual([0]);
}
