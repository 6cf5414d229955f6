// Problems of the cluster beside a sidecar: settings of its accounts with which regions do not behave as they
// would with nats-server's gateways.

import { bytesOf } from "../../lib/bytes.ts";
import { intersection } from "../../protocol/subject/match.ts";
import type { Core } from "../../server/core.ts";
import { InterestKind } from "../../sessions/common/kind.ts";
import type { ClusterImport } from "../../sessions/leaf/account-details.ts";
import type { HubSession } from "../../sessions/leaf/hub-session.ts";
import { forwardsAsSpoke } from "../../sidecar/cluster-account.ts";
import { overlapsInboxes } from "../../sidecar/wide-imports.ts";
import type { Found } from "./kinds.ts";
import { outageOf } from "./links.ts";

/** The search for a queue group reads this many groups of an account's interest, with or without a queue. */
const SEARCHED_GROUPS_MAX = 20_000;
/** It compares this many queue groups with each other. */
const COMPARED_GROUPS_MAX = 500;

export const CLUSTER_CHECKS = [
  importsNotRead,
  importsUnknown,
  accountSettings,
  equalNames,
  leafNodesNotPreferred,
];

function* importsNotRead({ leafs, gateways, inspector }: Core): Iterable<Found> {
  if (leafs === null || gateways === null || leafs.options.clusterHasNoImports) return;
  const isSidecar = leafs.remotes.all.some(({ options }) => !options.disabled && forwardsAsSpoke(options));
  if (!isSidecar || inspector.remote !== null) return;
  const reason = "no remote has inspect, so imported events arrive twice, and imported services run twice";
  yield { kind: "imports not read", reason };
}

function* importsUnknown(core: Core): Iterable<Found> {
  const { remote, isConnected, accounts } = core.inspector;
  if (remote === null) return;
  if (!isConnected) return yield { kind: "imports unknown", ...outageOf(core, remote) };
  for (const { name: account, error, session } of accounts) {
    if (error === null || session === null) continue;
    yield { kind: "imports unknown", account, reason: `its imports cannot be read: ${error}` };
  }
}

function* accountSettings({ inspector }: Core): Iterable<Found> {
  for (const { name: account, details, session } of inspector.accounts) {
    if (details === null || session === null) continue;
    const { repeatedMapping, trackedService } = details;
    const wide = session.rule.imports.find(({ subject }) => overlapsInboxes(subject));
    if (wide !== undefined) {
      const reason = `it imports the ${wide.type} "${wide.subject}", so its own messages there, such as responses, do not cross`;
      yield { kind: "import too wide", account, reason };
    }
    const covered = details.imports.find((each) => isCoveredStream(each, session));
    if (covered !== undefined) {
      const reason = `the stream "${covered.subject}" of account ${covered.exporter} does not cross, because the same subjects are imported from an account that does`;
      yield { kind: "imports overlap", account, about: covered.subject, reason };
    }
    if (repeatedMapping !== null) {
      const reason = `the destination of the mapping "${repeatedMapping}" is mapped again in the receiving region`;
      yield { kind: "mapping applied twice", account, about: repeatedMapping, reason };
    }
    if (trackedService !== null) {
      const reason = `the service "${trackedService}" gets no latency samples from responders in other regions`;
      yield { kind: "latency not tracked", account, about: trackedService, reason };
    }
  }
}

/** Its copies should cross, because its exporter does not. But they look like those of another import. */
function isCoveredStream({ type, exporter, subject }: ClusterImport, { rule }: HubSession): boolean {
  if (type !== "stream" || rule.exporters.has(exporter)) return false;
  const bytes = bytesOf(subject);
  return rule.streamList.overlaps(bytes, 0, bytes.length);
}

function* equalNames({ clashWatch }: Core): Iterable<Found> {
  for (const found of clashWatch.problems()) yield { kind: "equal JetStream names", ...found };
}

/** A nats-server prefers its own clients in a queue group, but treats all its leaf nodes alike. */
function* leafNodesNotPreferred(core: Core): Iterable<Found> {
  for (const session of core.failover.hubs.keys()) {
    if (!session.ready || !session.hasOtherLeafs || core.switchoverGroups.size > 0) continue;
    const about = groupInOtherRegion(core, session);
    if (about === null) continue;
    const reason = `members of the queue group "${about}" at leaf nodes of the cluster get no more messages than those in other regions`;
    yield { kind: "leaf nodes not preferred", account: session.options.account, about, reason };
  }
}

/** A queue group on overlapping subjects in the cluster and in a region; null if none is found. */
function groupInOtherRegion({ store, queues, outbounds }: Core, { account }: HubSession): string | null {
  if (!outbounds.some(({ accounts }) => (accounts.get(account)?.queueRows ?? 0) > 0)) return null;
  const found: { queue: number; holder: number; subject: string }[] = [];
  using cursor = store.cursor(account);
  for (let left = SEARCHED_GROUPS_MAX; left > 0 && !cursor.isDone; ) {
    const node = cursor.next();
    for (let group = store.nodeFirstGroup(node); group !== 0 && left-- > 0; group = store.nextGroup(group)) {
      const [queue, holder] = [store.groupQueue(group), store.groupClass(group)];
      if (queue === 0 || (holder !== InterestKind.Hub && holder !== InterestKind.Gateway)) continue;
      const subject = store.subjectText(node);
      const others = found.filter((other) => other.queue === queue && other.holder !== holder);
      if (others.some((other) => intersection(other.subject, subject) !== null)) return queues.text(queue);
      if (found.push({ queue, holder, subject }) >= COMPARED_GROUPS_MAX) return null;
    }
  }
  return null;
}
