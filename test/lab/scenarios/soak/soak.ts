// A run of the soak: rounds until its time is over, and between them a look at what the servers hold.

import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { compileExecutable } from "../../../../packaging/executable.ts";
import { Holdings, withProbe } from "./holdings.ts";
import { sampleMemory } from "./memory.ts";
import { hasTls, planOf } from "./plan.ts";
import { type Run, roundLine } from "./report.ts";
import { recover, runRound } from "./round.ts";
import { Topology } from "./topology.ts";
import { Traffic } from "./traffic.ts";

export interface SoakOptions {
  readonly seed: number;
  /** No round begins after this time, except for the first. */
  readonly hours: number;
  /** A pattern for the names of faults. */
  readonly only: string;
  /** The folder for the logs of rounds with findings. */
  readonly out: string;
}

const ROUNDS_A_LOOK = 10;

/** Prints a line for each round. */
export async function soak(options: SoakOptions, print: (line: string) => void): Promise<Run> {
  const { hours, only, out } = options;
  let { seed } = options;
  const counts = { seconds: 0, trafficSeconds: 0, mirrored: 0 };
  const run: Run = { seed, ...counts, rounds: [], broken: [], holdings: {}, memory: [] };
  const first = planOf(seed, only).planned.map(({ fault }) => fault.name);
  print(`To replay a round: bun run lab soak --hours 0${only === "" ? "" : ` --only '${only}'`} --seed SEED`);
  print(`Building and starting the servers. The first round has: ${first.join(" + ")}`);
  mkdirSync(out, { recursive: true });
  const scratch = mkdtempSync(join(tmpdir(), "isthmus-soak-"));
  // The servers get their files there too, so that an interrupted run leaves none.
  process.env["TMPDIR"] = scratch;
  process.on("exit", () => rmSync(scratch, { recursive: true }));
  const executable = process.env["ISTHMUS_TEST_EXECUTABLE"] ?? join(scratch, "isthmus");
  if (!existsSync(executable)) await compileExecutable({ outfile: executable });
  await using topology = await Topology.start(withProbe(executable), hasTls(seed));
  using traffic = await Traffic.connect(topology);
  const holdings = new Holdings(topology);
  const look = async (): Promise<void> => {
    const broken: string[] = [];
    try {
      run.mirrored = await traffic.mirrored();
      broken.push(...(await holdings.check()));
    } catch (error) {
      broken.push((error as Error).message);
    }
    run.holdings = holdings.byRole;
    run.broken.push(...broken);
    for (const text of broken) print(`  BROKEN ${text}`);
  };
  traffic.start();
  const [, stuck] = await recover(topology, traffic);
  if (stuck.length > 0) throw new Error(stuck.join("\n"));
  for (const [, flow] of traffic.flows) flow.take();
  await look();
  const [begunAt, secondsBefore] = [performance.now(), traffic.seconds];
  for (let isOver = false; !isOver;) {
    const { planned, next } = planOf(seed, only);
    const [round, story] = await runRound(topology, traffic, planned);
    run.rounds.push({ ...round, seed });
    print(roundLine(seed, round));
    if (round.broken.length + round.explained.length > 0 || hours === 0)
      writeFileSync(join(out, `${seed}.log`), story);
    run.seconds = Math.round((performance.now() - begunAt) / 1_000);
    run.trafficSeconds = Math.round(traffic.seconds - secondsBefore);
    run.memory.push(sampleMemory(topology, run.seconds));
    isOver = round.isStuck || run.seconds >= hours * 3_600;
    if (!round.isStuck && (isOver || run.rounds.length % ROUNDS_A_LOOK === 0)) await look();
    seed = next;
  }
  return run;
}
