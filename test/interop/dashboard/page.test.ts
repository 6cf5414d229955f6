// The dashboard in a real browser, with a server without sockets: keyboard, width, colours, paths,
// hostile names, and very many accounts and leaf nodes.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import type { Gatewayz } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import type { Statusz } from "../../../src/monitoring/api/shapes/statusz.ts";
import { MonitorServer } from "../../../src/monitoring/server.ts";
import {
  changed,
  describeInBrowser,
  launchBrowser,
  lowContrasts,
  openPage,
  overlaps,
  PHONE,
  tooWide,
  type Watched,
} from "../../lab/tools/browser.ts";
import { eventually } from "../../lab/wait.ts";
import { dialing, MonitoredInstance } from "../../monitoring/support.ts";
import { REFUSED_DIAL } from "../../support/dial-failure.ts";
import { processorMillis } from "../../support/processor-time.ts";

setDefaultTimeout(60_000);

const TABS = ["map", "traffic", "links", "timeline", "leafs", "clients", "interest"];

let server: MonitorServer | null = null;

/** Returns the URL of the dashboard. */
function serve(instance: MonitoredInstance, basePath = ""): string {
  // A running server counts its edge servers once a second.
  instance.core.knownServers.tick(instance.now);
  server = new MonitorServer(instance.source);
  server.stage({ clear: { host: "127.0.0.1", port: 0 }, secure: null, basePath }).use();
  return `http://127.0.0.1:${server.port}${basePath}/ui/`;
}

/** A server with some of everything. */
function peopled(): MonitoredInstance {
  const instance = new MonitoredInstance();
  instance.core.start(instance.now);
  const east = instance.dialed("EAST");
  instance.accepted("EAST");
  instance.command(east, 2, "SHOP");
  instance.feed(east, "RS+ SHOP orders.>\r\nRS+ SHOP billing.*\r\n");
  instance.command(east, 3, "SHOP");
  instance.feed(instance.spoke("edge"), "LS+ sensors.>\r\n");
  instance.feed(instance.client("ann", "worker"), "SUB a 1\r\n");
  return instance;
}

