// One round: traffic, the faults of a seed, the recovery, and the verdict.

import { DAMPING_MILLIS_MAX, SUSPECT_MILLIS } from "../../../../src/router/sidecar/failover/times.ts";
import { MachineDelay } from "../../machine-delay.ts";
import type { Member } from "../../member.ts";
import type { Delivery } from "../../traffic/delivery.ts";
import { sum, totalOf } from "../../traffic/delivery.ts";
import { until } from "../../wait.ts";
import { LOOP } from "../pair/pair.ts";
import { BulkOutcome } from "./bulk.ts";
import type { Planned } from "./plan.ts";
import { disturbing, type Event, isEntangled, judge, RECOVERY_MILLIS } from "./promises.ts";
import { ACCOUNTS, type Topology } from "./topology.ts";
import type { Traffic } from "./traffic.ts";

export interface Round extends Delivery {
  readonly faults: readonly string[];
  /** From the end of the last fault until no server missed anything. */
  readonly recoveryMillis: number;
  readonly machineMillis: number;
  /** Messages of bulk.ts that were lost, and that the servers counted as dropped. */
  readonly bulk: { readonly lost: number; readonly counted: number };
  /** Lost messages that break no promise: those that a fault on their path excuses, those that the delay of
   *  the machine explains, and bulk messages on a link with a second fault, whose count is not checked. */
  readonly excused: { readonly byFaults: number; readonly byMachine: number; readonly bulk: number };
  /** A sentence for each broken promise, and for each that the delay of the machine explains. */
  readonly broken: readonly string[];
  readonly explained: readonly string[];
  /** The servers do not recover, so that the run cannot go on. */
  readonly isStuck: boolean;
}

interface Acted extends Event {
  readonly name: string;
  /** What the fault has returned or thrown. */
  readonly result: unknown;
}

const GIVE_UP_MILLIS = 60_000;
/** Traffic goes on for this time when all has recovered. */
const AFTER_MILLIS = 1_000;
const LAST_MILLIS = 3_000;
const COPIES_MILLIS = 200;
const PAIRS = ["east", "west"] as const;
const INTERNAL_ERROR = /^.*(?:unexpected|internal) error.*$/gim;

/** `story`: what was done when, and what the servers have logged. */
export async function runRound(
  topology: Topology,
  traffic: Traffic,
  planned: readonly Planned[],
): Promise<[Round, story: string]> {
  const members = topology.world.members();
  const logs = members.map((member) => ({ name: member.name, read: member.logFromNow() }));
  const [begunAt, date] = [performance.now(), new Date()];
  using delay = new MachineDelay(members);
  traffic.start();
  const events = await actAll(topology, planned);
  const [recoveryMillis, stuck] = await recover(topology, traffic, Math.max(...events.map(({ to }) => to)));
  const machineMillis = delay.millis;
  const log = logs.flatMap(({ name, read }) => read().replace(/^(?=.)/gm, `${name} `)).join("");
  const changed = PAIRS.filter((region) => activationsIn(region, log) > 0);
  const shaken = PAIRS.filter((region) => activationsIn(region, log) > disturbing(region, events).length);
  const isBusy = machineMillis >= SUSPECT_MILLIS;
  const verdicts = traffic.flows.map(([path, flow]) => {
    const { fates, strays } = flow.take();
    const [delivery, broken, excused] = judge(path, fates, { begunAt, events, changed, machineMillis });
    if (strays > 0) broken.push(`${path.name}: ${strays} arrived changed, or from an earlier round`);
    // A pause of this length is one more fault for an election, and a new subscription is no older.
    const isAffected = path.kind === "new subscriptions" || shaken.some((part) => path.parts.includes(part));
    return { delivery, broken, excused, isExplained: isBusy && isAffected && delivery.duplicated === 0 };
  });
  const alone = events.filter((event) => event.effect === "nothing" || !isEntangled(event, events));
  const { lost = 0, reordered = 0 } = bulkOf(alone)?.delivery ?? {};
  const counted = bulkOf(alone)?.counted ?? 0;
  const { duplicated = 0 } = bulkOf(events)?.delivery ?? {};
  const broken = [
    ...stuck,
    ...verdicts.flatMap(({ broken, isExplained }) => (isExplained ? [] : broken)),
    ...alone.flatMap(({ name, result }) =>
      result instanceof Error ? [`${name}: ${result.message.split("\n")[0]}`] : [],
    ),
    ...[LOOP, INTERNAL_ERROR].flatMap((pattern) => log.match(pattern) ?? []),
  ];
  const explained = verdicts.flatMap(({ broken, isExplained }) => (isExplained ? broken : []));
  const lateMillis = recoveryMillis - RECOVERY_MILLIS - machineMillis;
  // A long delay of the machine is one more fault, with its own time to recover.
  if (lateMillis > 0)
    (isBusy && lateMillis <= RECOVERY_MILLIS ? explained : broken).push(
      `recovered late, after ${recoveryMillis} ms`,
    );
  for (const region of changed.filter((part) => disturbing(part, events).length === 0))
    (isBusy ? explained : broken).push(`the active server of ${region} changed without a fault`);
  if (lost !== counted) broken.push(`${lost} bulk messages were lost, and the servers counted ${counted}`);
  if (duplicated + reordered > 0)
    broken.push(`${duplicated} bulk messages were duplicated, ${reordered} reordered`);
  const round: Round = {
    ...totalOf(verdicts.map(({ delivery }) => delivery)),
    faults: planned.map(({ fault }) => fault.name),
    recoveryMillis,
    machineMillis,
    bulk: { lost, counted },
    excused: {
      byFaults: sum(verdicts.map(({ excused }) => excused)),
      byMachine: sum(verdicts.map((one) => (one.isExplained ? one.delivery.lost - one.excused : 0))),
      bulk: (bulkOf(events)?.delivery.lost ?? 0) - lost,
    },
    broken,
    explained,
    isStuck: stuck.length > 0,
  };
  const second = (at: number): string => ((at - begunAt) / 1_000).toFixed(2);
  const acts = events.map(({ name, from, to }) => `${second(from)} to ${second(to)} s: ${name}\n`);
  return [round, `Begun at ${date.toISOString()}\n${acts.join("")}${log}`];
}

