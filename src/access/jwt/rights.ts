// Reads a user's *rights* from a JWT: the permissions, limits and login restrictions. They appear in user
// claims and in the templates of scoped signing keys, and an account may set default permissions.
// Source: client-and-auth.md §4.

import type { Permission } from "../permissions/permission.ts";
import type { AllowedResponses } from "../permissions/response-permissions.ts";
import type { ClaimReader } from "./claim-reader.ts";

/** Permissions as written in a JWT. An empty permission has no effect. */
export type PermissionClaims = ReturnType<typeof readPermissions>;

/** Times of day as "HH:MM:SS". */
export type TimeOfDayRange = UserRights["times"][number];
export type UserRights = ReturnType<typeof readRights>;

/** The permissions that apply to a connection. If `publish` or `subscribe` is null, that operation is
 *  unrestricted. */
export interface EffectivePermissions {
  readonly publish: Permission | null;
  readonly subscribe: Permission | null;
  readonly allowResponses: AllowedResponses | null;
}

/** `absent` is the value of missing numbers: 0 in a version 2 JWT, -1 in a template and in version 1. */
export function readRights(reader: ClaimReader, absent: 0 | -1) {
  return {
    permissions: readPermissions(reader),
    /** The CIDR blocks from which the user may connect. An empty list allows any address. */
    sources: readSources(reader),
    /** The times of day at which the user may be connected. An empty list allows any time. */
    times: reader.objects("times").map((time) => ({ start: time.text("start"), end: time.text("end") })),
    /** The IANA name of the time zone for `times`, or "" for the server's zone. */
    timeZone: reader.text("times_location"),
    /** For these three limits, -1 means unlimited. */
    subs: reader.integer("subs", absent),
    data: reader.integer("data", absent),
    payload: reader.integer("payload", absent),
    bearer: reader.flag("bearer_token"),
    proxyRequired: reader.flag("proxy_required"),
    /** The allowed connection types. An empty list allows all types. */
    connectionTypes: reader.texts("allowed_connection_types"),
  } as const;
}

export function readPermissions(reader: ClaimReader) {
  const responses = reader.objectOrNull("resp");
  return {
    publish: readPermission(reader.object("pub")),
    subscribe: readPermission(reader.object("sub")),
    /** The allow_responses setting, or null if only the publish permission applies to responses. */
    responses:
      responses === null ? null : { max: responses.integer("max"), ttlNanos: responses.integer("ttl") },
  } as const;
}

function readPermission(reader: ClaimReader): Permission {
  return { allow: reader.textsOrNull("allow"), deny: reader.texts("deny") };
}

/** Reads the field `src`, which is either a list or a comma-separated string. */
function readSources(reader: ClaimReader): readonly string[] {
  const value = reader.raw("src");
  if (typeof value !== "string") return reader.texts("src");
  const blocks = value.toLowerCase().split(",");
  return [...new Set(blocks.map((block) => block.trim()).filter((block) => block !== ""))];
}

const isEmpty = ({ allow, deny }: Permission): boolean => (allow ?? []).length + deny.length === 0;

/** Reports whether a user's claims set any right, which the users of a scoped signing key must not. As in
 *  nats-server, an empty list counts as set. `reader` is the source of `rights`. */
export function setsRights(rights: UserRights, reader: ClaimReader): boolean {
  const { permissions, timeZone, subs, data, payload, bearer, proxyRequired } = rights;
  if (subs !== 0 || data !== 0 || payload !== 0 || bearer || proxyRequired) return true;
  if (timeZone !== "" || permissions.responses !== null) return true;
  const hasAny = (of: ClaimReader, ...lists: string[]): boolean => lists.some((name) => of.raw(name) != null);
  return (
    hasAny(reader, "src", "times", "allowed_connection_types") ||
    hasAny(reader.object("pub"), "allow", "deny") ||
    hasAny(reader.object("sub"), "allow", "deny")
  );
}

/** Reads a limit as nats-server applies it: only -1 means unlimited, and nothing fits a lower one. */
export function limitOf(written: number): number {
  return written < -1 ? 0 : written;
}

const RESPONSES_DEFAULT = 1;
const RESPONSE_MILLIS_DEFAULT = 120_000;
const NANOS_PER_MILLI = 1_000_000;

/** Returns null if the claims set no permissions, so that defaults apply. Source: client-and-auth.md §2. */
export function effectivePermissions(claims: PermissionClaims): EffectivePermissions | null {
  const { responses } = claims;
  const subscribe = isEmpty(claims.subscribe) ? null : withoutEmptyAllow(claims.subscribe);
  const publish = isEmpty(claims.publish) ? null : claims.publish;
  if (responses === null) {
    return publish === null && subscribe === null ? null : { publish, subscribe, allowResponses: null };
  }
  return {
    publish: publishWithResponses(publish),
    subscribe,
    allowResponses: allowedResponses(responses.max, responses.ttlNanos / NANOS_PER_MILLI),
  };
}

/** Returns the publish permission of a user with allow_responses. Besides responses, such a user may publish
 *  only to subjects in the allow list, and to none if there is no allow list. Source: nats-server 2.15,
 *  auth.go, validateResponsePermissions. */
export function publishWithResponses(publish: Permission | null): Permission {
  return { allow: publish?.allow ?? [], deny: publish?.deny ?? [] };
}

/** Replaces 0 by nats-server's defaults: one response within two minutes. */
export function allowedResponses(max: number, expiresMillis: number): AllowedResponses {
  return {
    max: orDefault(max, RESPONSES_DEFAULT),
    expiresMillis: orDefault(expiresMillis, RESPONSE_MILLIS_DEFAULT),
  };
}

/** Removes an empty allow list. Use it only for subscribe permissions, because in a publish permission an
 *  empty allow list allows nothing. */
function withoutEmptyAllow(permission: Permission): Permission {
  return permission.allow?.length === 0 ? { ...permission, allow: null } : permission;
}

function orDefault(value: number, instead: number): number {
  if (value === 0) return instead;
  return value < 0 ? -1 : Math.ceil(value);
}
