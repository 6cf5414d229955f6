// Declares and checks the keys for operator mode, in which JWTs signed by a trusted operator define the
// accounts and users. Source: nats-server 2.15, validateTrustedOperators.

import { type OperatorClaims, readClaims } from "../../access/jwt/claims.ts";
import { isSigned } from "../../access/jwt/jwt.ts";
import { isPublicKey } from "../../access/jwt/nkey.ts";
import { isRefusal } from "../../access/jwt/refusal.ts";
import {
  accountSignersOf,
  operatorOf,
  operatorOfKey,
  Trust,
  type TrustOptions,
} from "../../access/jwt/trust.ts";
import type { Parsed } from "../schema/address.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { text } from "../schema/kinds.ts";
import { CHECKS_AGAIN, choice, key, list, scalar, table, type ValuesOf } from "../schema/schema.ts";
import type { FileText } from "../schema/written.ts";
import type { OtherBlocks } from "./other-blocks.ts";
import {
  type CallerTlsConfiguration,
  type DirectoryConfiguration,
  directoryOf,
  RESOLVER,
  RESOLVER_TLS,
  tlsOf,
  urlOf,
  type WrittenResolver,
} from "./resolver.ts";
import { isCredentialsFolder, isOperatorMode, SYSTEM_ACCOUNT } from "./users.ts";

function publicOperatorKey() {
  const note = { wants: "the public key of an operator", example: `O${"A".repeat(7)}...` };
  return scalar(["string"], note, (value): Parsed<string> => {
    if (isPublicKey(value, "operator")) return { value };
    return { problem: "not the public key of an operator: 56 letters and digits that begin with O" };
  });
}

function publicAccountKey() {
  const note = { wants: "the public key of an account", example: `A${"A".repeat(7)}...` };
  return scalar(["string"], note, (value): Parsed<string> => {
    if (isPublicKey(value, "account")) return { value };
    return { problem: "not the public key of an account: 56 letters and digits that begin with A" };
  });
}

const JWT_FILE = { wants: "a file with the JWT of an operator", example: "operator.jwt" };

const OPERATOR = choice(
  [
    text(JWT_FILE.wants, JWT_FILE.example),
    list(text(JWT_FILE.wants, JWT_FILE.example), "a list of such files", "[operator.jwt]"),
  ],
  JWT_FILE,
);

const TRUSTED = choice(
  [publicOperatorKey(), list(publicOperatorKey(), "a list of public keys of operators", "[OAAA...]")],
  { wants: "the public key of an operator, or a list of them", example: "[OAAA...]" },
);

const PRELOAD = table(text("the JWT of an account", '"eyJ..."'), {
  wants: "a block with the JWT of each account under its public key",
  example: '{AAAA...: "eyJ..."}',
});

export const OPERATOR_KEYS = {
  operator: key(OPERATOR, "Operator JWT, or a file that contains it. Use a list for several operators.", {
    restart: true,
    aliases: ["operators", "root", "roots", "root_operator", "root_operators"],
  }),
  trusted_keys: key(TRUSTED, "Public keys of trusted operators, instead of operator.", {
    restart: true,
    aliases: ["trusted"],
  }),
  default_sentinel: key(
    text("the JWT of a user", '"eyJ..."'),
    "Bearer JWT for clients that connect without a JWT. Without it, such clients are rejected.",
  ),
  resolver: key(
    RESOLVER,
    "Source of account JWTs: MEMORY (resolver_preload), URL(https://...) or a directory.",
    { restart: true, aliases: ["account_resolver", "accounts_resolver"] },
  ),
  resolver_tls: key(
    RESOLVER_TLS,
    "TLS settings for the URL resolver (default: the system's CA certificates).",
    { restart: true },
  ),
  resolver_preload: key(
    PRELOAD,
    "Account JWTs by public key. If resolver.dir also has an account, the newer JWT is used.",
    CHECKS_AGAIN,
  ),
  resolver_pinned_accounts: key(
    list(publicAccountKey(), "a list of public keys of accounts", "[AAAA...]"),
    "Accounts that may be used, in addition to the system account (default: all).",
    { restart: true },
  ),
};

