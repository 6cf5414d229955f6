// The dashboard in a real browser, with a server between real regions: it shows the actual traffic.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { Browser, Page } from "playwright-core";
import { bytes, count } from "../../../src/monitoring/api/format.ts";
import { gatewayz, outbound } from "../../lab/monitoring/gatewayz.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import { guardProcesses } from "../../lab/process.ts";
import {
  describeInBrowser,
  launchBrowser,
  openPage,
  type Watched,
  wireStyles,
} from "../../lab/tools/browser.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { eventually, until } from "../../lab/wait.ts";
import { Regions } from "./regions.ts";

setDefaultTimeout(60_000);
guardProcesses();

const TABS = ["Map", "Links", "Timeline", "Leaf nodes", "Clients", "Interest"];
const SPOKES = [{ name: "edge-hamburg", account: "SENSORS", perSecond: 40 }] as const;

/** The number for a text such as "12.3 k". */
function figure(text: string): number {
  const [, digits, unit] = /^([\d.]+)\s?([kMG]?)/.exec(text) ?? [];
  return Number(digits) * { "": 1, k: 1e3, M: 1e6, G: 1e9 }[unit as "" | "k" | "M" | "G"];
}

describeInBrowser("the dashboard", () => {
  describeWith("of Isthmus between regions", ["isthmus", "2.15"], () => {
    let regions: Regions;
    let browser: Browser;
    let watched: Watched;
    let page: Page;

    beforeAll(async () => {
      regions = await Regions.up(
        [
          { name: "virginia", kind: "2.15" },
          { name: "singapore", kind: "isthmus" },
        ],
        SPOKES,
      );
      await regions.talk(SPOKES);
      browser = await launchBrowser();
      watched = await openPage(browser, regions.url);
      page = watched.page;
    });
    afterAll(async () => {
      await browser?.close();
      await regions?.close();
    });

    const card = (name: string) => page.locator(".card").filter({ hasText: name });
    const open = (tab: string) => page.getByRole("tab", { name: tab }).click();

    test("shows connected regions and leaf nodes with their message rates", async () => {
      for (const name of ["virginia", "singapore", "edge-hamburg"]) {
        await card(name).getByText("Connected").waitFor();
        await eventually(async () => {
          const text = await card(name).locator(".flow-in").textContent();
          expect(figure(/in\s*([\d.]+\s?[kM]?)/.exec(text ?? "")?.[1] ?? "0"), name).toBeGreaterThan(0);
        });
      }
      await page.getByRole("status").getByText("No known problems").waitFor();
    });

    test("draws working links as solid lines, and nothing moves", async () => {
      expect(await wireStyles(page)).toEqual(["solid", "solid", "solid"]);
      expect(await page.evaluate("document.getAnimations().length")).toBe(0);
    });

    test("opens every tab without errors, warnings or violations of the content security policy", async () => {
      for (const tab of TABS) {
        await open(tab);
        await eventually(async () => {
          const text = await page.getByRole("tabpanel").textContent();
          expect(text?.length, tab).toBeGreaterThan(40);
          expect(text).not.toContain("Reading");
        });
      }
      expect(watched.complaints).toEqual([]);
    });

    test("shows the values of the endpoints and updates them", async () => {
      await page.goto(`${regions.url}#/links/gateway%3Avirginia`);
      const sent = page.locator(".facts > div").filter({ hasText: "Sent" }).locator("dd");
      const before = figure((await sent.textContent()) ?? "");
      await eventually(async () => expect(figure((await sent.textContent()) ?? "")).toBeGreaterThan(before));
      regions.quiet();
      await eventually(async () => {
        const { out_msgs, out_bytes } = (await outbound(regions.isthmus, "virginia"))!;
        expect(await sent.textContent()).toBe(`${count(out_msgs)} messages, ${bytes(out_bytes)}`);
      });
      const rows = page.getByRole("table", { name: "Accounts of virginia" }).getByRole("row");
      await rows.filter({ hasText: "ORDERS" }).locator(".mode-name").click();
      await rows.filter({ hasText: "ORDERS" }).getByText("Transitioning").waitFor();
    });

    test("lists leaf nodes, clients and interest as the endpoints have them", async () => {
      await open("Leaf nodes");
      const [leaf] = await leafs(regions.isthmus);
      const row = page.getByRole("table", { name: "Leaf nodes" }).getByRole("row").nth(1);
      await row.getByText(leaf!.name).waitFor();
      expect(await row.textContent()).toContain("s2_fast");
      await open("Clients");
      await page.getByRole("table", { name: "Clients" }).getByText("billing-api").waitFor();
      await page.getByRole("button", { name: "Messages from" }).click();
      await eventually(async () =>
        expect(await page.locator("tbody tr").first().textContent()).toContain("orders-api"),
      );
      await open("Interest");
      await page.getByLabel("Region or leaf node").selectOption("gateway:virginia");
      await page.getByLabel("Account", { exact: true }).fill("ORDERS");
      await page.getByRole("cell", { name: "orders.ap.placed" }).waitFor();
      await page.getByLabel("Subject", { exact: true }).fill("orders.eu.placed.now");
      await page.getByRole("cell", { name: "orders.ap.placed" }).waitFor({ state: "detached" });
      await page.getByRole("cell", { name: "orders.eu.>" }).waitFor();
    });

    test("shows a killed region as down with the reason, and as connected after its return", async () => {
      await open("Map");
      const virginia = regions.world.member("virginia");
      await virginia.kill();
      await card("virginia").getByText("Down").waitFor();
      await card("virginia").getByText("Dial Failed").waitFor();
      await eventually(async () => {
        expect(await wireStyles(page)).toEqual(["dashed", "solid", "solid"]);
        const { outbound_gateways } = await gatewayz(regions.isthmus);
        expect(outbound_gateways!["virginia"]).toMatchObject({ reason: "Dial Failed" });
      });
      await page.getByRole("list", { name: "Problems" }).getByText("not connected to virginia").waitFor();
      await open("Timeline");
      const event = (kind: string, hasText = "region down: virginia") =>
        page.locator(`.event[data-kind="${kind}"]`).filter({ hasText });
      await event("closed", "virginia").first().waitFor();
      await event("problem").waitFor();
      await virginia.start();
      await regions.world.gatewayLinked("frankfurt", "virginia");
      await event("problem ended").waitFor();
      await open("Map");
      await card("virginia").getByText("Connected").waitFor();
      expect(watched.complaints).toEqual([]);
    });

    test("sends no requests while the page is hidden", async () => {
      const hidden = await openPage(browser, "about:blank");
      await hidden.page.addInitScript(
        "Object.defineProperty(document,'hidden',{get:()=>globalThis.away===true})",
      );
      let asked = 0;
      hidden.page.on("request", () => asked++);
      await hidden.page.goto(regions.url);
      await until("figures are read", () => asked > 8);
      await hidden.page.evaluate("globalThis.away = true");
      // Requests that had begun when the page was hidden still complete.
      const isQuiet = async (): Promise<boolean> => {
        const count = asked;
        await Bun.sleep(5_000);
        return asked === count;
      };
      await until("the page stops sending requests", isQuiet);
      const before = asked;
      await hidden.page.evaluate(
        "globalThis.away = false; document.dispatchEvent(new Event('visibilitychange'))",
      );
      await until("figures are read again", () => asked > before);
    });
  });
});
