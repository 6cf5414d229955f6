// Names that a nats-server accepts from its own clients, but reads otherwise on its way to other servers.

import { expect, setDefaultTimeout, test } from "bun:test";
import { describeKind, type JsonObject } from "../../../lab/member.ts";
import { freePort, loopback } from "../../../lab/ports.ts";
import { guardProcesses } from "../../../lab/process.ts";
import { connectRaw } from "../../../lab/raw/raw-client.ts";
import { RawAcceptor, wholeInterest } from "../../../lab/raw/raw-gateway.ts";
import { dialAsSpoke } from "../../../lab/raw/raw-leaf.ts";
import { describeIfInstalled, useWorld } from "../../../lab/topology/sides.ts";
import { allReach } from "../../../lab/traffic/messages.ts";
import { until } from "../../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const WAIT_MILLIS = 30_000;

for (const kind of ["2.15", "2.10"] as const) {
  describeIfInstalled(`a sidecar beside ${describeKind(kind)}`, [kind], () => {
    const world = useWorld("each");
    const sidecar = (hub: number, listen: number, region: JsonObject) =>
      world.run("sidecar", "isthmus", {
        gateway: { name: "east", listen: loopback(listen), gateways: [region] },
        leafnodes: { remotes: [{ url: `nats-leaf://${loopback(hub)}` }] },
      });

    test("keeps its connections when a client of either region uses control characters", async () => {
      const [leaf, east, west] = [freePort(), freePort(), freePort()];
      const gateways = [{ name: "east", url: `nats://${loopback(east)}` }];
      const servers = [
        await world.run("hub", kind, { leafnodes: { listen: loopback(leaf) } }),
        await world.run("west", kind, { gateway: { name: "west", listen: loopback(west), gateways } }),
      ];
      await sidecar(leaf, east, { name: "west", url: `nats://${loopback(west)}` });
      const clients = await world.clients(["hub", "west"]);
      const links = await Promise.all(
        servers.map(async ({ ports }) => (await connectRaw(ports.client)).link),
      );
      for (const link of links) link.send("SUB a.> 1\r\n");
      for (const link of links) await link.barrier();
      await allReach(...clients);
      const logs = servers.map((server) => server.logFromNow());
      for (const link of links) {
        link.send("SUB b\fc 2\r\nPUB a.x\ry z 2\r\nhi\r\n");
        await link.barrier();
        await allReach(...clients);
      }
      for (const link of links) link.close();
      expect(logs.map((log) => log()).join("")).not.toContain("connection closed");
    });

    test("gives a server that joins the cluster no interest outside the allow list", async () => {
      const [leaf, route, laterLeaf] = [freePort(), freePort(), freePort()];
      const start = (name: string, leafPort: number, cluster: JsonObject) =>
        world.run(name, kind, {
          leafnodes: { listen: loopback(leafPort), compression: "off" },
          cluster: { name: "hubs", ...cluster },
        });
      await start("hub", leaf, { listen: loopback(route) });
      const us = new RawAcceptor({ gateway: "us" });
      using open = new DisposableStack();
      open.defer(() => us.close());
      await sidecar(leaf, freePort(), { name: "us", url: `nats://${loopback(us.port)}`, allow: ["jobs.*"] });
      const interest = ["jobs.>\u00a0workers", "jobs.>\vworkers", "jobs.>\u3000workers", "jobs.last"];
      (await us.dialed(WAIT_MILLIS)).send(wholeInterest("us", "$G", interest));
      const interestAt = async (port: number): Promise<string[]> => {
        const link = await dialAsSpoke(port, { cluster: `EDGE${port}`, name: `edge${port}` });
        open.defer(() => link.close());
        const lines = () => link.frames.map(({ line }) => line).filter((line) => line.includes("jobs"));
        await until("the interest arrives", () => lines().includes("LS+ jobs.last"), WAIT_MILLIS);
        await link.barrier();
        return lines();
      };
      await interestAt(leaf);
      await start("later", laterLeaf, { listen: loopback(), routes: [`nats-route://${loopback(route)}`] });
      expect(await interestAt(laterLeaf)).toEqual(["LS+ jobs.last"]);
    });
  });
}
