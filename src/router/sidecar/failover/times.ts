// The timeouts and intervals of the election. They are fixed, even on a slow or busy machine; see
// docs/develop/decisions/0016-one-active-server.md.

import type { Millis } from "../../../lib/clock.ts";

/** Shortest interval of heartbeats, of probes and of PINGs to the cluster. Regular steps run every 100 ms, so
 *  the actual interval is 200 ms. */
export const HEARTBEAT_MILLIS: Millis = 150;

/** While nothing changes, all connections to the cluster are scanned at an interval of this value times their
 *  number. That is at each step with 100 accounts, and once a second with 1,000. */
export const SCAN_MILLIS_PER_HUB: Millis = 1;

/** A standby begins to probe after the active server has been silent for this long. A connection to the
 *  cluster counts as down after the cluster has been silent on it for this long. */
export const SUSPECT_MILLIS: Millis = 1_000;

/** A standby takes over after the active server has been silent for this long. A timeout of half this length
 *  causes false alarms on a busy machine. */
export const FAILOVER_TIMEOUT_MILLIS: Millis = 2_000;

/** Before a failover, the cluster must have read this many of our probes in a row without a reply from the
 *  peer. That takes about 1 s. */
export const PROBES_MIN = 5;

/** Number of unanswered probes that a candidate needs before it becomes active, if the peer has a presence
 *  subscription. Sending them takes about FAILOVER_TIMEOUT_MILLIS. */
export const PROBES_WITH_PRESENCE = 11;

/** Number of probes that the cluster must read after a stall of this process, because the peer may have taken
 *  over meanwhile. The first probe may date from before the stall. If the peer has taken over, the cluster
 *  sends us the peer's presence subscription before it confirms the second probe. The same holds for a peer
 *  that has crashed and restarted. */
export const AWAKE_PROBES = 2;

/** After this many unanswered probes, a server may take over without waiting for AWAKE_PROBES. On a slow
 *  machine, every step may count as a stall, so it would otherwise wait for ever. Sending this many probes
 *  takes longer than FAILOVER_TIMEOUT_MILLIS and DEFER_MILLIS together. */
export const PROBES_DESPITE_STALLS = 30;

/** If more time than this passes between two steps, the excess counts as a stall of this process. */
export const STEP_MILLIS_MAX: Millis = 300;

/** After a stall or a network failure of this length, the standby may be taking over. This is less than the
 *  failover timeout, because the standby counts from our last heartbeat, which was sent before the stall
 *  began. */
export const REPLACEABLE_MILLIS: Millis = 1_600;

/** The active server yields after it has been missing a region or an account for this long while the standby
 *  has it. */
export const DEGRADED_MILLIS: Millis = 1_000;

/** How long the active server waits for a hub that keeps its connections open but does not respond. Such a
 *  nats-server has usually only paused, and a failover would lose and reorder the messages in its sockets.
 *  Source: a nats-server waits at least as long for a peer that does not read (`write_deadline`). */
export const HUB_PAUSE_MILLIS: Millis = 10_000;

/** While logins at the cluster are queued, down accounts cause no failover for this long after each
 *  successful login. The time is enough to finish the last logins, and to retry one that was late. */
export const LOGINS_MILLIS: Millis = 3_000;

/** The pause before the active server may yield a third time for the same missing region or account. It
 *  doubles with each further yield, up to the maximum. */
export const DAMPING_MILLIS_MIN: Millis = 15_000;
export const DAMPING_MILLIS_MAX: Millis = 300_000;

/** The count of yields for a missing region or account is reset after this time without such a yield. */
export const DAMPING_FORGET_MILLIS: Millis = 900_000;

/** If both servers have lost a region and the standby reconnects first, the active server gets this time to
 *  reconnect too. The active server's resumable links have kept the messages of the outage, which a failover
 *  would drop. */
export const RETURN_MILLIS: Millis = 3_000;

/** While no server is active, a server waits this long for a better connected peer to take over. */
export const DEFER_MILLIS: Millis = 3_000;

/** A peer that has been silent for this long is not expected to take over, and another server may take its
 *  place in the pair. */
export const ABSENT_MILLIS: Millis = 8_000;

/** How long a server that yields keeps sending its queued messages to a region, in addition to one round
 *  trip. The time is short, because no server forwards meanwhile. */
export const DRAIN_MILLIS: Millis = 250;

/** The longest round-trip time that a yield allows for. It is capped because a region can inflate its
 *  round-trip time at will. */
export const ROUND_TRIP_MILLIS_MAX: Millis = 1_000;

/** The time that a cluster needs to remove the interest of a closed connection. */
export const FORGET_MILLIS: Millis = 1_000;

/** After a failover, the logins of leaf nodes wait at most this long for the cluster to remove the old
 *  server's interest. It is half the time that an Isthmus leaf node waits for the answer to its login. */
export const LEAF_LOGIN_DELAY_MILLIS_MAX: Millis = 5_000;
