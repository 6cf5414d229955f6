// `bun test/interop/survey/picture.ts`: makes docs/images/survey.png from a survey of nine real nats-servers
// in three regions. A mirror fills one link.

import { join } from "node:path";
import { jetstreamManager, StorageType } from "@nats-io/jetstream";
import { isthmus } from "../../lab/admin.ts";
import { delay, throttle } from "../../lab/faults/faults.ts";
import { contentOf, listen, Steady, urlOf } from "../../lab/survey.ts";
import { findChromium, launchBrowser, openPage } from "../../lab/tools/browser.ts";
import { REPO_ROOT } from "../../lab/tools/nats-server.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { until } from "../../lab/wait.ts";

const SECONDS = "60";
const ACCOUNTS = ["SHOP", "SENSORS"];
/** The one-way delay of the connections that each region accepts, in milliseconds. */
const DELAYS = { frankfurt: 40, virginia: 40, singapore: 80 };

/** The account, the sender, the receiver, and the arguments of Steady. */
const FLOWS = [
  ["SHOP", "singapore", "frankfurt", "payments.settled", 150, "JSON", 600],
  ["SHOP", "frankfurt", "singapore", "prices.changed", 80, "JSON", 300],
  ["SENSORS", "virginia", "frankfurt", "readings.hall7", 250, "binary records", 1_024],
] as const;

if (findChromium() === undefined) throw new Error("there is no Chromium on the PATH");
const regions = Object.keys(DELAYS);
await using stack = new AsyncDisposableStack();
const cluster = stack.use(
  new SuperCluster({ regions, servers: 3, tunnels: 0, jetstream: true, isTapped: true, accounts: ACCOUNTS }),
);
for (const [region, millis] of Object.entries(DELAYS)) delay(cluster.taps(region), millis);
throttle(cluster.taps("virginia"), 1_250_000);
for (const tap of cluster.taps()) tap.dialerAt = () => "anybody";
await cluster.start();
await cluster.linked();

const shop = await cluster.client("frankfurt");
const { streams } = await jetstreamManager(shop, { checkAPI: false });
const placed = (place: string) => ({ storage: StorageType.Memory, placement: { cluster: place, tags: [] } });
await until(
  "ORDERS exists",
  () => streams.add({ name: "ORDERS", subjects: ["orders.>"], ...placed("frankfurt") }),
  60_000,
);
for (let at = 0; at < 40_000; at++) {
  shop.publish("orders.created", contentOf("JSON", 4_000, at));
  if (at % 200 === 0)
    await shop.request("orders.created", contentOf("JSON", 4_000, -at), { timeout: 30_000 });
}
for (const [account, from, to, subject, rate, contents, size] of FLOWS) {
  await listen(await cluster.client(to, { account }), subject);
  stack.use(new Steady(await cluster.client(from, { account }), subject, rate, contents, size));
}
await streams.add({ name: "ORDERS_US", mirror: { name: "ORDERS" }, ...placed("virginia") });
await Bun.sleep(5_000);

const [file, home] = [join(cluster.world.dir, "survey.html"), cluster.servers("singapore")[0]!];
const logins = [...ACCOUNTS.map((account) => urlOf(cluster.servers()[0]!, account)), urlOf(home, "SHOP")];
const samples = logins.flatMap((url) => ["--sample", url]);
const flags = ["-s", urlOf(home, "SYS"), ...samples, "--seconds", SECONDS, "--price", "0.09", "--html", file];
const { out, err } = await isthmus("survey", ...flags);
console.log(out + err);
const browser = stack.adopt(await launchBrowser(), (each) => each.close());
const { page } = await openPage(browser, `file://${file}`, { viewport: { width: 1_100, height: 1_200 } });
const { y, height } = (await page.locator("#causes + p").boundingBox())!;
const clip = { x: 0, y: 0, width: 1_100, height: y + height + 8 };
await page.screenshot({ path: join(REPO_ROOT, "docs/images/survey.png"), clip });
