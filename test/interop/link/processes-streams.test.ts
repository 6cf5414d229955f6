// The link to several processes behind one port breaks and comes back. The next connection may reach any of
// them, and only one has the stream.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { losesNothing } from "../../lab/faults/cut-link.ts";
import { monitor } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { LeafWorld } from "../../lab/topology/leaf-world.ts";
import { SuperCluster } from "../../lab/topology/peers.ts";
import type { ServerWorld } from "../../lab/topology/world.ts";

setDefaultTimeout(60_000);
guardProcesses();

const link = { resume: true };
const top = { processes: 3, http: "127.0.0.1:-1" };
/** In one of nine cases, both times the first connection finds the right process. */
const CUTS = 2;

let world: ServerWorld | undefined;
afterEach(async () => {
  await world?.close();
  world = undefined;
});

interface Remote {
  readonly resumptions: number;
}

test("a region loses no messages", async () => {
  world = await SuperCluster.start(
    { name: "EAST", kind: "isthmus", tapped: true, gateway: { link }, top },
    { name: "WEST", kind: "isthmus", tapped: true, gateway: { link } },
  );
  const [east, west] = [await world.client("EAST"), await world.client("WEST")];
  for (let cuts = 0; cuts < CUTS; cuts++)
    await losesNothing([east, west], [world.tap("EAST"), world.tap("WEST")]);
  const { outbound_gateways: remotes } = await monitor<{ outbound_gateways: Record<string, Remote> }>(
    world.member("WEST"),
    "gatewayz",
  );
  expect(remotes["EAST"]).toMatchObject({ resumptions: CUTS });
});

test("a leaf node loses no messages", async () => {
  world = await LeafWorld.start({
    clusters: [
      { name: "HUB", kind: "isthmus", tapped: true, leafnodes: { link }, top },
      { name: "EDGE", kind: "isthmus", leafnodes: { link } },
    ],
    links: [{ from: "EDGE", to: "HUB" }],
  });
  const [hub, edge] = [await world.client("HUB"), await world.client("EDGE")];
  for (let cuts = 0; cuts < CUTS; cuts++) await losesNothing([hub, edge], [world.tap("HUB")]);
  const { remotes } = await monitor<{ remotes: Remote[] }>(world.member("EDGE"), "leafz");
  expect(remotes).toMatchObject([{ resumptions: CUTS }]);
});
