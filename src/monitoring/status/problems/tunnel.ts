// Finds the problems that only a tunnel has, or that a tunnel detects differently from a router.

import { configuredRules } from "../../../access/border/rules.ts";
import { optionsOf } from "../../../connection/gateway/options.ts";
import type { Millis } from "../../../lib/clock.ts";
import { timeText } from "../../../lib/go-time.ts";
import { printable, printableName } from "../../../lib/printable.ts";
import { flag } from "../../../protocol/documents.ts";
import type { TunnelCore } from "../../../server/tunnel-core.ts";
import { outageAt, recentRefusal, socketsTo } from "../../../tunnel/dialing/outages.ts";
import { namesText } from "../../api/format.ts";
import { assessmentsOf } from "../delivery/delivery.ts";
import { freezeFault } from "../delivery/delivery-faults.ts";
import { faultOfCluster } from "../delivery/outage-faults.ts";
import { outageText } from "../remote-state.ts";
import type { Found } from "./kinds.ts";
import { refusedServers } from "./links.ts";
import { namesInOtherCase } from "./mismatches.ts";

export const TUNNEL_CHECKS = [
  deliveryFaults,
  missingRegions,
  serversDown,
  refusedServers,
  unlisted,
  systemAccount,
  untestedServers,
  atCapacity,
  congestedLinks,
  deniedQueueMessages,
  otherRules,
  otherAccounts,
  accountNamesDiffer,
  withoutFailover,
];

/** We expect to see the system account's name on a connection within this time, either in an interest line or
 *  in one of the nats-servers' periodic messages in that account. */
const SYSTEM_ACCOUNT_MILLIS: Millis = 35_000;

/** How long a problem is shown after an event, such as a freeze or a denied queue message. */
const RECENT_MILLIS: Millis = 60_000;

/** Lists each delivery fault once, even if it affects several connections. */
function deliveryFaults(core: TunnelCore): Iterable<Found> {
  const { tunnel, environment } = core;
  const { freeze } = tunnel.load;
  const faults = [
    faultOfCluster(tunnel),
    ...assessmentsOf(core).map(({ fault }) => fault),
    freeze !== null && core.now() - freeze.endedAt < RECENT_MILLIS ? freezeFault(freeze) : null,
  ];
  const found = new Map<string, Found>();
  for (const { state: _, since, ...fault } of faults.filter((each) => each !== null)) {
    const begin = since === undefined ? {} : { since: timeText(environment.clock, since) };
    found.getOrInsert(`${fault.kind} ${fault.about}`, { ...fault, ...begin });
  }
  return found.values();
}

/** Finds regions that were discovered by gossip and have disappeared. A nats-server forgets such a region
 *  within seconds of losing it, which ends the "region down" problem but not the outage. */
function* missingRegions({ tunnel: { directory } }: TunnelCore): Iterable<Found> {
  for (const about of directory.expected) {
    const reason = `${about} was known from gossip, but the nats-server has no gateway to it now`;
    if (!directory.all.has(about)) yield { kind: "region missing", about, reason };
  }
}

/** Finds dials that fail while other connections show that the region, or our own cluster, works. */
function* serversDown({ tunnel, environment }: TunnelCore): Iterable<Found> {
  const { cluster } = tunnel;
  if (faultOfCluster(tunnel) !== null) return;
  for (const destination of [cluster, ...tunnel.regions.values()]) {
    const isCluster = destination === cluster;
    if (!isCluster && socketsTo(destination).length === 0) continue;
    const outage = isCluster && cluster.outage.attempts > 1 ? outageAt(cluster) : recentRefusal(destination);
    if (outage === null) continue;
    const { name: about } = destination;
    const since = timeText(environment.clock, outage.since!);
    const reason = outageText(`a server of ${about}`, outage);
    const hop = isCluster ? "local server" : "remote server";
    yield { kind: "server down", about, hop, reason, code: outage.reason, since };
  }
}

function* unlisted({ tunnel, environment }: TunnelCore): Iterable<Found> {
  for (const { name: about, detail, since } of tunnel.directory.unlisted.all) {
    const effect = detail === "refused" ? "its connections are refused" : "this cluster does not learn of it";
    const reason = `region "${about}" has no entry in gateway.gateways, so ${effect}`;
    yield { kind: "region without entry", about, reason, since: timeText(environment.clock, since) };
  }
}

function* otherRules({ tunnel: { localRegion } }: TunnelCore): Iterable<Found> {
  if (localRegion.withOtherRules.length === 0) return;
  const reason = `the rules of this tunnel are not enforced at ${namesText(localRegion.withOtherRules)}`;
  yield { kind: "settings differ", about: "rules", reason };
}

/** Finds servers of the cluster with different accounts. A gateway connection ends at one server, which drops
 *  the messages of any account that it lacks. */
function* otherAccounts({ tunnel: { localRegion } }: TunnelCore): Iterable<Found> {
  if (localRegion.withOtherAccounts.length === 0) return;
  const others = namesText(localRegion.withOtherAccounts);
  const reason = `nats.conf lists different accounts than on ${others}, so some messages from other regions are dropped`;
  yield { kind: "accounts differ", hop: "local server", about: localRegion.name, reason };
}