type Settings = ValuesOf<typeof OPERATOR_KEYS> & OtherBlocks;

export interface OperatorConfiguration {
  readonly trust: TrustOptions;
  /** Verified account JWTs; some may have expired. */
  readonly preload: readonly string[];
  /** The account resolver's URL with a trailing slash, or null for a memory or directory resolver. */
  readonly resolverUrl: string | null;
  /** The TLS options for `resolverUrl`, or null for the system's defaults. */
  readonly resolverTls: CallerTlsConfiguration | null;
  /** The options of a directory resolver, or null if accounts are kept only in memory. */
  readonly directory: DirectoryConfiguration | null;
  /** The JWT for clients that connect without their own. If it is null, such clients are rejected. */
  readonly sentinel: string | null;
}

const RESOLVER_KEYS = [
  ...["resolver", "resolver_preload", "resolver_pinned_accounts", "resolver_tls", "default_sentinel"],
];

/** Every JWT begins with this prefix. An `operator` value without it is a file name. */
export const JWT_PREFIX = "eyJ";

/** Checks the keys for operator mode and returns its configuration. Returns null if the mode is off, or if it
 *  lacks a usable operator or resolver. */
export function checkOperator(
  settings: Settings,
  locations: Locations,
  readFile: (file: string) => FileText,
): OperatorConfiguration | null {
  if (settings.operator === undefined && settings.trusted_keys === undefined) {
    checkUnusedResolverKeys(locations);
    return null;
  }
  checkNoConfiguredUsers(settings, locations);
  const operators = trustedOperators(settings, locations, readFile);
  const [first] = operators;
  if (first === undefined) return null;
  const resolver = resolverOf(settings, first, locations);
  const systemAccount = systemAccountOf(settings, operators, locations);
  const pinnedAccounts = settings.resolver_pinned_accounts ?? null;
  const trust = { operators, systemAccount, pinnedAccounts };
  const preload = readPreload(settings, new Trust(trust), locations);
  if (resolver === null) return null;
  if (resolver.is === "url" && preload.size > 0) {
    locations.onKey(["resolver_preload"], "cannot be combined with a URL resolver");
  }
  const { url: resolverUrl, directory } = resolverLocationOf(resolver);
  if (directory !== null && systemAccount === null && settings.operator !== undefined) {
    const message = "needs a system account, through which it receives JWTs; write system_account: A...";
    locations.onKey(["resolver"], message);
  }
  const isKnown = accountsKnownTo(resolver, settings);
  if (systemAccount !== null && !isKnown(systemAccount)) {
    locations.onKey(["resolver_preload"], `lacks the system account ${systemAccount}`);
  }
  checkLeafs(settings, isKnown, locations);
  const sentinel = sentinelOf(settings, locations);
  const resolverTls = tlsOf(settings.resolver_tls, resolverUrl, locations);
  return { trust, preload: [...preload.values()], resolverUrl, resolverTls, directory, sentinel };
}

/**
 * Returns the default_sentinel JWT. It must be a bearer token, because clients that use it cannot sign a
 * nonce.
 */
function sentinelOf({ default_sentinel: jwt }: Settings, locations: Locations): string | null {
  if (jwt === undefined) return null;
  const read = readClaims(jwt, "user");
  if (isRefusal(read)) {
    locations.onValue(["default_sentinel"], `not the JWT of a user: ${read.text}`);
    return null;
  }
  if (!isSigned(read.jwt)) locations.onValue(["default_sentinel"], "the JWT has an invalid signature");
  const { rights, setsRights, issuerAccount } = read.claims;
  // A user issued by a scoped signing key may inherit the bearer flag from the key's template in the account.
  if (!rights.bearer && (issuerAccount === "" || setsRights)) {
    locations.onValue(
      ["default_sentinel"],
      "the user must have a bearer token, because such clients have no seed",
    );
  }
  return jwt;
}