describeInBrowser("the page", () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchBrowser();
  });
  afterAll(() => browser?.close());
  afterEach(async () => {
    for (const context of browser.contexts()) {
      // The page polls, so a route may be fetching an answer, which fails when the context closes.
      for (const page of context.pages()) await page.unrouteAll({ behavior: "ignoreErrors" });
      await context.close();
    }
    await server?.stop();
  });

  const open = async (
    instance: MonitoredInstance,
    options: BrowserContextOptions = {},
    basePath = "",
  ): Promise<Watched> => {
    const watched = await openPage(browser, serve(instance, basePath), options);
    await watched.page.getByRole("status").first().waitFor();
    await watched.page.locator(".card").first().waitFor();
    expect(await watched.page.getByText("is starting").count()).toBe(0);
    return watched;
  };
  const focused = (page: Page): Promise<string> =>
    page.evaluate("document.activeElement.textContent.trim().slice(0, 40)");

  test("supports keyboard navigation: skip link, arrow keys for tabs, Enter for cards", async () => {
    const { page, complaints } = await open(peopled());
    await page.keyboard.press("Tab");
    expect(await focused(page)).toBe("Skip to content");
    const outline = await page.evaluate("getComputedStyle(document.activeElement).outlineStyle");
    expect(outline).toBe("solid");
    await page.keyboard.press("Enter");
    expect(await page.evaluate("document.activeElement.id")).toBe("content");
    await page.keyboard.press("Tab");
    expect(await focused(page)).toContain("Region");
    await page.keyboard.press("Enter");
    // WEST is not connected, so its card comes first.
    await page.locator(".link-head").getByText("WEST").waitFor();
    await page.getByRole("tab", { name: "Traffic" }).focus();
    for (const [key, tab] of [
      ["ArrowRight", "Links"],
      ["End", "Interest"],
      ["ArrowRight", "Map"],
      ["ArrowLeft", "Interest"],
      ["Home", "Map"],
    ] as const) {
      await page.keyboard.press(key);
      await page.locator(`[role=tab][aria-selected=true]:text-is("${tab}")`).waitFor();
      expect(await focused(page)).toBe(tab);
    }
    expect(complaints).toEqual([]);
  });

  test("fits the width of a phone on every tab", async () => {
    const { page } = await open(peopled(), PHONE);
    for (const tab of [...TABS, "links/gateway%3AEAST"]) {
      await page.goto(`${page.url().split("#")[0]}#/${tab}`);
      await page.getByText("Loading").first().waitFor({ state: "detached" });
      expect([tab, await tooWide(page)]).toEqual([tab, []]);
    }
  });

  test("leaves five sixths of a phone's screen to the content", async () => {
    const { page } = await open(peopled(), PHONE);
    const { y, height } = (await page.getByRole("navigation").boundingBox())!;
    expect(y + height).toBeLessThan(PHONE.viewport.height / 6);
  });

  test("opens the page of links on the busiest one", async () => {
    const instance = peopled();
    instance.feed(instance.spoke("busy"), "LMSG a 0\r\n\r\n".repeat(100));
    const { page } = await open(instance);
    await page.getByRole("tab", { name: "Links" }).click();
    await eventually(async () => expect(await page.locator(".link-head h3").textContent()).toBe("busy"));
  });

  test("sorts tables on a phone too, where they have no head", async () => {
    const { page } = await open(peopled(), PHONE);
    await page.getByRole("tab", { name: "Clients" }).click();
    const sorted = page.waitForRequest(/connz\?.*sort=bytes_from/);
    await page.getByLabel("Sort by").selectOption("Bytes from");
    await sorted;
    await page.getByText("worker").waitFor();
  });

  test("follows the colour scheme of the system or the user's choice, also after a reload", async () => {
    const { page } = await open(peopled(), { colorScheme: "dark" });
    const brightness = (): Promise<number> =>
      page.evaluate("Number(/\\d+/.exec(getComputedStyle(document.body).backgroundColor)[0])");
    expect(await brightness()).toBeLessThan(60);
    await page.getByRole("button", { name: /^Theme: auto/ }).click();
    expect(await brightness()).toBeGreaterThan(200);
    await page.reload();
    await page.getByRole("button", { name: /^Theme: light/ }).click();
    expect(await brightness()).toBeLessThan(60);
  });

  test("works with the language en-US@posix, which is Chromium's for the system locale C.UTF-8", async () => {
    const { page, complaints } = await openPage(browser, "about:blank");
    await page.addInitScript(
      "Object.defineProperty(Navigator.prototype, 'language', { get: () => 'en-US@posix' })",
    );
    await page.goto(`${serve(peopled())}#/links/gateway%3AEAST`);
    await page.locator(".chart canvas").first().waitFor();
    expect(complaints).toEqual([]);
  });

  test("shows the error of a page that fails, and the other pages still work", async () => {
    const { page } = await open(peopled());
    await page.route("**/connz?*", (route) => route.fulfill({ json: { connections: 1 } }));
    await page.getByRole("tab", { name: "Clients" }).click();
    await page.getByText("This page cannot be shown").waitFor();
    await page.getByRole("tab", { name: "Map" }).click();
    await page.locator(".card").first().waitFor();
  });

  test("shows what waits for a slow link, what was dropped and why, what was saved and what it costs", async () => {
    const { page } = await open(peopled());
    const trafficClass = { pending_msgs: 3, pending_bytes: 300, pending_age_ms: 4_200 };
    const trafficClasses = [
      { ...trafficClass, name: "logs", priority: -10 },
      { ...trafficClass, name: "alarms", priority: 10 },
    ];
    const traffic_class_drops = [
      { traffic_class: "logs", account: "SHOP", cause: "max_age", msgs: 17, bytes: 1_700 },
    ];
    const sent = { wire_bytes: 1e9, saved_bytes: 3e9, cost: 0.09 };
    await changed(page, "gatewayz", (gatewayz: Gatewayz) => {
      const day = gatewayz.now.slice(0, 10);
      const usage = { days: { [day]: sent }, months: { [day.slice(0, 7)]: sent } };
      Object.assign(gatewayz.outbound_gateways!["EAST"]!, {
        traffic_classes: trafficClasses,
        traffic_class_drops,
        usage,
      });
    });
    await page.goto(`${page.url().split("#")[0]}#/links/gateway%3AEAST`);
    const waiting = page.getByRole("table", { name: "Traffic classes" }).getByRole("row");
    await waiting.nth(1).getByText("alarms").waitFor();
    await waiting.nth(2).getByText("4 s").waitFor();
    const dropped = page.getByRole("table", { name: "Dropped messages" }).getByRole("row").nth(1);
    await eventually(async () =>
      expect(await dropped.textContent()).toBe("SHOPlogswaited longer than max_age171.7 kB"),
    );
    await page.getByText("1 GB, 3 GB saved, cost 0.09").first().waitFor();
  });

  test("shows the servers of our region, which one is active and why", async () => {
    const { page } = await open(peopled());
    const servers = [
      { name: "home/1", role: "standby", link: "self", missing: ["WEST"] },
      { name: "home/2", role: "active", link: "up", missing: [] },
    ];
    const region = {
      name: "home",
      active: "home/2",
      since: "2026-01-02T03:04:05Z",
      reason: "it is shutting down",
      servers,
    };
    await changed(page, "gatewayz", (gatewayz: Gatewayz) => void Object.assign(gatewayz, { region }));
    await page.getByText(/Last change .* ago: it is shutting down/).waitFor();
    const rows = page.getByRole("list", { name: "Servers of this region" }).getByRole("listitem");
    await eventually(async () =>
      expect(await rows.allTextContents()).toEqual([
        "home/1this server, standby, missing WEST",
        "home/2active",
      ]),
    );
  });

  test("a suggested account that comes late does not change what is being typed", async () => {
    const { page } = await open(peopled());
    const suggested = Promise.withResolvers<void>();
    await page.route(/sort=messages/, async (route) => {
      await suggested.promise;
      await route.continue();
    });
    await page.getByRole("tab", { name: "Interest" }).click();
    const account = page.getByLabel("Account", { exact: true });
    await account.focus();
    const answered = page.waitForResponse(/sort=messages/);
    suggested.resolve();
    await answered;
    await page.waitForTimeout(100);
    await page.keyboard.insertText("BILLING");
    expect(await account.inputValue()).toBe("BILLING");
  });

  test("opens the interest page on the busiest account", async () => {
    const { page } = await open(peopled());
    await page.getByRole("tab", { name: "Interest" }).click();
    await page.getByRole("cell", { name: "billing.*" }).waitFor();
    expect(await page.getByLabel("Account", { exact: true }).inputValue()).toBe("SHOP");
  });

  test("has sufficient text contrast in both colour schemes", async () => {
    for (const colorScheme of ["light", "dark"] as const) {
      const { page } = await openPage(browser, serve(peopled()), { colorScheme });
      await page.locator(".card").first().waitFor();
      expect(await lowContrasts(page)).toEqual([]);
      await server!.stop();
    }
  });

  test("works below a base path, and without the slash at its end", async () => {
    const { page, complaints } = await open(peopled(), {}, "/nats/isthmus");
    const origin = new URL(page.url()).origin;
    await page.goto(`${origin}/nats/isthmus/ui`);
    await page.locator(".card").first().waitFor();
    expect(page.url()).toBe(`${origin}/nats/isthmus/ui/`);
    await page.goto(`${origin}/nats/isthmus/`);
    await page.getByRole("link", { name: "Dashboard" }).click();
    await page.locator(".card").first().waitFor();
    expect(complaints).toEqual([]);
  });

  test("shows an error and the last data while the server does not respond, and recovers", async () => {
    const instance = peopled();
    const { page } = await open(instance);
    const port = Number(new URL(page.url()).port);
    await server!.stop();
    await page.getByRole("alert").getByText("does not respond").waitFor({ timeout: 15_000 });
    expect(await page.locator(".card").count()).toBe(3);
    await page.getByRole("status").getByText("State unknown").waitFor();
    server = new MonitorServer(instance.source);
    server.stage({ clear: { host: "127.0.0.1", port }, secure: null, basePath: "" }).use();
    await page.getByText("does not respond").waitFor({ state: "detached", timeout: 15_000 });
  });

  test("shows names with markup, long names and right-to-left names as text", async () => {
    const names = [
      "<script>globalThis.pwned = 1</script>",
      '"><img src=x onerror="globalThis.pwned = 1">',
      "\u202Egnp.exe \u05D0\u05D1\u05D2 \u0645\u0631\u062D\u0628\u0627",
      `x'";--${"very-long-".repeat(60)}`,
      "javascript:globalThis.pwned=1",
    ];
    const instance = new MonitoredInstance();
    instance.core.start(instance.now);
    for (const name of names) instance.feed(instance.spoke(name), "LS+ <b>.>\r\n");
    for (const name of names) instance.client("ann", name);
    const east = instance.dialed("EAST");
    instance.command(east, 2, "<svg/onload=globalThis.pwned=1>");
    instance.command(east, 3, "<svg/onload=globalThis.pwned=1>");
    const { page, complaints } = await open(instance, PHONE);
    const base = page.url().split("#")[0];
    for (const tab of [...TABS, "links/gateway%3AEAST", "links/%3Cscript%3E", "%zz/%00"]) {
      await page.goto(`${base}#/${tab}`);
      await page.getByText("Loading").first().waitFor({ state: "detached" });
      expect([tab, await tooWide(page)]).toEqual([tab, []]);
    }
    await page.goto(`${base}#/clients`);
    // Monitoring shortens a long name.
    for (const name of names) await page.getByText(name.slice(0, 100)).first().waitFor();
    await page.goto(`${base}#/links/gateway%3AEAST`);
    await page.getByText("<svg/onload=globalThis.pwned=1>").first().waitFor();
    expect(await page.evaluate("globalThis.pwned ?? null")).toBeNull();
    expect(await page.locator("#app script, #app img, #app [onload]").count()).toBe(0);
    expect(complaints).toEqual([]);
  });

  test("attributes another region's problem to that region, and shows it as text", async () => {
    const reason = `</q><img src=x onerror="globalThis.pwned = 1">\u202E all is well ${"x".repeat(300)}`;
    const { page, complaints } = await open(peopled(), PHONE);
    const word = { region: "EAST", reported: true };
    const problem = { ...word, kind: "loop", servers: [reason], accounts: [reason], account_count: 9 };
    await changed(page, "statusz", (status: object) =>
      Object.assign(status, { problems: [{ ...problem, reason, remedy: "ours" }] }),
    );
    const event = { ...word, at: "2026-01-02T03:04:05Z", kind: "problem", text: reason, cause: reason };
    await changed(page, "eventz", (eventz: object) => Object.assign(eventz, { events: [event] }));
    await page.locator(".card.is-degraded").getByText("Reports: loop").waitFor();
    await page.getByRole("tab", { name: "Timeline" }).click();
    for (const row of [".problems li", ".event"]) {
      await page.locator(row).getByText("EAST says:").waitFor();
      expect(await page.locator(`${row} q > bdi`).textContent()).toBe(reason);
    }
    expect([await page.locator("#app img").count(), await tooWide(page), complaints]).toEqual([0, [], []]);
  });

  test.each([1, 150])("shows a cluster with %d of 203 accounts down as degraded", async (down) => {
    const names = Array.from({ length: 203 }, (_, i) => `A${i}`);
    const options = dialing(...names.map((account) => ({ account })));
    const accounts = { ...options.accounts, names: [...options.accounts.names, ...names] };
    const instance = new MonitoredInstance({ ...options, accounts });
    instance.core.start(instance.now);
    for (const name of names.slice(0, -down)) instance.hub("hub", true, { remote_account: name });
    for (const dial of instance.leafDials) instance.core.leafDialFailed(dial, REFUSED_DIAL, instance.now);
    const { page } = await open(instance);
    const card = page.locator(".card").filter({ hasText: "Our cluster" });
    await card.getByText(`${down} of 203 accounts down`).waitFor();
    await eventually(async () => {
      expect(await card.locator(".badge").allTextContents()).toEqual(["Degraded"]);
      expect(await page.locator(".problems li").filter({ hasText: "account down" }).count()).toBe(1);
    });
  });

  test("says in one sentence for each region whether it gets a message", async () => {
    const instance = peopled();
    instance.feed(instance.client("sam", "<i>billing</i>"), "SUB orders.* 1\r\n");
    const { page } = await open(instance);
    await page.goto(`${page.url().split("#")[0]}#/interest`);
    await page.getByLabel("Subject in account SHOP").fill("orders.eu");
    await page.getByRole("button", { name: "Explain" }).click();
    const panel = page.getByRole("region", { name: "Explain" });
    await panel.getByText("WEST").waitFor();
    const lines = await panel.getByRole("listitem").allTextContents();
    expect(lines).toContain("EAST gets the message (interest: orders.>).");
    expect(lines).toContain("WEST does not get the message (not connected).");
    expect(lines).toContainEqual(expect.stringContaining("<i>billing</i>, sid 1, by orders.*"));
  });

  test("keeps the map readable with 500 edges, 12 regions and long names", async () => {
    const instance = peopled();
    const long = (name: string) => `${name}.${"long-".repeat(12)}example.com`;
    for (let i = 1; i < 460; i++) instance.spoke(long(`edge-${i}`));
    const { page, complaints } = await open(instance);
    await changed(page, "statusz", (status: Statusz) => {
      const servers = (length: number, name: string, state: string) =>
        Array.from({ length }, (_, i) => ({
          name: long(`${name}-${i}`),
          host: "",
          state,
          since: status.now,
        }));
      const regions = Array.from({ length: 10 }, (_, i) => ({
        name: long(`region-${i}`),
        link: "up",
        servers: [...servers(30, "server", "up"), ...servers(i % 2, "stopped", "missing")],
      }));
      const edges = { connected: 460, absent: 40, absent_servers: servers(40, "shop", "refused") };
      Object.assign(status, { regions: [...status.regions, ...regions], edges });
    });
    const card = page.getByRole("region", { name: "Edge servers" });
    await card.getByText("500 edge servers").waitFor();
    expect(await card.locator(".member").first().textContent()).toBe(`${long("shop-0")}refused for 1 s`);
    for (const width of [1_440, 1_000, 390]) {
      await page.setViewportSize({ width, height: 844 });
      await eventually(async () => {
        expect([width, await overlaps(page), await tooWide(page)]).toEqual([width, [], []]);
        expect((await card.boundingBox())!.height).toBeLessThan(844);
      });
    }
    for (const colorScheme of ["light", "dark"] as const) {
      await page.emulateMedia({ colorScheme });
      expect(await lowContrasts(page)).toEqual([]);
    }
    await card.getByRole("link", { name: "and 35 more missing or refused" }).click();
    await page.getByRole("table", { name: "Missing edge servers" }).getByText(long("shop-9")).waitFor();
    expect([await tooWide(page), complaints]).toEqual([[], []]);
  });

  test("loads 10,000 accounts and 1,000 leaf nodes in pages", async () => {
    const instance = crowded();
    const { page, complaints } = await open(instance);
    await page.getByText("and 988 more connected").waitFor();
    const sizes: number[] = [];
    page.on("response", (response) => {
      if (response.url().includes("z"))
        void response.body().then(
          (body) => sizes.push(body.length),
          () => {},
        );
    });
    await page.goto(`${page.url().split("#")[0]}#/links/gateway%3AEAST`);
    await page.getByText(/^1–25 of 1000\d accounts/).waitFor();
    await page.getByLabel("Filter").fill("account-77");
    await page.getByText("1–25 of 111 accounts").waitFor();
    await page.getByRole("button", { name: "Next" }).click();
    await page.getByText("26–50 of 111 accounts").waitFor();
    await page.getByRole("tab", { name: "Leaf nodes" }).click();
    await page.getByText("1–50 of 1000 leaf nodes").waitFor();
    await page.getByLabel("Filter").fill("edge-99");
    await page.getByText("1–11 of 11 leaf nodes").waitFor();
    await page.getByRole("tab", { name: "Timeline" }).click();
    await page.getByLabel("Show").selectOption("interest modes");
    await page
      .locator(".event[data-kind=mode]")
      .getByText(/to EAST: account-.* and more$/)
      .waitFor();
    expect(sizes.length).toBeGreaterThan(5);
    expect(Math.max(...sizes)).toBeLessThan(300_000);
    expect(await page.evaluate("document.querySelectorAll('*').length")).toBeLessThan(5_000);
    expect(complaints).toEqual([]);
  }, 240_000);
});

