// Decides for each region whether it gets a subject: by its rules, its interest mode and its queue groups.

import { bytesOf, textOf } from "../../lib/bytes.ts";
import type { OutboundAccount } from "../../sessions/gateway/outbound-account.ts";
import type { RoutingHost } from "./host.ts";
import type { GatewayTarget, QueueTarget, Refusal, TargetSet } from "./targets.ts";

/** The subject buf[from, to), and the interest that matches it. */
export interface SubjectMatch {
  readonly account: number;
  readonly buf: Uint8Array;
  readonly from: number;
  readonly to: number;
  /** The queue groups with members in this cluster or behind its leaf nodes, by the id of their name. */
  readonly groups: Map<number, QueueTarget>;
  /** The regions with plain interest, and the queue groups of each region, by session id. */
  readonly plainRegions: Set<number>;
  readonly regionGroups: Map<number, Set<number>>;
}

/** Adds the regions to the set. A queue group without members on this side goes to the nearest region that
 *  has some. Returns true if the result depends on the subject itself, not only on the matching interest. */
export function addRegions(host: RoutingHost, set: TargetSet, match: SubjectMatch): boolean {
  const { account, groups, plainRegions, regionGroups, buf, from, to } = match;
  const served = new Set(groups.keys());
  const subject = (): string => textOf(buf, from, to);
  const gateways: GatewayTarget[] = [];
  const suppressed: OutboundAccount[] = [];
  const refused: Refusal[] = [];
  let dependsOnSubject = false;
  for (const session of host.outbounds) {
    if (session.isRegionPeer) continue;
    const state = session.state(account);
    dependsOnSubject ||= !state.out.isOpen || isOptimistic(state);
    if (!state.out.isOpen && !state.out.passes(buf, from, to)) {
      refused.push({ state, rule: state.out.denyingRule(buf, from, to) });
      continue;
    }
    const own = [...(regionGroups.get(session.id) ?? [])].filter((queue) => !served.has(queue));
    const plain = session.wants(account, subject, plainRegions.has(session.id));
    if (!plain && own.length === 0) {
      suppressed.push(state);
      continue;
    }
    set.isTagged ||= Boolean(state.out.tag?.remove(buf, from, to));
    for (const queue of own) served.add(queue);
    const queues = own.length === 0 ? null : bytesOf(own.map((queue) => host.queues.text(queue)).join(" "));
    gateways.push({ session, state, account: bytesOf(`${host.accounts.text(account)} `), plain, queues });
  }
  set.gateways = gateways;
  set.suppressed = suppressed;
  set.refused = refused;
  return dependsOnSubject;
}

/** True if the region gets every subject for which it has not sent "no interest". */
function isOptimistic({ mode, optimistic }: OutboundAccount): boolean {
  return optimistic && (mode === "Optimistic" || mode === "Transitioning");
}
