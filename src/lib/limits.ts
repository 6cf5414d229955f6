// Fixed limits of the server, each with its unit, reason and source.

const KIB = 1024;
const MIB = 1024 * KIB;

/** Size in bytes of the receive window that all sessions share. Larger frames get their own buffer. */
export const INPUT_BYTES = 1 * MIB;

/** Sizes in bytes of the blocks that make up output buffers. The smallest size saves memory when a thousand
 *  peers have only a few pending messages each. A block of the largest size is sent in one system call. */
export const BLOCK_BYTES = [4 * KIB, 64 * KIB, 512 * KIB] as const;
export const LARGE_BLOCK_BYTES = BLOCK_BYTES[2];

/** Memory in bytes reserved for blocks in the arena. Further blocks are allocated separately, and freed after
 *  use. */
export const BLOCK_POOL_BYTES = 32 * MIB;

/** The default of `max_backlog`, in bytes. A mirror or an ordered consumer sends 32 MiB before it waits for
 *  flow control, and a replica that catches up is sent 64 MiB. The default leaves room for a dozen mirrors on
 *  one link. */
export const BACKLOG_BYTES_MAX = 512 * MIB;

/** Maximum length in bytes of a control line from a server: 16 × nats-server's max_control_line. Source:
 *  gateway.md §2.6. */
export const SERVER_LINE_BYTES = 16 * 4096;

/** Maximum length in bytes of a subject in a subscription. nats-server only limits the line. */
export const PATTERN_BYTES_MAX = 64 * KIB;

/** Maximum bytes of literals and tokens from which a mapping or an import builds one subject, not counting
 *  the tokens that `>` matches. A token counts each time it is used, because a destination may repeat a
 *  wildcard thousands of times. Beyond it the message is dropped. nats-server has no limit. */
export const TRANSFORM_BYTES_MAX = 2 * PATTERN_BYTES_MAX;

/** Maximum total bytes of the subjects and queue group names in the copies of one subscription. Each stream
 *  import that the subscription overlaps needs a copy, and all are made in one step. Beyond it the
 *  subscription gets no messages from further imports. nats-server has no limit. */
export const IMPORT_COPIES_BYTES_MAX = 512 * KIB;

/** Maximum length in bytes of a control line before authentication: enough for one CONNECT or INFO. */
export const UNKNOWN_LINE_BYTES = 16 * KIB;

/** Maximum size in bytes of a message from a gateway, a route or a hub; a larger one is dropped. It is the
 *  largest max_payload that nats-server accepts with its default max_pending. */
export const SERVER_PAYLOAD_BYTES = 64 * MIB;

/** Maximum number of known account names, from the configuration and from remotes together. A name of 256
 *  bytes or more counts as several. One peer may use at most half of what the others leave free
 *  (lib/shares.ts), and its further names are ignored. A region usually exhausts its own budget
 *  (`gateway.budget`) long before that. */
export const ACCOUNT_COUNT_MAX = 1_000_000;

/** Maximum number of queue group names. One account may use at most half of what the others leave free
 *  (lib/shares.ts). Its subscriptions with further names are rejected, and remote interest with such names is
 *  ignored. */
export const QUEUE_COUNT_MAX = 1_000_000;

/**
 * Maximum number of no-interest subjects stored per account for a remote in optimistic mode. Beyond it,
 * messages on further such subjects are still sent, and the remote drops them. Source: gateway.md §3.4, where
 * the peer switches to interest-only mode at 1,000.
 */
export const NO_INTEREST_COUNT_MAX = 2_000;

/** Maximum memory in bytes for all interest, out of the 4 GiB that its WebAssembly memory can have. One
 *  account may use at most half of what the others leave free. Its further subscriptions are rejected. */
export const INTEREST_BYTES_MAX = 3_584 * MIB;

/** Maximum length in bytes of a subject stored as no-interest, and of an account name in an A- to a gateway.
 *  Messages with longer subjects or names are still sent, and the receiver drops them. */
