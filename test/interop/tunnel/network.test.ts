// Tunnels on a packet network whose default is CUBIC.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { forget, portsOf, silence } from "../../lab/faults/packet-faults.ts";
import { whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { inbound } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import type { Sites } from "../../lab/topology/wan-world.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { collect, reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";
import { Wan, whyNoWan } from "../../lab/wan/wan.ts";
import { connectionIds } from "./checks.ts";

setDefaultTimeout(90_000);
guardProcesses();

const missing = whyAbsent("2.15") ?? whyNoIsthmus() ?? whyNoCertificates() ?? whyNoWan();

describeUnless(missing, "tunnels on a packet network", () => {
  const stack = new AsyncDisposableStack();
  let cluster: SuperCluster;
  let sites: Sites;
  beforeAll(async () => {
    ({ sites } = stack.use(await Wan.open(20, "east", "west")));
    const tunnels = (region: string): number => (region === "west" ? 2 : 1);
    cluster = stack.use(await SuperCluster.up({ sites, tunnels, isSecure: true }));
  });
  afterAll(() => stack.disposeAsync());

  test("keep the system's congestion control", () => {
    const sockets = sites.east.run("ss", "-tin", "dst", sites.west.listenHost);
    expect(new Set(sockets.match(/\w+(?= wscale)/g))).toEqual(new Set(["cubic"]));
    expect(cluster.tunnels("east")[0]!.log).not.toContain("BBR");
  });

  test("continue a connection at another tunnel when the remote one's host falls silent", async () => {
    const [east, west] = [await cluster.client("east"), await cluster.client("west")];
    const flow = await Flow.established(east, west);
    await collect(west, "bulk");
    await reaches(east, west);
    const ids = await connectionIds(cluster.servers("east"));
    const [used] = await inbound(cluster.servers("west")[0]!, "east");
    const victim = cluster
      .tunnels("west")
      .find(({ process }) => portsOf(sites.west, process.pid).includes(used!.port))!;
    const repair = silence(sites.west, victim);
    stack.defer(() => void repair());
    // This is more than a send buffer holds, so a gateway would close the connection at its write deadline.
    for (let i = 0; i < 50; i++) east.publish("bulk", new Uint8Array(100_000));
    await eventually(
      () => expect(cluster.tunnels("east")[0]!.log).toMatch(/failed over to .* does not answer, but/),
      60_000,
    );
    await flow.flows(10, 30_000);
    expect(await flow.stop()).toMatchObject({ duplicated: 0, reordered: 0 });
    expect(await connectionIds(cluster.servers("east"))).toEqual(ids);
  });

  test("replace their socket to a server without a tunnel when a firewall forgets it", async () => {
    await using wan = await Wan.open(20, "east", "west");
    const tunnels = (region: string): number => (region === "west" ? 0 : 1);
    await using plain = await SuperCluster.up({ sites: wan.sites, tunnels, isSecure: true });
    const [east, west] = [await plain.client("east"), await plain.client("west")];
    const flow = await Flow.established(east, west);
    await collect(west, "bulk");
    await reaches(east, west);
    forget(wan.sites.west, "drop");
    for (let i = 0; i < 50; i++) east.publish("bulk", new Uint8Array(100_000));
    await eventually(() => expect(plain.tunnels("east")[0]!.log).toContain("old socket is stuck"), 60_000);
    await flow.flows(10, 30_000);
    expect(await flow.stop()).toMatchObject({ duplicated: 0, reordered: 0 });
  });
});
