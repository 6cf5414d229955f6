// The constants that decide when a message is sent, in the order of the steps in README.md.

import type { Millis } from "../../lib/clock.ts";
import { GATEWAY_PING_MILLIS_MAX, WRITE_DEADLINE_MILLIS } from "../../lib/limits.ts";

// ---- 1. When output is flushed (output-budget.ts) ----

/** A connection with this many pending bytes is flushed before the end of the turn: enough for one full
 *  write. */
export const LARGE_OUTPUT_BYTES = 256 * 1024;
/** A read that writes this much to all its receivers together needs more than one turn's time for output. */
export const FANNED_OUT_BYTES = 1024 * 1024;
/** The time that one turn may spend on slow flushes. Postponed flushes have a separate budget of the same
 *  size in each turn, so that neither kind starves the other. */
export const OUTPUT_MILLIS: Millis = 2;
/** After a turn with much other work, postponed flushes get up to this much more of the thread's CPU time. */
export const EXTRA_OUTPUT_MILLIS_MAX: Millis = 20;
/** A flush of more pending bytes than this counts as slow, so the output budget may postpone it. The first
 *  limit is for compressed output and resumable links, the second for all other output. */
export const QUICK_COMPRESSED_BYTES = 256;
export const QUICK_BYTES = 512 * 1024;
/** If more connections than this have output in a turn, even small flushes are charged to the output budget,
 *  and may be postponed. A write takes 10 to 30 µs, so writing to all of them at once would make the turn too
 *  long. */
export const QUICK_LINKS_MAX = 1_024;
/** Once a turn has spent this time on flushes, as can happen under a CPU limit, even small flushes are
 *  charged to the output budget. They can then be postponed, so that heartbeats do not wait for all of
 *  them. */
export const QUICK_MILLIS: Millis = 30;

// ---- 2. How long a busy link or server gathers messages (batch-window.ts, connection/net/turn-pace.ts) ----

/** The window is this fraction of the link's shortest round trip, and at most WINDOW_MILLIS_MAX. */
export const WINDOW_SHARE = 1 / 20;
export const WINDOW_MILLIS_MAX: Millis = 4;
/** The resolution of timers. Shorter waits are skipped, so a link with a round trip below 20 ms has no
 *  window. */
export const WAIT_MILLIS_MIN: Millis = 1;
/** The size of the token bucket. A quiet link or server may handle this many batches in a row, and regains
 *  one per window, so a request does not wait merely because another message has just left. */
export const BURST_BATCHES = 8;
/** A batch of this size is sent without waiting, and no sleep follows a turn that has read this much, because
 *  a larger batch saves nothing more. */
export const BATCH_BYTES = 64 * 1024;
/** A shorter sleep between two turns costs as much as it saves. */
export const SLEEP_MILLIS_MIN: Millis = 0.2;
/** A message limits the server's sleeps to its own window for this time. So traffic between near peers is
 *  never delayed if it flows at least this often. */
export const STEADY_MILLIS: Millis = 100;
/** A source that has delivered this many bytes at once is not paused, because its socket buffer might fill
 *  up. */
export const UNREAD_BYTES_MAX = 128 * 1024;

// ---- 3. How much the socket takes (unsent-limit.ts, rate-shares.ts) ----

/** Target length of the kernel's queue, as the time that the link needs to send it. */
export const UNSENT_MILLIS = 20;
/** The smallest limit on a socket's unsent bytes. The kernel asks for more when half of them are sent. At 1
 *  Mbit/s, the other half keeps the link busy for 50 ms, in case this process is late. With a third of this
 *  value, such a link was often idle on a busy machine. */
export const UNSENT_BYTES_MIN = 12 * 1024;
/** A write that we hold back for a slow link is tried again after at most this time. */
export const UNSENT_RETRY_MILLIS_MAX: Millis = 100;
/** A link that needs longer than this for UNSENT_BYTES_MIN gets only what it sends in this time, but at least
 *  THIN_BYTES_MIN, which fill two packets. */
export const THIN_MILLIS: Millis = 2 * UNSENT_RETRY_MILLIS_MAX;
export const THIN_BYTES_MIN = 3 * 1024;
/** The largest limit on a socket's unsent bytes. It equals the kernel's default maximum for a send buffer. */
export const UNSENT_BYTES_MAX = 4 * 1024 * 1024;
/** A route whose round trip is at most NEAR_MILLIS keeps only NEAR_BUFFER_BYTES in each of its socket
 *  buffers. The receiver needs a thousand times as long for a message with a thousand subscribers, so even a
 *  buffer that a fast route usually empties in milliseconds can delay all accounts for seconds. The size is
 *  the most that Linux allows by default, and is enough for 800 Mbit/s at that round trip. */
