// The response to a get has the stored message in base64, so it can exceed the max_payload that allowed it.

import { expect, test } from "bun:test";
import { jetstreamManager } from "@nats-io/jetstream";
import { problemsAt } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { descriptionOf, FACING } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { until } from "../../lab/wait.ts";

guardProcesses();

describeWith("a get of 800 KB from another region", ["2.15"], () => {
  test("is listed as too large, and succeeds after the remedy", async () => {
    const layout = { ...FACING, hubs: 1, east: ["east/1"], west: ["west/1"], cabled: false } as const;
    await using world = await World.start(descriptionOf(layout));
    const east = await world.client("EAST", { account: "APP" });
    const west = await world.client("WEST", { account: "APP" });
    await (await jetstreamManager(west)).streams.add({ name: "BIG", subjects: ["big"] });
    await west.request("big", new Uint8Array(800_000), { timeout: 10_000 });
    const get = () => east.request("$JS.west.API.STREAM.MSG.GET.BIG", '{"seq":1}', { timeout: 2_000 });
    const dropped = async () => {
      await get().catch(() => {});
      return (await problemsAt(world.member("east/1"))).find(({ kind }) => kind === "message too large");
    };
    expect((await until("it is listed", dropped, 30_000))?.remedy).toContain("raise max_payload");
    await world.member("EAST").stop();
    await world.member("EAST").reconfigured((config) => ({ ...config, max_payload: 2_000_000 }));
    expect((await until("the get succeeds", get, 30_000)).data.length).toBeGreaterThan(1_048_576);
  }, 90_000);
});
