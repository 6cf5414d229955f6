// The dashboard of a tunnel, in a real browser with three real servers. The tests follow each other on one
// super-cluster. super-cluster-size.test.ts has 90 servers.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { Browser } from "playwright-core";
import { type Trafficz, VERDICTS } from "../../../src/monitoring/api/shapes/trafficz.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import {
  describeInBrowser,
  expectShown,
  launchBrowser,
  lowContrasts,
  openPage,
  PHONE,
  tooWide,
  type Watched,
} from "../../lab/tools/browser.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { collect, reaches } from "../../lab/traffic/messages.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

/** The name of west's only server. */
const HOSTILE = `<img/src=x/onerror="globalThis.pwned=1">#%2F${"long-".repeat(8)}`;
const ORDER = JSON.stringify({ item: "tea", note: "the same in each order ".repeat(40) });

let cluster: SuperCluster;
let browser: Browser;
let url: string;
let watched: Watched;
/** Of a second page: its requests for the super-cluster, and when it was hidden. */
const hidden = { requests: 0, since: 0, show: async () => {} };

const shows = (selector: string, text: string | RegExp) =>
  eventually(() => expectShown(watched.page, selector, text), 40_000);

const trackStyles = (): Promise<string[]> =>
  watched.page.evaluate(`[...document.querySelectorAll(".track")]
    .map((track) => getComputedStyle(track).strokeDasharray === "none" ? "solid" : "dashed")`);

async function openHidden(): Promise<void> {
  const { page } = await openPage(browser, `${url}#/traffic`);
  await page.getByLabel("Sent").first().waitFor();
  await page.evaluate("void Object.defineProperty(document, 'hidden', { value: true, configurable: true })");
  await page.waitForLoadState("networkidle");
  page.on("request", (request) => (hidden.requests += Number(request.url().includes("/superclusterz"))));
  hidden.since = performance.now();
  hidden.show = () => page.evaluate("void delete document.hidden");
}

