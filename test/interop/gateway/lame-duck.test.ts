// A server shuts down in lame duck mode under load, beside unmodified nats-servers. Its clients and leaf
// nodes move to another server, and no message that it had accepted is lost.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import { whyNoIsthmus } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { World } from "../../lab/topology/world.ts";
import { collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const SOON = { lame_duck_grace_period: "1s", lame_duck_duration: "30s" };
const BURST = 200;

/** Publishes numbered messages in bursts. After a flush, the server has accepted the burst, so it must
 *  arrive. */
class Publisher {
  readonly confirmed: number[] = [];
  sent = 0;
  on = true;
  readonly #running: Promise<void>;

  constructor(client: NatsConnection, subject: string) {
    this.#running = this.#run(client, subject);
  }

  async stop(): Promise<void> {
    this.on = false;
    await this.#running;
  }

  async #run(client: NatsConnection, subject: string): Promise<void> {
    while (this.on) {
      const from = this.sent;
      for (; this.sent < from + BURST; this.sent++) client.publish(subject, String(this.sent));
      try {
        await client.flush();
        for (let i = from; i < this.sent; i++) this.confirmed.push(i);
      } catch {
        await Bun.sleep(20); // Disconnected: the fate of this burst is unknown.
      }
    }
  }
}

describeUnless(whyNoIsthmus(), "lame duck mode under load", () => {
  let world: World | undefined;
  afterEach(async () => {
    await world?.close();
    world = undefined;
  });

  /** Isthmus, a cluster for the clients that it disconnects, and one on the other side. */
  async function started(): Promise<World> {
    world = await meshRegions(
      { name: "ISTHMUS", kind: "isthmus", top: SOON },
      { name: "NEXT", kind: "2.15" },
      { name: "FAR", kind: "2.15" },
    );
    return world;
  }

  const both = (all: World) => ({
    more: {
      servers: ["ISTHMUS", "NEXT"].map((name) => `127.0.0.1:${all.member(name).ports.client}`),
      noRandomize: true,
      waitOnFirstConnect: true,
    },
  });

  for (const [how, signal] of [
    ["as a lame duck", "SIGUSR2"],
    ["at once", "SIGTERM"],
  ] as const) {
    test(`${how}: messages that it accepted from publishers arrive in the other region, once and in order`, async () => {
      const all = await started();
      const isthmus = all.member("ISTHMUS").process;
      const far = await collect(await all.client("FAR"), "load.>");
      const clients = await Promise.all([1, 2, 3].map(() => all.client("ISTHMUS", both(all))));
      await reaches(clients[0]!, far.client);
      const loads = clients.map((client, i) => new Publisher(client, `load.${i}`));
      try {
        await until("the load runs", () => far.count > 3_000);
        isthmus.signal(signal);
        await until("Isthmus is gone", () => !isthmus.running, 20_000);
        const [confirmed, count] = [loads.map((load) => load.confirmed.length), far.count];
        await until(
          "all publishers go on at the next server",
          () => loads.every((load, i) => load.confirmed.length > confirmed[i]! + 1_000) && far.count > count,
          20_000,
        );
      } finally {
        for (const load of loads) await load.stop();
      }
      // The last confirmed messages may still be under way; a later probe arrives after them.
      for (const client of clients) await reaches(client, far.client);
      const subjects = far.messages.map(({ subject }) => subject);
      for (const [i, load] of loads.entries()) {
        const got = far.texts.filter((_, at) => subjects[at] === `load.${i}`).map(Number);
        const has = new Set(got);
        expect(load.confirmed.filter((number) => !has.has(number))).toEqual([]);
        expect(got.length).toBe(has.size);
        expect(got).toEqual(got.toSorted((a, b) => a - b));
      }
      expect(isthmus.exitCode).toBe(0);
      expect(isthmus.log).not.toMatch(/pending bytes on close/);
    });
  }

  test("leaf nodes are notified, connect to another server, and receive messages of the other region again", async () => {
    const leafs = await World.up({
      clusters: [
        { name: "ISTHMUS", kind: "isthmus", gateways: ["FAR"], top: SOON },
        { name: "NEXT", kind: "2.15", gateways: ["FAR"] },
        { name: "FAR", kind: "2.15", gateways: ["ISTHMUS", "NEXT"] },
        { name: "EDGE", kind: "2.15" },
      ],
      links: [{ from: "EDGE", to: "ISTHMUS", or: "NEXT", remote: { no_randomize: true } }],
    });
    try {
      const isthmus = leafs.member("ISTHMUS").process;
      await eventually(() => expect(isthmus.log).toMatch(/Leafnode connection accepted/));
      const [spoke, far] = [await leafs.client("EDGE"), await leafs.client("FAR")];
      const at = await collect(spoke, unique("edge"));
      await reaches(far, spoke);
      isthmus.signal("SIGUSR2");
      await until("Isthmus is gone", () => !isthmus.running, 20_000);
      await eventually(() => expect(isthmus.log).toMatch(/Leafnode connection closed: Server Shutdown/));
      await reaches(far, spoke);
      await reaches(spoke, far);
      expect(leafs.member("EDGE").log).not.toMatch(/Parse Error|Protocol Violation/);
      expect(at.count).toBe(0);
      expect(isthmus.exitCode).toBe(0);
    } finally {
      await leafs.close();
    }
  });
});
