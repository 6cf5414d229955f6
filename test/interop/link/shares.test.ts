// A flood on a slow gateway or route delays neither the other edge servers of its account nor other accounts,
// and arrives complete and in order.

import { expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import { LinkTap } from "../../lab/faults/link-tap.ts";
import { narrow } from "../../lab/faults/packet-faults.ts";
import { HAS_STAND_IN, type JsonObject, type Kind } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { testUnless } from "../../lab/skip.ts";
import { accountsOf } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { allReach, collect, numbers, reaches, serve } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";
import { Wan, whyNoWan } from "../../lab/wan/wan.ts";

setDefaultTimeout(90_000);
guardProcesses();

const SLOW = { delayMillis: 5, bytesPerSecond: 1_000_000 };
const ACCOUNTS = ["ONE", "TWO"];
/** The flood takes the link five seconds. */
const FLOOD_COUNT = 2_500;
const BODY_BYTES = 2_000;

/** `noisy` floods `receiver`. Once the flood has begun to arrive, `quiet` calls `service` five times.
 *  Behind the flood, even the first call would have to wait for most of it. */
async function expectCallsToOvertake(
  [noisy, receiver]: readonly [NatsConnection, NatsConnection],
  [quiet, service]: readonly [NatsConnection, NatsConnection],
): Promise<void> {
  const flood = await collect(receiver, "flood");
  await serve(service, "service");
  await Promise.all([reaches(noisy, receiver), allReach(quiet, service)]);
  for (const number of numbers(FLOOD_COUNT)) noisy.publish("flood", number.padEnd(BODY_BYTES));
  await flood.has(FLOOD_COUNT / 10);
  for (let call = 0; call < 5; call++) await quiet.request("service", "", { timeout: 60_000 });
  expect(flood.count).toBeLessThan(FLOOD_COUNT * 0.9);
  await flood.has(FLOOD_COUNT, 60_000);
  expect(flood.texts.map((text) => text.trimEnd())).toEqual(numbers(FLOOD_COUNT));
}

/** Starts two servers whose routes cross a slow link. A default pool has ONE and TWO on different routes. */
async function slowCluster(nearKind: Kind, farKind: Kind, settings: JsonObject) {
  await using started = new AsyncDisposableStack();
  const port = freePort();
  const tap = started.adopt(new LinkTap(port, SLOW), (each) => each.close());
  const world = started.use(new World());
  const advertise = `127.0.0.1:${tap.port}`;
  const run = (name: string, kind: Kind, keys: JsonObject) =>
    world.run(name, kind, {
      accounts: accountsOf(ACCOUNTS),
      cluster: { name: "east", ...settings, ...keys },
    });
  await run("far", farKind, { listen: `127.0.0.1:${port}`, advertise });
  const near = await run("near", nearKind, {
    listen: `127.0.0.1:${freePort()}`,
    routes: [`nats-route://${advertise}`],
  });
  const pairIn = async (account: string) =>
    [await world.client("near", { account }), await world.client("far", { account })] as const;
  return Object.assign(started.move(), { tap, near, pairIn });
}

describeWith("a flood on a slow link", ["isthmus", "2.15"], () => {
  if (HAS_STAND_IN) return; // A nats-server sends all messages in their order of arrival.

  test("to another region does not delay another edge server of the same account", async () => {
    const edges = ["noisy", "quiet"];
    await using world = await World.up({
      clusters: [
        { name: "east", kind: "isthmus", accounts: ACCOUNTS, gateways: ["west"] },
        { name: "west", kind: "2.15", accounts: ACCOUNTS, gateways: ["east"], leafnodes: null, tapped: SLOW },
        ...edges.map((name) => ({ name, kind: "2.15", accounts: ACCOUNTS }) as const),
      ],
      links: edges.map((from) => ({ from, to: "east", account: "ONE" })),
    });
    const at = (cluster: string) => world.client(cluster, { account: "ONE" });
    await expectCallsToOvertake([await at("noisy"), await at("west")], [await at("quiet"), await at("west")]);
  });

  test.each([
    ["isthmus", "TWO"],
    ["isthmus", "ONE"],
    ["2.15", "TWO"],
  ] as const)(
    "to a server of the cluster (%s) does not delay another client in %s",
    async (kind, account) => {
      // Without a pool, all accounts share one route.
      await using cluster = await slowCluster("isthmus", kind, { pool_size: -1 });
      await expectCallsToOvertake(await cluster.pairIn("ONE"), await cluster.pairIn(account));
    },
  );

  test.each(["2.15", "isthmus"] as const)(
    "to a server of the cluster (%s) closes only its own route of the pool during an outage",
    async (kind) => {
      await using cluster = await slowCluster(kind, kind, { write_deadline: "1s" });
      const [[noisy, receiver], [quiet, listener]] = [
        await cluster.pairIn("ONE"),
        await cluster.pairIn("TWO"),
      ];
      const [, received] = [await collect(receiver, "flood"), await collect(listener, "quiet")];
      await Promise.all([reaches(noisy, receiver), reaches(quiet, listener)]);
      cluster.tap.stall("forth");
      for (let count = 0; count < 200; count++) noisy.publish("flood", new Uint8Array(100_000));
      await noisy.flush();
      quiet.publish("quiet", "before");
      await eventually(() => expect(cluster.near.log).toMatch(/connection closed: Slow Consumer/));
      quiet.publish("quiet", "after");
      cluster.tap.resume("forth");
      await received.has(2);
      expect(received.texts).toEqual(["before", "after"]);
    },
  );

  // Linux alone would accept 64 KiB, which are 65 of these messages.
  testUnless(
    whyNoWan(),
    "to an edge server leaves little in the kernel for an alarm to wait for",
    async () => {
      await using wan = await Wan.open(100, "hub", "edge");
      narrow(wan.sites.edge, 25_000, 200);
      const link = { traffic_classes: [{ name: "alarms", subjects: ["alarms"], priority: 10 }] };
      await using world = await World.up({
        clusters: [
          { name: "hub", kind: "isthmus", site: wan.sites.hub, leafnodes: { link, compression: "off" } },
          { name: "edge", kind: "2.15", site: wan.sites.edge },
        ],
        links: [{ from: "edge", to: "hub" }],
      });
      const [hub, edge] = await world.clients(["hub", "edge"]);
      const [feed, alarms] = [await collect(edge!, "feed"), await collect(edge!, "alarms")];
      await reaches(hub!, edge!);
      for (let count = 0; count < 400; count++) hub!.publish("feed", ".".repeat(1_000));
      await feed.has(100, 30_000);
      for (let count = 1; count <= 3; count++) {
        const before = feed.count;
        hub!.publish("alarms", "fire");
        await alarms.has(count, 30_000);
        expect(feed.count - before).toBeLessThan(40);
      }
    },
  );
});
