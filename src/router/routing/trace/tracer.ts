// Handles a message that requests a trace. It delivers the message, records each target, and publishes the
// trace.

import { Kind } from "../../../connection/session/kind.ts";
import { textOf } from "../../../lib/bytes.ts";
import type { Millis } from "../../../lib/clock.ts";
import type { Frame } from "../../../protocol/frame.ts";
import type { Subscription } from "../../client/subscriptions.ts";
import type { MessageWriter } from "../delivery/message-writer.ts";
import type { RoutingCore } from "../receivers/core.ts";
import type { Sender } from "../receivers/sender.ts";
import { Trace } from "./trace.ts";
import { TraceWriter, UntracedWriter } from "./trace-writer.ts";

export interface TracePublisher {
  /** Publishes a finished trace. */
  traced(trace: Trace): void;
}

/** Delivers the current message. If `writer` is null, the usual writer is used. */
type Deliver = (writer: MessageWriter | null) => void;

export class Tracer {
  constructor(private readonly core: RoutingCore & { readonly system: TracePublisher }) {}

  /** Traces a message whose header has a trace destination. `sent` is the message as received, `frame` the
   *  same message after its account's mappings. The sender's session has checked its permissions for the
   *  destination. */
  run(sent: Frame, frame: Frame, from: Sender, now: Millis, deliver: Deliver): void {
    const { core } = this;
    const trace = new Trace(sent, from, core.accounts.text(sent.account), now);
    if (frame !== sent) trace.mapped(textOf(frame.buf, frame.subjectFrom, frame.subjectTo));
    if (trace.destination.length === 0) return deliver(null);
    if (trace.isOff) return deliver(new UntracedWriter(core));
    if (trace.isReserved(core.isSystem(sent.account))) {
      if (from.kind === Kind.Client) from.denied("Publish to", textOf(trace.destination));
      return;
    }
    if (!trace.isValid || trace.isObsolete) return trace.only ? undefined : deliver(new UntracedWriter(core));
    const names = {
      queueName: (queue: number) => core.queues.text(queue),
      subscriptionSubject: (subscription: Subscription) => textOf(core.subscriptions.subject(subscription)),
    };
    deliver(new TraceWriter(trace, names, core));
    core.system.traced(trace);
  }
}
