// The commands `tunnel` and `tunnel-replay` of `bun run sim`. Each returns whether all is well. A seed has
// two trials: one of a congested link, and one of a failover.

import { TunnelDeployment } from "./deployment.ts";
import { FailoverDeployment } from "./failover/deployment.ts";
import { failoverTrialOf } from "./failover/trial.ts";
import { tunnelTrialOf } from "./trial.ts";

const SEEDS_SHOWN = 8;

export function searchTunnel(count = 200, first = 1): boolean {
  const found: { seed: number; kind: string; example: string }[] = [];
  let arrivedCount = 0;
  for (let seed = first; seed < first + count; seed++) {
    for (const { violations, ledger } of run(seed)) {
      arrivedCount += ledger.arrivedCount;
      for (const [kind, example] of violations) found.push({ seed, kind, example });
    }
  }
  for (const [kind, all] of Map.groupBy(found, (each) => each.kind)) {
    const seeds = all.slice(0, SEEDS_SHOWN).map(({ seed }) => seed);
    console.log(`${kind}: ${all.length} seeds, first ${seeds.join(", ")}\n    ${all[0]!.example}`);
  }
  const failed = new Set(found.map(({ seed }) => seed)).size;
  console.log(`${failed} of ${count} seeds fail; ${arrivedCount} messages have arrived`);
  return failed === 0;
}

/** Prints the faults, the log lines and each arrival. */
export function replayTunnel(seed = 1): boolean {
  const worlds = run(seed);
  for (const { trace, trial, violations } of worlds)
    console.log(
      [trace.tail(Number.POSITIVE_INFINITY), JSON.stringify(trial), ...violations.values()].join("\n"),
    );
  return worlds.every(({ violations }) => violations.size === 0);
}

function run(seed: number): (TunnelDeployment | FailoverDeployment)[] {
  try {
    return [
      new TunnelDeployment(tunnelTrialOf(seed)).run(),
      new FailoverDeployment(failoverTrialOf(seed)).run(),
    ];
  } catch (cause) {
    throw new Error(`seed ${seed} has crashed a tunnel or the test`, { cause });
  }
}
