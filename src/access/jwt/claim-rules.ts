// Validates the claims of operator, account and user JWTs, with nats-server's messages, which are shown to
// the account's owner. Source: client-and-auth.md §4.

import { JWT_MAPPINGS_MAX, JWT_PERMISSIONS_MAX, JWT_TOKENS_MAX } from "../../lib/limits.ts";
import { isAtLeast, NATS_VERSION } from "../../lib/version.ts";
import { SubjectTransform } from "../../protocol/subject/mapping.ts";
import type { AccountClaims, ExportClaim, ImportClaim, WeightedMapping } from "./account-claims.ts";
import { activationFaults } from "./activation.ts";
import { parseBlock } from "./cidr.ts";
import type { OperatorClaims, UserClaims } from "./claims.ts";
import { FAULTS_SHOWN_MAX } from "./limits.ts";
import { isPublicKey } from "./nkey.ts";
import { quoted, truncated } from "./refusal.ts";
import type { PermissionClaims, UserRights } from "./rights.ts";
import {
  isPattern,
  isSubject,
  localPattern,
  localSubjectFaults,
  overlap,
  subjectFaults,
} from "./subject-rules.ts";
import { isTimeZone, parseTimeOfDay } from "./time-of-day.ts";

/** Returns why this server cannot trust the operator, or null. Like nats-server, it does not check the URLs.
 *  Source: nats-server 2.15.4, validateTrustedOperatorsWithTimeCheck. */
export function operatorFault(claims: OperatorClaims): string | null {
  const { subject, issuer, signingKeys, systemAccount, assertServerVersion: version } = claims;
  if (![subject, issuer, ...signingKeys].every((key) => isPublicKey(key, "operator"))) {
    return "an operator key is not an operator public key";
  }
  if (systemAccount !== "" && !isPublicKey(systemAccount, "account")) {
    return "system_account is not an account public key";
  }
  if (version === "") return null;
  if (!/^\d+\.\d+\.\d+$/.test(version)) return "assert_server_version is not of the form 2.10.0";
  if (isAtLeast(NATS_VERSION, version)) return null;
  return `assert_server_version is ${truncated(version)}, but Isthmus implements nats-server ${NATS_VERSION}`;
}

/** Returns up to FAULTS_SHOWN_MAX errors in the claims. None of the checks depends on the current time. */
export function accountFaults(claims: AccountClaims): string[] {
  const excess = sizeFault(claims);
  if (excess !== null) return [excess];
  // Validate the subjects first, and stop if any is invalid: an invalid subject may have too many tokens for
  // the overlap checks below.
  const subjects = [...claims.imports, ...claims.exports].flatMap(({ subject }) => subjectFaults(subject));
  if (subjects.length > 0) return subjects.slice(0, FAULTS_SHOWN_MAX);
  const faults = [
    ...claims.imports.flatMap((each) => importFaults(each, claims.subject)),
    ...importOverlaps(claims.imports),
    ...claims.exports.flatMap(exportFaults),
    ...exportOverlaps(claims.exports),
    ...limitFaults(claims),
    ...permissionFaults(claims.defaultPermissions),
    ...mappingFaults(claims),
    ...keyFaults(claims),
    ...traceFaults(claims),
    ...infoFaults(claims),
  ];
  if (!["", "system", "owner"].includes(claims.clusterTraffic)) {
    faults.push(`unknown cluster traffic option: ${quoted(claims.clusterTraffic)}`);
  }
  return faults.slice(0, FAULTS_SHOWN_MAX);
}

/** Returns which of our own limits the claims exceed, or null. */
function sizeFault(claims: AccountClaims): string | null {
  const { mappings, defaultPermissions, signingKeys } = claims;
  const advice = "use wildcards to combine them";
  // A mapping without destinations costs as much as one with a single destination.
  const count = mappings.values().reduce((sum, { length }) => sum + Math.max(1, length), 0);
  if (count > JWT_MAPPINGS_MAX)
    return `the mappings have ${count} destinations, but Isthmus allows ${JWT_MAPPINGS_MAX}: ${advice}`;
  const tokens = tokenCountOf(claims);
  if (tokens > JWT_TOKENS_MAX) {
    const what = `the subjects of the imports, exports and mappings have ${tokens} tokens`;
    return `${what}, but Isthmus allows ${JWT_TOKENS_MAX}: ${advice}`;
  }
  const templates = [...signingKeys].flatMap(([key, scope]) =>
    scope === null ? [] : [[`the template of ${truncated(key)}`, scope.template.permissions] as const],
  );
  for (const [where, { publish, subscribe }] of [
    ["default_permissions", defaultPermissions] as const,
    ...templates,
  ]) {
    const lists = [publish.allow, publish.deny, subscribe.allow, subscribe.deny];
    const most = Math.max(...lists.map((list) => list?.length ?? 0));
    if (most > JWT_PERMISSIONS_MAX)
      return `a list in ${where} has ${most} subjects, but Isthmus allows ${JWT_PERMISSIONS_MAX}: ${advice}`;
  }
  return null;
}

