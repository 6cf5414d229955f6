// Subjects reserved for servers and JetStream, and the rules for their use. Sources: gateway.md §4.2,
// reloads-and-reserved-names.md §3.

import { UNDERSCORE, ZERO } from "../../lib/ascii.ts";
import { bytesOf, latin1TextOf, rangeEquals, startsWith } from "../../lib/bytes.ts";
import { isAtLeast } from "../../lib/version.ts";
import { isLiteral } from "./subject.ts";

const ROUTING_PREFIX = bytesOf("_GR_.");
const OLD_ROUTING_PREFIX = bytesOf("$GR.");
const SERVICE_REPLY = bytesOf("_R_.");
const JETSTREAM = bytesOf("$JS.");
const API = bytesOf("API.");
const PULL_API = bytesOf("API.CONSUMER.MSG.NEXT.");
const JETSTREAM_ACK = bytesOf("$JS.ACK.");
const FLOW_CONTROL = bytesOf("$JS.FC.");
const DOLLAR = 0x24;

/** Length in bytes of `_GR_.<6>.<6>.`, and of the form `$GR.<4>.` used before 2.1.2. */
export const ROUTING_PREFIX_BYTES = 19;
const OLD_ROUTING_PREFIX_BYTES = 9;

/** The prefix of the presence subscriptions with which the active sidecar announces itself in its cluster.
 *  See src/router/sidecar/failover/presence.ts. */
export const PRESENCE_PREFIX = "$LDS.REGION.";

/** @hot Returns the length of the prefix of a routed reply, or 0 when the subject is not one. */
export function routingPrefixBytes(buf: Uint8Array, from: number, to: number): number {
  const first = buf[from];
  if (first === UNDERSCORE) {
    return to - from > ROUTING_PREFIX_BYTES && startsWith(buf, from, to, ROUTING_PREFIX)
      ? ROUTING_PREFIX_BYTES
      : 0;
  }
  if (first === DOLLAR) {
    return to - from > OLD_ROUTING_PREFIX_BYTES && startsWith(buf, from, to, OLD_ROUTING_PREFIX)
      ? OLD_ROUTING_PREFIX_BYTES
      : 0;
  }
  return 0;
}

/** @hot Returns the start of the subject after all its routing prefixes. Prefixes can be nested, and each
 *  server on the way may remove one, so permissions and rules must apply to what finally remains. */
export function afterPrefixes(buf: Uint8Array, from: number, to: number): number {
  let start = from;
  for (let bytes = 1; bytes > 0; start += bytes) bytes = routingPrefixBytes(buf, start, to);
  return start;
}

/** @hot Reports whether the subject may be reserved for servers, because it begins with `$` or a routing
 *  prefix. If not, none of the rules for reserved subjects applies. */
export function mayBeReserved(buf: Uint8Array, from: number, to: number): boolean {
  return buf[from] === DOLLAR || hasRoutingPrefix(buf, from, to);
}

/** Reports whether clients must not publish to the subject. */
export function forbiddenSubject(buf: Uint8Array, from: number, to: number): boolean {
  const first = buf[from];
  if (first !== UNDERSCORE && first !== DOLLAR) return false;
  return startsWith(buf, from, to, ROUTING_PREFIX) || startsWith(buf, from, to, OLD_ROUTING_PREFIX);
}

/** Reports whether clients must not use the subject as a reply: the responder would publish to it with its
 *  own permissions. Source: isReservedReply of nats-server 2.15.4. */
export function forbiddenReply(buf: Uint8Array, from: number, to: number): boolean {
  const first = buf[from];
  if (first !== UNDERSCORE && first !== DOLLAR) return false;
  return (
    forbiddenSubject(buf, from, to) ||
    startsWith(buf, from, to, SERVICE_REPLY) ||
    isJetStreamSubject(buf, from, to)
  );
}

const SYSTEM_GROUP = bytesOf("_sys_");

/** Reports whether clients must not join the queue group. Streams answer direct reads in the group `_sys_`,
 *  so a client in it could answer in their place. Other servers may advertise the group, for their own
 *  streams. Source: processSubEx in client.go of nats-server. */
export function forbiddenGroup(name: Uint8Array): boolean {
  return rangeEquals(name, 0, name.length, SYSTEM_GROUP);
}

