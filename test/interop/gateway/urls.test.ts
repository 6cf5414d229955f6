// Regions pass the URLs of other regions on. A URL that no configuration lists any more must not live on in
// that gossip.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import type { JsonObject, Member } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { allReach } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

describeWith("a gateway URL that was listed for a while", ["isthmus", "2.15"], () => {
  let world: World;
  afterEach(() => world?.close());

  test("does not come back from a nats-server that has learned it", async () => {
    const kinds = { A: "isthmus", B: "2.15", C: "2.15" } as const;
    world = await startRegions(...Object.entries(kinds).map(([name, kind]) => ({ name, kind })));
    const [a, b, c] = [world.member("A"), world.member("B"), world.member("C")];
    const [right, wrong] = [`127.0.0.1:${b.ports.gateway}`, `127.0.0.1:${freePort()}`];
    const list = (...urls: string[]) =>
      a.reload((settings) => {
        const gateway = settings["gateway"] as { gateways: JsonObject[] };
        const entry = { name: "B", urls: urls.map((url) => `nats://${url}`) };
        return { ...settings, gateway: { ...gateway, gateways: gateway.gateways.with(0, entry) } };
      });
    const restart = async (): Promise<void> => {
      await a.kill();
      await a.start();
      await world.meshed();
      await allReach(await world.client("A"), await world.client("C"));
    };
    const urlsAt = async ({ monitorUrl }: Member): Promise<string[]> => {
      const response = await fetch(`${monitorUrl}/varz`);
      const { gateway } = (await response.json()) as {
        gateway: { gateways: { name: string; urls: string[] }[] };
      };
      return gateway.gateways.find(({ name }) => name === "B")!.urls;
    };
    await world.meshed();
    await list(right, wrong);
    await restart();
    await eventually(async () => expect(await urlsAt(c)).toContain(wrong));
    await list(right);
    await restart();
    expect(await urlsAt(a)).toEqual([right]);
  });
});
