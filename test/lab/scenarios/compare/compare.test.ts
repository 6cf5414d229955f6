// The plans of `bun run lab compare`, and its verdicts on made-up results.

import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { REPO_ROOT } from "../../tools/nats-server.ts";
import { planFor } from "./generator.ts";
import {
  type ComparisonPlan,
  describePlan,
  type FaultKind,
  NETWORK_FAULTS,
  offeredBy,
  type PlannedApplication,
  READER_KINDS,
  SENDER_KINDS,
  SERVER_FAULTS,
} from "./plan.ts";
import { TRADE_OFFS, tradeOffsFor } from "./trade-offs.ts";
import { compareAll, type Observations, requireEvidence, type TrackedMessage } from "./verdict.ts";

describe("a plan", () => {
  const plans = Array.from({ length: 300 }, (_, seed) => planFor(seed));

  test("depends only on its seed, and stretching changes only the length of its faults", () => {
    expect(plans.map(({ seed }) => planFor(seed))).toEqual(plans);
    expect(new Set(plans.map((plan) => describePlan({ ...plan, seed: 0 }))).size).toBe(plans.length);
    for (const plan of plans) {
      const faults = plan.faults.map((fault) => ({ ...fault, seconds: 3 * fault.seconds }));
      expect(planFor(plan.seed, 3)).toEqual({ ...plan, faults });
    }
  });

  test("can have every kind of application, fault and topology", () => {
    const seen = (valuesOf: (plan: ComparisonPlan) => unknown[]) => new Set(plans.flatMap(valuesOf));
    const kinds = (isWanted: (each: PlannedApplication) => unknown) =>
      seen(({ applications }) => applications.filter(isWanted).map(({ kind }) => kind));
    expect(kinds(({ backlog }) => !backlog)).toEqual(new Set([...SENDER_KINDS, ...READER_KINDS]));
    expect(kinds(({ backlog }) => backlog)).toEqual(new Set(READER_KINDS));
    expect(kinds(({ flood }) => flood)).toEqual(new Set(["publisher"]));
    expect(kinds(({ to }) => to.length > 1)).toEqual(new Set(["queue group"]));
    expect(seen(({ faults }) => faults.map(({ kind }) => kind))).toEqual(
      new Set([...NETWORK_FAULTS, ...SERVER_FAULTS]),
    );
    expect(seen(({ faults }) => faults.map(({ target }) => target)).size).toBe(3);
    expect(seen(({ faults }) => [faults.length])).toEqual(new Set([0, 1, 2, 3]));
    expect(seen(({ regions }) => [Object.keys(regions).length])).toEqual(new Set([2, 3]));
    expect(seen(({ regions }) => Object.values(regions))).toEqual(new Set([1, 2, 3]));
    expect(seen((plan) => [`${plan.hasTls} ${plan.hasShortPings} ${!plan.maxBacklog}`]).size).toBe(8);
    expect(seen(({ withoutTunnel }) => [withoutTunnel.length === 0]).size).toBe(2);
  });

  test("has steady traffic that crosses the link and fits into it", () => {
    for (const { applications, linkBytesPerSecond } of plans) {
      expect(applications.filter(({ from, to }) => to.includes(from))).toEqual([]);
      expect(offeredBy(applications.filter(({ flood }) => !flood))).toBeLessThan(0.85 * linkBytesPerSecond);
    }
  });
});

/** What becomes of the message that is sent at this second. */
type Fates = (second: number) => Partial<TrackedMessage> | false;

const LOST = { arrivedAt: Number.POSITIVE_INFINITY, copies: 0 };
const PUBLISHER: PlannedApplication = {
  name: "app1",
  kind: "publisher",
  account: "SHOP",
  from: "east",
  to: ["west"],
  perSecond: 10,
  payloadBytes: 1_000,
  isCompressible: false,
};

const usual: Fates = () => false;
const between =
  (from: number, to: number, fate: Partial<TrackedMessage>): Fates =>
  (second) =>
    second >= from && second < to && fate;
