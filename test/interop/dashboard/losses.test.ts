// Two regions of sidecars beside real nats-servers. A cut between them loses messages, and then both
// sidecars of east restart. The tests follow each other.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Gatewayz } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import type { RegionLoss, Statusz } from "../../../src/monitoring/api/shapes/statusz.ts";
import { isthmus } from "../../lab/admin.ts";
import { cut, gatewayCables } from "../../lab/faults/faults.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { testUnless, whyNo } from "../../lab/skip.ts";
import { describeInBrowser, launchBrowser, openPage } from "../../lab/tools/browser.ts";
import { firedAlerts, PROMTOOL } from "../../lab/tools/promtool.ts";
import { descriptionOf, SMALLEST } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

const WAIT_MILLIS = 40_000;
const EAST = ["east/1", "east/2"];
const SERVERS = [...EAST, "west/1"];

describeWith("lost messages", ["isthmus", "2.15"], () => {
  let world: World;
  let dir: string;
  /** East's record of the cut. */
  let loss: RegionLoss;

  const statusOf = (name: string) => monitor<Statusz>(world.member(name), "/statusz");
  const lossesAt = async (name: string) => (await statusOf(name)).losses ?? [];
  const active = async () => (await statusOf("east/1")).regions[0]!.report!.active;
  const standby = async () => ((await active()) === "east/1" ? "east/2" : "east/1");
  const flow = async (clusters = ["EAST", "WEST"]) => {
    const [from, to] = await Promise.all(clusters.map((name) => world.client(name, { account: "APP" })));
    return Flow.established(from!, to!);
  };
  const monthAt = async (name: string) => {
    const { outbound_gateways } = await monitor<Gatewayz>(world.member(name), "/gatewayz");
    return Object.values(outbound_gateways!["west/1"]!.usage.months).at(-1)!.wire_bytes;
  };
  async function settled(): Promise<void> {
    for (const name of SERVERS)
      await eventually(async () => {
        const { regions, problems } = await statusOf(name);
        expect(problems, name).toEqual([]);
        expect(regions.find((region) => region.name === "east")!.report?.standbys, name).toBe(1);
        for (const { report } of regions) expect(report?.active, name).toBeTruthy();
      }, WAIT_MILLIS);
  }

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-losses-"));
    const description = descriptionOf({ ...SMALLEST, west: ["west/1"], cabled: true });
    const clusters = description.clusters.map((spec) => {
      if (spec.kind !== "isthmus") return spec;
      const top = { ...spec.top, state_dir: mkdtempSync(join(dir, "state-")) };
      return { ...spec, top, gateway: { link: { resume: { max_time: "2s" } } } };
    });
    world = await World.start({ ...description, clusters });
    await settled();
  });
  afterAll(async () => {
    await world?.close();
    rmSync(dir, { recursive: true });
  });

  test("a reload and a restart of the standby under traffic make no record", async () => {
    const messages = await flow();
    await world.member(await active()).reload((config) => ({ ...config, debug: false }));
    await world.member(await standby()).restart();
    await settled();
    expect(await messages.stop()).toMatchObject({ lost: 0, duplicated: 0 });
    expect(await Promise.all(SERVERS.map(lossesAt))).toEqual([[], [], []]);
  });

  test("an outage that outlasts the link is one record, which the standby and the other region show too", async () => {
    // Without messages towards east, west would lose nothing when its link closes, and make no record.
    const [messages, returning] = [await flow(), await flow(["WEST", "EAST"])];
    const [name, other] = [await active(), await standby()];
    const cables = gatewayCables(
      world,
      world.members().filter((each) => EAST.includes(each.name)),
      [world.member("west/1")],
    );
    const begun = performance.now();
    const repair = cut("sever", cables);
    const hasGap = async () => (await lossesAt(name)).some(({ no_link_ms }) => no_link_ms >= 3_000);
    await until("the link is given up", hasGap, WAIT_MILLIS);
    await eventually(async () =>
      expect((await isthmus("status", "--url", world.member(name).monitorUrl)).code).toBe(1),
    );
    repair();
    await messages.flows(1, WAIT_MILLIS);
    const [{ lost }] = await Promise.all([messages.stop(), returning.stop()]);
    await settled();
    const ofEast = async (at: string) =>
      (await lossesAt(at)).filter(({ region, about }) => region === "east" && about === "west");
    await eventually(async () => {
      const all = await Promise.all([name, other, "west/1"].map(ofEast));
      loss = all[0]![0]!;
      for (const each of all) expect(each.map(({ end }) => end)).toEqual([loss?.end]);
    }, WAIT_MILLIS);
    await eventually(async () => {
      const ofWest = (await lossesAt("west/1")).find(({ region }) => region === "west");
      const causes = expect.arrayContaining(["disconnect", "closed"]);
      expect(ofWest).toMatchObject({ about: "east", causes });
    }, WAIT_MILLIS);
    expect(loss).toMatchObject({ uncounted: true, reported: false });
    // The servers' own events in the system account are lost too, if one is sent during the cut.
    expect(loss.accounts.filter((account) => account !== "SYS")).toEqual(["APP"]);
    expect(loss.causes).toEqual(expect.arrayContaining(["closed", "no_link"]));
    // The messages of the first two seconds have waited, and were counted.
    expect(loss.lost_messages).toBeWithin(1, lost + 1);
    expect(loss.no_link_ms).toBeWithin(3_000, performance.now() - begun);
  });

  test("a restart forgets neither the record nor the month's bytes, and a kill is an incident", async () => {
    const [name, other] = [await active(), await standby()];
    const sent = await monthAt(name);
    // No server of east runs that could pass the record on.
    await world.member(other).stop();
    await world.member(name).restart();
    expect(await lossesAt(name)).toContainEqual(
      expect.objectContaining({ start: loss.start, about: "west" }),
    );
    await world.member(other).start();
    await settled();
    expect(await monthAt(name)).toBeGreaterThanOrEqual(sent);
    const own = async (at: string) => (await lossesAt(at)).find(({ about }) => about === "")?.causes ?? [];
    await eventually(async () => expect(await own(name)).toContain("stop"));
    const [killed, successor] = [world.member(await active()), await standby()];
    await killed.kill();
    await eventually(async () => expect(await own(successor)).toContain("failover"), WAIT_MILLIS);
    await killed.start();
    await settled();
  });

  test("status shows it, and the exit code is 0", async () => {
    const url = world.member(await standby()).monitorUrl;
    // West's reports take a moment to arrive, so its notice about the killed server can reach east after west
    // itself has dropped it.
    const { code, out } = await eventually(async () => {
      const result = await isthmus("status", "--all", "--url", url);
      expect(result.out).not.toContain("notice: server down");
      return result;
    }, WAIT_MILLIS);
    expect([code, out]).toEqual([
      0,
      expect.stringMatching(/^no problems, as seen by .*\n.*\d+ messages lost.* in\s+the\s+last/),
    ]);
    expect(out.replaceAll(/\s+/g, " ")).toMatch(
      /between east and west: .*\d+ messages of APP.* without a link/,
    );
  });

  testUnless(
    whyNo("promtool", PROMTOOL),
    "the metrics of one server fire the alert for both regions",
    async () => {
      const text = await (await fetch(`${world.member(await active()).monitorUrl}/metrics`)).text();
      // Whether messages were in flight when the link failed is a matter of timing.
      const fired = (await firedAlerts({ east: text })).filter((alert) => !alert.includes("Unconfirmed"));
      expect(fired).toEqual([
        "warning IsthmusLossUnknown east",
        "warning IsthmusLossUnknown west",
        "warning IsthmusMessagesLost east",
        "warning IsthmusMessagesLost west",
      ]);
    },
  );

  describeInBrowser("the dashboard", () => {
    test("has the loss once in a tile, and in its timeline", async () => {
      const browser = await launchBrowser();
      try {
        const { page, complaints } = await openPage(browser, `${world.member("east/1").monitorUrl}/ui/`);
        const tile = page.getByRole("region", { name: "Losses" });
        await tile.getByText("between east and west").waitFor();
        expect(await tile.locator("dd strong").textContent()).toMatch(/^≥\s[1-9][\d,]*$/);
        expect((await page.locator("#app").textContent())!.match(/(messages|possibly) lost/gi)).toEqual([
          "Messages lost",
        ]);
        await page.getByRole("tab", { name: "Timeline" }).click();
        const event = page.locator('.event[data-kind="loss"]', { hasText: "between east and west" });
        expect(await event.textContent()).toMatch(
          /\d+ messages of APP.* s without a link.*the link was down/,
        );
        await page.setViewportSize({ width: 360, height: 740 });
        await eventually(async () =>
          expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(360),
        );
        expect(complaints).toEqual([]);
      } finally {
        await browser.close();
      }
    });
  });
});
