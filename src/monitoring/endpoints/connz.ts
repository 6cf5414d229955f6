// /connz: open and closed connections of clients and leaf nodes. Gateways are in /gatewayz. Source:
// monitoring.md, nats-server 2.15.

import { Kind } from "../../connection/session/kind.ts";
import { bytesOf, truncatedTexts } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { timeText } from "../../lib/go-time.ts";
import { collides } from "../../protocol/subject/match.ts";
import { isValidSubject } from "../../protocol/subject/subject.ts";
import { GLOBAL_ACCOUNT } from "../../router/auth/configured-users.ts";
import { ClientSession } from "../../router/client/session.ts";
import { LeafSession } from "../../router/leaf/session.ts";
import type { Core } from "../../server/router-core.ts";
import { EndedSession, type ShownIdentity } from "../../server/statistics/ended.ts";
import type { Client, Connz } from "../api/shapes/clients.ts";
import type { SubjectFields } from "../api/shapes/parts.ts";
import {
  declared,
  flag,
  int,
  type Option,
  type OptionValue,
  parsed,
  SUBS,
  text,
  uint,
} from "../query/options.ts";
import { pick } from "../query/pick.ts";
import { QueryError, type Subs } from "../query/query.ts";
import { head, ListLimits, omitEmpty, page } from "../query/response.ts";
import { forEachInSlices, Pace, rowsOf, type Sliced } from "../query/slices.ts";
import type { RouterSource } from "../query/source.ts";
import { identityFields, nameTag } from "./account-jwt.ts";
import { connectionFields, inAccount, linkedLeafs, tlsFields } from "./connection.ts";
import { orderNamed } from "./listing.ts";
import { peerSubjects } from "./peer-subjects.ts";
import { EVERY_SUBJECT, subscriptionLists, subscriptionsIn } from "./subject-list.ts";

const STATES = ["open", "closed", "all"] as const;

/** The option `state` is a name in a URL, but an index into STATES in a JSON body. */
const STATE: Option<(typeof STATES)[number]> = {
  members: { state: "int" },
  read: ({ query, body }) => STATES[Number(body.get("state"))] ?? query.state(),
};

export const CONNZ_OPTIONS = declared(
  {
    auth: flag("auth", "auth"),
    subs: SUBS,
    offset: int("offset", "offset"),
    limit: int("limit", "limit"),
    /** 0 selects all connections. */
    cid: uint("cid", "cid"),
    state: STATE,
    /** null selects both clients and leaf nodes. */
    kind: parsed(text("kind"), kindOf),
    /** For each of the next four filters, "" selects all connections. */
    user: text("user", "user"),
    account: text("acc", "acc"),
    mqttClient: text("mqtt_client", "mqtt_client"),
    filterSubject: parsed(text("filter_subject", "filter_subject"), (subject) =>
      subject === ">" ? "" : subject,
    ),
    sort: parsed(text("sort", "sort"), (name) => orderNamed(name, ORDERS) || "cid"),
  },
  "Connz",
);

type ConnzOptions = OptionValue<typeof CONNZ_OPTIONS>;

function checkCombination({ sort, state, filterSubject, account }: ConnzOptions): void {
  if ((sort === "stop" || sort === "reason") && state !== "closed")
    throw new QueryError(`sort by ${sort} only valid on closed connections`);
  if (filterSubject !== "" && account === "")
    throw new QueryError("filter by subject only valid with account filtering");
}

/** Parses the option `kind`, whose values are those of the response field `kind`. */
function kindOf(name: string): typeof Kind.Client | typeof Kind.Leaf | null {
  if (name === "") return null;
  if (name === "Client") return Kind.Client;
  if (name === "Leafnode") return Kind.Leaf;
  throw new QueryError(`invalid kind: ${name}, must be Client or Leafnode`);
}

export function* connz(source: RouterSource, options: ConnzOptions): Sliced<Connz> {
  checkCombination(options);
  const { core } = source;
  const now = core.now();
  const { offset, limit } = page(options.offset, options.cid > 0 ? 1 : options.limit);
  const isKnown = options.account === "" || core.hasAccount(core.accounts.idOf(options.account));
  const ofAccount = inAccount(core, options.account);
  const isListed = ({ session }: Listed): boolean =>
    isKnown && (options.kind === null || session.kind === options.kind) && ofAccount(session);
  const open = options.state === "closed" ? [] : yield* openEntries(core, isListed);
  const closed = options.state === "open" ? [] : closedEntries(core).filter(isListed);
  const { cid, user, mqttClient, filterSubject, sort, subs } = options;
  // As in nats-server, the subject filter applies only to open connections.
  const interested = filterSubject === "" ? open : yield* interestedIn(core, open, filterSubject);
  const { items: shown, total } = yield* pick([...interested, ...closed], {
    // There is no MQTT listener, so no client has an MQTT id.
    wanted: ({ session }) =>
      mqttClient === "" && (cid === 0 || session.id === cid) && (user === "" || userOf(session) === user),
    order: [(entry) => ORDERS[sort](entry, now), ORDERS.cid],
    offset,
    limit,
  });
  const subjects = subs === "none" ? null : yield* subjectsOf(core, shown, subs);
  const connections = yield* rowsOf(shown, (entry) => ({
    ...entryFields(source, entry, options, now),
    ...subjects?.get(entry.session.id),
  }));
  return {
    ...head(source),
    num_connections: shown.length,
    total,
    offset,
    limit,
    connections: isKnown ? connections : null,
  };
}