/** The messages wait, and all arrive at the end of the period. */
const held = (from: number, to: number): Fates => between(from, to, { arrivedAt: to * 1_000 });

interface Situation {
  readonly application?: Partial<PlannedApplication>;
  /** The fault begins at second 10, and lasts for 20 seconds by default. */
  readonly fault?: FaultKind;
  readonly seconds?: number;
  /** The account of a flood from second 10 to 15, whose last message arrives at second 30. */
  readonly floodIn?: string;
  /** Gateways lose that flood. */
  readonly isFloodLost?: boolean;
  readonly maxBacklog?: string;
  readonly hasShortPings?: boolean;
}

/** A minute of one application, which sends ten messages per second. */
function madeUp(gateways: Fates, tunnels: Fates, situation: Situation): [ComparisonPlan, Observations] {
  const { application, fault: kind, seconds = 20, floodIn: account, hasShortPings = false } = situation;
  const messagesOf = (fates: Fates): TrackedMessage[] =>
    Array.from({ length: 600 }, (_, index) => {
      const sentAt = index * 100;
      return { since: sentAt, sentAt, arrivedAt: sentAt + 50, copies: 1, ...fates(index / 10) };
    });
  const flood = { ...PUBLISHER, name: "app2", payloadBytes: 64_000, flood: { afterSeconds: 10, seconds: 5 } };
  const flooded = account === undefined ? [] : [messagesOf(held(10, 30)).slice(100, 150)];
  const fateOfFlood = situation.isFloodLost ? LOST : {};
  const fault = { victim: "app1", region: "west", target: "region", afterSeconds: 10, seconds } as const;
  const plan = {
    ...planFor(1),
    hasShortPings,
    maxBacklog: situation.maxBacklog ?? null,
    linkBytesPerSecond: 250_000,
    applications: [{ ...PUBLISHER, ...application }, ...(account ? [{ ...flood, account }] : [])],
    faults: kind === undefined ? [] : [{ ...fault, kind }],
  };
  const observed = {
    gateways: [
      messagesOf(gateways),
      ...flooded.map((all) => all.map((each) => ({ ...each, ...fateOfFlood }))),
    ],
    tunnels: [messagesOf(tunnels), ...flooded],
    faults: plan.faults.map(() => ({ from: 10_000, to: 10_000 + seconds * 1_000 })),
    endedAt: 61_000,
    machineDelayMillis: 0,
  };
  return [plan, observed];
}

/** The measures in which the tunnels are worse, each with the trade-off that explains it. */
function worse(gateways: Fates, tunnels: Fates, situation: Situation = {}): string[] {
  const [plan, observed] = madeUp(gateways, tunnels, situation);
  return compareAll(plan, observed)
    .filter(({ isWorse }) => isWorse)
    .map((each) => [each.measure, ...tradeOffsFor(each, plan, observed)].join(": "));
}

