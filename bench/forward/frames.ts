// The messages that the generator sends and the sink expects. All messages of a case have one size, so the
// sink counts by size. They are created before the measurement, so the generator only writes.

import { type Content, payloadOf, variantsOf } from "../lib/payloads.ts";

/** The role of a connection of the load. */
export type Peer = "client" | "gateway" | "leaf";

/** The path of the messages through the system under test. */
export type Direction = "client-to-gateway" | "gateway-to-client" | "leaf-to-gateway" | "gateway-to-leaf";

/** Compression of the leaf node connections; both ends are configured with this level. */
export type Compression = "off" | "s2_fast" | "s2_better";

/** One load: the number of connections, the payload size and the number of subjects. */
export interface LoadSpec {
  readonly direction: Direction;
  /** Payload size in bytes. */
  readonly size: number;
  /** Number of literal subjects for publishing; at most a million. */
  readonly subjects: number;
  /** Number of client or leaf node connections, sending and receiving; there is always one gateway
   *  connection. */
  readonly connections: number;
  /** Number of clients that receive every message; default 1. Only for loads with clients as receivers, and
   *  equal to `connections`. */
  readonly fanout?: number;
  /** Each message has a reply subject without a recent subscription. */
  readonly reply?: boolean;
  /** Each message has a header of one line. */
  readonly headers?: boolean;
  /** The connections with TLS from the first byte: those of the clients, or those of the gateway. */
  readonly tls?: "client" | "gateway";
  /** Default "text": the same payload in every message. */
  readonly content?: Content;
  /** Default "off". */
  readonly compression?: Compression;
}

export const ACCOUNT = "$G";

/** For all connections together, and for one. */
const BATCHES_BYTES_MIN = 32 << 20;
const BATCH_BYTES_MIN = 1 << 20;
const CRLF = "\r\n";

/** Numbers of subjects and subscription ids start here, so that all have the same number of digits. */
const FIRST_NUMBER = 10_000;
const FIRST_NUMBER_OF_MANY = 1_000_000;
const MANY = 90_000;
const REPLY = "_INBOX.bench.reply";
const HEADER = `NATS/1.0${CRLF}Bench: a header${CRLF}${CRLF}`;

export function peersOf(direction: Direction): { from: Peer; to: Peer } {
  const [from, to] = direction.split("-to-") as [Peer, Peer];
  return { from, to };
}

/** Number of clients that receive each message. */
export function copiesOf(spec: LoadSpec): number {
  return spec.fanout ?? 1;
}

function numberOf(spec: LoadSpec, index: number): number {
  return (spec.subjects > MANY ? FIRST_NUMBER_OF_MANY : FIRST_NUMBER) + index;
}

function subjectOf(spec: LoadSpec, index: number): string {
  return `bench.orders.${numberOf(spec, index)}`;
}

function sidOf(spec: LoadSpec, index: number): string {
  return String(numberOf(spec, index));
}

/** The subscriptions of a client for these subjects: subject and subscription id. */
export function subscriptionsOf(spec: LoadSpec, indexes: readonly number[]): [string, string][] {
  return indexes.map((index) => [subjectOf(spec, index), sidOf(spec, index)]);
}

/** The interest that a gateway or leaf node sends or receives. */
export function interestOf(spec: LoadSpec, indexes: readonly number[]): string[] {
  return indexes.map((index) => subjectOf(spec, index));
}

/** Message number `at` of a connection, as the generator sends it. */
export function sentText(spec: LoadSpec, index: number, at: number): string {
  const { from } = peersOf(spec.direction);
  const subject = subjectOf(spec, index);
  if (from === "client") return textOf(`${spec.headers === true ? "HPUB" : "PUB"} ${subject}`, spec, at);
  return textOf(relayed(from, subject, spec), spec, at);
}

/** The same message as it must arrive at the sink. */
export function arrivingText(spec: LoadSpec, index: number, at: number): string {
  const { to } = peersOf(spec.direction);
  const subject = subjectOf(spec, index);
  if (to === "client") {
    const verb = spec.headers === true ? "HMSG" : "MSG";
    return textOf(`${verb} ${subject} ${sidOf(spec, index)}`, spec, at);
  }
  return textOf(relayed(to, subject, spec), spec, at);
}

/** The first letters of a message at each kind of sink. No control line at that sink starts with them. */
export function markOf({ direction, headers }: LoadSpec): string {
  if (headers === true) return "H";
  return { client: "M", gateway: "R", leaf: "LM" }[peersOf(direction).to];
}

/** The subjects of one of `connections` connections: its share, or the only subject. They are shuffled with a
 *  fixed seed: an order that no cache can predict, and the same in every run. */
export function shareOf(spec: LoadSpec, connection: number, connections: number): number[] {
  if (spec.subjects < connections) return [connection % spec.subjects];
  const share: number[] = [];
  for (let index = connection; index < spec.subjects; index += connections) share.push(index);
  let seed = 0x2545f491;
  for (let at = share.length - 1; at > 0; at--) {
    seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0;
    const other = seed % (at + 1);
    [share[at], share[other]] = [share[other]!, share[at]!];
  }
  return share;
}

/** Messages to write repeatedly: whole passes through `share`, about a mebibyte, or less with many
 *  connections. */
export function messagesOf(spec: LoadSpec, share: readonly number[]): Uint8Array<ArrayBuffer> {
  const count = periodOf(spec, share);
  const period = Array.from({ length: count }, (_, at) => sentText(spec, share[at % share.length]!, at));
  const bytes = Buffer.from(period.join(""), "latin1");
  const least = Math.min(BATCH_BYTES_MIN, BATCHES_BYTES_MIN / spec.connections);
  const times = Math.ceil(least / bytes.length);
  const batch = new Uint8Array(bytes.length * times);
  for (let at = 0; at < times; at++) batch.set(bytes, at * bytes.length);
  return batch;
}

/** Number of messages of a connection before they repeat. */
export function periodOf(spec: LoadSpec, share: readonly number[]): number {
  const variants = variantsOf(spec.content ?? "text", spec.size);
  return share.length * Math.ceil(variants / share.length);
}

function relayed(peer: Peer, subject: string, spec: LoadSpec): string {
  const plain = peer === "leaf" ? "LMSG" : "RMSG";
  const verb = spec.headers === true ? "HMSG" : plain;
  return peer === "leaf" ? `${verb} ${subject}` : `${verb} ${ACCOUNT} ${subject}`;
}

/** `size` is the size of the payload; a header is added to it. */
function textOf(head: string, spec: LoadSpec, at: number): string {
  const reply = spec.reply === true ? ` ${REPLY}` : "";
  const payload = payloadOf(spec.content ?? "text", spec.size, at);
  if (spec.headers !== true) return `${head}${reply} ${spec.size}${CRLF}${payload}${CRLF}`;
  const sizes = `${HEADER.length} ${HEADER.length + spec.size}`;
  return `${head}${reply} ${sizes}${CRLF}${HEADER}${payload}${CRLF}`;
}
