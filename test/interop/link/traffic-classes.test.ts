// Over a slow link to an unmodified nats-server, urgent messages overtake bulk, accounts share the link, and
// every lost message is counted.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import { HAS_STAND_IN } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const LINK = {
  traffic_classes: [
    { name: "alarms", subjects: ["alarms.>"], priority: 10 },
    { name: "logs", subjects: ["logs.>"], priority: -10, max_pending: "64KB" },
  ],
};
const SLOW = { delayMillis: 20, bytesPerSecond: 500_000 };
const BODY = "x".repeat(1_000);

describeWith("a slow link to a nats-server", ["isthmus", "2.15"], () => {
  if (HAS_STAND_IN) return; // A nats-server has no traffic classes.
  let regions: World;
  beforeAll(async () => {
    const accounts = ["ONE", "TWO"];
    regions = await meshRegions(
      { name: "ISTHMUS", kind: "isthmus", accounts, gateway: { link: LINK } },
      { name: "PEER", kind: "2.15", accounts, tapped: SLOW },
    );
  });
  afterAll(() => regions.close());

  /** Connects a publisher near ISTHMUS with a subscriber near PEER, and counts what arrives. */
  async function flow(account: string, subject: string): Promise<{ near: NatsConnection; count(): number }> {
    const [near, far] = [
      await regions.client("ISTHMUS", { account }),
      await regions.client("PEER", { account }),
    ];
    let count = 0;
    far.subscribe(subject, { callback: () => void count++ });
    await reaches(near, far);
    return { near, count: () => count };
  }

  function publish({ near }: { readonly near: NatsConnection }, subject: string, times: number): void {
    for (let i = 0; i < times; i++) near.publish(subject, BODY);
  }

  test("an urgent message overtakes the bulk traffic that was sent before it", async () => {
    const bulk = await flow("ONE", "bulk");
    const alarms = await flow("ONE", "alarms.>");
    publish(bulk, "bulk", 1_500);
    bulk.near.publish("alarms.fire", BODY);
    await until("the urgent message arrives", () => alarms.count() === 1, 60_000);
    expect(bulk.count()).toBeLessThan(750);
    await until("all bulk arrives", () => bulk.count() === 1_500, 60_000);
  });

  test("an account does not wait for all messages of another one", async () => {
    const [much, little] = [await flow("ONE", "much"), await flow("TWO", "little")];
    publish(much, "much", 1_500);
    await much.near.flush();
    publish(little, "little", 200);
    await until("the second account is served", () => little.count() === 200, 60_000);
    expect(much.count()).toBeLessThan(1_000);
    await until("the rest arrives", () => much.count() === 1_500, 60_000);
  });

  test("messages over their traffic class's limit are dropped, counted and reported", async () => {
    const { monitorUrl } = regions.member("ISTHMUS");
    const logs = await flow("TWO", "logs.>");
    publish(logs, "logs.a", 1_500);
    const dropped = async (): Promise<number> => {
      const metrics = await (await fetch(`${monitorUrl}/metrics`)).text();
      const of = 'gateway="PEER",region="PEER",traffic_class="logs",account="TWO",cause="max_pending"';
      const line = metrics
        .split("\n")
        .find((one) => one.startsWith(`isthmus_gateway_traffic_class_dropped_messages_total{${of}}`));
      return Number(line?.split(" ").at(-1) ?? 0);
    };
    await eventually(async () => expect(logs.count() + (await dropped())).toBe(1_500), 60_000);
    expect(await dropped()).toBeGreaterThan(0);
    await eventually(async () => {
      const { problems } = (await (await fetch(`${monitorUrl}/healthz?details=1`)).json()) as {
        problems: object[];
      };
      expect(problems).toMatchObject([{ kind: "link too slow", about: "PEER", code: "Link Too Slow" }]);
    });
    const { outbound_gateways: out } = (await (await fetch(`${monitorUrl}/gatewayz`)).json()) as {
      outbound_gateways: Record<string, object>;
    };
    expect(out["PEER"]).toMatchObject({
      traffic_classes: [{ name: "alarms" }, { name: "logs", priority: -10 }, { name: "default" }],
      traffic_class_drops: [
        { traffic_class: "logs", account: "TWO", cause: "max_pending", msgs: await dropped() },
      ],
    });
    await eventually(() =>
      expect(regions.member("ISTHMUS").log).toContain("The link cannot keep up: dropping messages"),
    );
  });
});