/** Reports whether the subject is below `$JS.`. */
export function isJetStreamSubject(buf: Uint8Array, from: number, to: number): boolean {
  return to - from > JETSTREAM.length && startsWith(buf, from, to, JETSTREAM);
}

/** Reports whether the subject is a response to a service import: `_R_.`. */
export function isServiceReply(buf: Uint8Array, from: number, to: number): boolean {
  return startsWith(buf, from, to, SERVICE_REPLY);
}

/** @hot Reports whether a request can have this reply after a service import, which keeps an acknowledgement
 *  and replaces any other reply. Clients can use neither kind. */
export function mayBeImportedReply(buf: Uint8Array, from: number, to: number): boolean {
  return isServiceReply(buf, from, to) || isJetStreamAck(buf, from, to);
}

/** Prefixes of the reply subjects that client libraries and service imports generate for requests. */
export const INBOX_PREFIXES = ["_INBOX.", "_R_."];
const INBOX = bytesOf("_INBOX.");

/** @hot Returns the length of the subject's prefix from INBOX_PREFIXES; 0 if the subject is not an inbox. */
export function inboxPrefixBytes(buf: Uint8Array, from: number, to: number): number {
  if (startsWith(buf, from, to - 1, INBOX)) return INBOX.length;
  return startsWith(buf, from, to - 1, SERVICE_REPLY) ? SERVICE_REPLY.length : 0;
}

const ACK_DOTS = 8;
const DOT = 0x2e;
const AT = 0x40;

/** Returns the position of the `@` in `$JS.ACK.….@subject`, or -1 if there is no `@` with a subject after it.
 *  The last server on the way delivers the message to the subject after the `@`. Source: gateway.md §7.7. */
export function ackSubjectAt(buf: Uint8Array, from: number, to: number): number {
  if (buf[from] !== DOLLAR || !startsWith(buf, from, to, JETSTREAM_ACK)) return -1;
  let dots = 0;
  for (let i = from; i < to; i++) {
    if (buf[i] === DOT) dots++;
    else if (buf[i] === AT && dots >= ACK_DOTS) return i + 1 < to ? i : -1;
  }
  return -1;
}

/** @hot Reports whether the reply is a `$JS.ACK` subject with another `@` after the one that ackSubjectAt()
 *  finds. Versions of nats-server deliver such a message to different subjects: see readsLastAt(). */
export function hasFurtherAt(buf: Uint8Array, from: number, to: number): boolean {
  if (!isJetStreamAck(buf, from, to)) return false;
  let last = to - 1;
  while (last > from && buf[last] !== AT) last--;
  return last > from && last !== ackSubjectAt(buf, from, to);
}

/** Reports whether a nats-server of this version delivers to the subject after the last `@` of an
 *  acknowledgement, instead of the `@` that ackSubjectAt() finds. */
export function readsLastAt(version: string): boolean {
  return !isAtLeast(version, version.startsWith("2.11.") ? "2.11.2" : "2.10.28");
}

/** @hot Reports whether the subject is a consumer's flow control reply: `$JS.FC.`. */
export function isFlowControl(buf: Uint8Array, from: number, to: number): boolean {
  return startsWith(buf, from, to, FLOW_CONTROL);
}

/** @hot Reports whether the subject begins with `$JS.API.` or `$JS.<domain>.API.`. `$JS.ACK.API.` and
 *  `$JS.FC.API.` do not count: they belong to a stream named API. */
export function isJetStreamApi(buf: Uint8Array, from: number, to: number): boolean {
  return callsJetStream(buf, from, to, API);
}

/** @hot Reports whether the subject is that of a request for a pull consumer's next messages. */
export function isPullRequest(buf: Uint8Array, from: number, to: number): boolean {
  return callsJetStream(buf, from, to, PULL_API);
}

/** @hot Reports whether `api` follows `$JS.` or `$JS.<domain>.` in the subject. */
function callsJetStream(buf: Uint8Array, from: number, to: number, api: Uint8Array): boolean {
  if (buf[from] !== DOLLAR || !startsWith(buf, from, to, JETSTREAM)) return false;
  if (startsWith(buf, from, to, JETSTREAM_ACK) || isFlowControl(buf, from, to)) return false;
  let at = from + JETSTREAM.length;
  if (startsWith(buf, at, to, api)) return true;
  while (at < to && buf[at] !== DOT) at++;
  return startsWith(buf, at + 1, to, api);
}

