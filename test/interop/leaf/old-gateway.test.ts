// Leaf nodes of a server whose other regions are nats-servers before 2.9. These send all messages of an
// account until they learn of a leaf node in it, and then send their interest, which can be forwarded to leaf
// nodes.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { leafInterest } from "../../lab/raw/leaf-frames.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { collect, publishNumbers, unique } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const COUNT = 200;
const NUMBERS = Array.from({ length: COUNT }, (_, i) => String(i));

for (const isSidecar of [false, true]) {
  const title = isSidecar ? "Isthmus as sidecar of a 2.15" : "Isthmus as hub of a 2.15";
  describeWith(`${title}, with a gateway to nats-server 2.8`, ["isthmus", "2.15", "2.8"], () => {
    let world: World;
    beforeAll(async () => {
      world = await World.start({
        clusters: [
          { name: "ISTHMUS", kind: "isthmus", gateways: ["OLD"], tapped: !isSidecar },
          { name: "OLD", kind: "2.8", gateways: ["ISTHMUS"] },
          { name: "LEAF", kind: "2.15", tapped: isSidecar },
        ],
        links: [isSidecar ? { from: "ISTHMUS", to: "LEAF" } : { from: "LEAF", to: "ISTHMUS" }],
      });
      await world.linked();
    });
    afterEach(() => world?.closeClients());
    afterAll(() => world?.close());

    test("interest of the old region reaches the leaf node, and no message is missed", async () => {
      const [leaf, old] = await Promise.all([world.client("LEAF"), world.client("OLD")]);
      const subject = unique("old");
      const got = await collect(old, subject);
      const tap = world.tap(isSidecar ? "LEAF" : "ISTHMUS");
      const advertised = () => leafInterest(tap.frames(isSidecar ? "forth" : "back"), subject);
      await until("the interest is advertised", () => advertised().length > 0);
      await until("it has read that", async () =>
        (await leafs(world.member("LEAF"), "?subs=1"))[0]?.subscriptions_list?.includes(subject),
      );
      await publishNumbers(leaf, subject, COUNT);
      await got.has(COUNT);
      expect(got.texts).toEqual(NUMBERS);
    });

    test("interest of the leaf node reaches the old region, and requests work in both directions", async () => {
      const [leaf, old] = await Promise.all([world.client("LEAF"), world.client("OLD")]);
      const subject = unique("new");
      const got = await collect(leaf, subject);
      await until("the first one comes", async () => {
        old.publish(subject, "first");
        await old.flush();
        return got.count > 0;
      });
      await publishNumbers(old, subject, COUNT);
      await until("the last one comes", () => got.texts.includes(NUMBERS.at(-1)!));
      expect(got.texts.filter((text) => text !== "first")).toEqual(NUMBERS);
      for (const [from, to] of [
        [leaf, old],
        [old, leaf],
      ] as const) {
        const service = unique("svc");
        to.subscribe(service, { callback: (_, message) => void message.respond("yes") });
        await to.flush();
        await until("the service answers", async () => {
          return (await from.request(service, "?", { timeout: 500 }).catch(() => null))?.string() === "yes";
        });
      }
    });
  });
}
