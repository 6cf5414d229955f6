// The hand-written plans behind the documents' figures for the trade-off "Waiting out an outage". In each,
// events use 60% of a link between two regions with sidecars, and another account's consumers use 20%. Then
// the network resets all connections for a while.

import { BYTES_PER_MEGABIT, type ComparisonPlan, type PlannedApplication } from "./plan.ts";

const SHOP = { account: "SHOP", from: "east", to: ["west"], isCompressible: false } as const;
const EVENTS = { ...SHOP, name: "events", kind: "publisher", perSecond: 325, payloadBytes: 1_000 } as const;
const REQUESTS = { ...SHOP, name: "requests", kind: "requests", perSecond: 10, payloadBytes: 200 } as const;

const PLANS: readonly ComparisonPlan[] = [
  {
    ...outage("recovery", 20, [REQUESTS, ...consumers(55, 30, -1)]),
    deployment: "pairs",
    seconds: 75,
  },
  outage("ack_wait", 20, consumers(55, 5, -1)),
  outage("max_deliver", 5, consumers(10, 5, 1)),
];

export const PLAN_NAMES = PLANS.map(({ name }) => name);

/** Throws for an unknown name. */
export function namedPlan(name: string): ComparisonPlan {
  const plan = PLANS.find((each) => each.name === name);
  if (plan === undefined) throw new Error(`--named: expected ${PLAN_NAMES.join(", ")}, got "${name}"`);
  return plan;
}

function outage(name: string, seconds: number, others: readonly PlannedApplication[]): ComparisonPlan {
  return {
    name,
    seed: 0,
    deployment: "sidecars",
    regions: { east: 1, west: 1 },
    withoutTunnel: [],
    hasTls: true,
    hasShortPings: false,
    maxBacklog: null,
    linkBytesPerSecond: 5 * BYTES_PER_MEGABIT,
    roundTripMillis: 80,
    applications: [EVENTS, ...others],
    faults: [{ kind: "reset", victim: "events", region: "west", target: "region", afterSeconds: 4, seconds }],
    seconds: 45,
  };
}

/** A push and a pull consumer, each of which reads 55 kB per second. */
function consumers(perSecond: number, waitSeconds: number, maxDeliver: number): PlannedApplication[] {
  return (["push", "pull"] as const).map((name) => ({
    ...SHOP,
    name,
    kind: `${name} consumer`,
    account: "PAY",
    perSecond,
    payloadBytes: 55_000 / perSecond,
    acks: { waitSeconds, maxDeliver, maxPending: 1_000 },
  }));
}
