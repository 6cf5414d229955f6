// When the ends of a resumable link acknowledge, and how long they wait for each other.

import type { Millis } from "../../lib/clock.ts";

/** Received bytes are acknowledged at least this often, so that the peer can release memory. */
export const ACKNOWLEDGE_MILLIS: Millis = 1_000;

/** A connection counts as broken if the peer owes an acknowledgement and nothing arrives for this long. A
 *  working peer acknowledges every second. */
export const SILENCE_MILLIS: Millis = 10_000;

/** An acknowledgement is overdue after this much silence: the peer may have frozen. */
export const SUSPECT_MILLIS: Millis = 2_000;
