// Writes and reads the report in which one Isthmus server tells another about its problems, and about which
// server in its region is active. A report is the only field of its INFO line. Specification:
// docs/develop/protocol/reports.md.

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
  /** Digest of the sender's rules for all regions. Sent only to other servers of the same region. */
  readonly rulesDigest?: string;
  /** Digest of the division of accounts among the pairs of the sender's region, if it has several. */
  readonly pairsDigest?: string;
  /** The incidents in the sender's region during the last hour, newest first. It is absent if there are
   *  none. */
  readonly incidents?: readonly Incident[];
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

export function reportLine(report: Report): string {
  return `INFO ${jsonOf({ [REPORT_FIELD]: report })}\r\n`;
}

/** Parses a value of REPORT_FIELD, truncating and escaping its texts. A malformed report is no reason to
 *  close a connection, so this never fails, and a field of the wrong type counts as empty. `gateway` is the
 *  sender's name, and `before` is its previous report on this connection. */
export function readReport(value: unknown, gateway: string, before: Report | null): Report {
  const { active, standbys, accounts, accountsUp, removed, problems, rules, rulesDigest } = Object(value);
  const { listsAccounts, incidents, certificateChanges, pairsDigest } = Object(value);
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
    ...(rulesDigest === undefined ? {} : { rulesDigest: textOf(rulesDigest, NAME_LENGTH_MAX) }),
    ...(pairsDigest === undefined ? {} : { pairsDigest: textOf(pairsDigest, NAME_LENGTH_MAX) }),
    ...(incidents === undefined ? {} : { incidents: readIncidents(incidents, REPORT_INCIDENTS_MAX) }),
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
