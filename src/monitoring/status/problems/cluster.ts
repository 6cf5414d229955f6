// Finds problems in a sidecar's cluster: account and JetStream settings that work differently across sidecars
// than across nats-server's gateways.

import { bytesOf } from "../../../lib/bytes.ts";
import { printableName } from "../../../lib/printable.ts";
import { regionOf } from "../../../lib/region-name.ts";
import { COLUMNS } from "../../../router/inter-server/receivers.ts";
import type { HubSession } from "../../../router/leaf/hub-session.ts";
import type { ClusterImport } from "../../../router/leaf/import-rule.ts";
import { forwardsAsSpoke } from "../../../router/sidecar/cluster-account.ts";
import { trafficBlockedBy } from "../../../router/sidecar/inspector/wide-imports.ts";
import type { Core } from "../../../server/router-core.ts";
import { subscribes } from "./jetstream.ts";
import type { Found } from "./kinds.ts";
import { outageOf } from "./links.ts";

export const CLUSTER_CHECKS = [
  importsNotRead,
  importsUnknown,
  exposedImports,
  accountSettings,
  equalNames,
  equalDomains,
];

function* importsNotRead({ leafs, gateways, inspector }: Core): Iterable<Found> {
  if (leafs === null || gateways === null || leafs.options.clusterHasNoImports) return;
  const isSidecar = leafs.remotes.all.some(({ options }) => !options.disabled && forwardsAsSpoke(options));
  if (!isSidecar || inspector.remote !== null) return;
  const reason =
    "no remote has inspect: true, so imported events arrive twice, and imported services run twice";
  yield { kind: "imports not read", reason };
}

function* importsUnknown(core: Core): Iterable<Found> {
  const { remote, isConnected, accounts } = core.inspector;
  if (remote === null) return;
  if (!isConnected) return yield { kind: "imports unknown", ...outageOf(core, remote) };
  for (const each of accounts) {
    const { name: account, error, session } = each;
    if (error === null || session === null) continue;
    const isCutOff = core.inspector.isCutOff(each);
    const why = isCutOff ? `"${session.peer.serverName}" does not respond over the routes` : error;
    const code = isCutOff ? { code: "Cluster Partitioned" } : {};
    yield { kind: "imports unknown", account, ...code, reason: `its imports cannot be read: ${why}` };
  }
}

function* exposedImports({ inspector }: Core): Iterable<Found> {
  for (const { name: account, exposure } of inspector.accounts) {
    if (exposure === "unchecked") {
      const reason = "it has too many imports to compare them with the rules, so some may be exposed";
      yield { kind: "import bypasses rules", account, reason };
    } else if (exposure !== null) {
      const { entry, region, exposed } = exposure;
      const [about, subject, source] = [entry.exporter, entry.subject, exposed].map(printableName);
      const reason =
        `${printableName(region)} can reach "${source}" of account ${about} through the ${entry.type} ` +
        `import "${subject}" in ${account}, although the rules for ${about} block all or part of it`;
      yield { kind: "import bypasses rules", account, about: about!, reason };
    }
  }
}

function* accountSettings({ inspector }: Core): Iterable<Found> {
  for (const { name: account, details, session } of inspector.accounts) {
    if (details === null || session === null) continue;
    const { repeatedMapping, trackedService, systemImport, hasJetStream } = details;
    const wide = session.rule.imports.find((each) => trafficBlockedBy(each, hasJetStream) !== null);
    if (wide !== undefined) {
      const reason = `it imports the ${wide.type} "${wide.subject}", so its own ${trafficBlockedBy(wide, hasJetStream)} on these subjects do not cross`;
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

/** Whether the sidecar wrongly blocks the messages of this stream import. They should cross in the importing
 *  account, because the exporting account does not cross regions. They are blocked if their subject overlaps
 *  with another import's, whose messages the sidecar must block and recognizes only by subject. */
function isCoveredStream({ type, exporter, subject }: ClusterImport, { rule }: HubSession): boolean {
  if (type !== "stream" || rule.exporters.has(exporter)) return false;
  const bytes = bytesOf(subject);
  return rule.streamList.overlaps(bytes, 0, bytes.length);
}

function* equalNames({ clashWatch }: Core): Iterable<Found> {
  for (const { isDropping, ...found } of clashWatch.problems())
    yield { kind: isDropping ? "deliveries dropped" : "equal JetStream names", ...found };
}

const API_INFO = bytesOf("INFO");

/** Finds regions with the same JetStream domain as our cluster. A cluster with a domain has interest in
 *  `$JS.<domain>.API.INFO`. Interest is never advertised back to the region that it came from. So if another
 *  region advertises that subject for our domain, that region uses the same domain itself. */
function* equalDomains(core: Core): Iterable<Found> {
  const regions = new Map<string, string>();
  for (const { account, peer } of core.failover.hubs.keys()) {
    if (peer.ownApi.length === 0) continue;
    const buf = Buffer.concat([peer.ownApi, API_INFO]);
    if (core.store.count(account, buf, 0, buf.length, 0, COLUMNS.region) === 0) continue;
    for (const { gateway } of core.outbounds.filter((session) => subscribes(core, session, account, buf)))
      regions.set(regionOf(gateway), buf.toString().split(".")[1]!);
  }
  for (const [about, domain] of regions) {
    const reason = `${about} has the JetStream domain "${domain}" too, so neither region reaches the streams of the other`;
    yield { kind: "equal JetStream domains", about, reason };
  }
}
