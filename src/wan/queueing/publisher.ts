// Tells from a written message who has published it. NATS promises order for each publisher and for nothing
// else, so the publisher decides in which flow the message waits:
//
//   message                                            account      flow
//   what clients publish, request and acknowledge      their own    one for all: they cannot be told apart
//   a call of JetStream's API or an imported service   the caller   that of its clients
//   a call that names no known account                 nobody's     one for each name
//   a call whose caller is not proven                  exporter's   that of its clients; nobody's for the API
//   a delivery of a consumer, a mirror or a source     its own      that consumer
//   a consumer's heartbeat or end of a batch           its own      behind the deliveries to its subject
//   Raft; the messages for a replica that catches up   on the wire  that subject
//   a response of JetStream's API                      system       by its type, size and requesting server
//
// Raft groups, catch-ups and responses do not name the account for which the servers send them. See
// docs/develop/decisions/0060-flows.md.

import { DOT, SP, ZERO } from "../../lib/ascii.ts";
import { bytesOf, latin1TextOf, rangeEquals, startsWith, textOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { hashBytes } from "../../lib/hash.ts";
import { callerOf } from "../../protocol/caller.ts";
import {
  backlogStoredAt,
  behindPrefixes,
  consumerEnd,
  isJetStreamApi,
  isRaftSubject,
  isServiceReply,
  isStreamReply,
  serverReplyAt,
} from "../../protocol/subject/reserved.ts";
import { CATCH_UP_MILLIS } from "./constants.ts";
import type { Flow } from "./flow.ts";
import type { FlowHost } from "./host.ts";
import type { WrittenLine } from "./written-line.ts";

export const FlowKind = {
  Clients: 0,
  Consumer: 1,
  /** A status that only consumers send. */
  Status: 2,
  /** It is a consumer's if deliveries to its subject wait, and else counts as a client's message. */
  OtherStatus: 3,
  Raft: 4,
  MetaLog: 5,
  CatchUp: 6,
  Responses: 7,
  /** A call in the system account whose caller is ambiguous, or not known to this server. */
  UnknownCaller: 8,
} as const;
export type FlowKind = (typeof FlowKind)[keyof typeof FlowKind];

/** Length of `NATS/1.0`, with which headers begin. A status follows after a space. */
const VERSION_BYTES = 8;
/** What a consumer sends while it has nothing to deliver. Source: consumer.go of nats-server. */
const IDLE_STATUSES = [
  " 100 Idle Heartbeat",
  " 100 FlowControl",
  " 404 No Messages",
  " 408 Request Timeout",
].map(bytesOf);

const META_LOG = bytesOf("$NRG.AE._meta_");
/** A Raft follower gets older entries of the log at this inbox. Source: raft.go of nats-server. */
const RAFT_CATCH_UP = bytesOf("$NRG.CR.");

/** Responses of up to 2^this bytes share a flow. Each doubling of the size has another one. */
const SMALL_RESPONSE_BITS = 11;
/** Length of `_R_.` and the token that names the requester's server. */
const REQUESTER_BYTES = 10;
/** A response begins with its type, such as `{"type":"io.nats.jetstream.api.v1.stream_info_response"`. This
 *  many bytes tell the types apart, and hold nothing else. */
const TYPE_BYTES = 49;
const TYPE_FIELD = bytesOf('{"type":"io.nats.');

/** The account of all calls whose real account is not known. They have one share together. No real
 *  account has a space in its name. */
export const UNKNOWN_ACCOUNT = "(not known)";

/** The one account of a queue that keeps all messages in the order of their arrival. */
export const ALL_ACCOUNTS = "(all accounts)";

/** Returns the key of the flow in which the calls of an account wait while its name is not known. */
export function callerKeyOf(name: string): number {
  const bytes = bytesOf(name);
  return hashBytes(0, bytes, 0, bytes.length);
}

/** The result of the last read(). */
export class Publisher {
  /** The account in whose share the message waits; "" if its name is not known. */
  account = "";
  isSystem = false;
  /** The account in which the message travels, and whether that is the system account. */
  wireAccount = "";
  isSystemOnWire = false;
  /** An account that the headers name as the caller, without proof; "" for none. */
  claimedCaller = "";
  /** Whether the message may be a call by `claimedCaller` all the same: one that wants no response, or a
   *  traced one. */
  mayBeCall = false;
  kind: FlowKind = FlowKind.Clients;
  /** Identifies the flow within its account. Flows whose keys collide become one, which keeps their order. */
  flowKey = 0;
  /** Identifies the subject; set unless `kind` is Clients. */
  subjectKey = 0;
  /** The subject, without its routing prefixes. */
  subjectFrom = 0;
  subjectTo = 0;
  #replyFrom = 0;
  /** The rest of a delivery's reply, after the name of its consumer. */
  #numbersFrom = 0;
  #numbersTo = 0;
  /** The dates at which the link's last outage began, and by which its consumers should have recovered. */
  #outageFrom = Number.POSITIVE_INFINITY;
  #recoveredAt = Number.POSITIVE_INFINITY;

  constructor(private readonly host: FlowHost) {}

  /** @hot `linkAccount`: the id of the account of a link that has only one, and whose lines name none.
   *  Without `readsCaller`, a call counts for the account in which it travels, and the time does not depend
   *  on the size of the headers. */
  read(buf: Uint8Array, line: WrittenLine, linkAccount: number, readsCaller = true): void {
    const { accounts } = this.host;
    const namesAccount = line.accountTo > line.accountFrom;
    const id = namesAccount ? accounts.find(buf, line.accountFrom, line.accountTo) : linkAccount;
    this.account = this.wireAccount = accounts.text(id);
    this.isSystem = this.isSystemOnWire = id !== 0 && this.host.isSystem(id);
    this.claimedCaller = "";
    this.subjectFrom = behindPrefixes(buf, line.subjectFrom, line.subjectTo);
    this.subjectTo = line.subjectTo;
    const replyTo = line.replyEnd(buf);
    const replyFrom = serverReplyAt(buf, line.replyFrom, replyTo);
    if (readsCaller && namesAccount && line.headersTo > line.headersFrom) {
      this.#readCaller(buf, line, isServiceReply(buf, replyFrom, replyTo));
      if (this.account === UNKNOWN_ACCOUNT) return;
    }
    const consumerTo = consumerEnd(buf, replyFrom, replyTo);
    this.#replyFrom = replyFrom;
    this.#numbersFrom = consumerTo;
    this.#numbersTo = replyTo;
    // The lines of a route have other forms, which WrittenLine does not read. They stay in one order.
    if (!namesAccount && id === 0) this.kind = FlowKind.Clients;
    else this.kind = consumerTo > replyFrom ? FlowKind.Consumer : this.#kindOf(buf, line);
    if (this.kind === FlowKind.Clients) return;
    this.flowKey = this.subjectKey = hashBytes(0, buf, this.subjectFrom, this.subjectTo);
    if (this.kind === FlowKind.Consumer) this.flowKey = hashBytes(0, buf, replyFrom, consumerTo);
    else if (this.kind === FlowKind.Responses) this.flowKey = responseKeyOf(buf, line, this.subjectFrom);
  }

  /** In place of read(), puts any message into the one flow of ALL_ACCOUNTS. */
  readNothing(): void {
    this.account = this.wireAccount = ALL_ACCOUNTS;
    this.isSystem = this.isSystemOnWire = false;
    this.claimedCaller = "";
    this.kind = FlowKind.Clients;
    this.subjectFrom = this.subjectTo = 0;
  }

  /** @hot Whether the message, which has entered the queue at `since`, is catch-up traffic. The sender of
   *  such traffic slows down when it waits, and the rest of its messages stays in a stream. */
  isCatchUp(buf: Uint8Array, since: Millis): boolean {
    const { kind } = this;
    if (kind === FlowKind.Raft) return startsWith(buf, this.subjectFrom, this.subjectTo, RAFT_CATCH_UP);
    if (kind !== FlowKind.Consumer) return kind === FlowKind.CatchUp;
    const storedAt = backlogStoredAt(buf, this.#numbersFrom, this.#numbersTo);
    const date = this.host.dateOf(since);
    const isAfterOutage = storedAt >= this.#outageFrom && date <= this.#recoveredAt;
    return !isAfterOutage && date - storedAt > CATCH_UP_MILLIS;
  }

  /** @hot Whether the message is a consumer's second or later attempt to deliver a stored message. */
  isRedelivery(buf: Uint8Array): boolean {
    const at = this.#numbersFrom;
    return this.kind === FlowKind.Consumer && !(buf[at + 1] === ZERO + 1 && buf[at + 2] === DOT);
  }

  /** Returns a text that is the same for all attempts of one consumer to deliver one stored message to one
   *  subject; null if the message is no delivery. The time tells apart the messages of a recreated stream. */
  deliveryKey(buf: Uint8Array): string | null {
    if (this.kind !== FlowKind.Consumer) return null;
    const [, , sequence, , storedAt] = latin1TextOf(buf, this.#numbersFrom, this.#numbersTo).split(".", 5);
    const consumer = latin1TextOf(buf, this.#replyFrom, this.#numbersFrom);
    return `${latin1TextOf(buf, this.subjectFrom, this.subjectTo)} ${consumer} ${sequence} ${storedAt}`;
  }

  /** Call it when an outage begins or ends. A consumer that was up to date has fallen behind only because the
   *  tunnel has stopped it, so its messages are as urgent as the core messages that have waited meanwhile.
   *  That holds after the outage for as long as the outage has lasted. */
  noteOutage(hasBegun: boolean, now: Millis): void {
    const date = this.host.dateOf(now);
    if (hasBegun) this.#outageFrom = date - CATCH_UP_MILLIS;
    this.#recoveredAt = hasBegun ? Number.POSITIVE_INFINITY : date + (date - this.#outageFrom);
  }

  /** @hot For a message that is no delivery. */
  #kindOf(buf: Uint8Array, line: WrittenLine): FlowKind {
    const { subjectFrom: from, subjectTo: to } = this;
    if (this.account !== this.wireAccount) return FlowKind.Clients;
    const statusAt = line.headersFrom + VERSION_BYTES;
    const hasPayload = line.size > line.headersTo - line.headersFrom;
    if (!hasPayload && statusAt < line.headersTo && buf[statusAt] === SP) {
      for (let i = 0; i < IDLE_STATUSES.length; i++)
        if (startsWith(buf, statusAt, line.headersTo, IDLE_STATUSES[i]!)) return FlowKind.Status;
      return FlowKind.OtherStatus;
    }
    if (this.isSystem && rangeEquals(buf, from, to, META_LOG)) return FlowKind.MetaLog;
    if (isRaftSubject(buf, from, to)) return FlowKind.Raft;
    if (!this.isSystem) return FlowKind.Clients;
    if (isStreamReply(buf, from, to)) return FlowKind.CatchUp;
    return isServiceReply(buf, from, to) ? FlowKind.Responses : FlowKind.Clients;
  }

  /** Any client can write the header that names a caller. It is proven only where a nats-server must have
   *  written it: as the last header, either in the system account or beside a reply `_R_.`, which servers
   *  refuse from clients. */
  #readCaller(buf: Uint8Array, line: WrittenLine, hasServiceReply: boolean): void {
    // A service may copy the headers of a request into its response.
    if (isServiceReply(buf, this.subjectFrom, line.subjectTo)) return;
    const { name: caller, isFollowed } = callerOf(buf, line.headersFrom, line.headersTo);
    if (caller === this.account && !(this.isSystem && isFollowed)) return;
    const id = caller ? this.host.accounts.idOf(caller) : 0;
    // An unknown name is invented, or is that of an account on a leaf node. It gets no share.
    const isTenant = id !== 0 && !this.host.isSystem(id);
    if (caller && isTenant && !isFollowed && (this.isSystem || hasServiceReply)) {
      this.account = caller;
      this.isSystem = false;
      return;
    }
    if (caller && (isTenant || !this.isSystem)) {
      this.claimedCaller = caller;
      this.mayBeCall = isTenant && (this.isSystem || hasServiceReply || line.replyFrom === 0);
    }
    if (!this.isSystem) return;
    const isCall = caller !== "" || hasServiceReply || isJetStreamApi(buf, this.subjectFrom, line.subjectTo);
    if (!isCall) return;
    // Invented names must not get shares of their own, and malformed calls not that of the system account.
    this.account = UNKNOWN_ACCOUNT;
    this.isSystem = false;
    this.kind = isTenant ? FlowKind.Clients : FlowKind.UnknownCaller;
    // An account follows the flow with its key, so an unproven name must not select that flow.
    this.flowKey = callerKeyOf(isFollowed ? "" : (caller ?? ""));
  }

  /** Reads the oldest message of a flow again, for describe(). Monitoring does this several times per second,
   *  so the headers are not searched. Returns the buffer that holds the message. */
  readOldest(flow: Flow, line: WrittenLine, linkAccount: number, namesAccounts: boolean): Uint8Array {
    const { buf, at } = flow.locate("oldest");
    const { clients, account } = flow.backlog;
    line.read(buf, at, namesAccounts);
    this.read(buf, line, linkAccount, false);
    if (account.name === UNKNOWN_ACCOUNT) this.kind = FlowKind.UnknownCaller;
    else if (flow === clients) this.kind = FlowKind.Clients;
    this.isSystem = account.isSystem;
    return buf;
  }

  /** Names the flow of the message for an operator. */
  describe(buf: Uint8Array, line: WrittenLine): string {
    const subject = textOf(buf, this.subjectFrom, line.subjectTo);
    if (this.kind === FlowKind.Clients || this.kind === FlowKind.OtherStatus)
      return this.isSystem ? "the servers' messages" : "its clients' messages";
    if (this.kind === FlowKind.UnknownCaller) return "calls that name no known account";
    if (this.kind === FlowKind.Responses) return "responses of JetStream's API";
    if (this.kind === FlowKind.Status) return "a consumer's heartbeats";
    if (this.kind === FlowKind.Raft || this.kind === FlowKind.MetaLog) return `Raft on ${subject}`;
    if (this.kind === FlowKind.CatchUp) return `a replica's catch-up on ${subject}`;
    const replyTo = line.replyEnd(buf);
    const from = serverReplyAt(buf, line.replyFrom, replyTo);
    const [stream, name] = textOf(buf, from, consumerEnd(buf, from, replyTo))
      .split(".")
      .slice(-2);
    if (subject.startsWith("$JS.M.")) return `a mirror of stream ${stream}`;
    return subject.startsWith("$JS.S.")
      ? `a source from stream ${stream}`
      : `consumer ${name} of stream ${stream}`;
  }
}

/** @hot Responses do not name their account. So they are kept apart by all that they do show, and one
 *  tenant's flood delays only responses that look like its own. */
function responseKeyOf(
  buf: Uint8Array,
  { subjectTo, headersTo, size, end }: WrittenLine,
  from: number,
): number {
  const ofServer = hashBytes(0, buf, from, Math.min(subjectTo, from + REQUESTER_BYTES));
  // Only JetStream answers each request once. Any other service may send several responses, in order.
  if (!startsWith(buf, headersTo, end, TYPE_FIELD)) return ofServer;
  const ofSize = Math.clz32(size >> SMALL_RESPONSE_BITS);
  return hashBytes(ofServer ^ ofSize, buf, headersTo, Math.min(end, headersTo + TYPE_BYTES));
}