/** The source of a mapping counts once for each destination, because it is compiled with each of them. */
function tokenCountOf({ imports, exports, mappings }: AccountClaims): number {
  const countOf = (subject: string): number => (subject === "" ? 0 : subject.split(".").length);
  return [
    ...imports.flatMap(({ subject, localSubject, to }) => [subject, localSubject, to].map(countOf)),
    ...exports.map(({ subject }) => countOf(subject)),
    ...[...mappings].flatMap(([source, targets]) => [
      countOf(source) * Math.max(1, targets.length),
      ...targets.map(({ subject }) => countOf(subject)),
    ]),
  ].reduce((sum, count) => sum + count, 0);
}

function importFaults(claim: ImportClaim, importer: string): string[] {
  const { kind, account, subject, localSubject, to, token } = claim;
  const faults: string[] = [];
  if (kind === null) faults.push('invalid import type: "unknown"');
  if (kind === "service" && claim.allowTrace) faults.push("AllowTrace only valid for stream import");
  if (account === "") faults.push("account to import from is not specified");
  if (localSubject !== "") {
    faults.push(...localSubjectFaults(localSubject, subject));
    if (to !== "") faults.push("Local Subject replaces To");
  }
  if (claim.share && kind !== "service") {
    const what = "sharing information (for latency tracking) is only valid for services";
    faults.push(`${what}: ${quoted(subject)}`);
  }
  if (token !== "") faults.push(...activationFaults(claim, importer));
  return faults;
}

/** Returns an error for each exporting account whose services are imported under overlapping subjects. */
function importOverlaps(imports: readonly ImportClaim[]): string[] {
  const byAccount = new Map<string, string[]>();
  for (const { kind, account, subject, to, localSubject } of imports) {
    if (kind !== "service") continue;
    const names = byAccount.get(account) ?? [];
    names.push(to !== "" ? to : localSubject !== "" ? localPattern(localSubject) : subject);
    byAccount.set(account, names);
  }
  return [...byAccount].flatMap(([account, names]) => {
    if (names.some((name) => subjectFaults(name).length > 0)) return [];
    const found = overlap(names);
    if (found === null) return [];
    const pair = `${quoted(found.inner)} and ${quoted(found.outer)}`;
    return [`overlapping subject namespace for ${pair} in same account ${quoted(account)}`];
  });
}

const RESPONSE_TYPES = ["", "Singleton", "Stream", "Chunked"];

function exportFaults(claim: ExportClaim): string[] {
  const { kind, subject, responseType, latency } = claim;
  const isService = kind === "service";
  const faults: string[] = [];
  if (kind === null) faults.push('invalid export type: "unknown"');
  if (isService && !RESPONSE_TYPES.includes(responseType)) {
    faults.push(`invalid response type for service: ${quoted(responseType)}`);
  }
  if (kind === "stream" && responseType !== "") {
    faults.push(`invalid response type for stream: ${quoted(responseType)}`);
  }
  if (kind === "stream" && claim.allowTrace) faults.push("AllowTrace only valid for service export");
  if (latency !== null) {
    if (!isService) faults.push("latency tracking only permitted for services");
    if (latency.sampling < 0 || latency.sampling > 100) {
      faults.push("sampling percentage needs to be between 1-100");
    }
    faults.push(...subjectFaults(latency.results));
    if (isPattern(latency.results)) faults.push("results subject can not contain wildcards");
  }
  if (claim.responseThresholdNanos < 0) faults.push("negative response threshold is invalid");
  if (claim.responseThresholdNanos > 0 && !isService) {
    faults.push("response threshold only valid for services");
  }
  return [...faults, ...positionFaults(claim.accountTokenPosition, subject), ...infoFaults(claim)];
}

function positionFaults(position: number, subject: string): string[] {
  if (position === 0) return [];
  if (!isPattern(subject)) {
    return [`Account Token Position can only be used with wildcard subjects: ${truncated(subject)}`];
  }
  const tokens = subject.split(".");
  const token = tokens[position - 1];
  if (token === undefined) {
    return [`Account Token Position ${position} exceeds length of subject '${truncated(subject)}'`];
  }
  if (token === "*") return [];
  const found = `Account Token Position ${position} matches '${truncated(token)}'`;
  return [`${found} but must match a * in: ${truncated(subject)}`];
}

function exportOverlaps(exports: readonly ExportClaim[]): string[] {
  return (["service", "stream"] as const).flatMap((kind) => {
    const found = overlap(exports.filter((each) => each.kind === kind).map(({ subject }) => subject));
    if (found === null) return [];
    return [`${kind} export subject ${quoted(found.outer)} already exports ${quoted(found.inner)}`];
  });
}