describe("the verdict", () => {
  test("finds nothing if the tunnels are as good as gateways, or better", () => {
    expect(worse(usual, usual)).toEqual([]);
    expect(worse(between(10, 30, LOST), usual, { fault: "kill" })).toEqual([]);
  });

  test("tolerates no loss or timeout without a fault, and only a redial's worth more with one", () => {
    expect(worse(usual, between(5, 5.1, LOST))).toEqual(["lost"]);
    expect(worse(usual, between(12, 12.1, LOST), { fault: "pause", seconds: 6 })).toEqual(["lost"]);
    expect(worse(usual, between(5, 5.1, { failure: "timeout" }))).toEqual(["timeouts"]);
    expect(worse(between(10, 30, LOST), between(10, 32, LOST), { fault: "kill" })).toEqual([]);
    expect(worse(between(10, 30, LOST), between(10, 40, LOST), { fault: "kill" })).toEqual([
      "lost",
      "recovery",
    ]);
  });

  test("tolerates a duplicate or a changed order only where a consumer redelivers", () => {
    const disorder = between(12, 12.1, { copies: 2, arrivedAt: 12_300 });
    expect(worse(usual, disorder, { fault: "pause" })).toEqual(["duplicated", "reordered"]);
    const acks = { waitSeconds: 1, maxDeliver: 3, maxPending: 200 };
    expect(worse(usual, disorder, { fault: "pause", application: { kind: "push consumer", acks } })).toEqual(
      [],
    );
  });

  test("does not count a message as lost that its stream never stored", () => {
    const application = { kind: "mirror" } as const;
    expect(worse(usual, between(5, 9, { ...LOST, failure: "not stored" }), { application })).toEqual([]);
  });

  test("finds a short peak of delay, and a small delay of all messages", () => {
    expect(worse(usual, held(10, 13))).toEqual(["p99 delay"]);
    expect(worse(usual, (second) => ({ arrivedAt: second * 1_000 + 600 }))).toEqual(["mean delay"]);
  });

  test("refuses a run in which an application received nothing, or a fault had no effect", () => {
    const check = (gateways: Fates) => () => requireEvidence(...madeUp(gateways, usual, { fault: "kill" }));
    expect(check(() => LOST)).toThrow("app1 received nothing");
    expect(check(between(40, 45, LOST))).toThrow("app1 did not notice");
    expect(check(between(10, 11, LOST))).not.toThrow();
  });
});

