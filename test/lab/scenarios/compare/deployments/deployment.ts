// What differs between the deployments of a comparison, and the settings that their servers have in common.
//
// nats-server picks the remote server of a connection at random. So that a fault hits both systems alike, the
// clients and streams of a region are at its first server, which is dialed only if it is the only one.

import type { JsonObject, Member } from "../../../member.ts";
import { monitor } from "../../../monitoring/endpoints.ts";
import { inbound } from "../../../monitoring/gatewayz.ts";
import { loopback, type Ports } from "../../../ports.ts";
import { accountsOf } from "../../../topology/description.ts";
import type { World } from "../../../topology/world.ts";
import { until } from "../../../wait.ts";
import type { Site } from "../../../wan/wan.ts";
import { type ComparisonPlan, type PlannedFault, TENANTS } from "../plan.ts";

/** The limit for one step of the setup, or for a recovery that the next step depends on. */
export const STEP_MILLIS = 60_000;

/** The servers of one system. Creating a deployment starts nothing. */
export interface Deployment {
  readonly world: World;
  /** The servers of each JetStream that has a meta leader. The first server is to be that leader. */
  readonly metaGroups: readonly (readonly Member[])[];
  /** The servers that accept clients. */
  servers(region: string): Member[];
  /** The servers, and the tunnels, sidecars or hubs beside them. */
  processes(region: string): Member[];
  /** The JetStream domain of a region; undefined if all regions share one JetStream. */
  domainOf(region: string): string | undefined;
  start(): Promise<void>;
  /** Waits until all regions are connected in the planned way, and throws if they are not. */
  linked(): Promise<void>;
  /** Called on the control, to repeat those random choices of the other system that matter for faults. */
  connectLike?(other: this): Promise<void>;
  /** The processes that a fault hits. Call it only while all regions are connected. */
  targetsOf(fault: PlannedFault): Promise<Member[]>;
}

export interface Setting {
  readonly plan: ComparisonPlan;
  /** By region. Two regions can share a site. */
  readonly sites: Readonly<Record<string, Site>>;
  /** The command that runs Isthmus; null in the control. */
  readonly isthmus: readonly string[] | null;
}

/** Top-level keys for every nats-server, and for a box. */
export function timersOf({ hasShortPings }: ComparisonPlan): JsonObject {
  return {
    lame_duck_grace_period: "1s",
    lame_duck_duration: "30s",
    ...(hasShortPings ? { ping_interval: "1s", ping_max: 2 } : {}),
  };
}

/** Top-level keys for Isthmus. */
export function backlogLimitOf({ maxBacklog }: ComparisonPlan): JsonObject {
  return maxBacklog === null ? {} : { max_backlog: maxBacklog };
}

/** The system account and the tenants. `more` is added to each tenant. */
export function accountKeys(more: JsonObject = { jetstream: true }): JsonObject {
  const tenants = Object.entries(accountsOf(TENANTS)).map(([name, keys]) => [
    name,
    { ...(keys as JsonObject), ...more },
  ]);
  return { accounts: { ...accountsOf(["SYS"]), ...Object.fromEntries(tenants) }, system_account: "SYS" };
}

/** The cluster block of one of a region's servers, which have these ports. */
export function clusterBlock(name: string, all: readonly Ports[], own: Ports): JsonObject {
  if (all.length === 1) return { name };
  const routes = all.map(({ route }) => `nats-route://${loopback(route)}`);
  return { name, listen: loopback(own.route), routes };
}

/** The entries of `leafnodes.remotes` with which a server dials a hub, one for each tenant. */
export function remotesTo(address: string, more: JsonObject): JsonObject[] {
  return TENANTS.map((account) => ({
    account,
    urls: [`nats-leaf://${account}-user:${account}-pass@${address}`],
    ...more,
  }));
}

/** The one of `acceptors` at which the gateway connection of `dialer`, in the region `from`, ends. Only the
 *  inbound side can tell, because a tunnel fails over without the dialing server's knowledge. */
export function gatewayEnd(dialer: Member, from: string, acceptors: readonly Member[]): Promise<Member> {
  const find = async (): Promise<Member | undefined> => {
    const { server_id: id } = await monitor<{ server_id: string }>(dialer, "varz");
    const ends: { server: Member; start: number }[] = [];
    for (const server of acceptors)
      for (const { name, start } of await inbound(server, from))
        if (name === id) ends.push({ server, start: Date.parse(start) });
    // A server may not have noticed yet that an earlier connection is dead.
    return ends.sort((a, b) => b.start - a.start)[0]?.server;
  };
  return until(
    `${dialer.name} is connected to one of ${acceptors.map(({ name }) => name)}`,
    find,
    STEP_MILLIS,
  );
}

/** Like `Promise.all`, but rejects only after all have settled, so that nothing starts during the cleanup. */
export async function settleAll<T>(promises: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(promises);
  return Promise.all(promises);
}