function limitFaults({ limits, imports, exports }: AccountClaims): string[] {
  const faults: string[] = [];
  if (limits.tiers.has("")) faults.push('Tiered JetStream Limits can not contain a blank "" tier name');
  if (limits.imports !== -1 && imports.length > limits.imports) {
    faults.push("the account contains more imports than allowed by the operator");
  }
  if (limits.exports === -1) return faults;
  if (exports.length > limits.exports) {
    faults.push("the account contains more exports than allowed by the operator");
  }
  if (!limits.wildcardExports && exports.some(({ subject }) => isPattern(subject))) {
    faults.push("the account contains wildcard exports that are not allowed by the operator");
  }
  return faults;
}

function mappingFaults({ mappings }: AccountClaims): string[] {
  return [...mappings].flatMap(([source, targets]) => {
    const name = `Mapping ${quoted(source)}`;
    const faults = [source, ...targets.map(({ subject }) => subject)].flatMap(subjectFaults);
    const totals = new Map<string, number>();
    for (const { weight, cluster } of targets) {
      if (weight > 100) faults.push(`${name} has a weight ${weight} that exceeds 100`);
      totals.set(cluster, (totals.get(cluster) ?? 0) + weight);
    }
    for (const [cluster, total] of totals) {
      const where = cluster === "" ? "" : ` in cluster ${quoted(cluster)}`;
      if (total > 100) faults.push(`${name}${where} exceeds 100% among all of it's weighted to mappings`);
    }
    return faults;
  });
}

/** Returns why an update of the account must be refused, or null. It checks more than accountFaults(),
 *  because the sender can correct the JWT. Source: nats-server 2.15.4, claimValidate. */
export function updateFault(claims: AccountClaims): string | null {
  const faults = accountFaults(claims);
  if (faults.length > 0) return `validation errors: [${faults.join(" ")}]`;
  for (const [source, targets] of claims.mappings) {
    const fault = transformFault(source, targets);
    if (fault !== null) return fault;
  }
  return null;
}

/** Returns why a mapping cannot be applied although its JWT is valid, or null. Source: nats-server 2.15.4,
 *  validateAccountClaimMappings. */
export function transformFault(source: string, targets: readonly WeightedMapping[]): string | null {
  const name = `mapping ${quoted(source)}`;
  const from = withoutAccountHash(source);
  if (from === null || !isSubject(from)) return `${name}: invalid subject`;
  const seen = new Set<string>();
  for (const { subject } of targets) {
    if (seen.has(subject)) return `${name}: duplicate entry for ${quoted(subject)}`;
    seen.add(subject);
    const to = withoutAccountHash(subject);
    const made = to === null || !isSubject(to) ? INVALID_TRANSFORM : SubjectTransform.compile(from, to);
    if (made instanceof SubjectTransform) continue;
    return `${name} -> ${quoted(subject)}: ${made.natsText.slice(0, TRANSFORM_FAULT_CHARACTERS_MAX)}`;
  }
  return null;
}

const INVALID_TRANSFORM = { natsText: "invalid mapping destination: invalid transform" };

/** The reason ends with a token, which may be as long as the JWT. */
const TRANSFORM_FAULT_CHARACTERS_MAX = 256;

/** Replaces {{account-hash()}} by a literal, because the JWT is valid for nats-server, which supports that
 *  function. Returns null for its variants and for arguments, which no mapping may have. */
function withoutAccountHash(subject: string): string | null {
  const rest = subject.replaceAll(/(^|\.)\{\{[aA]ccount-[hH]ash\(\)\}\}(?=\.|$)/g, "$1hash");
  return /(?:^|\.)\{\{account-hash[^.]*\)\}\}(?:\.|$)/i.test(rest) ? null : rest;
}

function keyFaults({ signingKeys, strictSigningKeyUsage, authorization }: AccountClaims): string[] {
  const { users, accounts, curveKey } = authorization;
  const faults: string[] = [];
  for (const [key, scope] of signingKeys) {
    if (isPublicKey(key, "account")) continue;
    if (scope === null) faults.push(`${quoted(key)} is not a valid account signing key`);
    else faults.push(`${truncated(key)} is not an account public key`);
  }
  if (strictSigningKeyUsage && signingKeys.size === 0) {
    faults.push("strict signing key usage requires at least one signing key");
  }
  if (accounts.length > 0 && users.length === 0) {
    faults.push("External authorization cannot have accounts without users specified");
  }
  for (const user of users) {
    if (!isPublicKey(user, "user")) faults.push(`AuthUser ${quoted(user)} is not a valid user ID`);
  }
  for (const account of accounts) {
    if (account === "*" && accounts.length > 1) {
      faults.push('AllowedAccounts can only be a list of accounts or "*"');
    } else if (account !== "*" && !isPublicKey(account, "account")) {
      faults.push(`Account ${quoted(account)} is not a valid account ID`);
    }
  }
  if (curveKey !== "" && !isPublicKey(curveKey, "curve")) {
    faults.push(`XKey ${quoted(curveKey)} is not a valid public xkey`);
  }
  return faults;
}

