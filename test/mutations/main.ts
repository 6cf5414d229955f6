// Applies each mutation to a copy of the repository, and reports whether the tests find it. The exit code is
// the number of missed mutations. Numbers choose mutations by their position in the list.
//   bun run mutations [seconds] [number…]   those of mutations.ts
//   bun run mutations soak [number…]        those of soak.ts

import { REPO_ROOT } from "../lab/tools/nats-server.ts";
import { type Job, runJob } from "../runner/job.ts";
import { inCopy, mutate } from "./copy.ts";
import { MUTATIONS, type Mutation, placesOf } from "./mutations.ts";
import { SOAK_MUTATIONS, type SoakMutation } from "./soak.ts";

/** How long the simulation searches for each mutation. */
const SEARCH_SECONDS = 60;
/** The search for hostile input ends at its first finding, or after this time. */
const HOSTILE_MINUTES = 10;

/** Runs Bun as a job, so that neither a failure nor an interruption leaves a server running. */
async function bun(cwd: string, args: readonly string[], timeoutMillis = 30 * 60_000) {
  const job: Job = { title: "bun", command: [process.execPath, ...args], cwd, env: {}, kind: "check" };
  const { output, failures } = await runJob(job, { env: {}, maySkip: true, timeoutMillis });
  return { output, success: failures.length === 0 };
}

/** The verdict of `attempt` begins with "found" if the mutation was found. */
async function countMissed<M extends Mutation>(
  mutations: readonly M[],
  only: readonly string[],
  attempt: (copy: string, mutation: M) => Promise<string>,
): Promise<number> {
  let missed = 0;
  for (const [i, mutation] of mutations.entries()) {
    if (only.length > 0 && !only.includes(`${i}`)) continue;
    const verdict =
      placesOf(mutation) === 1
        ? await inCopy((copy) => attempt(copy, mutation))
        : "its text is not in the source once";
    if (!verdict.startsWith("found")) missed++;
    console.log(`${i}. ${mutation.what}\n   ${verdict}`);
  }
  return missed;
}

async function search(copy: string, mutation: Mutation, seconds: number): Promise<string> {
  await mutate(copy, mutation);
  const only = mutation.scenario === undefined ? [] : [mutation.scenario];
  const args = ["test/simulation/search.ts", `${seconds}`, "1", ...only];
  return (await bun(copy, args, seconds * 2_000)).output.trim();
}

/** The seed must pass without the mutation, or its failure would prove nothing. If it does not, the search
 *  reports it and goes on with the next seed. */
async function searchHostile(copy: string, mutation: Mutation): Promise<string> {
  await mutate(copy, mutation);
  const filters = (mutation.needs ?? []).map((name) => `--with=${name}`);
  const run = (cwd: string, ...args: string[]) =>
    bun(cwd, ["test/simulation/region/main.ts", "hostile", "--bail", ...filters, ...args]);
  for (let minutes = HOSTILE_MINUTES, range: string[] = []; minutes > 0;) {
    const { output } = await run(copy, "--minutes", `${minutes}`, ...range);
    const [, seed, seconds, violation] = /^seed (\d+) fails after (\d+) s.*\n *(.*)/m.exec(output) ?? [];
    if (seed === undefined) return `missed:\n${output}`;
    minutes -= Number(seconds) / 60;
    const after = `after ${(60 * (HOSTILE_MINUTES - minutes)).toFixed()} s`;
    const without = await run(REPO_ROOT, "1", seed);
    if (without.success) return `found by seed ${seed} ${after}: ${violation}`;
    console.log(`seed ${seed} also fails without the mutation:\n${without.output}`);
    range = [`${2 ** 30}`, `${Number(seed) + 1}`];
  }
  return "missed";
}

/** The selections of tests that have passed without a mutation. Some take minutes, and are used often. */
const passedSelections = new Set<string>();

/** The tests must pass without the mutation, or their failure would prove nothing. */
async function runTests(copy: string, mutation: Mutation, file: string, names: string): Promise<string> {
  const run = () => bun(copy, ["test", "--bail", "--path-ignore-patterns=", "-t", names, file]);
  if (!passedSelections.has(`${file} ${names}`)) {
    const { success, output } = await run();
    if (!success || /^ *0 pass$/m.test(output)) return `its tests don't pass without it:\n${output}`;
    passedSelections.add(`${file} ${names}`);
  }
  await mutate(copy, mutation);
  const failed = /^\(fail\) (.*)/m.exec((await run()).output);
  return failed === null ? `missed by ${file}` : `found by ${file}: ${failed[1]}`;
}

async function runSoak(copy: string, mutation: SoakMutation): Promise<string> {
  await mutate(copy, mutation);
  const { output } = await bun(copy, ["test/lab/main.ts", "soak", "--seed=2", ...mutation.options]);
  const found = output.match(/(?<=BROKEN ).*/g)?.find((text) => mutation.finding.test(text));
  return found === undefined ? `missed:\n${output}` : `found: ${found}`;
}

const [first = SEARCH_SECONDS, ...only] = process.argv.slice(2);
if (first === "soak") process.exit(await countMissed(SOAK_MUTATIONS, only, runSoak));
process.exit(
  await countMissed(MUTATIONS, only, async (copy, mutation) => {
    const { checkedBy } = mutation;
    const checked = checkedBy && (await inCopy((other) => runTests(other, mutation, checkedBy, ".")));
    if (checked && !checked.startsWith("found")) return checked;
    if (mutation.tests !== undefined) return runTests(copy, mutation, ...mutation.tests);
    return mutation.scenario === "hostile"
      ? searchHostile(copy, mutation)
      : search(copy, mutation, Number(first));
  }),
);
