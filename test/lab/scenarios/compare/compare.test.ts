// The plans of `bun run lab compare`, and its verdicts on made-up results.

import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { REPO_ROOT } from "../../tools/nats-server.ts";
import { planFor, withShiftedFaults } from "./generator.ts";
import { open, seal } from "./payload.ts";
import {
  type ComparisonPlan,
  type DeploymentName,
  describePlan,
  type FaultKind,
  isPause,
  isReader,
  NETWORK_FAULTS,
  offeredBy,
  type PlannedApplication,
  type PlannedFault,
  READER_KINDS,
  SENDER_KINDS,
  SERVER_FAULTS,
  siteOf,
} from "./plan.ts";
import { TRADE_OFFS, tradeOffsFor } from "./trade-offs.ts";
import { compareAll, type Observations, requireEvidence, type TrackedMessage } from "./verdict.ts";

describe("a plan", () => {
  const plans = Array.from({ length: 300 }, (_, seed) => planFor(seed, "tunnels"));

  test("depends only on its seed, and stretching changes only the length of its faults", () => {
    expect(plans.map(({ seed }) => planFor(seed, "tunnels"))).toEqual(plans);
    expect(new Set(plans.map((plan) => describePlan({ ...plan, seed: 0 }))).size).toBe(plans.length);
    for (const plan of plans) {
      const faults = plan.faults.map((fault) => ({ ...fault, seconds: 3 * fault.seconds }));
      expect(planFor(plan.seed, "tunnels", 3)).toEqual({ ...plan, faults });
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

test("a plan for a cluster of boxes congests the route, and has its streams at the edge servers", () => {
  const plans = Array.from({ length: 300 }, (_, seed) => planFor(seed, "boxes"));
  for (const { applications, linkBytesPerSecond } of plans) {
    expect(offeredBy(applications)).toBeGreaterThan(linkBytesPerSecond);
    for (const each of applications) {
      expect([each.from, ...each.to].map(siteOf).sort()).toEqual(["east", "west"]);
      if (isReader(each)) expect(each.from).not.toBe(siteOf(each.from));
    }
  }
  const beside = plans.flatMap(({ applications }) =>
    applications.filter(
      ({ flood, account }) => flood === undefined && account === applications.at(-1)!.account,
    ),
  );
  expect(beside.length).toBeGreaterThan(3 * plans.length);
});

describe.each(["box", "sidecars", "pairs"] as const)("a plan for the deployment %s", (deployment) => {
  const plans = Array.from({ length: 300 }, (_, seed) => planFor(seed, deployment));

  test("uses only regions that exist, and keeps streams away from the box", () => {
    for (const { applications, regions } of plans)
      for (const each of applications) {
        expect(Object.keys(regions)).toEqual(expect.arrayContaining([each.from, ...each.to]));
        expect(each.to).not.toContain(each.from);
        const stores = [isReader(each) && each.from, /mirror|stream/.test(each.kind) && each.to[0]];
        if (deployment === "box") expect(stores).not.toContain("east");
      }
  });

  test("can flood past either limit, while the same account sends to a healthy region", () => {
    const seen = new Set<string>();
    for (const { applications, maxBacklog } of plans) {
      const flood = applications.find(({ leavesBacklog }) => leavesBacklog);
      if (flood === undefined) continue;
      const limitBytes = Number.parseInt(maxBacklog ?? "64MB", 10) * 2 ** 20;
      expect(offeredBy([flood]) * flood.flood!.seconds).toBeGreaterThan(1.5 * limitBytes);
      const beside = applications.filter((each) => each !== flood && each.account === flood.account);
      expect(beside.map(({ from }) => from)).toContain(flood.from);
      expect(beside.flatMap(({ from, to }) => [from, ...to])).not.toContain(flood.to[0]);
      seen.add(`${maxBacklog === null} ${beside.some(({ subscribesTo }) => subscribesTo === flood.name)}`);
    }
    expect(seen.size).toBe(4);
  });

  test("can aim a fault at every role", () => {
    const roles = {
      box: ["gateway end"],
      sidecars: ["sidecar's server", "sidecar"],
      pairs: ["sidecar's server", "standby's server", "sidecar"],
    }[deployment];
    const targets = plans.flatMap(({ faults }) => faults.map(({ target }): string => target));
    expect(new Set(targets)).toEqual(new Set(["region", "first server", ...roles]));
  });
});

test("a replay shifts each fault by up to a second, in a way that depends only on the seed and its number", () => {
  for (let seed = 0; seed < 100; seed++) {
    const plan = planFor(seed, "tunnels");
    const shifted = withShiftedFaults(plan, 1);
    expect(withShiftedFaults(plan, 1)).toEqual(shifted);
    expect({ ...shifted, faults: plan.faults }).toEqual(plan);
    if (plan.faults.length > 1) expect(withShiftedFaults(plan, 2)).not.toEqual(shifted);
    for (const [index, { kind, afterSeconds, seconds }] of plan.faults.entries()) {
      const fault = shifted.faults[index]!;
      expect(Math.abs(fault.afterSeconds - afterSeconds)).toBeWithin(0.29, 1.01);
      expect(Math.ceil(fault.seconds - seconds)).toBe(isPause(kind) ? 0 : 1);
    }
  }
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
  readonly deployment?: DeploymentName;
  readonly target?: PlannedFault["target"];
  readonly application?: Partial<PlannedApplication>;
  /** The fault begins at second 10, and lasts for 20 seconds by default. */
  readonly fault?: FaultKind;
  readonly seconds?: number;
  /** The fault happens a second time, this many seconds after its end. */
  readonly againAfterSeconds?: number;
  readonly withoutTunnel?: readonly string[];
  /** The account of a flood from second 10 to 15, whose last message arrives at second 30. */
  readonly floodIn?: string;
  /** Gateways lose that flood. */
  readonly isFloodLost?: boolean;
  readonly maxBacklog?: string;
  readonly hasShortPings?: boolean;
}

/** A minute of one application, which sends ten messages per second. */
function madeUp(control: Fates, isthmus: Fates, situation: Situation): [ComparisonPlan, Observations] {
  const { application, fault: kind, seconds = 20, floodIn: account, hasShortPings = false } = situation;
  const messagesOf = (fates: Fates): TrackedMessage[] =>
    Array.from({ length: 600 }, (_, index) => {
      const sentAt = index * 100;
      return { since: sentAt, sentAt, arrivedAt: sentAt + 50, copies: 1, ...fates(index / 10) };
    });
  const flood = { ...PUBLISHER, name: "app2", payloadBytes: 64_000, flood: { afterSeconds: 10, seconds: 5 } };
  const flooded = account === undefined ? [] : [messagesOf(held(10, 30)).slice(100, 150)];
  const fateOfFlood = situation.isFloodLost ? LOST : {};
  const fault = {
    victim: "app1",
    region: "west",
    target: situation.target ?? "region",
    afterSeconds: 10,
    seconds,
  } as const;
  const starts = [10, ...[situation.againAfterSeconds ?? []].flat().map((pause) => 10 + seconds + pause)];
  const plan = {
    ...planFor(1, "tunnels"),
    withoutTunnel: situation.withoutTunnel ?? [],
    deployment: situation.deployment ?? "tunnels",
    hasShortPings,
    maxBacklog: situation.maxBacklog ?? null,
    linkBytesPerSecond: 250_000,
    applications: [{ ...PUBLISHER, ...application }, ...(account ? [{ ...flood, account }] : [])],
    faults: kind === undefined ? [] : starts.map(() => ({ ...fault, kind })),
  };
  const observed = {
    control: [messagesOf(control), ...flooded.map((all) => all.map((each) => ({ ...each, ...fateOfFlood })))],
    isthmus: [messagesOf(isthmus), ...flooded],
    faults: plan.faults.map((_, at) => ({ from: starts[at]! * 1_000, to: (starts[at]! + seconds) * 1_000 })),
    endedAt: 61_000,
    machineDelayMillis: 0,
  };
  return [plan, observed];
}

/** The measures in which Isthmus is worse, each with the trade-off that explains it. */
function worse(control: Fates, isthmus: Fates, situation: Situation = {}): string[] {
  const [plan, observed] = madeUp(control, isthmus, situation);
  return compareAll(plan, observed)
    .filter(({ isWorse }) => isWorse)
    .map((each) => [each.measure, ...tradeOffsFor(each, plan, observed)].join(": "));
}

test.each([true, false])(
  "a payload reveals any changed or missing byte, and another subject",
  (isCompressible) => {
    const payload = seal("app1", 7, { payloadBytes: 300, isCompressible });
    expect([payload.length, open("app1", payload), open("app2", payload)]).toEqual([
      300,
      7,
      "a wrong receiver",
    ]);
    for (const at of payload.keys()) {
      expect(open("app1", payload.with(at, payload[at]! ^ 1))).toBe("a damaged payload");
      expect(open("app1", payload.subarray(0, at))).toBe("a damaged payload");
    }
  },
);

describe("the verdict", () => {
  test("finds nothing if Isthmus is as good as the control, or better", () => {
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

  test("ignores the delay next to a heavy flood only if the control has lost most messages", () => {
    const application = { leavesBacklog: true } as const;
    expect(worse(between(10, 60, LOST), held(10, 30), { application })).toEqual([]);
    expect(worse(between(10, 20, LOST), held(10, 30), { application })).toContain("p99 delay");
    expect(worse(between(10, 60, LOST), held(10, 30))).toContain("p99 delay");
  });

  test("counts a late message as delay unless the control has waited for it in vain", () => {
    const requests = { application: { kind: "requests" } } as const;
    const timedOut = between(10, 14, { ...LOST, failure: "timeout" });
    expect(worse(timedOut, held(10, 14), requests)).toEqual([]);
    expect(worse(timedOut, held(20, 24), requests)).toEqual(["p99 delay"]);
    expect(worse(between(10, 14, LOST), held(10, 14), requests)).toEqual(["p99 delay"]);
    const writes = { application: { kind: "stream publisher" } } as const;
    const storedLate = between(10, 14, { failure: "timeout", arrivedAt: 40_000 });
    expect(worse(timedOut, storedLate, writes)).toContain("p99 delay");
    expect(worse(timedOut, held(10, 14), writes)).toEqual([]);
    const mirror = { application: { kind: "mirror" } } as const;
    expect(worse(between(10, 60, LOST), held(10, 30), mirror)).toEqual([]);
    expect(worse(between(40, 60, LOST), held(10, 30), mirror)).toContain("p99 delay");
  });

  test("judges a fault of a sidecar by the gap that the guide promises", () => {
    const of = (fault: FaultKind, fates: Fates) =>
      worse(usual, fates, { deployment: "pairs", target: "sidecar", fault, seconds: 5 });
    expect(of("yield", between(10, 10.5, LOST))).toEqual([]);
    expect(of("yield", between(10, 12, LOST))).toEqual(["lost"]);
    expect(of("pause", between(10, 12, LOST))).toEqual([]);
    expect(of("pause", between(10, 15, LOST))).toEqual(["lost"]);
    const disorder = between(10, 10.1, { copies: 2, arrivedAt: 10_300 });
    expect([of("yield", disorder), of("pause", disorder)]).toEqual([
      ["duplicated", "reordered"],
      ["duplicated"],
    ]);
  });

  test("refuses a run in which an application received nothing, or a fault had no effect", () => {
    const check = (control: Fates) => () => requireEvidence(...madeUp(control, usual, { fault: "kill" }));
    expect(check(() => LOST)).toThrow("app1 received nothing");
    expect(check(between(40, 45, LOST))).toThrow("app1 did not notice");
    expect(check(between(10, 11, LOST))).not.toThrow();
  });
});

describe("the trade-offs", () => {
  test.each([
    ["docs/explanation/tunnel-differences.md", ["tunnels"]],
    ["docs/explanation/sidecar-differences.md", ["box", "boxes", "sidecars", "pairs"]],
  ])("are those that %s describes", (file, described: readonly string[]) => {
    const page = readFileSync(join(REPO_ROOT, file), "utf8");
    const section = page.split(/^## /m).find((text) => text.startsWith("Deliberate trade-offs"))!;
    const applying = TRADE_OFFS.filter(({ deployments }) =>
      deployments.some((each) => described.includes(each)),
    );
    expect<unknown>(section.match(/(?<=^- \*\*).*?(?=\.\*\*)/gm)).toEqual(applying.map(({ name }) => name));
  });

  test("let a router's flood delay only the traffic on the flooded link", () => {
    const p99 = (deployment: DeploymentName, to: string) =>
      worse(usual, held(10, 30), { deployment, floodIn: "SHOP", application: { to: [to] } })[1];
    expect([p99("tunnels", "north"), p99("box", "west")]).toEqual(Array(2).fill("p99 delay: Own backlog"));
    expect([p99("box", "north"), p99("pairs", "north")]).toEqual(["p99 delay", "p99 delay"]);
  });

  test("let a client's flood delay no other client of a cluster of boxes", () => {
    expect(worse(usual, held(10, 30), { deployment: "boxes", floodIn: "SHOP" })[1]).toBe("p99 delay");
  });

  test.each([
    ["pairs", 10],
    ["sidecars", 30],
  ] as const)("let %s lose messages to a paused nats-server only after %d seconds", (deployment, limit) => {
    const paused = { deployment, fault: "pause", target: "sidecar's server" } as const;
    const lost = (seconds: number) =>
      worse(held(10, 10 + seconds), between(10, 14, LOST), { ...paused, seconds });
    expect([lost(limit - 2), lost(limit + 2)]).toEqual([["lost"], ["lost: Leaving a frozen server"]]);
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
    const p99 = (isthmus: Fates, situation: Situation) =>
      worse(between(10, 30, LOST), isthmus, situation).find((text) => text.startsWith("p99"));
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

  test("let a consumer wait behind its redeliveries only if the control has them too, and not for long", () => {
    const acks = { waitSeconds: 2, maxDeliver: 3, maxPending: 200 };
    const p99 = (control: Fates, isthmus: Fates) =>
      worse(control, isthmus, { application: { kind: "push consumer", acks } }).at(-1);
    const redelivered = between(10, 30, { copies: 3 });
    expect(p99(redelivered, held(10, 18))).toBe("p99 delay: Own redeliveries");
    expect(p99(redelivered, held(10, 25))).toBe("p99 delay");
    expect(p99(between(10, 15, { copies: 3 }), held(10, 18))).toBe("p99 delay");
  });

  test("let a redelivering consumer recover as late as the control catches up, but no later", () => {
    const acks = { waitSeconds: 1, maxDeliver: -1, maxPending: 200 };
    const recovery = (second: number, deployment: DeploymentName = "tunnels") =>
      worse(between(5, 11, { copies: 8, arrivedAt: 40_000 }), held(10, second), {
        application: { kind: "push consumer", acks },
        deployment,
        fault: "kill",
        seconds: 2,
      }).at(-1);
    expect(recovery(40, "sidecars")).toBe("recovery");
    expect([recovery(40), recovery(50)]).toEqual(["recovery: Own redeliveries", "recovery"]);
  });

  test("let a consumer repeat messages after an outage with short pings only at a small limit", () => {
    const acks = { waitSeconds: 2, maxDeliver: 5, maxPending: 200 };
    const reset = {
      application: { kind: "push consumer", acks, payloadBytes: 5_500 },
      fault: "reset",
      hasShortPings: true,
    } as const;
    const repeated = (to: number, maxBacklog: string) =>
      worse(usual, between(10, to, { copies: 2 }), { ...reset, maxBacklog });
    expect(repeated(30, "1MB")).toEqual(["duplicated: Pausing at a small limit"]);
    expect([repeated(50, "1MB"), repeated(30, "8MB")]).toEqual([["duplicated"], ["duplicated"]]);
    // This limit is small too, but the outage does not fill it.
    expect(repeated(30, "2MB")).toEqual(["duplicated"]);
  });

  test("let a pull consumer skip only what a server without a tunnel serves in the first 2 s of a reset", () => {
    const lost = (to: number, maxDeliver: number, withoutTunnel: readonly string[], region = "west") =>
      worse(usual, between(10, to, LOST), {
        application: {
          kind: "pull consumer",
          to: [region],
          acks: { waitSeconds: 5, maxDeliver, maxPending: 200 },
        },
        fault: "reset",
        floodIn: "PAY",
        withoutTunnel,
      });
    expect(lost(12, 1, ["east-1"])).toEqual(["lost: Live traffic first"]);
    expect(lost(12, 1, ["east-1"], "north")).toEqual(["lost"]);
    expect([lost(14, 1, ["east-1"]), lost(12, 3, ["east-1"]), lost(12, 1, [])]).toEqual(
      Array(3).fill(["lost"]),
    );
  });

  test("let an ordered consumer miss a short pause between two faults of a single sidecar", () => {
    const p99 = (againAfterSeconds: number, deployment: DeploymentName, region = "west") =>
      worse(usual, held(10, 45), {
        application: { kind: "ordered consumer", to: [region] },
        deployment,
        fault: "restart",
        target: "sidecar",
        seconds: 8,
        againAfterSeconds,
      }).find((text) => text.startsWith("p99"));
    expect(p99(3, "sidecars")).toBe("p99 delay: Failing repeatedly");
    expect(p99(3, "sidecars", "north")).toBe("p99 delay");
    expect([p99(12, "sidecars"), p99(3, "pairs")]).toEqual(["p99 delay", "p99 delay"]);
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
