// `bun test/interop/dashboard/super-cluster-screenshot.ts`: takes docs/images/super-cluster-light.png from
// running tunnels.

import { join } from "node:path";
import { expectShown, launchBrowser, openPage } from "../../lab/tools/browser.ts";
import { REPO_ROOT } from "../../lab/tools/nats-server.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { eventually } from "../../lab/wait.ts";
import { speak } from "./regions.ts";

/** Time before the screenshot, in milliseconds. */
const WARM_MILLIS = Number(process.env["WARM_MILLIS"] ?? 60_000);

/** The delay of one direction at each region's entrance, in milliseconds. */
const DELAYS = { frankfurt: 44, singapore: 82, virginia: 46 };

await using cluster = new SuperCluster({
  regions: Object.keys(DELAYS),
  servers: (region) => (region === "frankfurt" ? 3 : 2),
  tunnels: "beside",
  isTapped: true,
  gateway: { link: { price_per_gb: 0.09 } },
});
for (const [region, millis] of Object.entries(DELAYS))
  for (const tap of cluster.taps(region)) tap.delay(millis);
await cluster.start();
await cluster.linked();
const talks: Timer[] = [];
for (const [i, region] of cluster.regions.entries()) {
  const client = await cluster.client(region);
  client.subscribe("orders.>", { callback: () => {} });
  talks.push(speak(client, `orders.${region}.*`, 300, 600 / (i + 1)));
}
await Bun.sleep(WARM_MILLIS);
await using browser = await launchBrowser();
const options = { viewport: { width: 1_200, height: 960 }, reducedMotion: "reduce" } as const;
const { page } = await openPage(browser, `${cluster.tunnels()[0]!.monitorUrl}/ui/`, options);
await eventually(() => expectShown(page, ".health", /^No problems$/), 40_000);
await page.screenshot({ path: join(REPO_ROOT, "docs/images/super-cluster-light.png") });
for (const talk of talks) clearInterval(talk);
