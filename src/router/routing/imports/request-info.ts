// The `Nats-Request-Info` header, which identifies a requester to the exporting account. JetStream acts on
// its fields, so each one is written exactly when nats-server writes it. The header is always built from the
// requester's login. A header that the requester set itself is removed, because it could claim any identity.
// Source: rewrites.md §3.

import { Kind } from "../../../connection/session/kind.ts";
import { bytesOf, startsWith, textOf } from "../../../lib/bytes.ts";
import { nanosOf, timeText } from "../../../lib/go-time.ts";
import { jsonOf } from "../../../lib/json.ts";
import type { Frame } from "../../../protocol/frame.ts";
import { headerBlockOf, headerValue, withHeader } from "../../../protocol/headers.ts";
import { isJetStreamAck } from "../../../protocol/subject/reserved.ts";
import { TRUSTED_HEADERS } from "../../../protocol/subject-headers.ts";
import type { ClientSession } from "../../client/session.ts";
import type { LeafSession } from "../../leaf/session.ts";
import type { RoutingCore } from "../receivers/core.ts";
import type { ServiceImport } from "./imports.ts";

export const REQUEST_INFO = "Nats-Request-Info";
const TRUSTED_NAME = new RegExp(TRUSTED_HEADERS.join("|"), "gi");
const PULL_REQUEST = bytesOf("$JS.API.CONSUMER.MSG.NEXT.");
/** The body of an acknowledgement that also requests the next message. */
const ACK_NEXT = bytesOf("+NXT");
/** The end of the reply subject of a message in a fast batch. */
const FAST_BATCH = bytesOf(".$FI");
const USER_NKEY = /^U[A-Z2-7]{55}$/;

/** The session that sent a request. */
export type Requester = ClientSession | LeafSession;

/** The header's JSON. Fields that are undefined are left out. Source: ClientInfo in events.go. */
export interface RequestInfo {
  /** The requester's account. */
  readonly acc: string;
  /** The account that passed the request on, if it went through several imports. JetStream acts on the
   *  streams of this account, and on those of `acc` only if this field is absent. */
  readonly svc?: string;
  /** The round-trip time to the requester, in whole nanoseconds. */
  readonly rtt: number;
  /** The other clusters, nearest first. JetStream places a new stream in the first of them that has suitable
   *  servers, if the requester's own cluster has none. */
  readonly alts?: readonly string[] | undefined;
  /** The requester's own reply subject. It lets a consumer notice that a worker has left. */
  readonly reply?: string | undefined;
}

/** A request that has passed through a service import. */
export interface ImportedRequest {
  readonly service: ServiceImport;
  readonly info: RequestInfo;
  /** The request as it was before its first import. */
  readonly first: Frame;
}

/** A request that is about to pass through a service import. */
export interface ImportStep {
  /** The request in the importing account. */
  readonly frame: Frame;
  readonly from: Requester;
  readonly service: ServiceImport;
  /** The request's subject in the exporting account. */
  readonly subject: Uint8Array;
  /** The previous import, or null if this is the request's first. */
  readonly previous: ImportedRequest | null;
}

type RequestInfoCore = Pick<RoutingCore, "accounts" | "isSystem" | "options" | "outbounds" | "traffic">;

/** Returns what the exporting account learns about the requester. The first import decides whether a client's
 *  details are shared. For a leaf node, the previous import's `share` setting decides at each step. The
 *  system account always learns where the requester is, because it places streams accordingly. */
export function requestInfoFor(step: ImportStep, core: RequestInfoCore): RequestInfo {
  const { from, service, previous } = step;
  const isShared = (previous?.service ?? service).share;
  const who = previous !== null && from.kind === Kind.Client ? previous.info : describe(from, isShared, core);
  const info =
    previous === null
      ? { ...who, reply: replyToReport(step) }
      : { ...who, svc: core.accounts.text(service.importer), reply: previous.info.reply };
  return !isShared && (service.share || core.isSystem(service.exporter)) ? located(info, from, core) : info;
}

