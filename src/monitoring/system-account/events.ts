// Publishes events about connections in the system account: connects, disconnects, failed logins, and each
// account's connection count. An event is published only if there is interest. Source: nats-server 2.15,
// events.go.

import type { CloseReason } from "../../connection/session/close.ts";
import type { Session } from "../../connection/session/session.ts";
import type { Millis } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { nanosOf, timeText } from "../../lib/go-time.ts";
import { jsonOf } from "../../lib/json.ts";
import { GLOBAL_ACCOUNT } from "../../router/auth/configured-users.ts";
import { ClientSession } from "../../router/client/session.ts";
import { LeafSession } from "../../router/leaf/session.ts";
import type { Core } from "../../server/router-core.ts";
import type { AccountStat } from "../api/shapes/clients.ts";
import { identityFields, nameTag } from "../endpoints/account-jwt.ts";
import { accstatz } from "../endpoints/accstatz.ts";
import { type JsonObject, omitEmpty } from "../query/response.ts";
import type { Sliced } from "../query/slices.ts";
import type { SystemOptions } from "./options.ts";
import type { OwnServer } from "./own-server.ts";

/** Minimum interval between two full counts. A full count computes each account's statistics, for which it
 *  adds up the traffic of all connections. */
const COUNT_MILLIS = 1_000;
/** Interval at which unchanged counts are published again. */
const REPEAT_MILLIS = 30_000;

/** The value in `#nextCountAt` for a count that must be published as soon as possible. */
const DUE: Millis = 0;

/** Close reasons of failed or revoked logins. */
const REFUSALS: readonly CloseReason[] = [
  "Authentication Failure",
  "Authentication Expired",
  "Credentials Revoked",
];

type ClientOrLeaf = ClientSession | LeafSession;

interface Disconnect {
  readonly reason: CloseReason;
  /** The user name that the client sent, also if the login failed. */
  readonly requestedUser: string;
  readonly at: Millis;
}

export class ConnectionEvents {
  readonly #core: Core;
  /** The accounts whose connection counts are published, each with the time of its next publication. */
  readonly #nextCountAt = new Map<string, Millis>();
  /** The count that was published last, by account. */
  readonly #published = new Map<string, AccountStat>();
  #notBefore: Millis = 0;
  #isLameDuck = false;

  constructor(
    private readonly options: SystemOptions,
    private readonly server: OwnServer,
  ) {
    this.#core = options.source.core;
  }