type Resolver = WrittenResolver | { readonly is: "directory"; readonly directory: DirectoryConfiguration };

function resolverLocationOf(resolver: Resolver): {
  url: string | null;
  directory: DirectoryConfiguration | null;
} {
  const url = resolver.is === "url" ? resolver.url : null;
  return { url, directory: resolver.is === "directory" ? resolver.directory : null };
}

function checkUnusedResolverKeys(locations: Locations): void {
  for (const key of RESOLVER_KEYS) {
    if (locations.isGiven([key]) && !isOperatorMode(locations)) {
      // Without an operator, the clients that default_sentinel should restrict would have no limits at all.
      const severity = key === "default_sentinel" ? "error" : "warning";
      locations.onKey([key], "without effect: there is no operator", severity);
    }
  }
}

/** Users are defined either by JWTs or in the configuration, not both. */
function checkNoConfiguredUsers(settings: Settings, locations: Locations): void {
  const { accounts, authorization, websocket, leafnodes } = settings;
  const refuse = (path: Path, isGiven: boolean): void => {
    if (isGiven) locations.onKey(path, "cannot be combined with operator");
  };
  refuse(["accounts"], accounts !== undefined);
  for (const key of ["user", "password", "token", "users"] as const) {
    refuse(["authorization", key], authorization?.[key] !== undefined);
  }
  refuse(["no_auth_user"], settings.no_auth_user !== undefined);
  refuse(["websocket", "no_auth_user"], websocket?.no_auth_user !== undefined);
  for (const key of ["user", "password", "nkey", "users", "account"] as const) {
    refuse(["leafnodes", "authorization", key], leafnodes?.authorization?.[key] !== undefined);
  }
}

/** Returns the operators given as JWTs or by their public keys. */
function trustedOperators(
  { operator, trusted_keys: keys = [] }: Settings,
  locations: Locations,
  readFile: (file: string) => FileText,
): OperatorClaims[] {
  if (operator === undefined && keys.length === 0 && locations.isMissing(["trusted_keys", 0])) {
    locations.onValue(["trusted_keys"], "the list is empty; write the public key of an operator");
  }
  if (operator === undefined) return (typeof keys === "string" ? [keys] : keys).map(operatorOfKey);
  if (locations.isGiven(["trusted_keys"]))
    locations.onKey(["trusted_keys"], "cannot be combined with operator");
  return readOperators(operator, locations, readFile);
}

function readOperators(
  written: string | readonly string[],
  locations: Locations,
  readFile: (file: string) => FileText,
): OperatorClaims[] {
  const isList = typeof written !== "string";
  const claims: OperatorClaims[] = [];
  for (const [at, value] of (isList ? written : [written]).entries()) {
    const path: Path = isList ? ["operator", at] : ["operator"];
    const isInline = value.startsWith(JWT_PREFIX);
    const read = isInline ? { text: value } : readFile(value);
    if ("problem" in read) {
      locations.onValue(path, `${value}: ${read.problem}`);
      continue;
    }
    const operator = operatorOf(read.text);
    if (isRefusal(operator)) locations.onValue(path, `not a usable operator JWT: ${operator.text}`);
    else claims.push(operator);
  }
  if (claims.length === 0 && isList && written.length === 0 && locations.isMissing(["operator", 0])) {
    locations.onValue(["operator"], "the list is empty; write the file with the JWT of an operator");
  }
  if (claims.length > 0 && claims.flatMap(accountSignersOf).length === 0) {
    locations.onValue(["operator"], "no key may sign accounts: strict_signing_key_usage needs a signing key");
  }
  return claims;
}

/**
 * Returns where account JWTs come from: memory, a URL or a directory. Returns null if the resolver is missing
 * or invalid; an error has then been recorded.
 */
