// Formats numbers, durations and times for display, and parses the endpoints' times and durations.

import type { Sent } from "./shapes/gatewayz.ts";

/** Shown for a missing value. */
export const NONE = "–";

/** The unit of every cost. Isthmus knows only the number that the operator has given as the price. */
export const IN_CURRENCY = "in the currency of your price per GB";

const THOUSANDS = ["", " k", " M", " G", " T"] as const;
const BYTES = [" B", " kB", " MB", " GB", " TB", " PB"] as const;

/** Formats three significant digits with a unit: "0", "12", "1.23 k", "45.6 M". */
export function count(value: number | null): string {
  return scaled(value, THOUSANDS);
}

/** Rounds to a whole number, and formats all of its digits: "3,316". */
export function grouped(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}

/** Formats a number of things: "1 client", "12.3 k clients". */
export function many(value: number, thing: string): string {
  return `${count(value)} ${thing}${value === 1 ? "" : "s"}`;
}

/** Lists the first few names: "a, b, c and 4 more". `total` is needed if `names` has only some of them. */
export function namesText(names: readonly string[], shownMax = 3, total = names.length): string {
  const shown = names.slice(0, shownMax);
  return shown.join(", ") + (total > shown.length ? ` and ${total - shown.length} more` : "");
}

/** Formats bytes with three significant digits, in powers of 1000: "1.23 kB". */
export function bytes(value: number | null): string {
  return scaled(value, BYTES);
}

/** Formats what was sent in a period: "1.2 GB, 3.1 GB saved, cost 0.02 in your currency". */
export function sentText(sent: Sent | undefined): string {
  if (sent === undefined) return bytes(0);
  const { wire_bytes: wire, saved_bytes: saved, cost } = sent;
  const parts = [bytes(wire)];
  if (saved > 0) parts.push(`${bytes(saved)} saved`);
  if (cost !== undefined)
    parts.push(`cost ${cost > 0 && cost < 0.01 ? "under 0.01" : cost.toFixed(2)} in your currency`);
  return parts.join(", ");
}

/** Formats the share of bytes that compression has saved, such as "81 %". Returns "" if it saved nothing. */
export function savedText(sent: Sent): string {
  if (sent.saved_bytes <= 0) return "";
  return `${Math.floor((100 * sent.saved_bytes) / (sent.saved_bytes + sent.wire_bytes))} %`;
}

export function perSecond(value: number | null): string {
  return value === null ? NONE : `${count(value)}/s`;
}

export function bytesPerSecond(value: number | null): string {
  return value === null ? NONE : `${bytes(value)}/s`;
}

/** Formats a duration: "84 µs", "1.52 ms", "3 s", "4 min 10 s", "2 d 3 h". */
export function duration(millis: number | null): string {
  if (millis === null) return NONE;
  if (millis === 0) return "0 ms";
  if (millis < 1) return `${Math.round(millis * 1_000)} µs`;
  if (millis < 1_000) return `${digits(millis)} ms`;
  const seconds = Math.floor(millis / 1_000);
  if (seconds < 60) return `${seconds} s`;
  const [minutes, hours, days] = [
    Math.floor(seconds / 60),
    Math.floor(seconds / 3_600),
    Math.floor(seconds / 86_400),
  ];
  if (minutes < 60) return twoUnits(minutes, "min", seconds % 60, "s");
  if (hours < 24) return twoUnits(hours, "h", minutes % 60, "min");
  return twoUnits(days, "d", hours % 24, "h");
}

/**
 * Formats the length of a period. 0 means that it started and ended in the same tick of the server's clock.
 */
export function span(millis: number | null): string {
  return millis === 0 ? "under 1 ms" : duration(millis);
}

/** Parses a time formatted by Go to milliseconds since 1970; null if it is absent or Go's zero time. */
export function timeOf(text: string | undefined): number | null {
  if (text === undefined || text.startsWith("0001-")) return null;
  const at = Date.parse(text.replace(/(\.\d{3})\d+/, "$1"));
  return Number.isNaN(at) ? null : at;
}

const UNIT_MILLIS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  µs: 1e-3,
  us: 1e-3,
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  y: 31_536_000_000,
};

/**
 * Parses a duration formatted by Go, such as "1.5ms" or "1d2h3m", to milliseconds; null if it is absent or 0.
 */
export function millisOf(text: string | undefined): number | null {
  let sum = 0;
  for (const [, number, unit] of (text ?? "").matchAll(/([\d.]+)(ns|µs|us|ms|s|m|h|d|y)/g)) {
    sum += Number(number) * UNIT_MILLIS[unit!]!;
  }
  return sum === 0 ? null : sum;
}

function scaled(value: number | null, units: readonly string[]): string {
  if (value === null) return NONE;
  let rest = value;
  let unit = 0;
  while (Math.abs(rest) >= 999.5 && unit < units.length - 1) {
    rest /= 1_000;
    unit++;
  }
  return `${unit === 0 && Number.isInteger(rest) ? rest : digits(rest)}${units[unit]}`;
}

/** Formats three significant digits without trailing zeros. */
function digits(value: number): string {
  const places = Math.abs(value) >= 99.95 ? 0 : Math.abs(value) >= 9.995 ? 1 : 2;
  return String(Number(value.toFixed(places)));
}

function twoUnits(large: number, largeUnit: string, small: number, smallUnit: string): string {
  return small === 0 ? `${large} ${largeUnit}` : `${large} ${largeUnit} ${small} ${smallUnit}`;
}

/** Explanations of the interest modes, by nats-server's names. */
const MODE_MEANINGS: Readonly<Record<string, string>> = {
  InterestOnly: "only messages with interest are sent",
  Transitioning: "the interest is being transferred",
  Optimistic: "all messages are sent, except subjects reported without interest",
  NoInterest: "no interest in this account",
  Unknown: "no interest information yet",
};

export function modeMeaning(mode: string): string {
  return MODE_MEANINGS[mode] ?? "";
}
