// Clusters of servers with nats-servers of several releases, with and without pools.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { JsonObject, Kind } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { ACCOUNT, startRouted } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { allReach, collect, publishNumbers, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const COUNT = 50;
const PEERS: readonly (readonly [what: string, kind: Kind, cluster: JsonObject, own?: JsonObject])[] = [
  [
    "2.15 with a pool and a dedicated account",
    "2.15",
    { pool_size: 5, accounts: [ACCOUNT] },
    { accounts: [ACCOUNT] },
  ],
  ["2.15 with a pool that Isthmus lacks", "2.15", { pool_size: 5, accounts: [ACCOUNT] }, { pool_size: -1 }],
  ["2.15 without a pool", "2.15", { pool_size: -1 }],
  ["2.10", "2.10", {}],
  ["2.9", "2.9", {}],
];

for (const [what, kind, cluster, own = {}] of PEERS) {
  describeWith(`two nats-servers ${what}, and an appliance`, ["isthmus", kind], () => {
    let world: World;
    beforeAll(async () => {
      world = await startRouted(
        { name: "M", kind: [kind, "isthmus", kind], cluster: (index) => (index === 1 ? own : cluster) },
        { name: "E", kind: [kind, kind], leafOf: "M" },
      );
    });
    afterEach(() => world?.closeClients());
    afterAll(() => world?.close());

    test("each message reaches each client once, also with leaf nodes, and requests are answered", async () => {
      const all = await world.clients(["M", "E"], { account: ACCOUNT });
      await allReach(...all);
      const subject = unique("old");
      const heard = await Promise.all(all.map((client) => collect(client, subject)));
      const crew = await Promise.all(all.map((client) => collect(client, subject, "crew")));
      all[1]!.subscribe(`${subject}.ask`, { callback: (_, message) => void message.respond("yes") });
      await allReach(...all);
      for (const client of all) await publishNumbers(client, subject, COUNT);
      await until("the messages are there", () => heard.every(({ count }) => count >= all.length * COUNT));
      await allReach(...all);
      expect(heard.map(({ count }) => count)).toEqual(all.map(() => all.length * COUNT));
      expect(crew.reduce((sum, { count }) => sum + count, 0)).toBe(all.length * COUNT);
      for (const client of all)
        expect((await client.request(`${subject}.ask`, "", { timeout: 10_000 })).string()).toBe("yes");
      // Interest ends everywhere too.
      for (const { client } of heard) await client.drain();
      await eventually(async () => {
        const explained = await monitor(world.member("M", 1), `explainz?acc=${ACCOUNT}&subject=${subject}`);
        expect(JSON.stringify(explained)).not.toContain('"rid"');
      });
    });
  });
}
