// The shape of `traffic` in the response to `POST /-/plan`. It shows how new rules would have treated the
// recently counted traffic.

import type { CountingServer, TrafficRow } from "./trafficz.ts";

export interface RuleTrial extends CountingServer {
  /** False if `count_traffic` is off, in which case there was no traffic to try the rules on. */
  readonly enabled: boolean;
  /** The period that the counts cover, and the total number of messages in that period. */
  readonly seconds: number;
  readonly messages: number;
  /** `tightens` is true if the new rules deny a subject that the current rules allow, and `loosens` is the
   *  reverse. Both consider all subjects, not only the counted ones. */
  readonly tightens: boolean;
  readonly loosens: boolean;
  /** Both lists start with the rows without `unsure`, and are then sorted by messages in descending order. */
  readonly stopped: readonly TriedRow[];
  readonly allowed: readonly TriedRow[];
}

/** Why a change may affect only some of a row's messages, or none.
 *  - "pattern": the change affects only part of the row's pattern.
 *  - "remainder": the row's accounts and subjects are unknown.
 *  - "inbox": responses pass an allow list because of their tag, but other messages to inboxes do not.
 *  - "named": the current rules allow the row's subject, so its messages were denied because of a subject in
 *    their reply or headers. */
export type Uncertainty = "pattern" | "remainder" | "inbox" | "named";

export interface TriedRow extends Omit<TrafficRow, "verdict" | "share" | "cost" | "example"> {
  /** The configuration key of the new rule that would deny the row, or of the current rule that denies it. */
  readonly rule: string;
  /** Absent if the change affects all of the row's messages. */
  readonly unsure?: Uncertainty;
  /** Present only if the change affects a part of the pattern: one counted subject within that part. */
  readonly example?: string;
}
