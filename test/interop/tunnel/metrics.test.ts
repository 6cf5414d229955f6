// Grafana's dashboard and the alerts, evaluated by Prometheus on the metrics of real tunnels. East has two
// servers and west one, each with a tunnel. North's server has none.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import type { Superclusterz } from "../../../src/monitoring/api/shapes/superclusterz.ts";
import { whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { metricsAt, monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { seededBytes } from "../../lab/seed.ts";
import { describeUnless, whyNo } from "../../lab/skip.ts";
import { panelsOf, withVariables } from "../../lab/tools/grafana.ts";
import {
  evaluate,
  firedAlerts,
  isLossAlert,
  PROMTOOL,
  type Result,
  type Scrapes,
} from "../../lab/tools/promtool.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { collect, reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

/** East has configured a price; the other regions get that of Grafana's variable. */
const PRICES = { east: 0.09, variable: 0.02 };
const VARIABLES = {
  from: ".*",
  to: ".*",
  price: `${PRICES.variable}`,
  __range: "1h",
  __rate_interval: "15m",
};
const LINK = { max_rate: "200KB", traffic_classes: [{ name: "bulk", subjects: ["bulk"], max_age: "4s" }] };

let cluster: SuperCluster;
/** Before any traffic, and after it. */
let idle: Scrapes;
let healthy: Scrapes;

/** Scrapes all tunnels until their metrics together match `wanted`, and not `unwanted`. */
function scrape(wanted: RegExp, unwanted?: RegExp): Promise<Scrapes> {
  return eventually(async () => {
    const tunnels = cluster.tunnels().filter(({ running }) => running);
    const texts = await Promise.all(tunnels.map(async (each) => [each.name, await metricsAt(each)] as const));
    const all = texts.map(([, text]) => text).join("");
    expect(all).toMatch(wanted);
    if (unwanted !== undefined) expect(all).not.toMatch(unwanted);
    return Object.fromEntries(texts);
  }, 40_000);
}

/** The results of each panel, by its title. */
async function board(...phases: readonly Scrapes[]): Promise<Record<string, Result[]>> {
  const panels = panelsOf("isthmus");
  const queries = panels.flatMap(({ targets }) => targets.map(({ expr }) => withVariables(expr, VARIABLES)));
  expect(queries.length).toBe(panels.length);
  const results = await evaluate(queries, ...phases);
  return Object.fromEntries(panels.map(({ title }, i) => [title, results[i]!]));
}

/** On a busy machine a first connection can time out, which is a possible loss for an hour. */
async function alertsButLosses(...phases: readonly Scrapes[]): Promise<string[]> {
  return (await firedAlerts(...phases)).filter((alert) => !isLossAlert(alert));
}

function byLink(results: readonly Result[] = []): Record<string, number> {
  return Object.fromEntries(results.map(({ labels: { from, to }, value }) => [`${from} ${to}`, value]));
}

/** Sends 200 kB, half of which are zeros. */
async function send(from: string, index: number, to: string): Promise<void> {
  const [sender, receiver] = [await cluster.client(from, { index }), await cluster.client(to)];
  const subject = `orders.${from}.${index}`;
  const orders = await collect(receiver, subject);
  await reaches(sender, receiver);
  for (let i = 0; i < 200; i++) sender.publish(subject, seededBytes(1_000).fill(0, 500));
  await orders.has(200);
}

const SKIP = whyAbsent("2.15") ?? whyNoIsthmus() ?? whyNo("promtool", PROMTOOL);

describeUnless(SKIP, "the metrics of tunnels", () => {
  beforeAll(async () => {
    cluster = new SuperCluster({
      regions: ["east", "west", "north"],
      servers: (region) => (region === "east" ? 2 : 1),
      tunnels: "beside",
      // Without a price, the default compresses only if the measured round trip is long.
      entry: (region) => ({
        link: region === "east" ? { ...LINK, price_per_gb: PRICES.east } : { compression: 1 },
      }),
    });
    const hosts = [...cluster.hosts("east"), ...cluster.hosts("west")];
    await Promise.all([...hosts.map((host) => host.enable()), cluster.servers("north")[0]!.start()]);
    await cluster.linked();
    idle = await scrape(/^isthmus_link_delay_seconds/m, /^isthmus_problems/m);
    await Promise.all([
      send("east", 0, "west"),
      send("east", 1, "west"),
      send("west", 0, "east"),
      send("north", 0, "west"),
    ]);
    healthy = await scrape(/^isthmus_link_delay_seconds/m, /^isthmus_problems/m);
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test("add up to the super-cluster's totals, count each flow once, and fill every panel except the fault panel", async () => {
    // The servers keep sending their statistics, so the totals are read soon after the scrape.
    const { totals } = await monitor<Superclusterz>(cluster.tunnels("west")[0]!, "superclusterz");
    const panels = await board(idle, healthy);
    const totalOf = (title: string): number => panels[title]![0]!.value;
    expect(Object.keys(panels).filter((title) => panels[title]!.length === 0)).toEqual(["Hop at fault"]);
    expect(totalOf("On the wire") / totals.wire_bytes!).toBeWithin(0.95, 1.05);
    expect(totalOf("Saved by compression") / totals.saved_bytes!).toBeWithin(0.95, 1.05);
    // Each sender has sent 200 kB, of which a tunnel saves half.
    const cost = byLink(panels["Money spent, by link"]);
    expect((cost["east west"]! * 1e9) / PRICES.east).toBeWithin(200_000, 260_000);
    expect((cost["west east"]! * 1e9) / PRICES.variable).toBeWithin(100_000, 140_000);
    expect((cost["north west"]! * 1e9) / PRICES.variable).toBeWithin(200_000, 260_000);
    const saved = (200_000 * PRICES.east + 100_000 * PRICES.variable) / 1e9;
    expect(totalOf("Money saved") / saved).toBeWithin(0.9, 1.3);
    expect([totalOf("Tunnels missing"), totalOf("Counted as lost")]).toEqual([0, 0]);
    expect(byLink(panels["Delivery"])).toEqual({
      "east north": 0,
      "east west": 0,
      "west east": 0,
      "west north": 0,
    });
    expect(await alertsButLosses(idle, healthy)).toEqual([]);
  });

  test("show a link at its max_rate as late, with its hop, its delay and what it has lost", async () => {
    const [sender, receiver] = [await cluster.client("east"), await cluster.client("west")];
    await collect(receiver, "bulk");
    await reaches(sender, receiver);
    const load = setInterval(() => sender.publish("bulk", seededBytes(50_000)), 50);
    const isLate = /^isthmus_link_deliveries\{from="east",to="west",state="late",hop="local tunnel"/m;
    await scrape(/^isthmus_link_lost_messages_total\S+ [1-9]/m);
    const late = await scrape(isLate, /severity="critical"/).finally(() => clearInterval(load));
    const panels = await board(healthy, late);
    const labels = { from: "east", to: "west", hop: "local tunnel" };
    expect(panels["Hop at fault"]).toContainEqual({ labels, value: 1 });
    expect(byLink(panels["Delay"])["east west"]).toBeGreaterThan(1);
    expect(byLink(panels["Losses"])["east west"]).toBeGreaterThan(0);
    expect(panels["Counted as lost"]![0]!.value).toBeGreaterThan(0);
    expect(await alertsButLosses(healthy, late)).toEqual(["warning IsthmusDeliveryLate east"]);
    expect(await firedAlerts(late)).toContain("warning IsthmusMessagesLost east");
  });

  test("show a dead tunnel as missing, and keep what it has counted", async () => {
    await cluster.tunnels("west")[0]!.kill();
    const stopped = /severity="critical".*^isthmus_link_deliveries\{from="east",to="west",state="stopped"/ms;
    const dead = { ...(await scrape(stopped)), "tunnel.west-1": "" };
    const panels = await board(healthy, dead);
    expect(panels["Tunnels missing"]![0]!.value).toBe(1);
    expect(panels["Tunnels"]!.find(({ value }) => value === 0)!.labels["server"]).toBe("west-1");
    expect(byLink(panels["Delivery"])).toMatchObject({ "east west": 2 });
    expect(byLink(panels["Delivery"])).not.toHaveProperty("west east");
    expect(byLink(panels["Money spent, by link"])["west east"]).toBeGreaterThan(0);
    expect(await alertsButLosses(healthy, dead)).toEqual([
      "critical IsthmusOutage east",
      "critical IsthmusTunnelMissing west",
    ]);
  });
});
