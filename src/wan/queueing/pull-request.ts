// Works out how long a client waits for the answer to a JetStream pull request. A nats-server counts a
// request's `expires` from its arrival, and serves a new request even if nobody subscribes to the reply any
// more. A request that has waited out an outage would therefore use up delivery attempts, and a consumer with
// `max_deliver: 1` would skip messages. Source: nextReqFromMsg and nextWaiting in consumer.go of nats-server.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { flag, number, readObject } from "../../protocol/documents.ts";
import { isPullRequest } from "../../protocol/subject/reserved.ts";
import type { WrittenLine } from "./written-line.ts";

/** A real request is much shorter. The limit bounds the time that parsing takes. */
const REQUEST_BYTES_MAX = 512;
/** A client gives up after this many missed heartbeats, or after this long if it has asked for an immediate
 *  answer. Source: fetch in jetstream/pull.go of nats.go. */
const MISSED_HEARTBEATS = 2;
const NO_WAIT_MILLIS: Millis = 1_000;

/** Returns how long the client waits for an answer to the message that `line` has just read. Returns NEVER if
 *  the message is not a pull request, or if it states no time limit. */
export function pullTimeoutMillis(buf: Uint8Array, line: WrittenLine): Millis {
  if (!isPullRequest(buf, line.subjectFrom, line.subjectTo)) return NEVER;
  const to = line.headersFrom + line.size;
  const request = to - line.headersTo > REQUEST_BYTES_MAX ? null : readObject(buf, line.headersTo, to);
  if (request === null) return NEVER;
  const expiresMillis = limitMillis(number(request, "expires"));
  if (expiresMillis === NEVER && flag(request, "no_wait")) return NO_WAIT_MILLIS;
  return Math.min(expiresMillis, MISSED_HEARTBEATS * limitMillis(number(request, "idle_heartbeat")));
}

function limitMillis(nanos: number): Millis {
  return nanos > 0 ? nanos / 1e6 : NEVER;
}
