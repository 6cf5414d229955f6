// Decides which regions get a subject, according to each region's rules, interest mode and queue groups.

import { Crossing } from "../../../access/border/traffic-meter.ts";
import { bytesOf, textOf } from "../../../lib/bytes.ts";
import { regionOf } from "../../../lib/region-name.ts";
import { isServiceReply } from "../../../protocol/subject/reserved.ts";
import type { OutboundAccount } from "../../gateway/outbound-account.ts";
import type { RoutingCore } from "./core.ts";
import {
  check,
  type GatewayTarget,
  NONE,
  type QueueTarget,
  type Refusal,
  type Resolving,
  type Withheld,
} from "./targets.ts";

/** A subject, and the interest that matches it. */
export interface SubjectMatch extends Resolving {
  readonly account: number;
  /** The queue groups with members in this cluster or behind its leaf nodes, by the id of their name. */
  readonly groups: Map<number, QueueTarget>;
  /** The regions with plain interest, and the queue groups of each region, by session id. */
  readonly plainRegions: Set<number>;
  readonly regionGroups: Map<number, Set<number>>;
}

/** Adds the regions to the set. A queue group without members in this region is served by the nearest region
 *  that has members. */
export function addRegions(core: RoutingCore, match: SubjectMatch): void {
  const { set, account, groups, plainRegions, regionGroups } = match;
  const served = new Set(groups.keys());
  const gateways: GatewayTarget[] = [];
  const suppressed: OutboundAccount[] = [];
  const refused: Refusal[] = [];
  const withheld: Withheld[] = [];
  for (const session of core.outbounds) {
    if (session.isRegionPeer || set.clash?.blocks(session.gateway) === true) continue;
    const state = session.state(account);
    const { out } = state;
    const rule = out.isOpen ? -1 : check(match, (buf, from, to) => out.denyingRule(buf, from, to));
    if (rule >= 0) {
      refused.push({ state, rule });
      withheld.push({ region: regionOf(session.gateway), crossing: Crossing.DeniedOutbound });
      continue;
    }
    const own = claim(regionGroups.get(session.id) ?? NONE, served);
    const hasRow = plainRegions.has(session.id);
    const wants = (buf: Uint8Array, from: number, to: number): boolean =>
      session.wants(account, () => textOf(buf, from, to), hasRow);
    const plain = isOptimistic(state) ? check(match, wants) : wants(match.buf, match.from, match.to);
    if (!plain && own.length === 0) {
      suppressed.push(state);
      withheld.push({ region: regionOf(session.gateway), crossing: Crossing.Unwanted });
      continue;
    }
    if (out.tag !== null && check(match, (buf, from, to) => out.hasTag(buf, from, to))) set.isTagged = true;
    const queues = own.length === 0 ? null : namesOf(own, core);
    gateways.push({ session, state, account: bytesOf(`${core.accounts.text(account)} `), plain, queues });
  }
  set.gateways = gateways;
  set.suppressed = suppressed;
  set.refused = refused;
  if (withheld.length > 0) set.withheld = oncePerRegion(withheld, gateways);
}

/** Like addRegions(), for a response whose routing prefix has brought it to this region. Other regions get a
 *  copy if they have interest, unless it is the response to a service import. The response has already
 *  reached its requester, so it does not count as withheld from the rest. Source: gateway.md §4.5. */
export function addRegionsOfResponse(core: RoutingCore, match: SubjectMatch): void {
  if (check(match, isServiceReply)) return;
  addRegions(core, match);
  match.set.suppressed = match.set.refused = match.set.withheld = NONE;
}

/** Returns one entry of `withheld` for each region that gets the message through none of its gateways. This
 *  is needed because a region with two sidecars has two gateways, and the standby's gateway never has
 *  interest. */
function oncePerRegion(withheld: readonly Withheld[], gateways: readonly GatewayTarget[]): Withheld[] {
  return withheld.filter(
    ({ region }, index) =>
      withheld.findIndex((first) => first.region === region) === index &&
      !gateways.some(({ session }) => regionOf(session.gateway) === region),
  );
}

/** Returns the queue groups that are not in `served`, and adds them to it. This is a separate function so
 *  that no closure in addRegions() captures `served`. Cached target sets store those closures, and would keep
 *  `served` in memory. */
function claim(queues: Iterable<number>, served: Set<number>): number[] {
  const own = [...queues].filter((queue) => !served.has(queue));
  for (const queue of own) served.add(queue);
  return own;
}

function namesOf(queues: readonly number[], core: RoutingCore): Uint8Array {
  return bytesOf(queues.map((queue) => core.queues.text(queue)).join(" "));
}

/** True if the region gets every subject for which it has not sent "no interest". */
function isOptimistic({ mode, optimistic }: OutboundAccount): boolean {
  return optimistic && (mode === "Optimistic" || mode === "Transitioning");
}