export const NO_INTEREST_BYTES_MAX = 512;

/** Maximum number of interest entries from one route. Further interest is ignored, with a warning. */
export const ROUTE_INTEREST_MAX = 16_000_000;

/** A region's message of up to this many bytes needs no reservation in the region's memory budget, so it
 *  never waits. */
export const UNRESERVED_MESSAGE_BYTES = 64 * KIB;

/** nats-server's default `write_deadline` in milliseconds. It closes a connection on which a write blocks for
 *  this long. */
export const WRITE_DEADLINE_MILLIS = 10_000;

/** Maximum time in milliseconds for which reading from a connection is paused, while a large message waits
 *  for memory or a congested link makes no progress. After that, messages are dropped. The pause must stay
 *  below 10 s, because the sender would then close the connection. 10 s is both nats-server's default
 *  write_deadline and the timeout of a resumable link's connection. */
export const INPUT_PAUSE_MILLIS = 8_000;

/** Maximum size in bytes of the headers of a message from a region under an allow list, and of a message that
 *  leaves for another server with a trusted header. They are checked and rewritten in one step, which takes
 *  up to 60 ms for a megabyte. JetStream stores at most 64 KiB of headers, and adds a few more when it
 *  returns a stored message. */
export const UNTRUSTED_HEADER_BYTES_MAX = 72 * KIB;

/** Maximum number of gateway names of one listed region, such as `west/1`. The number is limited because each
 *  name gets its own copy of a message. A pair of sidecars needs two names, and more while its servers are
 *  replaced by servers with new names. */
export const REGION_NAMES_MAX = 8;

/** Maximum length in characters of a gateway name that is not in the configuration. */
export const GATEWAY_NAME_LENGTH_MAX = 256;

/** Maximum number of inbound connections of one listed region. Each server of a cluster opens one connection,
 *  and after a restart its previous connection may still count as open for 45 s. Connections beyond the limit
 *  are refused. */
export const REGION_CONNECTIONS_MAX = 200;

/** Maximum number of names, inbound connections and URLs in total over all regions that the configuration
 *  does not list. */
export const IMPLICIT_REMOTE_MAX = 100;
export const IMPLICIT_CONNECTIONS_MAX = 1_000;
export const IMPLICIT_URL_MAX = 2_000;

/** Maximum number of servers of this cluster learned from other servers, not counting configured ones.
 *  All of them may be dialed at the same time, which takes as many file descriptors. */
export const IMPLICIT_ROUTE_MAX = 200;

/** Maximum number of edge servers that are remembered after they have left, and of hosts whose leaf node
 *  logins fail. Of those hosts, each account has at most REFUSED_HOSTS_MAX, and so do all unknown users. */
export const ABSENT_EDGES_MAX = 10_000;
export const REFUSED_HOSTS_MAX = 100;

/** Maximum number of connections that are stored from the list of another server of this cluster. */
export const SHARED_PEERS_MAX = 100_000;

/** Maximum interval in milliseconds between PINGs on a route. Source: route.md §7. */
export const ROUTE_PING_MILLIS_MAX = 30_000;

/** Maximum number of announced URLs that are stored for one region, which allows 50 servers with five
 *  addresses each. All of them may be dialed once per second. Further URLs are ignored. */
export const REGION_URL_MAX = 250;

/** Maximum number of URLs stored for one hub. */
export const REMOTE_URL_MAX = 1_000;

/** Time in milliseconds for which a subscription counts as recent. Replies that match a recent subscription
 *  are sent as routed replies. Source: gateway.md §4.3. */
export const RECENT_SUBSCRIPTION_MILLIS = 2_000;

/** Maximum number of recent subscriptions that are tracked. Beyond it, a new subscription makes every reply
 *  of its account a routed reply, which the protocol allows. */
export const RECENT_SUBSCRIPTIONS_MAX = 65_536;

/** Time in milliseconds for which a routed reply is stored for the client that must answer it. Source:
 *  gateway.md §4.4. */
export const REPLY_MAPPING_MILLIS = 4_000;

