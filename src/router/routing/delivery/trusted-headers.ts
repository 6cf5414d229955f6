// Checks the headers that a nats-server trusts, in each message that leaves for another server. That server
// replaces them when it passes the message to another account, but some versions miss a header whose name
// occurs twice. So each name leaves at most once, as a well-formed header. The reasons are in
// docs/develop/decisions/0037-named-subjects.md.

import type { ReplyPath } from "../../../connection/session/routed-replies.ts";
import type { Session } from "../../../connection/session/session.ts";
import { textOf } from "../../../lib/bytes.ts";
import { Count } from "../../../lib/counters.ts";
import { UNTRUSTED_HEADER_BYTES_MAX } from "../../../lib/limits.ts";
import { Frame } from "../../../protocol/frame.ts";
import {
  hasSoleHeader,
  headerBlockOf,
  mentions,
  withHeader,
  withoutHeader,
} from "../../../protocol/headers.ts";
import { isJetStreamAck, mayBeImportedReply, serverReplyAt } from "../../../protocol/subject/reserved.ts";
import { isValidSubject } from "../../../protocol/subject/subject.ts";
import { TRACE_DISABLED } from "../../../protocol/subject-headers.ts";
import { fieldsOf, withAccount } from "../imports/leaf-request-info.ts";
import { REQUEST_INFO } from "../imports/request-info.ts";
import type { RoutingCore } from "../receivers/core.ts";
import { DESTINATION, destinationIn, mentionsTrusted, ORIGIN_ACCOUNT } from "../trace/trace.ts";
import { rewrite } from "./rewrite.ts";

const NO_TOKENS = new Int32Array(0);

type HeadersCore = Pick<RoutingCore, "accounts" | "isSystem" | "seed">;
type Receiver = Pick<Session, "counters"> & { readonly core: HeadersCore };

export class TrustedHeaders {
  readonly #copy = new Frame(NO_TOKENS);
  /** The message that was last checked, and the result, which serves all its receivers. */
  #of: Frame | null = null;
  #readCount = 0;
  #result: Frame | null = null;

  /** With `bindsCaller`, a request that has passed no import can name only its own account as the caller.
   *  Leaf nodes need this: unlike gateways and routes, they apply their imports to the requests that they
   *  receive, and some versions then keep the header. */
  constructor(private readonly options: { readonly bindsCaller: boolean }) {}

  /** @hot Returns the frame itself if nothing changes, and otherwise a copy that is valid until the next
   *  message; see viewIn(). Returns null, and counts the request as refused, if its caller is ambiguous or
   *  its block is too large to check. It allocates only for a message that mentions a trusted header. */
  sent(frame: Frame, to: Receiver): Frame | null {
    if (frame.headerBytes <= 0) return frame;
    const headers = frame.subjectHeaders();
    if (!headers.mentionsTrusted) return frame;
    if (frame !== this.#of || headers.readCount !== this.#readCount) {
      this.#of = frame;
      this.#readCount = headers.readCount;
      // Allocates only for a message that mentions a trusted header.
      this.#result = frame.headerBytes > UNTRUSTED_HEADER_BYTES_MAX ? null : this.#check(frame, to.core);
    }
    if (this.#result === null) to.counters[Count.Refused]!++;
    return this.#result;
  }

  #check(frame: Frame, core: HeadersCore): Frame | null {
    const { account, buf, subjectFrom, subjectTo, replyFrom, replyTo } = frame;
    const own = headerBlockOf(frame);
    let header = withOneDestination(own);
    if (mentions(own, REQUEST_INFO)) {
      const isSole = hasSoleHeader(own, REQUEST_INFO) && (header === own || mentions(header, REQUEST_INFO));
      const fields = isSole ? fieldsOf(frame) : null;
      // Without its caller, a request would pass for one of the service's own account.
      if (fields === null && isRequest(frame)) return null;
      if (fields === null) header = withoutHeader(header, REQUEST_INFO);
      else if (this.options.bindsCaller && hasOwnReply(frame) && !core.isSystem(account))
        header = withAccount(header, fields, () => core.accounts.text(account)) ?? header;
    }
    if (header === own) return frame;
    const [subject, reply] = [buf.subarray(subjectFrom, subjectTo), buf.subarray(replyFrom, replyTo)];
    return rewrite(this.#copy, frame, { account, subject, reply, header }, core.seed);
  }
}

/** @hot Reports whether a leaf node must get this reply without its routing prefix. The caller of a
 *  consumer's message may be forged, and a service can tell that only from the reply. A nats-server's import
 *  keeps an acknowledgement as the reply, but replaces one that has a prefix. */
export function mustShowAck(frame: Frame, { buf, from, to, prefixBytes }: ReplyPath): boolean {
  if (frame.headerBytes <= 0 || !isJetStreamAck(buf, from + prefixBytes, to)) return false;
  return frame.subjectHeaders().mentionsTrusted;
}

/** Returns the block itself if it has at most one trace destination, and otherwise a copy with only the
 *  destination that we read. A trace that names its own account ends here, because nats-server 2.11 would
 *  publish it in that account. */
function withOneDestination(own: Uint8Array): Uint8Array {
  if (mentions(own, ORIGIN_ACCOUNT)) return withoutHeader(withoutHeader(own, ORIGIN_ACCOUNT), DESTINATION);
  if (!mentions(own, DESTINATION) || hasSoleHeader(own, DESTINATION)) return own;
  const first = destinationIn(own);
  const isKept = textOf(first) === TRACE_DISABLED || isValidSubject(first, 0, first.length);
  if (!isKept || mentionsTrusted(first)) return withoutHeader(own, DESTINATION);
  return withHeader(own, 0, own.length, DESTINATION, textOf(first));
}

/** A consumer's message is no request. If it were dropped, a mirror would ask for it forever. */
function isRequest({ buf, replyFrom, replyTo }: Frame): boolean {
  return replyTo > replyFrom && !isJetStreamAck(buf, serverReplyAt(buf, replyFrom, replyTo), replyTo);
}

/** Reports whether the message has a reply which shows that it has passed no import. */
function hasOwnReply({ buf, replyFrom, replyTo }: Frame): boolean {
  return replyTo > replyFrom && !mayBeImportedReply(buf, serverReplyAt(buf, replyFrom, replyTo), replyTo);
}
