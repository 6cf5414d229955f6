// Validates the accounts' exports, imports and mappings. Source: nats-server 2.15, opts.go and accounts.go.

import { bytesOf } from "../../lib/bytes.ts";
import { SubjectTransform, withPlaceholders, withWildcards } from "../../protocol/subject/mapping.ts";
import { ACCOUNT_HASH } from "../../protocol/subject/placeholder.ts";
import { hasWildcard, isValidSubject } from "../../protocol/subject/subject.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { HASH_PROBLEM } from "../schema/kinds.ts";
import {
  destinationsOf,
  type ExportKind,
  type ExportSettings,
  exportFor,
  type ImportSettings,
  localSubjectOf,
  type MappingsSettings,
  subjectCovers,
  subjectsCollide,
  type TrafficSettings,
  type WrittenTraffic,
  writtenTraffic,
} from "./traffic.ts";
import { allAccounts } from "./users.ts";

const PERCENT = 100;

export function checkTraffic(settings: TrafficSettings, locations: Locations): void {
  const written = writtenTraffic(settings);
  const names = new Set(allAccounts(settings));
  const byName = new Map(written.map((each) => [each.account, each]));
  for (const each of written) {
    const { exports, imports, mappings, path } = each;
    for (const [at, one] of exports.entries()) checkExport(one, [...path, "exports", at], names, locations);
    checkImports(each, imports, names, byName, locations);
    for (const [source, to] of Object.entries(mappings)) {
      checkMapping(source, to, [...path, "mappings", source], locations);
    }
  }
  checkCycles(written, locations);
}

function checkExport(
  written: ExportSettings,
  path: Path,
  names: ReadonlySet<string>,
  locations: Locations,
): void {
  const { stream, service, accounts } = written;
  checkStreamOrService(stream, service, path, locations);
  for (const key of ["response_type", "threshold"] as const) {
    if (stream === undefined || written[key] === undefined) continue;
    locations.onKey([...path, key], "cannot be combined with stream");
  }
  for (const [at, name] of (accounts ?? []).entries()) {
    if (!names.has(name)) locations.onValue([...path, "accounts", at], noAccount(name));
  }
  if (accounts?.length !== 0 || !locations.isMissing([...path, "accounts", 0])) return;
  locations.onValue(
    [...path, "accounts"],
    "an empty list lets every account import it, as in nats-server",
    "warning",
  );
}

function noAccount(name: string): string {
  return `there is no account ${name}; write it in accounts`;
}

/** Requires exactly one of `stream` and `service`. */
function checkStreamOrService(stream: unknown, service: unknown, path: Path, locations: Locations): void {
  if (stream !== undefined && service !== undefined) {
    locations.onKey([...path, "service"], "cannot be combined with stream; write two entries");
    return;
  }
  const isLacking = (key: string): boolean => locations.isMissing([...path, key]);
  if (stream === undefined && service === undefined && isLacking("stream") && isLacking("service")) {
    locations.onValue(path, "an entry without stream or service");
  }
}

function checkImports(
  { account, path: block }: WrittenTraffic,
  imports: readonly ImportSettings[],
  names: ReadonlySet<string>,
  byName: ReadonlyMap<string, WrittenTraffic>,
  locations: Locations,
): void {
  const seen = new Set<string>();
  for (const [at, written] of imports.entries()) {
    const path = [...block, "imports", at];
    const { stream, service, prefix, to, share } = written;
    checkStreamOrService(stream, service, path, locations);
    for (const key of ["prefix", "to"] as const)
      if (ACCOUNT_HASH.test(written[key] ?? "")) locations.onValue([...path, key], HASH_PROBLEM);
    const kind = stream !== undefined ? "stream" : "service";
    const source = stream ?? service;
    if (source === undefined || (stream !== undefined && service !== undefined)) continue;
    if (service !== undefined && prefix !== undefined) {
      locations.onKey([...path, "prefix"], "without effect on a service; use to", "warning");
    }
    if (stream !== undefined && share !== undefined) {
      locations.onKey([...path, "share"], "without effect on a stream", "warning");
    }
    if (stream !== undefined && prefix !== undefined && to !== undefined) {
      locations.onKey([...path, "prefix"], "cannot be combined with to");
    }
    const { account: exporter, subject } = source;
    if (exporter === undefined || subject === undefined) {
      for (const key of ["account", "subject"] as const) {
        const missing = source[key] === undefined && locations.isMissing([...path, kind, key]);
        if (missing) locations.onValue([...path, kind], `an import without ${key}`);
      }
      continue;
    }
    if (!names.has(exporter)) {
      locations.onValue([...path, kind, "account"], noAccount(exporter));
      continue;
    }
    const found = exportFor(byName.get(exporter)?.exports ?? [], kind, subject, account);
    const what = `the account ${exporter}`;
    if (found === "none") {
      locations.onValue(
        [...path, kind, "subject"],
        `${what} does not export this ${kind}; write it in its exports`,
      );
    } else if (found === "private") {
      locations.onValue(
        [...path, kind, "subject"],
        `${what} does not export it to this account; add ${account} there`,
      );
    }
    checkLocalSubject(written, kind, subject, path, locations);
    const local = kind === "stream" ? subject : localSubjectOf(written);
    const key = `${kind} ${exporter} ${local}`;
    if (seen.has(key)) locations.onValue(path, `the ${kind} ${local} of ${exporter} is imported twice`);
    seen.add(key);
  }
}

