// `bun test/dashboard/screenshots.ts`: takes the screenshots in docs/images from a running topology. An
// argument selects those whose names contain it.

import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { findChromium, launchBrowser, openPage } from "../lab/tools/browser.ts";
import { REPO_ROOT } from "../lab/tools/nats-server.ts";
import { Regions, type Spoke } from "./regions.ts";
import { type Scene, sidecarsUp } from "./sidecars.ts";

const IMAGES = join(REPO_ROOT, "docs/images");
const BYTES_MAX = 200_000;

/** Time before the screenshots in milliseconds, so that the charts have data. */
const WARM_MILLIS = Number(process.env["WARM_MILLIS"] ?? 90_000);

const SPOKES: readonly Spoke[] = [
  { name: "edge-hamburg", account: "SENSORS", perSecond: 45 },
  { name: "edge-lyon", account: "SENSORS", perSecond: 30 },
  { name: "edge-turin", account: "SENSORS", perSecond: 12 },
];

const SLOW = { delayMillis: 40, bytesPerSecond: 20_000 };

interface Shot {
  readonly name: string;
  readonly hash: string;
  readonly scheme?: "dark";
  readonly width?: number;
  readonly height?: number;
  readonly act?: (page: Page) => Promise<void>;
}

const SHOTS: readonly Shot[] = [
  { name: "map-light", hash: "#/map", height: 916 },
  { name: "map-dark", hash: "#/map", scheme: "dark", height: 916 },
  { name: "link-dark", hash: "#/links/gateway%3Avirginia", scheme: "dark", height: 1_000 },
  { name: "slow-link-light", hash: "#/links/gateway%3Asingapore", height: 860 },
  { name: "timeline-light", hash: "#/timeline", height: 430 },
  { name: "interest-light", hash: "#/interest", height: 600, act: (page) => chooseOrders(page) },
];

const SIDECAR_SHOTS: readonly Shot[] = [
  { name: "region-light", hash: "#/map", height: 725 },
  { name: "region-explain-light", hash: "#/interest", height: 760, act: (page) => explainOrder(page) },
];

async function explainOrder(page: Page): Promise<void> {
  await page.getByLabel("Region or leaf node").selectOption("gateway:singapore/1");
  await page.getByLabel("Account", { exact: true }).fill("ORDERS");
  await page.getByLabel("Subject in account ORDERS").fill("orders.eu.1");
  await page.getByRole("button", { name: "Explain" }).click();
  await page.getByText("gets the message").first().waitFor();
}

async function chooseOrders(page: Page): Promise<void> {
  await page.getByLabel("Region or leaf node").selectOption("gateway:virginia");
  await page.getByLabel("Account", { exact: true }).fill("ORDERS");
  await page.getByText("orders.eu.>").first().waitFor();
}

async function regionsUp(): Promise<Scene> {
  const regions = await Regions.up(
    [
      { name: "virginia", kind: "2.15", tapped: true },
      // A slow link, which is compressed.
      { name: "singapore", kind: "isthmus", tapped: SLOW, gateway: { link: {} } },
      { name: "sydney", kind: "2.15" },
    ],
    SPOKES,
  );
  regions.world.tap("virginia").delay(21);
  await regions.talk(SPOKES);
  await regions.world.member("sydney").kill();
  return { url: regions.url, close: () => regions.close() };
}

async function main(only = ""): Promise<void> {
  if (findChromium() === undefined) throw new Error("there is no Chromium; run: bun test/lab/tools/fetch.ts");
  await takeAll(SHOTS, only, regionsUp);
  await takeAll(SIDECAR_SHOTS, only, sidecarsUp);
}

async function takeAll(all: readonly Shot[], only: string, up: () => Promise<Scene>): Promise<void> {
  const shots = all.filter(({ name }) => name.includes(only));
  if (shots.length === 0) return;
  const { url, close } = await up();
  const browser = await launchBrowser();
  try {
    const pages = await Promise.all(shots.map((shot) => open(browser, url, shot)));
    await Bun.sleep(WARM_MILLIS);
    for (const [i, page] of pages.entries()) await take(page, shots[i]!);
  } finally {
    await browser.close();
    await close();
  }
}

async function open(browser: Browser, url: string, shot: Shot): Promise<Page> {
  const { page } = await openPage(browser, `${url}${shot.hash}`, {
    viewport: { width: shot.width ?? 1_200, height: shot.height ?? 860 },
    colorScheme: shot.scheme ?? "light",
    reducedMotion: "reduce",
  });
  return page;
}

async function take(page: Page, { name, act }: Shot): Promise<void> {
  await act?.(page);
  await page.locator(".trouble").waitFor({ state: "detached" });
  const path = join(IMAGES, `${name}.png`);
  const { length } = await page.screenshot({ path });
  console.log(`${name}.png: ${Math.round(length / 1_000)} kB`);
  if (length > BYTES_MAX) throw new Error(`${name}.png is larger than ${BYTES_MAX} bytes`);
}

await main(process.argv[2]);
process.exit(0);
