// Reads the claims of an account JWT: its imports, exports, limits, signing keys and revocations.
// Source: client-and-auth.md §4.

import type { ClaimHead } from "./claim-head.ts";
import type { ClaimReader } from "./claim-reader.ts";
import { quoted } from "./refusal.ts";
import { limitOf, readPermissions, readRights, type UserRights } from "./rights.ts";

export type ImportClaim = ReturnType<typeof readImport>;
export type ExportClaim = ReturnType<typeof readExport>;

/** A scoped signing key. Its users get the rights in `template`, and their own JWTs must set no rights. */
export interface Scope {
  readonly key: string;
  readonly role: string;
  readonly template: UserRights;
  /** A text that changes whenever anything in the scope changes. */
  readonly mark: string;
}

export type WeightedMapping = ReturnType<typeof readMapping>;
export type AccountClaims = ReturnType<typeof readAccount>;

export function readAccount(head: ClaimHead, reader: ClaimReader) {
  const nats = reader.object("nats");
  // `rest` reads the fields that only version 2 has, so it is empty for a version 1 JWT.
  const rest = head.version === 1 ? reader.absent() : nats;
  const authorization = rest.object("authorization");
  const trace = rest.objectOrNull("trace");
  return {
    kind: "account",
    ...head,
    imports: nats.objects("imports").map(readImport),
    exports: nats.objects("exports").map(readExport),
    limits: readLimits(nats.object("limits"), head.version),
    /** Maps each signing key to its scope, or to null if it has none. */
    signingKeys: readSigningKeys(nats, head.version),
    /** Whether only signing keys may sign users and activation tokens, and not the account's main key. */
    strictSigningKeyUsage: rest.flag("strict_signing_key_usage"),
    /** Maps a public user key, or "*" for all users, to a time in seconds since 1970. JWTs issued at or
     *  before that time are revoked. */
    revocations: nats.integers("revocations"),
    defaultPermissions: readPermissions(rest.object("default_permissions")),
    mappings: readMappings(rest),
    /** Auth callout settings. Callout is not supported, so if `users` is not empty, all other users are
     *  rejected. */
    authorization: {
      users: authorization.texts("auth_users"),
      accounts: authorization.texts("allowed_accounts"),
      curveKey: authorization.text("xkey"),
    },
    trace: trace === null ? null : { destination: trace.text("dest"), sampling: trace.integer("sampling") },
    clusterTraffic: rest.text("cluster_traffic"),
    description: rest.text("description"),
    infoUrl: rest.text("info_url"),
  } as const;
}

function readImport(reader: ClaimReader) {
  return {
    name: reader.text("name"),
    /** The exporting account. */
    account: reader.text("account"),
    /** The kind of import. It is null only in invalid claims. */
    kind: reader.word("type", ["stream", "service"]),
    /** The subject in the exporting account. For a service import that sets the older field `to`, it is the
     *  subject in the importing account instead. */
    subject: reader.text("subject"),
    /** The subject in the importing account, where $1 stands for the first wildcard of `subject`. It is "" if
     *  the subject is not renamed. */
    localSubject: reader.text("local_subject"),
    /** The older way to rename an import, which `localSubject` replaces. For a stream, it is a prefix for the
     *  subjects in the importing account. For a service, it is the subject in the exporting account. It is ""
     *  if absent. */
    to: reader.text("to"),
    /** A JWT that activates a private export, or "". */
    token: reader.text("token"),
    share: reader.flag("share"),
    allowTrace: reader.flag("allow_trace"),
  } as const;
}

function readExport(reader: ClaimReader) {
  const latency = reader.objectOrNull("service_latency");
  const position = reader.integer("account_token_position");
  if (position < 0) reader.addFault("an account token position is negative");
  return {
    name: reader.text("name"),
    /** The kind of export. It is null only in invalid claims. */
    kind: reader.word("type", ["stream", "service"]),
    subject: reader.text("subject"),
    /** Whether the export is private, so that an importer needs an activation token. */
    tokenRequired: reader.flag("token_req"),
    revocations: reader.integers("revocations"),
    /** How many responses a service sends; "" means Singleton. */
    responseType: reader.text("response_type"),
    responseThresholdNanos: reader.integer("response_threshold"),
    /** `sampling` is a percentage, or 0 if message headers decide. */
    latency: latency === null ? null : { sampling: sampling(latency), results: latency.text("results") },
    /** The position of the subject token that names the importing account, or 0 if there is none. */
    accountTokenPosition: position,
    advertise: reader.flag("advertise"),
    allowTrace: reader.flag("allow_trace"),
    description: reader.text("description"),
    infoUrl: reader.text("info_url"),
  } as const;
}

