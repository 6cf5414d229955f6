// The durations of the election. None adapts to the machine, see
// docs/develop/decisions/0016-one-active-server.md.

import type { Millis } from "../../lib/clock.ts";
import type { ChangeCause } from "./status.ts";

/** Shortest interval of heartbeats, of probes and of PINGs to the cluster. The timer rounds it up to 200. */
export const HEARTBEAT_MILLIS: Millis = 150;

/** Multiplied by the number of connections to the cluster, this is the interval at which all of them are
 *  looked at while nothing changes: each step with 100 accounts, and each second with 1,000. */
export const SCAN_MILLIS_PER_HUB: Millis = 1;

/** After this silence of the leader, a standby begins to probe. After this silence of the cluster, a
 *  connection to it counts as down. */
export const DOUBT_MILLIS: Millis = 1_000;

/** Rule 7: after this silence a standby takes over. Half of it gives false alarms on a busy machine. */
export const FAILOVER_TIMEOUT_MILLIS: Millis = 2_000;

/** Rule 5: the cluster must have read this many probes in a row that got no reply. They take about 1 s. */
export const PROBES_MIN = 5;

/** This many probes take about FAILOVER_TIMEOUT_MILLIS. */
export const PROBES_WITH_PRESENCE = 11;

/** Probes that are needed after a pause of this process, in which the peer may have taken over. The first may
 *  be from before the pause; the cluster confirms the second after it has sent the peer's presence. */
export const AWAKE_PROBES = 2;

/** This many probes are enough in spite of pauses: on a slow machine, each step may be late. They take longer
 *  than FAILOVER_TIMEOUT_MILLIS and DEFER_MILLIS together. */
export const PROBES_DESPITE_STALLS = 30;

/** If more time passes between two steps, this process was stalled for the rest. */
export const STEP_MILLIS_MAX: Millis = 300;

/** After a stall or a network failure of this length, the standby may be taking over. It is less than the
 *  failover timeout, because the last heartbeat was already some time old. */
export const REPLACEABLE_MILLIS: Millis = 1_600;

/** How long the active server may be missing a region or an account that the standby has. */
export const DEGRADED_MILLIS: Millis = 1_000;

/** Accounts do not count as missing while their logins wait in a queue that has advanced within this time. It
 *  is enough for the last logins, and for another attempt of one that was late. */
export const LOGINS_MILLIS: Millis = 3_000;

/** The pause after the second switchover to a better standby for one cause. It doubles with each further one,
 *  up to the maximum. */
export const DAMPING_MILLIS_MIN: Millis = 15_000;
export const DAMPING_MILLIS_MAX: Millis = 300_000;

/** A cause is forgotten after this time without a switchover for it. */
export const DAMPING_FORGET_MILLIS: Millis = 900_000;

/** After both servers had lost a region, the active one has this time to reconnect too. Its resumable links
 *  have kept the messages of the outage, which a failover would drop. */
export const RETURN_MILLIS: Millis = 3_000;

/** While there is no leader, a server waits this long for a better peer to take over. */
export const DEFER_MILLIS: Millis = 3_000;

/** A peer that was silent for this time is not expected to take over, and another server may replace it. */
export const ABSENT_MILLIS: Millis = 8_000;

/** A switchover is given up when one of its steps makes no progress for this time. */
export const STUCK_MILLIS: Millis = 5_000;

/** How long a planned switchover waits for links that make progress: once before it begins, and once in all
 *  its steps. A link of 10 Mbit/s sends its largest backlog in a minute. A stop has 30 s in all under systemd
 *  and Kubernetes, and a reload may bring the rule that cuts a hostile region off. */
export function linkWaitMillis(cause: ChangeCause): Millis {
  return cause === "yield" ? 60_000 : cause === "stop" || cause === "reload" ? 10_000 : 0;
}

/** While both servers forward, the messages of one may wait this long for a cut link or a paused process, and
 *  then arrive behind those of the other. Older ones are dropped. */
export const OVERTAKEN_MILLIS: Millis = 2_000;

/** In a switchover, this is added to REPLACEABLE_MILLIS and to the failover timeout. */
export const SWITCHOVER_GRACE_MILLIS: Millis = OVERTAKEN_MILLIS - REPLACEABLE_MILLIS;

/** Time in which a cluster forgets the interest of a connection that has ended. */
export const FORGET_MILLIS: Millis = 1_000;
