// Clusters with JetStream but without a domain whose system accounts are connected to that of a server.
// The Raft groups of all clusters have the same names, so a single message that crosses would make two
// clusters elect a common leader.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { jetstreamManager } from "@nats-io/jetstream";
import { type Member, whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { testUnless } from "../../lab/skip.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { hasMetaLeader } from "../../lab/traffic/jetstream.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const ACCOUNTS = ["APP", "SYS"];
const SYSTEM = { system_account: "SYS" };
const ELECTION_MILLIS = 40_000;

/** The leader and the size of the group that places all streams, as a server reports them. */
async function groupOf(member: Member): Promise<string> {
  const { meta_cluster: group } = await monitor<{
    meta_cluster?: { leader?: string; cluster_size: number };
  }>(member, "jsz");
  return `${group?.leader?.slice(0, 1)} of ${group?.cluster_size}`;
}

describeWith(
  "two clusters with JetStream, joined by Isthmus servers beside them",
  ["isthmus", "2.15"],
  () => {
    let world: World;
    const sides = ["A", "B"] as const;
    const beside = { A: "L", B: "R" } as const;
    const groups = () => Promise.all(sides.flatMap((side) => world.members(side).map(groupOf)));
    const OWN = sides.flatMap((side) => Array(3).fill(`${side} of 3`));

    beforeAll(async () => {
      const cluster = { kind: "2.15", servers: 3, jetstream: true, accounts: ACCOUNTS } as const;
      const isthmus = { kind: "isthmus", accounts: ACCOUNTS } as const;
      world = await World.up({
        clusters: [
          ...sides.map((name) => ({ name, ...cluster, top: SYSTEM })),
          { name: "L", ...isthmus, gateways: ["R"] },
          { name: "R", ...isthmus, gateways: ["L"] },
        ],
        links: sides.flatMap((side) =>
          ACCOUNTS.map((account) => ({ from: beside[side], to: side, account })),
        ),
      });
    });
    afterAll(() => world?.close());

    test("each has its own leader and streams, and receives the messages of the other", async () => {
      const isSplit = async () => (await groups()).join() === OWN.join();
      await until("each has a leader", isSplit, ELECTION_MILLIS);
      const clients = await Promise.all(sides.map((side) => world.client(side, { account: "APP" })));
      for (const [i, client] of clients.entries()) {
        await hasMetaLeader(world.members(sides[i]!), client);
        const { streams } = await jetstreamManager(client, { timeout: 10_000 });
        const stream = { name: sides[i]!, subjects: [`only.${sides[i]}`], num_replicas: 3 };
        // The leader places replicas only on servers whose statistics it has received, which /jsz does not
        // show.
        await until("the stream is placed", () => streams.add(stream), ELECTION_MILLIS);
        expect(await streams.names().next()).toEqual([sides[i]!]);
      }
      await reaches(clients[0]!, clients[1]!);
      await reaches(clients[1]!, clients[0]!);
      expect(await groups()).toEqual(OWN);
    });

    test("no server receives the statistics of the other cluster's servers", async () => {
      const [near, far] = await Promise.all(sides.map((side) => world.client(side, { account: "SYS" })));
      const found = new Set<string>();
      near!.subscribe("$SYS.SERVER.*.STATSZ", {
        callback: (_, message) => void found.add(message.json<{ server: { name: string } }>().server.name),
      });
      await reaches(far!, near!);
      // Without a reply subject, all servers publish their statistics.
      for (const client of [near!, far!]) client.publish("$SYS.REQ.SERVER.PING");
      await until("the own cluster's have arrived", () => found.size >= 3);
      await reaches(far!, near!);
      expect([...found].filter((name) => !name.startsWith("A"))).toEqual([]);
    });

    test("each elects a new leader without Isthmus", async () => {
      const system = await world.client("A", { account: "SYS" });
      await system.request("$JS.API.META.LEADER.STEPDOWN", "", { timeout: 10_000 });
      await until("each has a leader", async () => (await groups()).join() === OWN.join(), ELECTION_MILLIS);
      for (const isthmus of Object.values(beside)) await world.member(isthmus).stop();
      await until("each has a leader", async () => (await groups()).join() === OWN.join(), ELECTION_MILLIS);
    });
  },
);

testUnless(
  whyNoIsthmus() ?? whyAbsent("2.15"),
  "a cluster with a leaf node connection in the system account elects its own leader",
  async () => {
    const world = await World.up({
      clusters: [
        { name: "A", kind: "2.15", servers: 3, jetstream: true, accounts: ACCOUNTS, top: SYSTEM },
        { name: "L", kind: "isthmus", accounts: ACCOUNTS, top: SYSTEM },
      ],
      links: ACCOUNTS.map((account) => ({ from: "A", to: "L", account })),
    });
    try {
      const groups = () => Promise.all(world.members("A").map(groupOf));
      await until(
        "it has a leader",
        async () => (await groups()).join() === "A of 3,A of 3,A of 3",
        ELECTION_MILLIS,
      );
    } finally {
      await world.close();
    }
  },
);
