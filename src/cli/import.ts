// `isthmus import nats.conf`: converts a nats-server configuration to YAML and reports what it could not
// convert. With --sidecar, it writes the files that put sidecars beside that server's cluster.

import { existsSync } from "node:fs";
import { importConfiguration, loadClusterFile, readText, writeNewFile } from "../config/load.ts";
import type { ClusterFile } from "../config/nats-conf/cluster-file.ts";
import type { Imported } from "../config/nats-conf/import.ts";
import type { RegionPlan } from "../config/nats-conf/region-plan.ts";
import { planSidecar, type SidecarRequest } from "../config/nats-conf/sidecar.ts";
import { addPairs, type WantedPairs } from "../config/nats-conf/sidecar-pairs.ts";
import { GATEWAY_PORT, parseAdvertise } from "../config/schema/address.ts";
import { type Diagnostic, formatDiagnostic } from "../config/schema/diagnostic.ts";
import { PAIR_NAMES } from "../lib/pair-name.ts";
import { base62, SystemRandom } from "../lib/random.ts";
import { DEFAULT_FILE } from "./check.ts";
import type { Invocation } from "./command.ts";
import type { Out } from "./output.ts";

/** 26 characters hold more than 128 random bits. */
const PASSWORD_CHARACTERS = 26;

/**
 * bcrypt's lowest cost. It is enough for a random password, and keeps a sidecar's many logins (one per
 * account) cheap.
 */
const HASH_COST = 4;

const REGIONS = "east=HOST,HOST west=HOST,HOST";

/** Exits with 0 if a server could start with the result, even if there are notes. Exits with 1 if the
 *  original cannot be read, or if the result needs changes, in which case it is still written. Existing files
 *  are never overwritten. */
export function importFile(invocation: Invocation, out: Out): number {
  const { words, flags, environment } = invocation;
  const file = words[0]!;
  if (flags["sidecar"] === "true") return importRegion(invocation, out);
  if (words.length > 1 || "region" in flags || "servers" in flags)
    throw new Error("--region, --servers and region arguments require --sidecar; see --help");
  if ("pairs" in flags) throw new Error("--pairs requires --sidecar; see --help");
  const imported = importConfiguration(file, environment);
  if (flags["output"] === undefined) out.write("stdout", imported.yaml);
  else create(flags["output"], imported.yaml);
  const lines = [...imported.notes, ...imported.diagnostics].map(
    (diagnostic) => `${formatDiagnostic(diagnostic)}\n`,
  );
  out.write("stderr", `${lines.join("")}isthmus: ${summary(imported, file)}\n`);
  return imported.isUsable ? 0 : 1;
}

/**
 * Writes the files for Isthmus into the output folder, and each changed file of the cluster as `<file>.new`.
 */
function importRegion(invocation: Invocation, out: Out): number {
  const { words, flags, environment } = invocation;
  const cluster = loadClusterFile(words[0]!, environment);
  const folder = flags["output"] ?? ".";
  const plan = planOf(cluster, requestOf(invocation), pairsOf(flags["pairs"]), `${folder}/${DEFAULT_FILE}`);
  const files = [
    ...[...plan.files].map(([name, text]) => [`${folder}/${name}`, text] as const),
    ...[...plan.changed].map(([path, text]) => [`${path}.new`, text] as const),
  ];
  // Write nothing if any of the files exists. Each run chooses its own passwords and ports, so files from two
  // runs would not work together.
  const taken = files.map(([path]) => path).filter((path) => existsSync(path));
  if (taken.length > 0)
    throw new Error(
      `${taken.join(", ")}: already exists; move it away or, to add pairs to existing sidecars, use --pairs and name their folder in -o`,
    );
  for (const [path, text] of files) create(path, text);
  out.write("stderr", plan.warnings.map((diagnostic) => `${formatDiagnostic(diagnostic)}\n`).join(""));
  const guide = plan.files.size === 0 ? "how-to/several-pairs.md" : "tutorials/sidecar.md";
  out.line(`Wrote ${files.map(([path]) => path).join(", ")}. Next steps (see docs/${guide}):\n`);
  for (const [at, step] of plan.steps.entries()) out.line(`${at + 1}. ${step}`);
  return 0;
}

