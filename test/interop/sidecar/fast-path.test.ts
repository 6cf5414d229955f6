// Monitoring shows how many messages take the fast path, and one key turns it off.

import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { guardProcesses } from "../../lab/process.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { collect, publishNumbers, reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const COUNT = 2_000;

describeWith("two sidecars, one of them with fast_path: false", ["isthmus", "2.15"], () => {
  let world: World | undefined;
  afterEach(() => world?.close());

  async function countsAt(name: string) {
    const { monitorUrl } = world!.member(name);
    const varz = (await (await fetch(`${monitorUrl}/varz`)).json()) as { in_fast_path_msgs: number };
    const metrics = await (await fetch(`${monitorUrl}/metrics`)).text();
    const routed = (path: string) =>
      Number(new RegExp(`^isthmus_routed_messages_total.*path="${path}".* (\\d+)$`, "m").exec(metrics)![1]);
    expect(routed("fast")).toBe(varz.in_fast_path_msgs);
    return { fast: routed("fast"), slow: routed("slow") };
  }

  test("count the events behind a prefixed request by their path", async () => {
    world = await World.up({
      clusters: [
        ...["EAST", "WEST"].map((name) => ({ name, kind: "2.15" as const })),
        { name: "east", kind: "isthmus", gateways: ["west"], top: { fast_path: false } },
        { name: "west", kind: "isthmus", gateways: ["east"] },
      ],
      links: ["east", "west"].map((from) => ({ from, to: from.toUpperCase() })),
    });
    const [east, west] = [await world.client("EAST"), await world.client("WEST")];
    west.subscribe("service", { callback: (_, request) => void request.respond() });
    const events = await collect(east, "events");
    await Promise.all([reaches(east, west), reaches(west, east)]);
    await east.request("service", "", { timeout: 10_000 });
    await publishNumbers(west, "events", COUNT);
    await reaches(west, east);
    expect(events.messages).toHaveLength(COUNT);
    // A late probe can be counted between the requests for /varz and /metrics.
    const off = await eventually(() => countsAt("east"));
    const on = await eventually(() => countsAt("west"));
    expect([off.fast, off.slow > COUNT, on.fast > 0.9 * COUNT, on.slow > 0]).toEqual([0, true, true, true]);
  });
});
