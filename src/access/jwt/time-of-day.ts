// Evaluates the times of day at which a user may be connected, allowing for time zones and daylight saving
// time. Source: client-and-auth.md §4.2.

import type { TimeOfDayRange } from "./rights.ts";

const DAY_SECONDS = 86_400;
const TIME = /^(\d{1,2}):(\d{2}):(\d{2})(?:[.,]\d+)?$/;

/** Returns the seconds since midnight, or null if the text is not "HH:MM:SS". */
export function parseTimeOfDay(text: string): number | null {
  const [hours = 24, minutes = 60, seconds = 60] = (TIME.exec(text) ?? []).slice(1).map(Number);
  if (hours > 23 || minutes > 59 || seconds > 59) return null;
  return hours * 3_600 + minutes * 60 + seconds;
}

/** Reports whether the text is a known IANA time zone. */
export function isTimeZone(name: string): boolean {
  return clockOf(name) !== null;
}

/** Returns the latest end among the ranges that include the current time, in seconds since 1970, or null if
 *  no range includes it. `zone` is an IANA name, or "" for this machine's zone. */
export function openUntil(times: readonly TimeOfDayRange[], zone: string, nowSeconds: number): number | null {
  const clock = clockOf(zone);
  if (clock === null) return null;
  const now = clock(nowSeconds);
  let longest = 0;
  let end = 0;
  for (const time of times) {
    const from = parseTimeOfDay(time.start);
    const to = parseTimeOfDay(time.end);
    if (from === null || to === null) return null;
    const left = secondsLeft(from, to, now);
    if (left > longest) [longest, end] = [left, to];
  }
  if (longest === 0) return null;
  // Correct the end time if daylight saving time starts or ends between now and the end of the range.
  const guess = nowSeconds + longest;
  const off = end - clock(guess);
  return (
    guess + (off > DAY_SECONDS / 2 ? off - DAY_SECONDS : off < -DAY_SECONDS / 2 ? off + DAY_SECONDS : off)
  );
}

/** Returns the seconds until a range ends, or 0 if `now` is outside it. A range that ends before it starts
 *  spans midnight. */
function secondsLeft(from: number, to: number, now: number): number {
  if (from <= to) return from <= now && now < to ? to - now : 0;
  if (now < to) return to - now;
  return from <= now ? to + DAY_SECONDS - now : 0;
}

/** A zone name must start with a letter, because Intl would parse a number as an offset. */
const ZONE = /^[A-Za-z][\w+\-/]*$/;

/** Returns a function that converts seconds since 1970 to seconds since midnight in the zone, or null if the
 *  zone is unknown. */
function clockOf(zone: string): ((seconds: number) => number) | null {
  const isHere = zone === "" || zone === "Local";
  if (!isHere && !ZONE.test(zone)) return null;
  try {
    const format = new Intl.DateTimeFormat("en-GB", {
      hour: "2-digit",
      minute: "2-digit",
      second: "2-digit",
      hourCycle: "h23",
      ...(isHere ? {} : { timeZone: zone }),
    });
    return (seconds) => parseTimeOfDay(format.format(seconds * 1_000)) ?? 0;
  } catch {
    return null;
  }
}
