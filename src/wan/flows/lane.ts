// One lane: which messages belong to it, and how many of them wait.

import { SubjectList } from "../../accounts/permissions/subject-list.ts";
import type { Millis } from "../../lib/clock.ts";
import type { Backlog } from "./backlog.ts";
import type { LaneOptions } from "./options.ts";

export class Lane {
  bytes = 0;
  messages = 0;
  /** The part of `bytes` that belongs to events. */
  eventBytes = 0;
  /** The backlogs in which messages wait. */
  readonly backlogs = new Set<Backlog>();
  readonly #subjects: SubjectList | null;

  constructor(readonly options: LaneOptions) {
    this.#subjects = options.subjects === null ? null : new SubjectList(options.subjects);
  }

  takesAccount(account: string): boolean {
    return this.options.accounts?.includes(account) ?? true;
  }

  /** @hot */
  takesSubject(buf: Uint8Array, from: number, to: number): boolean {
    return this.#subjects === null || this.#subjects.has(buf, from, to);
  }

  /** Returns the arrival time of the oldest waiting message; `now` if there is none. */
  oldestSince(now: Millis): Millis {
    let since = now;
    for (const backlog of this.backlogs) since = Math.min(since, backlog.since);
    return since;
  }

  /** Returns the largest backlog relative to its weight, and the size at which it stops being the largest. */
  longest(bytesOf: (backlog: Backlog) => number): { backlog: Backlog; downTo: number } {
    let [longest, most, second]: [Backlog | null, number, number] = [null, -1, 0];
    for (const backlog of this.backlogs) {
      const size = bytesOf(backlog) / backlog.sender.weight;
      if (size > most) {
        second = Math.max(0, most);
        most = size;
        longest = backlog;
      } else second = Math.max(second, size);
    }
    return { backlog: longest!, downTo: second * longest!.sender.weight };
  }
}
