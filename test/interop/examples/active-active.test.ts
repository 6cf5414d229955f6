// The pattern active-active: three regions, connected all to all by gateways.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import { whyNoIsthmus } from "../../lab/member.ts";
import { outbound } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { allReach, collect, publishNumbers, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";
import { PatternWorld } from "./pattern-world.ts";

setDefaultTimeout(60_000);
guardProcesses();

const COUNT = 100;

describeUnless(whyNoIsthmus(), "the pattern active-active", activeActive);

function activeActive(): void {
  const REGIONS = ["region-a", "region-b", "region-c"] as const;
  let world: PatternWorld;
  beforeAll(async () => {
    world = await PatternWorld.open("active-active", {
      gateways: [
        ["region-a", "region-b"],
        ["region-b", "region-c"],
        ["region-c", "region-a"],
      ],
    });
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());

  /** A client that prefers one region and has the others as alternatives. */
  const roamer = (home: string) => {
    const servers = [home, ...REGIONS.filter((region) => region !== home)];
    const more = {
      servers: servers.map((name) => world.member(name).clientUrl),
      noRandomize: true,
      user: "app",
      pass: world.variable("APP_PASSWORD"),
    };
    return world.client(home, { more });
  };
  const everywhere = () => Promise.all(REGIONS.map(roamer));
  const regionOf = (client: NatsConnection) => {
    const port = Number(client.getServer().split(":").at(-1));
    return REGIONS.find((name) => world.member(name).ports.client === port);
  };

  test("messages of one region arrive in all regions, once and in order", async () => {
    const clients = await everywhere();
    const subject = unique("orders");
    const received = await Promise.all(clients.map((client) => collect(client, subject)));
    await allReach(...clients);
    for (const [round, publisher] of clients.entries()) {
      await publishNumbers(publisher, subject, COUNT);
      for (const collector of received) await collector.has((round + 1) * COUNT);
    }
    await allReach(...clients);
    const numbers = Array.from({ length: COUNT }, (_, i) => String(i));
    for (const { texts } of received) expect(texts).toEqual(REGIONS.flatMap(() => numbers));
  });

  test("a request is answered in its own region, or by another region if there is no local service", async () => {
    const [asker, ...services] = await Promise.all([roamer("region-a"), ...REGIONS.map(roamer)]);
    const subject = unique("svc");
    const crew = services.map((service, i) =>
      service.subscribe(subject, {
        queue: "crew",
        callback: (_, message) => void message.respond(REGIONS[i]!),
      }),
    );
    await allReach(asker!, ...services);
    const ask = async () => (await asker!.request(subject, "", { timeout: 3_000 })).string();
    for (let i = 0; i < 20; i++) expect(await ask()).toBe("region-a");
    crew[0]!.unsubscribe();
    await services[0]!.flush();
    await reaches(asker!, services[0]!);
    for (let i = 0; i < 20; i++) expect(await ask()).toMatch(/^region-[bc]$/);
  });

  test("when a region is killed, its clients continue in another one, and it is connected again after its restart", async () => {
    const [roaming, settled] = [await roamer("region-a"), await roamer("region-c")];
    const subject = unique("life");
    const [down, up] = [await collect(roaming, `${subject}.down`), await collect(settled, `${subject}.up`)];
    roaming.subscribe(`${subject}.svc`, { callback: (_, message) => void message.respond("roaming") });
    await allReach(roaming, settled);
    expect(regionOf(roaming)).toBe("region-a");
    const both = async (text: string) => {
      settled.publish(`${subject}.down`, text);
      roaming.publish(`${subject}.up`, text);
      await until(`${text} came`, () => down.texts.includes(text) && up.texts.includes(text));
    };
    await both("before");

    await world.member("region-a").kill();
    await until("the client is in another region", async () => {
      await roaming.flush();
      return regionOf(roaming) !== "region-a";
    });
    expect(regionOf(roaming)).toBe("region-b");
    await allReach(roaming, settled);
    await both("after");
    const asker = await roamer("region-c");
    expect((await asker.request(`${subject}.svc`, "", { timeout: 3_000 })).string()).toBe("roaming");
    for (const [one, other] of [
      ["region-b", "region-c"],
      ["region-c", "region-b"],
    ] as const) {
      expect(await outbound(world.member(one), other)).toBeDefined();
      await eventually(async () => expect(await outbound(world.member(one), "region-a")).toBeUndefined());
    }

    await world.member("region-a").start();
    await world.linked();
    const native = await roamer("region-a");
    await allReach(native, roaming, settled);
    native.publish(`${subject}.down`, "home again");
    await down.has(3);
    expect(down.texts).toEqual(["before", "after", "home again"]);
    expect(up.texts).toEqual(["before", "after"]);
  });
}
