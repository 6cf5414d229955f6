// A login attempt with a user JWT, and the resulting login.

import type { Permission } from "../permissions/permission.ts";
import type { AllowedResponses } from "../permissions/response-permissions.ts";
import type { AccountClaims, Scope } from "./account-claims.ts";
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
  /** The nonce, and the client's signature of it. The signature is "" if the client sent none. */
  readonly nonce: string;
  readonly signature: string;
  readonly connectionType: ConnectionType;
  readonly sourceIp: string;
  readonly nowSeconds: number;
}

export interface UserLogin {
  readonly userKey: string;
  readonly name: string;
  /** If `publish` or `subscribe` is null, that operation is unrestricted. */
  readonly publish: Permission | null;
  readonly subscribe: Permission | null;
  /** The allow_responses setting, or null if only the publish permission applies to responses. */
  readonly allowResponses: AllowedResponses | null;
  /** When the connection must be closed, in seconds since 1970, or 0 for never. */
  readonly expiresAt: number;
  /** The user's own limits, where -1 means unlimited. connectionLimits() combines them with the account's. */
  readonly limits: { readonly subs: number; readonly payload: number; readonly data: number };
  readonly tags: readonly string[];
  /** The public key that signed the JWT: the account's main key, or one of its signing keys. */
  readonly issuer: string;
  readonly issuedAt: number;
  readonly bearer: boolean;
  /** Whether the permissions are the account's defaults, and so change with them. */
  readonly usesDefaults: boolean;
  /** The signing key's scope at login, which is used to detect changes; see scopeMark(). */
  readonly scope: string;
}

/** Returns the scope of one of the account's keys, or null if it has none. The main key never has one, even
 *  if it is listed among the signing keys. */
export function scopeOf({ subject, signingKeys }: AccountClaims, key: string): Scope | null {
  return key === subject ? null : (signingKeys.get(key) ?? null);
}

/** Returns a text that changes whenever the scope of this key changes. */
export function scopeMark(account: AccountClaims, key: string): string {
  return scopeOf(account, key)?.mark ?? "";
}

/** Returns one connection's limits, each the smaller of the user's and the account's. -1 means unlimited. */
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
  return withCalloutDenied(permissions ?? { publish: null, subscribe: null, allowResponses: null }, account);
}

const CALLOUT_SUBJECT = "$SYS.REQ.USER.AUTH";

/** The users of an auth callout service may log in, but only servers may send requests to that service.
 *  Source: nats-server 2.15.4, denyAuthCalloutSubjects. */
export function withCalloutDenied(
  permissions: EffectivePermissions,
  { authorization }: AccountClaims,
): EffectivePermissions {
  if (authorization.users.length === 0) return permissions;
  const { allow, deny } = permissions.publish ?? { allow: null, deny: [] };
  return { ...permissions, publish: { allow, deny: [...deny, CALLOUT_SUBJECT] } };
}
