// One tenant fills the link of a super-cluster with one JetStream. What happens to the other tenant, and to
// the meta group?

import type { Member } from "../../test/lab/member.ts";
import { countedAt, monitor } from "../../test/lab/monitoring/endpoints.ts";
import type { SuperCluster, SuperClusterLayout } from "../../test/lab/topology/super-cluster.ts";
import { memoryOf } from "../../test/lab/usage.ts";
import { until } from "../../test/lab/wait.ts";
import { whyNoWan } from "../../test/lab/wan/wan.ts";
import type { Content } from "../lib/payloads.ts";
import { figureText } from "../lib/ratios.ts";
import type { Section, Series, SuiteOptions } from "../lib/report.ts";
import { type Both, both } from "../lib/systems.ts";
import { grouped } from "../lib/table.ts";
import { type Case, memoryRow, none, type Outcome, type Row, together } from "./case.ts";
import { events, type Filler, mirrors } from "./fillers.ts";
import { type Calls, otherTenant, TIMEOUT_MILLIS } from "./other-tenant.ts";
import { ROUND_TRIP_MILLIS, startRegions } from "./regions.ts";

const [SECONDS, QUICK_SECONDS] = [30, 10];
const P99_MILLIS_MAX = 1_000;
const JSON_SPEEDUP_MIN = 4;
const POLL_MILLIS = 500;
const ELECTION_MILLIS = 60_000;

const LAYOUT: SuperClusterLayout = {
  jetstream: true,
  accounts: ["SHOP", "PAY"],
  top: (region, index) => ({ server_tags: [`${region}-${index + 1}`] }),
};

export const FULL_LINK_CASES: readonly Case[] = [
  caseOf("mirrors, JSON", "Three mirrors of JSON catch up", mirrors, "json"),
  caseOf("mirrors, noise", "Three mirrors of noise catch up", mirrors, "random"),
  caseOf("events, JSON", "Events in JSON at twice the link's rate", events, "json"),
  caseOf("events, noise", "Events of noise at twice the link's rate", events, "random"),
];

interface Measured {
  readonly requests: Calls;
  readonly consumers: Calls;
  /** The messages of the tenant that fills the link. */
  readonly arrivedPerSecond: number;
  readonly leaderlessCount: number;
  /** Of the tunnel that needed most; 0 without tunnels. */
  readonly besideBacklogBytes: number;
}

function caseOf(name: string, says: string, filler: Filler, content: Content): Case {
  const measure = async (options: SuiteOptions): Promise<Outcome> => {
    const seconds = options.quick ? QUICK_SECONDS : SECONDS;
    await using stack = new AsyncDisposableStack();
    // Both systems are prepared first, so that no start delays a message.
    const prepared = await together(async (system) => {
      const { cluster } = await startRegions(stack, system, options, LAYOUT);
      const leader = await leaderInWest(cluster);
      return {
        cluster,
        leader,
        fill: await filler(cluster, content, seconds),
        pay: await otherTenant(cluster),
      };
    });
    const measured = await together(async (system): Promise<Measured> => {
      const { cluster, leader, fill, pay } = prepared[system];
      const load = fill();
      const [calls, watched, count] = await Promise.all([
        pay.during(load),
        watch(cluster, leader, load),
        load,
      ]);
      return { ...calls, ...watched, arrivedPerSecond: count / seconds };
    });
    const isJsonMirror = filler === mirrors && content === "json";
    return {
      rows: rowsOf(measured, isJsonMirror),
      ...(isJsonMirror ? { summary: summaryOf(measured), series: seriesOf(measured) } : {}),
    };
  };
  return { name, says, measure };
}

