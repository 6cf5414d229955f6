// Parses a configuration from a string in tests, and formats its diagnostics as a person sees them.

import type { Configuration } from "../../src/config/blocks/config.ts";
import { type ConfigurationSource, type Loaded, readConfiguration } from "../../src/config/read/read.ts";
import { ConfigurationError, type Diagnostic, formatDiagnostic } from "../../src/config/schema/diagnostic.ts";

export function read(text: string, source: Partial<ConfigurationSource> = {}): Loaded {
  return readConfiguration(text, { file: "isthmus.yaml", environment: {}, ...source });
}

export function configuration(text: string, source: Partial<ConfigurationSource> = {}): Configuration {
  return read(text, source).configuration;
}

/** All diagnostics as lines, including those of a valid configuration, but without warnings about dangers. */
export function diagnostics(text: string, source: Partial<ConfigurationSource> = {}): string[] {
  return allDiagnostics(text, source).filter(isNoDanger).map(formatDiagnostic);
}

/** All warnings about dangerous settings, as lines that begin with the name of the danger. */
export function dangers(text: string, source: Partial<ConfigurationSource> = {}): string[] {
  const told = allDiagnostics(text, source).filter((diagnostic) => !isNoDanger(diagnostic));
  return told.map((diagnostic) => `${diagnostic.danger} ${formatDiagnostic(diagnostic)}`);
}

export function isNoDanger({ danger }: Diagnostic): boolean {
  return danger === undefined;
}

export function allDiagnostics(
  text: string,
  source: Partial<ConfigurationSource> = {},
): readonly Diagnostic[] {
  try {
    return read(text, source).warnings;
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    return error.diagnostics;
  }
}
