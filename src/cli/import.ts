// `isthmus import nats.conf`: converts a nats-server configuration to YAML and reports what it could not
// convert.

import { type Finding, formatFinding } from "../config/finding.ts";
import { importConfiguration, sidecarOf, writeNewFile } from "../config/load.ts";
import type { Imported } from "../config/nats-conf/import.ts";
import { base62, SystemRandom } from "../lib/random.ts";
import type { Invocation } from "./command.ts";
import type { Out } from "./output.ts";

/** 26 characters hold more than 128 random bits. */
const PASSWORD_CHARACTERS = 26;

/**
 * Exits with 0 if the server starts with the result, even if there are notes. Exits with 1 if the original
 * cannot be read or the result needs changes; the result is written nevertheless. Never overwrites a file.
 */
export function importFile(invocation: Invocation, out: Out): number {
  const { words, flags, environment } = invocation;
  const file = words[0]!;
  if (flags["sidecar"] === "true") return importSidecar(file, invocation, out);
  const imported = importConfiguration(file, environment);
  if (flags["output"] === undefined) out.write("stdout", imported.yaml);
  else create(flags["output"], imported.yaml);
  const lines = [...imported.notes, ...imported.findings].map((finding) => `${formatFinding(finding)}\n`);
  out.write("stderr", `${lines.join("")}isthmus: ${summary(imported, file)}\n`);
  return imported.isUsable ? 0 : 1;
}

/** Writes both files into the folder, and prints the steps. */
function importSidecar(file: string, { flags, environment }: Invocation, out: Out): number {
  const random = new SystemRandom();
  const plan = sidecarOf(file, environment, () => base62(random, PASSWORD_CHARACTERS));
  if (typeof plan === "string") throw new Error(`${file}: ${plan}`);
  const folder = flags["output"] ?? ".";
  create(`${folder}/isthmus.yaml`, plan.yaml);
  create(`${folder}/leafnodes.conf`, plan.conf);
  out.line("Written: isthmus.yaml, and leafnodes.conf for the nats-servers. Next steps:\n");
  for (const [at, step] of plan.steps.entries()) out.line(`${at + 1}. ${step}`);
  return 0;
}

function create(path: string, text: string): void {
  const problem = writeNewFile(path, text);
  if (problem !== null) throw new Error(`${path}: ${problem}`);
}

function summary({ notes, findings, isUsable }: Imported, file: string): string {
  if (!isUsable) {
    const count = findings.filter(isError).length;
    const what = count === 0 ? "the problems above" : count === 1 ? "1 error" : `${count} errors`;
    return `the server cannot start with the result: fix ${what} first`;
  }
  const count = notes.filter(isError).length;
  if (count === 0) return `${file} was converted completely`;
  return `${file} was converted except for ${count === 1 ? "1 line" : `${count} lines`}`;
}

function isError({ severity }: Finding): boolean {
  return severity === "error";
}
