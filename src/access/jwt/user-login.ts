// A login attempt with a user JWT, and the resulting login.

import type { Permission } from "../permissions/permission.ts";
import type { AllowedResponses } from "../permissions/response-permissions.ts";
import type { AccountClaims } from "./account-claims.ts";
import { type EffectivePermissions, effectivePermissions } from "./rights.ts";

/** Types of client connections. Source: nats-server 2.15, convertAllowedConnectionTypes. */
export const CONNECTION_TYPES = [
  "STANDARD",
  "WEBSOCKET",
  "LEAFNODE",
  "LEAFNODE_WS",
  "MQTT",
  "MQTT_WS",
  "IN_PROCESS",
] as const;

export type ConnectionType = (typeof CONNECTION_TYPES)[number];

export interface LoginAttempt {
  /** The nonce and its signature by the client; "" if there is no signature. */
  readonly nonce: string;
  readonly signature: string;
  readonly connectionType: ConnectionType;
  readonly sourceIp: string;
  readonly nowSeconds: number;
}

export interface UserLogin {
  readonly userKey: string;
  readonly name: string;
  /** Null: everything is allowed. */
  readonly publish: Permission | null;
  readonly subscribe: Permission | null;
  /** allow_responses; null if only the publish permission applies to responses. */
  readonly allowResponses: AllowedResponses | null;
  /** Time at which the connection ends, in seconds since 1970; 0: never. */
  readonly expiresAt: number;
  /** The user's own limits; -1: no limit. connectionLimits combines them with those of the account. */
  readonly limits: { readonly subs: number; readonly payload: number; readonly data: number };
  readonly tags: readonly string[];
  /** The public key that signed the JWT: the account's main key, or one of its signing keys. */
  readonly issuer: string;
  readonly issuedAt: number;
  readonly bearer: boolean;
  /** The permissions are the defaults of the account, and change with them. */
  readonly usesDefaults: boolean;
  /** The scope of the signing key at login, to detect changes. */
  readonly scope: string;
}

/** Returns a text that changes whenever the scope of this key changes. */
export function scopeMark(account: AccountClaims, key: string): string {
  return JSON.stringify(account.signingKeys.get(key) ?? null);
}

/** Returns the limits of one connection: the smaller of the user's and the account's; -1: no limit. */
export function connectionLimits(
  { limits }: Pick<UserLogin, "limits">,
  account: AccountClaims,
): { readonly subs: number; readonly payload: number } {
  return {
    subs: smaller(limits.subs, account.limits.subs),
    payload: smaller(limits.payload, account.limits.payload),
  };
}

const smaller = (a: number, b: number): number => (a < 0 ? b : b < 0 ? a : Math.min(a, b));

/** Returns the permissions of users whose JWT sets none. */
export function defaultPermissions(account: AccountClaims): EffectivePermissions {
  const permissions = effectivePermissions(account.defaultPermissions);
  return permissions ?? { publish: null, subscribe: null, allowResponses: null };
}
