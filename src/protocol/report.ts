// Writes and reads the report in which one Isthmus server tells another about its problems, and about which
// server in its region is active. It travels in an INFO line of a gateway connection or a route.
// Specification: docs/develop/protocol/reports.md.

import { jsonOf } from "../lib/json.ts";
import { regionOf } from "../lib/region-name.ts";
import { type Incident, readIncidents } from "./incident.ts";
import { countOf, listOf, NAME_LENGTH_MAX, textOf, WORD_LENGTH_MAX } from "./report-fields.ts";

/** The field in a server's first INFO that announces that it sends and reads reports. */
export const REPORTS_FIELD = "isthmus_reports";
export const REPORT_FIELD = "isthmus_report";

/** The limits of one report. The reader truncates whatever exceeds them. */
export const REPORT_PROBLEMS_MAX = 16;
export const REPORT_NAMES_MAX = 64;
export const REPORT_INCIDENTS_MAX = 8;
const REASON_LENGTH_MAX = 300;
/** With this many regions of the longest names, a full report still fits into SERVER_LINE_BYTES. */
const BOX_REGIONS_MAX = 32;

/** The parts of the configuration that must be the same on all servers of a region. */
export const SETTINGS_PARTS = [
  "rules",
  "accounts",
  "users",
  "leaf node users",
  "imports and exports",
  "mappings",
] as const;
export type SettingsDigests = { readonly [part in (typeof SETTINGS_PARTS)[number]]?: string };

export interface Report {
  /** The gateway name of the server that forwards messages; "" if none does. */
  readonly active: string;
  readonly standbys: number;
  /** The number of accounts that should be connected to the cluster, and the number that are. */
  readonly accounts: number;
  readonly accountsUp: number;
  /** Accounts whose interest was sent on this connection, but which the sender has since removed or stopped
   *  sharing. */
  readonly removed: readonly string[];
  /** True if the sender shares only listed accounts with the reader, so it may have accounts that the reader
   *  does not see. */
  readonly listsAccounts?: boolean;
  readonly problems: readonly ProblemGroup[];
  /** How often the sender's certificates have changed since it started. It is absent if they never have. */
  readonly certificateChanges?: number;
  /** The sender's allow and deny rules for messages from the reader. The field is null if there are too many
   *  to send, and absent if there are no rules or they have not changed since the last report. */
  readonly rules?: readonly ReportedRule[] | null;
  /** Sent only within a region: all parts over a route, and the rules to the other sidecar of a pair. */
  readonly settings?: SettingsDigests;
  /** Sent only over a route. */
  readonly box?: BoxFigures;
  /** Digest of the division of accounts among the pairs of the sender's region, if it has several. */
  readonly pairsDigest?: string;
  /** The incidents in the sender's region during the last hour, newest first. It is absent if there are
   *  none. */
  readonly incidents?: readonly Incident[];
}

export interface BoxFigures {
  readonly version: string;
  readonly clients: number;
  readonly edges: number;
  /** The regions to which the box has a working outbound connection, and those that have dialed it. */
  readonly outbound: readonly string[];
  readonly inbound: readonly string[];
}

/** One problem, or the same problem in many accounts. Texts that do not apply are "". */
export interface ProblemGroup {
  readonly kind: string;
  readonly code: string;
  /** Where on a message's path a tunnel has found a delivery problem, such as "WAN" or "remote server". It is
   *  absent for other problems. */
  readonly hop?: string;
  /** `about`, `reason` and `since` describe the problem of the first account. */
  readonly about: string;
  readonly reason: string;
  readonly since: string;
  /** The names of the first affected accounts, and the total number of affected accounts. */
  readonly accounts: readonly string[];
  readonly count: number;
}

/** The rules of one account. The account "" stands for all accounts that no earlier entry names. */
export type ReportedRule = readonly [account: string, allow: readonly string[], deny: readonly string[]];

/** On a route, an INFO needs the `serverId` of its sender, or it would be read as gossip. */
export function reportLine(report: Report, serverId?: string): string {
  return `INFO ${jsonOf({ server_id: serverId, [REPORT_FIELD]: report })}\r\n`;
}

