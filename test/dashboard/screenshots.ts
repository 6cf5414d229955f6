// `bun test/dashboard/screenshots.ts`: takes the screenshots in docs/images from running sidecars.

import { join } from "node:path";
import { findChromium, launchBrowser, openPage } from "../lab/tools/browser.ts";
import { REPO_ROOT } from "../lab/tools/nats-server.ts";
import { loginOf } from "../lab/topology/description.ts";
import { withLogin } from "../lab/topology/sidecars.ts";
import { until } from "../lab/wait.ts";
import { speak } from "./regions.ts";
import { clientsAt, sidecarsUp, yields } from "./sidecars.ts";

const IMAGES = join(REPO_ROOT, "docs/images");
const BYTES_MAX = 200_000;

/** Time before the screenshots in milliseconds: the small charts of the map show five minutes. */
const WARM_MILLIS = Number(process.env["WARM_MILLIS"] ?? 300_000);

/** The sender, the receiver and the messages a second of each flow. */
const TALKS = [
  ["frankfurt-nats", "singapore-nats", 420],
  ["singapore-nats", "frankfurt-nats", 170],
  ["frankfurt-nats", "virginia", 130],
  ["virginia", "frankfurt-nats", 290],
] as const;

if (findChromium() === undefined) throw new Error("there is no Chromium; run: bun test/lab/tools/fetch.ts");
const world = await sidecarsUp(["BILLING", "SENSORS"]);
const browser = await launchBrowser();
try {
  for (const [from, to, perSecond] of TALKS) {
    const [sender, receiver] = await clientsAt(world, from, to);
    receiver!.subscribe(`orders.${from}.${to}`, { callback: () => {} });
    speak(sender!, `orders.${from}.${to}`, 220, perSecond);
  }
  await Bun.sleep(WARM_MILLIS);
  await take("map-light", "map", 990);
  await take("map-dark", "map", 990, "dark");
  await until("the standby takes over", () => yields("frankfurt/1"), 60_000);
  await Bun.sleep(10_000);
  await world.member("frankfurt/2").kill();
  await Bun.sleep(15_000);
  await world.member("frankfurt/2").start();
  await world.member("frankfurt/1").reload((config) => ({ ...config, max_connections: 1_000 }));
  const login = { user: loginOf("BILLING").user, password: "expired" };
  for (const name of ["singapore/2", "singapore/1"])
    await world.member(name).reload(withLogin("BILLING", login));
  await Bun.sleep(25_000);
  await take("timeline-light", "timeline", 730);
} finally {
  await browser.close();
  await world.close();
}
process.exit(0);

async function take(name: string, tab: string, height: number, colorScheme: "light" | "dark" = "light") {
  const url = `${world.member("frankfurt/1").monitorUrl}/ui/#/${tab}`;
  const viewport = { width: 1_200, height };
  const { page } = await openPage(browser, url, { viewport, colorScheme, reducedMotion: "reduce" });
  await page.locator(".chart canvas, .event").first().waitFor();
  await page.waitForLoadState("networkidle");
  const { length } = await page.screenshot({ path: join(IMAGES, `${name}.png`) });
  await page.context().close();
  console.log(`${name}.png: ${Math.round(length / 1_000)} kB`);
  if (length > BYTES_MAX) throw new Error(`${name}.png is larger than ${BYTES_MAX} bytes`);
}
