// Finds the stream to which a JetStream message belongs.
// Source: nats-server's jetstream_api.go; NATS ADR 8 and ADR 20 for key-value and object stores.

import type { MeteredMessage } from "../../../access/border/traffic-meter.ts";
import { DOT } from "../../../lib/ascii.ts";
import { afterPrefixes, isJetStreamAck } from "../../../protocol/subject/reserved.ts";
import type { TrafficGroup } from "./pattern-tree.ts";
import type { Row } from "./row.ts";

const AT = 0x40;
/** Longer stream names are truncated. */
const NAME_BYTES_MAX = 64;
/** An ack subject is `$JS.ACK.<stream>.<consumer>` followed by five numbers. The v2 format has the domain and
 *  the account before the stream. */
const ACK_TOKENS = 9;
const STREAM_INDEX = 2;
const V2_STREAM_INDEX = 4;

/** @hot Sets the group's stream from a delivery's reply subject, or clears it for other messages. */
export function readDeliveringStream({ buf, replyFrom, replyTo }: MeteredMessage, group: TrafficGroup): void {
  group.streamFrom = group.streamTo = 0;
  if (replyTo === replyFrom) return;
  const from = afterPrefixes(buf, replyFrom, replyTo);
  if (!isJetStreamAck(buf, from, replyTo)) return;
  let tokens = 1;
  for (let at = from; at < replyTo && (tokens < ACK_TOKENS || buf[at] !== AT); at++)
    if (buf[at] === DOT) tokens++;
  if (tokens < ACK_TOKENS) return;
  let start = from;
  for (let skip = tokens > ACK_TOKENS + 1 ? V2_STREAM_INDEX : STREAM_INDEX; skip > 0; skip--)
    start = buf.indexOf(DOT, start) + 1;
  group.streamFrom = start;
  group.streamTo = Math.min(buf.indexOf(DOT, start), start + NAME_BYTES_MAX);
}

const API = String.raw`\$JS\.(?:[^.]+\.)?API`;
const NAME = "([^.*>]+)";
const STREAM_REQUEST = String.raw`(?:STREAM|CONSUMER)\.(?:(?:MSG|DURABLE|LEADER|PEER)\.)?[A-Z]+|DIRECT\.GET`;

/**
 * The forms of subjects that name a stream or bucket. Each has a pattern up to and including the name, a
 * pattern for the rest, and the prefix that turns a bucket's name into its stream's name.
 */
const FORMS = [
  form(String.raw`\$JS\.ACK\.${NAME}`, String.raw`(?:\.[^.]+){6}$`),
  form(String.raw`\$JS\.FC\.${NAME}`, String.raw`(?:\.[^.]+){2}$`),
  form(String.raw`\$JS\.(?:ACK|FC)\.[^.]+\.[^.]+\.${NAME}`, String.raw`(?:\.[^.]+){2,}$`),
  form(String.raw`(?:${API}\.)?\$KV\.${NAME}`, String.raw`\.`, "KV_"),
  form(String.raw`\$O\.${NAME}`, String.raw`\.`, "OBJ_"),
  form(String.raw`${API}\.(?:${STREAM_REQUEST})\.${NAME}`, String.raw`\.|$`),
];

function form(start: string, rest: string, streamPrefix = "") {
  return { regex: new RegExp(`^${start}(?=${rest})`), streamPrefix };
}

/** If the row's pattern names a stream, sets the row's stream and replaces the tokens after the name with
 *  `>`. */
export function byStream(row: Row): Row {
  const { pattern } = row;
  if (!pattern.startsWith("$") || row.stream !== "") return row;
  for (const { regex, streamPrefix } of FORMS) {
    const [start, name] = regex.exec(pattern) ?? [];
    if (start === undefined) continue;
    const stream = streamPrefix + name;
    return start === pattern ? { ...row, stream } : { ...row, stream, pattern: `${start}.>`, varies: true };
  }
  return row;
}
