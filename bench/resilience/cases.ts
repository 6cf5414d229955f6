// The situations in which boxes and sidecars have a target. Each is a hand-written plan for the runner of
// `bun run lab compare`, and a function that reads its figures.

import {
  BYTES_PER_MEGABIT,
  type ComparisonPlan,
  type PlannedApplication,
  type PlannedFault,
} from "../../test/lab/scenarios/compare/plan.ts";
import { promisedGapMillis } from "../../test/lab/scenarios/compare/promises.ts";
import type { Observations, TrackedMessage } from "../../test/lab/scenarios/compare/verdict.ts";
import { ageMillis, type Delivery, deliveryOf, longest, totalOf } from "../../test/lab/traffic/delivery.ts";

type Side = "control" | "isthmus";

export interface Measurement extends Observations {
  /** Of the box, sidecar or hub in east that needed most. */
  readonly peakBytes: Readonly<Record<Side, number>>;
  /** The lost messages that `isthmus status` lists in east. */
  readonly countedDrops: number;
}

export interface Figure {
  readonly name: string;
  readonly unit: "messages" | "s" | "MiB";
  /** Null if the figure does not exist on that side, or if the event never happened. */
  readonly control: number | null;
  readonly isthmus: number | null;
  /** The most that Isthmus may have. Without it, the figure is only reported. */
  readonly target?: number;
}

export interface Case {
  readonly name: string;
  readonly plan: ComparisonPlan;
  figures(measured: Measurement): Figure[];
}

const MIB = 2 ** 20;
/** The documented bound is this much memory, plus 1.25 times `max_backlog`. */
const BASE_MIB = 250;
const DEFAULT_BACKLOG_MIB = 512;
/** A queue group message that takes longer would have timed out as a request. */
const LATE_MILLIS = 5_000;

export function casesOf(isQuick: boolean): Case[] {
  return [
    pauses(isQuick ? [6] : [2, 5, 8]),
    flood("region", isQuick),
    flood("edge", isQuick),
    stoppedRegion(),
    ...(isQuick ? [300] : [20, 150, 300]).map(plannedFailovers),
    consumersAfterOutage(),
    ...(isQuick ? [] : [impatientConsumers(20, -1, 55), impatientConsumers(5, 1, 10)]),
    queueGroup(),
  ];
}

function pauses(lengths: readonly number[]): Case {
  const targets = ["standby's server", "sidecar's server", "first server"] as const;
  const titles = ["the standby's server", "the active sidecar's server", "the clients' server"];
  const faults = targets.flatMap((target) =>
    lengths.map((seconds) => fault("pause", "east", target, seconds)),
  );
  const applications = [{}, { from: "west", to: ["east"] }, { kind: "stream publisher" }] as const;
  return {
    name: `a nats-server pauses for ${lengths.join(", ")} s`,
    plan: planOf(
      { regions: { east: 3, west: 1 }, faults },
      applications.map((each) => ({ ...each, perSecond: 150 })),
    ),
    figures: (measured) =>
      titles.flatMap((title, index) => {
        // A message counts for a server from 2 s after the last pause of the previous server.
        const endOf = (group: number): number =>
          measured.faults[(group + 1) * lengths.length - 1]!.to + 2_000;
        const from = index === 0 ? 0 : endOf(index - 1);
        const to = index === titles.length - 1 ? Number.POSITIVE_INFINITY : endOf(index);
        const during = (all: Messages) =>
          all.map((each) => each.filter(({ sentAt }) => sentAt >= from && sentAt < to));
        return (["lost", "reordered"] as const).map((key) =>
          figure(`${title}: ${key}`, "messages", measured, (all) => total(during(all))[key], 0),
        );
      }),
  };
}

