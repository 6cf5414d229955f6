// Recognizes subjects that name a consumer or an object store, and derives the pattern to which the hosting
// nats-server subscribes. The sidecar needs both to keep apart two clusters that use the same name. Source:
// jsAckT and jsFlowControl in jetstream_api.go of nats-server; NATS ADR 20 for object stores.

import { latin1TextOf } from "../../lib/bytes.ts";

const DOLLAR = 0x24;
const LETTER_J = 0x4a;
const LETTER_O = 0x4f;

/** nats-server limits the names of streams and consumers to 255 bytes. */
const NAME = "[^.*>]{1,255}";
const CONSUMER = `(${NAME}\\.${NAME})`;
/** In the v2 format, domain and account precede the stream name. Names can still clash, because two clusters
 *  may both have no domain, or the same domain. */
const DOMAIN = `${NAME}\\.${NAME}`;

/** The forms of these subjects. Each is the regular expression `start`, followed by tokens that the server's
 *  subscription matches with `wildcards`. */
const FORMS = [
  form("consumer", `\\$JS\\.ACK\\.${CONSUMER}`, "{5}", ".*.*.*.*.*"),
  form("consumer", `\\$JS\\.FC\\.${CONSUMER}`, "", ".*"),
  form("consumer", `\\$JS\\.ACK\\.${DOMAIN}\\.${CONSUMER}`, "{5,}", ".*.*.*.*.>"),
  form("consumer", `\\$JS\\.FC\\.${DOMAIN}\\.${CONSUMER}`, "", ".*"),
  form("object store", `\\$O\\.(${NAME})\\.[CM]`, "+", ".>"),
];

function form(kind: JetStreamName["kind"], start: string, count: string, wildcards: string) {
  return { kind, wildcards, regex: new RegExp(`^(${start})(?:\\.[^.]+)${count}$`) };
}

/** A consumer or object store, as named in a subject. The strings are Latin-1: one character for each
 *  byte. */
export interface JetStreamName {
  readonly kind: "consumer" | "object store";
  /** `stream.consumer`, or the bucket. */
  readonly name: string;
  /** The pattern to which the server that hosts the consumer or bucket subscribes. */
  readonly pattern: string;
}

/** Returns the consumer or object store that the subject or pattern buf[from, to) names; null if it names
 *  none. */
export function jetStreamNameOf(buf: Uint8Array, from: number, to: number): JetStreamName | null {
  if (buf[from] !== DOLLAR || (buf[from + 1] !== LETTER_J && buf[from + 1] !== LETTER_O)) return null;
  const text = latin1TextOf(buf, from, to);
  for (const { kind, wildcards, regex } of FORMS) {
    const found = regex.exec(text);
    if (found !== null) return { kind, name: found[2]!, pattern: found[1] + wildcards };
  }
  return null;
}
