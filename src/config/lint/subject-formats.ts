// Warns about lists that name a JetStream subject in only one of its two formats. Such a list changes its
// effect when a nats-server turns on the feature flag, as a later release will do by default. Source:
// feature_flags.go and consumer.go of nats-server 2.15.4.

import { intersection } from "../../protocol/subject/match.ts";
import type { Path } from "../schema/diagnostic.ts";
import type { LintInput } from "./input.ts";

/** A subject with two formats. In v1, `prefix` is followed by the stream and the consumer, unless the subject
 *  is anonymous. In v2, the domain, the account's hash, the stream and the consumer always follow. */
interface Family {
  readonly what: string;
  readonly flag: string;
  readonly prefix: string;
  /** The wildcards for the tokens that end the subject in each format. */
  readonly ends: Readonly<Record<Version, string>>;
  /** Its v1 format names no consumer, so a list has good reason to name only v2. */
  readonly isAnonymous?: boolean;
}

type Version = "v1" | "v2";

const FAMILIES: readonly Family[] = [
  {
    what: "acknowledgements",
    flag: "js_ack_fc_v2",
    prefix: "$JS.ACK",
    // With fewer tokens before `>`, a pattern for v2 would also match v1 subjects of other streams.
    ends: { v1: "*.*.*.*.*", v2: "*.*.*.*.>" },
  },
  { what: "flow control messages", flag: "js_ack_fc_v2", prefix: "$JS.FC", ends: { v1: "*", v2: "*" } },
  {
    what: "responses to mirrors and sources",
    flag: "js_api_reply_v2",
    prefix: "$JSC.R",
    ends: { v1: "*", v2: "*" },
    isAnonymous: true,
  },
];

/** The keys whose value may be a subject or a list of subjects: in rules, permissions and traffic classes. */
const LIST_KEYS: ReadonlySet<string> = new Set([
  ...["allow", "deny", "publish", "subscribe", "import", "export"],
  ...["deny_imports", "deny_exports", "subjects"],
]);

interface List {
  readonly path: Path;
  readonly entries: readonly string[];
}

export function lintSubjectFormats({ settings, locations }: LintInput): void {
  for (const { path, entries } of [...listsIn(settings, []), ...sharedSubjects(settings)])
    for (const family of FAMILIES)
      for (const warning of warningsOf(entries, family)) locations.danger("subject-format", path, warning);
}

/** Finds the lists by their keys, so that a new block with rules or permissions is covered too. */
function* listsIn(value: unknown, path: Path): Iterable<List> {
  if (LIST_KEYS.has(String(path.at(-1)))) {
    const entries = [value].flat();
    if (entries.every((entry) => typeof entry === "string")) return yield { path, entries };
  }
  if (typeof value !== "object" || value === null) return;
  for (const [key, inner] of Array.isArray(value) ? value.entries() : Object.entries(value))
    yield* listsIn(inner, [...path, key]);
}

/** Returns each account's exports of one kind, and its imports of one kind from one account, as a list. */
function* sharedSubjects({ accounts }: LintInput["settings"]): Iterable<List> {
  if (accounts === undefined || Array.isArray(accounts)) return;
  for (const [name, { exports = [], imports = [] }] of Object.entries(accounts))
    for (const kind of ["stream", "service"] as const) {
      yield { path: ["accounts", name, "exports"], entries: exports.flatMap((each) => each[kind] ?? []) };
      const sources = imports.flatMap((each) => each[kind] ?? []);
      for (const all of Map.groupBy(sources, ({ account }) => account).values())
        yield { path: ["accounts", name, "imports"], entries: all.flatMap(({ subject }) => subject ?? []) };
    }
}

function* warningsOf(entries: readonly string[], family: Family): Iterable<string> {
  const { what, flag, prefix, ends, isAnonymous } = family;
  const own = entries.filter((entry) => entry.startsWith(`${prefix}.`));
  if (own.length === 0) return;
  const named = new Set(entries.flatMap((entry) => readingsOf(entry, family)).map(keyOf));
  for (const entry of own) {
    const readings = readingsOf(entry, family);
    if (readings.length !== 1) continue;
    const { version, scope, stream, consumer } = readings[0]!;
    const names = `${stream}.${consumer}`;
    // The sender chooses the numbers of a v1 subject, so it can put this entry's names in their place.
    if (version === "v2" && scope === "*.*" && intersection(entry, patternOf(family, "v1")) !== null) {
      const narrow = `${prefix}.*.*.${names}.${ends.v2}`;
      yield `${entry} also matches the ${what} of all other streams; write "${narrow}" instead`;
    }
    // An entry for a whole domain has no counterpart, because v1 names no domain.
    if (version === "v2" && (isAnonymous === true || (scope !== "*.*" && stream === "*"))) continue;
    const other = version === "v1" ? "v2" : "v1";
    const covering = [names, `${stream}.*`, `*.${consumer}`, "*.*"];
    if (covering.some((each) => named.has(`${other} ${each}`))) continue;
    const servers = `nats-servers ${version === "v1" ? "without" : "with"} ${flag}`;
    yield `${entry} matches ${what} only from ${servers}; add "${patternOf(family, other, names)}"`;
  }
}

/** The consumers that an entry stands for in one format. Each token is a name or `*`. */
interface Reading {
  readonly version: Version;
  /** The domain and the account's hash. */
  readonly scope: string;
  readonly stream: string;
  readonly consumer: string;
}

function keyOf({ version, stream, consumer }: Reading): string {
  return `${version} ${stream}.${consumer}`;
}

/** `$JS.ACK.ORDERS.>` could also mean the domain ORDERS in v2, but we take the name for a stream's. */
function readingsOf(entry: string, family: Family): Reading[] {
  const [v1, v2] = [readingOf(entry, family, "v1"), readingOf(entry, family, "v2")];
  return [v1, v1 !== null && v2?.scope !== "*.*" ? null : v2].filter((reading) => reading !== null);
}

function readingOf(entry: string, family: Family, version: Version): Reading | null {
  const tokens = intersection(entry, patternOf(family, version))?.split(".").slice(2);
  if (tokens === undefined) return null;
  // Servers choose the last tokens, so an entry with a name there is meant for the other format.
  const end = tokens.splice(-family.ends[version].split(".").length);
  if (!end.every((token) => token === "*" || token === ">")) return null;
  const scope = version === "v1" ? "*.*" : tokens.splice(0, 2).join(".");
  const [stream = "*", consumer = "*"] = tokens;
  return { version, scope, stream, consumer };
}

/** Returns the pattern for the consumers `names`, which is `stream.consumer`, in one format. */
function patternOf({ prefix, ends, isAnonymous }: Family, version: Version, names = "*.*"): string {
  if (version === "v2") return `${prefix}.*.*.${names}.${ends.v2}`;
  return isAnonymous === true ? `${prefix}.${ends.v1}` : `${prefix}.${names}.${ends.v1}`;
}
