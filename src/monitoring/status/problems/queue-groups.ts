// Finds queue groups that behave differently with a sidecar than with nats-server's gateways.

import { InterestKind } from "../../../connection/session/kind.ts";
import { bytesOf } from "../../../lib/bytes.ts";
import { intersection } from "../../../protocol/subject/match.ts";
import type { HubSession } from "../../../router/leaf/hub-session.ts";
import type { Core } from "../../../server/router-core.ts";
import type { Found } from "./kinds.ts";

/** Maximum number of entries of the interest store that one search reads in an account. */
const SEARCHED_GROUPS_MAX = 20_000;
/** Maximum number of queue groups that are compared with each other. */
const COMPARED_GROUPS_MAX = 500;
/** Maximum number of overlaps between a queue group and an import that are checked for plain subscribers. */
const SHARED_SUBJECTS_MAX = 10;

export const QUEUE_GROUP_CHECKS = [leafNodesNotPreferred, groupsWiderThanImports];

interface Interest {
  /** 0 for plain subscriptions. */
  readonly queue: number;
  /** True if the subscribers are in another region, and false if they are in the local cluster. */
  readonly isRemote: boolean;
  readonly subject: string;
}

/** Finds queue groups whose local members may lose their preference. A nats-server prefers its own clients in
 *  a queue group, but treats all its leaf nodes alike. So members behind other leaf nodes get no preference
 *  over the remote members behind the sidecar. */
function* leafNodesNotPreferred(core: Core): Iterable<Found> {
  for (const session of core.failover.hubs.keys()) {
    if (!session.hasOtherLeafs) continue;
    const groups = queueGroupsOf(core, session);
    const group = groups.find((each) => each.isRemote && hasMembersHere(each, groups));
    if (group === undefined) continue;
    const about = core.queues.text(group.queue);
    const reason = `members of the queue group "${about}" at leaf nodes of the cluster get no more messages than those in other regions`;
    yield { kind: "leaf nodes not preferred", account: session.options.account, about, reason };
  }
}

/**
 * Finds remote queue groups that cause duplicates because their subject is wider than a stream import. The
 * hub may send the imported copy of a message to such a group, over the importing account's connection. Plain
 * subscribers in other regions then get both that copy and the original, which crosses in the exporting
 * account.
 */
function* groupsWiderThanImports(core: Core): Iterable<Found> {
  for (const session of core.failover.hubs.keys()) {
    if (session.rule.streams.length === 0) continue;
    const shared = sharedWithImports(queueGroupsOf(core, session), session)
      .take(SHARED_SUBJECTS_MAX)
      .toArray();
    if (shared.length === 0) continue;
    for (const { isRemote, subject } of interestOf(core, session, "plain")) {
      const found = isRemote ? shared.find((each) => overlap(each.subject, subject)) : undefined;
      if (found === undefined) continue;
      const about = core.queues.text(found.group.queue);
      const reason = `the queue group "${about}" on "${found.group.subject}" in another region is wider than an imported stream, so plain subscribers there get some messages on "${found.subject}" twice`;
      yield { kind: "queue group too wide", account: session.options.account, about, reason };
      break;
    }
  }
}

/**
 * Yields the imported subjects on which the hub may choose a queue group of another region. Two kinds of
 * groups are skipped. A group whose subject an import covers completely is not advertised to the hub. And if
 * a group has members in our cluster, the hub prefers those members.
 */
function* sharedWithImports(groups: readonly Interest[], { rule }: HubSession) {
  for (const group of groups) {
    const bytes = bytesOf(group.subject);
    if (!group.isRemote || !rule.streamList.overlaps(bytes, 0, bytes.length)) continue;
    if (rule.streamList.covers(bytes, 0, bytes.length) || hasMembersHere(group, groups)) continue;
    for (const subject of rule.streams.flatMap((stream) => intersection(stream, group.subject) ?? []))
      yield { group, subject };
  }
}

function hasMembersHere({ queue, subject }: Interest, groups: readonly Interest[]): boolean {
  return groups.some((each) => each.queue === queue && !each.isRemote && overlap(each.subject, subject));
}

function overlap(a: string, b: string): boolean {
  return intersection(a, b) !== null;
}

/** Returns the account's queue groups. Empty if no other region has one. */
function queueGroupsOf(core: Core, session: HubSession): Interest[] {
  if (!session.ready) return [];
  if (!core.outbounds.some(({ accounts }) => (accounts.get(session.account)?.queueRows ?? 0) > 0)) return [];
  return interestOf(core, session, "queue").take(COMPARED_GROUPS_MAX).toArray();
}

function* interestOf({ store }: Core, { account }: HubSession, sort: "plain" | "queue"): Generator<Interest> {
  using cursor = store.cursor(account);
  for (let left = SEARCHED_GROUPS_MAX; left > 0 && !cursor.isDone;) {
    const node = cursor.next();
    for (let group = store.nodeFirstGroup(node); group !== 0 && left-- > 0; group = store.nextGroup(group)) {
      const [queue, holder] = [store.groupQueue(group), store.groupClass(group)];
      const isRemote = holder === InterestKind.Gateway;
      if ((queue === 0) !== (sort === "plain") || (!isRemote && holder !== InterestKind.Hub)) continue;
      yield { queue, isRemote, subject: store.subjectText(node) };
    }
  }
}