/** Returns the subjects of each open connection in `entries`, by connection id. */
function* subjectsOf(core: Core, entries: readonly Listed[], subs: Subs): Sliced<Map<number, SubjectFields>> {
  if (subs === "detail") yield* core.forwarder.flushDeliveries();
  const limits = new ListLimits();
  const leafs = entries.map(({ session }) => session).filter((session) => session instanceof LeafSession);
  const ofLeafs = yield* peerSubjects(core, leafs, EVERY_SUBJECT, limits);
  const lists = new Map<number, SubjectFields>();
  for (const { session } of entries) {
    const { id } = session;
    if (session instanceof LeafSession) lists.set(id, ofLeafs.get(id)!.fields(session.rows.count, subs));
    if (session instanceof ClientSession)
      lists.set(id, yield* subscriptionLists(core, session, subs, limits));
    yield;
  }
  return lists;
}

function* interestedIn(core: Core, entries: readonly Listed[], filter: string): Sliced<Listed[]> {
  const bytes = bytesOf(filter);
  if (!isValidSubject(bytes, 0, bytes.length)) return [];
  const found: Listed[] = [];
  const pace = new Pace();
  for (const entry of entries) {
    if (pace.isOver()) yield;
    if (!(entry.session instanceof ClientSession)) continue;
    for (const subscription of subscriptionsIn(entry.session)) {
      const subject = core.subscriptions.subject(subscription);
      const isFound = collides(bytes, 0, bytes.length, subject, 0, subject.length);
      if (isFound) found.push(entry);
      if (pace.isOver(subject.length)) yield;
      if (isFound) break;
    }
  }
  return found;
}

function entryFields(source: RouterSource, entry: Listed, options: ConnzOptions, now: Millis): Client {
  const { core } = source;
  const { session, stop, reason } = entry;
  const account = core.accounts.text(session.account);
  return {
    ...connectionFields(core.environment.clock, session, subscriptionCount(session), stop ?? now),
    ...(stop === null ? {} : { stop: timeText(core.environment.clock, stop), reason }),
    ...omitEmpty(truncatedTexts(softwareOf(session))),
    ...(session instanceof EndedSession ? {} : tlsFields(source, session, options.auth)),
    ...(options.auth
      ? omitEmpty({
          authorized_user: userOf(session),
          account: account === GLOBAL_ACCOUNT ? "" : account,
          name_tag: nameTag(core, account),
          ...identityFields(identityOf(session)),
        })
      : {}),
  };
}

/** nats-server does not report a language for leaf nodes. */
function softwareOf(session: Listed["session"]): Pick<Client, "name" | "lang" | "version"> {
  if (session instanceof LeafSession) return { name: session.peer.serverName, version: session.peer.version };
  return { name: session.clientName, lang: session.lang, version: session.version };
}

function userOf(session: Listed["session"]): string {
  return "user" in session ? session.user : "";
}

/** Returns the identity with which the peer logged in. */
function identityOf(session: Listed["session"]): ShownIdentity | null {
  return "identity" in session ? session.identity : null;
}

function* openEntries(core: Core, isListed: (entry: Listed) => boolean): Sliced<Listed[]> {
  const entries: Listed[] = [];
  yield* forEachInSlices([...core.clients.all, ...linkedLeafs(core)], (session) => {
    const entry = { session, stop: null, reason: "" };
    if (isListed(entry)) entries.push(entry);
  });
  return entries;
}

function closedEntries(core: Core): Listed[] {
  const ended = core.past.recent.toArray().filter(({ session }) => session.isListed);
  return ended.map(({ session, reason, at }) => ({ session, stop: at, reason }));
}

/** A connection to list; `stop` is null while it is open. */
export interface Listed {
  readonly session: ClientSession | LeafSession | EndedSession;
  readonly stop: Millis | null;
  readonly reason: string;
}

function subscriptionCount(session: Listed["session"]): number {
  if (session instanceof EndedSession) return 0;
  return session instanceof LeafSession ? session.rows.count : session.subscriptions.size;
}

type Figure = (entry: Listed, now: Millis) => number | string;

const counter =
  (index: number): Figure =>
  ({ session }) =>
    session.counters[index]!;

/** The sort keys. Larger numbers come first, so ascending orders are negated. */
const ORDERS = {
  cid: ({ session }) => -session.id,
  start: ({ session }) => -session.id,
  subs: ({ session }) => subscriptionCount(session),
  pending: ({ session }) => session.egress.pendingBytes,
  msgs_to: counter(Count.OutMessages),
  msgs_from: counter(Count.InMessages),
  bytes_to: counter(Count.OutBytes),
  bytes_from: counter(Count.InBytes),
  last: ({ session }) => session.lastActivity,
  idle: ({ session }, now) => now - session.lastActivity,
  uptime: ({ session, stop }, now) => session.startedAt - (stop ?? now),
  stop: ({ stop }) => stop ?? 0,
  reason: ({ reason }) => reason,
  rtt: ({ session }) => session.keepalive.rttMillis,
} as const satisfies Record<string, Figure>;
