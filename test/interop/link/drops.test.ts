// When a resumable link is given up, each message has arrived or is counted once.

import { expect, setDefaultTimeout, test } from "bun:test";
import { countedAt } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { seededBytes } from "../../lab/seed.ts";
import type { Description } from "../../lab/topology/description.ts";
import { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const link = { resume: { max_time: "500ms", max_bytes: "256KB" }, compression: 1 };
const east = { name: "EAST", kind: "isthmus" } as const;
const west = { name: "WEST", kind: "isthmus", tapped: true } as const;

const GATEWAYS: Description = {
  clusters: [
    { ...east, gateways: ["WEST"], gateway: { link } },
    { ...west, gateways: ["EAST"], gateway: { link }, leafnodes: null },
  ],
};
const LEAFS: Description = {
  clusters: [
    { ...east, leafnodes: { link } },
    { ...west, leafnodes: { link } },
  ],
  links: [{ from: "EAST", to: "WEST" }],
};

test.concurrent.each([
  ["gateway", GATEWAYS],
  ["leaf", LEAFS],
])("a silent outage of a %s link loses no message without counting it", async (kind, description) => {
  await using world = await World.up(description);
  const [near, far] = [await world.client("EAST"), await world.client("WEST")];
  let delivered = 0;
  far.subscribe("orders", { callback: () => void delivered++ });
  await reaches(near, far);
  const publish = async (count: number): Promise<void> => {
    for (let i = 1; i <= count; i++) {
      near.publish("orders", seededBytes(1_000));
      if (i % 50 === 0) await near.flush();
    }
  };
  await publish(100);
  await until("the first messages arrive", () => delivered === 100);
  // WEST acknowledges each second, and nothing shows when it has.
  await Bun.sleep(2_500);
  world.tap("WEST").unplug();
  await publish(600);
  const server = world.member("EAST");
  await eventually(() => expect(server.log).toContain("pending bytes on close"));

  const counted = (family: string, labels = "") =>
    countedAt([server], new RegExp(`^isthmus_${family}dropped_messages_total\\{.*${labels}`));
  const [closed, unconfirmed] = [
    await counted(`${kind}_`, '"closed"'),
    await counted(`${kind}_`, '"unconfirmed"'),
  ];
  expect(Math.min(closed, unconfirmed)).toBeGreaterThan(200);
  await eventually(() =>
    expect(server.log).toContain(`${closed} messages not sent, ${unconfirmed} not acknowledged`),
  );
  expect(await counted(`${kind}_`)).toBe(closed + unconfirmed);
  expect(await counted(`${kind}_traffic_class_`)).toBe(closed + unconfirmed);
  expect(await counted("", `kind="${kind}"`)).toBe(closed);
  expect(delivered + closed + unconfirmed).toBe(700);
});
