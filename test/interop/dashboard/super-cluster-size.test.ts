// The dashboard of a tunnel in a real browser, with 10 regions of 9 real nats-servers.

import { expect, setDefaultTimeout, test } from "bun:test";
import type { Page } from "playwright-core";
import type { Superclusterz } from "../../../src/monitoring/api/shapes/superclusterz.ts";
import { guardProcesses } from "../../lab/process.ts";
import {
  describeInBrowser,
  expectShown,
  launchBrowser,
  lowContrasts,
  openPage,
  tooWide,
} from "../../lab/tools/browser.ts";
import { startLargeSuperCluster } from "../../lab/topology/large-super-cluster.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(300_000);
guardProcesses();

const REGIONS = Array.from({ length: 10 }, (_, i) => `region${i}`);
const WITH_TUNNEL = ["region0-1", "region0-2", "region4-5", "region9-9"];

describeInBrowser("the dashboard", () => {
  describeWith("of a tunnel", ["isthmus", "2.15"], () => {
    test("shows 10 regions of 9 servers on one screen, also with problems and losses", async () => {
      await using cluster = new SuperCluster({ regions: REGIONS, servers: 9, tunnels: "beside" });
      await startLargeSuperCluster(cluster, WITH_TUNNEL);
      await using browser = await launchBrowser();
      const { page, complaints } = await openPage(browser, `${cluster.tunnels()[0]!.monitorUrl}/ui/`);
      const icons = page.locator(".server-icons a");

      await eventually(async () => {
        await expectShown(page, ".figures div", /^Servers904 with a tunnel$/);
        await expectShown(page, ".figures div", /^Links in time27 of /);
        expect(await icons.count()).toBe(90);
      }, 40_000);
      await expectWholeMatrix(page);
      expect([await tooWide(page), await lowContrasts(page)]).toEqual([[], []]);

      const lost = cluster.hosts("region4")[4]!;
      await Promise.all([lost.tunnel.kill(), lost.server.kill()]);
      await eventually(() => expectShown(page, '[aria-label="Problems"] li', "region4-5"), 40_000);
      await page.getByRole("link", { name: "region4-5: missing" }).waitFor();
      await expectWholeMatrix(page);

      await page.route("**/superclusterz", async (route) => {
        const superCluster = (await (await route.fetch()).json()) as Superclusterz;
        await route.fulfill({ json: withLongestTexts(superCluster) });
      });
      await eventually(() => expectShown(page, ".losses", "1,234,567"));
      await expectWholeMatrix(page);
      await page.unrouteAll({ behavior: "wait" });

      await page.getByRole("link", { name: "region7-3: no tunnel" }).click();
      await eventually(() => expectShown(page, '[aria-label="State"]', /no tunnel.*nats-server 2\.15/));
      await eventually(() => expectShown(page, ".figures div", /^Saved this month–not counted$/));
      expect(complaints).toEqual([]);
    });
  });
});

/**
 * Expects the whole matrix in the window. The promise does not cover the warning that the data is stale,
 * which a slow machine can cause at any time, so this measures the page when it has no such warning.
 */
async function expectWholeMatrix(page: Page): Promise<void> {
  const measured = await page.waitForFunction(`!document.querySelector(".trouble") && {
    hiddenPixels: document.querySelector(".matrix").getBoundingClientRect().bottom - innerHeight,
    text: document.body.innerText,
  }`);
  const { hiddenPixels, text } = (await measured.jsonValue()) as { hiddenPixels: number; text: string };
  expect(hiddenPixels, text).toBeLessThanOrEqual(0);
}

/** Adds losses of every kind, so that their tile has its longest texts. */
function withLongestTexts(superCluster: Superclusterz): Superclusterz {
  const counts = { lost_messages: 1_234_567, unconfirmed_messages: 123_456 };
  const loss = {
    ...counts,
    region: "region0",
    about: "region4",
    start: superCluster.now,
    end: superCluster.now,
    causes: ["disconnect", "no_link"],
    accounts: ["APP"],
    uncounted: true,
    no_link_ms: 55_000,
    servers: ["region0-1"],
    reported: false,
  };
  return {
    ...superCluster,
    problems: [],
    notices: superCluster.problems,
    losses: [loss],
    totals: { ...superCluster.totals, ...counts, unknown_loss_incidents: 1_000 },
  };
}