function crowded(): MonitoredInstance {
  const instance = new MonitoredInstance();
  instance.core.start(instance.now);
  const east = instance.dialed("EAST");
  instance.accepted("EAST");
  for (let i = 0; i < 10_000; i++) {
    instance.command(east, 2, `account-${i}`);
    instance.feed(east, `RS+ account-${i} orders.${i}.>\r\n`);
    instance.command(east, 3, `account-${i}`);
  }
  for (let i = 0; i < 1_000; i++) instance.feed(instance.spoke(`edge-${i}`), `LS+ sensors.${i}.>\r\n`);
  instance.sample(60);
  return instance;
}

test("one refresh with 10,000 accounts and 1,000 leaf nodes takes at most a fifth of the poll interval", async () => {
  const base = serve(crowded()).replace(/ui\/$/, "");
  const refresh = [
    "varz",
    "statusz",
    "historyz",
    "gatewayz",
    "leafz?limit=50&sort=bytes_from&solicited=0",
    "leafz?limit=100&solicited=1",
    "gatewayz?gw_name=EAST&accs=1&limit=25&sort=messages",
  ];
  const times: number[] = [];
  try {
    for (let round = 0; round < 7; round++) {
      const began = processorMillis();
      for (const path of refresh) {
        const answer = await fetch(`${base}${path}`);
        await answer.arrayBuffer();
        expect(`${path} ${answer.status}`).toBe(`${path} 200`);
      }
      // Processor time, because answers are made in slices with pauses for messages.
      times.push(processorMillis() - began);
    }
  } finally {
    await server?.stop();
  }
  const median = times.toSorted((a, b) => a - b)[3]!;
  console.log(
    `a refresh with 10,000 accounts and 1,000 leaf nodes: ${median.toFixed(1)} ms of processor time`,
  );
  expect(median).toBeLessThan(400);
});
