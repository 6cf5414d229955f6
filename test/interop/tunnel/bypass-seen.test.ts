// How other hosts see a nats-server that has lost its tunnel. West has only that one server.

import { expect, setDefaultTimeout, test } from "bun:test";
import { announceRemoval } from "../../../src/cli/systemd/gateway-watch.ts";
import type { Superclusterz } from "../../../src/monitoring/api/shapes/superclusterz.ts";
import type { Member } from "../../lab/member.ts";
import { commandAt, untilSuperCluster } from "../../lab/monitoring/commands.ts";
import { metricsAt } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import type { HostTunnel } from "../../lab/topology/host-tunnel.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { until } from "../../lab/wait.ts";
import { whyNoTunnels } from "./checks.ts";

setDefaultTimeout(180_000);
guardProcesses();

const WAIT_MILLIS = 40_000;

function untilState(tunnel: Member, name: string, state: string): Promise<Superclusterz> {
  return untilSuperCluster(tunnel, `${name} has the state ${state}`, ({ regions }) =>
    regions.some(({ servers }) => servers.some((each) => each.name === name && each.state === state)),
  );
}

async function exportsBypass(tunnel: Member): Promise<boolean> {
  return (await metricsAt(tunnel)).includes('isthmus_tunnel_bypassed{region="west",server="west-1"} 1');
}

describeUnless(whyNoTunnels(), "a server without its tunnel", () => {
  test("is in bypass until the tunnel returns or an operator dismisses it, unless it was removed", async () => {
    const servers = (region: string): number => (region === "east" ? 2 : 1);
    await using cluster = await SuperCluster.up({ servers, tunnels: "beside" });
    const [east, other, west] = cluster.hosts() as [HostTunnel, HostTunnel, HostTunnel];
    const saved = () => Bun.file(`${east.written}.state/isthmus-state.json`).text();

    // Nobody asks for the status before the metric appears.
    await until(
      "east remembers west-1",
      async () => (await saved()).includes('"name":"west-1"'),
      WAIT_MILLIS,
    );
    await east.tunnel.stop();
    await west.disable();
    await east.tunnel.start();
    await until("the metric shows the bypass", () => exportsBypass(east.tunnel), WAIT_MILLIS);
    await untilState(other.tunnel, "west-1", "bypass");
    const { code, out } = await commandAt(other.tunnel, "status", "--all");
    expect([code, out]).toEqual([
      1,
      expect.stringMatching(/^bypass: west-1\n.*filters are off.*\n.*isthmus status on that host/m),
    ]);

    await west.enable();
    await until("the metric ends", async () => !(await exportsBypass(east.tunnel)), WAIT_MILLIS);
    await untilState(other.tunnel, "west-1", "tunnel");
    expect((await commandAt(other.tunnel, "dismiss", "west-1")).code).toBe(1);

    await west.disable();
    await untilState(east.tunnel, "west-1", "bypass");
    await untilState(other.tunnel, "west-1", "bypass");
    expect((await commandAt(other.tunnel, "dismiss", "west-1")).out).toContain("dismissed west-1 of west");
    expect(await exportsBypass(east.tunnel)).toBe(false);

    await announceRemoval(other.tunnel.config["admin"] as string);
    await untilState(east.tunnel, "west-1", "no tunnel");
    await other.disable();
    const { problems } = await untilState(east.tunnel, "east-2", "no tunnel");
    expect(problems.map(({ kind }) => kind)).not.toContain("bypass");
    // Nothing listens there now.
    await announceRemoval(other.tunnel.config["admin"] as string);
  });
});
