// Chooses the S2 compression mode and level of a leaf node connection or route. Source: leafnode.md §9.1.

import type { Millis } from "../../lib/clock.ts";
import type { S2Level } from "../../protocol/s2/s2-encoder.ts";

/** A compression mode, as it is configured and announced to the peer. */
export type CompressionMode = "off" | "accept" | "not supported" | "s2_auto" | S2Level;

export interface CompressionOptions {
  readonly mode: CompressionMode;
  /** The longest round-trip times for which s2_auto selects s2_uncompressed, s2_fast and s2_better. */
  readonly rttThresholdsMillis: readonly [Millis, Millis, Millis];
}

/** The mode that one end uses once it knows the mode of the other end. */
export type AgreedMode = "off" | "s2_auto" | S2Level;

const LEVELS: readonly S2Level[] = ["s2_uncompressed", "s2_fast", "s2_better", "s2_best"];

/** Returns the mode to use, given the mode `theirs` that the peer has announced, or null if that is
 *  unknown. */
export function negotiated(own: CompressionMode, theirs: string): AgreedMode | null {
  if (own === "off" || own === "not supported") return "off";
  switch (theirs) {
    case "":
    case "off":
    case "not supported":
      return "off";
    case "accept":
      return own === "accept" ? "off" : own;
    case "s2_auto":
      return own === "accept" ? "s2_fast" : own;
  }
  if (!LEVELS.includes(theirs as S2Level)) return null;
  return own === "accept" ? (theirs as S2Level) : own;
}

/** Returns the compression level. With s2_auto, a longer round trip selects stronger compression. */
export function levelFor({ mode, rttThresholdsMillis }: CompressionOptions, rttMillis: Millis): S2Level {
  if (mode !== "s2_auto") return LEVELS.find((level) => level === mode) ?? "s2_uncompressed";
  const step = rttThresholdsMillis.findIndex((most) => rttMillis <= most);
  return LEVELS[step < 0 ? LEVELS.length - 1 : step]!;
}
