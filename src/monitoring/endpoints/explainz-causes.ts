// For /explainz: why a region has no interest in a subject, as far as its report tells.

import { bytesOf } from "../../lib/bytes.ts";
import type { ProblemGroup, Report } from "../../protocol/report.ts";
import { matches } from "../../protocol/subject/match.ts";
import type { Core } from "../../server/core.ts";
import type { ServerReport } from "../../server/region-view.ts";
import type { CloseReason } from "../../sessions/common/close.ts";
import { isStandby, lacksAccount } from "../../status/problems/all-regions.ts";

interface ReportedCause {
  readonly reason:
    | "cluster-down"
    | "login-refused"
    | "unknown-account"
    | "account-differs"
    | "refused-there"
    | "cause-unknown";
  /** If the cause is an outage of the region's connection to its cluster, the close reason; otherwise "". */
  readonly code: string;
}

const LOGIN_CODES: ReadonlySet<string> = new Set<CloseReason>([
  "Authentication Failure",
  "Authentication Expired",
  "Credentials Revoked",
  "Account Mismatch",
]);

/**
 * Returns null if the region simply has no subscriber, or if the report is from a standby, which cannot tell.
 */
export function reportedCause(
  core: Core,
  author: ServerReport,
  account: number,
  subject: Uint8Array,
): ReportedCause | null {
  if (isStandby(author)) return null;
  const { report } = author;
  const name = core.accounts.text(account);
  const outages = report.problems.filter(({ kind }) => kind === "account down");
  const named = outages.find(({ accounts }) => accounts.includes(name));
  if (named !== undefined) return outageCause(named);
  if (core.gateways!.identities.differsAt(author.gateway, name))
    return { reason: "account-differs", code: "" };
  if (lacksAccount(core, author, account)) return { reason: "unknown-account", code: "" };
  // A report lists only the first few accounts of a problem, so ours may be among the unlisted ones.
  const unnamed = outages.filter(({ accounts, count }) => count > accounts.length);
  if (unnamed.length === 1 && report.accountsUp === 0) return outageCause(unnamed[0]!);
  if (isDenied(report, name, subject)) return { reason: "refused-there", code: "" };
  return unnamed.length > 0 || report.rules === null ? { reason: "cause-unknown", code: "" } : null;
}

function outageCause({ code }: ProblemGroup): ReportedCause {
  return { reason: LOGIN_CODES.has(code) ? "login-refused" : "cluster-down", code };
}

/** Whether the rules in the report deny a message that we send. */
export function isDenied({ rules }: Report, account: string, subject: Uint8Array): boolean {
  const rule = rules?.find(([name]) => name === account || name === "");
  if (rule === undefined) return false;
  const [, allow, deny] = rule;
  // Match the entries one by one: the lists come from a peer, and compiling them costs more than a single
  // pass.
  const isMatch = (entry: string): boolean => {
    const pattern = bytesOf(entry);
    return matches(pattern, 0, pattern.length, subject, 0, subject.length);
  };
  return !allow.some(isMatch) || deny.some(isMatch);
}
