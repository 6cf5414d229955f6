// Clients of a gateway box use another account's streams through imports. The streams are in a region of
// nats-servers. Every test also runs with a nats-server as the box, which proves the expected values.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { AckPolicy, jetstream, jetstreamManager, StorageType } from "@nats-io/jetstream";
import { createInbox, type NatsConnection } from "@nats-io/transport-node";
import { describeKind, type JsonObject } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { accountsOf } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { hasMetaLeader } from "../../lab/traffic/jetstream.ts";
import { allReach, collect } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

const { APP, PAY } = accountsOf(["APP", "PAY"]) as Readonly<Record<string, JsonObject>>;

const ACCOUNTS = {
  SYS: {},
  PAY: {
    ...PAY,
    jetstream: "enabled",
    exports: [
      { service: "$JS.API.>", response_type: "stream" },
      { service: "$JS.ACK.>" },
      { stream: "push.>" },
    ],
  },
  APP: {
    ...APP,
    jetstream: "enabled",
    imports: [
      { service: { account: "PAY", subject: "$JS.API.>" }, to: "PAY.API.>" },
      { service: { account: "PAY", subject: "$JS.ACK.>" } },
      { stream: { account: "PAY", subject: "push.>" }, prefix: "pay" },
    ],
  },
};

for (const kind of ["isthmus", "2.15"] as const) {
  describeWith(`${describeKind(kind)} as a box next to a region with JetStream`, [kind, "2.15"], () => {
    let world: World;
    /** `app` and `pay` are clients of the box. The other two are connected to the region with the streams. */
    let clients: Record<"app" | "pay" | "westApp" | "westPay", NatsConnection>;

    beforeAll(async () => {
      const top = { accounts: ACCOUNTS, system_account: "SYS" };
      world = await World.up({
        clusters: [
          { name: "west", kind: "2.15", servers: 3, jetstream: true, gateways: ["east"], top },
          { name: "east", kind, gateways: ["west"], top },
        ],
      });
      clients = {
        app: await world.client("east", { account: "APP" }),
        pay: await world.client("east", { account: "PAY" }),
        westApp: await world.client("west", { account: "APP" }),
        westPay: await world.client("west", { account: "PAY" }),
      };
      await hasMetaLeader(world.members("west"), clients.westPay);
      await hasMetaLeader(world.members("west"), clients.app);
    });
    afterAll(() => world?.close());

    /** Creates a stream for the subjects below its name, and stores `count` messages in it. */
    async function fill(client: NatsConnection, name: string, count: number): Promise<void> {
      const manager = await jetstreamManager(client);
      await manager.streams.add({ name, subjects: [`${name}.>`], storage: StorageType.Memory });
      for (let i = 1; i <= count; i++) {
        const options = { msgID: String(i) };
        await until("the message is stored", () =>
          jetstream(client).publish(`${name}.eu.new`, `${i}`, options),
        );
      }
    }

    async function stored(client: NatsConnection, name: string): Promise<number> {
      return (await (await jetstreamManager(client)).streams.info(name)).state.messages;
    }

    /** Adds a consumer to one of PAY's streams, and waits until the box and the region know each other's
     *  interest. */
    async function addConsumer(stream: string, more: object = {}) {
      const { consumers } = await jetstreamManager(clients.westPay);
      await consumers.add(stream, { durable_name: "worker", ack_policy: AckPolicy.Explicit, ...more });
      await allReach(clients.pay, ...(await world.clients(["west"], { account: "PAY" })));
      return () => consumers.info(stream, "worker");
    }

    test("purging an imported stream leaves the caller's own stream of the same name alone", async () => {
      const { app, westApp, westPay } = clients;
      await fill(westApp, "ORDERS", 5);
      await fill(westPay, "ORDERS", 5);
      const manager = await jetstreamManager(app, { apiPrefix: "PAY.API" });
      expect(await manager.streams.purge("ORDERS")).toMatchObject({ purged: 5 });
      const left = { APP: await stored(westApp, "ORDERS"), PAY: await stored(westPay, "ORDERS") };
      expect(left).toEqual({ APP: 5, PAY: 0 });
    });

    test("a message of an imported pull consumer has its stored subject, and can be acknowledged", async () => {
      await fill(clients.westPay, "JOBS", 1);
      const info = await addConsumer("JOBS");
      const consumer = await jetstream(clients.app, { apiPrefix: "PAY.API" }).consumers.get("JOBS", "worker");
      const message = await consumer.next();
      expect(message).toMatchObject({ subject: "JOBS.eu.new", seq: 1 });
      expect(await message!.ackAck()).toBe(true);
      await until(
        "the consumer has the acknowledgement",
        async () => (await info()).ack_floor.stream_seq === 1,
      );
    });

    test.each([undefined, "workers"])(
      "a push consumer's message keeps its stored subject in a stream import, with the queue group %p",
      async (queue) => {
        const stream = `PUSHED${queue ?? ""}`;
        await fill(clients.westPay, stream, 1);
        const received = await collect(clients.app, `pay.push.${stream}`, queue);
        await addConsumer(stream, { deliver_subject: `push.${stream}`, deliver_group: queue });
        await received.has(1);
        const { subject, reply } = received.messages[0]!;
        expect(subject).toBe(`${stream}.eu.new`);
        expect(reply).toMatch(/^\$JS\.ACK\.[^@]+$/);
      },
    );

    test("a consumer drops the imported pull request of a worker that has left", async () => {
      const { app, westPay } = clients;
      await fill(westPay, "TASKS", 0);
      const info = await addConsumer("TASKS");
      const inbox = createInbox();
      const worker = await collect(app, inbox);
      await allReach(app, ...(await world.clients(["west"], { account: "APP" })));
      app.publish("PAY.API.CONSUMER.MSG.NEXT.TASKS.worker", JSON.stringify({ batch: 10 }), { reply: inbox });
      await until("the request waits", async () => (await info()).num_waiting === 1);
      worker.unsubscribe();
      await until("the request is dropped", async () => (await info()).num_waiting === 0);
    });
  });
}
