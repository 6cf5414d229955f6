// The differential test of a congested link: a program of clients sees through tunnels what it sees through
// plain gateways. The second expectation of each test only shows that the program has reached its situation.

import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import type { JsonObject } from "../../lab/member.ts";
import { outbound } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { seededBytes } from "../../lab/seed.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { accountsOf } from "../../lab/topology/description.ts";
import type { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";
import { gatewayOf, whyNoTunnels, withEntry } from "./checks.ts";
import * as programs from "./same/behind-backlog.ts";
import { WAIT_MILLIS } from "./same/deployment.ts";
import { leadFrom } from "./same/jetstream.ts";
import { Twins } from "./same/twins.ts";

setDefaultTimeout(3 * WAIT_MILLIS);
guardProcesses();

const account = (name: string, keys: JsonObject) => ({
  [name]: { ...(accountsOf([name])[name] as JsonObject), ...keys },
});

const ACCOUNTS = {
  ...accountsOf(["SYS"]),
  ...account("SHOP", {
    jetstream: "enabled",
    exports: [{ stream: "order.item" }],
    imports: [{ service: { account: "PAY", subject: "order.commit" } }],
  }),
  ...account("PAY", {
    exports: [{ service: "order.commit" }],
    imports: [{ stream: { account: "SHOP", subject: "order.item" } }],
  }),
};

/** A nats-server takes one of two tunnels by chance, so it has taken both after about three new dials. */
const DIALS_MAX = 16;
const UPLOADS_MAX = 2_000;

describeUnless(whyNoTunnels() ?? whyNoLinux(), "tunnels do what plain gateways do", () => {
  describe("behind a backlog", backlogCases);

  test.each([1, 2, "beside"] as const)(
    "when a nats-server gives up a congested connection, with %p tunnels",
    async (count) => {
      const layout = {
        isSecure: true,
        tunnels: count,
        top: () => ({ write_deadline: "1s" }),
        // A tunnel keeps its server paused only if the link can send the backlog within the tunnel's own
        // `write_deadline`. Otherwise it soon drops messages instead, and the server may never give up.
        // congested-link.test.ts covers that case.
        tunnelTop: { max_backlog: "8MB", write_deadline: "1m" },
      };
      await using twins = new Twins(layout, 1_000_000);
      if (count !== "beside") await twins.inBoth(separatePaths);
      await twins.start();
      const [plain, tunneled] = await twins.inBoth(async (cluster) => {
        const seen = { behindNewer: 0, hasLost: true };
        const kinds = new Set<boolean>();
        for (let dials = 0; kinds.size < Math.max(1, cluster.tunnels("east").length); dials++) {
          if (dials === DIALS_MAX) throw new Error("the nats-server does not change between the tunnels");
          const { behindNewer, lost, isSamePort } = await overflow(cluster);
          seen.behindNewer += behindNewer;
          seen.hasLost &&= lost > 0;
          kinds.add(isSamePort);
        }
        return seen;
      });
      // The closed socket of a plain gateway still sends its buffer, so a few messages may be late there.
      expect(tunneled).toEqual({ ...plain!, behindNewer: 0 });
      expect(plain!.hasLost).toBe(true);
    },
  );
});

function backlogCases(): void {
  let twins: Twins;
  beforeAll(async () => {
    const layout = { jetstream: true, accounts: ["SHOP"], top: () => ({ accounts: ACCOUNTS }) };
    twins = new Twins({ ...layout, tunnels: "beside" }, programs.BYTES_PER_SECOND);
    await twins.start();
  });
  afterAll(() => twins?.[Symbol.asyncDispose]());
  const same = <T>(program: (cluster: SuperCluster) => Promise<T>): Promise<T> => twins.expectSame(program);

  // A leader in east decides the call of its client there, and the decision crosses the link in Raft.
  describe.each(["east", "west"])("with the meta leader in %s", (region) => {
    beforeAll(() => twins.inBoth((cluster) => leadFrom(cluster, region)));

    test("a worker acknowledges its jobs, and deletes its consumer", async () => {
      expect(await same(programs.acknowledgeThenDelete)).toMatchObject({ acknowledged: 100 });
    });

    test.each(["purge", "seal"] as const)("a client publishes to a stream, and calls %s", async (call) => {
      expect(await same(programs.publishThen(call))).toMatchObject({ isSealed: call === "seal" });
    });
  });

  test("a client mixes exported events with calls of an imported service", async () => {
    expect(await same(programs.itemsAndCommits)).toHaveLength(6);
  });

  test("a client publishes a message with a consumer's status", async () => {
    expect(await same(programs.statusOfClient)).toHaveLength(3);
  });

  test("an ordered consumer has heartbeats and flow control", async () => {
    expect((await same(programs.orderedConsumer)).flowControlAt).not.toBeEmpty();
  });

  test("fetches end with a status", async () => {
    expect((await same(programs.fetches)).join()).toMatch(/^[1-9]\d* before 409,[1-9]\d* before 408,0 /);
  });

  test("an account publishes events while its mirror catches up", async () => {
    expect(await same(programs.eventsBesideMirror)).not.toBeEmpty();
  });
}

/** Gives each tunnel of east its own tunnel in west, so that no single one sees the old and the new
 *  connection. Lists all at the nats-server, which does not learn the ports of tapped tunnels by itself. */
async function separatePaths(cluster: SuperCluster): Promise<void> {
  for (const [at, tunnel] of cluster.tunnels("east").entries())
    await tunnel.edit(withEntry("west", { urls: [`nats://127.0.0.1:${cluster.taps("west")[at]!.port}`] }));
  const ports = cluster.tunnels("east").map((tunnel) => gatewayOf(tunnel).gateways[1]!["tunnel_port"]);
  const urls = ports.map((port) => `nats://127.0.0.1:${port}`);
  if (urls.length > 0) await cluster.servers("east")[0]!.edit(withEntry("west", { urls }));
}

/** One client publishes numbered messages: large ones until its nats-server has reached the write deadline,
 *  and then small ones until these have arrived over the new connection for a while. */
async function overflow(cluster: SuperCluster) {
  const [east, west] = await Promise.all([cluster.client("east"), cluster.client("west")]);
  const arrived: number[] = [];
  const callback = (_: unknown, { data }: { data: Uint8Array }) =>
    void arrived.push(Number(Buffer.from(data.subarray(0, 10))));
  const subscription = west.subscribe("uploads", { callback });
  await reaches(east, west, WAIT_MILLIS);
  const connection = () => outbound(cluster.servers("east")[0]!, "west");
  const old = (await connection())!;
  let sent = 0;
  const publish = (body: Buffer): void =>
    east.publish("uploads", Buffer.concat([Buffer.from(`${sent++}`.padEnd(10)), body]), { reply: "done" });
  // The sockets alone may take over 30 MB.
  while (sent < UPLOADS_MAX && (await connection())?.cid === old.cid) {
    for (let i = 0; i < 25; i++) publish(seededBytes(64_000));
    await Bun.sleep(100);
  }
  const large = sent;
  const isNew = async () => {
    const now = await connection();
    return now?.cid !== old.cid && now;
  };
  const { port } = await until("the nats-server has dialed anew", isNew, WAIT_MILLIS);
  const flows = async (): Promise<boolean> => {
    publish(Buffer.alloc(0));
    await Bun.sleep(50);
    return arrived.filter((number) => number >= large).length >= 10;
  };
  await until("new messages arrive", flows, WAIT_MILLIS);
  subscription.unsubscribe();
  const behindNewer = arrived.filter((number, i) =>
    arrived.slice(0, i).some((each) => each >= number),
  ).length;
  return {
    behindNewer,
    lost: large - arrived.filter((each) => each < large).length,
    isSamePort: port === old.port,
  };
}
