// What monitoring shows of a cluster with routes, compared with a nats-server of the same cluster.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { Member } from "../../lab/member.ts";
import { metricsAt } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { allReach, collect, unique } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";
import { differences } from "../monitoring/differences.ts";

setDefaultTimeout(60_000);
guardProcesses();

interface Routez {
  readonly num_routes: number;
  readonly routes: readonly {
    readonly remote_name: string;
    readonly in_msgs: number;
    readonly out_msgs: number;
    readonly subscriptions_list?: readonly string[];
  }[];
}

describeWith("monitoring in a cluster", ["isthmus", "2.15"], () => {
  const subject = unique("seen");
  let world: World;
  let own: Member;
  let real: Member;
  beforeAll(async () => {
    world = await startRegions({ name: "M", kind: ["isthmus", "2.15", "2.15"], accounts: ["ONE"] });
    [own, real] = [world.member("M", 0), world.member("M", 1)];
    const clients = await Promise.all([0, 1, 2].map((index) => world.client("M", { index, account: "ONE" })));
    for (const client of clients) client.subscribe(subject, { queue: "q" });
    for (const client of clients) client.subscribe(subject);
    await allReach(...clients);
    // The routes of a pool are opened one after the other.
    for (const member of [own, real])
      await until(
        "the pools are complete",
        async () => ((await shown(member, "/routez")) as Routez).num_routes === 8,
      );
  });
  afterAll(() => world?.close());

  const shown = async (member: Member, path: string) => (await fetch(`${member.monitorUrl}${path}`)).json();

  test.each(["/routez", "/routez?subs=1", "/routez?subs=detail", "/varz"])("%s", async (path) => {
    const [ours, theirs] = await Promise.all([own, real].map((member) => shown(member, path)));
    expect(differences(path.split("?")[0]!, ours, theirs)).toEqual([]);
  });

  test("/routez lists the other servers, their subjects and messages", async () => {
    await eventually(async () => {
      const { num_routes, routes } = (await shown(own, "/routez?subs=1")) as Routez;
      // Three in the pool to each, and one for the system account.
      expect(num_routes).toBe(8);
      const seen = routes.filter(({ subscriptions_list = [] }) => subscriptions_list.includes(subject));
      expect(seen.map(({ remote_name }) => remote_name).sort()).toEqual(
        [1, 2].map((index) => world.member("M", index).name),
      );
      for (const { subscriptions_list = [], in_msgs, out_msgs } of seen) {
        expect(subscriptions_list.filter((listed) => listed === subject)).toHaveLength(2);
        expect(Math.min(in_msgs, out_msgs)).toBeGreaterThan(0);
      }
      const metrics = await metricsAt(own);
      expect(metrics).toContain('\nisthmus_connections{kind="route"} 8\n');
    });
  });

  test("/accstatz counts the messages of an account over routes as the nats-server does", async () => {
    interface Flows {
      readonly [way: string]: { readonly routes: { readonly msgs: number; readonly bytes: number } };
    }
    const flowsOf = async (member: Member): Promise<number[]> => {
      const { account_statz: all } = (await shown(member, "/accstatz?unused=1")) as {
        account_statz: Flows[];
      };
      const one = all.find((each) => (each as unknown as { acc: string }).acc === "ONE")!;
      return ["sent", "received"].flatMap((way) => [one[way]!.routes.msgs, one[way]!.routes.bytes]);
    };
    const clients = await Promise.all([0, 1, 2].map((index) => world.client("M", { index, account: "ONE" })));
    const counted = unique("counted");
    const heard = await Promise.all(clients.map((client) => collect(client, counted)));
    const last = await Promise.all(clients.map((client) => collect(client, `${counted}.last`)));
    await allReach(...clients);
    // Probes may still be on the routes. These messages arrive behind them.
    for (const client of clients) client.publish(`${counted}.last`);
    await until("the routes are empty", () => last.every(({ count }) => count === clients.length));
    const members = [own, real];
    const before = await Promise.all(members.map(flowsOf));
    for (let i = 0; i < 50; i++) clients[0]!.publish(counted, "0123456789");
    for (let i = 0; i < 30; i++) clients[1]!.publish(counted, "01234");
    await until("all are there", () => heard.every(({ count }) => count === 80));
    await eventually(async () => {
      const after = await Promise.all(members.map(flowsOf));
      const grown = after.map((flows, at) => flows.map((count, i) => count - before[at]![i]!));
      expect(grown).toEqual([
        [100, 1_000, 30, 150],
        [60, 300, 50, 500],
      ]);
    });
  });
});
