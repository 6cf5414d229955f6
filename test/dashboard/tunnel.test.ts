// The dashboard of a tunnel, in a real browser with real servers.

import { expect, setDefaultTimeout, test } from "bun:test";
import { guardProcesses } from "../lab/process.ts";
import { describeInBrowser, launchBrowser, openPage } from "../lab/tools/browser.ts";
import { describeWith } from "../lab/topology/sides.ts";
import { SuperCluster } from "../lab/topology/super-cluster.ts";
import { collect, publishNumbers, reaches } from "../lab/traffic/messages.ts";

setDefaultTimeout(120_000);
guardProcesses();

describeInBrowser("the dashboard", () => {
  describeWith("of a tunnel", ["isthmus", "2.15"], () => {
    test("shows the nats-servers, lanes, accounts and what a rule has denied", async () => {
      const link = { lanes: [{ name: "alarms", subjects: ["alarms.>"], priority: 1 }] };
      await using cluster = await SuperCluster.up({
        servers: 2,
        entry: () => ({ deny: ["secret.>"], link }),
      });
      const [east, west] = [await cluster.client("east"), await cluster.client("west")];
      await collect(west, "*.eu");
      await reaches(east, west);
      await publishNumbers(east, "orders.eu", 2_000);
      await publishNumbers(east, "secret.eu", 7);
      await reaches(east, west);
      await using browser = await launchBrowser();
      const { page, complaints } = await openPage(browser, `${cluster.tunnels("east")[0]!.monitorUrl}/ui/`);
      const shows = (selector: string, hasText: string | RegExp) =>
        page.locator(selector).filter({ hasText }).first().waitFor({ timeout: 40_000 });

      await shows(".health", "No problems");
      await shows(".centre .member", /gw-1\.east.*east-1, east-2/);
      await shows(".card.is-up", "west");
      await shows(".figures div", /Saved.* kB\d+ % by compression/);
      await shows(".figures div", /Denied by rule7/);
      await shows('[aria-label="Connections"] tr', /east-2west-\dconnected/);
      const tabs = await page.getByRole("tab").allTextContents();
      expect(tabs).toEqual(["Map", "Traffic", "Links", "Timeline", "Explain"]);

      await page.locator(".card.is-up").getByRole("link").click();
      await page.getByLabel("Period").selectOption("hour");
      await shows('[aria-label="Sent"] tr', /orders\.eu to westAPP2 k/);
      await shows('[aria-label="Denied by a rule"] tr', /secret\.eu to westAPP7/);

      await page.getByRole("tab", { name: "Links" }).click();
      await shows('[aria-label="Lanes"] tr', "alarms");
      await shows('[aria-label="Accounts"] tr', /APP.*InterestOnly.*saved.*7 by gateway\.gateways\[west\]/);

      await page.getByRole("tab", { name: "Explain" }).click();
      await page.getByLabel("Subject in account APP").fill("secret.eu");
      await page.getByRole("button", { name: "Explain" }).click();
      await shows(".explanation", "west does not get the message (denied by rule");
      expect(complaints).toEqual([]);
    });
  });
});
