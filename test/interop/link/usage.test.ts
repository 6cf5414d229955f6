// The bytes sent to another region, as the tap before it counts them, and what they cost.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { isthmus } from "../../lab/admin.ts";
import { guardProcesses } from "../../lab/process.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import type { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

interface Sent {
  readonly wire_bytes: number;
  readonly cost: number;
}

interface Usage {
  readonly days: Readonly<Record<string, Sent>>;
}

let world: World | undefined;
afterEach(async () => {
  await world?.close();
  world = undefined;
});

test("usage shows the bytes that each account sent to a nats-server, and their cost", async () => {
  world = await meshRegions(
    {
      name: "ISTHMUS",
      kind: "isthmus",
      accounts: ["SHOP", "LAB"],
      gateway: { link: { price_per_gb: 1e6 } },
      tapped: true,
    },
    { name: "PEER", kind: "2.15", accounts: ["SHOP", "LAB"], tapped: true },
  );
  for (const [account, messages] of [
    ["SHOP", 300],
    ["LAB", 100],
  ] as const) {
    const [near, far] = [await world.client("ISTHMUS", { account }), await world.client("PEER", { account })];
    far.subscribe("orders", { callback: () => {} });
    await reaches(near, far);
    for (let i = 0; i < messages; i++) near.publish("orders", new Uint8Array(1_000));
    await reaches(near, far);
  }
  const url = world.member("ISTHMUS").monitorUrl;
  const onTaps = (): number =>
    world!.tap("PEER").bytes("forth", "ISTHMUS") + world!.tap("ISTHMUS").bytes("back", "PEER");
  const shown = async () => {
    const { outbound_gateways: all } = (await (await fetch(`${url}/gatewayz?accs=1`)).json()) as {
      outbound_gateways: { PEER: { usage: Usage; accounts: { name: string; usage: Usage }[] } };
    };
    return all.PEER;
  };
  const sum = ({ days }: Usage, of: (sent: Sent) => number): number =>
    Object.values(days).reduce((total, sent) => total + of(sent), 0);
  await eventually(async () => expect(sum((await shown()).usage, (sent) => sent.wire_bytes)).toBe(onTaps()));
  const { accounts } = await shown();
  const costs = ["SHOP", "LAB"].map((account) => {
    return sum(accounts.find(({ name }) => name === account)!.usage, (sent) => sent.cost);
  });
  // A message of 1,000 bytes costs 1, and a little more for its protocol line.
  expect(costs[0]!).toBeWithin(300, 320);
  expect(costs[1]!).toBeWithin(100, 110);
  const explained = await isthmus("explain", "SHOP", "orders", "--size", "1000", "--url", url);
  expect(explained.out).toMatch(/^ +PEER .* 1030000 per million messages$/m);
});
