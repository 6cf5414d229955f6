// A cluster whose server meets everybody that does not belong to its routes: servers of another cluster or
// with its own name, other ports, clients, itself, and a server that stops reading. The rest of the cluster
// goes on.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { connect } from "@nats-io/transport-node";
import { freeze } from "../../lab/faults/faults.ts";
import type { JsonObject } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { ACCOUNT, startRouted } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { eventually, rejectionOf, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const OWN = 0;
const RIGHT = 1;
const FOREIGN = 2;
const NAMESAKE = 3;
/** Connections to one nats-server, with that of the system account. */
const POOL = 4;

describeWith(
  "a server with three nats-servers in its list, one of which is right",
  ["isthmus", "2.15"],
  () => {
    let world: World;
    beforeAll(async () => {
      const cluster = (at: number): JsonObject => {
        if (at === OWN) return { ping_interval: "300ms", ping_max: 2 };
        return at === FOREIGN ? { name: "other" } : {};
      };
      const top = (at: number): JsonObject => (at === NAMESAKE ? { server_name: "M1" } : {});
      const seeds = (at: number): readonly number[] => (at === OWN ? [OWN, RIGHT, FOREIGN, NAMESAKE] : [OWN]);
      world = await startRouted({
        name: "M",
        kind: ["isthmus", "2.15", "2.15", "2.15"],
        cluster,
        top,
        seeds,
      });
    });
    afterEach(() => world?.closeClients());
    afterAll(() => world?.close());

    const rightOnesReach = async (): Promise<void> =>
      allReach(
        ...(await Promise.all([OWN, RIGHT].map((index) => world.client("M", { index, account: ACCOUNT })))),
      );
    const routez = async () => {
      return await monitor<{
        routes: { remote_name: string }[];
        remotes: { url: string; state: string }[];
      }>(world.member("M", OWN), "routez");
    };

    test("another cluster and a second server with its name are refused, with advice", async () => {
      await rightOnesReach();
      for (const advice of [
        "set the same cluster.name on both servers",
        "give each server its own server_name",
      ])
        await eventually(() => expect(world.member("M", OWN).log).toContain(advice));
      const names = await eventually(async () => {
        const { routes } = await routez();
        expect(routes.length).toBeGreaterThanOrEqual(POOL);
        return routes.map(({ remote_name }) => remote_name);
      });
      expect(names).toEqual(Array(POOL).fill("M2"));
    });

    test("a server does not open a route to itself", async () => {
      const own = `127.0.0.1:${world.wiring.site("M").ports[OWN]!.route}`;
      await eventually(async () =>
        expect((await routez()).remotes).toContainEqual(
          expect.objectContaining({ url: own, state: "itself" }),
        ),
      );
    });

    test("a server reports a client port in its list of routes, and refuses clients on its route port", async () => {
      const url = `nats-route://127.0.0.1:${world.member("M", RIGHT).ports.client}`;
      await world.member("M", OWN).reload((config) => {
        const cluster = config["cluster"] as JsonObject;
        return { ...config, cluster: { ...cluster, routes: [...(cluster["routes"] as string[]), url] } };
      });
      const advice = "is not a route port: use the other server's cluster.port";
      await eventually(() => expect(world.member("M", OWN).log).toContain(advice));
      const servers = `127.0.0.1:${world.wiring.site("M").ports[OWN]!.route}`;
      await rejectionOf(connect({ servers, maxReconnectAttempts: 0, timeout: 5_000 }));
      await eventually(() =>
        expect(world.member("M", OWN).log).toContain("attempted to connect to route port"),
      );
      await rightOnesReach();
    });

    test("a server that dials the client port as a route gives up, and does not affect other connections", async () => {
      const address = `127.0.0.1:${world.member("M", OWN).ports.client}`;
      await world.member("M", FOREIGN).reload((config) => {
        const routes = [`nats-route://${address}`];
        return { ...config, cluster: { ...(config["cluster"] as JsonObject), routes } };
      });
      const closed = new RegExp(`${address} - rid:.* closed`);
      await eventually(() => expect(world.member("M", FOREIGN).log).toMatch(closed));
      await rightOnesReach();
    });

    test("a server that goes silent is disconnected, and reconnects later", async () => {
      await until("the pool is complete", async () => (await routez()).routes.length >= POOL);
      const log = world.member("M", OWN).logFromNow();
      const thaw = freeze(world.member("M", RIGHT));
      await eventually(async () => {
        expect(log().split("closed: Stale Connection").length).toBeGreaterThan(POOL);
        expect((await routez()).routes).toEqual([]);
      });
      thaw();
      await rightOnesReach();
    });
  },
);