/** Checks that an import's local subject is valid and uses every wildcard in the exported subject. */
function checkLocalSubject(
  written: ImportSettings,
  kind: "stream" | "service",
  subject: string,
  path: Path,
  locations: Locations,
): void {
  const { prefix, to } = written;
  const key = to !== undefined ? "to" : "prefix";
  if (kind === "stream" && to === undefined && prefix !== undefined && isWild(prefix)) {
    locations.onValue([...path, "prefix"], "a prefix cannot have wildcards");
    return;
  }
  const local = localSubjectOf(written);
  if (!isSubject(local)) {
    locations.onValue([...path, key], "not a subject: tokens are separated by dots and have no spaces");
    return;
  }
  if (local === subject || !isWild(subject)) return;
  const made = SubjectTransform.compile(subject, withPlaceholders(local), true);
  if (!(made instanceof SubjectTransform)) locations.onValue([...path, key], made.problem);
}

function checkMapping(
  source: string,
  written: MappingsSettings[string],
  path: Path,
  locations: Locations,
): void {
  if (ACCOUNT_HASH.test(source)) return locations.onKey(path, HASH_PROBLEM);
  if (!isSubject(source)) {
    locations.onKey(path, "not a subject: tokens are separated by dots and have no spaces");
    return;
  }
  const seen = new Set<string>();
  const sums = new Map<string | null, number>();
  for (const [at, { destination, weight, cluster }] of destinationsOf(written).entries()) {
    const here = Array.isArray(written) ? [...path, at] : path;
    const value = typeof written === "string" ? path : [...here, "destination"];
    if (destination === "") {
      if (locations.isMissing([...here, "destination"]))
        locations.onValue(here, "an entry without destination");
      continue;
    }
    if (typeof written !== "string" && locations.isMissing([...here, "weight"])) {
      locations.onValue(here, `an entry without weight; write weight: ${PERCENT}%`);
    }
    if (seen.has(destination)) locations.onValue(value, `the destination ${destination} is listed twice`);
    seen.add(destination);
    const sum = (sums.get(cluster) ?? 0) + weight;
    sums.set(cluster, sum);
    if (sum > PERCENT) locations.onValue([...here, "weight"], `the sum of the weights is ${sum}%`);
    const made = SubjectTransform.compile(source, destination);
    if (!(made instanceof SubjectTransform)) locations.onValue(value, made.problem);
    else if (/[\t\n\f\r ]/.test(destination.replaceAll(/\{\{.*?\}\}/g, ""))) {
      locations.onValue(value, "not a subject: it has spaces");
    }
  }
}

function isSubject(text: string): boolean {
  const bytes = bytesOf(text.replaceAll(/\{\{.*?\}\}/g, "x"));
  return isValidSubject(bytes, 0, bytes.length);
}

function isWild(text: string): boolean {
  const bytes = bytesOf(text);
  return hasWildcard(bytes, 0, bytes.length);
}

/** One import, as an edge in the graph that is searched for import cycles. */
interface Edge {
  readonly exporter: string;
  /** `subject` is the subject in the exporting account, and `local` is the subject in the importing
   *  account. */
  readonly subject: string;
  readonly local: string;
}

type Graph = ReadonlyMap<string, readonly Edge[]>;

function checkCycles(written: readonly WrittenTraffic[], locations: Locations): void {
  for (const kind of ["stream", "service"] as const) {
    const graph = new Map(written.map(({ account, imports }) => [account, edgesOf(imports, kind)]));
    const exported = new Map(
      written.map(({ account, exports }) => [account, exports.flatMap((each) => each[kind] ?? [])]),
    );
    for (const { account, path, imports } of written) {
      for (const [at, each] of imports.entries()) {
        const [edge] = edgesOf([each], kind);
        if (edge === undefined || !isCycle(kind, graph, exported, account, edge)) continue;
        const message = `import cycle between accounts ${account} and ${edge.exporter}`;
        locations.onValue([...path, "imports", at], message);
      }
    }
  }
}

function edgesOf(imports: readonly ImportSettings[], kind: ExportKind): Edge[] {
  return imports.flatMap((each) => {
    const { account: exporter, subject } = each[kind] ?? {};
    if (exporter === undefined || subject === undefined) return [];
    return [{ exporter, subject, local: withWildcards(localSubjectOf(each)).pattern }];
  });
}

function isCycle(
  kind: ExportKind,
  graph: Graph,
  exported: ReadonlyMap<string, readonly string[]>,
  account: string,
  { exporter, subject, local }: Edge,
): boolean {
  const leads = (at: string, wanted: string, visited: Set<string>): boolean => {
    if (kind === "stream" && !(exported.get(at) ?? []).some((each) => subjectCovers(each, wanted)))
      return false;
    for (const edge of graph.get(at) ?? []) {
      const there = kind === "stream" ? edge.local : edge.subject;
      if (!subjectsCollide(wanted, there)) continue;
      if (visited.has(edge.exporter)) return true;
      visited.add(at);
      const next = subjectCovers(wanted, edge.local) ? edge.local : wanted;
      if (leads(edge.exporter, next, visited)) return true;
    }
    return false;
  };
  const from = kind === "stream" ? [local, subject] : [local];
  return from.some((wanted) => leads(exporter, wanted, new Set([account])));
}
