// The checklist's restart of two boxes, when one of them comes back with a fault.

import { expect, setDefaultTimeout, test } from "bun:test";
import { Authority } from "../../lab/certificates.ts";
import { cut } from "../../lab/faults/faults.ts";
import type { Member } from "../../lab/member.ts";
import { commandAt } from "../../lab/monitoring/commands.ts";
import { guardProcesses } from "../../lab/process.ts";
import { ownerOfPort } from "../../lab/sockets.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { socketOf } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

async function said(box: Member, ...words: string[]): Promise<string> {
  const { code, out, err } = await commandAt(box, ...words);
  return `${code} ${out}${err}`;
}

const readinessIs = (box: Member, text: RegExp) =>
  eventually(async () => expect(await said(box, "healthcheck", "--ready", "--timeout", "0.5")).toMatch(text));

describeWith("a box that restarts", ["isthmus", "2.15"], () => {
  test("is not ready while it is cut off or its certificate has expired, and the other box stays", async () => {
    await using world = await meshRegions(
      {
        name: "east",
        kind: "isthmus",
        servers: 2,
        cabled: true,
        top: (at) => ({ admin: socketOf(`e${at}`) }),
      },
      { name: "west", kind: "2.15", cabled: true },
    );
    const [one, two] = world.members("east") as [Member, Member];
    await eventually(async () => expect(await said(one, "drain")).toMatch(/^0 entering/));
    await eventually(() => expect(one.running).toBe(false));

    const [east, west] = [world.cables("east"), world.cables("west")];
    const repairRoute = cut("sever", [[east.routes[0]!], [east.routes[1]!]]);
    const tap = west.gateways[0]!;
    tap.dialerAt = (port) => ownerOfPort(world.members(), port, tap.port)?.name ?? "";
    const repairWest = cut("sever", [[tap, one.name]]);
    await one.start();
    await readinessIs(one, /^1 .*no other server confirms an outage: route .*, region west/);
    expect(await said(two, "drain")).toMatch(/^1 .*no other server could take over: .* no route/);

    repairRoute();
    await readinessIs(one, /^1 .*missing connections that "east2" has: region west/);
    expect(await said(two, "drain")).toMatch(/^1 .*"east1" does not reach region west/);
    await allReach(await world.client("east", { index: 1 }), await world.client("west"));

    repairWest();
    await readinessIs(one, /^0 ok/);
    await world.closeClients();
    expect(await said(two, "drain")).toMatch(/^0 entering/);
    await eventually(() => expect(two.running).toBe(false));
    await allReach(await world.client("east"), await world.client("west"));

    const tls = new Authority(world.dir, "clients").tls("east2", { days: 0 });
    await two.reconfigured((config) => ({ ...config, tls }));
    await readinessIs(two, /^1 .*the client certificate has expired/);
  });
});
