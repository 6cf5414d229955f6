// Problems that only a tunnel has, or that a tunnel detects differently from other servers.

import type { Millis } from "../../lib/clock.ts";
import { timeText } from "../../lib/go-time.ts";
import type { TunnelCore } from "../../server/tunnel-core.ts";
import { outageAt, type RemoteOutage, recentRefusal } from "../../tunnel/outages.ts";
import type { Found } from "./kinds.ts";
import { outageFields } from "./links.ts";
import { noProgress } from "./throughput.ts";

export const TUNNEL_CHECKS = [destinationsDown, unlisted, systemAccount, fullLinks, deniedJobs];

/** A connection of this age must have seen the name of the system account, either in an interest line or in
 *  one of the nats-servers' periodic messages in that account. */
const SYSTEM_ACCOUNT_MILLIS: Millis = 35_000;

/** How long a problem is shown after a rule has denied a message for a queue group. */
const RECENT_MILLIS: Millis = 60_000;

/**
 * Finds regions, or our own cluster, that cannot be reached. If a login is refused while other connections to
 * the same destination work, the problem is only "server down".
 */
function* destinationsDown(core: TunnelCore): Iterable<Found> {
  const { tunnel } = core;
  const stalled = new Set(Array.from(noProgress(core), ({ about }) => about));
  for (const destination of [tunnel.cluster, ...tunnel.regions.values()]) {
    const { name, side } = destination;
    const [outage, refusal] = [outageAt(destination), recentRefusal(destination)];
    const found = (kind: Found["kind"], peer: string, cause: RemoteOutage): Found => {
      return { kind, ...outageFields(core, peer, cause), about: name };
    };
    if (outage === null) {
      if (refusal !== null) yield found("server down", `a server of ${name}`, refusal);
    } else if (side === "cluster") yield found("cluster down", `the nats-servers of ${name}`, outage);
    else if (!stalled.has(name)) yield found("region down", name, outage);
  }
}

function* unlisted({ tunnel, world }: TunnelCore): Iterable<Found> {
  for (const { name: about, detail, since } of tunnel.directory.unlisted.all) {
    const effect = detail === "refused" ? "its connections are refused" : "this cluster does not learn of it";
    const reason = `region "${about}" has no entry in gateway.gateways, so ${effect}`;
    yield { kind: "region without entry", about, reason, since: timeText(world.clock, since) };
  }
}

/**
 * Finds a misspelled system account. Without this check, the mistake would show only when the link is full.
 */
function* systemAccount(core: TunnelCore): Iterable<Found> {
  const { connections, options } = core.tunnel;
  // Beside its nats-server, a tunnel reads the name from nats.conf.
  if (options.hop !== null) return;
  const ready = [...connections].filter((connection) => connection.ready);
  const id = core.accounts.idOf(options.systemAccount);
  if (ready.some(({ relay }) => relay!.accounts.all.has(id))) return;
  if (!ready.some(({ accepted }) => core.now() - accepted.startedAt >= SYSTEM_ACCOUNT_MILLIS)) return;
  const about = options.systemAccount;
  const reason = `the nats-servers have no account "${about}", so rules and lanes apply to their system account`;
  yield { kind: "system account unknown", about, reason };
}

function* fullLinks({ regions, world }: TunnelCore): Iterable<Found> {
  for (const { gateway: about, account, flow, since } of regions.fullLinks.all.values()) {
    const reason = `it sends more than the link to ${about} takes, mostly ${flow}`;
    yield { kind: "account fills link", account, about, reason, since: timeText(world.clock, since) };
  }
}

/**
 * Finds denied messages for queue groups. A tunnel withholds interest in a denied subject, but passes on a
 * wildcard subscription that also covers allowed subjects. So a nats-server may still choose the remote group
 * for a message that the tunnel then denies.
 */
function deniedJobs(core: TunnelCore): Iterable<Found> {
  const since = core.now() - RECENT_MILLIS;
  const found = new Map<string, Found>();
  for (const { relay, region: about, direction } of core.tunnel.connections) {
    for (const state of relay?.accounts.all.values() ?? []) {
      if (state.deniedJobAt <= since) continue;
      const account = core.accounts.text(state.account);
      const which = `messages ${direction === "outbound" ? "to" : "from"} ${about}`;
      const reason = `in the last minute, a rule has denied ${which} for a queue group, and no other member has got them`;
      found.set(`${account} ${about}`, { kind: "jobs denied", account, about, reason });
    }
  }
  return found.values();
}
