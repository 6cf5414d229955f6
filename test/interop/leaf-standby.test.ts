// Two Isthmus servers beside one cluster, both connected to the same region. One is active and the other its
// standby, which takes over whatever happens to the active one. No message arrives twice.

import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { LOST_MAX, Pair, type Step } from "../../examples/pair/pair.ts";
import { CUTS, STEPS } from "../../examples/pair/steps.ts";
import { hash6 } from "../../src/lib/digest.ts";
import { markSubject } from "../../src/region/mark.ts";
import { monitor } from "../support/gatewayz.ts";
import { type LeafClusterSpec, LeafWorld } from "../support/leaf-world.ts";
import { describeKind, type JsonObject, type Kind } from "../support/member.ts";
import { reaches } from "../support/messages.ts";
import { guardProcesses } from "../support/process.ts";
import { describeWith } from "../support/sides.ts";
import { SteadyTraffic } from "../support/steady-traffic.ts";
import { until } from "../support/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

/** Older releases get the steps in which their protocol matters. */
const stepsFor = (kind: Kind): readonly Step[] =>
  kind === "2.15" ? [...STEPS, ...CUTS] : STEPS.filter(({ name }) => !/yields|upgraded/.test(name));

describe.each<Kind>(["2.15", "2.10", "2.9"])("%s", (kind) => {
  describeWith(`a pair beside a cluster of ${describeKind(kind)}`, ["isthmus", "2.15", kind], () => {
    let pair: Pair;
    beforeAll(async () => {
      pair = await Pair.start(kind);
    });
    afterAll(() => pair?.close());

    test("a client of the cluster cannot make the active server disconnect", async () => {
      const { world, active } = pair;
      const client = await world.client("CLUSTER");
      const { server_id: hub = "" } = client.info ?? {};
      for (const region of ["REGION", active.name]) {
        client.subscribe(`$LDS.ISTHMUS.${hash6(region)}.${Buffer.from("A").toString("base64url")}`);
      }
      for (const id of ["REGION", active.name, hub])
        client.subscribe(
          markSubject(
            { name: id, cluster: `${id}(A)`, hub, term: 9, regions: [], nonce: "A", answers: "" },
            "",
          ),
        );
      await client.flush();
      // Interest takes the same path as the loop detection subjects and arrives after them.
      await reaches(client, await world.client("REGION"));
      expect((await pair.remoteOf(active)).state).toBe("connected");
      await world.closeClients();
    });

    test.each(stepsFor(kind))("$name: nothing arrives twice", async (step) => {
      for (const { doubled, lost } of await pair.run(step)) {
        // The two parts of a cluster get everything until they have noticed each other again.
        if (step.cutsCluster !== true) expect(doubled).toBe(0);
        if (step.isLossless) expect(lost).toBeLessThanOrEqual(LOST_MAX);
      }
      if (!pair.standby.running) {
        // What the alert IsthmusStandbyMissing asks for.
        const metrics = await (await fetch(`${pair.active.monitorUrl}/metrics?only=isthmus`)).text();
        expect(metrics).toMatch(/^isthmus_leaf_remote_standbys\{.*\} 0$/m);
        expect(metrics).toMatch(/^isthmus_leaf_remote_up\{.*\} 1$/m);
        expect(metrics).toMatch(/^isthmus_leaf_remote_active_changes_total\{.*\} [1-9]\d*$/m);
        return;
      }
      const { reason, last_error } = await pair.remoteOf(pair.standby);
      expect(reason).toBe("Region Already Joined");
      expect(last_error).toContain(`"${pair.active.name}" joins this cluster`);
      const { standby_of } = await monitor<{ standby_of: string }>(pair.standby, "explainz?subject=a");
      expect(standby_of).toBe(pair.active.name);
      expect(pair.active.log).not.toContain("Loop");
    });
  });
});

describeWith(
  "two Isthmus servers beside one cluster, connected to different regions",
  ["isthmus", "2.15"],
  () => {
    let world: LeafWorld;
    beforeAll(async () => {
      world = await LeafWorld.up({
        clusters: [
          { name: "CLUSTER", kind: "2.15" },
          ...["1", "2"].flatMap((n): LeafClusterSpec[] => [
            { name: `REGION-${n}`, kind: "2.15", gateways: [`isthmus-${n}`] },
            { name: `isthmus-${n}`, kind: "isthmus", gateways: [`REGION-${n}`] },
          ]),
        ],
        links: ["isthmus-1", "isthmus-2"].map((from) => ({ from, to: "CLUSTER" })),
      });
    });
    afterAll(() => world?.close());

    test("are both active, and each message arrives once", async () => {
      const cluster = await world.client("CLUSTER");
      for (const region of ["REGION-1", "REGION-2"]) {
        const there = await world.client(region);
        const traffic = [new SteadyTraffic(cluster, there), new SteadyTraffic(there, cluster)];
        await until("messages cross", () => traffic.every(({ count }) => count >= 50));
        for (const { lost, doubled } of await Promise.all(traffic.map((each) => each.stop()))) {
          expect([lost, doubled]).toEqual([0, 0]);
        }
      }
    });
  },
);

describeWith("two Isthmus servers beside one cluster with the same gateway.name", ["isthmus", "2.15"], () => {
  const NAMES = ["isthmus-1", "isthmus-2"] as const;
  let world: LeafWorld;
  beforeAll(async () => {
    world = await LeafWorld.start({
      clusters: [
        { name: "CLUSTER", kind: "2.15" },
        { name: "REGION", kind: "2.15", gateways: [NAMES[0]] },
        ...NAMES.map((name): LeafClusterSpec => ({ name, kind: "isthmus", gateways: ["REGION"] })),
      ],
      links: NAMES.map((from) => ({ from, to: "CLUSTER" })),
    });
    const copy = world.member(NAMES[1]);
    await copy.stop();
    await copy.reconfigured((config) => {
      return { ...config, gateway: { ...(config["gateway"] as JsonObject), name: NAMES[0] } };
    });
  });
  afterAll(() => world?.close());

  test("are active and standby, the log has a warning, and each message arrives once", async () => {
    const warning = `Two servers beside one cluster have the gateway.name "${NAMES[0]}": give each its own`;
    await until("the standby warns", () => NAMES.some((name) => world.member(name).log.includes(warning)));
    const [home, region] = [await world.client("CLUSTER"), await world.client("REGION")];
    const traffic = [new SteadyTraffic(home, region), new SteadyTraffic(region, home)];
    await until("messages cross", () => traffic.every(({ count }) => count >= 100));
    for (const { doubled } of await Promise.all(traffic.map((each) => each.stop()))) expect(doubled).toBe(0);
  });
});