export const NEAR_MILLIS: Millis = 2;
export const NEAR_BUFFER_BYTES = 208 * 1024;
/** When `max_rate` is divided, a connection is assumed to need this multiple of its recent rate. */
export const RATE_HEADROOM = 1.5;
/** A connection's recent rate is an average over about this time. */
export const RATE_AVERAGE_MILLIS: Millis = 1_000;
/** How long we trust the rates that our region's other tunnels have reported. After that, their connections
 *  still get an equal share of `max_rate`, but we no longer borrow the part that they left unused. */
export const DEMAND_FRESH_MILLIS: Millis = 3_000;

// ---- 4. Which waiting message goes next (egress.ts, flow-queue.ts) ----

/** Output that has waited this long for its link moves to the fair queue, so a link that keeps up seldom pays
 *  for queueing. */
export const UNSORTED_MILLIS = 20;
/** Output that waits only for our CPU time moves there once it is this large, or once this thread has worked
 *  for this long without sending it. Its senders are normally paused well before that. */
export const POSTPONED_BYTES_MAX = 1024 * 1024;
export const POSTPONED_CPU_MILLIS_MAX: Millis = 500;
/** However little CPU time the thread gets, it moves there at this age, so that a PONG can overtake it.
 *  OutputWait times one position at a time, so output just behind that position can wait twice as long. */
export const POSTPONED_MILLIS_MAX: Millis = 2_000;
/** A message larger than this moves to the fair queue at once if it can be fragmented. Sent whole, it would
 *  block the link. */
export const UNSORTED_MESSAGE_BYTES = 64 * 1024;
/** A link that sends this much per UNSORTED_MILLIS, which is 26 Mbit/s, counts as fast for FAST_MILLIS. The
 *  status lasts, because a pause in the traffic or a shortage of CPU time makes any link look slow. */
export const FAST_PROMPT_BYTES = 64 * 1024;
export const FAST_MILLIS: Millis = 60_000;
/** Bytes that a flow, or an account of weight 1, may send in one round. */
export const QUANTUM_BYTES = 4 * 1024;
/** While both live and catch-up traffic are queued, live traffic sends this many bytes for each byte of
 *  catch-up traffic. Catch-up traffic is therefore guaranteed one eighth of the link. */
export const LIVE_WEIGHT = 7;
/** A consumer counts as catching up when it delivers a message older than this and has more pending. */
export const CATCH_UP_MILLIS: Millis = 1_000;
/** The queue releases as many bytes at a time as the link sends in DEQUEUE_MILLIS, within the two bounds. A
 *  larger batch would delay urgent messages, and a smaller one would cost a fast link a system call for every
 *  few messages. */
export const DEQUEUE_MILLIS: Millis = 5;
export const DEQUEUE_BYTES_MIN = 4 * 1024;
export const DEQUEUE_BYTES_MAX = 32 * 1024;
/** A queued message larger than this is fragmented, provided that the peer accepts fragments and the link
 *  needs more than UNSORTED_MILLIS to send it. */
export const WHOLE_BYTES_MAX = 32 * 1024;
/** An account may have several fragmented messages in flight only if together they take at most this fraction
 *  of the peer's buffer for incomplete messages. */
export const ACCOUNT_FRACTION = 1 / 4;
/** After a reload or a failover, the backlog is sorted again in slices of this many steps, which take a few
 *  milliseconds each. A message costs one step per STEP_BYTES, rounded up. */
export const SLICE_STEPS = 8_192;
export const STEP_BYTES = 512;
/** While the backlog is being sorted, each new byte adds this many steps, so that sorting outruns any
 *  sender. */
export const STEPS_PER_NEW_BYTE = 1 / 8;
/** The maximum numbers of flows and of tracked subjects per account and traffic class. Further messages share
 *  an overflow flow. */
export const FLOWS_MAX = 1_024;
export const SUBJECTS_MAX = 4_096;
/** The maximum number of clients and edge servers with a flow of their own, per account and traffic class.
 *  Only those with queued messages count. Further ones share a flow. */
export const SENDERS_MAX = 4_096;
/** The most that may wait in the sockets of a paused connection. Linux's defaults allow 4 MiB at the sender
 *  and 6 MiB at the receiver. */
export const PAUSED_INPUT_BYTES = 10 * 1024 * 1024;
/** Limits how long a forged caller header can delay the account that it names. That account waits for the
 *  message only if the bytes ahead of it exceed the account's own backlog by at most this much, which is a
 *  tenth of a second at 20 Mbit/s. See claim() in backlog.ts. */
export const CLAIMED_BYTES_MAX = 256 * 1024;
/** The maximum number of flows that Flow.exceeds() visits when it adds up the bytes ahead of a message. */
export const CLAIM_STEPS_MAX = 256;
/** The Raft log of JetStream's meta group does not wait for an account's backlog that is older than this. A
 *  plain gateway would have lost that backlog by then, because by default it closes the connection after two
 *  unanswered PINGs. Source: processPingTimer in client.go of nats-server. */
