// Problems of the cluster beside a sidecar: settings of its accounts with which regions do not behave as they
// would with nats-server's gateways.

import { bytesOf } from "../../lib/bytes.ts";
import type { Core } from "../../server/core.ts";
import type { ClusterImport } from "../../sessions/leaf/account-details.ts";
import type { HubSession } from "../../sessions/leaf/hub-session.ts";
import { forwardsAsSpoke } from "../../sidecar/cluster-account.ts";
import { trafficKeptBy } from "../../sidecar/wide-imports.ts";
import type { Found } from "./kinds.ts";
import { outageOf } from "./links.ts";

export const CLUSTER_CHECKS = [importsNotRead, importsUnknown, accountSettings, equalNames];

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
    const { repeatedMapping, trackedService, systemImport, hasJetStream } = details;
    const wide = session.rule.imports.find((each) => trafficKeptBy(each, hasJetStream) !== null);
    if (wide !== undefined) {
      const reason = `it imports the ${wide.type} "${wide.subject}", so its own ${trafficKeptBy(wide, hasJetStream)} on these subjects do not cross`;
      yield { kind: "import too wide", account, reason };
    }
    if (systemImport !== null) {
      const reason = `its import "${systemImport}" from the system account covers only this region, because subjects below $SYS. do not cross`;
      yield { kind: "system import local", account, about: systemImport, reason };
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
