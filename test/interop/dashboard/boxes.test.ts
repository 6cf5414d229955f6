// The dashboards of a cluster of two gateway boxes, with a region of one nats-server and two edge servers.
// The tests of that cluster follow each other.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { Browser, Page } from "playwright-core";
import type { Member } from "../../lab/member.ts";
import { gatewayz } from "../../lab/monitoring/gatewayz.ts";
import { loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import {
  describeInBrowser,
  expectShown,
  launchBrowser,
  openPage,
  overlaps,
  tooWide,
  wireStyles,
} from "../../lab/tools/browser.ts";
import { describeWith, useWorld } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

const SERVER_ID = /N[A-Z2-7]{55}/;

describeInBrowser("the dashboard", () => {
  describeWith("of two boxes", ["isthmus", "2.15"], () => {
    let world: World;
    let nameless: Member;
    let browser: Browser;

    const open = async (box: Member) => (await openPage(browser, `${box.monitorUrl}/ui/`)).page;
    const namesIn = (page: Page, name: string) =>
      page.getByRole("list", { name }).locator(".name").allTextContents();

    beforeAll(async () => {
      world = await World.up({
        clusters: [
          { name: "east", kind: "isthmus", servers: 2, gateways: ["west"] },
          { name: "west", kind: "2.15", numbered: true, gateways: ["east"] },
          { name: "shop", kind: "2.15" },
        ],
        links: [{ from: "shop", to: "east", only: () => 0 }],
      });
      const { listen } = world.member("east").config["leafnodes"] as { listen: string };
      const remotes = [{ url: `nats-leaf://${listen}` }];
      nameless = await world.run("nameless", "2.15", { server_name: "", leafnodes: { remotes } });
      browser = await launchBrowser();
    });
    afterAll(async () => {
      await browser?.close();
      await world?.close();
    });

    test("shows no problem on the box that the region has not dialed, and names the servers", async () => {
      const boxes = world.members("east");
      const inbounds = await Promise.all(boxes.map(async (box) => (await gatewayz(box)).inbound_gateways));
      const page = await open(boxes[inbounds.findIndex((each) => each?.["west"] === undefined)]!);
      await eventually(async () => {
        await expectShown(page, ".tile", "Edges connected2 of 2");
        await expectShown(page, ".card .member", "west1");
        await expectShown(page, ".health.is-up", "No known problems");
        expect(await page.locator(".card .badge").allTextContents()).toEqual(["Connected", "Connected"]);
        expect(await wireStyles(page)).toEqual(["solid", "solid"]);
        expect(await page.locator(".is-down, .is-oneway, .is-degraded").count()).toBe(0);
        expect(await namesIn(page, "Servers of this region")).toEqual(["east1", "east2"]);
        expect(await namesIn(page, "Servers of west")).toEqual(["west1"]);
      });
      await page.context().close();
    });

    test("says which box holds each link, and which boxes each figure covers", async () => {
      const boxes = world.members("east");
      const inbounds = await Promise.all(boxes.map(async (box) => (await gatewayz(box)).inbound_gateways));
      const dialed = boxes[inbounds.findIndex((each) => each?.["west"] !== undefined)]!;
      for (const box of boxes) {
        const page = await open(box);
        await eventually(async () => {
          await expectShown(page, ".card .member", `west1at ${dialed.name}`);
          await expectShown(page, ".card .member", "shopat east1");
          await expectShown(page, ".card", `outbound at east1, east2 · inbound at ${dialed.name}`);
          await expectShown(page, ".centre .member.is-up", /^east1.*2 edges$/);
          await expectShown(page, ".centre .member.is-up", /^east2.*0 edges$/);
          const scopes = await page.locator(".tile .scope").allTextContents();
          expect(scopes).toHaveLength(await page.locator(".tile").count());
          await expectShown(page, ".tile", /^Edges connected.*all boxes$/);
          await expectShown(page, ".tile", /^Clients.*this box$/);
        });
        await page.getByRole("tab", { name: "Clients" }).click();
        await eventually(() => expectShown(page, "#content", `only this box, ${box.name}`));
        await page.context().close();
      }
    });

    test("calls an edge without a server_name by its host", async () => {
      const page = await open(world.member("east"));
      await eventually(async () => {
        await expectShown(page, ".member", "127.0.0.1");
        expect(await namesIn(page, "Connected edge servers")).toEqual(["127.0.0.1", "shop"]);
      });
      expect(await page.locator("#app").textContent()).not.toMatch(SERVER_ID);
      await page.context().close();
    });

    test("names the missing edges and the missing box", async () => {
      const page = await open(world.member("east"));
      await Promise.all([world.member("shop").kill(), nameless.kill(), world.member("east", 1).kill()]);
      await eventually(() => expectShown(page, ".centre .member.is-down", /^east2missing for/), 40_000);
      // An edge server is reported only after it has been absent for 40 s.
      const missing = page.getByRole("list", { name: "Missing edge servers" });
      await missing
        .getByRole("listitem")
        .filter({ hasText: /^shopmissing for/ })
        .waitFor({ timeout: 100_000 });
      await eventually(async () => {
        await expectShown(page, ".tile.is-down", "Edges connected0 of 2");
        expect((await namesIn(page, "Missing edge servers")).sort()).toEqual(["127.0.0.1", "shop"]);
        expect((await wireStyles(page)).at(-1)).toBe("dashed");
      });
      for (const width of [1_440, 390]) {
        await page.setViewportSize({ width, height: 844 });
        await eventually(async () =>
          expect([width, await overlaps(page), await tooWide(page)]).toEqual([width, [], []]),
        );
      }
      await page.getByRole("tab", { name: "Timeline" }).click();
      await eventually(() => expectShown(page, '.event[data-kind="closed"]', "127.0.0.1"));
      expect(await page.locator("#app").textContent()).not.toMatch(SERVER_ID);
    });
  });

  describeWith("of a box whose neighbor cannot log in to a region", ["isthmus", "2.15"], () => {
    const world = useWorld("all");
    let browser: Browser;
    afterAll(() => browser?.close());

    test("gives a tick neither to that box nor to the region", async () => {
      const [west, routes] = [loopback(), [loopback(), loopback()]];
      const startBox = (name: string, listen: string, password: string) =>
        world.run(name, "isthmus", {
          cluster: { name: "east", listen, routes: routes.map((each) => `nats://${each}`) },
          gateway: {
            name: "east",
            listen: loopback(),
            gateways: [{ name: "west", urls: [`nats://gateway:${password}@${west}`] }],
          },
        });
      const authorization = { user: "gateway", password: "right" };
      await world.run("west-1", "2.15", { gateway: { name: "west", listen: west, authorization } });
      const working = await startBox("gw-2", routes[1]!, "right");
      await startBox("gw-1", routes[0]!, "wrong");
      browser = await launchBrowser();
      const { page } = await openPage(browser, `${working.monitorUrl}/ui/`);
      await eventually(async () => {
        await expectShown(page, ".centre .member.is-degraded", /^gw-1\d problem/);
        await expectShown(page, ".centre .member.is-up", /^gw-2this box/);
        await expectShown(page, ".card.is-degraded", /At gw-1: .*outbound at gw-2 ·/);
      }, 60_000);
    });
  });
});