/** 4 MB/s go to a link of 10 Mbit/s. With a box, a fast edge subscribes to the flood too. */
function flood(slow: "region" | "edge", isQuick: boolean): Case {
  const [seconds, backlogMib] = isQuick ? [20, 16] : [300, DEFAULT_BACKLOG_MIB];
  const [flooded, healthy] = slow === "region" ? ["west", "north"] : ["north", "west"];
  const flooding = { perSecond: 64, payloadBytes: 62_500, flood: { afterSeconds: 1, seconds } };
  const three = { east: 1, west: 1, north: 1 };
  const topology =
    slow === "region"
      ? { regions: three }
      : ({ deployment: "box", regions: { ...three, west: 2, south: 1 } } as const);
  return {
    name: `one ${slow} is flooded for ${seconds} s`,
    plan: planOf({ ...topology, maxBacklog: `${backlogMib}MB`, seconds: seconds + 2 }, [
      { ...flooding, to: [flooded], leavesBacklog: true },
      { to: [healthy], perSecond: 50 },
      { kind: "requests", to: [healthy] },
      ...(slow === "edge" ? [{ ...flooding, to: ["south"], subscribesTo: "app1" }] : []),
    ]),
    figures: (measured) => [
      figure("the account's other traffic: lost", "messages", measured, (all) => total(all.slice(1)).lost, 0),
      figure("its highest p99 delay", "s", measured, (all) => longest(all.slice(1).map(p99Seconds)), 1),
      {
        name: "peak memory",
        unit: "MiB",
        control: measured.peakBytes.control / MIB,
        isthmus: measured.peakBytes.isthmus / MIB,
        target: BASE_MIB + 1.25 * backlogMib,
      },
      figure("the flood: dropped or still queued", "messages", measured, (all) => deliveryOf(all[0]!).lost),
      { name: "drops that status counts", unit: "messages", control: null, isthmus: measured.countedDrops },
    ],
  };
}

function stoppedRegion(): Case {
  return {
    name: "a region stops",
    plan: planOf({ faults: [fault("kill host", "west", "region", 10)] }, [
      { kind: "requests", perSecond: 20 },
    ]),
    figures(measured) {
      const { from, to } = measured.faults[0]!;
      const untilRefused = ([requests]: Messages): number | null => {
        const refused = requests!.find(
          ({ sentAt, copies, failure }) => sentAt >= from && sentAt < to && copies === 0 && !failure,
        );
        return refused === undefined ? null : (refused.sentAt - from) / 1_000;
      };
      const timeouts = ([requests]: Messages): number =>
        requests!.filter(({ failure }) => failure === "timeout").length;
      return [
        figure("time until requests get no responders", "s", measured, untilRefused, 2),
        figure("requests that time out", "messages", measured, timeouts),
      ];
    },
  };
}

/** The control has no failover, so it shows the gaps that the load itself has. */
function plannedFailovers(roundTripMillis: number): Case {
  const faults = (["yield", "yield", "restart"] as const).map((kind) => fault(kind, "east", "sidecar", 2));
  const plan = planOf({ roundTripMillis, faults }, [
    { perSecond: 200 },
    { from: "west", to: ["east"], perSecond: 200 },
  ]);
  return {
    name: `two yields and a stop at a round trip of ${roundTripMillis} ms`,
    plan,
    figures(measured) {
      const gapSeconds = promisedGapMillis(faults[0]!, measured.faults[0]!, plan) / 1_000;
      return [
        figure("longest gap", "s", measured, (all) => total(all).longestGapMillis / 1_000, gapSeconds),
        figure("duplicated", "messages", measured, (all) => total(all).duplicated, 0),
        figure("reordered", "messages", measured, (all) => total(all).reordered, 0),
      ];
    },
  };
}

/** Events use 60% of the link, and another account's consumers 20%. */
function consumersAfterOutage(): Case {
  const acks = { waitSeconds: 30, maxDeliver: -1, maxPending: 1_000 };
  const consumer = { account: "PAY", perSecond: 55, payloadBytes: 1_000, acks };
  const link = { linkBytesPerSecond: 5 * BYTES_PER_MEGABIT, seconds: 75 };
  return {
    name: "consumers next to events, after a reset of 20 s",
    plan: planOf({ ...link, faults: [fault("reset", "west", "region", 20)] }, [
      { perSecond: 325, payloadBytes: 1_000 },
      { kind: "requests" },
      { ...consumer, kind: "push consumer" },
      { ...consumer, kind: "pull consumer" },
    ]),
    figures(measured) {
      const repairedAt = measured.faults[0]!.to;
      const isMissing = ({ sentAt, arrivedAt }: TrackedMessage): boolean =>
        sentAt < repairedAt + 45_000 && arrivedAt > repairedAt + 50_000;
      const untilAnswered = ([, requests]: Messages): number | null => {
        const answered = requests!.find(({ sentAt, copies }) => sentAt >= repairedAt && copies > 0);
        return answered === undefined ? null : (answered.arrivedAt - repairedAt) / 1_000;
      };
      return [
        figure(
          "the consumers still lack, 50 s later",
          "messages",
          measured,
          (all) => all.slice(2).flat().filter(isMissing).length,
          0,
        ),
        figure("events: lost", "messages", measured, (all) => deliveryOf(all[0]!).lost),
        figure("time until the events' account gets a response", "s", measured, untilAnswered),
      ];
    },
  };
}

