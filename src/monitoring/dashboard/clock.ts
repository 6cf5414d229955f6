// Formats times in the language and time zone of the browser.

import { NONE } from "../api/format.ts";

const LANGUAGE = languageOf(globalThis.navigator?.language);

/** Formats a time of day in the user's time zone, with the date unless it is today. */
export function clock(at: number | null, now: number): string {
  if (at === null) return NONE;
  const then = new Date(at);
  const time = then.toLocaleTimeString(LANGUAGE, { hour12: false });
  const today = then.toDateString() === new Date(now).toDateString();
  return today ? time : `${then.toLocaleDateString(LANGUAGE, { day: "2-digit", month: "short" })} ${time}`;
}

/**
 * Returns the canonical language tag, or "en" if Intl rejects the tag. For example, Chromium reports the
 * invalid tag en-US@posix if the system locale is C.UTF-8.
 */
export function languageOf(tag: string | undefined): string {
  try {
    return Intl.getCanonicalLocales(tag)[0] ?? "en";
  } catch {
    return "en";
  }
}
