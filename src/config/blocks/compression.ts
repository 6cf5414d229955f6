// Declares the `compression` key of leaf node connections and routes, which selects nats-server's S2 modes.

import type { CompressionMode, CompressionOptions } from "../../router/inter-server/compression.ts";
import type { Parsed } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { duration } from "../schema/kinds.ts";
import { nearest } from "../schema/nearest.ts";
import { block, choice, key, list, scalar, type ValueOf } from "../schema/schema.ts";

/** Accepted spellings of each compression mode, case-insensitive. Source: leafnode.md §9.1. */
const MODES: Readonly<Record<string, CompressionMode>> = {
  off: "off",
  disabled: "off",
  false: "off",
  accept: "accept",
  auto: "s2_auto",
  s2_auto: "s2_auto",
  s2_uncompressed: "s2_uncompressed",
  fast: "s2_fast",
  s2_fast: "s2_fast",
  better: "s2_better",
  s2_better: "s2_better",
  best: "s2_best",
  s2_best: "s2_best",
  not_supported: "not supported",
  "not supported": "not supported",
};

/** Spellings of "on". They select s2_auto for leaf nodes and s2_fast for routes. */
const ON = ["on", "enabled", "true"];

function compressionMode(on: CompressionMode) {
  const values = [...new Set(Object.values(MODES))].filter((mode) => mode !== "not supported");
  const note = { wants: "a compression mode", example: on, values };
  return scalar(["boolean", "string"], note, (value): Parsed<CompressionMode> => {
    const written = String(value).toLowerCase();
    if (ON.includes(written)) return { value: on };
    if (Object.hasOwn(MODES, written)) return { value: MODES[written]! };
    const near = nearest(written, [...Object.keys(MODES), ...ON]);
    const known = "write off, accept, s2_auto, s2_fast, s2_better or s2_best";
    return { problem: `unknown compression mode; ${near === null ? known : `did you mean ${near}?`}` };
  });
}

const ROUND_TRIP = { min: 0, max: 3_600_000 };

/** Returns the schema for a `compression` key. `on` is the mode that `compression: on` selects. */
function compression(on: CompressionMode) {
  return choice(
    [
      compressionMode(on),
      block({
        mode: key(
          compressionMode(on),
          "off, accept, s2_auto, s2_uncompressed, s2_fast, s2_better or s2_best.",
          { default: "s2_auto" },
        ),
        rtt_thresholds: key(
          list(duration(ROUND_TRIP), "a list of durations", "[10ms, 50ms, 100ms]"),
          "Round-trip times up to which s2_auto uses s2_uncompressed, s2_fast and s2_better. Above them it uses s2_best.",
          { default: ["10ms", "50ms", "100ms"], aliases: ["thresholds", "rtts", "rtt"] },
        ),
      }),
    ],
    { wants: "a compression mode, or mode and rtt_thresholds", example: on },
  );
}

export const LEAF_COMPRESSION = compression("s2_auto");
export const ROUTE_COMPRESSION = compression("s2_fast");

type CompressionSettings = ValueOf<typeof LEAF_COMPRESSION>;

/** Maximum number of `rtt_thresholds`. A further threshold would have no compression level to select. */
const THRESHOLDS_MAX = 4;

export function checkCompression(
  written: CompressionSettings | undefined,
  path: Path,
  locations: Locations,
): void {
  const here = [...path, "rtt_thresholds"];
  if (typeof written !== "object" || !locations.isGiven(here)) return;
  if (written.mode !== "s2_auto") {
    locations.onKey(here, "without effect: only s2_auto uses round-trip times", "warning");
    return;
  }
  const last = written.rtt_thresholds.findLastIndex((millis) => millis > 0);
  const used = written.rtt_thresholds.slice(0, last + 1);
  const rises = used.every((millis, at) => millis === 0 || used.slice(0, at).every((one) => one <= millis));
  if (!rises) locations.onValue(here, "the durations must be in ascending order; write [10ms, 50ms, 100ms]");
  else if (used.length > THRESHOLDS_MAX) locations.onValue(here, `at most ${THRESHOLDS_MAX} durations`);
  else if (used.length === 0 && written.rtt_thresholds.length > 0) {
    locations.onValue(here, "at least one duration must be above 0");
  } else if (used.length === 0 && locations.isMissing([...here, 0])) {
    locations.onValue(here, "at least one duration is needed; write [10ms, 50ms, 100ms]");
  }
}

/** Three round-trip thresholds separate the four compression levels. */
const THRESHOLD_COUNT = 3;

/** Builds the compression options. A mode without thresholds gets nats-server's default thresholds. */
export function compressionOf(
  written: CompressionSettings | undefined,
  defaultMode: CompressionMode = "s2_auto",
): CompressionOptions {
  const isBlock = typeof written === "object";
  const mode = (isBlock ? written.mode : written) ?? defaultMode;
  return { mode, rttThresholdsMillis: thresholdsOf(isBlock ? written.rtt_thresholds : [10, 50, 100]) };
}

/**
 * Trailing zeros are ignored. With fewer than three thresholds, the last threshold becomes infinite, so its
 * compression level is also used for all longer round trips. A zero before the last threshold disables the
 * level at that position. Source: nats-server 2.15 server/server.go, selectS2AutoModeBasedOnRTT.
 */
function thresholdsOf(written: readonly number[]): CompressionOptions["rttThresholdsMillis"] {
  const last = written.findLastIndex((millis) => millis > 0);
  const endless = Number.POSITIVE_INFINITY;
  const [first = endless, second = endless, third = endless] =
    last + 1 < THRESHOLD_COUNT ? written.slice(0, Math.max(0, last)) : written;
  return [first, second, third];
}
