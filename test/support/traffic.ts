// Imports and mappings for tests, with defaults for most options.

import type { ImportOptions, ServiceImportOptions } from "../../src/router/routing/imports/options.ts";

export const traffic = (account: string, more: Partial<ImportOptions>): ImportOptions => ({
  account,
  streams: [],
  services: [],
  mappings: [],
  ...more,
});

export const service = (
  account: string,
  subject: string,
  to: string,
  more: Partial<ServiceImportOptions> = {},
): ServiceImportOptions => ({
  account,
  subject,
  to,
  response: "single",
  thresholdMillis: 120_000,
  share: false,
  ...more,
});

export const maps = (source: string, ...destinations: (readonly [string, number, (string | null)?])[]) => ({
  source,
  destinations: destinations.map(([destination, weight, cluster = null]) => ({
    destination,
    weight,
    cluster,
  })),
});
