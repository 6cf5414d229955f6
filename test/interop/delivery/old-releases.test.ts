// One smoke test for each old release line of nats-server. `bun run test old` runs their whole suites.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { headers, type NatsConnection } from "@nats-io/transport-node";
import { describeKind } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { OLD_LINES } from "../../lab/tools/nats-server.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { describeIfInstalled } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import {
  allReach,
  collect,
  haveTogether,
  numbers,
  serve,
  sortedNumbers,
  unique,
} from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const COUNT = 50;

let world: World | undefined;
afterEach(() => world?.close());

for (const kind of OLD_LINES) {
  const region = () => meshRegions({ name: "ISTHMUS", kind: "isthmus" }, { name: "OLD", kind });
  const cluster = () => meshRegions({ name: "BOTH", kind: ["isthmus", kind] });
  const hubAndSpoke = () =>
    World.up({
      clusters: [
        { name: "HUB", kind },
        { name: "ISTHMUS", kind: "isthmus" },
        { name: "SPOKE", kind },
      ],
      links: [
        { from: "ISTHMUS", to: "HUB" },
        { from: "SPOKE", to: "ISTHMUS" },
      ],
    });

  describeIfInstalled(describeKind(kind), ["isthmus", kind], () => {
    test("exchanges messages, requests and queue groups with Isthmus on each kind of connection", async () => {
      // The suites of 2.8 are those of gateways: it is the last release with optimistic interest.
      for (const start of kind === "2.8" ? [region] : [region, cluster, hubAndSpoke]) {
        world = await start();
        const clients = await world.clients();
        for (const from of clients)
          await exchange(
            from,
            clients.filter((client) => client !== from),
          );
        await world.close();
      }
    });
  });
}

async function exchange(from: NatsConnection, others: readonly NatsConnection[]): Promise<void> {
  const subject = unique("old");
  const ask = (timeout: number) => from.request(`${subject}.ask`, "q", { timeout });
  await allReach(from, ...others);
  await until("a request has no responders", () =>
    ask(100).catch((error) => /no responders/i.test(`${error}`)),
  );
  const plain = await Promise.all(others.map((client) => collect(client, subject)));
  const crew = await Promise.all(others.map((client) => collect(client, subject, "crew")));
  await serve(others.at(-1)!, `${subject}.ask`);
  // In optimistic mode a probe arrives without interest, so only the answer shows that all interest is known.
  expect((await until("the service answers", () => ask(5_000))).string()).toBe("answer to q");
  await allReach(from, ...others);
  const given = headers();
  given.set("Color", "blue");
  for (const number of numbers(COUNT)) from.publish(subject, number, { headers: given });
  await haveTogether(crew, COUNT);
  await allReach(from, ...others);
  expect(sortedNumbers(crew)).toEqual(numbers(COUNT));
  for (const { texts, messages } of plain) {
    expect(texts).toEqual(numbers(COUNT));
    expect(messages.at(-1)!.headers?.get("Color")).toBe("blue");
  }
}