describeInBrowser("the dashboard", () => {
  describeWith("of a tunnel", ["isthmus", "2.15"], () => {
    beforeAll(async () => {
      // The default would compress only while the measured round trip is long, and one test expects savings.
      const link = {
        compression: 1,
        traffic_classes: [{ name: "alarms", subjects: ["alarms.>"], priority: 1 }],
      };
      cluster = await SuperCluster.up({
        tunnels: "beside",
        servers: (region) => (region === "east" ? 2 : 1),
        top: (region) => (region === "west" ? { server_name: HOSTILE } : {}),
        entry: () => ({ deny: ["secret.>"], link }),
      });
      const west = await cluster.client("west");
      await collect(west, "*.eu");
      for (const index of [0, 1]) {
        const east = await cluster.client("east", { index });
        await reaches(east, west);
        for (let i = 0; i < 1_000; i++) east.publish("orders.eu", ORDER);
        for (let i = 0; i < 7; i++) east.publish("secret.eu");
        await reaches(east, west);
      }
      browser = await launchBrowser();
      url = `${cluster.tunnels("east")[0]!.monitorUrl}/ui/`;
      await openHidden();
      watched = await openPage(browser, url);
    });
    afterAll(async () => {
      await browser?.close();
      await cluster?.[Symbol.asyncDispose]();
    });

    test("shows all servers, each link once, and the bytes and money that all tunnels have saved", async () => {
      const { page } = watched;
      await shows(".health", /^No problems/);
      await shows(".figures div", /Links in time2 of 2/);
      await shows(".region-card", /^east2 serverseast-1tunneleast-2tunnel$/);
      await shows(".region-card", HOSTILE);
      await shows('[aria-label="Links"] tr', /^eastwestin time[\d.]+ [µm]s.* kB[12]\.\d+ MB–00$/);
      expect(await page.locator('[aria-label="Links"] tbody tr').count()).toBe(2);
      await shows(".figures div", /Denied in this region14/);
      await shows(".figures div", /Money saved–needs a price/);
      await page.getByLabel("Price per GB").fill("999999");
      await shows(".figures div", /Money saved[12],\d{3}\.\d\d/);
      await eventually(async () => expect(await trackStyles()).toEqual(["solid", "solid"]));
      const tabs = await page.getByRole("tab").allTextContents();
      expect(tabs).toEqual(["Overview", "Traffic", "This tunnel", "Timeline", "Explain"]);
    });

    test("leads to a region, to a server, and to the subjects of one server or of all", async () => {
      const { page } = watched;
      await page.locator(".region-card").getByRole("link", { name: "east", exact: true }).click();
      await page.getByRole("table", { name: "Servers" }).getByRole("link", { name: "east-2" }).click();
      await shows('[aria-label="Deliveries"] tr', `west${HOSTILE}in time`);
      await page.getByRole("link", { name: "Traffic by subject" }).click();
      await page.getByLabel("Period").selectOption("hour");
      await shows('[aria-label="Sent"] tr', /orders\.eu east → westAPP1 k/);
      await page.getByLabel("Server").selectOption("all");
      await shows('[aria-label="Sent"] tr', /orders\.eu east → westAPP2 k/);
      await shows('[aria-label="Denied by a rule"] tr', /secret\.eu east → westAPP14/);
      expect(await page.locator('[aria-label="Sent"] tr', { hasText: "orders.eu" }).count()).toBe(1);
    });

    test("gets the super-cluster and the traffic of all verdicts at once, without being refused", async () => {
      const tunnel = cluster.tunnels("east")[1]!;
      const trafficOf = (verdict: string) =>
        monitor<Trafficz>(tunnel, `superclusterz/traffic?period=hour&verdict=${verdict}`);
      const all = [monitor(tunnel, "superclusterz"), ...["", ...VERDICTS].map(trafficOf)];
      await Promise.all(all);
      expect((await trafficOf("denied")).rows.map(({ pattern }) => pattern)).toEqual(["secret.eu"]);
    });

    test("shows the connections, traffic classes, accounts and rules of this tunnel", async () => {
      const { page } = watched;
      await page.getByRole("tab", { name: "This tunnel" }).click();
      await shows('[aria-label="Connections"] tr', `east-1${HOSTILE}connected`);
      await shows('[aria-label="Traffic classes"] tr', "alarms");
      await shows('[aria-label="Accounts"] tr', /APP.*InterestOnly.*saved.*7 by gateway\.gateways\[west\]/);
      await page.getByRole("tab", { name: "Explain" }).click();
      await page.getByLabel("Subject in account APP").fill("secret.eu");
      await page.getByRole("button", { name: "Explain" }).click();
      await shows(".explanation", "west does not get the message (denied by rule");
    });

    test.each([{ colorScheme: "light" }, { colorScheme: "dark", ...PHONE }] as const)(
      "shows a hostile name as text, readable and within the screen, at %j",
      async (options) => {
        const { page, complaints } = await openPage(browser, url, options);
        for (const name of ["west", HOSTILE, "All regions"]) {
          const link = page.getByRole("link", { name, exact: true }).first();
          await link.waitFor();
          expect([await tooWide(page), await lowContrasts(page)]).toEqual([[], []]);
          await link.click();
          await eventually(() => expectShown(page, ".path", new RegExp(`${RegExp.escape(name)}$`)));
        }
        expect([await page.evaluate("globalThis.pwned"), complaints]).toEqual([undefined, []]);
        await page.context().close();
      },
    );

    test("shows a region that has died as missing, with the link's hop and a remedy", async () => {
      await watched.page.getByRole("tab", { name: "Overview" }).click();
      await Promise.all([...cluster.tunnels("west"), ...cluster.servers("west")].map((each) => each.kill()));
      await shows(".region-card", `${HOSTILE}missing`);
      await shows('[aria-label="Links"] tr', /^eastweststopped: \w+/);
      // Delay, round trip, last arrival and rate are unknown; the bytes are the last known ones.
      await shows('[aria-label="Links"] tr', /^westeastunknown––––[\d.]+ k?B/);
      await shows('[aria-label="Links"] tr', /^westeast.*[?≥]/);
      await shows(".figures div", /^Messages lost, all time[?≥].*unknown losses at \d server/);
      await shows('[aria-label="Problems"] li', /west.*Remedy: \w+/);
      await eventually(async () => expect(await trackStyles()).toEqual(["dashed", "dashed"]));
      await shows(".health.is-down", /\d problem/);
      expect([await lowContrasts(watched.page), watched.complaints]).toEqual([[], []]);
    });

    test("does not ask for the super-cluster while the page is hidden", async () => {
      // The slowest poll, that of the traffic, is due after 10 s.
      await Bun.sleep(Math.max(0, hidden.since + 11_000 - performance.now()));
      expect(hidden.requests).toBe(0);
      await hidden.show();
      await until("the page asks again", () => hidden.requests > 0, 30_000);
    });
  });
});
