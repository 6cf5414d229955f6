// The times of the election. None adapts to the machine, see
// docs/develop/decisions/0016-one-active-server.md.

import type { Millis } from "../lib/clock.ts";

/** Shortest interval of heartbeats, of questions and of PINGs to the cluster. The timer rounds it up to
 *  200. */
export const HEARTBEAT_MILLIS: Millis = 150;

/** After this silence a standby asks at the cluster, and a connection to the cluster no longer counts. */
export const DOUBT_MILLIS: Millis = 1_000;

/** Rule 7: after this silence a standby takes over. Half of it gives false alarms on a busy machine. */
export const FAILOVER_TIMEOUT_MILLIS: Millis = 2_000;

/** Questions in a row that the cluster must have read, and no server answered. They take about a second. */
export const QUESTIONS = 5;

/** This many take about FAILOVER_TIMEOUT_MILLIS. */
export const PATIENT_QUESTIONS = 11;

/** After a pause, another server may have taken over. The first question that the cluster confirms may be
 *  from before the pause; the second one comes behind that server's mark. */
export const AWAKE_QUESTIONS = 2;

/** These are enough in spite of pauses: on a slow machine, each step may be late. They take longer than
 *  FAILOVER_TIMEOUT_MILLIS and DEFER_MILLIS together. */
export const QUESTIONS_MAX = 30;

/** If more time passes between two steps, this process slept for the rest. */
export const STEP_MILLIS_MAX: Millis = 300;

/** After a sleep or a cut of this length, a standby may take over: the last heartbeat was not quite new. */
export const REPLACEABLE_MILLIS: Millis = 1_600;

/** How long the active server may lack what a standby has. */
export const DEGRADED_MILLIS: Millis = 1_000;

/** The pause after the second switchover to a better standby for one cause. It doubles with each further one,
 *  up to the maximum. */
export const DAMPING_MILLIS_MIN: Millis = 15_000;
export const DAMPING_MILLIS_MAX: Millis = 300_000;

/** A cause is forgotten after this time without a switchover for it. */
export const DAMPING_FORGET_MILLIS: Millis = 900_000;

/** After an outage of a region for all, the active server has this time to connect too. Its resumable links
 *  have kept the messages of the outage, which a failover would drop. */
export const RETURN_MILLIS: Millis = 3_000;

/** How long a server leaves a vacancy to a better one. */
export const DEFER_MILLIS: Millis = 3_000;

/** A server that gave no sign of life for this time is not expected to take over. */
export const ABSENT_MILLIS: Millis = 8_000;

/** A switchover is given up when one of its steps makes no progress for this time. */
export const STUCK_MILLIS: Millis = 5_000;

/** Time in which a cluster forgets the interest of a connection that has ended. */
export const FORGET_MILLIS: Millis = 1_000;
