// Runs new seeds of all scenarios until one fails or the time is over:
// `bun test/simulation/search.ts [seconds] [first seed] [scenario]`.

import { PlannedWorld } from "./planned-world.ts";
import { GATEWAYS, LEAF_NODES, type Scenario } from "./scenarios.ts";

const SECONDS = 60;

function main(seconds: number, firstSeed: number, only?: string): number {
  const all: [string, Scenario][] = Object.entries({ ...GATEWAYS, ...LEAF_NODES });
  const scenarios = all.filter(([name]) => only === undefined || name === only);
  const until = performance.now() + seconds * 1_000;
  let runs = 0;
  for (let seed = firstSeed; ; seed++) {
    for (const [name, scenario] of scenarios) {
      if (performance.now() > until) {
        console.log(`nothing found in ${runs} runs, up to seed ${seed}`);
        return 0;
      }
      runs++;
      const [violation] = new PlannedWorld({ ...scenario, seed }).run().violations;
      if (violation === undefined) continue;
      console.log(`found in run ${runs}: scenario ${name}, seed ${seed}: ${violation}`);
      return 1;
    }
  }
}

if (import.meta.main) {
  const [seconds = SECONDS, firstSeed = 1, only] = process.argv.slice(2);
  process.exit(main(Number(seconds), Number(firstSeed), only));
}
