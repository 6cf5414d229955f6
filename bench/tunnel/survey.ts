// How right `isthmus survey` is. It watches plain gateways, while the link counts what crosses. Then each
// host gets its tunnel, and the same traffic shows what they save.

import { jetstreamManager, type StreamAPI } from "@nats-io/jetstream";
import type { NatsConnection } from "@nats-io/transport-node";
import type { Survey } from "../../src/cli/survey/shape.ts";
import type { Gatewayz } from "../../src/monitoring/api/shapes/gatewayz.ts";
import type { Member } from "../../test/lab/member.ts";
import { type Contents, linkOf, listen, Steady, savedPercent, survey } from "../../test/lab/survey.ts";
import type { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { sum } from "../../test/lab/traffic/delivery.ts";
import { until } from "../../test/lab/wait.ts";
import type { SuiteOptions } from "../lib/report.ts";
import type { Case, Outcome, Row } from "./case.ts";
import { placedOn, receivedBytes, requirePacketNetwork, startJetStream, startRegions } from "./regions.ts";

const SECONDS = 10;
const WARM_UP_MILLIS = 2_000;
const STREAM_MILLIS = 90_000;
/** A high price of the large clouds, between continents. */
const PRICE = "0.09";

interface Load {
  readonly contents: Contents;
  readonly size: number;
  readonly perSecond: number;
  readonly isMirrored?: boolean;
  readonly verdict: Survey["verdict"]["kind"];
}

const LOADS: readonly Load[] = [
  { contents: "JSON", size: 1_000, perSecond: 1_000, verdict: "expensive" },
  { contents: "JSON", size: 200, perSecond: 100, verdict: "not needed" },
  { contents: "JSON", size: 100_000, perSecond: 10, verdict: "expensive" },
  { contents: "JSON", size: 1_000, perSecond: 1_000, isMirrored: true, verdict: "expensive" },
  { contents: "binary records", size: 1_024, perSecond: 1_500, verdict: "expensive" },
  { contents: "binary records", size: 32, perSecond: 2_000, verdict: "not needed" },
  { contents: "noise", size: 1_000, perSecond: 1_000, verdict: "not needed" },
  { contents: "JSON", size: 1_000, perSecond: 4_000, verdict: "congested" },
];

export const SURVEY_CASES: readonly Case[] = LOADS.map((load) => {
  const text = `${load.isMirrored ? "a mirror of " : ""}${load.contents}, ${load.size} B, ${load.perSecond}/s`;
  return {
    name: `survey: ${text}`,
    says: `A survey of ${text}`,
    measure: (options) => measure(load, options),
  };
});

async function measure(load: Load, options: SuiteOptions): Promise<Outcome> {
  requirePacketNetwork();
  const seconds = Number(options.seconds ?? SECONDS);
  await using stack = new AsyncDisposableStack();
  const layout = { servers: 2, accounts: ["SHOP"], tunnels: 0 };
  const start = load.isMirrored ? startJetStream : startRegions;
  const { cluster, sites } = await start(stack, "isthmus", options, layout);
  const [east, west] = [await cluster.client("east"), await cluster.client("west")];
  const streams = load.isMirrored ? await addMirror(west) : null;
  if (streams === null) await listen(east, "orders.>");
  const traffic = () => new Steady(west, "orders.eu.created", load.perSecond, load.contents, load.size);
  const first = stack.use(traffic());
  await Bun.sleep(WARM_UP_MILLIS);
  const tcpBytes = (): number =>
    sum(
      cluster.servers("east").map(({ ports }) => {
        const sockets = sites!.east.run("ss", "-tiH", `sport = :${ports.gateway}`);
        return sum([...sockets.matchAll(/bytes_received:(\d+)/g)].map(([, count]) => Number(count)));
      }),
    );
  const counts = () => [performance.now() / 1_000, tcpBytes(), receivedBytes(sites!.east)];
  // The link is read at the survey's first and last poll.
  const readings: number[][] = [];
  (await cluster.client("east", { account: "SYS" })).subscribe("$SYS.REQ.SERVER.PING.GATEWAYZ", {
    callback: () => void readings.push(readings.length % seconds === 0 ? counts() : []),
  });
  const found = await survey(cluster.servers("east")[0]!, seconds, ["SHOP"], "--price", PRICE);
  const [span, tcp, ip] = readings[seconds]!.map((count, at) => count - readings[0]![at]!) as [
    number,
    number,
    number,
  ];
  first[Symbol.dispose]();
  const link = linkOf(found, "west", "east");
  const { kind } = found.verdict;
  // The survey leaves out its own traffic, nearly all of which is responses on this link.
  const rows = [
    errorRow("bytes ÷ TCP's, with TLS", link.bytes_per_second, (tcp - found.own_bytes) / span),
    errorRow("bytes with packets ÷ IP's", link.packet_bytes_per_second, (ip - found.own_bytes) / span),
    {
      name: "verdict",
      nats: kind,
      isthmus: "",
      goal: { wanted: load.verdict, holds: kind === load.verdict },
    },
  ];
  await Promise.all(cluster.hosts().map((host) => host.enable()));
  await cluster.linked();
  stack.use(traffic());
  if (streams !== null) {
    const lastOf = async (name: string) => (await streams.info(name)).state.last_seq;
    const stored = await until("ORDERS is back", () => lastOf("ORDERS"), STREAM_MILLIS);
    await until("the mirror goes on", async () => (await lastOf("COPY")) > stored, STREAM_MILLIS);
  }
  await Bun.sleep(WARM_UP_MILLIS);
  const [wire, saved] = await sentIn(cluster, seconds);
  const [predicted, real] = [savedPercent(link), (100 * saved) / (saved + wire)];
  const goal = { wanted: "± 10", holds: Math.abs(predicted - real) <= 10 };
  return {
    rows: [
      ...rows,
      { name: "saved, %: predicted, and then", nats: predicted.toFixed(0), isthmus: real.toFixed(0), goal },
    ],
  };
}

/** In files, because the servers restart when they get their tunnels. */
async function addMirror(client: NatsConnection): Promise<StreamAPI> {
  const { streams } = await jetstreamManager(client);
  const orders = { name: "ORDERS", subjects: ["orders.>"], placement: placedOn("west").placement };
  const copy = { name: "COPY", mirror: { name: "ORDERS" }, placement: placedOn("east").placement };
  for (const stream of [orders, copy])
    await until(`${stream.name} exists`, () => streams.add(stream), STREAM_MILLIS);
  return streams;
}

function errorRow(name: string, surveyed: number, counted: number): Row {
  const ratio = surveyed / counted;
  return {
    name,
    nats: ratio.toFixed(3),
    isthmus: "",
    goal: { wanted: "1 ± 0.05", holds: Math.abs(ratio - 1) <= 0.05 },
  };
}

/** What the tunnels of west put on the wire in this time, and what they save. */
async function sentIn(cluster: SuperCluster, seconds: number): Promise<[number, number]> {
  const read = async (): Promise<[number, number]> => {
    const ask = ({ config }: Member) => fetch("http://tunnel/gatewayz", { unix: config["admin"] as string });
    const all = await Promise.all(
      cluster.hosts("west").map(async ({ tunnel }) => (await ask(tunnel)).json()),
    );

    const remotes = (all as Gatewayz[]).flatMap(({ outbound_gateways }) => Object.values(outbound_gateways!));
    const sent = remotes.flatMap(({ usage }) => Object.values(usage.months));
    return [sum(sent.map((each) => each.wire_bytes)), sum(sent.map((each) => each.saved_bytes))];
  };
  const before = await read();
  await Bun.sleep(1_000 * seconds);
  const after = await read();
  return [after[0] - before[0], after[1] - before[1]];
}
