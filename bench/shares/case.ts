// What the cases of the shares suite have in common.

import type { NatsConnection } from "@nats-io/transport-node";
import type { ClusterSpec } from "../../test/lab/topology/description.ts";
import { repeatDuring } from "../lib/calls.ts";
import type { Ratio } from "../lib/ratios.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { NATS_LINE, type System } from "../lib/systems.ts";

export interface Case {
  readonly name: string;
  /** Whether the default run has this case. Both systems then run at the same time, as do all such cases,
   *  because they hardly need the processor. */
  readonly isDefault?: true;
  /** Returns the same figures, in the same order, for either system. */
  measure(system: System, options: SuiteOptions): Promise<Figure[]>;
}

export interface Figure extends Pick<Ratio, "name" | "unit" | "better"> {
  readonly value: number;
  /** The number of calls or messages, if `value` counts some of them. */
  readonly outOf?: number;
}

const CALL_TIMEOUT_MILLIS = 120_000;

export function serverOf({ isNats, command }: System): Pick<ClusterSpec, "kind" | "command"> {
  return { kind: isNats ? NATS_LINE : "isthmus", command };
}

/** Sends a request every 100 ms until `load` settles, and returns the milliseconds that each one took. A
 *  request that fails counts as infinite. */
export async function callDuring(load: Promise<unknown>, client: NatsConnection): Promise<number[]> {
  const request = () => client.request("service", "", { timeout: CALL_TIMEOUT_MILLIS });
  const calls = await repeatDuring(load, 100, request);
  await load;
  return calls.map(({ millis }) => millis);
}

export function millisFigure(name: string, value: number): Figure {
  return { name, unit: "ms", better: "lower", value };
}
