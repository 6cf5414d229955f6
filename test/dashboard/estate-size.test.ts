// The dashboard of a tunnel in a real browser, with 10 regions of 9 real nats-servers.

import { expect, setDefaultTimeout, test } from "bun:test";
import { guardProcesses } from "../lab/process.ts";
import {
  describeInBrowser,
  launchBrowser,
  lowContrasts,
  openPage,
  tooWide,
  untilShown,
} from "../lab/tools/browser.ts";
import { startLargeEstate } from "../lab/topology/large-estate.ts";
import { describeWith } from "../lab/topology/sides.ts";
import { SuperCluster } from "../lab/topology/super-cluster.ts";

setDefaultTimeout(300_000);
guardProcesses();

const REGIONS = Array.from({ length: 10 }, (_, i) => `region${i}`);
const WITH_TUNNEL = ["region0-1", "region0-2", "region4-5", "region9-9"];

describeInBrowser("the dashboard", () => {
  describeWith("of a tunnel", ["isthmus", "2.15"], () => {
    test("shows 10 regions of 9 servers on one screen, also with a problem", async () => {
      await using cluster = new SuperCluster({ regions: REGIONS, servers: 9, tunnels: "beside" });
      await startLargeEstate(cluster, WITH_TUNNEL);
      await using browser = await launchBrowser();
      const { page, complaints } = await openPage(browser, `${cluster.tunnels()[0]!.monitorUrl}/ui/`);
      const icons = page.locator(".server-icons a");
      const overflow = () => page.evaluate("document.documentElement.scrollHeight - innerHeight");

      await untilShown(page, ".figures div", /^Servers904 with a tunnel$/);
      await untilShown(page, ".figures div", /^Links in time27 of /);
      expect(await icons.count()).toBe(90);
      expect([await overflow(), await tooWide(page), await lowContrasts(page)]).toEqual([0, [], []]);

      const lost = cluster.hosts("region4")[4]!;
      await Promise.all([lost.tunnel.kill(), lost.server.kill()]);
      await untilShown(page, '[aria-label="Problems"] li', "region4-5");
      await page.getByRole("link", { name: "region4-5: missing" }).waitFor();
      expect(await overflow()).toBe(0);
      await page.getByRole("link", { name: "region7-3: no tunnel" }).click();
      await untilShown(page, '[aria-label="State"]', /no tunnel.*nats-server 2\.15/);
      await untilShown(page, ".figures div", /^Saved this month–not counted$/);
      expect(complaints).toEqual([]);
    });
  });
});
