// The trace of one message: its sender, targets and errors. It is published to the subject in
// `Nats-Trace-Dest`. Source: ADR-41; nats-server 2.15, msgtrace.go.

import { Kind } from "../../../connection/session/kind.ts";
import type { Session } from "../../../connection/session/session.ts";
import { SP, TAB } from "../../../lib/ascii.ts";
import { textOf } from "../../../lib/bytes.ts";
import type { Millis } from "../../../lib/clock.ts";
import { TRACED_RECEIVERS_BYTES_MAX } from "../../../lib/limits.ts";
import type { Frame } from "../../../protocol/frame.ts";
import {
  headerBlockOf,
  headerLineEnd,
  headerLines,
  headerValue,
  mentions,
} from "../../../protocol/headers.ts";
import { hasRoutingPrefix, isRaftSubject } from "../../../protocol/subject/reserved.ts";
import { isLiteral, isValidSubject } from "../../../protocol/subject/subject.ts";
import {
  HEADER_SUBJECT_BYTES_MAX,
  TRACE_DISABLED,
  TRUSTED_HEADERS,
} from "../../../protocol/subject-headers.ts";
import type { GatewayOutbound } from "../../gateway/outbound.ts";
import type { Sender } from "../receivers/sender.ts";

export const DESTINATION = "Nats-Trace-Dest";
const ONLY = "Nats-Trace-Only";
/** Older nats-servers added this header. Current ones do not trace a message that has it. */
export const ORIGIN_ACCOUNT = "Nats-Trace-Origin-Account";
/** The header with the hop number under which the next server reports its part of a trace. */
export const HOP = "Nats-Trace-Hop";
/** A trace reports only the header lines within this many bytes, because parsing headers costs far more than
 *  forwarding them. */
const REPORTED_HEADER_BYTES_MAX = 4_096;
/** The maximum length in characters of a hop number from a peer. It is limited because each event in the
 *  trace repeats the hop number. */
const HOP_LENGTH_MAX = 128;
/** The bytes that document() adds to each event for its timestamp. */
const TIMESTAMP_BYTES = 40;

/** Connection kinds as nats-server numbers them. */
const KINDS = {
  [Kind.Client]: 0,
  [Kind.GatewayInbound]: 2,
  [Kind.GatewayOutbound]: 2,
  [Kind.Leaf]: 4,
  [Kind.Route]: 1,
} as const;

/** The minimum protocol version of peers that support traces. Only such peers may get a trace-only message,
 *  because older peers would deliver it. */
export const TRACE_PROTO = 3;

export const NOT_SENT = "Not delivered because remote does not support message tracing";
export const NOT_TRACED_THERE =
  "Message delivered but remote does not support message tracing so no trace event generated from there";

/** @hot Reports whether the frame's header has a trace destination. */
export function isTraced(frame: Frame): boolean {
  return frame.subjectHeaders().isTraced;
}

/** A target of the message, with the error if it was not delivered. */
export interface TracedEgress {
  readonly session: Session;
  readonly name: string;
  /** The hop number of a server that reports its own part of the trace, or "" for other targets. */
  readonly hop: string;
  /** The subject and queue group of a client's subscription, or "" for other targets. */
  readonly subject: string;
  readonly queue: string;
  /** Why the message was not delivered, or "" if it was. */
  readonly error: string;
}

export class Trace {
  /** The subject to which the trace is published. It is empty if the header has no value. */
  readonly destination: Uint8Array;
  /** True if the message is only traced, not delivered. */
  readonly only: boolean;
  /** True if the message must not be traced, because it has an obsolete header. */
  readonly isObsolete: boolean;
  readonly account: number;
  readonly #headers: Readonly<Record<string, string[]>>;
  readonly #hop: string;
  /** The events so far. document() adds the timestamp, which is the same for all of them. */
  readonly #events: object[] = [];
  readonly #bytes: number;
  #hops = 0;
  /** The bytes that are left for receivers, and the number of receivers for which there was no room. */
  #roomBytes = TRACED_RECEIVERS_BYTES_MAX;
  #omitted = 0;