/**
 * Maximum number of open routed replies of one client. Beyond it the oldest is removed. This and the other
 * limits on replies assume 256 bytes each on average; fewer are stored when they are longer
 * (lib/aged-map.ts).
 */
export const REPLY_MAPPING_MAX = 65_536;

/** Maximum interval in milliseconds between PINGs on a gateway connection. Source: gateway.md §5.7. */
export const GATEWAY_PING_MILLIS_MAX = 15_000;

/** Maximum interval in milliseconds between PINGs from a single sidecar (not a pair) to its cluster. With two
 *  unanswered PINGs, a frozen cluster is detected within 45 s. */
export const CLUSTER_PING_MILLIS_MAX = 15_000;

/** Delay in milliseconds before the first PING to an accepted server. Each connection adds up to a fifth,
 *  depending on its id. */
export const FIRST_PING_MILLIS = 1_000;

/** Timeout of a connection attempt in milliseconds. Source: gateway.md §5.4. */
export const DIAL_MILLIS = 1_000;

/** Maximum time in milliseconds to resolve a host name before a dial. The system resolver tries its next name
 *  server after 5 s of silence. */
export const LOOKUP_MILLIS = 20_000;

/** Maximum time in milliseconds until a connected gateway sends its first INFO. Servers send it immediately,
 *  so an address that stays silent is given up and the next URL is tried. */
export const FIRST_INFO_MILLIS = 2_000;

/** Delay in milliseconds between rounds of connection attempts, and its maximum with connect_backoff. */
export const REDIAL_MILLIS = 1_000;
export const REDIAL_MILLIS_MAX = 30_000;

/** Bytes of control lines that may be pending beyond the limit for messages. A peer that keeps sending
 *  requests without reading the responses is disconnected. */
export const CONTROL_SLACK_BYTES = 256 * KIB;

/** Maximum total number of matching patterns and queue groups that a routing cache stores for its subjects.
 *  The first few of each subject do not count. Each takes up to 250 bytes, and without this limit every
 *  cached subject could hold thousands. Their subscriptions count too, in proportion to their memory. A
 *  server has two such caches, InterestCache and SharedSets, which may hold different sets of receivers. */
export const CACHED_GROUPS_MAX = 262_144 / 2;

/** Limits the work of narrowing a wildcard subscription to an allow list, which blocks the event loop.
 *  Normally the pattern is replaced by its intersection with each allow entry that it overlaps. The work is
 *  the pattern's length in bytes times the number of those entries. Above this limit, the entries themselves
 *  replace the pattern. */
export const PARTS_BYTES_MAX = 256 * KIB;

/** Maximum size in bytes of the receivers that one message trace lists. Further receivers get the message,
 *  but are only counted. Each entry repeats the receiver's name, so without a limit, a trace would grow with
 *  the length of a client's name times the number of its subscriptions. It is half of nats-server's default
 *  max_payload, so that the trace can pass other servers. nats-server has no limit. */
export const TRACED_RECEIVERS_BYTES_MAX = 512 * KIB;

/** Maximum bytes of interest lines that a snapshot adds to an output buffer before it waits for the socket to
 *  take them. That is two thousand lines, which delay messages by about 0.2 ms. */
export const SNAPSHOT_SLICE_BYTES = 64 * KIB;

/** Bytes of lines in the output of a gateway or route, above which the changes of an account that keeps
 *  changing its interest are deferred. A small `max_pending` lowers it. */
export const PENDING_INTEREST_BYTES = 4 * MIB;

/** Maximum number of subjects scanned for an interest snapshot in one turn of the event loop. The scan takes
 *  a few milliseconds, even if none of the subjects is sent to the peer. */
export const SNAPSHOT_SLICE_SUBJECTS = 1_024;

/** Number of events (transitions, closes) of one remote kept for monitoring. */
export const HISTORY_MAX = 64;

/** Maximum length in characters of a log message and of each field. Longer texts are truncated and end with
 *  "…". */