const LOOP = bytesOf("$LDS.");
const SYSTEM = bytesOf("$SYS.");
/** Subjects that the servers of one JetStream cluster use among themselves, for Raft votes and logs, account
 *  usage, stream states and assignment results. Source: raft.go, jetstream_cluster.go of nats-server. */
const RAFT = bytesOf("$NRG.");
const CLUSTER_OWN = ["$NRG.", "$JSC.", "$SYS.JSC."].map(bytesOf);
/** Subjects that must stay within one JetStream domain: API requests without a domain, and key-value stores.
 *  `$OBJ.` is listed only because nats-server denies it too. Object stores really use `$O.`, which must reach
 *  other domains; see jetstream-name.ts. */
const DOMAIN_OWN = ["$JS.API.", "$KV.", "$OBJ."].map(bytesOf);
const JETSTREAM_OWN = [...CLUSTER_OWN, ...DOMAIN_OWN];
/** Replies to mirrors and sources. Unlike other `$JSC.` subjects they may cross a leaf node connection,
 *  because the stream being copied may be in another domain. Source: infoReplySubject of nats-server. */
const STREAM_REPLY = bytesOf("$JSC.R.");
const STATISTICS = { start: bytesOf("$SYS.SERVER."), end: bytesOf(".STATSZ") };

/** Reports whether servers use the subject to detect loops of leaf nodes: `$LDS.`. Source: leafnode.md §6. */
export function isLoopSubject(buf: Uint8Array, from: number, to: number): boolean {
  return buf[from] === DOLLAR && startsWith(buf, from, to, LOOP);
}

/** Reports whether the subject is a system subject: `$SYS.`. */
export function isSystemSubject(buf: Uint8Array, from: number, to: number): boolean {
  return buf[from] === DOLLAR && startsWith(buf, from, to, SYSTEM);
}

/** Reports whether servers exchange interest in the subject regardless of permissions: loop detection, routed
 *  replies, and responses to service imports. The exception is interest in a literal `_R_.` subject that goes
 *  to a hub: the hub checks it against the permissions, and closes the connection if it is denied. Source:
 *  leafnode.md §3. */
export function isServersOwn(buf: Uint8Array, from: number, to: number, isForHub: boolean): boolean {
  if (isServiceReply(buf, from, to)) return !isForHub || !isLiteral(buf, from, to);
  return isLoopSubject(buf, from, to) || hasRoutingPrefix(buf, from, to);
}

/** Reports whether the subject is internal to one JetStream cluster or domain, and so must not cross a leaf
 *  node connection, as a message or as interest. Otherwise two clusters would count each other's votes,
 *  because Raft groups have the same names in all clusters. Source: rewrites.md §8. */
export function isJetStreamOwn(buf: Uint8Array, from: number, to: number): boolean {
  if (buf[from] !== DOLLAR || isStreamReply(buf, from, to)) return false;
  // Allocates only for a subject that begins with `$`.
  return JETSTREAM_OWN.some((prefix) => startsWith(buf, from, to, prefix));
}

/** Reports whether the subject is one that JetStream's clients use if they name no domain. */
export function isDomainOwn(buf: Uint8Array, from: number, to: number): boolean {
  // Allocates only for a subject that begins with `$`.
  return DOMAIN_OWN.some((prefix) => startsWith(buf, from, to, prefix));
}

/** @hot Reports whether the subject is that of a server's statistics: `$SYS.SERVER.<id>.STATSZ`. */
export function isStatistics(buf: Uint8Array, from: number, to: number): boolean {
  const { start, end } = STATISTICS;
  return startsWith(buf, from, to, start) && startsWith(buf, to - end.length, to, end);
}

/** The request for a user's own identity, which only that user's server can answer. */
export const USER_INFO = "$SYS.REQ.USER.INFO";

/** The requests that an account may send about itself, and that all servers answer. */
export const ACCOUNT_PINGS = [
  "$SYS.REQ.ACCOUNT.PING.CONNZ",
  "$SYS.REQ.SERVER.PING.CONNZ",
  "$SYS.REQ.ACCOUNT.PING.STATZ",
];

/** Reports whether the subject is one of ACCOUNT_PINGS. */
export function isAccountPing(buf: Uint8Array, from: number, to: number): boolean {
  return isSystemSubject(buf, from, to) && ACCOUNT_PINGS.includes(latin1TextOf(buf, from, to));
}

