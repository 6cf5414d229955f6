// Runs many seeds of the resumable link: `bun test/wan/resumption/search.ts [seeds] [first seed]`. The whole
// server with such links is in `bun test/simulation/search.ts [seconds] [first seed] resumable`.

import { runSeed } from "./pair.ts";

const SEEDS = 10_000;

function main(seeds: number, first: number): number {
  const from = performance.now();
  for (let seed = first; seed < first + seeds; seed++) {
    try {
      runSeed(seed);
    } catch (error) {
      console.log(`seed ${seed}: ${(error as Error).message}`);
      return 1;
    }
  }
  const seconds = ((performance.now() - from) / 1_000).toFixed(1);
  console.log(
    `nothing lost, duplicated or reordered in ${seeds} runs from seed ${first} on, in ${seconds} s`,
  );
  return 0;
}

if (import.meta.main) {
  const [seeds = SEEDS, first = 1] = process.argv.slice(2);
  process.exit(main(Number(seeds), Number(first)));
}
