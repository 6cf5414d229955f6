// Tunnels while the packet network between their regions fails.

import { expect, test } from "bun:test";
import { during } from "../../lab/faults/faults.ts";
import { blackHole, forget, renumber } from "../../lab/faults/packet-faults.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { whyNoWanWorld } from "../../lab/topology/wan-world.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { eventually } from "../../lab/wait.ts";
import { type Site, Wan } from "../../lab/wan/wan.ts";
import { connectionIds, whyNoTunnels } from "./checks.ts";

guardProcesses();

/** Each ends the sockets of the resumable links. The black hole outlasts their 10 s of silence. */
const FAULTS: Readonly<Record<string, (site: Site) => unknown>> = {
  "a reset": (site) => forget(site, "reset"),
  "a black hole": (site) => during(blackHole(site), 12_000),
  "a new address": renumber,
};

describeUnless(whyNoWanWorld() ?? whyNoTunnels(), "no message is lost and no gateway closed", () => {
  test.concurrent.each(Object.keys(FAULTS))(
    "by %s",
    async (name) => {
      const wan = await Wan.open(40, "east", "west");
      try {
        await using cluster = await SuperCluster.up({ sites: wan.sites, isSecure: true });
        const [east, west] = [await cluster.client("east"), await cluster.client("west")];
        const options = { everyMillis: 20 };
        const flows = [
          await Flow.established(east, west, options),
          await Flow.established(west, east, options),
        ];
        const ids = await connectionIds(cluster.servers());
        const logs = cluster.tunnels().map((tunnel) => tunnel.logFromNow());
        await FAULTS[name]!(wan.sites.west);
        await Promise.all(flows.map((flow) => flow.flows(10, 30_000)));
        await Promise.all(flows.map((flow) => flow.intact()));
        expect(await connectionIds(cluster.servers())).toEqual(ids);
        for (const log of logs) {
          await eventually(() => expect(log()).toMatch(/Connection to gateway "\w+" resumed/));
          // Abandoned dials are no errors. A handshake that was under way when the fault began does time out.
          expect(log()).not.toMatch(/TLS gateway handshake error: (?!i\/o timeout)/);
        }
      } finally {
        await wan.close();
      }
    },
    120_000,
  );
});
