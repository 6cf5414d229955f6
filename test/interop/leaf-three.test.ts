// Three Isthmus servers beside one cluster, with several accounts. One of them is active.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Gatewayz, gatewayz, monitor } from "../support/gatewayz.ts";
import { LeafWorld } from "../support/leaf-world.ts";
import { guardProcesses } from "../support/process.ts";
import { dialAsSpoke } from "../support/raw-leaf.ts";
import type { RawLink } from "../support/raw-link.ts";
import { describeWith } from "../support/sides.ts";
import { type Delivery, SteadyTraffic } from "../support/steady-traffic.ts";
import { until } from "../support/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const SERVERS = ["isthmus-1", "isthmus-2", "isthmus-3"] as const;

const ACCOUNTS = ["ORDERS", "BILLING"];

interface Active {
  readonly active: string;
  readonly active_since: string;
  readonly active_reason: string;
  readonly standbys?: readonly string[];
}

type Paired = Gatewayz & {
  readonly pair?: { readonly accounts: Record<string, Active> };
};

describeWith("three Isthmus servers beside a cluster", ["isthmus", "2.15"], () => {
  let world: LeafWorld;
  const socketOf = (name: string): string => join(tmpdir(), `${name}-${process.pid}.sock`);

  beforeAll(async () => {
    world = await LeafWorld.start({
      clusters: [
        { name: "CLUSTER", kind: "2.15", accounts: ACCOUNTS, servers: 3 },
        { name: "REGION", kind: "2.15", accounts: ACCOUNTS, gateways: [SERVERS[0]] },
        ...SERVERS.map(
          (name) =>
            ({
              name,
              kind: "isthmus",
              accounts: ACCOUNTS,
              gateways: ["REGION"],
              top: { admin: socketOf(name) },
            }) as const,
        ),
      ],
      links: SERVERS.flatMap((from) => ACCOUNTS.map((account) => ({ from, to: "CLUSTER", account }))),
    });
    // Of servers that start together, each can be the first in another account.
    const later = SERVERS.slice(1).map((name) => world.member(name));
    await Promise.all(later.map((server) => server.kill()));
    for (const account of ACCOUNTS) await world.leafLinked({ from: SERVERS[0], to: "CLUSTER", account });
    await Promise.all(later.map((server) => server.start()));
  });
  afterAll(() => world?.close());

  /** Waits until all running servers name this one as active in every account. */
  const agreed = (server: string): Promise<true> =>
    until(
      `all agree that ${server} is active`,
      async () => {
        const running = SERVERS.map((name) => world.member(name)).filter(({ running }) => running);
        const seen = await Promise.all(running.map((server) => gatewayz(server) as Promise<Paired>));
        return seen.every(({ pair }) => ACCOUNTS.every((one) => pair?.accounts[one]?.active === server));
      },
      60_000,
    );

  test("tell which one is active since when and why", async () => {
    await agreed(SERVERS[0]);
    const own = await until("both others are its standbys", async () => {
      const { pair } = (await gatewayz(world.member(SERVERS[0]))) as Paired;
      const { [ACCOUNTS[0]!]: one } = pair?.accounts ?? {};
      return one?.standbys?.toSorted().join() === SERVERS.slice(1).join() && one;
    });
    expect(Date.parse(own.active_since)).toBeGreaterThan(0);
    expect(own.active_reason).not.toBe("");
    // A standby is as it should be, once it is connected.
    await until("nothing is wrong", async () => {
      const health = await monitor<object>(world.member(SERVERS[0]), "healthz?details=1");
      return !("details" in health);
    });
    expect(await monitor<object>(world.member(SERVERS[0]), "readyz")).toEqual({ status: "ok" });
  });

  /** What becomes of messages of each account between cluster and region while something happens. */
  async function during(act: () => Promise<unknown>): Promise<Delivery[][]> {
    const traffic: SteadyTraffic[][] = [];
    for (const account of ACCOUNTS) {
      const ends = [
        await world.client("CLUSTER", { account }),
        await world.client("REGION", { account }),
      ] as const;
      traffic.push([new SteadyTraffic(...ends), new SteadyTraffic(ends[1], ends[0])]);
    }
    const flow = (): Promise<true> => {
      const enough = traffic.flat().map(({ count }) => count + 50);
      return until(
        "all messages cross",
        () => traffic.flat().every(({ count }, i) => count >= enough[i]!),
        30_000,
      );
    };
    await flow();
    await act();
    await flow();
    const outcome = await Promise.all(traffic.map((both) => Promise.all(both.map((each) => each.stop()))));
    await world.closeClients();
    return outcome;
  }

  async function yieldAt(server: string, query = ""): Promise<unknown[]> {
    const answer = await fetch(`http://isthmus/-/yield${query}`, { unix: socketOf(server), method: "POST" });
    return [answer.status, await answer.json()];
  }

  test("cannot yield as standbys, and say which server is active", async () => {
    const error = `this server is not active but a standby; ${SERVERS[0]} is active`;
    expect(await yieldAt(SERVERS[1])).toEqual([409, { error }]);
  });

  test("cannot yield a single account", async () => {
    const error = "a server yields all accounts together; leave out account";
    expect(await yieldAt(SERVERS[0], "?account=ORDERS")).toEqual([400, { error }]);
  });

  test("yield all accounts to the same standby, without a lost message", async () => {
    const outcome = await during(async () => {
      expect(await yieldAt(SERVERS[0])).toEqual([200, { yielded: ACCOUNTS }]);
    });
    for (const { lost, doubled } of outcome.flat()) expect([lost, doubled]).toEqual([0, 0]);
    await agreed(SERVERS[1]);
  });

  /** A leaf node that reads the marks of the server that is killed. */
  let reader: RawLink;

  test("replace one that is killed, and nothing arrives twice", async () => {
    const [, account] = ACCOUNTS;
    const login = { user: `${account}-user`, pass: `${account}-pass` };
    reader = await dialAsSpoke(world.members("CLUSTER")[0]!.ports.leaf!, login);
    const outcome = await during(() => world.member(SERVERS[1]).kill());
    for (const { doubled } of outcome.flat()) expect(doubled).toBe(0);
    await agreed(SERVERS[0]);
  });

  test("keep their places when a leaf node repeats what it has read of the killed one", async () => {
    const marks = reader.frames.filter(({ line }) => line.startsWith("LS+ $LDS.ISTHMUS."));
    expect(marks).not.toEqual([]);
    const outcome = await during(async () => {
      for (const { line } of marks) reader.send(`${line}\r\n`);
    });
    for (const { lost, doubled } of outcome.flat()) expect([lost, doubled]).toEqual([0, 0]);
  });
});
