// A box with edge servers: one of them floods the box's gateway, or its own link is too thin for its feed.

import { narrow } from "../../test/lab/faults/packet-faults.ts";
import { dialAsSpoke } from "../../test/lab/raw/raw-leaf.ts";
import type { RawLink } from "../../test/lab/raw/raw-link.ts";
import { loginOf } from "../../test/lab/topology/description.ts";
import { World } from "../../test/lab/topology/world.ts";
import { allReach, collect, numbers, reaches, serve } from "../../test/lab/traffic/messages.ts";
import { Wan, whyNoWan } from "../../test/lab/wan/wan.ts";
import { payloadOf } from "../lib/payloads.ts";
import { leaveOutIf, type SuiteOptions } from "../lib/report.ts";
import { NATS_LINE, type System } from "../lib/systems.ts";
import { paced } from "../tunnel/numbered.ts";
import { type Case, callDuring, type Figure, serverOf } from "./case.ts";

const ACCOUNT = "FLEET";
const GATEWAY = { delayMillis: 10, bytesPerSecond: 1_000_000 };
const FLOOD = { perSecond: 1_500, bytes: 1_000 };
const THIN_BYTES_PER_SECOND = 6_250;
const FEED = { perSecond: 37.5, bytes: 500 };
const ALARM_MILLIS_MAX = 5_000;

export const EDGE_CASES: readonly Case[] = [
  { name: "noisy edge", isDefault: true, measure: (system, options) => noisyEdge(system, options, 0) },
  { name: "noisy edge among 2,000", measure: (system, options) => noisyEdge(system, options, 2_000) },
  { name: "thin link", isDefault: true, measure: thinLink },
];

function randomBytes(size: number, at: number): Buffer {
  return Buffer.from(payloadOf("random", size, at), "latin1");
}

/** All edge servers are in one account. Each of `crowdCount` further ones sends a message per second. */
async function noisyEdge(system: System, options: SuiteOptions, crowdCount: number): Promise<Figure[]> {
  const seconds = Number(options.seconds ?? (options.quick ? 10 : 15));
  const accounts = [ACCOUNT];
  const edges = ["noisy", "quiet"];
  const leafnodes = { compression: "off", isolate_leafnode_interest: true };
  await using world = await World.up({
    clusters: [
      { name: "east", ...serverOf(system), accounts, gateways: ["west"], leafnodes },
      { name: "west", kind: NATS_LINE, accounts, gateways: ["east"], leafnodes: null, tapped: GATEWAY },
      ...edges.map((name) => ({ name, kind: NATS_LINE, accounts }) as const),
    ],
    links: edges.map((from) => ({ from, to: "east", account: ACCOUNT })),
  });
  const [noisy, quiet, west] = await world.clients([...edges, "west"], { account: ACCOUNT });
  const crowd: RawLink[] = [];
  using _ = { [Symbol.dispose]: () => crowd.forEach((link) => void link.close()) };
  const logIn = (name: string) =>
    dialAsSpoke(world.member("east").ports.leaf!, {
      ...loginOf(ACCOUNT),
      name,
      server_id: name,
      cluster: name,
    });
  while (crowd.length < crowdCount)
    crowd.push(...(await Promise.all(numbers(100).map((i) => logIn(`edge${crowd.length}-${i}`)))));
  const [flood, readings] = [await collect(west!, "flood"), await collect(west!, "readings")];
  await serve(west!, "service");
  await Promise.all([reaches(noisy!, west!), allReach(quiet!, west!)]);
  const load = Promise.all([
    paced(FLOOD.perSecond, seconds, (at) => noisy!.publish("flood", randomBytes(FLOOD.bytes, at))),
    paced(crowdCount, seconds, (at) => crowd[at % crowdCount]!.send("LMSG readings 4\r\n21.5\r\n")),
  ]);
  const calls = await callDuring(load, quiet!);
  if (!options.quick) await flood.has(FLOOD.perSecond * seconds, 60_000);
  await readings.has(crowdCount * seconds, 60_000);
  const beside = crowdCount === 0 ? "" : ` beside ${crowdCount.toLocaleString("en")} active edges`;
  const name = `An edge floods a gateway${beside}: another edge's requests that take more than 1 s`;
  const value = calls.filter((millis) => millis > 1_000).length;
  return [{ name, unit: "calls", better: "lower", value, outOf: calls.length }];
}

/** nats-server has no traffic classes, so only the box gives the alarms priority. */
async function thinLink(system: System, options: SuiteOptions): Promise<Figure[]> {
  leaveOutIf(whyNoWan());
  const seconds = Number(options.seconds ?? (options.quick ? 25 : 50));
  await using wan = await Wan.open(100, "hub", "edge");
  narrow(wan.sites.edge, THIN_BYTES_PER_SECOND, 1_000);
  const classes = [
    { name: "alarms", subjects: ["alarms"], priority: 10 },
    { name: "feed", subjects: ["feed"], max_age: "10s" },
  ];
  const leafnodes = system.isNats ? {} : { link: { traffic_classes: classes } };
  await using world = await World.up({
    clusters: [
      { name: "hub", ...serverOf(system), site: wan.sites.hub, leafnodes },
      { name: "edge", kind: NATS_LINE, site: wan.sites.edge },
    ],
    links: [{ from: "edge", to: "hub" }],
  });
  const [hub, edge] = await world.clients(["hub", "edge"]);
  const delays: number[] = [];
  let newestSentAt = performance.now();
  edge!.subscribe("feed", { callback: () => {} });
  edge!.subscribe("alarms", {
    callback: (_, alarm) => {
      newestSentAt = Number(alarm.string());
      delays.push(performance.now() - newestSentAt);
    },
  });
  await reaches(hub!, edge!);
  const logBytes = world.member("edge").log.length;
  await Promise.all([
    paced(FEED.perSecond, seconds, (at) => hub!.publish("feed", randomBytes(FEED.bytes, at))),
    paced(1, seconds, () => hub!.publish("alarms", String(performance.now()))),
  ]);
  const ageSeconds = (performance.now() - newestSentAt) / 1_000;
  await Bun.sleep(ALARM_MILLIS_MAX);
  const lateCount = seconds - delays.filter((millis) => millis <= ALARM_MILLIS_MAX).length;
  const closeCount = world.member("edge").log.slice(logBytes).split("Leafnode connection closed").length - 1;
  const name = `A feed overloads an edge's thin link for ${seconds} s`;
  return [
    { name: `${name}: the age of the last alarm`, unit: "s", better: "lower", value: ageSeconds },
    {
      name: "Alarms that take more than 5 s",
      unit: "alarms",
      better: "lower",
      value: lateCount,
      outOf: seconds,
    },
    { name: "Disconnections of that edge", unit: "times", better: "lower", value: closeCount },
  ];
}
