// A traffic class of one queue. It matches messages by account and subject, and counts those that are queued.

import { SubjectList } from "../../access/permissions/subject-list.ts";
import type { Millis } from "../../lib/clock.ts";
import type { Backlog } from "./backlog.ts";
import type { TrafficClassOptions } from "./options.ts";

export class TrafficClass {
  bytes = 0;
  messages = 0;
  /** The backlogs, one per account, that currently hold messages of this class. */
  readonly backlogs = new Set<Backlog>();
  readonly #subjects: SubjectList | null;

  constructor(readonly options: TrafficClassOptions) {
    this.#subjects = options.subjects === null ? null : new SubjectList(options.subjects);
  }

  takesAccount(account: string): boolean {
    return this.options.accounts?.includes(account) ?? true;
  }

  /** @hot */
  takesSubject(buf: Uint8Array, from: number, to: number): boolean {
    return this.#subjects === null || this.#subjects.has(buf, from, to);
  }

  /** Returns the age of the oldest queued message, or 0 if there is none. */
  ageMillis(now: Millis): Millis {
    let since = now;
    for (const backlog of this.backlogs) since = Math.min(since, backlog.oldestSince(now));
    return now - since;
  }
}

/** Returns the largest item and the size of the second largest. `items` must not be empty. */
export function largestOf<T>(items: Iterable<T>, sizeOf: (item: T) => number): [largest: T, second: number] {
  let [largest, most, second]: [T | null, number, number] = [null, -1, 0];
  for (const item of items) {
    const size = sizeOf(item);
    second = Math.max(second, Math.min(size, most));
    if (size > most) [largest, most] = [item, size];
  }
  return [largest!, second];
}
