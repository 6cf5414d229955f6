// Detects imports that overlap subjects on which the importing account itself publishes. A hub does not mark
// imported copies, so a sidecar cannot tell them from the account's own messages. It therefore keeps both
// from crossing to other regions.

import { intersection } from "../../../protocol/subject/match.ts";
import { type ClusterImport, passesForOwnConsumers } from "../../leaf/import-rule.ts";

/** The subjects that an account's JetStream uses between regions, in the formats v1 and v2. `*` stands for a
 *  name or a number. Source: jetstream_api.go, stream.go and jetstream_cluster.go of nats-server; NATS ADR
 *  20. */
const JETSTREAM_TRAFFIC = Object.entries({
  acknowledgements: ["$JS.ACK.*.*.*.*.*.*.*", "$JS.ACK.*.*.*.*.*.*.*.*.*"],
  "flow control messages": ["$JS.FC.*.*.*", "$JS.FC.*.*.*.*.*"],
  "messages to mirrors and sources": ["$JS.M.*", "$JS.S.*", "$JSC.R.*", "$JSC.R.*.*.*.*.*"],
  "writes to object stores": ["$O.*.C.*", "$O.*.M.*"],
});

/** Returns which kind of the account's own messages an import blocks from crossing, such as "responses"; null
 *  if it blocks none. `entry.subject` is the subject as the importing account sees it. An import that names
 *  one stream, consumer or bucket does not count, because that name belongs to the exporter. */
export function trafficBlockedBy(
  entry: Omit<ClusterImport, "exporter">,
  hasJetStream: boolean,
): string | null {
  if (overlapsInboxes(entry.subject)) return "responses";
  if (!hasJetStream || passesForOwnConsumers(entry)) return null;
  const isCovered = (pattern: string): boolean => intersection(entry.subject, pattern) === pattern;
  return JETSTREAM_TRAFFIC.find(([, patterns]) => patterns.some(isCovered))?.[0] ?? null;
}

/** Whether the pattern covers reply inboxes. By convention, custom inbox prefixes begin with `_INBOX` too. A
 *  pattern such as `*.orders` does not count, because the later tokens of an inbox are random and will not
 *  match it. */
function overlapsInboxes(pattern: string): boolean {
  if (pattern === ">") return true;
  const [first = "", ...rest] = pattern.split(".");
  if (rest.length === 0) return false;
  const isWildcard = (token: string): boolean => token === "*" || token === ">";
  return first.startsWith("_INBOX") || [first, ...rest].every(isWildcard);
}
