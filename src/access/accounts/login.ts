// The result of a login: account, permissions and limits, and the JWT's identity in operator mode.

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

/** A successful login. `publish` and `subscribe` null: everything is allowed. */
export interface Login {
  readonly account: number;
  readonly user: string;
  readonly publish: Permission | null;
  readonly subscribe: Permission | null;
  /** Permission to publish responses; absent or null: none. */
  readonly responses?: AllowedResponses | null;
  /** Limits of this connection; absent: only the general limits apply. */
  readonly limits?: ConnectionLimits;
  /** The account has reached its maximum number of connections of this kind. */
  readonly isFull?: boolean;
  /** Absent: the user is defined in the configuration. */
  readonly identity?: Identity;
  /** The public key whose signature was verified; absent: none was required. */
  readonly signedBy?: string;
}

/** The identity of a user who logged in with a JWT. */
export interface Identity {
  readonly user: UserLogin;
  /** The JWT as received. */
  readonly jwt: string;
}

/** Limits of one connection: subscriptions, and bytes per message; -1: no limit. */
export interface ConnectionLimits {
  readonly subs: number;
  readonly payload: number;
}

/** Limits of an account: connections, leaf nodes, and the limits of each connection; -1: no limit. */
export interface AccountBounds extends ConnectionLimits {
  readonly connections: number;
  readonly leafs: number;
}

export const NO_BOUNDS: AccountBounds = { connections: -1, leafs: -1, subs: -1, payload: -1 };

/** Null: rejected. "waits": the account is being fetched; the caller is notified when to try again. */
export type LoginAnswer = Login | null | "waits";

/** Returns the time at which the login expires, in milliseconds since 1970; Infinity: never. */
export function expiryOf(identity: Identity | null): number {
  const seconds = identity?.user.expiresAt ?? 0;
  return seconds === 0 ? Number.POSITIVE_INFINITY : seconds * MILLIS;
}

/** Returns the time at which the login expires, on the scale of `clock.now()`; Infinity: never. Do not store
 *  the result, because the wall clock may be adjusted. */
export function endOf(identity: Identity | null, clock: Clock): Millis {
  const expiry = expiryOf(identity);
  // Each tick calls this for every client, so avoid reading the clocks for logins that never expire.
  return expiry === Number.POSITIVE_INFINITY ? expiry : timeOfDate(clock, expiry);
}

/** The error sent to a client whose account has no connections left. */
export const ACCOUNT_FULL = "maximum account active connections exceeded";
