// Sidecars beside nats-servers, while the packet network between their regions fails.

import { expect, test } from "bun:test";
import { during } from "../../lab/faults/faults.ts";
import { blackHole, forget, renumber } from "../../lab/faults/packet-faults.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { WanWorld, whyNoWanWorld } from "../../lab/topology/wan-world.ts";
import { eventually } from "../../lab/wait.ts";
import type { Site } from "../../lab/wan/wan.ts";

guardProcesses();
const missing = whyNoWanWorld();

/** Each ends the connections of the resumable links. The black hole outlasts their 10 s of silence. */
const FAULTS: Readonly<Record<string, (site: Site) => unknown>> = {
  "a black hole": (site) => during(blackHole(site), 13_000),
  "a firewall that forgets, and drops": (site) => forget(site, "drop"),
  "a firewall that forgets, and resets": (site) => forget(site, "reset"),
  // West dials from behind its NAT, and east finds it by its name.
  "a new address": renumber,
};

describeUnless(missing, "each message arrives once and in order, in both directions", () => {
  test.concurrent.each(Object.keys(FAULTS))(
    "after %s",
    async (name) => {
      await using regions = await WanWorld.up();
      const flows = await regions.flows({ everyMillis: 20 });
      const logs = ["east", "west"].map((region) => regions.world.member(region).logFromNow());
      await FAULTS[name]!(regions.west);
      await Promise.all(flows.map((flow) => flow.flows(10, 30_000)));
      await Promise.all(flows.map((flow) => flow.intact()));
      for (const log of logs)
        await eventually(() => expect(log()).toMatch(/Connection to gateway "\w+" resumed/));
    },
    120_000,
  );
});
