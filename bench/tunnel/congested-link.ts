// One tenant fills the link of a super-cluster with one JetStream. What happens to an application of the same
// or of another tenant, to the meta group, and to the messages of the tenant itself?

import { figureText } from "../../src/cli/load/chart.ts";
import type { Member } from "../../test/lab/member.ts";
import { countedAt } from "../../test/lab/monitoring/endpoints.ts";
import type { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { type Delivery, totalOf } from "../../test/lab/traffic/delivery.ts";
import { memoryOf } from "../../test/lab/usage.ts";
import { whyNoWan } from "../../test/lab/wan/wan.ts";
import { quotientOf, type Ratio, ratioOf, roundedText } from "../lib/ratios.ts";
import type { AnsweredQuestion, Both, Series, SuiteOptions } from "../lib/report.ts";
import { both, TITLES } from "../lib/systems.ts";
import { application, type CallKind, type Calls, callRows, TIMEOUT_MILLIS } from "./application.ts";
import {
  type Case,
  faultsOf,
  type Loss,
  lostCells,
  memoryRow,
  none,
  type Outcome,
  orderRows,
  type Row,
  together,
} from "./case.ts";
import {
  events,
  type Filler,
  largeCalls,
  largeEvents,
  largeResponses,
  mirrors,
  movingStreams,
  orderedConsumers,
  pullConsumers,
} from "./fillers.ts";
import { drained, Numbered, paced } from "./numbered.ts";
import {
  LINK_BYTES_PER_SECOND,
  leaderAt,
  ROUND_TRIP_MILLIS,
  receivedBytes,
  SERVER_COUNT,
  startJetStream,
} from "./regions.ts";

const [SECONDS, QUICK_SECONDS] = [30, 10];
const JSON_SPEEDUP_MIN = 4;
const POLL_MILLIS = 500;
/** The start of a load can keep two cores busy for a second, so the two systems do not start together. */
const STAGGER_MILLIS = 2_000;
const SMALL_EVENTS_PER_SECOND = 20;

/** The application that works beside the load of SHOP. */
interface Beside {
  readonly account: string;
  readonly whose: string;
  readonly kinds: readonly CallKind[];
}

const TENANTS: Beside = { account: "PAY", whose: "the other tenant's", kinds: ["requests", "new consumers"] };
const LARGE: Beside = { ...TENANTS, kinds: ["requests", "stream infos", "new consumers"] };
const ONE_ACCOUNT: Beside = {
  account: "SHOP",
  whose: "the same account's",
  kinds: ["requests", "publishes", "new consumers"],
};

const CONTENTS = [
  ["JSON", "json"],
  ["incompressible", "random"],
] as const;
const READERS = [
  ["mirrors", mirrors],
  ["pull consumers", pullConsumers],
  ["ordered consumers", orderedConsumers],
] as const;

export const CONGESTED_LINK_CASES: readonly Case[] = [
  caseOf("tenants: mirrors, JSON", "Three mirrors of JSON catch up", mirrors("json"), TENANTS, true),
  caseOf(
    "tenants: mirrors, incompressible",
    "Three mirrors of incompressible data catch up",
    mirrors("random"),
    TENANTS,
  ),
  caseOf("tenants: events, JSON", "Events in JSON at twice the link's rate", events("json"), TENANTS),
  caseOf(
    "tenants: events, incompressible",
    "Incompressible events at twice the link's rate",
    events("random"),
    TENANTS,
  ),
  ...READERS.flatMap(([readers, filler]) =>
    CONTENTS.map(([text, content]) =>
      caseOf(
        `one account: ${readers}, ${text}`,
        `One account: three ${readers} of ${text}`,
        filler(content),
        ONE_ACCOUNT,
      ),
    ),
  ),
  caseOf("large: API calls", "API calls of 500 KB at twice the link's rate", largeCalls, LARGE),
  caseOf("large: API responses", "100 API responses with a message of 700 KB", largeResponses, LARGE),
  caseOf(
    "large: moving streams",
    "Three streams move one after the other, while they are written to",
    movingStreams,
    LARGE,
  ),
  caseOf("large: messages", "Messages of 8 MB at twice the link's rate", largeEvents, LARGE),
];

interface Measured {
  /** In the order of `Beside.kinds`. */
  readonly calls: readonly Calls[];
  /** The messages of the tenant that fills the link. */
  readonly arrivedPerSecond: number;
  /** Of the link's rate, from west to east. Null if the WAN is a proxy. */
  readonly usedShare: number | null;
  readonly leaderlessCount: number;
  /** Of the tunnel that needed most; 0 without tunnels. */
  readonly besideBacklogBytes: number;
}

/** What has become of the messages of the tenant that fills the link, once the backlog has drained. */
interface Fared {
  readonly small: Delivery;
  readonly events: Delivery | undefined;
  readonly calls: Loss | undefined;
}

function caseOf(name: string, says: string, filler: Filler, beside: Beside, isHeadline = false): Case {
  const measure = async (options: SuiteOptions): Promise<Outcome> => {
    const seconds = Number(options.seconds ?? (options.quick ? QUICK_SECONDS : SECONDS));
    await using stack = new AsyncDisposableStack();
    // Both systems are prepared first, so that no start delays a message.
    const prepared = await together(async (system) => {
      const regions = await startJetStream(stack, system, options);
      return {
        ...regions,
        load: await filler(regions.cluster, seconds),
        work: await application(regions.cluster, beside.account),
        small: await Numbered.fromWest(regions.cluster, "small"),
      };
    });
    const measured = await together(async (system): Promise<Measured> => {
      const { cluster, sites, leader, load, work, small } = prepared[system];
      const linkSeconds = () => (sites === null ? 0 : receivedBytes(sites.east) / LINK_BYTES_PER_SECOND);
      if (system === "isthmus") await Bun.sleep(STAGGER_MILLIS);
      const before = linkSeconds();
      const running = load.run();
      const [calls, watched, count, usedShare] = await Promise.all([
        Promise.all(beside.kinds.map((kind) => work(kind, running))),
        watch(cluster, leader, running),
        running,
        Bun.sleep(seconds * 1_000).then(() => (sites === null ? null : (linkSeconds() - before) / seconds)),
        paced(SMALL_EVENTS_PER_SECOND, seconds, (at) => small[at % small.length]!.publish()),
      ]);
      return { calls, ...watched, usedShare, arrivedPerSecond: count / seconds };
    });
    const outcome = {
      rows: rowsOf(measured, beside, isHeadline),
      ...(isHeadline ? { answer: answerOf(measured), series: seriesOf(measured) } : {}),
    };
    // The backlog of gateways can take longer to drain than a quick run takes.
    if (options.quick) return outcome;
    const fared = await together(async (system): Promise<Fared> => {
      const { small, load } = prepared[system];
      const all = await Promise.all([drained(small), load.events && drained(load.events), load.calls?.()]);
      return { small: all[0], events: all[1], calls: all[2] };
    });
    const total = both((system) => totalOf([fared[system].small, fared[system].events ?? []].flat()));
    return {
      ...outcome,
      rows: [...outcome.rows, ...lossRows(fared), ...orderRows(total)],
      failures: faultsOf(total.isthmus),
    };
  };
  return { name, says, measure };
}

/** Polls the nats-servers for their meta leader, and the tunnels for their backlog, until `load` settles. */
async function watch(cluster: SuperCluster, leader: string, load: Promise<unknown>) {
  const leaderless = new Set<Member>();
  const backlogs = new Map(cluster.tunnels().map((tunnel) => [tunnel, 0]));
  const isOver = Promise.allSettled([load]).then(() => true);
  do {
    for (const server of cluster.servers()) if ((await leaderAt(server)) !== leader) leaderless.add(server);
    for (const [tunnel, most] of backlogs)
      backlogs.set(tunnel, Math.max(most, await countedAt([tunnel], /^isthmus_gateway_pending_bytes\b/)));
  } while (!(await Promise.race([isOver, Bun.sleep(POLL_MILLIS)])));
  const besides = [...backlogs].map(([{ process }, backlog]) => memoryOf(process.pid).peak - backlog);
  return { leaderlessCount: leaderless.size, besideBacklogBytes: Math.max(0, ...besides) };
}

function rowsOf(measured: Both<Measured>, { whose, kinds }: Beside, isHeadline: boolean): Row[] {
  const { nats, isthmus } = measured;
  const cells = (of: (one: Measured) => string): Both<string> => both((system) => of(measured[system]));
  const speedup = quotientOf([isthmus.arrivedPerSecond], [nats.arrivedPerSecond]).value;
  return [
    ...kinds.flatMap((kind, at) =>
      callRows(
        `${whose} ${kind}`,
        both((system) => measured[system].calls[at]!),
      ),
    ),
    {
      name: "servers that lose the meta leader",
      ...cells((one) => `${one.leaderlessCount}`),
      goal: none(isthmus.leaderlessCount),
    },
    {
      name: "messages that arrive, per second",
      nats: roundedText(nats.arrivedPerSecond),
      isthmus: `${roundedText(isthmus.arrivedPerSecond)} (${figureText(speedup)}×)`,
      ...(isHeadline
        ? { goal: { wanted: `≥ ${JSON_SPEEDUP_MIN}×`, holds: speedup >= JSON_SPEEDUP_MIN } }
        : {}),
    },
    {
      name: "use of the link from west, %",
      ...cells(({ usedShare }) => figureText(usedShare && usedShare * 100)),
    },
    memoryRow(isthmus.besideBacklogBytes),
  ];
}

function lossRows(fared: Both<Fared>): Row[] {
  const row = (name: string, key: keyof Fared): Row[] => {
    const loss = fared.isthmus[key];
    if (loss === undefined) return [];
    // JetStream itself may refuse a write to a stream that changes its leader.
    const goal = key === "calls" ? {} : { goal: none(loss.lost) };
    return [{ name, ...lostCells(both((system) => fared[system][key]!)), ...goal }];
  };
  return [
    ...row("the load's calls or writes that fail", "calls"),
    ...row("the load's events that are lost", "events"),
    ...row("small events of its tenant that are lost", "small"),
  ];
}

function answerOf(measured: Both<Measured>): AnsweredQuestion {
  const row = (
    name: string,
    unit: string,
    better: Ratio["better"],
    of: (one: Measured) => number,
  ): Ratio => ({
    ...ratioOf(name, unit, better, of(measured.nats), of(measured.isthmus)),
    baseline: "gateways",
  });
  const failed = (name: string, at: number): Ratio => ({
    ...row(name, "calls", "lower", ({ calls }) => calls[at]!.failed),
    outOf: both((system) => measured[system].calls[at]!.count),
  });
  const requests = "Requests of the other account";
  return {
    question: "What do tunnels do on a congested link?",
    setup:
      `Two regions of ${SERVER_COUNT} nats-servers share a link of 20 Mbit/s, with TLS and a round trip of ` +
      `${ROUND_TRIP_MILLIS} ms. One account fills the link with three JetStream mirrors that catch up, while ` +
      "another account goes on working. Isthmus runs as a tunnel beside each server.",
    rows: [
      row("Mirrors of JSON messages: messages copied", "/s", "higher", (one) => one.arrivedPerSecond),
      row(`${requests}: median response time`, "ms", "lower", ({ calls }) => calls[0]!.medianMillis),
      row(
        `${requests}: 99th percentile of the response time`,
        "ms",
        "lower",
        ({ calls }) => calls[0]!.p99Millis,
      ),
      failed(`${requests} that fail`, 0),
      failed("Attempts of the other account to create a consumer that fail", 1),
    ],
    notes: [
      `A request fails after ${TIMEOUT_MILLIS / 1e3} s, and counts with that time.`,
      "Any gain of the mirrors comes from compression, so incompressible data crosses no faster.",
      ...(whyNoWan() === undefined ? [] : ["The link was a proxy, not a packet network."]),
    ],
  };
}

/** The plot of the other tenant's response times. */
function seriesOf(measured: Both<Measured>): Series[] {
  const title = "Response time of one account while another one fills the link";
  const systems = { nats: "gateways", isthmus: "isthmus" } as const;
  return (["nats", "isthmus"] as const).map((system) => ({
    name: `${title}: ${TITLES[systems[system]]}`,
    system: systems[system],
    unit: "seconds",
    xUnit: "seconds since the link is congested",
    linear: true,
    points: measured[system].calls[0]!.times,
  }));
}