/** Moves the meta leader to west, and returns its name when all servers follow it. */
async function leaderInWest(cluster: SuperCluster): Promise<string> {
  const admin = await cluster.client("west", { account: "SYS" });
  const settled = async (): Promise<string | false> => {
    const leaders = new Set(await Promise.all(cluster.servers().map(leaderAt)));
    const [leader = ""] = leaders;
    if (leaders.size > 1 || leader === "") return false;
    if (leader.startsWith("west")) return leader;
    await admin.request("$JS.API.META.LEADER.STEPDOWN", JSON.stringify({ placement: { cluster: "west" } }));
    return false;
  };
  return await until("the meta leader is in west", settled, ELECTION_MILLIS);
}

async function leaderAt(server: Member): Promise<string> {
  return (await monitor<{ meta_cluster?: { leader?: string } }>(server, "jsz")).meta_cluster?.leader ?? "";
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

function rowsOf(measured: Both<Measured>, isJsonMirror: boolean): Row[] {
  const { nats, isthmus } = measured;
  const cells = (of: (one: Measured) => string): Both<string> => both((system) => of(measured[system]));
  const callRows = (name: string, key: "requests" | "consumers"): Row[] => [
    { name: `${name} that fail`, ...cells((one) => failedText(one[key])), goal: none(isthmus[key].failed) },
    {
      name: "their p99, s",
      ...cells(({ [key]: { p99Millis } }) =>
        p99Millis < TIMEOUT_MILLIS ? figureText(p99Millis / 1e3) : "timeout",
      ),
      goal: { wanted: `< ${P99_MILLIS_MAX / 1e3}`, holds: isthmus[key].p99Millis < P99_MILLIS_MAX },
    },
  ];
  const speedup = isthmus.arrivedPerSecond / nats.arrivedPerSecond;
  return [
    ...callRows("the other tenant's requests", "requests"),
    ...callRows("its new consumers", "consumers"),
    {
      name: "servers that lose the meta leader",
      ...cells((one) => `${one.leaderlessCount}`),
      goal: none(isthmus.leaderlessCount),
    },
    {
      name: "messages that arrive, a second",
      nats: grouped(nats.arrivedPerSecond),
      isthmus: `${grouped(isthmus.arrivedPerSecond)} (${figureText(speedup)}×)`,
      ...(isJsonMirror
        ? { goal: { wanted: `≥ ${JSON_SPEEDUP_MIN}×`, holds: speedup >= JSON_SPEEDUP_MIN } }
        : {}),
    },
    memoryRow(isthmus.besideBacklogBytes),
  ];
}

function summaryOf(measured: Both<Measured>): Section {
  const perSecond = both((system) => measured[system].arrivedPerSecond);
  const p99Micros = both((system) => measured[system].requests.p99Millis * 1e3);
  const failed = both((system) => failedText(measured[system].requests));
  const wan = whyNoWan() === undefined ? "" : " (a proxy)";
  return {
    title: `Super-cluster, tunnels or its own gateways: TLS, a full link of 20 Mbit/s, ${ROUND_TRIP_MILLIS} ms${wan}`,
    rows: [
      {
        name: "mirrors of JSON catch up",
        hasTls: true,
        perSecond,
        ratio: perSecond.isthmus / perSecond.nats,
      },
      {
        name: "requests of another tenant meanwhile",
        hasTls: true,
        perSecond: both(() => null),
        p99Micros,
        ratio: p99Micros.nats / p99Micros.isthmus,
      },
    ],
    note: `Requests that failed, and count as ${TIMEOUT_MILLIS / 1e3} s: ${failed.isthmus} with tunnels, ${failed.nats} without.`,
  };
}

/** The picture at the top of the README. */
function seriesOf(measured: Both<Measured>): Series[] {
  const title = "Response time of one tenant while another one fills the link";
  const names = { nats: "gateways", isthmus: "with Isthmus" };
  return (["nats", "isthmus"] as const).map((system) => ({
    name: `${title}: ${names[system]}`,
    unit: "seconds",
    xUnit: "seconds since the link is full",
    linear: true,
    points: measured[system].requests.times,
  }));
}

function failedText({ failed, count }: Calls): string {
  return `${failed} of ${count}`;
}