describe("the trade-offs", () => {
  test("are those of the reference page", () => {
    const page = readFileSync(join(REPO_ROOT, "docs/explanation/tunnel-differences.md"), "utf8");
    const section = page.split(/^## /m).find((text) => text.startsWith("Deliberate trade-offs"))!;
    expect<unknown>(section.match(/(?<=^- \*\*).*?(?=\.\*\*)/gm)).toEqual(TRADE_OFFS.map(({ name }) => name));
  });

  test("let only the flooding account wait, only until its backlog is gone, and lose nothing", () => {
    const delays = ["mean delay", "p99 delay"];
    expect(worse(usual, held(10, 30), { floodIn: "SHOP" })).toEqual(delays.map((it) => `${it}: Own backlog`));
    expect(worse(usual, held(10, 30), { floodIn: "PAY" })).toEqual(delays);
    expect(worse(usual, held(10, 45), { floodIn: "SHOP" })).toEqual(delays);
    expect(worse(usual, between(10, 30, LOST), { floodIn: "SHOP" })).toEqual(["lost"]);
    const application = { from: "west", to: ["east"] };
    expect(worse(usual, held(10, 30), { floodIn: "SHOP", application })).toEqual(delays);
  });

  test("let core messages wait out a network outage, but no other fault, and not with short pings", () => {
    const p99 = (tunnels: Fates, situation: Situation) =>
      worse(between(10, 30, LOST), tunnels, situation).find((text) => text.startsWith("p99"));
    expect(p99(held(10, 30), { fault: "reset" })).toBe("p99 delay: Waiting out an outage");
    expect(p99(held(10, 45), { fault: "reset" })).toBe("p99 delay");
    const gaveUp: Fates = (second) => between(10, 30, LOST)(second) || held(30, 34.5)(second);
    expect(p99(gaveUp, { fault: "reset" })).toBe("p99 delay");
    expect(p99(held(10, 30), { fault: "kill" })).toBe("p99 delay");
    expect(p99(held(10, 30), { fault: "reset", hasShortPings: true })).toBe("p99 delay");
  });

  test("count a flood that gateways have lost in an outage as a part of its backlog", () => {
    const p99 = (isFloodLost: boolean) =>
      worse(between(10, 30, LOST), held(10, 45), { fault: "silence", floodIn: "PAY", isFloodLost })[1];
    expect([p99(true), p99(false)]).toEqual(["p99 delay: Waiting out an outage", "p99 delay"]);
  });

  test("let other accounts wait for a flood only at a small limit, and only if gateways have lost it", () => {
    const p99 = (situation: Situation) => worse(usual, held(10, 30), { floodIn: "PAY", ...situation })[1];
    expect(p99({ maxBacklog: "2MB", isFloodLost: true })).toBe("p99 delay: Pausing at a small limit");
    expect(p99({ maxBacklog: "2MB" })).toBe("p99 delay");
    expect(p99({ maxBacklog: "8MB", isFloodLost: true })).toBe("p99 delay");
    expect(p99({ isFloodLost: true })).toBe("p99 delay");
  });

  test("let messages wait for a frozen server, but lose them only once its pings can have timed out", () => {
    const leftAt = (second: number) => between(10, second, LOST);
    expect(worse(leftAt(22), held(10, 30), { fault: "pause" })).toContain("p99 delay: Order before failover");
    expect(worse(leftAt(22), held(10, 45), { fault: "pause" })).toContain("p99 delay");
    expect(worse(usual, held(10, 18), { fault: "pause", seconds: 8 })).toContain("p99 delay");
    expect(worse(leftAt(22), leftAt(30), { fault: "pause" })).toEqual(["lost"]);
    expect(worse(leftAt(22), leftAt(45), { fault: "pause", seconds: 40 })).toEqual([
      "lost: Order before failover",
    ]);
  });

  test("let a consumer redeliver what has waited, but never skip a message", () => {
    const application = {
      kind: "push consumer",
      acks: { waitSeconds: 2, maxDeliver: 5, maxPending: 200 },
    } as const;
    const redelivered = between(10, 30, { copies: 3 });
    expect(worse(usual, redelivered, { application, fault: "reset" })).toEqual([
      "duplicated: Waiting out an outage",
    ]);
    expect(worse(usual, between(10, 50, { copies: 3 }), { application, fault: "reset" })).toEqual([
      "duplicated",
    ]);
    expect(worse(usual, redelivered, { application, fault: "kill" })).toEqual(["duplicated"]);
    for (const fault of ["reset", "pause"] as const)
      expect(worse(usual, between(10, 30, LOST), { application, fault, seconds: 40 })).toEqual(["lost"]);
  });

  test("let the backlog of a paused host delay the recovery, but not that of a paused server", () => {
    const draining: Fates = (second) =>
      second >= 10 && second < 21 && { arrivedAt: second < 17 ? 21_000 : 21_500 };
    const recovery = (fault: FaultKind) =>
      worse(held(10, 17), draining, { fault, seconds: 7 }).filter((each) => each.startsWith("recovery"));
    expect([recovery("pause host"), recovery("pause")]).toEqual([
      ["recovery: Waiting out an outage"],
      ["recovery"],
    ]);
  });

  test("let a stale connection lose only what was sent to a paused server before its pings timed out", () => {
    const paused = { fault: "pause", hasShortPings: true } as const;
    const consumer = (maxDeliver: number) =>
      ({ kind: "push consumer", acks: { waitSeconds: 1, maxDeliver, maxPending: 200 } }) as const;
    const early = between(10, 13, LOST);
    expect(worse(usual, early, { ...paused, application: consumer(3) })).toEqual(["lost: No late messages"]);
    expect(worse(usual, between(10, 20, LOST), { ...paused, application: consumer(3) })).toEqual(["lost"]);
    for (const maxDeliver of [5, -1])
      expect(worse(usual, early, { ...paused, application: consumer(maxDeliver) })).toEqual(["lost"]);
  });

  test("let a reader catch up more slowly, but not more slowly than the rest of the link allows", () => {
    const application = { kind: "mirror", perSecond: 0, backlog: 600, payloadBytes: 4_000 } as const;
    const caughtUpAt = (second: number) => () => ({ sentAt: 0, arrivedAt: second * 1_000 });
    expect(worse(caughtUpAt(5), caughtUpAt(11), { application })).toContain("p99 delay: Live traffic first");
    expect(worse(caughtUpAt(5), caughtUpAt(20), { application })).toContain("p99 delay");
  });
});