function sampling(latency: ClaimReader): number {
  const value = latency.raw("sampling");
  return typeof value === "string" && value.toLowerCase() === "headers" ? 0 : latency.integer("sampling");
}

/** Reads an account's limits. -1 means unlimited. */
function readLimits(reader: ClaimReader, version: 1 | 2) {
  const tiers = version === 1 ? [] : reader.entries("tiered_limits");
  return {
    subs: limitOf(reader.integer("subs")),
    data: reader.integer("data"),
    payload: limitOf(reader.integer("payload")),
    imports: reader.integer("imports"),
    exports: reader.integer("exports"),
    connections: limitOf(reader.integer("conn")),
    leafs: limitOf(reader.integer("leaf")),
    wildcardExports: reader.flag("wildcards"),
    bearerForbidden: reader.flag("disallow_bearer"),
    // Tiered limits replace the global ones.
    jetStream: readJetStream(version === 1 || tiers.length > 0 ? reader.absent() : reader),
    tiers: new Map(tiers.map(([tier, value]) => [tier, readJetStream(reader.inner(value, "tiered_limits"))])),
  } as const;
}

function readJetStream(reader: ClaimReader) {
  return {
    memoryStorage: reader.integer("mem_storage"),
    diskStorage: reader.integer("disk_storage"),
    streams: reader.integer("streams"),
    consumers: reader.integer("consumer"),
    ackPendingMax: reader.integer("max_ack_pending"),
    memoryStreamBytesMax: reader.integer("mem_max_stream_bytes"),
    diskStreamBytesMax: reader.integer("disk_max_stream_bytes"),
    streamBytesRequired: reader.flag("max_bytes_required"),
  } as const;
}

/** Each entry is either a key, or an object with a key and the rights of its users. */
function readSigningKeys(nats: ClaimReader, version: 1 | 2): ReadonlyMap<string, Scope | null> {
  const keys = new Map<string, Scope | null>();
  for (const item of version === 1 ? nats.texts("signing_keys") : nats.list("signing_keys")) {
    const scope = typeof item === "string" ? null : readScope(nats.inner(item, "signing_keys"));
    const key = scope?.key ?? String(item);
    // Otherwise the order of the entries would decide whether the scope applies.
    const isAmbiguous = keys.has(key) && (keys.get(key) === null) !== (scope === null);
    if (isAmbiguous) nats.addFault(`duplicate signing key ${quoted(key)}`);
    keys.set(key, scope);
  }
  return keys;
}

function readScope(reader: ClaimReader): Scope {
  if (reader.text("kind") !== "user_scope") reader.addFault("unknown signing key scope");
  const template = readRights(reader.object("template"), -1);
  const scope = { key: reader.text("key"), role: reader.text("role"), template };
  return { ...scope, mark: JSON.stringify([scope, reader.text("description")]) };
}

const WEIGHT_MAX = 255;

function readMappings(nats: ClaimReader): ReadonlyMap<string, readonly WeightedMapping[]> {
  return new Map(
    nats.entries("mappings").map(([source, value]) => {
      if (!Array.isArray(value)) nats.addFault("a mapping is not a list");
      const items: readonly unknown[] = Array.isArray(value) ? value : [];
      return [source, items.map((item) => readMapping(nats.inner(item, "mappings")))];
    }),
  );
}

/** Reads one destination of a mapping. Its weight defaults to 100 percent. */
function readMapping(reader: ClaimReader) {
  const weight = reader.integer("weight");
  if (weight < 0 || weight > WEIGHT_MAX) reader.addFault("a weight is not between 0 and 255");
  return {
    subject: reader.text("subject"),
    /** The weight in percent. */
    weight: weight === 0 ? 100 : weight,
    /** The cluster in which the mapping applies, or "" for all clusters. */
    cluster: reader.text("cluster"),
  } as const;
}
