// The options that say who may log in: either configured accounts and users, or JWTs that an operator has
// signed.

import { type AccountBounds, NO_BOUNDS } from "../../access/accounts/login.ts";
import type { TrustOptions } from "../../access/jwt/trust.ts";
import type { ConnectionType } from "../../access/jwt/user-login.ts";
import type { Permission } from "../../access/permissions/permission.ts";
import type { AllowedResponses } from "../../access/permissions/response-permissions.ts";
import type { Millis } from "../../lib/clock.ts";

export interface UserOptions {
  /** The user name, or null for a user with an nkey. */
  readonly user: string | null;
  /** The password, or null if this user logs in only by nkey or certificate. */
  readonly password: string | null;
  /** Public key of a user that has no name. */
  readonly nkey?: string | null;
  readonly account: string;
  /** The connection types that this user may use. If the list is absent or empty, all are allowed. */
  readonly connectionTypes?: readonly ConnectionType[];
  /** If this is absent, the user may publish and subscribe to every subject. */
  readonly permissions?: {
    readonly publish: Permission;
    readonly subscribe: Permission;
    readonly responses?: AllowedResponses;
  } | null;
}

export interface AccountsOptions {
  /** All accounts, including the global and the system account. */
  readonly names: readonly string[];
  readonly systemAccount: string;
  readonly users: readonly UserOptions[];
  /** Whether the only user is `authorization.user`, which is not in a list of users. */
  readonly hasSingleUser?: boolean;
  /** Limits of configured accounts, for those that have any. */
  readonly bounds?: ReadonlyMap<string, AccountBounds>;
  /** The JetStream domain for requests that name none, for the accounts in `default_js_domain`. */
  readonly defaultDomains?: ReadonlyMap<string, string>;
  /** The token that logs in to the global account; null without one. */
  readonly token: string | null;
  /** The user that is assigned to clients without credentials. If it is null, they are refused, unless no
   *  login is required or `admitsGuests` is set. */
  readonly noAuthUser: string | null;
  /** Like `noAuthUser`, for WebSocket clients; if absent, `noAuthUser` applies to them too. */
  readonly webSocketNoAuthUser?: string | null;
  /** Whether clients and leaf nodes without credentials may log in to the global account, even though users
   *  are configured. */
  readonly admitsGuests?: boolean;
  /** Whether a client's certificate determines its user. The default is false. */
  readonly mapsCertificates?: boolean;
  /** Like `mapsCertificates`, for WebSocket clients. */
  readonly webSocketMapsCertificates?: boolean;
  /** This is set in operator mode, where JWTs decide who may log in and there are no configured users. */
  readonly operator?: OperatorOptions | null;
}

export interface OperatorOptions {
  readonly trust: TrustOptions;
  /** JWTs of accounts that are known from the start. */
  readonly preload: readonly string[];
  /** The user JWT for connections that present none. If it is not set, such connections are refused. */
  readonly sentinel?: string | null;
  /** The options of the directory that holds account JWTs. Without it, JWTs are kept only in memory. */
  readonly directory?: ResolverOptions | null;
}

/** Options of a directory with account JWTs. */
export interface ResolverOptions {
  /** A `full` resolver has every account. A `cache` has the accounts that were used here, and looks up the
   *  others. */
  readonly type: "full" | "cache";
  /** Whether a request signed by an operator may delete accounts. */
  readonly allowDelete: boolean;
  /** Whether a deletion leaves no tombstone, so that the deleted JWT can be stored again. */
  readonly hardDelete: boolean;
  /** The maximum number of accounts, or null to keep as many as fit. */
  readonly limit: number | null;
  /** Time between two synchronizations with other resolvers. */
  readonly intervalMillis: Millis;
  /** How long the cache keeps an account, or null to keep it as long as there is room. */
  readonly ttlMillis: Millis | null;
  /** Maximum time to wait for other resolvers to answer a lookup. */
  readonly timeoutMillis: Millis;
}

export function boundsOf({ bounds }: AccountsOptions, account: string): AccountBounds {
  return bounds?.get(account) ?? NO_BOUNDS;
}
