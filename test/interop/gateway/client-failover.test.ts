// A region fails. Its clients also know the other region, connect there, and continue to publish and
// subscribe.

import { afterEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import { guardProcesses } from "../../lab/process.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { againstPeers, DIRECTIONS } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { collect, reaches, unique } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

againstPeers(
  (peer) => {
    let world: World | undefined;
    afterEach(async () => {
      await world?.close();
      world = undefined;
    });

    const start = async () => {
      world = await meshRegions(
        { name: "ISTHMUS", kind: "isthmus" },
        { name: "PEER", kind: peer.kind, servers: peer.servers },
      );
      return world;
    };

    describe.each([...DIRECTIONS])("%s stops and its clients reconnect to %s", (lost, other) => {
      test("subscribers and publishers continue, also after the region returns", async () => {
        const regions = await start();
        const roaming = await roamer(regions, lost, other);
        const settled = await regions.client(other);
        const [down, up] = [unique("down"), unique("up")];
        const received = await collect(roaming, down);
        const sent = await collect(settled, up);
        roaming.subscribe(`${down}.svc`, { callback: (_, message) => void message.respond("roaming") });
        await reaches(settled, roaming);
        await reaches(roaming, settled);
        settled.publish(down, "before");
        roaming.publish(up, "before");
        await received.has(1);
        await sent.has(1);

        for (const member of regions.members(lost)) await member.kill();
        await until("the client is in the other region", () => {
          const port = Number(roaming.getServer().split(":").at(-1));
          return regions.members(other).some((member) => member.ports.client === port);
        });
        await roaming.flush();
        await reaches(settled, roaming);
        settled.publish(down, "after");
        roaming.publish(up, "after");
        await received.has(2);
        await sent.has(2);
        expect((await settled.request(`${down}.svc`, "", { timeout: 3_000 })).string()).toBe("roaming");

        for (const member of regions.members(lost)) await member.start();
        await regions.meshed();
        const native = await regions.client(lost);
        await reaches(native, roaming);
        native.publish(down, "home again");
        await received.has(3);
        expect(received.texts).toEqual(["before", "after", "home again"]);
        expect(sent.texts).toEqual(["before", "after"]);
      });
    });
  },
  (peer) => peer.kind === "2.15" || peer.kind === "2.8" || peer.kind === "isthmus",
);

/** A client that prefers one region and knows the servers of both. */
function roamer(regions: World, home: string, other: string): Promise<NatsConnection> {
  const servers = [...regions.members(home), ...regions.members(other)];
  return regions.client(home, {
    more: { servers: servers.map(({ ports }) => `127.0.0.1:${ports.client}`), noRandomize: true },
  });
}