/** As above, but with single sidecars, and with an `ack_wait` that the outage exceeds. The figures are the
 *  size of the trade-off "Waiting out an outage", so they have no target. */
function impatientConsumers(outageSeconds: number, maxDeliver: number, perSecond: number): Case {
  const acks = { waitSeconds: 5, maxDeliver, maxPending: 1_000 };
  const consumer = { account: "PAY", perSecond, payloadBytes: 55_000 / perSecond, acks };
  const link = { deployment: "sidecars", linkBytesPerSecond: 5 * BYTES_PER_MEGABIT, seconds: 45 } as const;
  return {
    name: `ack_wait 5s and max_deliver ${maxDeliver}, after a reset of ${outageSeconds} s`,
    plan: planOf({ ...link, faults: [fault("reset", "west", "region", outageSeconds)] }, [
      { perSecond: 325, payloadBytes: 1_000 },
      { ...consumer, kind: "push consumer" },
      { ...consumer, kind: "pull consumer" },
    ]),
    figures: (measured) => [
      ...["push", "pull"].flatMap((kind, at) =>
        (["duplicated", "lost"] as const).map((key) =>
          figure(
            `the ${kind} consumer: ${key}`,
            "messages",
            measured,
            (all) => deliveryOf(all[at + 1]!)[key],
          ),
        ),
      ),
      figure("events: lost", "messages", measured, (all) => deliveryOf(all[0]!).lost),
    ],
  };
}

function queueGroup(): Case {
  const flooding = { perSecond: 32, payloadBytes: 62_500, flood: { afterSeconds: 1, seconds: 25 } };
  return {
    name: "a queue group in a congested and in an idle region",
    plan: planOf({ regions: { east: 1, west: 1, north: 1 }, seconds: 26 }, [
      { kind: "queue group", to: ["west", "north"] },
      { ...flooding, leavesBacklog: true },
    ]),
    figures(measured) {
      const late = ([messages]: Messages): number =>
        messages!.filter(({ sentAt, arrivedAt }) => arrivedAt - sentAt > LATE_MILLIS).length;
      return [
        figure("lost, or more than 5 s late", "messages", measured, late),
        figure("p99 delay", "s", measured, ([messages]) => p99Seconds(messages!)),
      ];
    },
  };
}

/** The messages of each application in one system. */
type Messages = Observations[Side];

function figure(
  name: string,
  unit: Figure["unit"],
  measured: Measurement,
  read: (messages: Messages) => number | null,
  target?: number,
): Figure {
  const sides = { control: read(measured.control), isthmus: read(measured.isthmus) };
  return { name, unit, ...sides, ...(target !== undefined && { target }) };
}

function total(messages: Messages): Delivery {
  return totalOf(messages.map(deliveryOf));
}

function p99Seconds(messages: readonly TrackedMessage[]): number {
  return (ageMillis(messages, 99) ?? Number.POSITIVE_INFINITY) / 1_000;
}

function fault(
  kind: PlannedFault["kind"],
  region: string,
  target: PlannedFault["target"],
  seconds: number,
): PlannedFault {
  return { kind, victim: "app1", region, target, afterSeconds: 4, seconds };
}

/** By default, two regions have a pair of sidecars each, and an application publishes a little to west. */
function planOf(
  changes: Partial<ComparisonPlan>,
  applications: readonly Partial<PlannedApplication>[],
): ComparisonPlan {
  const publisher = { kind: "publisher", account: "SHOP", from: "east", to: ["west"] } as const;
  const load = { perSecond: 10, payloadBytes: 200, isCompressible: false };
  return {
    seed: 0,
    deployment: "pairs",
    regions: { east: 1, west: 1 },
    withoutTunnel: [],
    hasTls: true,
    hasShortPings: false,
    maxBacklog: null,
    linkBytesPerSecond: 10 * BYTES_PER_MEGABIT,
    roundTripMillis: 80,
    applications: applications.map((each, index) => ({
      ...publisher,
      ...load,
      name: `app${index + 1}`,
      ...each,
    })),
    faults: [],
    seconds: 0,
    ...changes,
  };
}
