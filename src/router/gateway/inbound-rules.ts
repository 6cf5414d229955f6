
import type { SubjectRules } from "../../access/border/rules.ts";
import type { TransitionCause } from "../../connection/gateway/mode-history.ts";
import { bytesOf } from "../../lib/bytes.ts";
import type { GatewayInbound } from "./inbound.ts";

/** An unused subject, for which we send an RS- before a snapshot. A nats-server before 2.9 stays optimistic
 *  during a snapshot only if it has already received an RS- or a queue group for the account. Otherwise it
 *  drops each message until the RS+ for that message's subject arrives. Source: gatewayAllSubsReceiveStart of
 *  nats-server 2.8.4. */
const KEEPS_OPTIMISTIC = bytesOf("$LDS.OPTIMISTIC");

/** Replaces an account's rules on an open connection, and updates the interest that we have advertised. The
 *  rules apply to messages immediately. The interest is sent in slices, as fast as the region reads it. */
export function changeInboundRules(
  session: GatewayInbound,
  account: number,
  rules: SubjectRules,
  cause: TransitionCause,
): void {
  const { interestSender, core, host } = session;
  const state = session.accounts.state(account);
  const before = state.in;
  state.in = rules;
  state.ruleHits = state.ruleHits.under(rules);
  if (!session.ready || session.closing !== null || rules.isLike(before)) return;
  const hasSnapshot = state.mode === "Transitioning" || state.mode === "InterestOnly";
  if (hasSnapshot && before.hasAllowList !== rules.hasAllowList && host.takesResponses(account)) {
    for (const pattern of (rules.hasAllowList ? rules : before).responsePatterns)
      interestSender.writeLine(rules.hasAllowList, account, pattern, 0, pattern.length, 0);
  }
  const staysOpen = !before.isClosed && !rules.isClosed && core.hasAccount(account);
  if (staysOpen && state.mode === "Unknown" && !session.peerInterestOnly)
    interestSender.writeLine(false, account, KEEPS_OPTIMISTIC, 0, KEEPS_OPTIMISTIC.length, 0);
  // Switch to interest-only. The snapshot cancels every RS- and A- that the region got in optimistic mode.
  if (core.hasAccount(account)) session.switchAccount(account, cause);
  // A review sends the region the difference between the old and the new rules. A newly added account that
  // the old rules denied needs no review, because its queue groups are sent along with the snapshot.
  const isNew = cause === "account-added" && !hasSnapshot;
  if (!before.isClosed || !isNew) interestSender.review(account, before, hasSnapshot);
}
