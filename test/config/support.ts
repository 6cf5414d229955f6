// Parses a configuration from a string in tests, and formats its findings as a person sees them.

import type { Configuration } from "../../src/config/blocks/config.ts";
import { type ConfigurationSource, type Loaded, readConfiguration } from "../../src/config/read/read.ts";
import { ConfigurationError, type Finding, formatFinding } from "../../src/config/schema/diagnostic.ts";

export function read(text: string, source: Partial<ConfigurationSource> = {}): Loaded {
  return readConfiguration(text, { file: "isthmus.yaml", environment: {}, ...source });
}

export function configuration(text: string, source: Partial<ConfigurationSource> = {}): Configuration {
  return read(text, source).configuration;
}

/** All findings as lines, including those of a valid configuration, but without warnings about dangers. */
export function findings(text: string, source: Partial<ConfigurationSource> = {}): string[] {
  return allFindings(text, source).filter(isNoDanger).map(formatFinding);
}

/** All warnings about dangerous settings, as lines that begin with the name of the danger. */
export function dangers(text: string, source: Partial<ConfigurationSource> = {}): string[] {
  const told = allFindings(text, source).filter((finding) => !isNoDanger(finding));
  return told.map((finding) => `${finding.danger} ${formatFinding(finding)}`);
}

export function isNoDanger({ danger }: Finding): boolean {
  return danger === undefined;
}

export function allFindings(text: string, source: Partial<ConfigurationSource> = {}): readonly Finding[] {
  try {
    return read(text, source).warnings;
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    return error.findings;
  }
}
