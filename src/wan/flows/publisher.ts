// Tells from a written message who has published it. NATS promises order for each publisher and for nothing
// else, so the publisher decides in which flow the message waits:
//
//   message                                            account      flow
//   what clients publish, request and acknowledge      their own    one for all: they cannot be told apart
//   a call of JetStream's API or an imported service   the caller   that of its clients
//   a delivery of a consumer, a mirror or a source     its own      that consumer
//   a consumer's heartbeat or end of a batch           its own      behind the deliveries to its subject
//   Raft; the messages for a replica that catches up   on the wire  that subject
//   a response of JetStream's API                      system       one for each range of sizes
//
// Raft groups, catch-ups and responses do not name the account for which the servers send them. See
// docs/develop/decisions/0060-flows.md.

import { SP } from "../../lib/ascii.ts";
import { bytesOf, rangeEquals, startsWith, textOf } from "../../lib/bytes.ts";
import { hashBytes } from "../../lib/hash.ts";
import { callerOf } from "../../protocol/caller.ts";
import {
  behindPrefixes,
  consumerEnd,
  isRaftSubject,
  isServiceReply,
  isStreamReply,
  serverReplyAt,
} from "../../protocol/subject/reserved.ts";
import type { FlowHost } from "./host.ts";
import type { WrittenLine } from "./written-line.ts";

export const FlowKind = {
  Clients: 0,
  Consumer: 1,
  Status: 2,
  Raft: 3,
  CatchUp: 4,
  Responses: 5,
  MetaLog: 6,
} as const;
export type FlowKind = (typeof FlowKind)[keyof typeof FlowKind];

/** Length of `NATS/1.0`, with which headers begin. A status follows after a space. */
const VERSION_BYTES = 8;
/** The statuses that only consumers send. Source: consumer.go of nats-server. */
const CONSUMER_STATUSES = [
  " 100 ",
  " 404 No Messages",
  " 408 Request Timeout",
  " 408 Interest",
  " 409 ",
  " 423 ",
].map(bytesOf);

const META_LOG = bytesOf("$NRG.AE._meta_");

/** Responses of up to 2^this bytes share a flow. Each doubling of the size has another one. */
const SMALL_RESPONSE_BITS = 11;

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
  /** Whether the message may be a call by `claimedCaller` all the same: one that wants no response. */
  mayBeCall = false;
  kind: FlowKind = FlowKind.Clients;
  /** Identifies the flow within its account. Flows whose keys collide become one, which keeps their order. */
  flowKey = 0;
  /** Identifies the subject; set unless `kind` is Clients. */
  subjectKey = 0;
  /** The subject, without its routing prefixes. */
  subjectFrom = 0;
  subjectTo = 0;

  constructor(private readonly host: FlowHost) {}

  /** @hot `linkAccount`: the id of the account of a link that has only one, and whose lines name none. */
  read(buf: Uint8Array, line: WrittenLine, linkAccount: number): void {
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
    this.#readFlow(buf, line, replyFrom, consumerEnd(buf, replyFrom, replyTo));
    if (this.kind === FlowKind.Clients && namesAccount && line.headersTo > line.headersFrom)
      this.#readCaller(buf, line, isServiceReply(buf, replyFrom, replyTo));
  }

  /** @hot buf[consumerFrom, consumerTo) names the consumer; it is empty unless the message is a delivery. */
  #readFlow(buf: Uint8Array, line: WrittenLine, consumerFrom: number, consumerTo: number): void {
    const from = this.subjectFrom;
    const to = line.subjectTo;
    if (consumerTo > consumerFrom) this.kind = FlowKind.Consumer;
    else if (isConsumerStatus(buf, line)) this.kind = FlowKind.Status;
    else if (this.isSystem && rangeEquals(buf, from, to, META_LOG)) this.kind = FlowKind.MetaLog;
    else if (isRaftSubject(buf, from, to)) this.kind = FlowKind.Raft;
    else if (this.isSystem && isStreamReply(buf, from, to)) this.kind = FlowKind.CatchUp;
    else if (this.isSystem && isServiceReply(buf, from, to)) this.kind = FlowKind.Responses;
    else this.kind = FlowKind.Clients;
    if (this.kind === FlowKind.Clients) return;
    this.flowKey = this.subjectKey = hashBytes(0, buf, from, to);
    if (this.kind === FlowKind.Consumer) this.flowKey = hashBytes(0, buf, consumerFrom, consumerTo);
    else if (this.kind === FlowKind.Responses) this.flowKey = Math.clz32(line.size >> SMALL_RESPONSE_BITS);
  }

  /** Any client can write the header that names a caller. It is proven only where a nats-server must have
   *  written it: in the system account, and beside a reply `_R_.`, which servers refuse from clients. */
  #readCaller(buf: Uint8Array, line: WrittenLine, hasServiceReply: boolean): void {
    // A service may copy the headers of a request into its response.
    if (isServiceReply(buf, this.subjectFrom, line.subjectTo)) return;
    const caller = callerOf(buf, line.headersFrom, line.headersTo);
    if (caller === "" || caller === this.account) return;
    const id = this.host.accounts.idOf(caller);
    // An unknown name is invented, or is that of an account on a leaf node. It gets no share.
    if (this.isSystem || (hasServiceReply && id !== 0 && !this.host.isSystem(id))) {
      this.account = caller;
      this.isSystem = false;
      return;
    }
    this.claimedCaller = caller;
    this.mayBeCall = line.replyFrom === 0 && id !== 0;
  }

  /** Names the flow of the message for an operator. */
  describe(buf: Uint8Array, line: WrittenLine): string {
    const subject = textOf(buf, this.subjectFrom, line.subjectTo);
    if (this.kind === FlowKind.Clients)
      return this.isSystem ? "the servers' messages" : "its clients' messages";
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

/** @hot Whether the message consists of a consumer's status. */
function isConsumerStatus(buf: Uint8Array, { headersFrom: from, headersTo: to, size }: WrittenLine): boolean {
  const at = from + VERSION_BYTES;
  if (at >= to || buf[at] !== SP || size > to - from) return false;
  for (let i = 0; i < CONSUMER_STATUSES.length; i++)
    if (startsWith(buf, at, to, CONSUMER_STATUSES[i]!)) return true;
  return false;
}
