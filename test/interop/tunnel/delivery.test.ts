// A fault of each hop between real nats-servers, as the tunnel of east-1 names it. `lab delivery --hops` has
// more of them, with their times.

import { expect, setDefaultTimeout, test } from "bun:test";
import type { Delivery } from "../../../src/monitoring/api/shapes/delivery.ts";
import type { RegionProblem } from "../../../src/monitoring/api/shapes/statusz.ts";
import { during, freeze } from "../../lab/faults/faults.ts";
import { blackHole } from "../../lab/faults/packet-faults.ts";
import { guardProcesses } from "../../lab/process.ts";
import { DeliveryScenario } from "../../lab/scenarios/delivery/scenario.ts";
import { describeUnless } from "../../lab/skip.ts";
import { eventually } from "../../lab/wait.ts";
import { whyNoWan } from "../../lab/wan/wan.ts";
import { whyNoTunnels } from "./checks.ts";

setDefaultTimeout(180_000);
guardProcesses();

/** Waits until the delivery has these fields, and so has one of the tunnel's problems. */
function shown(scenario: DeliveryScenario, delivery: Partial<Delivery>, problem: Partial<RegionProblem>) {
  const problems = expect.arrayContaining([expect.objectContaining(problem)]);
  return eventually(async () => expect(await scenario.view()).toMatchObject({ delivery, problems }), 40_000);
}

/** Waits until messages are stopped at this hop, and a critical problem says so. */
function stoppedAt(
  scenario: DeliveryScenario,
  hop: "local server" | "WAN" | "remote tunnel" | "remote server",
  kind: string,
) {
  return shown(scenario, { state: "stopped", hop }, { hop, kind, critical: true });
}

describeUnless(whyNoTunnels() ?? whyNoWan(), "the hop at fault", () => {
  test.concurrent("a WAN outage, a frozen local server, and a local tunnel that was frozen", async () => {
    await using scenario = await DeliveryScenario.up();
    expect((await scenario.view()).delivery).toMatchObject({ to: "west", to_server: "west-1" });
    scenario.publish(10_000);
    await during(blackHole(scenario.sites.west), stoppedAt(scenario, "WAN", "no progress"));
    await during(freeze(scenario.near.server), stoppedAt(scenario, "local server", "server not responding"));
    await during(freeze(scenario.near.tunnel), 5_500);
    await shown(scenario, { hop: "local tunnel" }, { hop: "local tunnel", kind: "tunnel was frozen" });
  });

  test.concurrent("a frozen remote server, and a frozen remote tunnel", async () => {
    await using scenario = await DeliveryScenario.up();
    const far = await scenario.far();
    scenario.publish(10_000);
    await during(freeze(far.server), stoppedAt(scenario, "remote server", "server not responding"));
    await scenario.untilCalm();
    await during(freeze(far.tunnel), stoppedAt(scenario, "remote tunnel", "tunnel not responding"));
  });
});