/** If `file` exists, the pairs are added to a copy of it, which keeps the sidecars' logins and rules. The
 *  cluster then needs no change. */
function planOf(cluster: ClusterFile, request: SidecarRequest, pairs: WantedPairs, file: string): RegionPlan {
  if (pairs === 1) return planSidecar(cluster, request);
  if (existsSync(file)) {
    const { yaml, steps } = addPairs(cluster, readText(file), pairs, request);
    const replace = `Replace ${file} with the new file, and copy it to the sidecar hosts.`;
    const reload = "When the new pairs run in all regions, reload the existing ones, each standby first.";
    const changed = new Map([[file, yaml]]);
    return { files: new Map(), changed, warnings: cluster.diagnostics, steps: [replace, ...steps, reload] };
  }
  const plan = planSidecar(cluster, request);
  const { yaml, steps } = addPairs(cluster, plan.files.get(DEFAULT_FILE)!, pairs, request);
  const files = new Map(plan.files).set(DEFAULT_FILE, yaml);
  return { ...plan, files, warnings: cluster.diagnostics, steps: [...plan.steps, ...steps] };
}

/** Parses the values of --pairs, which are separated by spaces. */
function pairsOf(written = "1"): WantedPairs {
  const count = Number(written);
  if (count >= 1 && count <= PAIR_NAMES.length) return count;
  const division = new Map<string, string[]>();
  for (const word of written.split(" ")) {
    const [, pair, accounts] = /^(\w+)=(.+)$/.exec(word) ?? [];
    if (pair === undefined)
      throw new Error(
        `--pairs takes either one number from 1 to ${PAIR_NAMES.length}, or lists such as b=SHOP,BILLING`,
      );
    division.set(pair, [...(division.get(pair) ?? []), ...accounts!.split(",")]);
  }
  return Object.fromEntries(division);
}

function requestOf({ words, flags }: Invocation): SidecarRequest {
  const regions = new Map(words.slice(1).map(regionOf));
  if (regions.size < words.length - 1) throw new Error("a region is listed twice");
  const region = flags["region"] ?? "";
  if (!regions.has(region))
    throw new Error(
      `set this cluster's region, and list every region with its sidecars: --region east ${REGIONS}`,
    );
  if (new Set(regions.get(region)!.map(({ port }) => port ?? GATEWAY_PORT)).size > 1)
    throw new Error(`the sidecars of ${region} share one file, so they need the same port`);
  const random = new SystemRandom();
  const makePassword = () => {
    const password = base62(random, PASSWORD_CHARACTERS);
    return { password, hash: Bun.password.hashSync(password, { algorithm: "bcrypt", cost: HASH_COST }) };
  };
  return { region, regions, servers: flags["servers"]?.split(",") ?? [], makePassword };
}

function regionOf(word: string) {
  const [, name, hosts] = /^([\w-]+)=(.+)$/.exec(word) ?? [];
  if (name === undefined)
    throw new Error(`${JSON.stringify(word)} is not a region with hosts; use ${REGIONS}`);
  const addresses = hosts!.split(",").map((host) => {
    const parsed = parseAdvertise(host);
    if ("problem" in parsed) throw new Error(`region ${name}: ${parsed.problem}`);
    return parsed.value;
  });
  return [name, addresses] as const;
}

function create(path: string, text: string): void {
  const problem = writeNewFile(path, text);
  if (problem !== null) throw new Error(`${path}: ${problem}`);
}

function summary({ notes, diagnostics, isUsable }: Imported, file: string): string {
  if (!isUsable) {
    const count = diagnostics.filter(isError).length;
    const what = count === 0 ? "the problems above" : count === 1 ? "1 error" : `${count} errors`;
    return `the server cannot start with the result: fix ${what} first`;
  }
  const count = notes.filter(isError).length;
  if (count === 0) return `${file} was converted completely`;
  return `${file} was converted except for ${count === 1 ? "1 line" : `${count} lines`}`;
}

function isError({ severity }: Diagnostic): boolean {
  return severity === "error";
}
