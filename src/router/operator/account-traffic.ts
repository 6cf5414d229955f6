// Computes the imports and subject mappings of an account in operator mode from its JWT. An import takes
// effect only if the exporting account's JWT allows it. Source: client-and-auth.md §4.

import type { AccountClaims, ExportClaim, ImportClaim } from "../../access/jwt/account-claims.ts";
import { activation, exportedSubject } from "../../access/jwt/activation.ts";
import { transformFault } from "../../access/jwt/claim-rules.ts";
import { isRefusal } from "../../access/jwt/refusal.ts";
import { coverIndex, covers, isPattern, isSubject } from "../../access/jwt/subject-rules.ts";
import type { Trust } from "../../access/jwt/trust.ts";
import { ACCOUNT_HASH } from "../../protocol/subject/placeholder.ts";
import { canRename } from "../routing/imports/imports.ts";
import { type JetStreamAccess, withDefaultDomain, withJetStream } from "../routing/imports/jetstream.ts";
import {
  type ImportOptions,
  type MappingOptions,
  type ResponseType,
  type ServiceImportOptions,
  type StreamImportOptions,
  THRESHOLD_MILLIS,
} from "../routing/imports/options.ts";

const NANOS_PER_MILLI = 1_000_000;

const RESPONSES: Readonly<Record<string, ResponseType>> = { Stream: "stream", Chunked: "chunked" };

const NO_ACCOUNT_HASH = "the account-hash functions are not supported";

export interface AccountTraffic {
  readonly options: ImportOptions;
  /** When the first import expires, in seconds since 1970, or 0 if none expires. */
  readonly until: number;
  /** Log messages that say which settings were left out, and why. */
  readonly refused: readonly string[];
}

/** An exporting account, with indexes of its exports that are built when an import needs them. An index takes
 *  far more memory than the JWT, so this object should live only while imports are being computed. */
export class Exporter {
  readonly #indexes = new Map<ExportClaim["kind"], ExportIndex>();

  constructor(readonly claims: AccountClaims) {}

  indexOf(kind: ExportClaim["kind"]): ExportIndex {
    const index =
      this.#indexes.get(kind) ?? indexOf(this.claims.exports.filter((each) => each.kind === kind));
    this.#indexes.set(kind, index);
    return index;
  }
}

/** Returns null for an unknown account. */
export type ExporterLookup = (key: string) => Exporter | null;

/** Returns the imports and mappings that are valid at `nowSeconds`. `defaultDomain` is the account's
 *  entry in `default_js_domain`. */
export function trafficOf(
  claims: AccountClaims,
  exporterOf: ExporterLookup,
  trust: Trust,
  nowSeconds: number,
  server: Omit<JetStreamAccess, "isEnabled">,
  defaultDomain = "",
): AccountTraffic {
  const streams: StreamImportOptions[] = [];
  const services: ServiceImportOptions[] = [];
  const refused = ignoredIn(claims);
  const imported = new Set<string>();
  let until = 0;
  const grants = grantsOf(claims, exporterOf, trust, nowSeconds, server.systemAccount);
  for (const each of claims.imports) {
    const found = grants.get(each)!;
    const key = `${each.kind} ${each.account} ${each.kind === "stream" ? each.subject : localSubjectOf(each)}`;
    if (typeof found === "string" || imported.has(key)) {
      const why = typeof found === "string" ? found : `the ${each.kind} is already imported`;
      refused.push(`import of ${JSON.stringify(each.subject)} from ${each.account}: ${why}`);
      continue;
    }
    imported.add(key);
    if (found.until > 0) until = until === 0 ? found.until : Math.min(until, found.until);
    if (each.kind === "stream") streams.push(streamOf(each));
    else services.push(serviceOf(each, found.exported));
  }
  const mappings: MappingOptions[] = [];
  for (const [source, weighted] of claims.mappings) {
    if (usesAccountHash(source, ...weighted.map(({ subject }) => subject))) {
      refused.push(`mapping of ${JSON.stringify(source)}: ${NO_ACCOUNT_HASH}`);
      continue;
    }
    const fault = transformFault(source, weighted);
    if (fault !== null) {
      refused.push(fault);
      continue;
    }
    const destinations = weighted.map(({ subject, weight, cluster }) => ({
      destination: subject,
      weight,
      cluster: cluster === "" ? null : cluster,
    }));
    mappings.push({ source, destinations });
  }
  const { subject: account, limits } = claims;
  const isEnabled = [limits.jetStream, ...limits.tiers.values()].some(
    ({ memoryStorage, diskStorage }) => memoryStorage !== 0 || diskStorage !== 0,
  );
  const options = withJetStream({ account, streams, services, mappings }, { ...server, isEnabled });
  if (isEnabled && defaultDomain !== "")
    refused.push("default_js_domain has no effect, because the account's JWT enables JetStream");
  return { options: isEnabled ? options : withDefaultDomain(options, defaultDomain), until, refused };
}