/** Returns a copy of the header block with `info` in place of any earlier `Nats-Request-Info`. */
export function withRequestInfo(headers: Uint8Array, info: object): Uint8Array {
  // A client chooses some of the fields, such as its name, and must not use them to repeat a header's name.
  const json = jsonOf(info).replace(TRUSTED_NAME, (name) => name.replace("-", "\\u002d"));
  return withHeader(headers, 0, headers.length, REQUEST_INFO, json);
}

/** Returns the header's value, or undefined if it is absent. */
export function requestInfo(headers: Uint8Array): string | undefined {
  return headerValue(headers, REQUEST_INFO);
}

function describe(from: Requester, isShared: boolean, core: RequestInfoCore): RequestInfo {
  // The round-trip time is 0 until the first PONG. Avoid that value, because the next server would omit it.
  const info = { acc: core.accounts.text(from.account), rtt: Math.max(1, nanosOf(from.keepalive.rttMillis)) };
  if (!isShared) return info;
  const connection = { start: timeText(from.log.clock, from.startedAt), host: from.remote.ip, id: from.id };
  return located({ ...connection, ...info, ...loginOf(from, info.acc), ...programOf(from) }, from, core);
}

function loginOf({ user, identity }: Requester, account: string): object {
  if (identity === null) return { user: some(user), issuer_key: USER_NKEY.test(user) ? account : undefined };
  const { issuer, name, tags } = identity.user;
  return { user, jwt: identity.jwt, issuer_key: issuer, name_tag: some(name), tags: some(tags) };
}

/** Returns what the peer has said about itself in its CONNECT. A hub that we dialed sends no CONNECT. */
function programOf(from: Requester): object {
  if (from.kind === Kind.Leaf) {
    const { serverName, version } = from.peer;
    return { ...(from.solicited ? {} : { name: some(serverName), ver: some(version) }), kind: "Leafnode" };
  }
  const { clientName, lang, version, webSocket } = from;
  const client_type = webSocket ? "websocket" : "nats";
  return { name: some(clientName), lang: some(lang), ver: some(version), kind: "Client", client_type };
}

function located(
  info: RequestInfo,
  from: Requester,
  { options, outbounds, traffic }: RequestInfoCore,
): RequestInfo {
  const server = from.kind === Kind.Leaf ? from.peer.serverName : options.client.serverName;
  const alts = [...(info.alts ?? []), ...outbounds.map(({ gateway }) => gateway)];
  const location = { server: some(server), cluster: some(traffic.cluster), alts: some(alts) };
  return { ...info, ...location };
}

/** Returns the requester's reply subject if JetStream needs it, which is for fast batches and pull requests.
 *  A pull request that a leaf node has already imported is an exception, because its reply is not the
 *  worker's. */
function replyToReport({ frame, from, subject }: ImportStep): string | undefined {
  const { buf, replyFrom, replyTo, payloadFrom, headerBytes, size } = frame;
  const isBatch = startsWith(buf, Math.max(replyFrom, replyTo - FAST_BATCH.length), replyTo, FAST_BATCH);
  if (isBatch) return textOf(buf, replyFrom, replyTo);
  const bodyFrom = payloadFrom + Math.max(0, headerBytes);
  const isPull = isJetStreamAck(subject, 0, subject.length)
    ? startsWith(buf, bodyFrom, payloadFrom + size, ACK_NEXT)
    : startsWith(subject, 0, subject.length, PULL_REQUEST);
  if (!isPull || (from.kind === Kind.Leaf && requestInfo(headerBlockOf(frame)))) return;
  return some(textOf(buf, replyFrom, replyTo));
}

/** Returns undefined for an empty value, so that the JSON leaves it out. */
function some<T extends string | readonly string[]>(value: T): T | undefined {
  return value.length > 0 ? value : undefined;
}