function bulkOf(events: readonly Acted[]): BulkOutcome | undefined {
  return events.map(({ result }) => result).find((result) => result instanceof BulkOutcome);
}

/** How often a server of the region has begun to forward the flows. Each fault explains one time. */
function activationsIn(region: string, log: string): number {
  const line = RegExp(`^${region}/.*Leafnode connection created for account "${ACCOUNTS[0]}"`, "gm");
  return log.match(line)?.length ?? 0;
}

function actAll(topology: Topology, planned: readonly Planned[]): Promise<Acted[]> {
  const roles = topology.roles();
  const server = (role: string): Member => roles.get(role)!;
  const act = async ({ fault, afterMillis, millis }: Planned): Promise<Acted> => {
    await Bun.sleep(afterMillis);
    const from = performance.now();
    const result = await fault
      .act({ topology, server, millis, isAlone: planned.length === 1 })
      .catch((error: unknown) => error);
    const name = `${fault.name} (${fault.holds.map((held) => roles.get(held)?.name ?? held).join(", ")})`;
    const to = result instanceof BulkOutcome ? result.overAt : performance.now();
    return { ...fault, name, from, to, result };
  };
  return Promise.all(planned.map(act));
}

/** Waits under traffic until all has recovered, all flows deliver, and the damping of yields has ended.
 *  Then stops the traffic, so that each message can be judged. `stuck`: why it has given up. */
export async function recover(
  topology: Pick<Topology, "whole">,
  traffic: Pick<Traffic, "flows" | "stop">,
  overAt = performance.now(),
): Promise<[recoveryMillis: number, stuck: string[]]> {
  const flows = traffic.flows.map(([, flow]) => flow);
  const stuck: string[] = [];
  const giveUp = (error: Error): void => void stuck.push(error.message);
  await topology.whole(GIVE_UP_MILLIS).catch(giveUp);
  const recoveredAt = performance.now();
  const areFlowing = (): boolean => flows.every((flow) => flow.hasFlowedSince(recoveredAt));
  await until("all flows deliver", areFlowing, GIVE_UP_MILLIS).catch(giveUp);
  // The next round needs to know which servers are active, and its promises hold only outside a pause.
  await topology.whole(GIVE_UP_MILLIS + DAMPING_MILLIS_MAX, true).catch(giveUp);
  await Bun.sleep(AFTER_MILLIS);
  traffic.stop();
  // A last message that never arrives counts as lost.
  await until("all has arrived", () => flows.every((flow) => flow.hasLastArrived), LAST_MILLIS).catch(
    () => {},
  );
  await Bun.sleep(COPIES_MILLIS);
  return [Math.round(recoveredAt - overAt), stuck];
}
