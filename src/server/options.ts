// Options of a core, taken from the configuration, and the interface through which it reaches its
// environment.

import type { GatewayOptions } from "../connection/gateway/options.ts";
import type { PasswordEnvironment } from "../connection/session/password-checks.ts";
import type { Millis } from "../lib/clock.ts";
import type { CredentialsStatus } from "../router/auth/credentials-problems.ts";
import type { AccountsOptions } from "../router/auth/options.ts";
import type { SharedClientOptions } from "../router/client/options.ts";
import type { LeafOptions } from "../router/leaf/options.ts";
import type { OperatorEnvironment } from "../router/operator/core.ts";
import type { PeerEnvironment } from "../router/peers/core.ts";
import type { RouteOptions } from "../router/route/options.ts";
import type { ImportOptions } from "../router/routing/imports/options.ts";
import type { TunnelingCore } from "../tunnel/base/core.ts";
import type { TunnelOptions } from "../tunnel/base/options.ts";

export interface CoreOptions {
  readonly accounts: AccountsOptions;
  /** The accounts' imports and subject mappings, if there are any. */
  readonly traffic?: readonly ImportOptions[];
  readonly client: SharedClientOptions & WriteDeadline;
  /** It is null if no gateway is configured. */
  readonly gateway: (GatewayOptions & WriteDeadline) | null;
  /** If a tunnel is configured, `gateway`, `leaf` and `route` are null. */
  readonly tunnel?: TunnelOptions | null;
  /** It is null if no leaf nodes are configured. */
  readonly leaf: (LeafOptions & WriteDeadline) | null;
  /** The status of the credentials files, for the list of problems. It is absent if no remote has
   *  credentials. */
  readonly credentialsFiles?: readonly CredentialsStatus[];
  /** It is absent unless several pairs of sidecars divide the accounts. */
  readonly pairs?: PairsOptions;
  /** It is absent or null if this server is alone in its cluster. */
  readonly route?: RouteOptions | null;
  /** Limits the work that one account's subscriptions can cause for matching one message; see
   *  src/access/budgets/match-budget.ts. */
  readonly matchCostMax: number;
  /** The maximum bytes of queued messages, for all links together. The default is BACKLOG_BYTES_MAX. */
  readonly backlogBytesMax?: number;
  /** The number of entries in the cache of receivers. It must be a power of two. */
  readonly cacheSlots: number;
  /** Whether to use the fast path for simple messages if the machine can run it. */
  readonly fastPath?: boolean;
  /** If false, the traffic between regions is not counted by subject. */
  readonly countsTraffic?: boolean;
  /** Bytes of memory for output buffers; see lib/limits.ts. */
  readonly arenaBytes?: number;
}

interface WriteDeadline {
  /** Maximum time a write may block before the connection is closed. */
  readonly writeDeadlineMillis: Millis;
}

/** The commands that can be sent to the process through the system account. */
export interface ServerCommands {
  /** Reads the configuration file again and applies all of it or nothing. Returns the error, or null. */
  reload(): Promise<string | null>;
  /** Begins lame duck mode. */
  lameDuck(): void;
}

/** What the core needs from its environment. */
export interface Environment extends PeerEnvironment, PasswordEnvironment, OperatorEnvironment {
  /** Flushes connections with at least `leastBytes` pending bytes in the middle of a turn. If it is absent,
   *  they are flushed at the end of the turn. */
  flushLarge?(leastBytes: number): void;
  /** This function and the next three are only for a tunnel; see TunnelingCore. */
  setAccepting?(port: number | "listen", isAccepting: boolean): void;
  setLoopbackListener?: TunnelingCore["environment"]["setLoopbackListener"];
  onServerInfo?: TunnelingCore["environment"]["onServerInfo"];
  busyMillis?(): number;
  /** It is absent if the process cannot be controlled by messages. */
  readonly control?: ServerCommands;
}

/** What a sidecar knows about the other pairs of its region. */
export interface PairsOptions {
  /** The letter of our own pair, and that of each listed account's pair. */
  readonly own: string;
  readonly byAccount: ReadonlyMap<string, string>;
  /** A digest of the division, which all regions must share except those in `undividedRegions`. */
  readonly digest: string;
  readonly undividedRegions: readonly string[];
  /** The accounts of all pairs, including ours, by their names in the cluster. */
  readonly dividedAccounts: ReadonlyMap<string, { readonly account: string; readonly pair: string }>;
}