/** Parses a value of REPORT_FIELD, truncating and escaping its texts. A malformed report is no reason to
 *  close a connection, so this never fails, and a field of the wrong type counts as empty. `gateway` is the
 *  sender's name, and `before` is its previous report on this connection. */
export function readReport(value: unknown, gateway: string, before: Report | null): Report {
  const { active, standbys, accounts, accountsUp, removed, problems, rules, settings } = Object(value);
  const { listsAccounts, incidents, certificateChanges, pairsDigest, box } = Object(value);
  const activeName = textOf(active, NAME_LENGTH_MAX);
  const known = rules === undefined ? before?.rules : readRules(rules);
  return {
    active: regionOf(activeName) === regionOf(gateway) ? activeName : "",
    standbys: countOf(standbys),
    accounts: countOf(accounts),
    accountsUp: countOf(accountsUp),
    removed: namesOf(removed),
    ...(listsAccounts === true ? { listsAccounts } : {}),
    ...(countOf(certificateChanges) > 0 ? { certificateChanges } : {}),
    problems: listOf(problems).slice(0, REPORT_PROBLEMS_MAX).map(readGroup).filter(hasKind),
    ...(known === undefined ? {} : { rules: known }),
    ...(settings === undefined ? {} : { settings: readSettings(Object(settings)) }),
    ...(box === undefined ? {} : { box: readBox(box) }),
    ...(pairsDigest === undefined ? {} : { pairsDigest: textOf(pairsDigest, NAME_LENGTH_MAX) }),
    ...(incidents === undefined ? {} : { incidents: readIncidents(incidents, REPORT_INCIDENTS_MAX) }),
  };
}

function readSettings(digests: Record<string, unknown>): SettingsDigests {
  const all = SETTINGS_PARTS.map((part) => [part, textOf(digests[part], NAME_LENGTH_MAX)]);
  return Object.fromEntries(all.filter(([, digest]) => digest !== ""));
}

/** Also used for our own figures, because peers choose the names of their regions. */
export function readBox(value: unknown): BoxFigures {
  const { version, clients, edges, outbound, inbound } = Object(value);
  return {
    version: textOf(version, WORD_LENGTH_MAX),
    clients: countOf(clients),
    edges: countOf(edges),
    outbound: namesOf(outbound).slice(0, BOX_REGIONS_MAX),
    inbound: namesOf(inbound).slice(0, BOX_REGIONS_MAX),
  };
}

/** Reads a problem group, and shortens and escapes its texts. Also used for our own problems, whose texts may
 *  quote peers. */
export function readGroup(value: unknown): ProblemGroup {
  const { kind, code, hop, about, reason, since, accounts, count } = Object(value);
  const names = namesOf(accounts);
  const seconds = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d/.exec(textOf(since, WORD_LENGTH_MAX))?.[0];
  return {
    kind: textOf(kind, WORD_LENGTH_MAX),
    code: textOf(code, WORD_LENGTH_MAX),
    ...(hop === undefined ? {} : { hop: textOf(hop, WORD_LENGTH_MAX) }),
    about: textOf(about, NAME_LENGTH_MAX),
    reason: textOf(reason, REASON_LENGTH_MAX),
    since: Number.isNaN(Date.parse(`${seconds}Z`)) || seconds === undefined ? "" : `${seconds}Z`,
    accounts: names,
    count: Math.max(names.length, countOf(count)),
  };
}

/** Reads the reported rules. They need no limit of their own, because the line length bounds them, and no
 *  escaping, because they are only matched against subjects and never displayed. */
function readRules(value: unknown): ReportedRule[] | null {
  if (!Array.isArray(value)) return null;
  const subjects = (list: unknown): string[] => listOf(list).filter((each) => typeof each === "string");
  return value
    .filter((rule) => Array.isArray(rule) && typeof rule[0] === "string")
    .map(([account, allow, deny]) => [account, subjects(allow), subjects(deny)]);
}

function hasKind({ kind }: ProblemGroup): boolean {
  return kind !== "";
}

function namesOf(value: unknown): string[] {
  const names = listOf(value).slice(0, REPORT_NAMES_MAX);
  return names.map((name) => textOf(name, NAME_LENGTH_MAX)).filter((name) => name !== "");
}
