// Imports nats-server configurations from strings in tests, and parses the results.

import { importNatsConf } from "../../src/config/nats-conf/import.ts";
import { readNatsConf } from "../../src/config/nats-conf/written.ts";
import type { Loaded } from "../../src/config/read/read.ts";
import { ConfigurationError, type Diagnostic, formatDiagnostic } from "../../src/config/schema/diagnostic.ts";
import { isNoDanger, read } from "./support.ts";

export interface World {
  readonly files?: Readonly<Record<string, string>>;
  readonly environment?: Readonly<Record<string, string>>;
}

function originOf({ files = {}, environment = {} }: World) {
  const readFile = (name: string) => {
    return Object.hasOwn(files, name) ? { text: files[name]! } : { problem: "no such file" };
  };
  return { file: "nats.conf", environment, readFile };
}

function lines(diagnostics: readonly Diagnostic[]): string[] {
  return diagnostics.filter(isNoDanger).map(formatDiagnostic);
}

/** The YAML, notes and diagnostics as a person sees them, and the configuration that Isthmus reads from
 *  the YAML. */
export function imported(text: string, world: World = {}) {
  const { yaml, notes, diagnostics, isUsable } = importNatsConf(text, originOf(world));
  return {
    yaml,
    notes: lines(notes),
    diagnostics: lines(diagnostics),
    isUsable,
    /** Parsed by the YAML parser, as Isthmus does. */
    configuration: () => read(yaml, { environment: world.environment ?? {} }).configuration,
  };
}

/** The original parsed directly by Isthmus; diagnostics if it is refused. */
export function direct(text: string, world: World = {}): Loaded | string[] {
  try {
    return readNatsConf(text, originOf(world));
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    return lines(error.diagnostics);
  }
}

/** The keys of the YAML without comments and blank lines. */
export function bareYaml(yaml: string): string[] {
  return yaml.split("\n").filter((line) => line !== "" && !line.trimStart().startsWith("#"));
}