  joined(session: Session, now: Millis): void {
    if (!isClientOrLeaf(session) || session.account === 0) return;
    const account = this.#accountOf(session);
    this.#countChanged(account);
    if (session instanceof LeafSession) this.#publishLeafConnect(account);
    const subject = `$SYS.ACCOUNT.${account}.CONNECT`;
    if (!this.#core.system.isWanted(subject)) return;
    this.#publish(subject, {
      ...this.server.event("client_connect", now),
      client: this.#client(session, null),
    });
  }

  ended(session: Session, reason: CloseReason, requestedUser: string, at: Millis): void {
    if (!isClientOrLeaf(session)) return;
    const end = { reason, requestedUser, at };
    if (REFUSALS.includes(reason))
      this.#publishDisconnect(`$SYS.SERVER.${this.server.id}.CLIENT.AUTH.ERR`, session, end);
    const account = this.#accountOf(session);
    this.#publishDisconnect(`$SYS.ACCOUNT.${account}.DISCONNECT`, session, end);
    if (session.account !== 0) this.#countChanged(account);
  }

  /** Publishes all connection counts as 0 from now on, so that our clients can reconnect to other servers
   *  without exceeding their account's connection limit. Lowering a count at each disconnect could be too
   *  late for that client's next login. nats-server also forgets the counts of a server in lame duck mode,
   *  until the next count arrives. Source: nats-server, remoteServerShutdown. */
  lameDuck(): void {
    this.#isLameDuck = true;
    for (const account of this.#published.keys()) this.#countChanged(account);
  }

  /**
   * Publishes a changed connection count at once, and reuses the traffic figures that were last published.
   * Other servers check the account's connection limit against the sum of all servers' counts. With a stale
   * count, they could refuse a client that has just disconnected here.
   */
  #countChanged(account: string): void {
    this.#nextCountAt.set(account, DUE);
    const last = this.#published.get(account);
    if (last !== undefined && last.total_conns !== this.#connections(account).total_conns)
      this.#publishCount(account, last);
  }

  #connections(account: string) {
    if (this.#isLameDuck) return { conns: 0, leafnodes: 0, total_conns: 0 };
    const core = this.#core;
    const conns = core.logins.members.clientCount(account);
    const leafnodes = core.leafs?.linkedCount(core.accounts.idOf(account)) ?? 0;
    return { conns, leafnodes, total_conns: conns + leafnodes };
  }

  #publishCount(account: string, full: AccountStat): void {
    const count = { ...full, ...this.#connections(account) };
    this.#published.set(account, count);
    const event = { ...this.server.event("account_connections"), ...count };
    for (const subject of this.#wantedCounts(account)) this.#publish(subject, event);
  }

  tick(now: Millis): void {
    if (now < this.#notBefore) return;
    // Use forEach, which allocates no entries: this runs ten times a second, and garbage lengthens GC pauses.
    const due: string[] = [];
    this.#nextCountAt.forEach((at, account) => {
      if (at <= now) due.push(account);
    });
    if (due.length === 0) return;
    this.#notBefore = now + COUNT_MILLIS;
    for (const account of due) this.#nextCountAt.set(account, now + REPEAT_MILLIS);
    // nats-server does not publish counts of the global account.
    const wanted = due.filter(
      (account) => account !== GLOBAL_ACCOUNT && this.#wantedCounts(account).length > 0,
    );
    if (wanted.length === 0 || this.options.defer(() => this.#publishCounts(wanted))) return;
    for (const account of wanted) this.#nextCountAt.set(account, DUE); // The queue is full; retry later.
  }

  *#publishCounts(accounts: readonly string[]): Sliced<void> {
    const counts = yield* this.#counts();
    for (const account of accounts) {
      yield;
      const count = counts.get(account);
      if (count === undefined) continue;
      if (count.total_conns === 0 && this.#nextCountAt.get(account) !== DUE)
        this.#nextCountAt.delete(account);
      this.#publishCount(account, count);
    }
  }

  /** Responds with the account's connection count. Sends nothing if the account has no connections. */
  *answerCount(account: string, reply: Uint8Array): Sliced<void> {
    const count = (yield* this.#counts()).get(account);
    if (reply.length === 0 || count === undefined || count.total_conns === 0 || this.#isLameDuck) return;
    this.#core.system.publish(reply, jsonOf({ ...this.server.event("account_connections"), ...count }));
  }

  /** Announces to all servers the accounts that have leaf nodes here. */
  publishLeafConnects(): void {
    const core = this.#core;
    for (const account of core.leafs?.accountsInUse() ?? [])
      this.#publishLeafConnect(core.accounts.text(account));
  }

  /**
   * Announces a leaf node in this account, which makes other servers send all its interest (leafnode.md §18).
   */
  #publishLeafConnect(account: string): void {
    const core = this.#core;
    const subject = `$SYS.ACCOUNT.${account}.LEAFNODE.CONNECT`;
    if (!core.hasGateways || !core.system.isWanted(subject)) return;
    this.#publish(subject, { server: this.server.head(), acc: account });
  }

  #wantedCounts(account: string): string[] {
    const subjects = [`$SYS.SERVER.ACCOUNT.${account}.CONNS`, `$SYS.ACCOUNT.${account}.SERVER.CONNS`];
    return subjects.filter((subject) => this.#core.system.isWanted(subject));
  }

  *#counts(): Sliced<ReadonlyMap<string, AccountStat>> {
    const { account_statz } = yield* accstatz(this.options.source, { unused: true });
    return new Map(account_statz.map((each) => [each.acc, each]));
  }

  #publishDisconnect(subject: string, session: ClientOrLeaf, end: Disconnect): void {
    if (!this.#core.system.isWanted(subject)) return;
    const { counters } = session;
    this.#publish(subject, {
      ...this.server.event("client_disconnect", end.at),
      client: this.#client(session, end),
      sent: { msgs: counters[Count.InMessages], bytes: counters[Count.InBytes] },
      received: { msgs: counters[Count.OutMessages], bytes: counters[Count.OutBytes] },
      reason: end.reason,
    });
  }

  #publish(subject: string, event: JsonObject): void {
    this.#core.system.publish(subject, jsonOf(event));
  }

  /** A connection that has not logged in counts as part of the global account. */
  #accountOf({ account }: ClientOrLeaf): string {
    return account === 0 ? GLOBAL_ACCOUNT : this.#core.accounts.text(account);
  }

  /** `end` is null while the connection is open. */
  #client(session: ClientOrLeaf, end: Disconnect | null): JsonObject {
    const core = this.#core;
    const account = this.#accountOf(session);
    return {
      start: timeText(core.environment.clock, session.startedAt),
      host: session.remote.ip,
      id: session.id,
      acc: account,
      ...omitEmpty({ user: end?.requestedUser }),
      ...omitEmpty(userFields(session)),
      ...(end === null
        ? {}
        : omitEmpty({
            rtt: nanosOf(session.keepalive.rttMillis),
            stop: timeText(core.environment.clock, end.at),
          })),
      name_tag: nameTag(core, account),
      ...kindOf(session),
    };
  }
}

function userFields(session: ClientOrLeaf): JsonObject {
  if (session instanceof ClientSession) {
    const { user, clientName: name, lang, version: ver, identity } = session;
    return { user, name, lang, ver, ...identityFields(identity) };
  }
  return { user: session.user, name: session.peer.serverName, ...identityFields(session.identity) };
}

function kindOf(session: ClientOrLeaf): JsonObject {
  if (session instanceof LeafSession) return { kind: "Leafnode" };
  return { kind: "Client", client_type: session.webSocket ? "websocket" : "nats" };
}

function isClientOrLeaf(session: Session): session is ClientOrLeaf {
  return session instanceof ClientSession || session instanceof LeafSession;
}