export const LOG_TEXT_MAX = 4_096;

/** Maximum number of recent log lines kept for monitoring, and of their characters in total. */
export const LOG_KEPT_MAX = 1_000;
export const LOG_KEPT_CHARACTERS_MAX = 1 * MIB;

/** Maximum number of closed connections kept for monitoring. nats-server keeps 10,000. */
export const CLOSED_MAX = 10_000;

/** Maximum number of other servers that are tracked in the system account. No real super-cluster comes
 *  close. */
export const OTHER_SERVERS_MAX = 10_000;

/** Maximum size in bytes of a response to a tenant's request in the system account. A response is copied
 *  several times on its way. This is the largest max_payload that nats-server recommends, though it does not
 *  limit its own responses. */
export const TENANT_RESPONSE_BYTES_MAX = 8 * MIB;

/** Maximum length in characters of any peer-supplied text that monitoring stores, such as a closed
 *  connection's user. Server ids and nkeys have 56 characters, so they fit. */
export const KEPT_TEXT_MAX = 128;

/** Maximum input size in bytes of an S2 block that this server sends. Source: leafnode.md §9.3, blocks of
 *  nats-server. */
export const S2_BLOCK_BYTES = 1 * MIB;

/** Maximum decoded size in bytes of an S2 block from an authenticated peer. Source: leafnode.md §9.3, the
 *  limit of nats-server. */
export const S2_BLOCK_BYTES_MAX = 4 * MIB;

/** Maximum decoded size in bytes of an S2 block before authentication: one control line and its end. */
export const S2_UNKNOWN_BLOCK_BYTES_MAX = 2 * UNKNOWN_LINE_BYTES;

/** Maximum decoded size in bytes of a block in a plain Snappy stream. Source: leafnode.md §9.3. */
export const SNAPPY_BLOCK_BYTES_MAX = 64 * KIB;

/** Maximum number of bytes to which one read from a socket may decode in an S2 stream. Without it, a small
 *  malicious input could block the process for a minute. */
export const S2_FEED_BYTES_MAX = 256 * MIB;

/** Maximum bytes of free buffers in the pool for S2 streams: enough for two buffers of the largest size. */
export const S2_STOCK_BYTES = 16 * MIB;

/** Maximum number of interest entries from one leaf node. Beyond it subscriptions are rejected. */
export const LEAF_INTEREST_MAX = 8_000_000;

/** Maximum bytes that a peer may send in a TLS handshake. A chain of five certificates with RSA keys of 4,096
 *  bits needs about 10 KiB. A server also lists the authorities that it trusts, which takes 15 KiB for a
 *  system's whole bundle. With name constraints, the time to verify grows with the square of the size. */
export const TLS_CLIENT_BYTES_MAX = 16 * KIB;
export const TLS_SERVER_BYTES_MAX = 32 * KIB;

/** Bytes of input that a session holds while its login waits. Beyond it the socket is no longer read. */
export const HELD_BYTES_MAX = 16 * KIB;

/** Maximum memory in bytes for the input of all connections that have not logged in. One address gets about
 *  half of it. A connection whose input would exceed that is closed, unless it has only a few lines. */
export const LOGIN_INPUT_BYTES_MAX = 128 * MIB;

/** How long a client may stay connected while this server checks its password or fetches its account, in
 *  milliseconds. nats-server has no such limit, but it checks any number of passwords at once. */
export const LOGIN_WAIT_MILLIS_MAX = 10_000;

/** Maximum number of reply subjects that allow_responses grants to one client at a time. Beyond it the oldest
 *  is removed. */
export const GRANTED_ANSWERS_MAX = 4_096;

/** Maximum number of accounts fetched at the same time, and of logins that wait for an account or a password
 *  check. One address gets at most half of each; its further logins are rejected. */
export const FETCHES_MAX = 512;
export const WAITING_LOGINS_MAX = 4_096;

