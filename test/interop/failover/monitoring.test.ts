// What a person sees of two regions with two servers each, while first a standby and then its whole region
// fails: endpoints, metrics, alerts, commands and the log.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { Gatewayz } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import type { Statusz } from "../../../src/monitoring/api/shapes/statusz.ts";
import { findingsOf } from "../../../src/monitoring/api/status.ts";
import { isthmus } from "../../lab/admin.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { testUnless, whyNo } from "../../lab/skip.ts";
import { firedAlerts, PROMTOOL, type Scrapes } from "../../lab/tools/promtool.ts";
import { socketOf } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const REGIONS = ["east", "west"];
const SERVERS = ["east/1", "east/2", "west/1", "west/2"];
const account = "APP";

describeWith("two regions with two servers each", ["isthmus", "2.15"], () => {
  let world: World;
  const phases: Scrapes[] = [];

  const ask = <T = Gatewayz>(name: string, path = "/gatewayz") => monitor<T>(world.member(name), path);
  const get = (name: string, path: string) => fetch(`${world.member(name).monitorUrl}${path}`);
  const metricsOf = (name: string) =>
    get(name, "/metrics").then(
      (answer) => answer.text(),
      () => "",
    );
  const shows = (name: string, line: string) =>
    eventually(async () => expect(await metricsOf(name)).toContain(`\n${line}\n`), 20_000);
  const gatewayUp = (name: string) =>
    `isthmus_gateway_up{gateway="${name}",region="${name.slice(0, 4)}",configured="true"}`;
  const run = async (...words: string[]) =>
    (await isthmus(...words, "--url", world.member("east/1").monitorUrl)).out;
  const problemsOf = async (name: string) =>
    (await ask<{ problems?: object[] }>(name, "/healthz?details=1")).problems;
  /** Waits until reports have brought these problems, and no others, to each server that runs. */
  async function scrapeAll(...problems: string[]): Promise<void> {
    for (const name of SERVERS.filter((each) => world.member(each).running))
      await eventually(async () => {
        const findings = findingsOf(await ask<Statusz>(name, "/statusz"));
        expect(
          findings.map(({ region, kind }) => `${region}: ${kind}`),
          name,
        ).toEqual(problems);
      }, 20_000);
    const texts = await Promise.all(SERVERS.map(async (name) => [name, await metricsOf(name)]));
    phases.push(Object.fromEntries(texts));
  }

  beforeAll(async () => {
    const accounts = [account];
    world = await World.start({
      clusters: [
        ...REGIONS.map((name) => ({ name: `${name}-nats`, kind: "2.15", accounts }) as const),
        ...SERVERS.map(
          (name) =>
            ({
              name,
              kind: "isthmus",
              accounts,
              gateways: REGIONS,
              stopped: name.endsWith("2"),
              top: { admin: socketOf(name) },
            }) as const,
        ),
      ],
      links: SERVERS.map((from) => ({ from, to: `${from.slice(0, 4)}-nats`, account })),
    });
    const [east, west] = await Promise.all(REGIONS.map((name) => world.client(`${name}-nats`, { account })));
    west!.subscribe("orders.>");
    await reaches(east!, west!, 20_000);
    await reaches(west!, east!, 20_000);
  });
  afterAll(() => world?.close());

  test("a server that never answered is missing, and its region is reached", async () => {
    await eventually(async () => {
      expect((await ask("east/1")).regions).toEqual({
        west: { state: "up", configured: true, gateways: ["west", "west/1"] },
      });
      expect(await problemsOf("east/1")).toMatchObject(
        REGIONS.map((region) => ({
          kind: "server down",
          about: expect.stringContaining(region),
          reason: expect.stringContaining(`one of the servers listed for ${region}`),
        })),
      );
    });
  });

  test("each region appears once, and only the active server is ready for clients", async () => {
    await Promise.all(["east/2", "west/2"].map((name) => world.member(name).start()));
    for (const name of SERVERS) {
      for (const other of SERVERS) if (other !== name) await shows(name, `${gatewayUp(other)} 1`);
      await shows(name, `isthmus_region_standbys{region="${name.slice(0, 4)}"} 1`);
    }
    for (const name of SERVERS) await shows(name, "isthmus_ready 1");
    await scrapeAll();
    const { outbound_gateways } = await ask("east/1", "/gatewayz?gw_name=west");
    expect(Object.keys(outbound_gateways!)).toEqual(["west/1", "west/2"]);
    expect(await problemsOf("east/2")).toBeUndefined();
    await eventually(async () => {
      expect(await ask<object>("east/2", "/readyz")).toEqual({
        status: "ok",
        region: { name: "east", role: "standby", active: "east/1" },
      });
      const ready = await Promise.all(SERVERS.map((name) => get(name, "/readyz?active=1")));
      expect(ready.map(({ status }) => status)).toEqual([200, 503, 200, 503]);
      expect(await run("explain", account, "orders.eu")).toMatch(
        /regions \(1\)\n +west +sends .* interest: orders\.>; through west\/1 +\d+ B\n/,
      );
    });
  });

  test("a yield reports no problem, and logs a notice only if it closes a stalled connection", async () => {
    const seen = new Set<string>();
    // If the nats-server stalls for 150 ms, the new active server closes its peer's connection to be safe.
    // If west's standby stalls for 250 ms, the yielding server resets its connection to that server.
    const isOfStall = ({ kind, reason }: { kind: string; reason: string }) =>
      reason.includes("Duplicate Remote LeafNode Connection") ||
      (kind === "server down" && /west\/\d: Standby$/.test(reason));
    const look = async (): Promise<void> => {
      for (const name of SERVERS.slice(0, 3)) {
        const { problems, notices = [] } = await ask<Statusz>(name, "/statusz");
        for (const { kind, reason } of [...problems, ...notices.filter((each) => !isOfStall(each))])
          seen.add(`${kind}: ${reason}`);
      }
    };
    for (const name of ["east/1", "east/2"]) {
      let code = -1;
      void isthmus("yield", "--admin", socketOf(name)).then((result) => {
        code = result.code;
      });
      await until(`${name} has yielded`, () => look().then(() => code >= 0), 60_000);
      expect(code).toBe(0);
      await shows(name, 'isthmus_region_standbys{region="east"} 1');
    }
    expect([...seen]).toEqual([]);
  });

  test("a tap on a region shows the connections of both its servers", async () => {
    const { out } = await isthmus("tap", "west", "--seconds", "1", "--admin", socketOf("east/1"));
    const tapped = out.split("\n")[0]!.match(/west\/\d/g);
    expect(tapped?.sort()).toEqual(["west/1", "west/1", "west/2", "west/2"]);
  });

  test("a killed standby is reported as a missing server, not as a lost region", async () => {
    await eventually(
      () => expect(world.member("east/1").log).toMatch(/Region "west" can be reached/),
      20_000,
    );
    await world.member("west/2").kill();
    await shows("west/1", 'isthmus_region_standbys{region="west"} 0');
    for (const name of SERVERS.slice(0, 3)) await shows(name, `${gatewayUp("west/2")} 0`);
    await scrapeAll("west: no standby", "west: server down");
    const missing = { kind: "server down", about: "west/2" };
    await eventually(async () => {
      expect(await problemsOf("east/1")).toMatchObject([missing]);
      expect(await problemsOf("west/1")).toMatchObject([{ kind: "no standby", about: "west" }, missing]);
    });
  });

  test("a region without a running server is reported as unreachable", async () => {
    await world.member("west/1").kill();
    await eventually(
      () => expect(world.member("east/1").log).toMatch(/Region "west" cannot be reached/),
      20_000,
    );
    await shows("east/2", 'isthmus_region_up{region="west",own_region="east"} 0');
    await scrapeAll("east: region down");
    await eventually(async () => {
      expect((await ask("east/1")).regions).toMatchObject({ west: { state: "down" } });
      expect(await problemsOf("east/1")).toMatchObject([{ kind: "region down", about: "west" }]);
    });
  });

  testUnless(
    whyNo("promtool", PROMTOOL),
    "a standby that has just stopped raises no alert, and the region pages",
    async () => {
      const [well, noStandby, noRegion] = phases as [Scrapes, Scrapes, Scrapes];
      // Whether the gaps of east's earlier yields are long enough for an alert is a matter of timing.
      const fired = await firedAlerts(well, noStandby);
      expect(fired.filter((alert) => alert !== "warning IsthmusLossUnknown east")).toEqual([]);
      expect(await firedAlerts(well, noRegion)).toEqual([
        "critical IsthmusNoActiveServer west",
        "critical IsthmusOutage east",
      ]);
    },
  );
});
