
import { textOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { parseDecimal } from "../../lib/decimal.ts";
import { isSubscribable, tokenCount } from "../../protocol/subject/subject.ts";
import type { ClientSession } from "./session.ts";
import { inQueue } from "./subscriptions.ts";

export const SUBSCRIPTIONS_FULL = "maximum subscriptions exceeded";

/** Handles the SUB in the frame. */
export function subscribe(session: ClientSession, now: Millis): void {
  const { buf, tokens, tokenCount: count } = session.core.frame;
  const from = tokens[0]!;
  const to = tokens[1]!;
  const hasQueue = count === 3;
  const sidAt = hasQueue ? 4 : 2;
  const group = hasQueue ? buf.slice(tokens[2]!, tokens[3]!) : null;
  const queueValid = group === null || isSubscribable(group, 0, group.length);
  if (!isSubscribable(buf, from, to) || !queueValid) return session.egress.text("-ERR 'Invalid Subject'\r\n");
  const { maxSubjectTokens } = session.options;
  const { subscriptions } = session;
  const sidFrom = tokens[sidAt]!;
  const sidTo = tokens[sidAt + 1]!;
  if (subscriptions.find(buf, sidFrom, sidTo) !== undefined) return session.acknowledge();
  if (!session.out.isOpen && !session.out.allowsSubscription(buf, from, to, group)) {
    return session.denied("Subscription to", textOf(buf, from, to), inQueue(group));
  }
  if (maxSubjectTokens > 0 && tokenCount(buf, from, to) > maxSubjectTokens) {
    return session.denied("Subscription to", textOf(buf, from, to), ", too many tokens");
  }
  const isRoom =
    subscriptions.size < session.limits.subscriptionsMax && session.core.store.hasRoom(session.account);
  const queue = group === null ? 0 : session.groupId(session.account, group, 0, group.length);
  const subscription = subscriptions.make(session, buf, sidFrom, sidTo, queue);
  if (!isRoom || (hasQueue && queue === 0) || !session.host.subscribed(subscription, buf, from, to, now)) {
    return session.egress.text(`-ERR '${SUBSCRIPTIONS_FULL}'\r\n`);
  }
  subscriptions.add(subscription);
  session.acknowledge();
}

/** Handles the UNSUB in the frame. */
export function unsubscribe(session: ClientSession): void {
  const { buf, tokens, tokenCount: count } = session.core.frame;
  const subscription = session.subscriptions.find(buf, tokens[0]!, tokens[1]!);
  // As in nats-server, a maximum that is not a number of at most nine digits ends the subscription
  // immediately.
  const max = count === 2 ? parseDecimal(buf, tokens[2]!, tokens[3]!) : 0;
  if (subscription !== undefined) {
    if (max > 0) session.core.fastPath?.onMaxMessages(subscription);
    if (max > 0 && subscription.delivered < max) subscription.max = max;
    else session.expire(subscription);
  }
  session.acknowledge();
}

/** Removes subscriptions that are no longer allowed, and sends an -ERR for each. */
export function removeDenied(session: ClientSession): void {
  for (const subscription of session.subscriptions.values()) {
    const subject = session.host.subscriptions.subject(subscription);
    const queue = subscription.queue === 0 ? null : session.core.queues.bytes(subscription.queue);
    if (session.out.allowsSubscription(subject, 0, subject.length, queue)) continue;
    session.denied("Subscription to", textOf(subject), `${inQueue(queue)} (sid "${subscription.name}")`);
    session.expire(subscription);
  }
}
