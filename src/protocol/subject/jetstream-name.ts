// Subjects that name a consumer or an object store, which two clusters may both have, and the patterns to
// which a nats-server subscribes for them. Source: jsAckT and jsFlowControl in jetstream_api.go of
// nats-server; ADR 20 of NATS for object stores.

import { latin1TextOf } from "../../lib/bytes.ts";

const DOLLAR = 0x24;
const LETTER_J = 0x4a;
const LETTER_O = 0x4f;

/** nats-server limits the names of streams and consumers to 255 bytes. */
const NAME = "[^.*>]{1,255}";
const CONSUMER = `(${NAME}\\.${NAME})`;
/** The format v2 names domain and account first. Two clusters may have no domain, or the same one. */
const DOMAIN = `${NAME}\\.${NAME}`;

/** A subject is `start`, and then the tokens that `wildcards` stands for. */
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

/** Texts have one character for each byte. */
export interface JetStreamName {
  readonly kind: "consumer" | "object store";
  /** `stream.consumer`, or the bucket. */
  readonly name: string;
  /** The subscription of the server that has it. */
  readonly pattern: string;
}

/** Returns what the subject or pattern buf[from, to) belongs to; null if it has none of these forms. */
export function jetStreamNameOf(buf: Uint8Array, from: number, to: number): JetStreamName | null {
  if (buf[from] !== DOLLAR || (buf[from + 1] !== LETTER_J && buf[from + 1] !== LETTER_O)) return null;
  const text = latin1TextOf(buf, from, to);
  for (const { kind, wildcards, regex } of FORMS) {
    const found = regex.exec(text);
    if (found !== null) return { kind, name: found[2]!, pattern: found[1] + wildcards };
  }
  return null;
}
