// JetStream in three regions: equal names lose nothing, different names work across regions, and a push
// consumer survives a yield. EAST has a pair, WEST one sidecar, and NORTH has gateways of its own.

import { afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import {
  AckPolicy,
  type ConsumerConfig,
  jetstream,
  jetstreamManager,
  RetentionPolicy,
} from "@nats-io/jetstream";
import { type NatsConnection, nanos } from "@nats-io/transport-node";
import type { Problem } from "../../../src/monitoring/api/shapes/servers.ts";
import { statusAt } from "../../lab/monitoring/commands.ts";
import { countedAt, metricsAt, monitor, problemsAt } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { usePair } from "../../lab/scenarios/pair/suite.ts";
import { testUnless } from "../../lab/skip.ts";
import { findNatsCli, nats, whyNoNatsCli } from "../../lab/tools/nats-cli.ts";
import { loginOf } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { DistantStream } from "../../lab/traffic/jetstream.ts";
import { allReach, collect, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const JOBS = 10;
const REGIONS = ["EAST", "WEST", "NORTH"] as const;
type Region = (typeof REGIONS)[number];

const flagged = (js_ack_fc_v2: boolean) => ({ feature_flags: { js_ack_fc_v2 } });
/** Consumers' names clash only without the flag. */
const domainOf = (region: string) => ({ jetstream: true, domain: region.toLowerCase(), top: flagged(false) });

describeWith("JetStream domains in three regions", ["isthmus", "2.15"], () => {
  const pair = usePair({
    west: ["west/1"],
    except: {
      EAST: domainOf("EAST"),
      WEST: domainOf("WEST"),
      "east/1": { gateways: ["east", "west", "NORTH"] },
      "east/2": { gateways: ["east", "west", "NORTH"] },
      "west/1": { gateways: ["east", "NORTH"] },
    },
    others: [
      {
        name: "NORTH",
        kind: "2.15",
        servers: 2,
        gateways: ["east/1", "east/2", "west/1"],
        ...domainOf("NORTH"),
      },
    ],
  });
  const client = (region: Region) => pair().world.client(region, { account: "APP" });
  beforeAll(() =>
    until(
      "NORTH has a leader",
      async () => jetstreamManager(await client("NORTH"), { timeout: 500 }),
      30_000,
    ),
  );
  afterEach(() => pair().world.closeClients());

  /** Returns when each region has all interest and messages that the others have sent so far. */
  async function flushed(): Promise<void> {
    await allReach(...(await Promise.all(REGIONS.map(client))));
  }

  /** A work queue with the consumer `worker` and its jobs, on a subject of its own. */
  async function workQueue(region: Region, name: string, more: Partial<ConsumerConfig> = {}) {
    const connection = await client(region);
    const manager = await jetstreamManager(connection);
    const subject = unique("jobs");
    await manager.streams.add({ name, subjects: [subject], retention: RetentionPolicy.Workqueue });
    await manager.consumers.add(name, { durable_name: "worker", ack_policy: AckPolicy.Explicit, ...more });
    return {
      connection,
      manager,
      add: () => jetstream(connection).publish(subject, region),
      async fill() {
        for (let i = 0; i < JOBS; i++) await this.add();
        return this;
      },
      left: async () => (await manager.streams.info(name)).state.messages,
    };
  }

  async function fetched(from: NatsConnection, stream: string, count: number, domain?: string) {
    const consumer = await jetstream(from, domain === undefined ? {} : { domain }).consumers.get(
      stream,
      "worker",
    );
    return Array.fromAsync(await consumer.fetch({ max_messages: count, expires: 10_000 }));
  }

  async function problem(about: string): Promise<Problem | undefined> {
    const { problems = [] } = await monitor<{ problems?: Problem[] }>(pair().active, "healthz?details=1");
    return problems.find((each) => each.about === about);
  }

  test.each([
    ["EAST", "WEST"],
    ["NORTH", "EAST"],
    ["EAST", "NORTH"],
  ] as const)("acknowledgements in %s do not affect a same-named work queue in %s", async (busy, idle) => {
    const name = `ORDERS_${busy}_${idle}`;
    const [own, other] = [
      await (await workQueue(busy, name)).fill(),
      await (await workQueue(idle, name)).fill(),
    ];
    await flushed();
    expect(await fetched(other.connection, name, 4)).toHaveLength(4);
    for (const job of await fetched(own.connection, name, JOBS)) await job.ackAck();
    await flushed();
    expect([await own.left(), await other.left()]).toEqual([0, JOBS]);
    await eventually(async () => expect((await problem(`${name}/worker`))?.reason).toContain(`"east"`));
  });

  test.each(["EAST", "NORTH"] as const)(
    "a worker in %s loses no message if two work queues have the same name",
    async (at) => {
      const name = `TASKS_${at}`;
      const [east, west] = [
        await (await workQueue("EAST", name)).fill(),
        await (await workQueue("WEST", name)).fill(),
      ];
      await flushed();
      await fetched(east.connection, name, 4);
      const worker = await client(at);
      const inbox = unique("inbox");
      worker.subscribe(inbox, { callback: (_, job) => void job.respond() });
      worker.publish(`$JS.west.API.CONSUMER.MSG.NEXT.${name}.worker`, String(JOBS), { reply: inbox });
      const sent = async () => (await west.manager.consumers.info(name, "worker")).delivered.stream_seq;
      await until("west has sent its jobs", async () => (await sent()) === JOBS);
      await flushed();
      await flushed();
      expect([await east.left(), await west.left()]).toEqual([JOBS, JOBS]);
    },
  );

  test("a consumer with a unique name works from other regions, despite other subscribers", async () => {
    for (const region of REGIONS) await collect(await client(region), ">");
    await collect(await client("EAST"), "$JS.ACK.>");
    await (await DistantStream.create(await client("WEST"), undefined, "ONLY")).publish(JOBS);
    await flushed();
    for (const region of ["EAST", "NORTH"] as const) {
      const stream = await DistantStream.open(await client(region), "west", "ONLY");
      expect(await stream.pull(region, JOBS)).toHaveLength(JOBS);
      expect(await stream.owed(region)).toEqual({ unacknowledged: 0, pending: 0 });
    }
  });

  testUnless(whyNoNatsCli(), "objects stay in equal buckets, and reach other ones", async () => {
    const { user, pass } = loginOf("APP");
    const object = async (region: Region, ...args: string[]): Promise<string> => {
      const url = `nats://${user}:${pass}@127.0.0.1:${pair().world.member(region).ports.client}`;
      const { code, out } = await nats(findNatsCli()!, url, ["object", ...args], 20_000);
      expect([args, code]).toEqual([args, 0]);
      return out;
    };
    const file = (name: string) => `${pair().world.dir}/${name}`;
    const put = async (region: Region, bucket: string, text: string, ...more: string[]) => {
      await Bun.write(file("in"), text);
      await object(region, "put", bucket, file("in"), "--name=doc", "--force", ...more);
    };
    const get = async (region: Region, bucket: string, ...more: string[]) => {
      await object(region, "get", bucket, "doc", `--output=${file("out")}`, "--force", ...more);
      return Bun.file(file("out")).text();
    };
    for (const region of ["EAST", "WEST"] as const) await object(region, "add", "files");
    await object("WEST", "add", "far");
    await flushed();
    await put("WEST", "files", "of west");
    await put("EAST", "files", "of east");
    await flushed();
    expect([await get("WEST", "files"), await get("EAST", "files")]).toEqual(["of west", "of east"]);
    expect(await get("EAST", "files", "--js-domain=west")).toBe("of west");
    await eventually(async () => expect((await problem("files"))?.reason).toContain(`"east" and "west"`));
    // Large enough for flow control.
    const large = "x".repeat(8 << 20);
    await put("EAST", "far", large, "--js-domain=west");
    expect((await get("EAST", "far", "--js-domain=west")) === large).toBe(true);
  });

  test("after a yield, a remote deliver group still works and consumers of the same name stay separate", async () => {
    const name = "TWINS";
    const [east, north] = [await workQueue("EAST", name), await (await workQueue("NORTH", name)).fill()];
    await fetched(north.connection, name, JOBS);
    const [west, inbox] = [await client("WEST"), unique("push")];
    const numbers: number[] = [];
    west.subscribe(inbox, {
      queue: "workers",
      callback(_, message) {
        numbers.push(Number(message.reply!.split(".")[5]));
        message.respond();
      },
    });
    await flushed();
    const pushed = await workQueue("EAST", "PUSHED", {
      deliver_subject: inbox,
      deliver_group: "workers",
      inactive_threshold: nanos(3_000),
    });
    const far = await workQueue("WEST", "FAR");
    const jobs = await fetched((await east.fill()).connection, name, JOBS);
    await far.fill();
    const farJobs = await fetched(east.connection, "FAR", JOBS, "west");
    await eventually(async () => {
      const query = `explainz?acc=APP&subject=$JS.ACK.${name}.worker.1.1.1.1.1`;
      expect(JSON.stringify(await monitor(pair().standby, query))).toContain("equal-names");
    });
    await pair().yield();
    await pair().settled();
    await flushed();
    for (const job of jobs) job.ack();
    for (let i = 0; i < JOBS; i++) await pushed.add();
    await eventually(async () => expect(await pushed.left()).toBe(0));
    expect(numbers.toSorted((a, b) => a - b)).toEqual(Array.from({ length: JOBS }, (_, i) => i + 1));
    for (const job of farJobs) job.ack();
    // As if it had no leader.
    await east.manager.consumers.delete(name, "worker");
    await flushed();
    east.connection.publish(`$JS.ACK.${name}.worker.1.1.1.1.1`);
    await flushed();
    await eventually(async () => expect(await far.left()).toBe(0));
    expect([await north.left(), await far.left()]).toEqual([JOBS, 0]);
  });
});

describeWith("two domains with consumers of the same name", ["isthmus", "2.15"], () => {
  const pair = usePair({
    east: ["east/1"],
    west: ["west/1"],
    except: { EAST: domainOf("EAST"), WEST: domainOf("WEST") },
  });
  const client = (region: string) => pair().world.client(region, { account: "APP" });
  const setFlag = async (isOn: boolean) => {
    for (const region of ["EAST", "WEST"])
      await pair()
        .world.member(region)
        .reload((config) => ({ ...config, ...flagged(isOn) }));
  };
  const entries = async (about: string) =>
    (await problemsAt(pair().active)).filter((problem) => problem.about === about);
  const dropped = () =>
    countedAt([pair().active], /^isthmus_gateway_dropped_messages_total\{.*cause="name_clash"/);

  /** NATS's recipe for disaster recovery: west has a mirror of east's stream, with a paused consumer of the
   *  same name. Returns functions with which a worker in west uses east's consumer. */
  async function standby(name: string) {
    const [east, west] = [await client("EAST"), await client("WEST")];
    const [ofEast, ofWest] = [await jetstreamManager(east), await jetstreamManager(west)];
    const worker = { durable_name: "worker", ack_policy: AckPolicy.Explicit, ack_wait: nanos(600_000) };
    await allReach(east, west);
    await ofEast.streams.add({ name, subjects: [name] });
    await ofEast.consumers.add(name, worker);
    await ofWest.streams.add({ name, mirror: { name, external: { api: "$JS.east.API" } } });
    await ofWest.consumers.add(name, { ...worker, pause_until: "2200-01-01T00:00:00Z" });
    const reply = unique("inbox");
    const inbox = await collect(west, reply);
    await allReach(east, west);
    const info = () => ofEast.consumers.info(name, "worker");
    return {
      east,
      owed: async () => (await info()).num_ack_pending,
      /** Adds jobs, asks for them in west, and returns those that arrive, which are at least `expected`. */
      async work(expected = JOBS) {
        const last = (await info()).delivered.stream_seq + JOBS;
        for (let i = 0; i < JOBS; i++) await jetstream(east).publish(name);
        west.publish(`$JS.east.API.CONSUMER.MSG.NEXT.${name}.worker`, String(JOBS), { reply });
        await until("east has sent the jobs", async () => (await info()).delivered.stream_seq === last);
        // nats-server counts a delivery before it sends it, so a probe can overtake the jobs.
        await inbox.has(expected);
        await allReach(east, west);
        return inbox.messages.splice(0);
      },
    };
  }

  test("with js_ack_fc_v2, a remote worker gets every job, and nothing is reported", async () => {
    await setFlag(true);
    const { work, owed } = await standby("FLAGGED");
    const jobs = await work();
    for (const job of jobs) job.respond();
    await eventually(async () => expect(await owed()).toBe(0));
    expect([jobs.length, await entries("FLAGGED/worker"), await dropped()]).toEqual([JOBS, [], 0]);
  });

  test("without it, dropped deliveries are a problem and a loss, which the flag ends", async () => {
    await setFlag(false);
    const { east, work } = await standby("ORDERS");
    await jetstream(east).publish("ORDERS");
    await (await (await jetstream(east).consumers.get("ORDERS", "worker")).next())!.ackAck();
    const [notice] = await eventually(async () => {
      const found = await entries("ORDERS/worker");
      expect(found).not.toBeEmpty();
      return found;
    });
    expect([notice!.kind, notice!.notice, await dropped()]).toEqual(["equal JetStream names", true, 0]);

    expect(await work(0)).toEqual([]);
    const problems = await eventually(async () => {
      const { problems } = await statusAt(pair().active);
      expect(problems).not.toBeEmpty();
      return problems;
    });
    expect(problems.map(({ kind }) => kind)).toEqual(["deliveries dropped"]);
    expect(problems[0]!.remedy).toStartWith("set feature_flags { js_ack_fc_v2: true }");
    const loss = { region: "east", about: "west", accounts: ["APP"], causes: ["name_clash"] };
    for (const server of [pair().active, pair().world.member("west/1")]) {
      await eventually(async () => {
        const { losses = [] } = await statusAt(server);
        expect(losses.find(({ lost_messages }) => lost_messages === JOBS)).toMatchObject(loss);
      });
    }
    await eventually(async () =>
      expect(await metricsAt(pair().active)).toContain(`isthmus_lost_messages{region="east"} ${JOBS}\n`),
    );

    await setFlag(true);
    expect([(await work()).length, await dropped()]).toEqual([JOBS, JOBS]);
  });

  test("with js_ack_fc_v2, an acknowledgement reaches only its own consumer", async () => {
    await setFlag(true);
    const [east, west] = [await client("EAST"), await client("WEST")];
    await allReach(east, west);
    for (const connection of [east, west]) {
      const manager = await jetstreamManager(connection);
      const subject = unique("jobs");
      await manager.streams.add({ name: "TWINS", subjects: [subject] });
      await manager.consumers.add("TWINS", { durable_name: "worker", ack_policy: AckPolicy.Explicit });
      await jetstream(connection).publish(subject);
    }
    await allReach(east, west);
    await (await jetstream(east).consumers.get("TWINS", "worker")).next();
    const job = await (await jetstream(east, { domain: "west" }).consumers.get("TWINS", "worker")).next();
    await job!.ackAck();
    const owed = async (domain: string) =>
      (await (await DistantStream.open(east, domain, "TWINS")).owed("worker")).unacknowledged;
    expect([await owed("east"), await owed("west")]).toEqual([1, 0]);
    expect(await entries("TWINS/worker")).toEqual([]);
  });
});
