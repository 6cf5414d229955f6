// What the commands that search with random seeds have in common: their seeds, their deployment, and the
// executable to test.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { compileExecutable } from "../../../packaging/executable.ts";
import { seededInteger } from "../seed.ts";

const SEED_LIMIT = 2 ** 31;

export const SEED_OPTIONS = {
  seeds: { type: "string", default: "1" },
  first: { type: "string" },
  seed: { type: "string", multiple: true },
  deployment: { type: "string" },
} as const;

export const SEED_HELP = [
  "  --seeds N     the number of seeds (default 1); they are random unless --first is given",
  "  --first S     runs the seeds S, S+1, …",
  "  --seed S…     runs these seeds",
].join("\n");

/** The seeds that the options select. `positionals` continue the list of `--seed`. */
export function seedsOf(
  values: { seeds: string; first?: string; seed?: string[] },
  positionals: string[],
): number[] {
  if (values.seed !== undefined)
    return [...values.seed, ...positionals].map((text) => integerOf("seed", text, 0));
  if (positionals.length > 0) throw new Error(`unexpected "${positionals[0]}"`);
  const first = values.first === undefined ? undefined : integerOf("first", values.first, 0);
  return Array.from({ length: integerOf("seeds", values.seeds, 1) }, (_, index) =>
    first === undefined ? seededInteger(SEED_LIMIT) : first + index,
  );
}

/** The value of `--deployment`, which must be one of `known`. */
export function deploymentOf<Name extends string>(text: string, known: readonly Name[]): Name {
  const name = known.find((each) => each === text);
  if (name === undefined) throw new Error(`--deployment: expected ${known.join(", ")}, got "${text}"`);
  return name;
}

/** `$ISTHMUS_TEST_EXECUTABLE`, or else an executable that is compiled from the sources. */
export async function executableToTest(): Promise<string> {
  const given = process.env["ISTHMUS_TEST_EXECUTABLE"];
  if (given !== undefined) return given;
  const folder = mkdtempSync(join(tmpdir(), "isthmus-executable-"));
  process.on("exit", () => rmSync(folder, { recursive: true }));
  await compileExecutable({ outfile: join(folder, "isthmus") });
  return join(folder, "isthmus");
}

export interface SeedResult {
  readonly result: string;
  /** How often the seed was run again. */
  readonly replays: number;
}

/** The last line of a command, such as "In total: 9 same, 1 not repeatable; 1 replay". */
export function totalsLine(results: readonly SeedResult[]): string {
  const totals = [...Map.groupBy(results, ({ result }) => result)].map(
    ([name, all]) => `${all.length} ${name}`,
  );
  const replays = results.reduce((total, each) => total + each.replays, 0);
  return `In total: ${totals.join(", ")}; ${replays} ${replays === 1 ? "replay" : "replays"}`;
}

export function integerOf(option: string, text: string, min: number): number {
  if (/^\d+$/.test(text) && Number(text) >= min && Number(text) < SEED_LIMIT) return Number(text);
  throw new Error(`--${option}: expected a whole number from ${min} to ${SEED_LIMIT - 1}, got "${text}"`);
}
