// How other hosts see a nats-server that has lost its tunnel. West has only that one server.

import { expect, setDefaultTimeout, test } from "bun:test";
import { announceRemoval } from "../../../src/cli/systemd/gateway-watch.ts";
import type { Superclusterz } from "../../../src/monitoring/api/shapes/superclusterz.ts";
import type { Member } from "../../lab/member.ts";
import { commandAt, superClusterAt } from "../../lab/monitoring/commands.ts";
import { metricsAt } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import type { HostTunnel } from "../../lab/topology/host-tunnel.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { eventually } from "../../lab/wait.ts";
import { whyNoTunnels } from "./checks.ts";

setDefaultTimeout(180_000);
guardProcesses();

const WAIT_MILLIS = 40_000;
const BYPASSED = 'isthmus_tunnel_bypassed{region="west",server="west-1"} 1';

async function expectState(tunnel: Member, name: string, state: string): Promise<Superclusterz> {
  const view = await superClusterAt(tunnel);
  expect(view.regions.flatMap(({ servers }) => servers)).toContainEqual(
    expect.objectContaining({ name, state }),
  );
  return view;
}

describeUnless(whyNoTunnels(), "a server without its tunnel", () => {
  test("is in bypass until the tunnel returns or an operator dismisses it, unless it was removed", async () => {
    const servers = (region: string): number => (region === "east" ? 2 : 1);
    await using cluster = await SuperCluster.up({ servers, tunnels: "beside" });
    const [east, other, west] = cluster.hosts() as [HostTunnel, HostTunnel, HostTunnel];
    const saved = () => Bun.file(`${east.written}.state/isthmus-state.json`).text();

    // Nobody asks for the status before the metric appears.
    await eventually(async () => expect(await saved()).toContain('"name":"west-1"'), WAIT_MILLIS);
    await east.tunnel.stop();
    await west.disable();
    await east.tunnel.start();
    await eventually(async () => expect(await metricsAt(east.tunnel)).toContain(BYPASSED), WAIT_MILLIS);
    await eventually(async () => {
      await expectState(other.tunnel, "west-1", "bypass");
      const { code, out } = await commandAt(other.tunnel, "status", "--all");
      expect([code, out]).toEqual([
        1,
        expect.stringMatching(/^bypass: west-1\n.*filters are off.*\n.*isthmus status on that host/m),
      ]);
    }, WAIT_MILLIS);

    await west.enable();
    await eventually(async () => expect(await metricsAt(east.tunnel)).not.toContain(BYPASSED), WAIT_MILLIS);
    await eventually(() => expectState(other.tunnel, "west-1", "tunnel"), WAIT_MILLIS);
    expect((await commandAt(other.tunnel, "dismiss", "west-1")).code).toBe(1);

    await west.disable();
    for (const { tunnel } of [east, other])
      await eventually(() => expectState(tunnel, "west-1", "bypass"), WAIT_MILLIS);
    expect((await commandAt(other.tunnel, "dismiss", "west-1")).out).toContain("dismissed west-1 of west");
    expect(await metricsAt(east.tunnel)).not.toContain(BYPASSED);

    await announceRemoval(other.tunnel.config["admin"] as string);
    await eventually(() => expectState(east.tunnel, "west-1", "no tunnel"), WAIT_MILLIS);
    await other.disable();
    const { problems } = await eventually(() => expectState(east.tunnel, "east-2", "no tunnel"), WAIT_MILLIS);
    expect(problems.map(({ kind }) => kind)).not.toContain("bypass");
    // Nothing listens there now.
    await announceRemoval(other.tunnel.config["admin"] as string);
  });
});
