// What a survey shows, on one screen and in a browser: of 3 real servers, and of 90 with hostile names. One
// client plays those 90.

import { afterAll, beforeAll, expect, test } from "bun:test";
import { join } from "node:path";
import type { NatsConnection } from "@nats-io/transport-node";
import type { Browser } from "playwright-core";
import { isthmus } from "../../lab/admin.ts";
import { listen, Steady, urlOf } from "../../lab/survey.ts";
import { describeInBrowser, launchBrowser, openPage, PHONE } from "../../lab/tools/browser.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { World } from "../../lab/topology/world.ts";

const HOSTILE = `<img src=x onerror=alert(1)>"'</svg>\x1b[2J\u202e\n`;
const REGIONS = [HOSTILE, "__proto__", ...Array.from({ length: 8 }, (_, at) => `region-${at}`)];

/** Answers for 9 servers in each region. The links from the first region are congested. */
function play(client: NatsConnection): void {
  const begunAt = Date.now();
  const answerOf = (name: string, region: string, index: number): object => {
    const [messages, now] = [Date.now() - begunAt, new Date().toISOString()];
    const bytes = 1_000 * messages;
    if (name === "STATZ") {
      const counts = { gateways: { msgs: messages, bytes } };
      return { now, account_statz: [HOSTILE, "APP"].map((acc) => ({ acc, sent: counts, received: counts })) };
    }
    const counts = { in_msgs: messages, in_bytes: bytes, out_msgs: messages, out_bytes: bytes, rtt: "80ms" };
    const others = REGIONS.map((other, at) => [other, at] as const).filter(([other]) => other !== region);
    const pending_bytes = region === HOSTILE ? 5e6 : 0;
    return {
      now,
      outbound_gateways: Object.fromEntries(
        others.map(([other, cid]) => [other, { connection: { ...counts, cid, pending_bytes } }]),
      ),
      inbound_gateways: Object.fromEntries(
        others.map(([other, at]) => [
          other,
          [{ connection: { ...counts, cid: 10 + at, name: `${at}x${index}` } }],
        ]),
      ),
    };
  };
  client.subscribe("$SYS.REQ.*.PING.*", {
    callback: (_, request) => {
      for (const garbage of ["{", "null", "\x1f\x8b", '{"server":7,"data":[]}']) request.respond(garbage);
      for (const [at, cluster] of REGIONS.entries()) {
        for (let index = 0; index < 9; index++) {
          const server = {
            id: `${at}x${index}`,
            name: `${cluster}-${index}`,
            cluster,
            ver: `2.15.4${HOSTILE}`,
          };
          request.respond(
            JSON.stringify({ server, data: answerOf(request.subject.split(".")[4]!, cluster, index) }),
          );
        }
      }
    },
  });
}

describeInBrowser("the report of a survey", () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchBrowser();
  });
  afterAll(() => browser.close());

  async function reportOf(dir: string, ...flags: readonly string[]) {
    const file = join(dir, "survey.html");
    const { code, out, err } = await isthmus("survey", "--seconds=3", "--html", file, ...flags);
    expect([code, err]).toEqual([0, ""]);
    const lines = out.trimEnd().split("\n");
    expect(lines.length, out).toBeLessThanOrEqual(23);
    expect(lines.filter((line) => Bun.stringWidth(line) > 80)).toEqual([]);
    const { page, complaints } = await openPage(browser, `file://${file}`, PHONE);
    expect(await page.evaluate<number>("document.documentElement.scrollWidth")).toBe(PHONE.viewport.width);
    expect(await page.locator("script, img, link, iframe, [src], [href], [onerror]").count()).toBe(0);
    expect(await page.content()).not.toMatch(/NaN|undefined|Infinity/);
    expect(complaints).toEqual([]);
    return { out, page };
  }

  test.concurrent("has a map, charts, tables and the verdict for 3 servers", async () => {
    await using cluster = await SuperCluster.up({ tunnels: 0, regions: ["east", "west", "north"] });
    await listen(await cluster.client("east"), "orders");
    using _ = new Steady(await cluster.client("west"), "orders", 300, "JSON", 1_000);
    const [system, app] = ["SYS", "APP"].map((account) => urlOf(cluster.servers("east")[0]!, account));
    const { out, page } = await reportOf(cluster.world.dir, "-s", system!, "--sample", app!, "--price=1");
    const row = /^west → east +ok .*$/m.exec(out)![0].split(/ {2,}/);
    expect(
      (await page.locator("#links tbody tr").first().locator("td").allTextContents()).slice(0, -1),
    ).toEqual(row);
    expect(await page.locator("h1").textContent()).toBe("Tunnels would save money.");
    expect(await page.locator("#map .region > text:first-of-type").allTextContents()).toEqual([
      "east",
      "north",
      "west",
    ]);
    expect(await page.locator("#map .link").count()).toBe(6);
    expect((await page.locator(".chart path").first().boundingBox())!.width).toBeGreaterThan(200);
  });

  test.concurrent("fits 90 servers, and shows their names as text", async () => {
    await using world = new World();
    // A server without a system account leaves these subjects to its clients.
    const server = await world.run("stage", "2.15", { no_sys_acc: true });
    const client = await world.client("stage");
    play(client);
    await client.flush();
    const { out, page } = await reportOf(world.dir, "-s", server.clientUrl, "--seconds=9");
    expect(out).toMatch(/^10 regions, 90 servers.*all 90 links.*Tunnels would help/s);
    expect(out).not.toMatch(/[\x00-\x09\x0b-\x1f\u202e]/);
    expect(await page.locator("h1").textContent()).toContain("<img src=x onerror=alert(1)>");
    expect([
      await page.locator("#map .link").count(),
      await page.locator("#map .link.congested").count(),
    ]).toEqual([90, 9]);
    const boxes = await Promise.all(
      (await page.locator("#map circle").all()).map((circle) => circle.boundingBox()),
    );
    const overlaps = boxes.filter((a) =>
      boxes.some((b) => a !== b && Math.hypot(a!.x - b!.x, a!.y - b!.y) < a!.width),
    );
    expect([boxes.length, overlaps]).toEqual([10, []]);
    expect(await page.locator("#links tbody tr:visible").count()).toBe(9);
    await page.locator("#links summary").click();
    expect(await page.locator("#links tbody tr:visible").count()).toBe(91);
  });
});
