// Which alerts each failure fires, as Prometheus evaluates the rules. interop/failover/monitoring.test.ts
// gives them the metrics of real servers.

import { describe, expect, test } from "bun:test";
import { regionOf } from "../../src/lib/region-name.ts";
import { readPage } from "../lab/page.ts";
import { firedAlerts, NO_PROMTOOL, PROMTOOL, type Scrapes } from "../lab/tools/promtool.ts";

interface Situation {
  readonly servers?: readonly string[];
  readonly active?: readonly string[];
  readonly stopped?: readonly string[];
  /** The first server has no connection to the others. */
  readonly cut?: readonly string[];
  /** Further lines, by server. */
  readonly more?: Scrapes;
}

const SERVERS = ["east/1", "east/2", "west/1", "west/2"];

function scrapes(situation: Situation): Scrapes {
  const { servers = SERVERS, active = ["east/1", "west/1"], stopped = [], cut = [], more = {} } = situation;
  const textOf = (name: string): string => {
    const own = regionOf(name);
    const far = own === "east" ? "west" : "east";
    const isCut = (other: string) =>
      cut.includes(name) && cut.includes(other) && [name, other].includes(cut[0]!);
    const others = servers.filter((other) => other !== name);
    const linked = others.filter((other) => !stopped.includes(other) && !isCut(other));
    const up = (other: string) => Number(linked.includes(other));
    const standbys = [name, ...linked].filter((each) => regionOf(each) === own && !active.includes(each));
    return [
      `isthmus_region_active{gateway="${name}",region="${own}"} ${Number(active.includes(name))}`,
      `isthmus_region_standbys{region="${own}"} ${standbys.length}`,
      `isthmus_region_up{region="${far}",own_region="${own}"} ${Number(linked.map(regionOf).includes(far))}`,
      `isthmus_region_changes_total{region="${own}",reason="gone"} 0`,
      `isthmus_gateway_dropped_messages_total{gateway="${far}/2",region="${far}",cause="max_age"} 0`,
      ...others.map(
        (other) => `isthmus_gateway_up{gateway="${other}",region="${regionOf(other)}"} ${up(other)}`,
      ),
      ...others
        .filter((other) => regionOf(other) === own)
        .map((other) => `isthmus_region_link_up{region="${own}",server="${other}"} ${up(other)}`),
      more[name] ?? "",
    ].join("\n");
  };
  return Object.fromEntries(servers.map((name) => [name, stopped.includes(name) ? "" : textOf(name)]));
}

const HUB_DOWN = ["A", "B"].map((name) => `isthmus_leaf_remote_down_info{account="${name}"} 1`).join("\n");
const DROPS = 'isthmus_gateway_dropped_messages_total{gateway="east/2",region="east",cause="max_age"} 7';
const TOOK_OVER = 'isthmus_region_changes_total{region="east",reason="gone"} 1';

const FAILURES: [string, Situation, string[]][] = [
  ["nothing", {}, []],
  ["a region with one server", { servers: ["east/1", "west/1"] }, []],
  [
    "a stopped standby",
    { stopped: ["east/2"], more: { "west/1": DROPS } },
    ["warning IsthmusStandbyMissing east"],
  ],
  [
    "a third server stopped",
    { servers: [...SERVERS, "east/3"], stopped: ["east/3"] },
    ["warning IsthmusServerDown east/3"],
  ],
  [
    "a killed active server",
    { stopped: ["east/1"], active: ["east/2", "west/1"], more: { "east/2": TOOK_OVER } },
    ["warning IsthmusFailover east", "warning IsthmusStandbyMissing east"],
  ],
  [
    "a stopped region",
    { stopped: ["west/1", "west/2"] },
    ["critical IsthmusNoActiveServer west", "critical IsthmusRegionUnreachable west"],
  ],
  [
    "a cut between the two active servers",
    { cut: ["east/1", "west/1"] },
    ["critical IsthmusRegionUnreachable east", "critical IsthmusRegionUnreachable west"],
  ],
  ["a cut inside a region", { cut: ["east/1", "east/2"] }, ["warning IsthmusServersApart east"]],
  [
    "a standby without a region",
    { cut: ["east/2", "west/1", "west/2"] },
    ["warning IsthmusStandbyIncomplete east"],
  ],
  [
    "a standby without two accounts",
    { more: { "east/2": HUB_DOWN } },
    ["warning IsthmusStandbyIncomplete east"],
  ],
  [
    "an active server without two accounts",
    { more: { "east/1": HUB_DOWN } },
    ["critical IsthmusHubDown east/1"],
  ],
  [
    "a cut in the cluster",
    { more: { "east/2": 'isthmus_region_cluster_split{region="east"} 1' } },
    ["warning IsthmusClusterSplit east"],
  ],
  [
    "a standby that reaches only a standby",
    { cut: ["east/2", "west/1"] },
    ["warning IsthmusStandbyIncomplete east"],
  ],
  ["a slow link", { more: { "west/1": DROPS } }, ["warning IsthmusGatewayDrops east"]],
];

if (PROMTOOL === undefined) console.error(`SKIPPED the alerts of each failure: ${NO_PROMTOOL}`);

describe.skipIf(PROMTOOL === undefined)("the alerts, until all is well again", () => {
  test.each(FAILURES)("of %s", async (_, failure, alerts) => {
    const well = scrapes({ servers: failure.servers ?? SERVERS });
    expect(await firedAlerts(well, scrapes(failure), well)).toEqual(alerts);
  });

  test("of a bridge that waits: none, unless no other one is active", async () => {
    const bridge = (value: number) =>
      `isthmus_region_active{gateway="east",region="east"} ${value}\n` +
      `isthmus_region_up{region="west",own_region="east"} ${value}`;
    const well = { first: bridge(1), second: bridge(0) };
    expect(await firedAlerts(well)).toEqual([]);
    expect(await firedAlerts(well, { ...well, first: "" })).toEqual(["critical IsthmusNoActiveServer east"]);
  });
});

test("alerts.md has each alert under its severity", () => {
  const rules = [
    ...readPage("packaging/compose/alerts.yaml").matchAll(/alert: (\w+)[\s\S]*?severity: (\w+)/g),
  ];
  const [, night, day] = readPage("docs/operate/alerts.md").split(/^## (?:At night|By day)$/m);
  const listed = (text = "") =>
    [...text.matchAll(/^(?:### |\| `)(Isthmus\w+)/gm)].map(([, name]) => name).sort();
  const having = (severity: string) =>
    rules
      .filter((rule) => rule[2] === severity)
      .map(([, name]) => name)
      .sort();
  expect([listed(night), listed(day)]).toEqual([having("critical"), having("warning")]);
});
