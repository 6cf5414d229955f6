// Measures and compares a server's *reach*: the regions and accounts to which it is connected. Of two
// servers, the one that is missing fewer of them is the *better* one.

import { type Millis, NEVER } from "../../../lib/clock.ts";
import { regionOf } from "../../../lib/region-name.ts";
import { UNREACHABLE_MILLIS } from "../../../wan/options.ts";
import type { GatewayOutbound } from "../../gateway/outbound.ts";
import type { LeafRemote } from "../../leaf/hub-session.ts";
import type { Cluster } from "./cluster.ts";
import type { FailoverCore } from "./core.ts";
import type { Hub } from "./hub.ts";
import { RETURN_MILLIS } from "./times.ts";

/** A newly added account counts as missing on the active server only after this time. Otherwise a standby
 *  that got the account first, or whose login was accepted first, would cause a failover. */
const NEW_ACCOUNT_MILLIS: Millis = 30_000;

export interface Reach {
  /** The server's configured regions. `reaches` lists those that are connected in both directions, and
   *  `missing` those that are not. */
  readonly reaches: readonly string[];
  readonly missing: readonly string[];
  /** The server's configured connections to the cluster: how many work, and how many do not. */
  readonly accountsUp: number;
  readonly accountsDown: number;
}

/** Returns a positive number if `one` lacks more regions and accounts than `other`, and a negative number if
 *  it lacks fewer. */
export function compareReach(one: Reach, other: Reach): number {
  return shortfall(one, other) - shortfall(other, one);
}

/** Counts what `one` is missing and `other` has. Only regions and accounts that both have configured count,
 *  because a reload reaches one server before the other. */
function shortfall(one: Reach, other: Reach): number {
  return regionsBehind(one, other).length + accountsBehind(one, other);
}

/** How many more of their common accounts `other` has connected than `one`. */
export function accountsBehind(one: Reach, other: Reach): number {
  return Math.max(0, Math.min(other.accountsUp - one.accountsUp, one.accountsDown - other.accountsDown));
}

/** The regions that `one` is missing and `other` reaches. */
export function regionsBehind(one: Reach, other: Reach): readonly string[] {
  return other.reaches.filter((region) => one.missing.includes(region));
}

/** Returns the reach as it would be if `count` of the accounts that are down were up. */
export function withAccountsUp(reach: Reach, count: number): Reach {
  return {
    ...reach,
    accountsUp: reach.accountsUp + count,
    accountsDown: Math.max(0, reach.accountsDown - count),
  };
}

/** Measures this server's reach. */
export class OwnReach {
  /** On a standby: the regions that the active server is missing. */
  #suspect: readonly string[] = [];
  /** The regions that this server was missing within RETURN_MILLIS, and when. */
  readonly #missedAt = new Map<string, Millis>();

  constructor(
    private readonly core: FailoverCore,
    private readonly cluster: Cluster,
  ) {}

  measure(isForwarding: boolean): Reach {
    const accountsUp = this.cluster.respondingCount;
    const isComplete = accountsUp === this.core.hubRemotes()?.ofAccounts.length;
    const accountsDown = isComplete ? 0 : Math.max(0, this.#remotes(isForwarding).length - accountsUp);
    const { reaches, missing } = this.#regions();
    return { reaches, missing, accountsUp, accountsDown };
  }

  /** The names of the accounts that measure() counts as down, except for those of `excused`. */
  downAccounts(isForwarding: boolean, excused: readonly Hub[] = []): string[] {
    const connected = new Set([...this.cluster.responding, ...excused].map(({ session }) => session.entry));
    const down = this.#remotes(isForwarding).filter((remote) => !connected.has(remote));
    return down.map(({ options }) => options.account);
  }

  /** Measures which regions and accounts this server reaches. On a standby, `suspect` lists the regions that
   *  the active server has lost. We PING those regions, because a standby's idle links look healthy long
   *  after a failure. */
  review(isForwarding: boolean, suspect: readonly string[], now: Millis): Reach {
    for (const [region, at] of this.#missedAt) if (now - at >= RETURN_MILLIS) this.#missedAt.delete(region);
    const isNew = (region: string): boolean => suspect.includes(region) && !this.#suspect.includes(region);
    for (const one of this.core.outbounds()) if (isNew(regionOf(one.gateway))) one.sync();
    this.#suspect = suspect;
    const reach = this.measure(isForwarding);
    for (const region of reach.missing) this.#missedAt.set(region, now);
    return reach;
  }

  /** Sorts the configured regions into reached and missing. If the active server has lost a region, a
   *  standby's connection to it does not count at once. The region stays in neither list until it has
   *  answered our PING and has been connected for RETURN_MILLIS. */
  #regions(): Pick<Reach, "reaches" | "missing"> {
    const { core } = this;
    const since = core.now() - UNREACHABLE_MILLIS;
    const accepted = [...core.inbounds()].filter(
      ({ ready, disconnectedAt }) => ready && disconnectedAt > since,
    );
    const isConnected = (one: GatewayOutbound): boolean =>
      one.confirmed && !one.isUnreachable && accepted.some(({ gateway }) => gateway === one.gateway);
    const connected = core.outbounds().filter(isConnected);
    const reached = this.#reachedBy(connected);
    const answered =
      this.#suspect.length === 0 ? [] : this.#reachedBy(connected.filter((one) => one.isSynced));
    const isConfirmed = (name: string): boolean =>
      !this.#suspect.includes(name) || (answered.includes(name) && !this.#missedAt.has(name));
    const regions = new Set(core.configuredGateways().map(regionOf));
    regions.delete(regionOf(core.name));
    return {
      reaches: [...regions].filter((name) => reached.includes(name) && isConfirmed(name)),
      missing: [...regions].filter((name) => !reached.includes(name)),
    };
  }

  /** Returns the regions that these connections reach. Either all of a region's gateways must be connected,
   *  or at least one that wants messages. A connection to the region's standby alone is not enough. */
  #reachedBy(connected: readonly GatewayOutbound[]): readonly string[] {
    const down = this.core.dialedGateways().filter((name) => connected.every((one) => one.gateway !== name));
    const incomplete = new Set(down.map(regionOf));
    return connected
      .filter((one) => !incomplete.has(regionOf(one.gateway)) || this.core.wantsMessages(one))
      .map(({ gateway }) => regionOf(gateway));
  }

  /** The remotes that should be connected to the cluster. */
  #remotes(isForwarding: boolean): LeafRemote[] {
    const newSince = isForwarding ? this.core.now() - NEW_ACCOUNT_MILLIS : NEVER;
    const all = this.core.hubRemotes()?.ofAccounts ?? [];
    const remotes = all.filter(({ everConnected, addedAt }) => everConnected || addedAt < newSince);
    return remotes.filter(({ options, state }) => !options.hub && state !== "disabled");
  }
}
