// Which alerts each failure fires, as Prometheus evaluates the rules. interop/failover/monitoring.test.ts
// gives them the metrics of real servers, and monitoring/status/reports.test.ts decides what is critical.

import { expect, test } from "bun:test";
import { regionOf } from "../../src/lib/region-name.ts";
import { readPage, sectionOf } from "../lab/page.ts";
import { describeUnless, whyNo } from "../lab/skip.ts";
import { firedAlerts, PROMTOOL, type Scrapes, summariesOf } from "../lab/tools/promtool.ts";

interface Situation {
  readonly servers?: readonly string[];
  readonly active?: readonly string[];
  readonly stopped?: readonly string[];
  /** Region, kind and severity; each server lists all. */
  readonly problems?: readonly (readonly string[])[];
  /** The regions with a loss in the last hour. */
  readonly losing?: readonly string[];
  /** Further lines, by server. */
  readonly more?: Scrapes;
}

const SERVERS = ["east/1", "east/2", "west/1", "west/2"];

function scrapes(situation: Situation): Scrapes {
  const {
    servers = SERVERS,
    active = ["east/1", "west/1"],
    stopped = [],
    problems = [],
    losing = [],
    more = {},
  } = situation;
  const textOf = (name: string): string => {
    const own = regionOf(name);
    const far = own === "east" ? "west" : "east";
    const running = servers.filter((each) => !stopped.includes(each));
    const standbys = running.filter((each) => regionOf(each) === own && !active.includes(each));
    return [
      `isthmus_region_active{gateway="${name}",region="${own}"} ${Number(active.includes(name))}`,
      `isthmus_region_standbys{region="${own}"} ${standbys.length}`,
      `isthmus_region_changes_total{region="${own}",reason="gone"} 0`,
      `isthmus_lost_messages{region="${own}"} ${Number(losing.includes(own))}`,
      ...(losing.includes(far) ? [`isthmus_lost_messages{region="${far}"} 1`] : []),
      ...servers
        .filter((other) => other !== name)
        .map((other) => {
          const labels = `gateway="${other}",region="${regionOf(other)}"`;
          return `isthmus_gateway_up{${labels}} ${Number(running.includes(other))}`;
        }),
      ...problems.map(
        ([region, kind, severity]) =>
          `isthmus_problems{region="${region}",kind="${kind}",severity="${severity}"} 1`,
      ),
      more[name] ?? "",
    ].join("\n");
  };
  return Object.fromEntries(servers.map((name) => [name, stopped.includes(name) ? "" : textOf(name)]));
}

const TOOK_OVER = 'isthmus_region_changes_total{region="east",reason="gone"} 1';
const EDGES = `isthmus_edges{region="east",state="up"} 5
isthmus_edges{region="east",state="missing"} 1000
isthmus_edges{region="east",state="refused"} 0`;
const NO_STANDBY = [
  ["east", "no standby", "warning"],
  ["east", "server down", "warning"],
];