  constructor(
    frame: Frame,
    from: Sender,
    account: string,
    private readonly now: Millis,
  ) {
    this.#headers = headersOf(frame);
    this.#bytes = frame.size;
    this.account = frame.account;
    this.destination = destinationIn(headerBlockOf(frame));
    this.only =
      this.destination.length > 0 && ["1", "true", "on"].includes(this.#first(frame, ONLY).toLowerCase());
    this.isObsolete = mentions(headerBlockOf(frame), ORIGIN_ACCOUNT);
    const hop = from.kind === Kind.Client ? "" : this.#first(frame, HOP).slice(0, HOP_LENGTH_MAX);
    // The hop number is written into a header again, after the block was checked for other headers' names.
    this.#hop = hop.split(/[^\d.]/, 1)[0]!;
    const name = nameOf(from);
    this.#events.push({
      type: "in",
      kind: KINDS[from.kind],
      cid: from.id,
      ...(name === "" ? {} : { name }),
      acc: account,
      subj: textOf(frame.buf, frame.subjectFrom, frame.subjectTo),
    });
  }

  #first({ buf, payloadFrom, headerBytes }: Frame, name: string): string {
    if (headerBytes <= REPORTED_HEADER_BYTES_MAX) return this.#headers[name]?.[0] ?? "";
    return headerValue(buf.subarray(payloadFrom, payloadFrom + headerBytes), name) ?? "";
  }

  /** Reports whether the trace can be published to its destination. */
  get isValid(): boolean {
    const bytes = this.destination;
    return this.#isLiteral() && !hasRoutingPrefix(bytes, 0, bytes.length) && !mentionsTrusted(bytes);
  }

  /** Reports whether only servers may publish to the destination. nats-server then drops the message. */
  isReserved(isInSystemAccount: boolean): boolean {
    if (!this.#isLiteral()) return false;
    const bytes = this.destination;
    return textOf(bytes).startsWith("_GR_.") || (!isInSystemAccount && isRaftSubject(bytes, 0, bytes.length));
  }

  #isLiteral(): boolean {
    const bytes = this.destination;
    if (bytes.length > HEADER_SUBJECT_BYTES_MAX) return false;
    return isValidSubject(bytes, 0, bytes.length) && isLiteral(bytes, 0, bytes.length);
  }

  /** Whether another server has disabled the trace. */
  get isOff(): boolean {
    return textOf(this.destination) === TRACE_DISABLED;
  }

  /** Returns a new hop number. The next server that gets the message labels its part of the trace with it. */
  nextHop(): string {
    this.#hops++;
    return this.#hop === "" ? `${this.#hops}` : `${this.#hop}.${this.#hops}`;
  }

  /** Records that a mapping changed the message's subject. */
  mapped(subject: string): void {
    this.#events.push({ type: "sm", to: subject });
  }

  /** Records a receiver. Once the trace is full, receivers are only counted, and `describe` is not called. */
  left(describe: () => TracedEgress): void {
    if (this.#roomBytes <= 0) return void this.#omitted++;
    const { session, name, hop, subject, queue, error } = describe();
    const event = {
      type: "eg",
      kind: KINDS[session.kind],
      cid: session.id,
      ...(name === "" ? {} : { name }),
      ...(hop === "" ? {} : { hop }),
      ...(subject === "" ? {} : { sub: subject }),
      ...(queue === "" ? {} : { queue }),
      ...(error === "" ? {} : { error }),
    };
    this.#roomBytes -= Buffer.byteLength(JSON.stringify(event)) + TIMESTAMP_BYTES;
    if (this.#roomBytes < 0) this.#omitted++;
    else this.#events.push(event);
  }

  /** Returns the trace event to publish. `server` describes the reporting server, and `time` formats
   *  timestamps. */
  document(server: object, time: (at: Millis) => string): object {
    const ts = time(this.now);
    const [ingress, ...others] = this.#events;
    const error = `Trace is too large, so ${this.#omitted} more receivers are not listed`;
    const events = [this.#omitted === 0 ? ingress : { ...ingress, error }, ...others];
    return {
      server,
      request: { header: this.#headers, msgsize: this.#bytes },
      ...(this.#hops === 0 ? {} : { hops: this.#hops }),
      events: events.map((event) => ({ ...event, ts })),
    };
  }
}

/** Returns a copy of the first trace destination that is not empty. Like nats-server, it trims only spaces
 *  and tabs, and never decodes the value. The result must be the very bytes for which permissions and rules
 *  have been checked; see SubjectHeaders. */
export function destinationIn(headers: Uint8Array): Uint8Array {
  const block = Buffer.from(headers.buffer, headers.byteOffset, headers.length);
  const lead = `\r\n${DESTINATION}:`;
  for (let at = block.indexOf(lead); at >= 0; at = block.indexOf(lead, at + lead.length)) {
    let from = at + lead.length;
    let to = headerLineEnd(block, from, block.length);
    while (from < to && (block[from] === SP || block[from] === TAB)) from++;
    while (to > from && (block[to - 1] === SP || block[to - 1] === TAB)) to--;
    if (from < to) return new Uint8Array(block.subarray(from, to));
  }
  return new Uint8Array(0);
}

/** Reports whether a destination contains the name of a trusted header, and so must not be written into a
 *  header block again. */
export function mentionsTrusted(destination: Uint8Array): boolean {
  return TRUSTED_HEADERS.some((name) => mentions(destination, name));
}

function headersOf({ buf, payloadFrom, headerBytes }: Frame): Record<string, string[]> {
  const headers: Record<string, string[]> = Object.create(null);
  const lines = headerLines(buf, payloadFrom, payloadFrom + Math.min(headerBytes, REPORTED_HEADER_BYTES_MAX));
  for (const line of lines.slice(1, headerBytes > REPORTED_HEADER_BYTES_MAX ? -1 : undefined)) {
    const at = line.indexOf(":");
    const value = line.slice(at + 1).trim();
    if (at <= 0 || value === "") continue;
    headers[line.slice(0, at)] ??= [];
    headers[line.slice(0, at)]!.push(value);
  }
  return headers;
}

/** Returns the name that the peer gave itself. */
export function nameOf(session: Sender | GatewayOutbound): string {
  return session.kind === Kind.Client ? session.clientName : session.peer.serverName;
}
