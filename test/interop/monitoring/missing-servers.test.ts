// What real nats-servers tell a cluster of boxes about who is missing. All faults begin together, because
// each takes most of a minute to be reported. test/router/known-servers covers the rules in virtual time.

import { afterAll, expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import type { Statusz } from "../../../src/monitoring/api/shapes/statusz.ts";
import type { JsonObject, Member } from "../../lab/member.ts";
import { commandAt, statusAt } from "../../lab/monitoring/commands.ts";
import { metricsAt } from "../../lab/monitoring/endpoints.ts";
import { loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(180_000);
guardProcesses();

const world = useWorld("all");
const LOGIN = { user: "gateway", password: "right" };
const SHOP = { users: [{ user: "shop", password: "right" }], jetstream: true };
const urls = (addresses: readonly string[]): string[] => addresses.map((address) => `nats://${address}`);
const addresses = (count: number): string[] => Array.from({ length: count }, () => loopback());

/** West has the domain "hub". Its third server has an outdated gateway password. */
async function startWest(): Promise<string[]> {
  const [gateways, routes] = [addresses(3), addresses(3)];
  for (const [i, listen] of gateways.entries()) {
    await world.run(`west-${i + 1}`, "2.15", {
      accounts: { SHOP },
      jetstream: { domain: "hub", store_dir: join(world.dir, `store-${i}`) },
      cluster: { name: "west", listen: routes[i]!, routes: urls(routes) },
      gateway: {
        name: "west",
        listen,
        advertise: listen.replace("127.0.0.1", "localhost"),
        authorization: i === 2 ? { ...LOGIN, password: "old" } : LOGIN,
      },
    });
  }
  return gateways;
}

function startBox(name: string, region: string, west: string, keys: JsonObject): Promise<Member> {
  const gateways = [{ name: "west", urls: urls([west]) }];
  return world.run(name, "isthmus", {
    admin: join(world.dir, `${name}.sock`),
    accounts: { SHOP },
    gateway: { name: region, listen: loopback(), authorization: LOGIN, reject_unknown: true, gateways },
    ...keys,
  });
}

function startEdge(name: string, hub: string): Promise<Member> {
  return world.run(name, "2.15", { leafnodes: { remotes: [{ url: `nats://shop:right@${hub}` }] } });
}

async function expectKinds(box: Member, kinds: readonly string[]): Promise<Statusz> {
  const status = await statusAt(box);
  expect(status.problems.map(({ kind }) => kind).sort(), JSON.stringify(status)).toEqual([...kinds]);
  return status;
}

const edgesAt = async (box: Member) => (await statusAt(box)).edges;

describeWith(
  "two boxes with edge servers, beside a region of three nats-servers",
  ["isthmus", "2.15"],
  () => {
    afterAll(() => world.close());

    test("both boxes name what is missing or differs, and one dismissal applies to both", async () => {
      const [west] = await startWest();
      const [routes, hubs] = [addresses(2), addresses(2)];
      const boxes: Member[] = [];
      for (const [i, listen] of routes.entries()) {
        const cluster = { name: "east", listen, routes: urls(routes) };
        const keys = {
          cluster,
          leafnodes: { listen: hubs[i]! },
          jetstream: { enabled: false, domain: "typo" },
        };
        boxes.push(await startBox(`gw-${i + 1}`, "east", west!, keys));
      }
      const south = await startBox("south-1", "south", west!, {
        accounts: { SHOP, SYS: {} },
        system_account: "SYS",
      });
      const [stopped, locked] = [await startEdge("edge-1", hubs[0]!), await startEdge("edge-2", hubs[1]!)];
      await startEdge("edge-3", hubs[1]!);
      for (const box of boxes)
        await eventually(async () => expect(await edgesAt(box)).toMatchObject({ connected: 3 }));
      await stopped.stop();
      // Absent servers are listed by the time of their departure, which another box learns with a delay.
      await eventually(async () => expect(await edgesAt(boxes[1]!)).toMatchObject({ connected: 2 }));
      await locked.edit((config) => JSON.parse(JSON.stringify(config).replace(":right@", ":wrong@")));
      await locked.restart();

      const kinds = ["JetStream domain differs", "edge missing", "edge refused", "server cut off"];
      await eventually(async () => {
        const { regions, edges, problems } = await expectKinds(boxes[1]!, kinds);
        expect(regions.map(({ servers }) => servers!.map(({ name, state }) => `${name} ${state}`))).toEqual([
          ["gw-1 up", "gw-2 up"],
          ["localhost missing", "west-1 up", "west-2 up"],
        ]);
        expect(edges).toMatchObject({
          connected: 1,
          absent_servers: [
            { name: "edge-2", host: "127.0.0.1", state: "refused" },
            { name: "edge-1", host: "127.0.0.1", state: "missing" },
          ],
        });
        expect(problems.find(({ kind }) => kind === kinds[0])!.reason).toContain(
          '"typo" here, but "hub" in west',
        );
        expect(await metricsAt(boxes[1]!)).toContain(
          'isthmus_server_missing_info{region="west",server="localhost"',
        );
      }, 90_000);
      const ofSouth = await eventually(
        () => expectKinds(south, ["server cut off", "system account differs"]),
        90_000,
      );
      expect(ofSouth.problems[1]!.reason).toContain('"SYS" here, but "$SYS" in west');

      await eventually(async () => expect(await edgesAt(boxes[0]!)).toMatchObject({ absent: 2 }));
      expect((await commandAt(boxes[0]!, "dismiss", "edge-3")).code).toBe(1);
      expect((await commandAt(boxes[0]!, "dismiss", "edge-1")).out).toBe("dismissed edge-1\n");
      for (const box of boxes)
        await eventually(async () => expect(await edgesAt(box)).toMatchObject({ absent: 1 }));
      await eventually(async () =>
        expect((await commandAt(boxes[1]!, "status")).out).toMatch(/^gw-1 +up .*\ngw-2 +up /m),
      );
    });
  },
);
