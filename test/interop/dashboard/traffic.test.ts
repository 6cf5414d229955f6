// The traffic page in a real browser, with a server without sockets: 1,000 accounts, a phone, and hostile
// subjects. tunnel.test.ts and sidecars.test.ts show it with real servers.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import { buildRules, type RemoteSettings } from "../../../src/config/blocks/gateway-remotes.ts";
import { MonitorServer } from "../../../src/monitoring/server.ts";
import { describeInBrowser, launchBrowser, openPage, PHONE, tooWide } from "../../lab/tools/browser.ts";
import { eventually } from "../../lab/wait.ts";
import { MonitoredInstance, OPTIONS } from "../../monitoring/support.ts";

setDefaultTimeout(60_000);

const ACCOUNTS = Array.from({ length: 1_000 }, (_, i) => `T${1_000 + i}`);

/** A server that has got these messages from EAST, whose `secret.>` it denies. */
function instanceWith(accounts: string[], messages: [account: string, subject: string, bytes: number][]) {
  const rules = buildRules([{ name: "EAST", deny: ["secret.>"] } as RemoteSettings]);
  const instance = new MonitoredInstance({
    ...OPTIONS,
    accounts: { ...OPTIONS.accounts, names: [...OPTIONS.accounts.names, ...accounts] },
    gateway: { ...OPTIONS.gateway!, rules },
  });
  instance.core.start(instance.now);
  instance.dialed("EAST");
  const east = instance.accepted("EAST");
  for (const [account, subject, bytes] of messages)
    instance.feed(east, `RMSG ${account} ${subject} ${bytes}\r\n${"x".repeat(bytes)}\r\n`);
  instance.sample();
  return instance;
}

/** Later accounts have sent more bytes, and the first one the most messages. */
function crowded(): MonitoredInstance {
  return instanceWith(ACCOUNTS, [
    ...ACCOUNTS.map((account, i): [string, string, number] => [account, "orders", 100 + i]),
    ["T1000", "orders", 1],
    ["T1500", "secret.plan", 1],
  ]);
}

describeInBrowser("the traffic page", () => {
  let browser: Browser;
  let server: MonitorServer;
  beforeAll(async () => {
    browser = await launchBrowser();
  });
  afterAll(() => browser?.close());
  afterEach(async () => {
    for (const context of browser.contexts()) await context.close();
    await server?.stop();
  });

  const open = (instance: MonitoredInstance, route: string, options: BrowserContextOptions = {}) => {
    server = new MonitorServer(instance.source);
    server.stage({ clear: { host: "127.0.0.1", port: 0 }, secure: null, basePath: "" }).use();
    return openPage(browser, `http://127.0.0.1:${server.port}/ui/#/${route}`, options);
  };
  const rows = (page: Page, panel: string) => page.getByRole("region", { name: panel }).locator("tbody tr");
  const beginsWith = (page: Page, panel: string, hasText: string) =>
    rows(page, panel).first().filter({ hasText }).waitFor();

  test("opens from a line of the map, and leads to the link's details and back", async () => {
    const { page } = await open(crowded(), "map");
    const { x, y, width, height } = (await page.locator('.wire[href$="/EAST"]').boundingBox())!;
    await page.mouse.click(x + width / 2, y + height / 2);
    await beginsWith(page, "Totals", "from EAST");
    expect(await page.getByLabel("Region").inputValue()).toBe("EAST");
    await page.getByRole("link", { name: "Details of the link" }).click();
    await page.getByText("Reconnects").waitFor();
    await page.getByRole("link", { name: "Traffic by subject" }).click();
    await beginsWith(page, "Totals", "from EAST");
  });

  test("shows one denied message above 1,000 accounts, which it pages, sorts and filters", async () => {
    const { page, complaints } = await open(crowded(), "traffic");
    await beginsWith(page, "Sent", "T1999");
    await beginsWith(page, "Denied", "secret.plan");
    expect((await rows(page, "Denied").boundingBox())!.y).toBeLessThan(page.viewportSize()!.height);
    expect(await rows(page, "Sent").count()).toBe(25);
    await page.getByRole("button", { name: "Next" }).click();
    await page.getByText("26–50 of 1000 patterns").waitFor();
    await beginsWith(page, "Sent", "T1974");
    await page.getByRole("region", { name: "Sent" }).getByRole("button", { name: "Messages" }).click();
    await beginsWith(page, "Sent", "T1000");
    await page.getByRole("button", { name: "T1500" }).click();
    await beginsWith(page, "Sent", "T1500");
    expect(await rows(page, "Sent").count()).toBe(1);
    const asked = page.waitForRequest(/trafficz\?period=day&account=T1500&verdict=denied/);
    await page.getByLabel("Period").selectOption("day");
    await page.getByLabel("Verdict").selectOption("denied");
    await asked;
    await page.getByRole("region", { name: "Sent" }).waitFor({ state: "detached" });
    await page.getByLabel("Direction").selectOption("outbound");
    await page.getByText("No matching messages").waitFor();
    expect(complaints).toEqual([]);
  });

  test("fits a phone with 1,000 accounts, and sorts there", async () => {
    const { page } = await open(crowded(), "traffic/EAST", PHONE);
    await beginsWith(page, "Sent", "T1999");
    expect(await tooWide(page)).toEqual([]);
    expect((await rows(page, "Sent").first().boundingBox())!.height).toBeLessThan(120);
    await page.getByRole("region", { name: "Sent" }).getByLabel("Sort by").selectOption("Account");
    await beginsWith(page, "Sent", "T1000");
  });

  test.each([PHONE, { viewport: { width: 800, height: 900 } }, {}])(
    "shows hostile subjects, accounts and regions as text, at %j",
    async (size) => {
      const names = [
        "<script>globalThis.pwned=1</script>",
        '"><img/src=x/onerror="globalThis.pwned=1">',
        "\u202Egnp\u05D0\u05D1\u001b[2J",
        "very-long-".repeat(20),
      ];
      const messages = names.flatMap((name): [string, string, number][] => [
        [name, name, 1],
        [name, `secret.${name}`, 1],
      ]);
      const { page, complaints } = await open(instanceWith(names, messages), "traffic", size);
      for (const panel of ["Sent", "Denied"])
        await eventually(async () => expect(await rows(page, panel).count()).toBe(names.length));
      await rows(page, "Sent").getByText(names[0]!).first().waitFor();
      expect(await page.getByRole("tabpanel").textContent()).not.toContain("\u202E");
      expect(await tooWide(page)).toEqual([]);
      await page.goto(`${page.url()}/${encodeURIComponent(names[1]! + names[3]!)}`);
      await page.getByText("No matching messages").waitFor();
      expect(await page.locator("#app script, #app img").count()).toBe(0);
      expect([await page.evaluate("globalThis.pwned ?? null"), await tooWide(page), complaints]).toEqual([
        null,
        [],
        [],
      ]);
    },
  );
});
