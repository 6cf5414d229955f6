// Writes down what an application sees, without the ids and times that differ from run to run.

import type { MsgHdrs } from "@nats-io/transport-node";
import { digestOf } from "./ledger.ts";
import type { Client, Listener } from "./plan.ts";

/** The fields of `Nats-Request-Info` whose presence is compared, but not their value. */
const VOLATILE_FIELDS = ["start", "id", "rtt"];
/** Longer payloads are compared by their digest. Those that contain ids or times must be shorter. */
const PAYLOAD_BYTES_SHOWN = 1_000;

const VOLATILE_TEXTS: readonly (readonly [RegExp, string])[] = [
  [/_R_\.[\w.]+/g, "_R_.<id>"],
  [/\b\d{4}-\d\d-\d\dT[\d:.]+Z/g, "<time>"],
  [/\b\d{19}\b/g, "<time>"],
  [/(?<= ver:)2\.[\w.-]+/g, "<server version>"],
  [/(?<=Nats-Stream-Source=(?:\S+ ){5})\w+/g, "<id>"],
  [/\bN[A-Z2-7]{55}\b/g, "<server id>"],
  [/(?<![A-Za-z0-9])[A-Za-z0-9]{22}(?![A-Za-z0-9])/g, "<id>"],
];

/** `names` replaces the keys and JWTs of a run. */
export function normalize(text: string, names: ReadonlyMap<string, string>): string {
  let result = text;
  for (const [key, name] of names) result = result.replaceAll(key, name);
  for (const [pattern, placeholder] of VOLATILE_TEXTS) result = result.replace(pattern, placeholder);
  return result;
}

export function describeClient({ account, user, server }: Client): string {
  return `${account}-${user}@${server}`;
}

export function describeListener({ client, subject, queue }: Listener): string {
  return `${describeClient(client)} on ${subject}${queue ? ` in ${describeGroup(queue)}` : ""}`;
}

export function describeGroup(queue: string): string {
  return `the queue group ${queue.replace(/-+$/, "…")}`;
}

export function describeError(error: unknown): string {
  return error instanceof Error ? `${error.name}: ${error.message}` : String(error);
}

interface Message {
  readonly subject: string;
  readonly reply?: string | undefined;
  readonly headers?: MsgHdrs | undefined;
  readonly data: Uint8Array;
}

/** `withRequestInfo: false` leaves out the only header whose content depends on the servers' state. */
export function describeMessage({ subject, reply, headers, data }: Message, withRequestInfo = true): string {
  const fields = [...(headers ?? [])].flatMap(([key, values]) => {
    if (key !== "Nats-Request-Info") return `${key}=${values}`;
    return withRequestInfo ? `${key}=${values.map(describeRequestInfo)}` : [];
  });
  const payload =
    data.length > PAYLOAD_BYTES_SHOWN
      ? `${data.length} bytes with the digest ${digestOf(data)}`
      : `'${Buffer.from(data).toString("latin1")}'`;
  const status = headers?.code ? `status=${headers.code} ${headers.description}` : "";
  return [subject, reply && `reply=${reply}`, status, ...fields.sort(), payload].filter(Boolean).join(" ");
}

/** Sorts the fields, and the alternate clusters, which nats-server orders by their round-trip time. */
function describeRequestInfo(json: string): string {
  const info = JSON.parse(json) as { kind?: string; rtt?: number };
  // A leaf node connection has no round-trip time until its first PONG, a second or so after it has opened.
  if (info.kind !== "Client") delete info.rtt;
  const fields = Object.entries(info as object).map(([key, value]) => {
    if (VOLATILE_FIELDS.includes(key)) return key;
    return `${key}:${key === "alts" ? value.toSorted() : value}`;
  });
  return `{${fields.sort().join(" ")}}`;
}