function resolverOf(settings: Settings, first: OperatorClaims, locations: Locations): Resolver | null {
  const { resolver } = settings;
  if (resolver !== undefined && "is" in resolver) return resolver;
  if (resolver !== undefined) {
    const directory = directoryOf(resolver, locations);
    if (directory === undefined) return null;
    return directory === null ? { is: "memory" } : { is: "directory", directory };
  }
  if (locations.isGiven(["resolver"])) return null;
  const url = urlOf(first.accountServerUrl);
  if (url !== null) return { is: "url", url: `${url}accounts/` };
  const path = locations.isGiven(["operator"]) ? "operator" : "trusted_keys";
  locations.onKey([path], "operator requires a resolver; write resolver: MEMORY, and resolver_preload");
  return null;
}

function systemAccountOf(
  settings: Settings,
  operators: readonly OperatorClaims[],
  locations: Locations,
): string | null {
  const named = operators.map(({ systemAccount }) => systemAccount).filter((key) => key !== "");
  if (new Set(named).size > 1) locations.onValue(["operator"], "the JWTs name different system accounts");
  const { system_account: written } = settings;
  if (!locations.isGiven(["system_account"]) || written === SYSTEM_ACCOUNT) return named[0] ?? null;
  if (!isPublicKey(written, "account")) {
    locations.onValue(["system_account"], "must be the public key of an account (A...) in operator mode");
    return null;
  }
  if (named.length > 0 && !named.includes(written)) {
    locations.onValue(
      ["system_account"],
      `differs from the system account in the operator JWT, which is ${named[0]}`,
    );
  }
  return written;
}

/** Returns the valid preloaded JWTs, by public key. */
function readPreload(settings: Settings, trust: Trust, locations: Locations): Map<string, string> {
  const jwts = new Map<string, string>();
  for (const [key, jwt] of Object.entries(settings.resolver_preload ?? {})) {
    const path: Path = ["resolver_preload", key];
    if (!isPublicKey(key, "account")) {
      locations.onKey(path, "not the public key of an account: 56 letters and digits that begin with A");
      continue;
    }
    const claims = trust.signedAccount(jwt);
    if (isRefusal(claims)) locations.onValue(path, `not the JWT of an account: ${claims.text}`);
    else if (claims.subject !== key) locations.onValue(path, `the JWT belongs to ${claims.subject}`);
    else jwts.set(key, jwt);
  }
  return jwts;
}

type IsKnown = (account: string) => boolean;

/** Returns a predicate that says whether an account may exist. With a memory resolver, only preloaded
 *  accounts exist. Other resolvers may fetch any account later. */
function accountsKnownTo(resolver: Resolver, { resolver_preload: preload = {} }: Settings): IsKnown {
  return (account) => resolver.is !== "memory" || Object.hasOwn(preload, account);
}

function checkLeafs({ leafnodes }: Settings, isKnown: IsKnown, locations: Locations): void {
  for (const [at, { account, credentials, inspect }] of (leafnodes?.remotes ?? []).entries()) {
    if (inspect) continue;
    const path: Path = ["leafnodes", "remotes", at, "account"];
    if (isCredentialsFolder(credentials)) {
      const remedy = "a sidecar needs no operator; remove it, or write one remote for each account";
      locations.onValue(path.with(-1, "credentials"), `a folder cannot be combined with operator: ${remedy}`);
    } else if (account === undefined) {
      if (locations.isMissing(path)) {
        locations.onValue(
          path,
          "a remote requires the public key of its account in operator mode; write account: A...",
        );
      }
    } else if (!isPublicKey(account, "account")) {
      locations.onValue(path, "must be the public key of an account (A...) in operator mode");
    } else if (!isKnown(account)) {
      // An error would refuse the reload that removes the account, whose users would then stay connected.
      locations.onValue(path, "there is no such account; write it in resolver_preload", "warning");
    }
  }
}
