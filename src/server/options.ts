// Options of a core, taken from the configuration, and the interface through which it reaches the outside
// world.

import type { Clock, Millis } from "../lib/clock.ts";
import type { Log } from "../lib/log.ts";
import type { Random } from "../lib/random.ts";
import type { ImportOptions } from "../routing/imports/options.ts";
import type { ClientOptions } from "../sessions/client/options.ts";
import type { GatewayOptions } from "../sessions/gateway/options.ts";
import type { DialRequest } from "../sessions/gateway/remotes.ts";
import type { LeafOptions } from "../sessions/leaf/options.ts";
import type { LeafDialRequest } from "../sessions/leaf/remotes.ts";
import type { RouteOptions } from "../sessions/route/options.ts";
import type { RouteRemote } from "../sessions/route/remotes.ts";
import type { AccountsOptions } from "./auth/configured-users.ts";
import type { CredentialsStatus } from "./auth/credentials-problems.ts";
import type { PasswordMatches } from "./auth/password-checks.ts";
import type { AccountDisk } from "./operator/resolver.ts";

export interface CoreOptions {
  readonly accounts: AccountsOptions;
  /** Imports and subject mappings of accounts; absent: there are none. */
  readonly traffic?: readonly ImportOptions[];
  readonly client: Omit<ClientOptions, "authRequired" | "asksSignatures" | "webSocket" | "connectUrls"> &
    WriteDeadline & { readonly maxConnections: number };
  /** null: no gateway is configured. */
  readonly gateway: (GatewayOptions & WriteDeadline) | null;
  /** null: no leaf nodes are configured. */
  readonly leaf: (LeafOptions & WriteDeadline) | null;
  /** For the list of problems; absent: no remote has credentials. */
  readonly credentialsFiles?: readonly CredentialsStatus[];
  /** Absent or null: this server is alone in its cluster. */
  readonly route?: RouteOptions | null;
  /** Number of cache entries; a power of two. */
  readonly cacheSlots: number;
  /** Uses the fast path for simple messages if the machine can run it. */
  readonly fastPath?: boolean;
  /** Bytes of memory for output buffers; see lib/limits.ts. */
  readonly arenaBytes?: number;
}

interface WriteDeadline {
  /** Maximum time a write may block before the connection is closed. */
  readonly writeDeadlineMillis: Millis;
}

/** Process control through messages in the system account. */
export interface ServerCommands {
  /** Reads the configuration file again and applies all of it or nothing. Returns the error, or null. */
  reload(): Promise<string | null>;
  /** Begins lame duck mode. */
  lameDuck(): void;
}

/** What the core needs from its environment. */
export interface Environment {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  dial(request: DialRequest): void;
  dialLeaf(request: LeafDialRequest): void;
  dialRoute(remote: RouteRemote): void;
  readonly passwordMatches: PasswordMatches;
  /** How many passwords are checked in parallel, on other threads; absent: one. */
  readonly passwordThreads?: number;
  /** Flushes connections with at least `leastBytes` pending bytes in the middle of a turn. Absent: they are
   *  flushed at the end of the turn. */
  flushLarge?(leastBytes: number): void;
  /** Makes one more call of `Core.tick` after this time. Absent: it is called at each deadline. */
  wakeIn?(millis: Millis): void;
  /** Fetches the JWT of an account and passes it to `Operator.fetched`. Absent: accounts are known from the
   *  start. */
  fetchAccount?(key: string): void;
  /** Absent: the process cannot be controlled by messages. */
  readonly control?: ServerCommands;
  /** The directory of account JWTs, if the resolver has one. */
  readonly accountDisk?: AccountDisk;
}
