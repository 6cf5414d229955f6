// A hub that dials its spokes, with `hub: true`, isolates them like the spokes that it accepts.

import { expect, setDefaultTimeout, test } from "bun:test";
import { describeKind } from "../../lab/member.ts";
import { loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { allReach, collect, reaches } from "../../lab/traffic/messages.ts";

setDefaultTimeout(60_000);
guardProcesses();

for (const kind of ["2.15", "isthmus"] as const) {
  describeWith(`${describeKind(kind)} as a hub that dials its spokes`, [kind, "2.15"], () => {
    const world = useWorld("each");

    test("isolates the spokes from each other with isolate_leafnode_interest", async () => {
      const addresses = [loopback(), loopback()];
      for (const [at, listen] of addresses.entries())
        await world.run(`spoke-${at}`, "2.15", { leafnodes: { listen } });
      const remotes = addresses.map((address) => ({ url: `nats://${address}`, hub: true }));
      await world.run("hub", kind, { leafnodes: { isolate_leafnode_interest: true, remotes } });
      const [hub, one, two] = await world.clients(["hub", "spoke-0", "spoke-1"]);
      const [atHub, atTwo] = [await collect(hub!, "news"), await collect(two!, "news")];
      for (const spoke of [two!, one!]) await allReach(hub!, spoke);
      one!.publish("news");
      await atHub.has(1);
      await reaches(hub!, two!);
      expect(atTwo.count).toBe(0);
    });
  });
}
