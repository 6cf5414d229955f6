// Imports that overlap subjects on which the importing account publishes itself. A hub does not mark an
// imported copy, so a sidecar keeps the account's own messages on these subjects in the region too.

import { intersection } from "../protocol/subject/match.ts";

/** Reports whether an import with this local subject keeps the account's own responses from crossing. A
 *  pattern such as `*.orders` overlaps the inboxes only in theory: their tokens are random. */
export function overlapsInboxes(pattern: string): boolean {
  if (intersection(pattern, "_INBOX.>") === null) return false;
  const tokens = pattern.split(".");
  return tokens[0] === "_INBOX" || tokens.every((token) => token === "*" || token === ">");
}
