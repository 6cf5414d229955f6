// The Grafana dashboard for gateway boxes, as Prometheus evaluates it over the metrics of real boxes.

import { expect, setDefaultTimeout, test } from "bun:test";
import { whyAbsent, whyNoIsthmus } from "../../lab/member.ts";
import { metricsAt } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNo } from "../../lab/skip.ts";
import { panelsOf, withVariables } from "../../lab/tools/grafana.ts";
import { evaluate, PROMTOOL, type Scrapes } from "../../lab/tools/promtool.ts";
import { World } from "../../lab/topology/world.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(120_000);
guardProcesses();

/** By the title of each panel, the value of each of its lines. */
async function board(scrapes: Scrapes): Promise<Record<string, Record<string, number>>> {
  const targets = panelsOf("sidecars").flatMap(({ title, targets }) =>
    targets.map((each) => ({ title, ...each })),
  );
  const queries = targets.map(({ expr }) => withVariables(expr, { instance: ".*", __rate_interval: "5m" }));
  const results = await evaluate(queries, scrapes);
  const shown: Record<string, Record<string, number>> = {};
  for (const [i, { title, legendFormat }] of targets.entries()) {
    shown[title] ??= {};
    for (const { labels, value } of results[i]!)
      shown[title][legendFormat.replace(/\{\{(\w+)\}\}/g, (_, name: string) => labels[name] ?? "")] = value;
  }
  return shown;
}

/** What a box adds when servers have been absent for most of a minute. */
const FAULTS = `isthmus_server_missing_info{region="west",server="west2",host="w2"} 1
isthmus_edge_absent_info{region="east",account="A",edge="edge-9",host="e9",state="refused"} 1
`;

describeUnless(whyAbsent("2.15") ?? whyNoIsthmus() ?? whyNo("promtool", PROMTOOL), "two boxes:", () => {
  test("Grafana shows their clients, edge servers, routes and losses, and who is missing", async () => {
    await using world = await World.up({
      clusters: [
        { name: "east", kind: "isthmus", servers: 2, gateways: ["west"], accounts: ["A"] },
        { name: "west", kind: "2.15", gateways: ["east"], accounts: ["A"] },
        { name: "edge", kind: "2.15", accounts: ["A"] },
      ],
      links: [{ from: "edge", to: "east", account: "A", only: () => 0 }],
    });
    for (const index of [0, 1, 1]) await world.client("east", { account: "A", index });
    const scrape = (index: number, ...wanted: RegExp[]) =>
      eventually(async () => {
        const text = await metricsAt(world.member("east", index));
        for (const line of wanted) expect(text).toMatch(line);
        return text;
      });
    // A box reviews its peers once a second, so it may know the edge server before it knows west's server.
    const knowsAll = [/^isthmus_edges\{.*"up"\} 1$/m, /^isthmus_servers\{region="west",state="up"\} 1$/m];
    // The pool has three routes, and the system account has a fourth.
    const hasRoute = /^isthmus_connections\{kind="route"\} 4$/m;
    const [east1, east2] = [await scrape(0, ...knowsAll, hasRoute), await scrape(1, ...knowsAll, hasRoute)];
    const healthy = await board({ east1, east2 });
    expect(healthy).toMatchObject({
      Clients: { east1: 1, east2: 2 },
      "Edge servers": { "east up": 1, "east missing": 0, "east refused": 0, "at east1": 1, "at east2": 0 },
      Routes: { east1: 4, east2: 4 },
      "Missing servers": { east: 0, west: 0 },
      "Lost messages in the last hour": { "east1: lost in east": 0, "east2: unconfirmed in east": 0 },
      "Regions (1 = reached by the active server)": { "east → west": 1 },
    });
    expect(healthy["Who is missing"]).toEqual({});

    await world.member("east", 1).kill();
    const alone = await scrape(0, /^isthmus_servers\{region="east",state="missing"\} 1$/m);
    expect(await board({ east1: alone + FAULTS, east2: "" })).toMatchObject({
      Routes: { east1: 0 },
      "Missing servers": { east: 1 },
      "Who is missing": { "west: west2 at w2": 1, "east: edge edge-9 at e9, refused": 1 },
    });
  });
});