/** Compares the accounts in nats.conf with those for which each region has sent its interest. */
function* accountNamesDiffer({ tunnel, accounts }: TunnelCore): Iterable<Found> {
  const own = new Set(tunnel.options.accountNames);
  for (const about of own.size === 0 ? [] : tunnel.regions.keys()) {
    const all = [...tunnel.connectionsOf(about, "outbound")].flatMap(({ relay }) => [...relay.accounts.all]);
    const named = new Set(
      all.flatMap(([id, state]) => (id !== 0 && state.hasSnapshot ? accounts.text(id) : [])),
    );
    const shared = configuredRules(tunnel.options.rules, about)?.accounts;
    const lacked = [...own.difference(named)].filter((name) => shared?.has(name) ?? true);
    yield* namesInOtherCase(lacked, [...named.difference(own)], about);
  }
}

/** Finds outbound connections that could not fail over if their remote server failed. Connections for which
 *  resumption is turned off in the configuration are skipped. */
function withoutFailover({ tunnel }: TunnelCore): Iterable<Found> {
  const found = new Map<string, Found>();
  for (const about of tunnel.regions.keys()) {
    for (const { relay, dialed } of tunnel.connectionsOf(about, "outbound")) {
      const { gap } = relay.interest;
      if (gap === null || dialed.resumableOptions.resumeMillisMax === 0) continue;
      const kind = flag(dialed.greeting, "gateway_iom") ? "no failover" : "old remote server";
      const reason = `a connection to ${about} cannot fail over to another server, because ${gap}`;
      found.set(`${kind} ${about}`, { kind, about, reason });
    }
  }
  return found.values();
}

/**
 * Finds a misspelled system account. Without this check, the mistake would show only when the link is
 * congested.
 */
function* systemAccount(core: TunnelCore): Iterable<Found> {
  const { connections, options } = core.tunnel;
  // A tunnel on the same host as its nats-server reads the name from nats.conf.
  if (options.hop !== null) return;
  const ready = [...connections].filter((connection) => connection.ready);
  const id = core.accounts.idOf(options.systemAccount);
  if (ready.some(({ relay }) => relay.accounts.all.has(id))) return;
  if (!ready.some(({ accepted }) => core.now() - accepted.startedAt >= SYSTEM_ACCOUNT_MILLIS)) return;
  const about = options.systemAccount;
  const reason = `the nats-servers have no account "${about}", so rules and traffic classes apply to their system account`;
  yield { kind: "system account unknown", about, reason };
}

function* untestedServers({ tunnel }: TunnelCore): Iterable<Found> {
  const versions = new Set<string>();
  for (const { ready, direction, region, accepted, dialed } of tunnel.connections) {
    if (!ready || direction === "inbound" || dialed.egress.queue!.isFair) continue;
    if (optionsOf(tunnel.options.links, region).isFair === undefined)
      versions.add(printableName(accepted.version));
  }
  for (const about of versions) {
    const effect = "so its messages share one queue on a congested link, without traffic classes or weights";
    yield {
      kind: "untested nats-server",
      about,
      reason: `nats-server ${about} has not been tested with this version of Isthmus, ${effect}`,
    };
  }
}

function* atCapacity({ tunnel }: TunnelCore): Iterable<Found> {
  if (!tunnel.load.isAtCapacity) return;
  const reason = "this tunnel is the bottleneck: it is working or waiting for a core nearly all the time";
  yield { kind: "tunnel at capacity", hop: "local tunnel", reason };
}

function* congestedLinks({ regions, environment }: TunnelCore): Iterable<Found> {
  for (const { gateway: about, account, flow, subject, since } of regions.congestedLinks.all.values()) {
    const reason = `it sends more than the link to ${about} can carry, mostly ${flow}${isolationText(account, subject)}`;
    yield {
      kind: "link congested",
      hop: "WAN",
      account,
      about,
      reason,
      since: timeText(environment.clock, since),
    };
  }
}

/** A traffic class of its own gives the subject a separate flow, so the account's other messages no longer
 *  wait behind it. */
function isolationText(account: string, subject: string | null): string {
  if (subject === null) return "";
  const [accounts, subjects] = [account, subject].map((name) => printable(JSON.stringify([name])));
  const trafficClass = `{name: bulk, accounts: ${accounts}, subjects: ${subjects}}`;
  return `; to isolate the busiest subject, add ${trafficClass} to gateway.link.traffic_classes`;
}

/**
 * Finds denied messages for queue groups. A tunnel withholds interest in a denied subject, but passes on a
 * wildcard subscription that also covers allowed subjects. So a nats-server may still choose the remote group
 * for a message that the tunnel then denies.
 */
function deniedQueueMessages(core: TunnelCore): Iterable<Found> {
  const since = core.now() - RECENT_MILLIS;
  const found = new Map<string, Found>();
  for (const { relay, region: about, direction } of core.tunnel.connections) {
    for (const state of relay?.accounts.all.values() ?? []) {
      if (state.queueMessageDeniedAt <= since) continue;
      const account = core.accounts.text(state.account);
      const which = `messages ${direction === "outbound" ? "to" : "from"} ${about}`;
      const reason = `in the last minute, a rule denied ${which} for a queue group, and no other member received them`;
      found.set(`${account} ${about}`, { kind: "queue messages denied", account, about, reason });
    }
  }
  return found.values();
}