/** Names the settings in the JWT that have no effect on this server. The JWT is still accepted, because the
 *  same JWT serves every nats-server of the operator. */
function ignoredIn({ exports, imports, trace }: AccountClaims): string[] {
  const ignored: string[] = [];
  for (const { subject, latency } of exports) {
    const where = `export of ${JSON.stringify(subject)}`;
    if (usesAccountHash(subject)) ignored.push(`${where}: ${NO_ACCOUNT_HASH}`);
    if (latency !== null) ignored.push(`${where}: service_latency is not supported, so no samples are sent`);
  }
  if ([...exports, ...imports].some(({ allowTrace }) => allowTrace))
    ignored.push("allow_trace is not supported, so a message trace ends at an import");
  if (trace !== null) ignored.push("trace is not supported, so a traceparent header starts no trace");
  return ignored;
}

function usesAccountHash(...subjects: readonly string[]): boolean {
  return subjects.some((subject) => ACCOUNT_HASH.test(subject));
}

type Exported = Pick<ExportClaim, "subject" | "responseType" | "responseThresholdNanos">;

interface Grant {
  readonly exported: Exported;
  /** When the import expires, in seconds since 1970, or 0 if it never does. */
  readonly until: number;
}

/** The services that the system account exports even if its JWT does not, with their response types. Source:
 *  reloads-and-reserved-names.md §4. */
const BUILT_IN_EXPORTS = [
  { subject: "$SYS.REQ.ACCOUNT.*.CONNZ", responseType: "Stream", isPerAccount: true },
  { subject: "$SYS.REQ.ACCOUNT.*.STATZ", responseType: "Stream", isPerAccount: true },
  { subject: "$SYS.REQ.USER.*.INFO", responseType: "Singleton", isPerAccount: false },
  { subject: "$SYS.DEBUG.SUBSCRIBERS", responseType: "Singleton", isPerAccount: false },
  { subject: "$JS.API.>", responseType: "Singleton", isPerAccount: false },
];

/** Returns the built-in export that allows this import, or null if the exporter's JWT decides. It does if one
 *  of its exports covers the built-in one or has exactly the imported subject, which may be private. */
function builtInGrantOf(claim: ImportClaim, importer: string, exportsFor: ExportIndex): Grant | null {
  const wanted = exportedSubject(claim);
  const found = BUILT_IN_EXPORTS.find(({ subject, isPerAccount }) =>
    covers(isPerAccount ? subject.replace("*", importer) : subject, wanted),
  );
  if (found === undefined) return null;
  const isReplaced = exportsFor(wanted)[0]?.subject === wanted || exportsFor(found.subject).length > 0;
  return isReplaced ? null : { exported: { ...found, responseThresholdNanos: 0 }, until: 0 };
}

