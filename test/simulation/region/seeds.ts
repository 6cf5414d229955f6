// Random trials with one to six faults at once, and what must hold in each of them.

import { below, SeededRandom } from "../../../src/lib/random.ts";
import { PAUSE_MILLIS_MAX, STALL_MILLIS } from "./deployment.ts";
import { REGION_FAULTS, type RegionFault, type RegionFaultName } from "./faults.ts";
import { PAIR } from "./layout.ts";
import type { Trial, TrialFault, TrialOutcome } from "./trial.ts";

const NAMES = Object.keys(REGION_FAULTS) as RegionFaultName[];
const FAULTS_MAX = 6;
const PERIOD_MILLIS = 250;
/** While two servers forward, a fault can delay one of them until the election notices it. */
const SHARED_DELAY_MILLIS = 2_000;

export function trialOf(seed: number): Trial {
  const random = new SeededRandom(seed);
  const oneIn = (count: number): boolean => below(random, count) === 0;
  const fault = (): TrialFault => {
    const name = NAMES[below(random, NAMES.length)]!;
    const { leastMillis = 100 }: RegionFault = REGION_FAULTS[name];
    const hits = oneIn(3) ? "standby" : "active";
    const at = oneIn(3) ? 0 : below(random, 3_000);
    return { name, hits, at, millis: leastMillis + below(random, oneIn(10) ? 15_000 : 5_000) };
  };
  const faults = Array.from({ length: 1 + below(random, FAULTS_MAX) }, fault).sort((a, b) => a.at - b.at);
  const hasNorth = oneIn(4) || faults.some(({ name }) => name === "old configuration");
  const west = oneIn(6) ? 2 : 1;
  const traits = { hasNorth, isBusy: oneIn(4), hasFirewall: oneIn(10), compresses: oneIn(16) };
  const layout = { ...PAIR, west, ...traits };
  // A firewall that restarts resets all connections in one moment.
  const reset = faults.findIndex(({ name }) => name === "cluster reset");
  if (reset >= 0 && faults.length < FAULTS_MAX && oneIn(2))
    faults.splice(reset, 0, { ...faults[reset]!, name: "link reset" });
  return { seed, layout, faults, periodMillis: PERIOD_MILLIS };
}

/** Each begins with its kind and a colon. */
export function violationsOf(trial: Trial, outcome: TrialOutcome): string[] {
  const { falseChanges, twiceMillis, lateMillis, strayed } = outcome;
  const violations = [...outcome.violations];
  if (falseChanges > 0) violations.push(`false change: ${falseChanges}`);
  if (strayed > 0 && losesNothing(trial, outcome)) violations.push(`lost: ${strayed} deliveries`);
  const allowed = allowanceOf(trial, outcome);
  if (twiceMillis > allowed.twiceMillis) violations.push(`twice: for ${twiceMillis} ms`);
  if (lateMillis > allowed.lateMillis) violations.push(`old behind new: by ${lateMillis} ms`);
  return violations;
}

const has = ({ faults }: Trial, ...names: RegionFaultName[]): boolean =>
  faults.some(({ name }) => names.includes(name));

const pausesHub = (trial: Trial): boolean => has(trial, "hub paused", "any hub paused");

/** Each part of the cluster may then get its own copy, and the routes deliver what they hold later. */
export const holdsRoutes = (trial: Trial): boolean => has(trial, "routes cut", "sites cut");

/** Messages arrive twice or late only while two servers forward, or if the network holds them. */
function allowanceOf(trial: Trial, outcome: TrialOutcome) {
  const { hasWestChanged, conflictMillis } = outcome;
  const { faults, layout, periodMillis } = trial;
  const wholeMillis = Math.max(...faults.map(({ at, millis }) => at + millis)) + SHARED_DELAY_MILLIS;
  // A paused nats-server holds its routes too, which matters if another fault causes a failover meanwhile.
  const hasMovedInPause = pausesHub(trial) && !losesNothing(trial, outcome) && outcome.changes > 0;
  if (holdsRoutes(trial) || hasMovedInPause) return { twiceMillis: wholeMillis, lateMillis: wholeMillis };
  const twiceMillis = conflictMillis === null ? 0 : conflictMillis + periodMillis;
  // When a link returns, a server that does not know of its successor sends what has waited. So does the
  // system of a frozen one.
  const isUnaware = conflictMillis !== null || has(trial, "freeze", "machine stalls");
  const isHeld = isUnaware && faults.some(({ name }) => name.startsWith("region ") || name === "no network");
  // What has waited passes both servers.
  if (isHeld && conflictMillis !== null) return { twiceMillis: wholeMillis, lateMillis: wholeMillis };
  // If another fault moves a connection during a pause, the nats-server reads old messages later.
  if (isHeld || (pausesHub(trial) && !losesNothing(trial, outcome)))
    return { twiceMillis, lateMillis: wholeMillis };
  const lateMillis = conflictMillis === null ? 0 : conflictMillis + STALL_MILLIS;
  // A paused server holds its messages that much longer, and then reads its connections in any order.
  const pauseMillis = layout.isBusy && hasWestChanged ? PAUSE_MILLIS_MAX : 0;
  return { twiceMillis, lateMillis: Math.max(lateMillis, pauseMillis) };
}

/** Whether each message must arrive: no fault gives a reason to change the role. */
function losesNothing(trial: Trial, { isHubPauseHarmless }: TrialOutcome): boolean {
  const { faults } = trial;
  if (pausesHub(trial) && !isHubPauseHarmless) return false;
  if (has(trial, "old configuration", "replies forged", "machine stalls")) return false;
  return faults.every(({ name }) => REGION_FAULTS[name].harms === "none" || name === "region slow for all");
}

export function describeTrial({ seed, layout, faults }: Trial): string {
  const traits = Object.entries(layout).flatMap(([trait, value]) => (value === true ? trait : []));
  const texts = faults.map(({ name, hits, at, millis }) => `${name} (${hits}) ${at}+${millis}`);
  return `seed ${seed}, ${[`${layout.west} in west`, ...traits].join(", ")}: ${texts.join("; ")}`;
}

/** The reverse of describeTrial(). Throws if the text has another form. */
export function readTrial(text: string): Trial {
  const head = /^seed (\d+), (\d) in west((?:, \w+)*): (.+)$/.exec(text);
  if (head === null) throw new Error(`expected a line like "${describeTrial(trialOf(1))}"`);
  const [seed, west] = head.slice(1, 3).map(Number) as [number, number];
  const traits = Object.fromEntries((head[3]!.match(/\w+/g) ?? []).map((trait) => [trait, true]));
  const faults = head[4]!.split("; ").map((each): TrialFault => {
    const [, name = "", hits, at, millis] = /^(.+) \((active|standby)\) (\d+)\+(\d+)$/.exec(each) ?? [];
    if (!Object.hasOwn(REGION_FAULTS, name))
      throw new Error(`"${each}" is no fault; there are: ${NAMES.join("; ")}`);
    return { name, hits, at: Number(at), millis: Number(millis) } as TrialFault;
  });
  return { seed, layout: { ...PAIR, west, ...traits }, faults, periodMillis: PERIOD_MILLIS };
}
