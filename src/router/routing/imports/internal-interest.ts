// Builds the interest rows that belong to this server itself, which it needs for imports, their responses and
// the system account.

import type { Interest } from "../../../connection/session/core.ts";
import type { InterestKind } from "../../../connection/session/kind.ts";

/** The owner of rows that belong to this server and not to a connection. */
const INTERNAL = 1;
/** The value of a row's `tag` in a subscription to the responses of imported services. In other internal
 *  subscriptions, `tag` identifies the handler for the messages. */
export const RESPONSES_TAG = 0;
/** The `tag` of a row of InterestKind.Service that only attracts messages from leaf nodes, for example to a
 *  mapping's source subject. In other rows of that kind, `tag` identifies a service import. */
export const INTEREST_ONLY = 0;

/** Returns the row of an internal subscription to a pattern. */
export function internalInterest(
  account: number,
  pattern: Uint8Array,
  holder: InterestKind,
  tag: number,
): Interest {
  const { length } = pattern;
  return { account, buf: pattern, from: 0, to: length, queue: 0, holder, owner: INTERNAL, tag, weight: 1 };
}
