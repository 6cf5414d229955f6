// Keeps the server's client connections. It creates their sessions, and serves them as their ClientHost.

import type { LoginResult } from "../../access/accounts/login.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import { InterestKind } from "../../connection/session/kind.ts";
import type { Millis } from "../../lib/clock.ts";
import type { Connect } from "../../protocol/connect.ts";
import type { ConfiguredUsers } from "../auth/configured-users.ts";
import type { ClientOptions, SharedClientOptions } from "../client/options.ts";
import { type ClientHost, ClientSession } from "../client/session.ts";
import type { Subscription, SubscriptionTable } from "../client/subscriptions.ts";
import type { Pair } from "../sidecar/failover/failover.ts";
import type { OpenSocket, PeerCore } from "./core.ts";
import type { Routes } from "./routes.ts";

interface ClientsCore extends PeerCore, Pick<ClientHost, "subscriptions"> {
  readonly options: { readonly client: SharedClientOptions };
  readonly users: Pick<ConfiguredUsers, "authRequired" | "asksSignatures">;
  readonly routes: Pick<Routes, "gossip">;
  readonly pair: Pick<Pair, "admit"> | null;
}

/** If one message uses up more subscriptions, they are removed in slices, like those of a closed client.
 *  Fewer are removed at once, so that they never wait behind the removals of another tenant. */
const USED_UP_AT_ONCE_MAX = 100;

export class Clients implements ClientHost {
  /** All client sessions, including closing ones, until they have ended. */
  readonly all = new Set<ClientSession>();
  readonly subscriptions: SubscriptionTable;
  #tcpOptions: ClientOptions;
  #webSocketOptions: ClientOptions;

  constructor(private readonly core: ClientsCore) {
    this.subscriptions = core.subscriptions;
    this.#tcpOptions = this.options(false);
    this.#webSocketOptions = this.options(true);
  }

  accept(socket: Required<OpenSocket>): ClientSession {
    const { core } = this;
    const options = socket.transport.webSocket ? this.#webSocketOptions : this.#tcpOptions;
    const session = new ClientSession(core.connection(socket, options.pendingMax), options, core, this);
    // Log at debug level, as in nats-server: there may be thousands per second.
    if (session.log.debugs) session.log.debug(`${session.name} - Client connection created`, session.fields);
    this.all.add(session);
    // A standby sends no INFO. After an INFO, nats.js would wait for its timeout before it tries the next
    // URL.
    core.pair?.admit(session);
    if (session.closing === null) session.greet();
    if (this.all.size > core.options.client.maxConnections) {
      session.close("Maximum Connections Exceeded", "maximum connections exceeded");
    }
    return session;
  }

  /** Applies the current options to connected and future clients. */
  renew(now: Millis): void {
    this.#tcpOptions = this.options(false);
    this.#webSocketOptions = this.options(true);
    for (const client of this.all)
      client.reconfigure(client.webSocket ? this.#webSocketOptions : this.#tcpOptions, now);
  }

  /** Options of a client session, including those that its INFO shows. */
  options(webSocket: boolean): ClientOptions {
    const { users, options, routes } = this.core;
    const login = { authRequired: users.authRequired(webSocket), asksSignatures: users.asksSignatures };
    return { ...options.client, ...login, webSocket, connectUrls: routes.gossip.clientUrls(webSocket) };
  }

  // ---- called by sessions ----

  login(asked: Connect, from: ClientSession): LoginResult {
    this.core.system.loggingIn(from, asked.user || asked.nkey);
    return this.core.logins.login(asked, from);
  }

  subscribed(subscription: Subscription, buf: Uint8Array, from: number, to: number, now: Millis): boolean {
    this.core.subscriptions.add(subscription);
    const { session, queue, id } = subscription;
    const { account, id: owner } = session;
    const holder = InterestKind.Client;
    subscription.row = this.core.interest.add({
      account,
      buf,
      from,
      to,
      queue,
      holder,
      owner,
      tag: id,
      weight: 1,
    });
    if (subscription.row === 0) this.core.subscriptions.remove(subscription);
    else this.core.recentInterest(account, buf, from, to, now);
    return subscription.row !== 0;
  }

  unsubscribed(subscription: Subscription, isSilent = false): void {
    this.core.interest.remove(subscription.row, isSilent);
    this.core.subscriptions.remove(subscription);
  }

  usedUp(subscriptions: readonly Subscription[]): void {
    const ended = subscriptions.filter((each) => each.session.subscriptions.delete(each));
    if (ended.length <= USED_UP_AT_ONCE_MAX) {
      for (const each of ended) this.unsubscribed(each);
      return;
    }
    this.core.cleanup.removeSubscriptions(ended.values(), this.unsubscribed.bind(this));
    for (const account of new Set(ended.map(({ session }) => session.account))) this.core.stale(account);
  }

  unsubscribeAll({ account, subscriptions }: ClientSession): void {
    if (subscriptions.size === 0) return;
    this.core.cleanup.removeSubscriptions(subscriptions.takeAll(), this.unsubscribed.bind(this));
    if (!this.core.cleanup.isIdle) this.core.stale(account);
  }

  clientEnded(session: ClientSession, reason: CloseReason, now: Millis): void {
    this.all.delete(session);
    this.core.logins.members.remove(session);
    if (session.log.debugs) {
      const account = this.core.accounts.text(session.account);
      const said = account === "" ? "" : ` - Account: "${account}"`;
      const fields = { ...session.fields, account, reason };
      session.log.debug(`${session.name} - Client connection closed: ${reason}${said}`, fields);
    }
    this.core.ended(session, reason, now);
  }
}
