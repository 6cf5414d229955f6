// What a case of the tunnel suite gets, and the rows of the table that it returns.

import { figureText } from "../../src/cli/load/chart.ts";
import { grouped } from "../../src/monitoring/api/format.ts";
import type { Delivery } from "../../test/lab/traffic/delivery.ts";
import type { Fared } from "../../test/lab/traffic/watched.ts";
import { type Both, type Report, type Series, type SuiteOptions, selected } from "../lib/report.ts";
import { both } from "../lib/systems.ts";

export interface Case {
  readonly name: string;
  /** The heading of its rows. */
  readonly says: string;
  /** Cases of one group hardly need the processor, and run at the same time. */
  readonly group?: string;
  measure(options: SuiteOptions): Promise<Outcome>;
}

export interface Outcome extends Pick<Report, "answer" | "unsettled" | "leftOut"> {
  readonly rows: readonly Row[];
  readonly series?: readonly Series[];
  /** Messages that the tunnels lost, duplicated or changed. */
  readonly failures?: readonly string[];
}

/** `nats` is the figure of nats-server's own gateways, and `isthmus` that of the tunnels. */
export interface Row extends Both<string> {
  readonly name: string;
  /** Absent for a figure that has no goal. */
  readonly goal?: Goal;
}

export interface Goal {
  readonly wanted: string;
  readonly holds: boolean;
}

/** The goal for a count that must be 0. */
export function none(count: number): Goal {
  return { wanted: "0", holds: count === 0 };
}

/** The goal for a figure that must not be larger with tunnels than with gateways. */
export function noWorse({ nats, isthmus }: Both<number>): Goal {
  return { wanted: "≤ gateways", holds: Number.isFinite(isthmus) && isthmus <= nats };
}

export type Loss = Pick<Delivery, "sent" | "lost">;

export function lostCells(losses: Both<Loss>): Both<string> {
  return both((system) => `${grouped(losses[system].lost)} of ${grouped(losses[system].sent)}`);
}

/** A row whose goal is that nothing is lost with tunnels. */
export function lostRow(name: string, losses: Both<Loss>): Row {
  return { name, ...lostCells(losses), goal: none(losses.isthmus.lost) };
}

export function orderRows(deliveries: Both<Delivery>): Row[] {
  const row = (name: string, key: "reordered" | "duplicated"): Row => ({
    name,
    ...both((system) => grouped(deliveries[system][key])),
    goal: none(deliveries.isthmus[key]),
  });
  return [row("out of order", "reordered"), row("duplicated", "duplicated")];
}

export function closedRow(connections: Both<readonly Fared[]>): Row {
  const closed = both((system) => connections[system].filter(({ wasClosed }) => wasClosed).length);
  const cells = both((system) => `${closed[system]} of ${connections[system].length}`);
  return { name: "gateway connections closed", ...cells, goal: none(closed.isthmus) };
}

/** An infinite time is that of messages that never came again. */
export function secondsRow(name: string, millis: Both<number>, millisMax?: number): Row {
  const text = (each: number): string => (Number.isFinite(each) ? figureText(each / 1_000) : "stays down");
  const row = { name: `${name}, s`, ...both((system) => text(millis[system])) };
  if (millisMax === undefined) return row;
  return { ...row, goal: { wanted: `≤ ${millisMax / 1_000}`, holds: millis.isthmus <= millisMax } };
}

/** The failures of a case in which the tunnels must deliver each message once and in order. */
export function faultsOf({ lost, duplicated, reordered }: Delivery): string[] {
  const faults = `the tunnels lost ${lost}, duplicated ${duplicated} and reordered ${reordered} messages`;
  return lost + duplicated + reordered === 0 ? [] : [faults];
}

const MEMORY_MIB_MAX = 160;

/** `bytes`: the peak resident memory of a tunnel, less the largest backlog that it has reported. */
export function memoryRow(bytes: number): Row {
  const mib = bytes / 2 ** 20;
  const goal = { wanted: `≤ ${MEMORY_MIB_MAX}`, holds: mib <= MEMORY_MIB_MAX };
  return { name: "memory of a tunnel without its backlog, MiB", nats: "", isthmus: mib.toFixed(0), goal };
}

export interface SharingCase<Setup> extends Pick<Case, "name" | "says"> {
  measure(setup: Setup, options: SuiteOptions): Promise<Outcome>;
}

/** Makes cases that run one after another on the same servers. The first selected case calls `setUp`, and the
 *  last one disposes of its `stack`. A case that throws does so too, and the next one sets up again. */
export function sharing<Setup>(
  setUp: (stack: AsyncDisposableStack, options: SuiteOptions) => Promise<Setup>,
  cases: readonly SharingCase<Setup>[],
): Case[] {
  let kept: { readonly stack: AsyncDisposableStack; readonly setup: Setup } | undefined;
  return cases.map((each) => ({
    ...each,
    async measure(options) {
      const earlier = kept;
      kept = undefined;
      await using stack = earlier?.stack ?? new AsyncDisposableStack();
      const setup = earlier?.setup ?? (await setUp(stack, options));
      const outcome = await each.measure(setup, options);
      if (each !== selected(cases, options.only).at(-1)) kept = { stack: stack.move(), setup };
      return outcome;
    },
  }));
}

/** Does the same for both systems at the same time. If one fails, it waits for the other and then throws. */
export async function together<T>(of: (system: keyof Both<T>) => Promise<T>): Promise<Both<T>> {
  const [nats, isthmus] = [of("nats"), of("isthmus")];
  await Promise.allSettled([nats, isthmus]);
  return { nats: await nats, isthmus: await isthmus };
}
