// A fault of each hop between real nats-servers, as the tunnel of east-1 names it. `bun run lab delivery` has
// more of them, with their times.

import { expect, setDefaultTimeout, test } from "bun:test";
import { during, freeze } from "../../lab/faults/faults.ts";
import { blackHole, narrowPorts } from "../../lab/faults/packet-faults.ts";
import type { Ports } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { Estate } from "../../lab/scenarios/delivery/estate.ts";
import { describeUnless } from "../../lab/skip.ts";
import { whyNoWan } from "../../lab/wan/wan.ts";
import { whyNoTunnels } from "./checks.ts";

setDefaultTimeout(180_000);
guardProcesses();

/** Waits until messages are stopped at this hop, and a critical problem says so. */
function stoppedAt(estate: Estate, hop: "local server" | "WAN" | "far tunnel" | "far server", kind: string) {
  return estate.untilShown({ state: "stopped", hop }, { hop, kind, critical: true });
}

describeUnless(whyNoTunnels() ?? whyNoWan(), "the hop at fault", () => {
  test.concurrent("a cut WAN, a frozen local server, and a local tunnel that was frozen", async () => {
    await using estate = await Estate.up();
    expect((await estate.view()).delivery).toMatchObject({ to: "west", to_server: "west-1" });
    estate.publish("far", 10_000);
    await during(blackHole(estate.sites.west), stoppedAt(estate, "WAN", "no progress"));
    await during(freeze(estate.near.server), stoppedAt(estate, "local server", "server not responding"));
    await during(freeze(estate.near.tunnel), 5_500);
    await estate.untilShown({ hop: "local tunnel" }, { hop: "local tunnel", kind: "tunnel was frozen" });
  });

  test.concurrent("a frozen far server, and a frozen far tunnel", async () => {
    await using estate = await Estate.up();
    const far = await estate.far();
    estate.publish("far", 10_000);
    await during(freeze(far.server), stoppedAt(estate, "far server", "server not responding"));
    await estate.untilCalm();
    await during(freeze(far.tunnel), stoppedAt(estate, "far tunnel", "tunnel not responding"));
  });

  test.concurrent("routes that pass no packet, before the nats-server closes them", async () => {
    await using estate = await Estate.up({ servers: (region) => (region === "east" ? 2 : 1) });
    const ports = estate.cluster.servers("east").map(({ ports }) => (ports as Ports).route);
    estate.publish("near", 100_000);
    const shown = estate.untilShown({}, { hop: "routes", kind: "route stalled", about: "127.0.0.1" });
    await during(narrowPorts(estate.sites.east, ports, 0), shown);
    expect(estate.near.server.log).not.toContain("Stale");
  });
});
