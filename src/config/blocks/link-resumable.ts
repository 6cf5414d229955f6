// The keys of a `link` block that have an effect between two Isthmus servers only:
// compression, and what happens when a connection breaks.

import type { LinkCompression, ResumableOptions } from "../../wan/options.ts";
import type { Parsed } from "../schema/address.ts";
import { duration, flag, HOUR_MILLIS, size } from "../schema/kinds.ts";
import { block, choice, key, scalar, type ValueOf } from "../schema/schema.ts";

const GIB = 1_024 ** 3;
/**
 * The minimum of `resume.max_bytes`, the buffer for unacknowledged bytes. The peer sends an acknowledgement
 * each time it has received half this many bytes. With a smaller buffer, the link would stall while it waits
 * for acknowledgements.
 */
const CONFIRMED_BYTES = 256 * 1_024;
/** The highest zstd level that may be configured. The levels above it need much more memory. */
const LEVEL_MAX = 19;

function compression() {
  const wants = "auto, off, or a level of zstd from 1 to 19";
  const note = { wants, example: "auto", values: ["auto", "off"] };
  return scalar(["string", "number", "boolean"], note, (value): Parsed<LinkCompression> => {
    if (value === "auto" || value === true) return { value: "auto" };
    if (value === "off" || value === false) return { value: "off" };
    const level = Number(value);
    const isLevel = Number.isInteger(level) && level >= 1 && level <= LEVEL_MAX;
    return isLevel ? { value: level } : { problem: `write ${wants}` };
  });
}

const RESUME = block({
  max_time: key(
    duration({ min: 100, max: HOUR_MILLIS }),
    "Time for which messages wait for the next connection (default: 30s).",
  ),
  max_bytes: key(
    size({ min: CONFIRMED_BYTES, max: GIB }),
    "Maximum bytes that are sent and not yet acknowledged by the other side (default: 64MB).",
  ),
});

export const RESUMABLE_KEYS = {
  compression: key(
    compression(),
    "Compression between two Isthmus servers. auto: if the round trip is above 5 ms, or the region has a price.",
  ),
  resume: key(
    choice([flag(), RESUME], { wants: "false, or max_time and max_bytes", example: "false" }),
    "Resumable links: two Isthmus servers reconnect without losing messages.",
  ),
};

interface ResumableSettings {
  readonly price_per_gb?: number | undefined;
  readonly compression?: LinkCompression | undefined;
  readonly resume?: ValueOf<typeof RESUMABLE_KEYS.resume.kind> | undefined;
}

const RESUME_MILLIS = 30_000;
const RESUME_BYTES = 64 * 1_024 ** 2;

export function resumableOf(written: ResumableSettings = {}): ResumableOptions {
  const { compression = "auto", resume = true, price_per_gb: price = 0 } = written;
  const { max_time = RESUME_MILLIS, max_bytes = RESUME_BYTES } = typeof resume === "object" ? resume : {};
  const resumeMillisMax = resume === false ? 0 : max_time;
  return { resumeMillisMax, unacknowledgedBytesMax: max_bytes, compression, isMetered: price > 0 };
}
