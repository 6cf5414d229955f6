// `bun run test:faults [seconds] [number…]` plants each fault of planted-faults.ts in a copy of the
// repository, and reports whether the tests find it. The exit code is the number of missed faults.

import { inCopy, mutate } from "./copy.ts";
import { MUTATIONS, type Mutation, placesOf } from "./mutations.ts";

/** How long the simulation searches for each fault. */
const SEARCH_SECONDS = 60;

/** `only`: positions in the list; none plants all faults. */
async function main([seconds = SEARCH_SECONDS, ...only]: readonly number[]): Promise<number> {
  let missed = 0;
  for (const [i, fault] of MUTATIONS.entries()) {
    if (only.length > 0 && !only.includes(i)) continue;
    const verdict =
      placesOf(fault) === 1 ? await tryInCopy(fault, seconds) : "its text is not in the source once";
    if (!verdict.startsWith("found")) missed++;
    console.log(`${i}. ${fault.what}\n   ${verdict}`);
  }
  return missed;
}

/** The verdict begins with "found" if the fault was found. */
function tryInCopy(fault: Mutation, seconds: number): Promise<string> {
  return inCopy((copy) =>
    fault.tests === undefined ? search(copy, fault, seconds) : runTests(copy, fault, ...fault.tests),
  );
}

async function search(copy: string, fault: Mutation, seconds: number): Promise<string> {
  await mutate(copy, fault);
  const only = fault.scenario === undefined ? [] : [fault.scenario];
  const command = [process.execPath, "test/simulation/search.ts", `${seconds}`, "1", ...only];
  const { stdout, stderr } = Bun.spawnSync(command, { cwd: copy, timeout: seconds * 2_000 });
  return `${stdout}${stderr}`.trim();
}

/** The tests must pass without the fault, or their failure would prove nothing. */
async function runTests(copy: string, fault: Mutation, file: string, names: string): Promise<string> {
  const run = () =>
    Bun.spawnSync([process.execPath, "test", "--only-failures", file, "-t", names], { cwd: copy });
  const { success, stderr } = run();
  if (!success || /^ *0 pass$/m.test(`${stderr}`)) return `its tests don't pass without it:\n${stderr}`;
  await mutate(copy, fault);
  const failed = /^\(fail\) (.*)/m.exec(`${run().stderr}`);
  return failed === null ? `missed by ${file}` : `found by ${file}: ${failed[1]}`;
}

process.exit(await main(process.argv.slice(2).map(Number)));