function traceFaults({ trace }: AccountClaims): string[] {
  if (trace === null) return [];
  const faults = subjectFaults(trace.destination).map((fault) => `the account Trace.Destination ${fault}`);
  if (isPattern(trace.destination)) {
    const name = quoted(trace.destination);
    faults.push(`the account Trace.Destination subject ${name} is not a valid publish subject`);
  }
  if (trace.sampling < 0 || trace.sampling > 100) {
    const range = "should be in the range [1..100]";
    faults.push(`the account Trace.Sampling value '${trace.sampling}' is not valid, ${range}`);
  }
  return faults;
}

const INFO_BYTES_MAX = 8 * 1024;

/** A URL's scheme, optional user, host and optional port. */
const URL_START =
  /^[a-z][a-z\d+.-]*:\/\/(?:[^/?#\s]*@)?(?:\[[^\]/@]+\]|[^/?#@:\s\\^`{|}]+)(?::\d*)?(?:[/?#]|$)/i;
/** A control character before the fragment, or an invalid escape outside the query. */
const URL_DAMAGE = /^[^#]*(?![\x80-\x9f])\p{Cc}|(?:^[^?#]*|^[^#]*#.*)%(?![\da-f]{2})/isu;

function infoFaults({ description, infoUrl }: { description: string; infoUrl: string }): string[] {
  const faults: string[] = [];
  if (Buffer.byteLength(description) > INFO_BYTES_MAX) faults.push("Description is too long");
  if (infoUrl === "") return faults;
  if (Buffer.byteLength(infoUrl) > INFO_BYTES_MAX) faults.push("Info URL is too long");
  else if (!/^[a-z][a-z\d+.-]*:\/\/[^/?#:]/i.test(infoUrl)) {
    faults.push("error parsing info url: no hostname or scheme");
  } else if (!URL_START.test(infoUrl) || URL_DAMAGE.test(infoUrl)) {
    faults.push("error parsing info url: invalid host, port, character or escape");
  }
  return faults;
}

/** Returns all errors in the claims. None of the checks depends on the current time. */
export function userFaults(claims: UserClaims): string[] {
  const faults = [...permissionFaults(claims.rights.permissions), ...rightFaults(claims.rights)];
  if (claims.issuerAccount !== "" && !isPublicKey(claims.issuerAccount, "account")) {
    faults.push(`account_id ${quoted(claims.issuerAccount)} is not an account ID`);
  }
  if (!isPublicKey(claims.subject, "user")) faults.push("subject is not a user public key");
  return faults;
}

function permissionFaults({ publish, subscribe }: PermissionClaims): string[] {
  const ofList = (list: readonly string[] | null, mayHaveQueue: boolean): string[] =>
    (list ?? []).flatMap((entry) => entryFaults(entry, mayHaveQueue));
  return [
    ...ofList(subscribe.allow, true),
    ...ofList(subscribe.deny, true),
    ...ofList(publish.allow, false),
    ...ofList(publish.deny, false),
  ];
}

/** Validates a permission entry, which is a subject. In subscribe permissions, a queue group may follow
 *  it. */
function entryFaults(entry: string, mayHaveQueue: boolean): string[] {
  const words = entry.split(" ");
  if (words.length > 2) return [`Permission Subject ${quoted(entry)} contains too many spaces`];
  const faults = words.flatMap(subjectFaults);
  if (words.length === 2 && !mayHaveQueue) {
    faults.push(`Permission Subject ${quoted(entry)} is not allowed to contain queue`);
  }
  return faults;
}

function rightFaults({ sources, times, timeZone }: UserRights): string[] {
  const faults: string[] = [];
  for (const source of sources) {
    if (parseBlock(source) === null) faults.push(`invalid cidr ${quoted(source)} in user src limits`);
  }
  for (const { start, end } of times) {
    if (start === "") faults.push("time ranges start must contain a start");
    else if (parseTimeOfDay(start) === null) faults.push(`start in time range is invalid ${quoted(start)}`);
    if (end === "") faults.push("time ranges end must contain an end");
    else if (parseTimeOfDay(end) === null) faults.push(`end in time range is invalid ${quoted(end)}`);
  }
  if (timeZone !== "" && !isTimeZone(timeZone)) {
    faults.push(`could not parse iana time zone by name: unknown time zone ${truncated(timeZone)}`);
  }
  return faults;
}
