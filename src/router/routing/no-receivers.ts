// What a sender learns when its message has no receiver: a client gets "no responders" for a request, and a
// region gets "no interest".

import { Source } from "../../connection/session/kind.ts";
import { bytesOf, textOf } from "../../lib/bytes.ts";
import { Count } from "../../lib/counters.ts";
import type { Frame } from "../../protocol/frame.ts";
import type { ClientSession } from "../client/session.ts";
import type { GatewayInbound } from "../gateway/inbound.ts";
import { isForAny } from "./receivers/queue-list.ts";
import type { Resolver } from "./receivers/resolve.ts";
import { isUnreachable, type TargetSet } from "./receivers/targets.ts";

/** Sends the 503 "no responders" status to the client's own subscription to the reply. The status does not
 *  count towards the subscription's message limit. Source: client-and-auth.md §1.3. */
export function sendNoResponders(resolver: Resolver, frame: Frame, from: ClientSession): void {
  const { account, buf, subjectFrom, subjectTo, replyFrom, replyTo } = frame;
  const { plain } = resolver.resolve(account, Source.Gateway, buf, replyFrom, replyTo);
  const own = plain.find(({ session }) => session === from);
  if (own === undefined) return;
  const status = bytesOf(`NATS/1.0 503\r\nNats-Subject: ${textOf(buf, subjectFrom, subjectTo)}\r\n\r\n`);
  const head = `HMSG ${textOf(buf, replyFrom, replyTo)} ${own.name} ${status.length} ${status.length}\r\n`;
  from.egress.text(`${head}${textOf(status)}\r\n`);
  from.counters[Count.OutMessages]!++;
  from.counters[Count.OutBytes]! += status.length;
}

/** Whether the only receivers in this region are leaf nodes whose link is disconnected. */
export function hasOnlyDisconnectedLeafs({ plain, queues, leafs, routes }: TargetSet): boolean {
  const isElsewhere = plain.length + routes.length > 0 || queues.some(({ members }) => members.length > 0);
  return !isElsewhere && leafs.length > 0 && leafs.every(isUnreachable);
}

/** Call it for a region's message that matched no plain subscription of a client. Unless an import, leaf node
 *  or route has plain interest, it lets the gateway session answer with "no interest". Source:
 *  gateway.md §7.3. */
export function reportIfUnwanted(frame: Frame, set: TargetSet, from: GatewayInbound): void {
  if (set.imports !== null) return;
  for (const { plain } of set.leafs) if (plain) return;
  for (const { origins } of set.routes) if (origins.length > 0) return;
  const { account, buf, subjectFrom, subjectTo } = frame;
  from.noInterestFor(account, buf, subjectFrom, subjectTo, isForAny(frame, set.queues), set.isAnnounced);
}
