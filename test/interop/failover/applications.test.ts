// What applications of a cluster and a region do with each other goes on when another Isthmus server takes
// over between them: requests, queue groups, service imports and JetStream consumers.

import { afterAll, afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AckPolicy, jetstream, jetstreamManager } from "@nats-io/jetstream";
import { headers, type NatsConnection, nanos } from "@nats-io/transport-node";
import { freeze, type Repair } from "../../lab/faults/faults.ts";
import type { JsonObject, Member } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { outbound, rttMillis } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { usePair } from "../../lab/scenarios/pair/suite.ts";
import { accountsOf } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { allReach, serve, unique } from "../../lab/traffic/messages.ts";
import { DEADLINE_MILLIS, eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const PAUSE_MILLIS = 10;
/** How much of each kind must work before a failover, and again after it. */
const ENOUGH = 20;

/** How much farther an active server with a standby seems to be. */
const FARTHER_MILLIS = 20;

/** Those of a failed test must not run on into the next one. */
const timers: Timer[] = [];

/** How often something happened, by its number. */
class Tally {
  readonly times = new Map<string, number>();

  add(number: string): void {
    this.times.set(number, (this.times.get(number) ?? 0) + 1);
  }

  get duplicated(): string[] {
    return [...this.times].filter(([, count]) => count > 1).map(([number]) => number);
  }
}

describeWith("a failover between two Isthmus servers", ["isthmus", "2.15"], () => {
  const store = mkdtempSync(join(tmpdir(), "isthmus-failover-"));
  const { APP, SERVICES, SYS } = accountsOf(["APP", "SERVICES", "SYS"]) as Record<string, JsonObject>;
  const accounts = {
    APP: { ...APP, jetstream: "enabled", imports: [{ service: { account: "SERVICES", subject: "rate" } }] },
    SERVICES: { ...SERVICES, exports: [{ service: "rate" }] },
    SYS,
  } as JsonObject;
  const top = { accounts, system_account: "SYS", jetstream: { domain: "home", store_dir: store } };
  const pair = usePair({
    except: {
      EAST: { top },
      // It measures distances with each PING, and must not notice that a server is frozen.
      WEST: { top: { ping_interval: "1s", ping_max: 1_000 } },
    },
  });
  const client = (cluster: string, account = "APP") => pair().world.client(cluster, { account });
  afterEach(async () => {
    for (const timer of timers) clearInterval(timer);
    await pair().world.closeClients();
    for (const server of pair().servers) if (!server.running) await server.start();
  });
  afterAll(() => rmSync(store, { recursive: true, force: true }));

  /** Freezes the active server when the standby seems to be the nearer one to the region. */
  const frozen = async (active: Member): Promise<Repair> => {
    const region = pair().world.member("WEST");
    const distanceOf = async (name: string) => rttMillis((await outbound(region, name))?.rtt) ?? 0;
    const names = [active.name, pair().standby.name];
    await until(
      "the standby seems nearer",
      async () => {
        const [far = 0, near = 0] = await Promise.all(names.map(distanceOf));
        return far >= FARTHER_MILLIS && near < far;
      },
      30_000,
    );
    return freeze(active);
  };

  test.each(["stop", "kill", "freeze"] as const)(
    "%s: all applications keep working, and nothing arrives twice",
    async (how) => {
      await pair().settled();
      const { active } = pair();
      const [home, away] = [await client("EAST"), await client("WEST")];
      const services = await client("EAST", "SERVICES");
      await allReach(home, away);
      const uses = [
        asks(away, home, unique("home")),
        asks(home, away, unique("away")),
        asks(away, services, "rate"),
        shares(home, away, unique("jobs")),
        await consumes(home, away, "pull"),
        await consumes(home, away, "push"),
      ];
      const work = async (): Promise<void> => {
        const enough = uses.map(({ tally }) => tally.times.size + ENOUGH);
        await until(
          "everything works",
          () => uses.every(({ tally }, i) => tally.times.size >= enough[i]!),
          20_000,
        );
      };
      await work();
      const thaw = await (how === "freeze" ? frozen(active) : active[how]());
      await work();
      if (thaw !== undefined) {
        thaw();
        await work();
      }
      for (const { stop } of uses) stop();
      for (const { what, tally, mayRepeat } of uses)
        if (!mayRepeat) expect([what, tally.duplicated]).toEqual([what, []]);
    },
  );
});

describeWith("a sidecar beside two nats-servers", ["2.15"], () => {
  const pair = usePair({ hubs: 2 });

  test("leaves no interest in the cluster after requests with a subscription for each reply", async () => {
    const { world } = pair();
    const [home, away] = [
      await world.client("EAST", { account: "APP" }),
      await world.client("WEST", { account: "APP" }),
    ];
    await serve(home, "service");
    await allReach(home, away);
    for (let i = 0; i < ENOUGH; i++)
      await away.request("service", "", { noMux: true, reply: `response.${i}`, timeout: 5_000 });
    await eventually(async () => {
      for (const hub of world.members("EAST"))
        expect(JSON.stringify(await monitor(hub, "routez?subs=1"))).not.toContain("response.");
    });
  });
});

interface Use {
  readonly what: string;
  readonly tally: Tally;
  /** JetStream delivers a message again if its acknowledgement is lost. */
  readonly mayRepeat?: boolean;
  stop(): void;
}

/** Calls `act` with one number after the other. */
function repeat(act: (number: string) => unknown): () => void {
  let number = 0;
  const timer = setInterval(() => act(String(number++)), PAUSE_MILLIS);
  timers.push(timer);
  return () => clearInterval(timer);
}

/** Requests with a header, which the response returns. A queue group answers them. */
function asks(from: NatsConnection, to: NatsConnection, subject: string): Use {
  const tally = new Tally();
  to.subscribe(subject, {
    queue: "servers",
    callback: (_, message) => void message.respond("", { headers: message.headers! }),
  });
  const stop = repeat((number) => {
    const asked = headers();
    asked.set("Number", number);
    from.request(subject, "", { headers: asked, timeout: DEADLINE_MILLIS }).then(
      (answer) => tally.add(answer.headers!.get("Number")),
      () => {},
    );
  });
  return { what: `requests to ${subject}`, tally, stop };
}

/** Jobs from both ends for one queue group with members at both ends. */
function shares(home: NatsConnection, away: NatsConnection, subject: string): Use {
  const tally = new Tally();
  for (const client of [home, away])
    client.subscribe(subject, { queue: "workers", callback: (_, message) => tally.add(message.string()) });
  const stop = repeat((number) => {
    home.publish(subject, `home ${number}`);
    away.publish(subject, `away ${number}`);
  });
  return { what: "jobs of a queue group", tally, stop };
}

/** A stream of the cluster is filled there, and read in the region. */
async function consumes(home: NatsConnection, away: NatsConnection, kind: "pull" | "push"): Promise<Use> {
  const tally = new Tally();
  const [stream, domain] = [unique(kind).replace(".", "_"), "home"];
  const manager = await jetstreamManager(away, { domain, timeout: 5_000, checkAPI: false });
  await manager.streams.add({ name: stream, subjects: [stream] });
  await manager.consumers.add(stream, {
    durable_name: "reader",
    ack_policy: AckPolicy.Explicit,
    ack_wait: nanos(2_000),
    ...(kind === "push" ? { deliver_subject: unique("push") } : {}),
  });
  const { consumers } = jetstream(away, { domain });
  const messages =
    kind === "push"
      ? await (await consumers.getPushConsumer(stream, "reader")).consume()
      : await (await consumers.get(stream, "reader")).consume({ max_messages: 50, expires: 2_000 });
  (async () => {
    for await (const message of messages) {
      tally.add(message.string());
      message.ack();
    }
  })();
  const stop = repeat((number) => home.publish(stream, number));
  return { what: `a ${kind} consumer`, tally, stop, mayRepeat: true };
}
