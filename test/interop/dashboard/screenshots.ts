// `bun test/interop/dashboard/screenshots.ts`: takes the screenshots in docs/images from running
// sidecars and boxes. Arguments name the images to take, such as traffic-light; the default is all.

import { join } from "node:path";
import { findChromium, launchBrowser, openPage } from "../../lab/tools/browser.ts";
import { REPO_ROOT } from "../../lab/tools/nats-server.ts";
import { loginOf } from "../../lab/topology/description.ts";
import { withLogin } from "../../lab/topology/sidecars.ts";
import { World } from "../../lab/topology/world.ts";
import { until } from "../../lab/wait.ts";
import { speak } from "./regions.ts";
import { clientsAt, sidecarsUp, yields } from "./sidecars.ts";

const IMAGES = join(REPO_ROOT, "docs/images");
const WANTED = process.argv.slice(2);
const BYTES_MAX = 200_000;

/** Time before the screenshots in milliseconds: the small charts of the map show five minutes. */
const WARM_MILLIS = Number(process.env["WARM_MILLIS"] ?? 300_000);

/** The sender, the receiver, the subject, the bytes and the messages per second of each flow. */
const TALKS = [
  ["frankfurt-nats", "singapore-nats", "orders.*.created", 420, 240],
  ["frankfurt-nats", "singapore-nats", "stock.changed", 120, 150],
  ["frankfurt-nats", "singapore-nats", "catalog.snapshot", 24_000, 2],
  ["frankfurt-nats", "singapore-nats", "orders.export.customers", 900, 1],
  ["singapore-nats", "frankfurt-nats", "shipments.*.scanned", 220, 150],
  ["singapore-nats", "frankfurt-nats", "payments.settled", 640, 20],
  ["frankfurt-nats", "virginia", "prices.changed", 220, 130],
  ["virginia", "frankfurt-nats", "returns.*.opened", 220, 290],
] as const;

const EDGES = ["berlin", "lyon", "milan", "oslo", "porto", "vienna"];

if (findChromium() === undefined) throw new Error("there is no Chromium on the PATH");
const world = await sidecarsUp(["BILLING", "SENSORS"], {
  deny: ["orders.export.>"],
  link: { price_per_gb: 0.09 },
});
const boxes = await World.up({
  clusters: [
    { name: "europe", kind: "isthmus", servers: 2, gateways: ["america", "asia"] },
    { name: "america", kind: "2.15", servers: 2, gateways: ["europe", "asia"] },
    { name: "asia", kind: "isthmus", servers: 2, gateways: ["europe", "america"] },
    ...EDGES.map((name) => ({ name, kind: "2.15" }) as const),
  ],
  links: EDGES.map((from, at) => ({ from, to: "europe", only: () => at % 2 })),
});
const browser = await launchBrowser();
try {
  for (const [at, name] of EDGES.entries()) {
    const [edge, region] = await boxes.clients([name, at < 4 ? "america" : "asia"]);
    region!.subscribe(`orders.${name}.>`, { callback: () => {} });
    edge!.subscribe(`prices.${name}.>`, { callback: () => {} });
    speak(edge!, `orders.${name}.created`, 420, 60 + 20 * at);
    speak(region!, `prices.${name}.changed`, 220, 30);
  }
  for (const [from, to, pattern, bytes, perSecond] of TALKS) {
    const [sender, receiver] = await clientsAt(world, from, to);
    receiver!.subscribe(pattern.replace(/\..*/, ".>"), { callback: () => {} });
    speak(sender!, pattern, bytes, perSecond);
  }
  await Bun.sleep(WARM_MILLIS);
  await take("boxes-light", "map", 775, boxes.member("europe"));
  await take("map-light", "map", 870);
  await take("traffic-light", "traffic/singapore", 800);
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
  await Promise.all([world.close(), boxes.close()]);
}
process.exit(0);

async function take(name: string, tab: string, height: number, server = world.member("frankfurt/1")) {
  if (WANTED.length > 0 && !WANTED.includes(name)) return;
  const url = `${server.monitorUrl}/ui/#/${tab}`;
  const viewport = { width: 1_200, height };
  const { page } = await openPage(browser, url, { viewport, reducedMotion: "reduce" });
  await page.locator(".chart canvas, .event, .share").first().waitFor();
  await page.waitForLoadState("networkidle");
  const { length } = await page.screenshot({ path: join(IMAGES, `${name}.png`) });
  await page.context().close();
  console.log(`${name}.png: ${Math.round(length / 1_000)} kB`);
  if (length > BYTES_MAX) throw new Error(`${name}.png is larger than ${BYTES_MAX} bytes`);
}