const FAILURES: [string, Situation, string[]][] = [
  ["nothing", {}, []],
  ["a region with one server", { servers: ["east/1", "west/1"] }, []],
  ["a stopped standby", { stopped: ["east/2"], problems: NO_STANDBY }, ["warning IsthmusProblem east"]],
  [
    "a third server stopped",
    { servers: [...SERVERS, "east/3"], stopped: ["east/3"] },
    ["warning IsthmusServerDown east/3"],
  ],
  [
    "a killed active server",
    {
      stopped: ["east/1"],
      active: ["east/2", "west/1"],
      problems: NO_STANDBY,
      more: { "east/2": TOOK_OVER },
    },
    ["warning IsthmusFailover east", "warning IsthmusProblem east"],
  ],
  [
    "a stopped region",
    { stopped: ["west/1", "west/2"], losing: ["east"], problems: [["east", "region down", "critical"]] },
    ["critical IsthmusNoActiveServer west", "critical IsthmusOutage east"],
  ],
  [
    "a dead cluster, which leaves no server active",
    { active: ["west/1"], problems: [["east", "account down", "critical"], ...NO_STANDBY] },
    ["critical IsthmusOutage east"],
  ],
  [
    "a missing box",
    {
      problems: [["east", "server missing", "warning"]],
      more: { "east/1": 'isthmus_server_missing_info{region="east",server="gw-2",host="gw-2.east"} 1' },
    },
    ["warning IsthmusServerMissing east"],
  ],
  [
    "a thousand missing edge servers, which two boxes report",
    { problems: [["east", "edge missing", "warning"]], more: { "east/1": EDGES, "east/2": EDGES } },
    ["warning IsthmusEdgesMissing east"],
  ],
  [
    "a missing box that only the report of another region names",
    { problems: [["south", "server missing", "warning"]] },
    ["warning IsthmusProblem south"],
  ],
  [
    "missing edge servers that only the report of another region names",
    { problems: [["south", "edge missing", "warning"]], more: { "east/1": EDGES.replace(" 1000", " 0") } },
    ["warning IsthmusProblem south"],
  ],
  ["edge servers that are all connected", { more: { "east/1": EDGES.replace(" 1000", " 0") } }, []],
  ["a loss whose cause has ended", { losing: ["west"] }, ["warning IsthmusMessagesLost west"]],
  [
    "unconfirmed messages",
    { more: { "east/1": 'isthmus_unconfirmed_messages{region="east"} 46' } },
    ["info IsthmusMessagesUnconfirmed east"],
  ],
  [
    "losses that nobody could count",
    { more: { "east/1": 'isthmus_unknown_loss_incidents{region="east"} 1' } },
    ["warning IsthmusLossUnknown east"],
  ],
];

describeUnless(whyNo("promtool", PROMTOOL), "the alerts, until all is well again", () => {
  test.each(FAILURES)("of %s", async (_, failure, alerts) => {
    const well = scrapes({ servers: failure.servers ?? SERVERS });
    expect(await firedAlerts(well, scrapes(failure), well)).toEqual(alerts);
  });
});

describeUnless(whyNo("promtool", PROMTOOL), "a tunnel that no longer answers", () => {
  const info = (server: string) =>
    `isthmus_tunnel_info{region="${server}",server="${server}",host="shared"} 1`;

  test.each([
    ["", "critical IsthmusTunnelMissing west"],
    ['isthmus_tunnel_bypassed{region="west",server="west"} 1', "warning IsthmusBypass west"],
  ])("while another one exports %p raises %s", async (line, alert) => {
    const well = { east: info("east"), west: info("west") };
    expect(await firedAlerts(well, { east: `${info("east")}\n${line}`, west: "" }, well)).toEqual([alert]);
  });
});

describeUnless(whyNo("promtool", PROMTOOL), "a problem that two boxes export", () => {
  test.each([
    ["IsthmusOutage", "critical", ["gw-1"], "Region east: loop at gw-1"],
    ["IsthmusOutage", "critical", ["gw-2", "gw-1"], "Region east: loop at gw-1, gw-2"],
    ["IsthmusOutage", "critical", [""], "Region east: loop"],
    ["IsthmusProblem", "warning", ["gw-2", "gw-1"], "Region east has a problem at gw-1, gw-2"],
  ])("raises %s once if it is %s at %j", async (alert, severity, boxes, summary) => {
    const text = boxes
      .map((box) => `isthmus_problems{region="east",box="${box}",kind="loop",severity="${severity}"} 1`)
      .join("\n");
    expect(await summariesOf(alert, { "gw-1": text, "gw-2": text })).toEqual([
      `${summary}. Run isthmus status`,
    ]);
  });
});

test("docs/how-to/monitoring.md has each alert under its severity", () => {
  const rules = [
    ...readPage("packaging/compose/alerts.yaml").matchAll(/alert: (\w+)[\s\S]*?severity: (\w+)/g),
  ];
  const page = sectionOf(readPage("docs/how-to/monitoring.md"), "Alerts");
  const [night, day] = [sectionOf(page, "At night"), sectionOf(page, "By day")];
  const listed = (text: string) =>
    [...text.matchAll(/^(?:#+ |\| `)(Isthmus\w+)/gm)].map(([, name]) => name).sort();
  const having = (...severities: string[]) =>
    rules
      .filter((rule) => severities.includes(rule[2]!))
      .map(([, name]) => name)
      .sort();
  expect([listed(night), listed(day)]).toEqual([having("critical"), having("warning", "info")]);
});
