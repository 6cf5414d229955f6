// One side stops, is killed or restarts: the others are not affected, and messages flow again afterwards.

import { afterEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import { outbound } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { againstPeers, DIRECTIONS } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { type Collector, collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const LOAD_EVERY_MILLIS = 5;
const LOAD_BURST = 50;

againstPeers(
  (peer) => {
    let world: World | undefined;
    afterEach(async () => {
      await world?.close();
      world = undefined;
    });

    describe.each([...DIRECTIONS])("from %s to %s, which is killed under load", (from, to) => {
      test("the publisher's region continues, and receives messages again from the restarted region", async () => {
        world = await meshRegions({ name: "ISTHMUS", kind: "isthmus" }, { name: "PEER", kind: peer.kind });
        const subject = unique("load");
        const publisher = await world.client(from);
        const home = await collect(await world.client(from), subject);
        const away = await collect(await world.client(to), subject);
        const back = await collect(await world.client(to), unique("back"));
        await reaches(publisher, away.client);
        const load = new Load(publisher, subject);
        try {
          await away.has(500);
          await world.member(to).kill();
          await eventually(async () => expect(await outbound(world!.member(from), to)).toBeUndefined());
          await home.has(load.sent + 500);
          const before = away.count;
          await world.member(to).start();
          await until(
            "the client of the killed side has messages again",
            () => away.count > before + 500,
            20_000,
          );
        } finally {
          await load.stop();
        }
        await world.meshed();
        await reaches(publisher, away.client);
        await reaches(away.client, publisher);
        await home.has(load.sent);
        expect(home.texts).toEqual(Array.from({ length: load.sent }, (_, i) => String(i)));
        expectRising(away);
        expect(back.count).toBe(0);
      });
    });
  },
  (peer) => peer.servers === 1,
);

againstPeers(
  (peer) => {
    let world: World | undefined;
    afterEach(() => world?.close());

    test("a killed server of the remote cluster does not affect the others, and reconnects after its restart", async () => {
      world = await meshRegions(
        { name: "ISTHMUS", kind: "isthmus" },
        { name: "PEER", kind: peer.kind, servers: peer.servers },
      );
      const publisher = await world.client("ISTHMUS");
      const first = await collect(await world.client("PEER", { index: 1 }), unique("carry"));
      const subject = unique("load");
      const kept = await collect(first.client, subject);
      await reaches(publisher, first.client);
      const load = new Load(publisher, subject);
      try {
        await kept.has(500);
        // Killing the servers in turn interrupts Isthmus's own connection once, whichever server it had
        // chosen.
        for (const index of [0, 2]) {
          await world.member("PEER", index).kill();
          await world.gatewayLinked("ISTHMUS", "PEER");
          const before = kept.count;
          await until("messages arrive by another server", () => kept.count > before + 500, 20_000);
          await world.member("PEER", index).start();
          await world.gatewayLinked("PEER", "ISTHMUS");
        }
      } finally {
        await load.stop();
      }
      expectRising(kept);
      const returned = await world.client("PEER", { index: 0 });
      await reaches(publisher, returned);
      await reaches(returned, publisher);
    });
  },
  (peer) => peer.servers === 3,
);

// A link that hangs or breaks differs from a process that ends: no end closes the connection, and both keep
// running.
againstPeers(
  (peer) => {
    let world: World | undefined;
    afterEach(() => world?.close());

    test("a lost connection is dialed again, and a blocked one does not affect local clients", async () => {
      world = await meshRegions(
        { name: "ISTHMUS", kind: "isthmus", tapped: true },
        { name: "PEER", kind: peer.kind, tapped: true },
      );
      const [isthmus, far] = [await world.client("ISTHMUS"), await world.client("PEER")];
      await reaches(isthmus, far);
      world.tap("PEER").cut();
      await reaches(isthmus, far);
      world.tap("ISTHMUS").cut();
      await reaches(far, isthmus);

      const subject = unique("stall");
      const [home, away] = [
        await collect(await world.client("ISTHMUS"), subject),
        await collect(far, subject),
      ];
      await reaches(isthmus, far);
      world.tap("PEER").stall("forth");
      const payload = new Uint8Array(16 * 1024);
      for (let i = 0; i < 1_000; i++) isthmus.publish(subject, payload);
      await isthmus.flush();
      await home.has(1_000);
      world.tap("PEER").resume("forth");
      await away.has(1_000);
      await reaches(isthmus, far);
      expect([home.count, away.count]).toEqual([1_000, 1_000]);
    });
  },
  (peer) => peer.kind === "2.15" || peer.kind === "isthmus",
);

/** Publishes numbered messages in bursts until it is stopped, with a limited rate, so that two cores are
 *  enough. */
class Load {
  sent = 0;
  readonly #running: Promise<void>;
  #on = true;

  constructor(client: NatsConnection, subject: string) {
    this.#running = this.#run(client, subject);
  }

  async stop(): Promise<void> {
    this.#on = false;
    await this.#running;
  }

  async #run(client: NatsConnection, subject: string): Promise<void> {
    while (this.#on) {
      for (let i = 0; i < LOAD_BURST; i++) client.publish(subject, String(this.sent++));
      await client.flush();
      await Bun.sleep(LOAD_EVERY_MILLIS);
    }
  }
}

/** Messages may be missing while there was no connection, but none may be duplicated or out of order. */
function expectRising(collector: Collector): void {
  const numbers = collector.texts.map(Number);
  expect(numbers.findIndex((number, i) => i > 0 && number <= numbers[i - 1]!)).toBe(-1);
}
