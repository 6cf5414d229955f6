// The report in which an Isthmus server tells another one its problems, and which server of its region is
// active. It is the only field of an INFO line. Specification: docs/develop/protocol/reports.md.

import { printable } from "../lib/printable.ts";
import { regionOf } from "../lib/region-name.ts";

/** The field of the first INFO by which a server says that it sends and reads reports. */
export const REPORTS_FIELD = "isthmus_reports";
export const REPORT_FIELD = "isthmus_report";

/** Bounds of one report. The reader cuts off what exceeds them. */
export const REPORT_PROBLEMS_MAX = 16;
export const REPORT_NAMES_MAX = 64;
const WORD_LENGTH_MAX = 40;
const NAME_LENGTH_MAX = 128;
const REASON_LENGTH_MAX = 300;

export interface Report {
  /** The gateway name of the server that forwards messages; "" if none does. */
  readonly active: string;
  readonly standbys: number;
  /** Accounts that should be connected to the cluster, and those that are. */
  readonly accounts: number;
  readonly accountsUp: number;
  /** Accounts whose interest was sent on this connection, and which were removed since. */
  readonly removed: readonly string[];
  /** The sender shares only listed accounts with the reader, so it may have others. */
  readonly listsAccounts?: boolean;
  readonly problems: readonly ProblemGroup[];
  /** The limits for messages from the reader; null: too many to send. Absent: unchanged, or none at all. */
  readonly rules?: readonly ReportedRule[] | null;
  /** Of the sender's rules for all regions. Only its peer gets it. */
  readonly rulesDigest?: string;
}

/** One problem, or the same problem of many accounts. Texts that do not apply are "". */
export interface ProblemGroup {
  readonly kind: string;
  readonly code: string;
  /** These three are those of the first account. */
  readonly about: string;
  readonly reason: string;
  readonly since: string;
  /** The first accounts, and the number of all. */
  readonly accounts: readonly string[];
  readonly count: number;
}

/** The account is "" for all accounts that no earlier entry names. */
export type ReportedRule = readonly [account: string, allow: readonly string[], deny: readonly string[]];

export function reportLine(report: Report): string {
  return `INFO ${JSON.stringify({ [REPORT_FIELD]: report })}\r\n`;
}

/** Returns the report in a value of REPORT_FIELD, within the bounds and with printable texts. It never fails:
 *  a report is no reason to close a connection, so a field of the wrong type counts as empty. `gateway` is
 *  the sender, and `before` its previous report on this connection. */
export function readReport(value: unknown, gateway: string, before: Report | null): Report {
  const { active, standbys, accounts, accountsUp, removed, problems, rules, rulesDigest } = Object(value);
  const { listsAccounts } = Object(value);
  const activeName = textOf(active, NAME_LENGTH_MAX);
  const known = rules === undefined ? before?.rules : readRules(rules);
  return {
    active: regionOf(activeName) === regionOf(gateway) ? activeName : "",
    standbys: countOf(standbys),
    accounts: countOf(accounts),
    accountsUp: countOf(accountsUp),
    removed: namesOf(removed),
    ...(listsAccounts === true ? { listsAccounts } : {}),
    problems: listOf(problems).slice(0, REPORT_PROBLEMS_MAX).map(readGroup).filter(hasKind),
    ...(known === undefined ? {} : { rules: known }),
    ...(rulesDigest === undefined ? {} : { rulesDigest: textOf(rulesDigest, NAME_LENGTH_MAX) }),
  };
}

/** Also applied to our own problems, whose texts quote peers. */
export function readGroup(value: unknown): ProblemGroup {
  const { kind, code, about, reason, since, accounts, count } = Object(value);
  const names = namesOf(accounts);
  const seconds = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d/.exec(textOf(since, WORD_LENGTH_MAX))?.[0];
  return {
    kind: textOf(kind, WORD_LENGTH_MAX),
    code: textOf(code, WORD_LENGTH_MAX),
    about: textOf(about, NAME_LENGTH_MAX),
    reason: textOf(reason, REASON_LENGTH_MAX),
    since: Number.isNaN(Date.parse(`${seconds}Z`)) || seconds === undefined ? "" : `${seconds}Z`,
    accounts: names,
    count: Math.max(names.length, countOf(count)),
  };
}

/** The length of the line bounds these lists. They are matched against subjects, and never shown. */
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

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

function namesOf(value: unknown): string[] {
  const names = listOf(value).slice(0, REPORT_NAMES_MAX);
  return names.map((name) => textOf(name, NAME_LENGTH_MAX)).filter((name) => name !== "");
}

function textOf(value: unknown, lengthMax: number): string {
  if (typeof value !== "string") return "";
  const text = printable(value.slice(0, lengthMax + 1));
  return (text.length > lengthMax ? `${text.slice(0, lengthMax - 1)}…` : text).toWellFormed();
}

function countOf(value: unknown): number {
  return Number.isSafeInteger(value) ? Math.max(0, Number(value)) : 0;
}
