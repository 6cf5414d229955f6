// The types that describe a login: the credentials that a client presents, and the account, permissions and
// limits that it is given.

import { type Clock, type Millis, timeOfDate } from "../../lib/clock.ts";
import type { UserLogin } from "../jwt/user-login.ts";
import type { Permission } from "../permissions/permission.ts";
import type { AllowedResponses } from "../permissions/response-permissions.ts";

const MILLIS = 1_000;

/** Credentials in a CONNECT. */
export interface Credentials {
  readonly user: string;
  readonly pass: string;
  readonly token: string;
  readonly nkey: string;
  readonly jwt: string;
  readonly sig: string;
}

/** A successful login. If `publish` or `subscribe` is null, that operation is unrestricted. */
export interface Login {
  readonly account: number;
  readonly user: string;
  readonly publish: Permission | null;
  readonly subscribe: Permission | null;
  /** The permission to publish responses, if the user has allow_responses. */
  readonly responses?: AllowedResponses | null;
  /** This connection's own limits. If they are absent, only the general limits apply. */
  readonly limits?: ConnectionLimits;
  /** Whether the account has reached its maximum number of connections of this kind. */
  readonly isFull?: boolean;
  /** The user's JWT and what it grants. It is absent for a user who is defined in the configuration. */
  readonly identity?: Identity;
  /** The public key whose signature was verified. It is absent if no signature was required. */
  readonly signedBy?: string;
}

export const SUBSCRIPTIONS_FULL = "maximum subscriptions exceeded";

/** Reports whether the login allows no subscription, in which case nats-server closes the connection at once.
 *  This keeps out the user of a signing key that has lost its scope, whose JWT has no permissions and no
 *  limits. Source: nats-server 2.15.4, applyAccountLimits. */
export function allowsNoSubscription({ limits }: Login): boolean {
  return limits?.subs === 0;
}

/** The identity of a user who logged in with a JWT. */
export interface Identity {
  readonly user: UserLogin;
  /** The JWT as received. */
  readonly jwt: string;
}

/** One connection's limits on subscriptions and on bytes per message. -1 means unlimited. */
export interface ConnectionLimits {
  readonly subs: number;
  readonly payload: number;
}

/** An account's limits on client and leaf node connections, and the limits of each connection. -1 means
 *  unlimited. */
export interface AccountBounds extends ConnectionLimits {
  readonly connections: number;
  readonly leafs: number;
}

export const NO_BOUNDS: AccountBounds = { connections: -1, leafs: -1, subs: -1, payload: -1 };

/** The result of a login attempt, which is null if it was rejected. "waits" means that the account is being
 *  fetched, and that the caller will be notified when to try again. */
export type LoginResult = Login | null | "waits";

/** Returns the time at which the login expires, in milliseconds since 1970, or Infinity if it never does. */
export function expiryOf(identity: Identity | null): number {
  const seconds = identity?.user.expiresAt ?? 0;
  return seconds === 0 ? Number.POSITIVE_INFINITY : seconds * MILLIS;
}

/** Like expiryOf(), but on the scale of `clock.now()`. Do not store the result, because the wall clock may be
 *  adjusted. */
export function endOf(identity: Identity | null, clock: Clock): Millis {
  const expiry = expiryOf(identity);
  // Each tick calls this for every client, so avoid reading the clocks for logins that never expire.
  return expiry === Number.POSITIVE_INFINITY ? expiry : timeOfDate(clock, expiry);
}

/** The error sent to a client whose account has no connections left. */
export const ACCOUNT_FULL = "maximum account active connections exceeded";