export const META_HOLD_MILLIS_MAX: Millis = 2 * GATEWAY_PING_MILLIS_MAX;

// ---- 5. When the sender is paused, or a message dropped (backlog-bound.ts, pause-policy.ts) ----

/** A link may hold this multiple of the unused part of `max_backlog`. A single congested link therefore gets
 *  four fifths of `max_backlog`, and several get equal shares. Source: Choudhury and Hahne, "Dynamic queue
 *  length thresholds for shared-memory packet switches", 1998. */
export const FREE_MULTIPLE = 4;
/** A leaf node connection's share is reduced by this fraction of what its account's other connections hold.
 *  However many they are, they then stop at twice a link's multiple, and leave a ninth of `max_backlog` free.
 *  With the whole amount, a connection with a small backlog would have no more room than the largest. */
export const SIBLING_FRACTION = 1 / 2;
/** A link may hold this much even while other links have used up `max_backlog`, so that an ordinary burst
 *  passes. */
export const LINK_BYTES_MIN = 256 * 1024;
/** A tunnel pauses its nats-server only if the link can send this much within that server's write deadline,
 *  which by default means 6.7 MB per second. A paused server still reads up to 64 KB from each publisher
 *  every 10 ms, so on a slower link even one publisher makes its buffer grow until a PING or a write times
 *  out. The server also never writes more than this under one deadline. Source: stalledWait and flushOutbound
 *  in client.go of nats-server. */
export const SERVER_PENDING_BYTES = 64 * 1024 * 1024;
/** A router applies the same threshold, with nats-server's default write deadline: a link is fast for
 *  FAST_WINDOW_MILLIS after it has sent this much within that time. */
export const FAST_WINDOW_MILLIS: Millis = 1_000;
export const FAST_WINDOW_BYTES = (SERVER_PENDING_BYTES * FAST_WINDOW_MILLIS) / WRITE_DEADLINE_MILLIS;
/** A router pauses no source for a link that would need longer than this for its backlog. By default, a
 *  nats-server closes a connection whose PINGs wait behind such a backlog: a leaf node after at most three
 *  intervals of two minutes, and a gateway much sooner. Source: processPingTimer in client.go. */
export const PAUSING_DRAIN_MILLIS_MAX: Millis = 360_000;
/** Once sources that are not paused have added this fraction of `max_backlog` to a link that is over its
 *  limit, a router pauses no other source for that link either. */
export const UNPAUSED_FRACTION = 1 / 32;
/** A link's rate is averaged over about DRAIN_AVERAGE_MILLIS, and is unknown until it has been measured for
 *  DRAIN_MEASURED_MILLIS_MIN. */
export const DRAIN_AVERAGE_MILLIS: Millis = 10_000;
export const DRAIN_MEASURED_MILLIS_MIN: Millis = 3_000;
/** If the transport accepts nothing for longer than this, the gap counts as a stall. */
export const STALL_MILLIS: Millis = 2_000;
/** A router starts dropping when a link exceeds its limit by this fraction, and stops when the link is back
 *  at the limit. Before it drops, it sends queue messages to other members, and may pause sources. */
export const SURPLUS_FRACTION = 0.25;
/** In a router, an account whose backlog is below this fraction of the limit may keep sending while the link
 *  is over the limit. */
export const SMALL_FRACTION = 1 / 16;
/** Many small backlogs can add up. When the total exceeds this multiple of the limit, an account may keep
 *  sending only if its backlog is also below SMALL_BYTES. */
export const CROWDED_MULTIPLE = 1.5;
export const SMALL_BYTES = 64 * 1024;
/** A tunnel stops reading its accepted socket while the dialed socket has more than this many bytes pending
 *  outside the fair queue, except during a failover. Messages then wait at their sender, which can still
 *  prioritize them. */
export const UNSORTED_BYTES_MAX = 4 * 1024 * 1024;
/** Output moves to the fair queue once this much of it has gathered, however new it is, because nothing else
 *  runs while it is sorted. A tunnel pauses its reading sooner, so a link that keeps up stays unsorted. */
export const SORTED_AT_ONCE_BYTES = UNSORTED_BYTES_MAX + 1024 * 1024;
/** When one of a tunnel connection's two sockets has closed, the other has this long to send its output. An
 *  inbound connection has only a few MiB left for the local server, and may take its time. An outbound
 *  connection gets only as long as a stopping nats-server takes to flush a gateway. That server's clients
 *  reconnect elsewhere, so a longer backlog would arrive far behind their newer messages. */
export const DRAIN_MILLIS = { inbound: 60_000, outbound: 2_000 } as const;
