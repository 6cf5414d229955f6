// Parses and validates a nats-server's response to `$SYS.REQ.SERVER.<id>.ACCOUNTZ`, which describes one
// account. Source: AccountInfo in server/monitor.go, unchanged from 2.10 to 2.15.

import { isSubject } from "../../../access/jwt/subject-rules.ts";
import { SubjectList } from "../../../access/permissions/subject-list.ts";
import { bytesOf } from "../../../lib/bytes.ts";
import { printable } from "../../../lib/printable.ts";
import { type Fields, flag, membersOf, number, readObject, text } from "../../../protocol/documents.ts";
import { mappedPatterns, patternOf } from "../../../protocol/subject/destination.ts";
import { intersection } from "../../../protocol/subject/match.ts";
import type { ClusterImport } from "../../leaf/import-rule.ts";

/** A larger response is not parsed, because that would delay messages. A typical response has a few
 *  kilobytes. */
export const RESPONSE_BYTES_MAX = 2 * 1024 * 1024;
const ERROR_CHARACTERS_MAX = 200;
const MAPPINGS_MAX = 1_000;
/** The last JSON member of the details lists every request that may still get a response, at 200 bytes each.
 *  We do not need that member, so it is cut off before parsing. */
const OPEN_REQUESTS = ',"responses":{';
const END_OF_DETAILS = bytesOf("}}}");
const REQUEST_ABOUT_ACCOUNT = /^\$SYS\.REQ\.[A-Z]+\.(.+)\.[A-Z]+$/;

export interface InspectedImport extends ClusterImport {
  /** The subject in the exporting account. */
  readonly source: string;
}

export interface AccountDetails {
  /** The name in the account's JWT; "" without one. */
  readonly jwtName: string;
  /** The account's valid imports, sorted by subject. Imports from the system account are left out, because
   *  each server has its own. */
  readonly imports: readonly InspectedImport[];
  /** The local subject of an import from the system account that overlaps `$SYS.>`; null if there is none.
   *  The imports that nats-server gives to every account do not count. */
  readonly systemImport: string | null;
  /** Whether the account may use the JetStream of this cluster. */
  readonly hasJetStream: boolean;
  /** The source subject of a mapping whose result would be mapped again; null if there is none. */
  readonly repeatedMapping: string | null;
  /** A service that the account exports with latency tracking; null if there is none. */
  readonly trackedService: string | null;
  /** The max_payload in the account's JWT, in bytes. A value of 0 or less means no limit. The hub does not
   *  announce it in any INFO. */
  readonly payloadMax: number;
}

/** Returns the details of `account` from the response buf[from, to), or the reason why there are none.
 *  `account` and `system` are the cluster's names for that account and for the system account. */
export function readAccountDetails(
  buf: Uint8Array,
  from: number,
  to: number,
  { account, system }: { readonly account: string; readonly system: string },
): AccountDetails | string {
  const start = Buffer.from(buf.buffer, buf.byteOffset + from, Math.min(to - from, RESPONSE_BYTES_MAX));
  const cut = start.indexOf(OPEN_REQUESTS);
  if (cut < 0 && to - from > RESPONSE_BYTES_MAX)
    return `the response has more than ${RESPONSE_BYTES_MAX} bytes`;
  const json = cut < 0 ? start : Buffer.concat([start.subarray(0, cut), END_OF_DETAILS]);
  const response = readObject(json, 0, json.length);
  const error = membersOf(response?.get("error"));
  if (error !== null) return JSON.stringify(text(error, "description").slice(0, ERROR_CHARACTERS_MAX));
  const detail = membersOf(membersOf(response?.get("data"))?.get("account_detail"));
  if (detail === null || text(detail, "account_name") !== account)
    return "the response does not describe the account";
  const listed = objectsIn(detail.get("imports"));
  const imports = listed.flatMap(importOf).filter(({ exporter }) => exporter !== system);
  const ofSystem = listed
    .filter((each) => text(each, "account") === system && !isBuiltIn(each, account))
    .flatMap(importOf)
    .filter(({ subject }) => intersection(subject, "$SYS.>") !== null);
  const tracked = objectsIn(detail.get("exports")).filter((each) => each.has("service_latency"));
  const jwt = membersOf(detail.get("decoded_jwt")) ?? new Map();
  const claims = membersOf(jwt.get("nats"));
  return {
    jwtName: printable(text(jwt, "name").slice(0, ERROR_CHARACTERS_MAX)),
    payloadMax: number(membersOf(claims?.get("limits")) ?? new Map(), "payload"),
    imports: imports.sort((a, b) => (a.subject < b.subject ? -1 : Number(a.subject > b.subject))),
    systemImport: firstOf(ofSystem.map(({ subject }) => subject)),
    hasJetStream: flag(detail, "jetstream_enabled"),
    repeatedMapping: repeatedMapping(detail.get("mappings")),
    trackedService: firstOf(tracked.map((each) => text(each, "subject"))),
  };
}

function importOf(fields: Fields): InspectedImport[] {
  const type = text(fields, "type");
  const subject = text(fields, "local_subject") || text(fields, "subject");
  if (flag(fields, "invalid") || (type !== "stream" && type !== "service")) return [];
  const pattern = patternOf(subject);
  if (!isSubject(pattern)) return [];
  const source = patternOf(text(fields, "subject"));
  const exporter = text(fields, "account");
  return [{ type, exporter, subject: pattern, source: isSubject(source) ? source : pattern }];
}

/** Every account imports a few requests about itself, such as `$SYS.REQ.ACCOUNT.<account>.CONNZ`. nats-server
 *  2.8 has that subject in `to`. Source: registerSystemImports in server/events.go. */
function isBuiltIn(fields: Fields, account: string): boolean {
  return ["subject", "to"].some((key) => REQUEST_ABOUT_ACCOUNT.exec(text(fields, key))?.[1] === account);
}

function repeatedMapping(value: unknown): string | null {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return null;
  // Skip `$JS.` sources: in a cluster with a JetStream domain, nats-server itself adds such mappings.
  const mappings = Object.entries(value)
    .slice(0, MAPPINGS_MAX)
    .filter(([from]) => isSubject(from) && !from.startsWith("$JS."));
  if (mappings.length === 0) return null;
  const sources = new SubjectList(mappings.map(([from]) => from));
  const isSource = (pattern: string): boolean => {
    const bytes = bytesOf(pattern);
    return sources.overlaps(bytes, 0, bytes.length);
  };
  const repeated = mappings.filter(([from, value]) => {
    const destinations = objectsIn(value);
    const subjects = destinations.map((each) => text(each, "subject"));
    const isWeighted = destinations.length > 1 || destinations[0]?.get("weight") !== 100;
    return subjects.some((to) => mappedPatterns(from, to, isWeighted).some(isSource));
  });
  return firstOf(repeated.map(([from]) => from));
}

/** Returns the alphabetically first valid subject, so that the result is stable: nats-server lists the
 *  subjects in a different order each time. */
function firstOf(subjects: readonly string[]): string | null {
  return subjects.filter(isSubject).sort()[0] ?? null;
}

function objectsIn(value: unknown): Fields[] {
  return Array.isArray(value) ? value.map(membersOf).filter((each) => each !== null) : [];
}
