// Applies changed rules to the messages that are queued for a region. Some output can no longer be taken
// back: the bytes in the socket, the block that the transport has begun to send, and the bytes that a
// resumable link keeps for retransmission. See
// docs/develop/decisions/0057-rules-change-on-open-connections.md.

import type { SubjectRules } from "../../access/border/rules.ts";
import { Frame } from "../../protocol/frame.ts";
import type { Egress } from "../../wan/queueing/egress.ts";
import { WrittenLine } from "../../wan/queueing/written-line.ts";

/** A change to one account's rules. The queued messages were written under the rules in `before`. */
export interface RulesChange {
  readonly before: SubjectRules;
  readonly after: SubjectRules;
}

/** Removes the queued messages that the new rules deny. `changeOf` returns undefined for an account whose
 *  rules have not changed. `countDenied` is called for each removed message, with the index of the denying
 *  rule. */
export function denyWaiting(
  egress: Egress,
  changeOf: (account: number) => RulesChange | undefined,
  countDenied: (frame: Frame, rule: number) => void,
): void {
  const { queue } = egress;
  if (queue === null || egress.pendingBytes === 0) return;
  const line = new WrittenLine();
  const frame = new Frame(new Int32Array(0));
  egress.sort(queue);
  queue.configure(queue.options, (buf, at) => {
    line.readInto(frame, buf, at);
    frame.account = queue.core.accounts.find(buf, frame.accountFrom, frame.accountTo);
    const change = changeOf(frame.account);
    const rule = change === undefined ? -1 : denyingRule(frame, change);
    if (rule < 0) return false;
    countDenied(frame, rule);
    queue.drops.denied(frame.account, frame);
    return true;
  });
  // Called only so that `egress` notices that the queue has shrunk.
  egress.sort(queue);
}

function denyingRule(frame: Frame, { before, after }: RulesChange): number {
  const { buf, subjectFrom, subjectTo } = frame;
  // A queued message whose subject the old rules deny must be a response. It was let through because of a tag
  // in its subject that marked it as one, and that tag was removed before it was queued.
  const rule = before.passes(buf, subjectFrom, subjectTo)
    ? after.denyingRule(buf, subjectFrom, subjectTo)
    : after.ruleAgainstResponse(buf, subjectFrom, subjectTo);
  return rule >= 0 ? rule : after.ruleAgainstNamed(frame);
}
