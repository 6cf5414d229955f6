// Traces messages that ask for it: delivers them, records each target and publishes the trace.

import { bytesOf, textOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import type { Frame } from "../../protocol/frame.ts";
import type { Subscription } from "../../sessions/client/subscriptions.ts";
import { Kind } from "../../sessions/common/kind.ts";
import { Delivery } from "../delivery.ts";
import type { RoutingHost } from "../host.ts";
import type { Sender } from "../targets.ts";
import { Trace } from "./trace.ts";
import { TraceWriter } from "./trace-writer.ts";

/** Delivers the current message; null for the usual delivery. */
type Deliver = (delivery: Delivery | null) => void;

export class Tracer {
  constructor(private readonly host: RoutingHost) {}

  /** Traces a message whose header has a trace destination. `sent` is the message as received, `frame` the
   *  same message after its account's mappings. */
  run(sent: Frame, frame: Frame, from: Sender, now: Millis, deliver: Deliver): void {
    const { host } = this;
    const trace = new Trace(sent, from, host.accounts.text(sent.account), now);
    if (frame !== sent) trace.mapped(textOf(frame.buf, frame.subjectFrom, frame.subjectTo));
    if (trace.isOff) return deliver(null);
    if (!trace.isValid) return trace.only ? undefined : deliver(null);
    if (!maySendTrace(from, frame.account, trace.destination)) return;
    const names = {
      accountName: (account: number) => host.accounts.text(account),
      queueName: (queue: number) => host.queues.text(queue),
      subscriptionSubject: (subscription: Subscription) => textOf(host.subscriptions.subject(subscription)),
    };
    deliver(new Delivery(host.random, new TraceWriter(trace, names)));
    host.system.traced(trace);
  }
}

/** A sender needs permission to publish to the trace destination, and a region needs a rule that lets it in.
 *  Another server of this cluster has checked its senders. */
function maySendTrace(from: Sender, account: number, destination: string): boolean {
  const bytes = bytesOf(destination);
  if (from.kind === Kind.GatewayInbound)
    return from.accounts.state(account).in.passes(bytes, 0, bytes.length);
  if (from.kind === Kind.Route || from.in.isOpen || from.in.allows(bytes, 0, bytes.length)) return true;
  from.egress.text(`-ERR 'Permissions Violation for Publish to "${destination}"'\r\n`);
  return false;
}
