// The shape of `traffic` in the response to `POST /-/plan`: what new rules would do to the counted traffic.

import type { CountingServer, TrafficRow } from "./trafficz.ts";

export interface RuleTrial extends CountingServer {
  /** false: `count_traffic` is off, so nothing was tried. */
  readonly enabled: boolean;
  /** The time that the counts cover, and the number of all messages in it. */
  readonly seconds: number;
  readonly messages: number;
  /**
   * `tightens`: the new rules deny a subject that the present rules pass. `loosens`: the reverse. Both
   * consider all subjects, not only the counted ones.
   */
  readonly tightens: boolean;
  readonly loosens: boolean;
  /**
   * In both lists, the rows without `unsure` come first. Within each part, the rows with the most messages
   * come first.
   */
  readonly stopped: readonly TriedRow[];
  readonly allowed: readonly TriedRow[];
}

/**
 * Why a change may affect only some messages of a row, or none.
 * pattern: it affects only a part of the pattern. remainder: the row's accounts and subjects are unknown.
 * inbox: responses pass an allow list by their tag, and other messages to inboxes do not.
 * named: the present rules pass the row's own subject, so its messages were denied for a subject that their
 * reply or headers name.
 */
export type Doubt = "pattern" | "remainder" | "inbox" | "named";

export interface TriedRow extends Omit<TrafficRow, "verdict" | "share" | "cost" | "example"> {
  /** The key of the new rule that would stop it, or of the present rule that denies it. */
  readonly rule: string;
  /** Absent: the change affects all messages of the row. */
  readonly unsure?: Doubt;
  /** Present only if the change affects a part of the pattern: one counted subject within that part. */
  readonly example?: string;
}
