// The random scenarios. The tests run fixed seeds of each, and search.ts runs new ones.

import { CHAIN, FLEET, HYBRID, ROW, SHUT, SIDECARS, sidecarAnd, TWO } from "./leaf-worlds.ts";
import type { Plan } from "./plan.ts";
import { QUIET, region } from "./support.ts";

export type Scenario = Omit<Plan, "seed">;

const TWO_INSTANCES = [region("isthmus", "a"), region("isthmus", "b")];
const MESH = [...TWO_INSTANCES, region("isthmus", "c")];
const ALL_KINDS = { ...QUIET, queues: true, requests: true };
/** Both ends change the mode of an account soon. */
const SWITCHING = { watchers: false, strays: 12, isthmusThreshold: 4, modelThreshold: 6 };
const LEAFS = { ...ALL_KINDS, users: 2, calmMillis: 10_000 };
const FAULTY_LEAFS = { ...LEAFS, faults: true, faultMillis: 9_000, calmMillis: 8_000 };

export const GATEWAYS = {
  plain: { ...QUIET, regions: TWO_INSTANCES },
  steady: {
    ...QUIET,
    queues: true,
    steady: true,
    watchers: false,
    calmMillis: 25_000,
    regions: TWO_INSTANCES,
  },
  requests: { ...ALL_KINDS, regions: TWO_INSTANCES },
  faults: { ...ALL_KINDS, faults: true, regions: TWO_INSTANCES },
  resumable: { ...ALL_KINDS, steady: true, faults: "links", resumable: true, regions: TWO_INSTANCES },
  resumableFaults: { ...ALL_KINDS, faults: true, resumable: true, regions: MESH },
  mesh: { ...ALL_KINDS, regions: MESH },
  meshFaults: { ...ALL_KINDS, faults: true, regions: MESH },
  server: { ...ALL_KINDS, strays: 12, regions: [region("isthmus", "a"), region("iom", "m")] },
  serverFaults: {
    ...ALL_KINDS,
    strays: 12,
    faults: true,
    regions: [region("isthmus", "a"), region("iom", "m")],
  },
  queues: { ...QUIET, queues: true, regions: TWO_INSTANCES },
  oldServer: { ...ALL_KINDS, ...SWITCHING, regions: [region("isthmus", "a"), region("old", "m")] },
  oldServerFaults: {
    ...ALL_KINDS,
    ...SWITCHING,
    faults: true,
    regions: [region("isthmus", "a"), region("old", "m")],
  },
  emptyAccounts: {
    ...QUIET,
    watchers: false,
    shy: true,
    strays: 2,
    queues: true,
    calmMillis: 30_000,
    regions: [region("isthmus", "a"), region("old", "m")],
  },
  accounts: {
    ...QUIET,
    users: 2,
    strays: 6,
    queues: true,
    isthmusThreshold: 3,
    modelThreshold: 5,
    regions: [
      region("isthmus", "a", ["ONE", "TWO", "ISTHMUS"]),
      region("old", "m", ["ONE", "TWO", "OLD"]),
      region("iom", "n", ["ONE", "NEW"]),
    ],
  },
} as const satisfies Record<string, Scenario>;

export const LEAF_NODES = {
  fleet: { ...LEAFS, ...FLEET },
  fleetFaults: { ...FAULTY_LEAFS, ...FLEET },
  sidecars: { ...LEAFS, watchers: false, ...SIDECARS },
  sidecarsFaults: { ...FAULTY_LEAFS, watchers: false, ...SIDECARS },
  sidecarAndServer: { ...FAULTY_LEAFS, ...SWITCHING, ...sidecarAnd("iom") },
  sidecarAndOldServer: { ...FAULTY_LEAFS, ...SWITCHING, ...sidecarAnd("old") },
  compressed: { ...FAULTY_LEAFS, ...TWO, compression: "s2_auto" },
  compressedRow: { ...LEAFS, ...ROW, compression: "s2_fast" },
  chain: { ...FAULTY_LEAFS, ...CHAIN },
  isolated: { ...LEAFS, ...SHUT },
  hybrid: { ...FAULTY_LEAFS, watchers: false, ...HYBRID },
} as const satisfies Record<string, Scenario>;
