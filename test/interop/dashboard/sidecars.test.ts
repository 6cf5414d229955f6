// The dashboard of a sidecar with 12 accounts, in a real browser with real servers. It is opened after the
// faults, as at night.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { Browser } from "playwright-core";
import type { Eventz, Historyz } from "../../../src/monitoring/api/shapes/history.ts";
import type { Statusz } from "../../../src/monitoring/api/shapes/statusz.ts";
import { findingsOf } from "../../../src/monitoring/api/status.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeInBrowser, launchBrowser, openPage, type Watched } from "../../lab/tools/browser.ts";
import { withLogin } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";
import { clientsAt, sidecarsUp, yields } from "./sidecars.ts";

setDefaultTimeout(120_000);
guardProcesses();

const WAIT_MILLIS = 40_000;
const BURST = 20_000;

function countOf(kind: string, events: Eventz["events"]): number {
  return events.filter((event) => event.kind === kind).length;
}

describeInBrowser("the dashboard", () => {
  describeWith("of a sidecar", ["isthmus", "2.15"], () => {
    let world: World;
    let browser: Browser;
    let watched: Watched;
    /** The events before the faults. A busy machine may have caused failovers of its own. */
    let earlier: Eventz["events"];

    const server = () => world.member("frankfurt/1");
    const ask = async <T>(path: string) =>
      (await (await fetch(`${server().monitorUrl}/${path}`)).json()) as T;
    const sentToSingapore = async (): Promise<number> => {
      const { at, series } = await ask<Historyz>("historyz");
      const rates = ["singapore/1", "singapore/2"].map((name) => series[`gateway:${name}`]?.out_msgs ?? []);
      const sent = rates.flatMap((each) =>
        each.map((rate, i) => (rate ?? 0) * (at[i]! - (at[i - 1] ?? at[i]! - 5))),
      );
      return sent.reduce((a, b) => a + b, 0);
    };
    const card = (name: string) => watched.page.locator(".card").filter({ hasText: name });
    const open = (tab: string) => watched.page.getByRole("tab", { name: tab }).click();
    const events = (kind: string) => watched.page.locator(`.event[data-kind="${kind}"] .event-text`);

    beforeAll(async () => {
      world = await sidecarsUp(Array.from({ length: 10 }, (_, i) => `T${100 + i}`));
      const [here, there] = await clientsAt(world, "frankfurt-nats", "singapore-nats");
      const expectIdle = async () => expect(findingsOf(await ask<Statusz>("statusz"))).toEqual([]);
      await eventually(expectIdle, WAIT_MILLIS);
      const isActive = async () =>
        (await ask<Statusz>("statusz")).regions[0]!.report!.active === "frankfurt/1";
      // On a busy machine, the servers may have changed roles by themselves.
      if (!(await isActive())) await until("frankfurt/1 is active", () => yields("frankfurt/2"), WAIT_MILLIS);
      const burst = there!.subscribe("burst", { callback: () => {} });
      await reaches(here!, there!);
      for (let i = 0; i < BURST; i++) here!.publish("burst");
      await until("the burst has crossed", () => burst.getReceived() === BURST, WAIT_MILLIS);
      await until("it is sampled", async () => (await sentToSingapore()) > 0.8 * BURST, WAIT_MILLIS);
      const sampleCount = async () => (await ask<Historyz>("historyz")).at.length;
      // The next sample may contain the rest of the burst, so only the one after it is sure to be quiet.
      const quietSample = (await sampleCount()) + 2;
      earlier = (await ask<Eventz>("eventz")).events;
      const log = server().logFromNow();
      await until("the standby takes over", () => yields("frankfurt/1"), WAIT_MILLIS);
      await eventually(expectIdle, WAIT_MILLIS);
      // A server that dies before the cluster has spread its presence subscriptions counts as silent.
      await Promise.all([reaches(here!, there!), reaches(there!, here!)]);
      await world.member("frankfurt/2").kill();
      await eventually(() => expect(log()).toContain('"frankfurt/1" is active, no longer'), WAIT_MILLIS);
      await server().reload(withLogin("T105", { user: "T105-user", password: "wrong" }));
      await server().reload((config) => ({ ...config, "s3cret-in-the-wrong-place": 1 }));
      await world.member("singapore-nats").kill();
      const hasFailover = async () =>
        countOf("failover", (await ask<Eventz>("eventz")).events) > countOf("failover", earlier);
      await until("the failover is sampled", hasFailover, WAIT_MILLIS);
      await until("a quiet sample follows", async () => (await sampleCount()) >= quietSample, WAIT_MILLIS);
      browser = await launchBrowser();
      watched = await openPage(browser, `${server().monitorUrl}/ui/`);
    });
    afterAll(async () => {
      await browser?.close();
      await world?.close();
    });

    test("has the traffic of the time before it was opened", async () => {
      expect(await sentToSingapore()).toBeLessThan(1.3 * BURST);
      // The burst is the top of the chart, and what followed is at its bottom.
      await eventually(async () =>
        expect(await card("singapore").locator(".spark-out").getAttribute("d")).toMatch(/ 2\.0L.* 2[34]\.\d/),
      );
      await watched.page.getByRole("img", { name: /^Messages between regions: out \d/ }).waitFor();
    });

    test("shows a cluster with one account down as degraded, and not as leaf nodes", async () => {
      await card("Our cluster").getByText("1 of 12 accounts down").waitFor();
      await eventually(async () =>
        expect(await card("Our cluster").locator(".badge").allTextContents()).toEqual(["Degraded"]),
      );
      expect(await watched.page.getByRole("tabpanel").textContent()).not.toContain("leaf node");
    });

    test("lists the problems of /statusz, and says what it cannot know", async () => {
      const { page } = watched;
      const rows = page.getByRole("list", { name: "Problems" }).getByRole("listitem");
      await eventually(async () => {
        const [{ problems }, texts] = [await ask<Statusz>("statusz"), await rows.allTextContents()];
        for (const [i, { region, reason, remedy }] of problems.entries())
          for (const text of [region, reason, remedy]) expect(texts[i]).toContain(text);
        const summary = await page.getByRole("status").first().textContent();
        expect(summary).toStartWith(`${texts.length} problems, `);
        expect(summary).toMatch(/\d notices?$/);
      });
      await page.getByRole("list", { name: "Notices" }).getByText("there is no standby").waitFor();
      await rows.filter({ hasText: "T105" }).getByText(/Auth/).waitFor();
      await page.getByText("virginia: nats-servers send no report").waitFor();
    });

    test("marks a region that is connected but has lost its cluster, and quotes it", async () => {
      await card("singapore")
        .getByText(/Reports: .*account down/)
        .waitFor();
      await eventually(async () =>
        expect(await card("singapore").locator(".badge").textContent()).toBe("Degraded"),
      );
      const row = watched.page
        .locator(".problems li")
        .filter({ hasText: /singapore account down: 12 accounts: / });
      await eventually(async () =>
        expect(await row.first().textContent()).toMatch(/singapore says:\s+not connected/),
      );
    });

    test("shows the subjects that have crossed to a region after a click on its card", async () => {
      const { page } = watched;
      await card("singapore").getByRole("link").click();
      await page.getByLabel("Period").selectOption("hour");
      await page.getByLabel("Account").fill("ORDERS");
      // The count of a burst is estimated from a sample.
      await page.getByRole("row", { name: /^burst to singapore ORDERS (1[89]|2[01])(\.\d)? k/ }).waitFor();
    });

    test("shows a yield, a kill and each reload as one event with its cause", async () => {
      await open("Timeline");
      await events("problem").filter({ hasText: "account down: T105" }).waitFor();
      const kinds = ["failover", "reload", "reload refused"];
      const sinceFaults = async (kind: string): Promise<string[]> => {
        const newestFirst = await events(kind).allTextContents();
        return newestFirst.slice(0, newestFirst.length - countOf(kind, earlier));
      };
      await eventually(async () => {
        const texts = await Promise.all(kinds.map(sinceFaults));
        expect(texts).toEqual([
          [
            expect.stringMatching(/frankfurt\/1 replaces frankfurt\/2.*its connections have ended/),
            expect.stringMatching(/frankfurt\/2 replaces frankfurt\/1.*isthmus yield/),
          ],
          [expect.stringMatching(/changed leafnodes\.remotes/)],
          [expect.stringMatching(/an error in .*frankfurt-1\.yaml, line \d+/)],
        ]);
      });
      expect(await watched.page.getByRole("tabpanel").textContent()).not.toContain("s3cret");
      expect(await watched.page.locator(".event").count()).toBeLessThan(25);
      expect(watched.complaints).toEqual([]);
    });
  });
});