/** Returns for each import the export that allows it, or the reason why there is none. */
function grantsOf(
  { subject: importer, imports }: AccountClaims,
  exporterOf: ExporterLookup,
  trust: Trust,
  nowSeconds: number,
  systemAccount: string,
): Map<ImportClaim, Grant | string> {
  const grants = new Map<ImportClaim, Grant | string>();
  // Grouping keeps only one exporter's index in memory at a time.
  for (const group of Map.groupBy(imports, ({ kind, account }) => `${kind} ${account}`).values()) {
    const { kind, account } = group[0]!;
    const exporter = exporterOf(account);
    const hasBuiltIns = account === systemAccount && kind === "service";
    for (const claim of group) {
      const fault = renamingFault(claim);
      if (fault !== null || exporter === null) grants.set(claim, fault ?? "the account is unknown");
      else {
        const exportsFor = exporter.indexOf(kind);
        const named = exportsFor(exportedSubject(claim));
        const builtIn = hasBuiltIns ? builtInGrantOf(claim, importer, exportsFor) : null;
        grants.set(claim, builtIn ?? grantOf(claim, importer, exporter.claims, named, trust, nowSeconds));
      }
    }
  }
  return grants;
}

/** Finds the export of exactly a valid subject, or else all exports that cover it. */
type ExportIndex = (wanted: string) => ExportClaim[];

function indexOf(exports: readonly ExportClaim[]): ExportIndex {
  const bySubject = new Map(exports.map((each) => [each.subject, each]));
  let covering: ReturnType<typeof coverIndex> | undefined;
  return (wanted) => {
    const exact = bySubject.get(wanted);
    if (exact !== undefined) return [exact];
    covering ??= coverIndex(bySubject.keys().filter((each) => isPattern(each) && isSubject(each)));
    return covering(wanted).map((each) => bySubject.get(each)!);
  };
}

/** Returns one of the `named` exports that allows this import, or the reason why there is none. */
function grantOf(
  claim: ImportClaim,
  importer: string,
  exporter: AccountClaims,
  named: readonly ExportClaim[],
  trust: Trust,
  nowSeconds: number,
): Grant | string {
  const tokens = exportedSubject(claim).split(".");
  const open = named.find(({ accountTokenPosition: position, tokenRequired }) =>
    position > 0 ? tokens[position - 1] === importer : !tokenRequired,
  );
  if (open !== undefined) return { exported: open, until: 0 };
  if (named.length === 0) return "the account does not export it";
  const offered = named.filter(({ accountTokenPosition }) => accountTokenPosition === 0);
  if (offered.length === 0) return "the account token names another account";
  const grant = activation(claim, importer, exporter, offered, trust, nowSeconds);
  return isRefusal(grant) ? grant.text : grant;
}

/** Returns why the import's subjects cannot be used, or null. The validation of a JWT misses these errors,
 *  so nats-server accepts the JWT and leaves out the import. */
function renamingFault(claim: ImportClaim): string | null {
  if (usesAccountHash(claim.subject, claim.localSubject, claim.to)) return NO_ACCOUNT_HASH;
  const [exported, local] = [exportedSubject(claim), localSubjectOf(claim)];
  if (!isSubject(exported) || !isSubject(local)) return "it has an invalid subject";
  if (claim.kind === "stream" && isPattern(claim.to)) return "a prefix cannot have wildcards";
  if (canRename(claim.kind!, exported, local)) return null;
  return `${JSON.stringify(local)} does not match the wildcards of ${JSON.stringify(exported)}`;
}

/** The subject as the importing account names it. */
function localSubjectOf({ kind, subject, localSubject, to: prefix }: ImportClaim): string {
  if (localSubject !== "") return localSubject;
  return kind === "service" || prefix === "" ? subject : `${prefix.replace(/\.$/, "")}.${subject}`;
}

function streamOf(claim: ImportClaim): StreamImportOptions {
  return { account: claim.account, subject: claim.subject, to: localSubjectOf(claim) };
}

function serviceOf(claim: ImportClaim, exported: Exported): ServiceImportOptions {
  const { account, share } = claim;
  const { responseType, responseThresholdNanos: threshold } = exported;
  return {
    account,
    subject: exportedSubject(claim),
    exported: exported.subject,
    to: localSubjectOf(claim),
    response: RESPONSES[responseType] ?? "single",
    thresholdMillis: threshold > 0 ? Math.ceil(threshold / NANOS_PER_MILLI) : THRESHOLD_MILLIS,
    share,
  };
}
