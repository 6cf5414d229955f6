// Declares the `resolver` key, which says where account JWTs come from in operator mode. Source: nats-server
// 2.15, opts.go.

import { STORED_ACCOUNTS_MAX } from "../../access/jwt/limits.ts";
import type { ResolverOptions } from "../../router/auth/options.ts";
import type { Parsed } from "../schema/address.ts";
import type { Locations } from "../schema/diagnostic.ts";
import { count, duration, flag, text } from "../schema/kinds.ts";
import { block, choice, ignored, key, OTHER_KIND, scalar, type ValueOf } from "../schema/schema.ts";
import { httpsClientTls, UNSUPPORTED_HTTPS_CLIENT_TLS } from "./tls.ts";

/** A memory resolver uses `resolver_preload`. A URL resolver appends the account's public key to `url`. */
export type WrittenResolver = { readonly is: "memory" } | { readonly is: "url"; readonly url: string };

/** Values of `type` in a `resolver` block. */
type ResolverType = "memory" | "full" | "cache";

function resolverType() {
  const values = ["full", "cache", "memory"];
  const note = { wants: "full, cache or memory", example: "full", values };
  return scalar(["string"], note, (value): Parsed<ResolverType> => {
    const written = value.toLowerCase();
    if (written === "mem") return { value: "memory" };
    if (written === "memory" || written === "full" || written === "cache") return { value: written };
    return { problem: OTHER_KIND };
  });
}

const URL_CALL = /^url\(\s*(["']?)(.*)\1\s*\)$/i;

function resolver() {
  const note = { wants: "a resolver", example: "MEMORY" };
  return scalar(["string"], note, (value): Parsed<WrittenResolver> => {
    const written = value.trim();
    if (/^mem(ory)?$/i.test(written)) return { value: { is: "memory" } };
    const url = urlOf(URL_CALL.exec(written)?.[2]?.trim() ?? written);
    if (url !== null) return { value: { is: "url", url } };
    return {
      problem: "not a resolver; write MEMORY, URL(https://host/jwt/v1/accounts/) or {type: full, dir: ./jwt}",
    };
  });
}

/** Returns the resolver URL with a trailing slash; null if the text is not an HTTP URL. */
export function urlOf(written: string): string | null {
  if (!/^https?:\/\/[^\s/]/i.test(written) || !URL.canParse(written)) return null;
  return written.endsWith("/") ? written : `${written}/`;
}

const TLS_CHOICE = { what: "a choice of TLS versions, cipher suites and curves for a resolver" };

export const RESOLVER_TLS = block(httpsClientTls("resolver"), {
  ...UNSUPPORTED_HTTPS_CLIENT_TLS,
  pinned_certs: { what: "pinned_certs for a resolver" },
  timeout: ignored("requests to a resolver have a fixed time limit"),
  min_version: TLS_CHOICE,
  cipher_suites: TLS_CHOICE,
  allow_insecure_cipher_suites: TLS_CHOICE,
  curve_preferences: TLS_CHOICE,
});

const DAY_MILLIS = 86_400_000;

const DIRECTORY = block({
  type: key(
    resolverType(),
    "full stores all accounts, and cache stores those in use. memory is the same as resolver: MEMORY.",
    { restart: true },
  ),
  dir: key(
    text("a directory", "./jwt"),
    "Directory for the account JWTs, one file <public key>.jwt each. Created if missing.",
    { restart: true },
  ),
  allow_delete: key(
    flag(),
    "Applies the operator's deletions of accounts, also missed ones (default: false). Only for type full.",
    { restart: true },
  ),
  hard_delete: key(
    flag(),
    "Keeps no .jwt.deleted file for a deleted account, so its JWT can return (default: false).",
    { restart: true },
  ),
  interval: key(
    duration({ min: 1_000, max: DAY_MILLIS }),
    "Time between two synchronizations with other resolvers (default: 1m). Only for type full.",
    { restart: true },
  ),
  limit: key(
    count("accounts", { min: 0, max: STORED_ACCOUNTS_MAX }),
    "Maximum number of stored accounts (default: 1000 for type cache, otherwise no limit).",
    { restart: true },
  ),
  ttl: key(
    duration({ min: 1_000, max: 365 * DAY_MILLIS }),
    "Time after which a cache removes an account (default: no time limit).",
    { restart: true },
  ),
  timeout: key(
    duration({ min: 1, max: 60_000 }),
    "Time limit for other resolvers to return an account (default: 1900ms).",
    { restart: true },
  ),
});

export const RESOLVER = choice([resolver(), DIRECTORY], {
  wants: "MEMORY, URL(https://host/jwt/v1/accounts/), or a block with type and dir",
  example: "MEMORY",
});

type ResolverBlock = ValueOf<typeof DIRECTORY>;

/** TLS options for an HTTPS client. Relative paths start at the process's initial working directory. */
export interface CallerTlsConfiguration {
  readonly certFile: string | null;
  readonly keyFile: string | null;
  readonly caFile: string | null;
  readonly insecure: boolean;
}

/** Options of a resolver that stores accounts in files. */
export interface DirectoryConfiguration extends ResolverOptions {
  /** A relative path starts at the process's initial working directory. */
  readonly dir: string;
}

/** The defaults for `interval`, `timeout` and a cache's `limit`. Source: nats-server 2.15, opts.go. */
const INTERVAL_MILLIS = 60_000;

const LOOKUP_MILLIS = 1_900;

const CACHE_LIMIT = 1_000;

/** Returns a directory resolver's options, or null for a memory resolver. Returns undefined if the block is
 *  invalid, in which case an error has been recorded. */
export function directoryOf(
  block: ResolverBlock,
  locations: Locations,
): DirectoryConfiguration | null | undefined {
  const { type, dir } = block;
  if (type === undefined) {
    if (locations.isMissing(["resolver", "type"]))
      locations.onValue(["resolver"], "type is missing; write type: full");
    return undefined;
  }
  if (type === "memory") return null;
  const isCache = type === "cache";
  for (const key of isCache ? (["interval", "allow_delete", "hard_delete"] as const) : (["ttl"] as const)) {
    if (block[key] !== undefined && block[key] !== false) {
      locations.onKey(["resolver", key], `not supported by a resolver of type ${type}`);
    }
  }
  if (!isCache && block.hard_delete === true && block.allow_delete !== true) {
    locations.onKey(["resolver", "hard_delete"], "without effect: it requires allow_delete: true");
  }
  if (dir === undefined) {
    if (locations.isMissing(["resolver", "dir"]))
      locations.onValue(["resolver"], "dir is missing; write dir: ./jwt");
    return undefined;
  }
  return {
    type,
    dir,
    allowDelete: block.allow_delete ?? false,
    hardDelete: isCache || (block.hard_delete ?? false),
    limit: block.limit === undefined || block.limit === 0 ? (isCache ? CACHE_LIMIT : null) : block.limit,
    intervalMillis: block.interval ?? INTERVAL_MILLIS,
    ttlMillis: block.ttl ?? null,
    timeoutMillis: block.timeout ?? LOOKUP_MILLIS,
  };
}

export function tlsOf(
  tls: ValueOf<typeof RESOLVER_TLS> | undefined,
  url: string | null,
  locations: Locations,
): CallerTlsConfiguration | null {
  if (tls === undefined) return null;
  if (url === null || !/^https:/i.test(url)) {
    locations.onKey(["resolver_tls"], "without effect: the resolver has no https URL", "warning");
  }
  const { cert_file: certFile = null, key_file: keyFile = null, ca_file: caFile = null, insecure } = tls;
  return { certFile, keyFile, caFile, insecure };
}
