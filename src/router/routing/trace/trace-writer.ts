// Writes a traced message to its receivers. It records each target, and gives each server its hop number.
// Clients do not get a trace-only message.

import { textOf } from "../../../lib/bytes.ts";
import type { Frame } from "../../../protocol/frame.ts";
import { TRACE_DISABLED } from "../../../protocol/subject-headers.ts";
import type { Subscription } from "../../client/subscriptions.ts";
import type { MessageView } from "../delivery/message-view.ts";
import { MessageWriter, type WriterCore } from "../delivery/message-writer.ts";
import type { GatewayTarget, LeafTarget, RouteTarget } from "../receivers/targets.ts";
import { HeaderCopy, moved } from "./header-copy.ts";
import { DESTINATION, HOP, NOT_SENT, NOT_TRACED_THERE, nameOf, TRACE_PROTO, type Trace } from "./trace.ts";

/** Messages above this size in bytes get no hop number header. The added header could push them over a later
 *  server's max_payload, which is unknown here. */
const NUMBERED_BYTES_MAX = 16_384;

type Receiver = (Subscription | GatewayTarget | LeafTarget | RouteTarget)["session"];

export interface TraceNames {
  queueName(queue: number): string;
  subscriptionSubject(subscription: Subscription): string;
}

export class TraceWriter extends MessageWriter {
  /** The copies are made on demand, because a peer can have every message traced. */
  #hops: HeaderCopy | undefined;
  /** Disables the trace in copies that leave the traced account. */
  #untraced: HeaderCopy | undefined;

  constructor(
    private readonly trace: Trace,
    private readonly names: TraceNames,
    core: WriterCore,
  ) {
    super(core);
    this.traceOnly = trace.only;
  }

  override toClient(frame: Frame, view: MessageView, subscription: Subscription): void {
    const { session } = subscription;
    const error = session.egress.full ? "Not delivered because client is closed" : "";
    if (session.account === this.trace.account) this.#note(session, "", error, subscription);
    if (!this.trace.only) super.toClient(frame, view, subscription);
  }

  override toLeaf(frame: Frame, view: MessageView, target: LeafTarget): void {
    const { session } = target;
    const traced = this.#toServer(frame, session, session.account, session.payload.max);
    if (traced !== null) super.toLeaf(traced, moved(view, frame, traced), target);
  }

  override toRoute(frame: Frame, view: MessageView, target: RouteTarget, origin: string): void {
    const traced = this.#toServer(frame, target.session, frame.account);
    if (traced !== null) super.toRoute(traced, moved(view, frame, traced), target, origin);
  }

  override toGateway(
    frame: Frame,
    view: MessageView,
    target: GatewayTarget,
    prefix: Uint8Array,
    queues: Uint8Array,
    queuesBytes: number,
  ): void {
    const traced = this.#toServer(frame, target.session, frame.account);
    if (traced === null) return;
    const seen = moved(view, frame, traced);
    // Trace reports are sent to the destination as responses are sent to a reply subject. Under an allow
    // list, the destination therefore needs a reply tag too.
    const { destination } = this.trace;
    const isTraced = frame.account === this.trace.account;
    const tagged = isTraced ? target.state.out.tagLeaving(destination, 0, destination.length) : null;
    const sent = tagged === null ? traced : new HeaderCopy(DESTINATION).with(traced, textOf(tagged));
    super.toGateway(
      sent,
      sent === traced ? seen : moved(seen, traced, sent),
      target,
      prefix,
      queues,
      queuesBytes,
    );
  }

  /** Returns the message to send to a server, with its trace headers adjusted, or null if the server must not
   *  get it. The changes do not make the message larger than `sizeMax` bytes. */
  #toServer(
    frame: Frame,
    session: Exclude<Receiver, Subscription["session"]>,
    account: number,
    sizeMax = Number.POSITIVE_INFINITY,
  ): Frame | null {
    const { trace } = this;
    // A trace must not be visible from another account, and must reveal nothing about that account.
    if (account !== trace.account) {
      this.#untraced ??= new HeaderCopy(DESTINATION);
      return trace.only ? null : withoutTrace(this.#untraced, frame, sizeMax);
    }
    const tracesToo = session.peer.proto >= TRACE_PROTO;
    if (trace.only && !tracesToo) {
      this.#note(session, "", NOT_SENT);
      return null;
    }
    const hop = trace.nextHop();
    this.#note(session, hop, tracesToo ? "" : NOT_TRACED_THERE);
    this.#hops ??= new HeaderCopy(HOP);
    const numbered = frame.size > NUMBERED_BYTES_MAX ? frame : this.#hops.with(frame, hop);
    return numbered.size <= sizeMax ? numbered : frame;
  }

  #note(session: Receiver, hop: string, error: string, subscription?: Subscription): void {
    const queue = subscription?.queue ?? 0;
    this.trace.left(() => ({
      session,
      name: nameOf(session),
      hop,
      subject: subscription === undefined ? "" : this.names.subscriptionSubject(subscription),
      queue: queue === 0 ? "" : this.names.queueName(queue),
      error,
    }));
  }
}

/** Writes a message that has a trace destination, but that this server does not trace. The next server may
 *  read the headers differently and trace it, which must not happen in another account. */
export class UntracedWriter extends MessageWriter {
  readonly #untraced = new HeaderCopy(DESTINATION);

  override toLeaf(frame: Frame, view: MessageView, target: LeafTarget): void {
    const { account, payload } = target.session;
    const sent = account === frame.account ? frame : withoutTrace(this.#untraced, frame, payload.max);
    super.toLeaf(sent, moved(view, frame, sent), target);
  }
}

/** Returns a copy of the message with its trace disabled. The destination is left empty if the copy would
 *  otherwise be larger than `sizeMax` bytes. */
function withoutTrace(destination: HeaderCopy, frame: Frame, sizeMax: number): Frame {
  const disabled = destination.with(frame, TRACE_DISABLED);
  return disabled.size <= sizeMax ? disabled : destination.with(frame, "");
}