/** Reports whether the subject begins with `$JS.<domain>.API.`, but not with `ownApi`, which may be empty. */
export function isOtherDomainApi(buf: Uint8Array, from: number, to: number, ownApi: Uint8Array): boolean {
  if (buf[from] !== DOLLAR || (ownApi.length > 0 && startsWith(buf, from, to, ownApi))) return false;
  return /^\$JS\.[^.]+\.API\./.test(latin1TextOf(buf, from, to));
}

const IN_ACCOUNT = ["$JS.API.CONSUMER.MSG.NEXT.", "$JS.API.DIRECT.GET"].map(bytesOf);

/** Reports whether consumers and streams answer the request in their own account, not through the system
 *  account. Source: processServiceImport in client.go of nats-server. */
export function isAnsweredInAccount(buf: Uint8Array, from: number, to: number): boolean {
  return buf[from] === DOLLAR && IN_ACCOUNT.some((prefix) => startsWith(buf, from, to, prefix));
}

/** Reports whether the subject is a JetStream acknowledgement: `$JS.ACK.`. */
export function isJetStreamAck(buf: Uint8Array, from: number, to: number): boolean {
  return buf[from] === DOLLAR && startsWith(buf, from, to, JETSTREAM_ACK);
}

/** @hot Returns where the reply begins after at most one `_GR_.` prefix, which only a server can have added.
 *  The old `$GR.` prefix is not skipped, because servers accept it from clients. */
export function serverReplyAt(buf: Uint8Array, from: number, to: number): number {
  return buf[from] === UNDERSCORE ? from + routingPrefixBytes(buf, from, to) : from;
}

/** @hot Returns where the consumer's name ends in a delivery's reply subject, or `from` for any other reply.
 *  The short form is `$JS.ACK.<stream>.<consumer>.<5 numbers>`, and the long form has two more tokens before
 *  the stream. Either may end with `@<subject>`. Source: jsAckT and jsAckTv2 in jetstream_api.go of
 *  nats-server. */
export function consumerEnd(buf: Uint8Array, from: number, to: number): number {
  if (!isJetStreamAck(buf, from, to)) return from;
  let dots = 0;
  let shortEnd = from;
  let longEnd = from;
  for (let at = from; at < to && (buf[at] !== AT || dots < ACK_DOTS); at++) {
    if (buf[at] !== DOT) continue;
    dots++;
    if (dots === ACK_DOTS - 4) shortEnd = at;
    else if (dots === ACK_DOTS - 2) longEnd = at;
  }
  return dots > ACK_DOTS ? longEnd : shortEnd;
}

/** @hot Returns when a delivered message was stored, in milliseconds since 1970, or Infinity if its consumer
 *  has no further messages pending. `from` is the result of consumerEnd(), where the reply continues with
 *  `.<deliveries>.<stream sequence>.<consumer sequence>.<nanoseconds>.<pending>`. Source: ackReply in
 *  consumer.go of nats-server. */
export function backlogStoredAt(buf: Uint8Array, from: number, to: number): number {
  let at = from;
  for (let dots = 0; at < to && dots < 4; at++) if (buf[at] === DOT) dots++;
  let nanos = 0;
  for (; at < to && buf[at] !== DOT; at++) nanos = nanos * 10 + buf[at]! - ZERO;
  return at + 1 < to && buf[at + 1] !== ZERO ? nanos / 1e6 : Number.POSITIVE_INFINITY;
}

/** @hot Reports whether the subject is a reply between JetStream servers: `$JSC.R.`. */
export function isStreamReply(buf: Uint8Array, from: number, to: number): boolean {
  return startsWith(buf, from, to, STREAM_REPLY);
}

/** Reports whether the subject is a routed reply or interest in routed replies, in the old or the new form.
 *  Unlike routingPrefixBytes, it does not require the hashes in the prefix. */
export function hasRoutingPrefix(buf: Uint8Array, from: number, to: number): boolean {
  return startsWith(buf, from, to, ROUTING_PREFIX) || startsWith(buf, from, to, OLD_ROUTING_PREFIX);
}

/** Reports whether the subject belongs to the Raft groups of JetStream: `$NRG.`. Clients may publish to it
 *  only in the system account. Source: nats-server 2.15, processInboundClientMsg. */
export function isRaftSubject(buf: Uint8Array, from: number, to: number): boolean {
  return buf[from] === DOLLAR && startsWith(buf, from, to, RAFT);
}
