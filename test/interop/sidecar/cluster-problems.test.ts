// What sidecars find wrong with real clusters and cannot cure, in /healthz, the metrics and the log.

import { afterAll, beforeAll, expect, test } from "bun:test";
import type { JsonObject, Member } from "../../lab/member.ts";
import { metricsAt, problemsAt } from "../../lab/monitoring/endpoints.ts";
import { accountsOf, type ClusterSpec } from "../../lab/topology/description.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { eventually } from "../../lab/wait.ts";

const sidecar = (name: string, more: Partial<ClusterSpec> = {}): ClusterSpec => ({
  name,
  kind: "isthmus",
  gateways: ["east", "west"],
  ...more,
});

/** Waits until one of the servers lists exactly these problems, as "kind account about". */
async function listed(servers: readonly Member[], expected: readonly string[]): Promise<void> {
  await eventually(async () => {
    const lists = await Promise.all(servers.map(problemsAt));
    const words = lists.map((list) =>
      list.map(({ kind, account, about }) => [kind, account, about].join(" ").trim()).sort(),
    );
    expect(words).toContainEqual([...expected].sort());
  });
}

describeWith("settings of the cluster's accounts", ["2.15"], () => {
  const names = ["APP", "ALL", "FINE"];
  const fine = {
    mappings: { "old.*": "new.$1", same: "same", "in.*": "in.{{wildcard(1)}}.{{partition(2,1)}}" },
  };
  const SETTINGS: Record<string, JsonObject> = {
    APP: {
      mappings: {
        canary: [
          { dest: "canary", weight: "80%" },
          { dest: "canary2", weight: "20%" },
        ],
      },
      exports: [{ stream: ">" }, { service: "timed", latency: "samples" }],
    },
    ALL: { imports: [{ stream: { account: "APP", subject: "_INBOX.>" } }] },
    FINE: fine,
  };
  const accountsWith = (settings: Record<string, JsonObject>): JsonObject => {
    const accounts = Object.entries(accountsOf([...names, "SYS"]) as Record<string, JsonObject>);
    return Object.fromEntries(accounts.map(([name, users]) => [name, { ...users, ...settings[name] }]));
  };
  let world: World;
  beforeAll(async () => {
    const top = { accounts: accountsWith(SETTINGS), system_account: "SYS" };
    world = await World.start({
      clusters: [
        { name: "EAST", kind: "2.15", servers: 2, accounts: names, jetstream: true, domain: "east", top },
        { name: "EDGE", kind: "2.15", accounts: ["FINE"], stopped: true },
        sidecar("east/1", { accounts: names, gateways: ["west"] }),
        sidecar("west", { accounts: names, gateways: ["east/1"] }),
      ],
      links: [
        { from: "east/1", to: "EAST", login: "SYS-user:SYS-pass", remote: { inspect: true } },
        ...names.map((account) => ({ from: "east/1", to: "EAST", account })),
        { from: "EDGE", to: "EAST", account: "FINE" },
      ],
    });
  });
  afterAll(() => world?.close());

  test("are listed as problems, counted and logged, until they are changed", async () => {
    const server = world.member("east/1");
    const expected = [
      "mapping applied twice APP canary",
      "latency not tracked APP timed",
      "import too wide ALL",
    ];
    await listed([server], expected);
    await eventually(async () => {
      const metrics = await metricsAt(server);
      expect(metrics).toMatch(/^isthmus_problems\{.*kind="mapping applied twice",severity="warning"\} 1$/m);
      expect(metrics).toMatch(/^isthmus_notices\{.*kind="latency not tracked"\} 1$/m);
      expect(metrics).not.toContain('kind="account down"');
    });
    await eventually(
      () =>
        expect(server.log).toMatch(
          /Problem \(mapping applied twice\) in account "APP": .*"canary".*has as its source/,
        ),
      15_000,
    );
    const accounts = accountsWith({ FINE: fine });
    await Promise.all(
      world.members("EAST").map((each) => each.reload((config) => ({ ...config, accounts }))),
    );
    await listed([server], []);
  }, 60_000);

  test("a queue group of two regions is a problem only while the cluster has leaf nodes", async () => {
    const server = world.member("east/1");
    for (const [name, subject] of Object.entries({ EAST: "job.*", west: "job.print" }))
      (await world.client(name, { account: "FINE" })).subscribe(subject, { queue: "workers" });
    await Bun.sleep(500);
    await listed([server], []);
    await world.member("EDGE").start();
    await listed([server], ["leaf nodes not preferred FINE workers"]);
    await world.member("EDGE").stop();
    await listed([server], []);
  }, 60_000);
});

describeWith("the topology of the clusters", ["2.15"], () => {
  test("two clusters that become leaf nodes of one hub are listed as a loop", async () => {
    const world = await World.start({
      clusters: [
        { name: "HUB", kind: "2.15", stopped: true },
        ...["EAST", "WEST"].map((name) => ({ name, kind: "2.15" as const })),
        sidecar("east/1", { gateways: ["west/1"] }),
        sidecar("west/1", { gateways: ["east/1"] }),
      ],
      links: ["EAST", "WEST"].flatMap((name) => [
        { from: name, to: "HUB" },
        { from: `${name.toLowerCase()}/1`, to: name },
      ]),
    });
    try {
      const [east, west] = [world.member("east/1"), world.member("west/1")];
      for (const from of ["east/1", "west/1"])
        await world.leafLinked({ from, to: from.slice(0, 4).toUpperCase() });
      await world.member("HUB").start();
      await listed([east], ["loop $G west/1"]);
      await listed([west], ["loop $G east/1"]);
      await world.member("HUB").stop();
      await listed([east], []);
    } finally {
      await world.close();
    }
  }, 60_000);

  test("a cluster that isolates its leaf nodes is listed by the standby", async () => {
    const names = ["east/1", "east/2"];
    const world = await World.start({
      clusters: [
        { name: "EAST", kind: "2.15", leafnodes: { isolate_leafnode_interest: true } },
        ...names.map((name) => sidecar(name, { gateways: ["east"] })),
      ],
      links: names.map((from) => ({ from, to: "EAST" })),
    });
    try {
      await listed(
        names.map((name) => world.member(name)),
        ["standby hidden  east"],
      );
    } finally {
      await world.close();
    }
  }, 60_000);
});