/** The destinations of all mappings in an account JWT, and the subjects in each list of its default
 *  permissions and templates. They are compiled in one step, and a message may be compared with each of them.
 *  Above either limit, the JWT is invalid. nats-server has no such limits. */
export const JWT_MAPPINGS_MAX = 4_096;
export const JWT_PERMISSIONS_MAX = 4_096;

/** The tokens in all subjects of an account JWT's imports, exports and mappings, which are checked and
 *  compiled in one step. A JWT of the largest size has room for more only if most of its tokens are very
 *  short. Above the limit, the JWT is invalid. nats-server has no such limit. */
export const JWT_TOKENS_MAX = 131_072;

/** Timeout in milliseconds for fetching an account. */
export const FETCH_MILLIS_MAX = 5_000;

/** Maximum silence in milliseconds while a hub builds and sends its interest snapshot after CONNECT. The
 *  limit grows up to HUB_STALL_MILLIS_MAX if the hub has needed longer before. */
export const HUB_SNAPSHOT_MILLIS = 10_000;
export const HUB_STALL_MILLIS_MAX = 160_000;

/** Maximum bytes of one hub's interest that a standby keeps. Further interest is refused. */
export const KEPT_INTEREST_BYTES_MAX = 512 * MIB;

/** Maximum bytes of interest lines that one hub has refused and that are retained for another attempt.
 *  Further lines are discarded. To send the discarded lines too, this server reconnects once the hub has
 *  accepted the retained lines. */
export const REFUSED_INTEREST_BYTES_MAX = 64 * MIB;

/** Maximum number of other sidecars that are tracked for one hub. A sidecar announces itself there with a
 *  presence subscription. */
export const CLAIMS_MAX = 32;

/** Timeout in milliseconds for a hub's answer to the CONNECT of a fence. A fence is a login under the names
 *  of a rival sidecar, which makes the hub close the rival's connection. A failover waits for this answer. */
export const FENCE_LOGIN_MILLIS = 2_000;

/** Maximum number of pending responses to imported requests of one account, about 400 bytes each. Beyond it
 *  the oldest request of the same account is dropped. nats-server has no limit. */
export const ANSWERS_MAX = 65_536;

/** Maximum number of service imports that one message may pass. nats-server only stops at cycles. */
export const IMPORT_DEPTH_MAX = 16;

/** Maximum number of times that copies of one message pass a further service import, counted separately
 *  behind each first import. Accounts that import from each other can otherwise multiply a message faster
 *  than exponentially. */
export const CHAINED_IMPORTS_MAX = 256;

/** Messages to a leaf node connection above this size in bytes are tracked one by one, to learn which size
 *  the peer refuses. Smaller messages are tracked only after the peer has refused a small one. */
export const WATCHED_PAYLOAD_BYTES = 64 * KIB;

/** The number of leaf links for which refused sizes are remembered. */
export const REFUSED_SIZES_MAX = 1_024;

/** Time in milliseconds for which a refused size is remembered. It expires because the peer's max_payload may
 *  be raised. */
export const REFUSED_SIZE_MILLIS = 3_600_000;

/** If several regions use the same name for a JetStream consumer or object store, messages for that name are
 *  blocked. This is how many milliseconds the block lasts after one region's subscription has ended. A leader
 *  election also ends the subscription, and clients may go on sending acknowledgements for up to `ack_wait`.
 *  So the time is twice nats-server's default `ack_wait`. */
export const CLASH_MILLIS = 60_000;

/** Maximum number of JetStream name clashes that are remembered, in total and per account; an object store
 *  counts twice. Beyond it, a clash is blocked only while both subscriptions exist, and replies are not
 *  checked. */
export const CLASHES_MAX = 5_000;
export const ACCOUNT_CLASHES_MAX = 1_000;

/** Maximum number of compression contexts in one direction of a resumable link. Beyond it, the least recently
 *  used context is reset and reused. */
export const LINK_CONTEXTS_MAX = 128;

/** Maximum memory in bytes that the receiver needs for each compression context except the first. */
export const SMALL_DECODER_BYTES = 144 * 1024;
