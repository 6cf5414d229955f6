// A leaf node connection that this server has accepted. It applies the permissions and limits of the leaf
// node's login. Source: leafnode.md §2, §7, §8.

import {
  ACCOUNT_FULL,
  allowsNoSubscription,
  type ConnectionLimits,
  endOf,
  type Login,
  SUBSCRIPTIONS_FULL,
} from "../../access/accounts/login.ts";
import type { EffectivePermissions } from "../../access/jwt/rights.ts";
import { ResponsePermissions } from "../../access/permissions/response-permissions.ts";
import { SubscribeFilter } from "../../access/permissions/subscribe-filter.ts";
import { type CloseReason, reasonOfError } from "../../connection/session/close.ts";
import type { Connection } from "../../connection/session/session.ts";
import type { CertificateNames } from "../../connection/session/transport.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { LEAF_INTEREST_MAX, UNKNOWN_LINE_BYTES } from "../../lib/limits.ts";
import { base62 } from "../../lib/random.ts";
import type { LeafConnect } from "../../protocol/leaf-documents.ts";
import {
  type LeafServerInfo,
  leafConnectedInfoLine,
  leafUpdateInfoLine,
} from "../../protocol/leaf-writer.ts";
import { AcceptedHandshake, type AcceptedLeafHost } from "./accepted-handshake.ts";
import type { LeafListenOptions } from "./options.ts";
import { LeafSession, type LeafSetup } from "./session.ts";

const NONCE_CHARACTERS = 15;
const EVERYTHING = { allow: null, deny: [] };

/** Errors that a leaf node sends right before it closes the connection. */
const ENDINGS: ReadonlySet<CloseReason> = new Set(["Loop Detected", "Maximum Message Payload Exceeded"]);

export class LeafAccepted extends LeafSession {
  declare readonly host: AcceptedLeafHost;
  readonly solicited = false;
  /** The text that the leaf node signs. */
  readonly nonce = base62(this.core.random, NONCE_CHARACTERS);
  protected readonly handshake: AcceptedHandshake;
  /** As for a client, the login sets these two fields, and a reload may rename the user. */
  declare user: string;
  declare identity: LeafSession["identity"];
  certificate: CertificateNames | null;
  readonly offersResumable: boolean;
  #isUntrusted = false;

  constructor(
    connection: Connection,
    setup: LeafSetup<AcceptedLeafHost>,
    public options: LeafListenOptions,
  ) {
    super(connection, setup, { isSpoke: true });
    const { transport } = connection;
    this.certificate = transport.certificate;
    this.offersResumable = !transport.webSocket && this.host.offersResumable;
    this.reader.lineMax = UNKNOWN_LINE_BYTES;
    this.reader.payloadMax = this.own.maxPayload;
    this.handshake = new AcceptedHandshake(this);
    // TLS normally starts after the first INFO. A WebSocket connection has already settled whether it uses
    // TLS.
    if (options.tlsRequired && !transport.secure && !transport.webSocket) this.requestTls();
  }

  override get isUntrusted(): boolean {
    return this.#isUntrusted;
  }

  protected get handshakeDeadline(): Millis {
    return this.handshake.deadline;
  }

  protected onHandshakeDue(now: Millis): void {
    this.handshake.on("Late", now);
  }

  protected override onTls(certificate: CertificateNames | null): void {
    this.certificate = certificate;
  }

  /** Sends the new URLs at which this cluster accepts leaf nodes. */
  announceUrls({ host, port, urls, webSocketUrls }: LeafListenOptions): void {
    this.options = { ...this.options, host, port, urls, webSocketUrls };
    if (this.ready && this.closing === null) this.egress.text(leafUpdateInfoLine(this.ownInfo()));
  }

  /** Announces lame duck mode. nats-server does not send this to leaf nodes, but accepts it. */
  announceLameDuck(): void {
    if (this.ready && this.closing === null) this.egress.text(leafUpdateInfoLine(this.ownInfo(), true));
  }

  override get deadline(): Millis {
    return this.closing === null ? Math.min(super.deadline, endOf(this.identity, this.log.clock)) : NEVER;
  }

  override tick(now: Millis): void {
    if (now < endOf(this.identity, this.log.clock)) super.tick(now);
    else this.close("Authentication Expired", "User Authentication Expired");
  }

  get webSocket(): boolean {
    return this.transport.webSocket;
  }

  /** Applies new limits and permissions. If the permissions have changed, the connection is closed so that
   *  the leaf node logs in again, because wider permissions cannot be sent to a connected leaf node. */
  changePermissions(limits: ConnectionLimits, permissions: EffectivePermissions | null): void {
    this.#limit(limits);
    if (this.rows.count > this.rights.interestMax) {
      return this.close("Maximum Subscriptions Exceeded", SUBSCRIPTIONS_FULL);
    }
    if (permissions === null || this.identity === null) return;
    const of = ({ publish, subscribe }: Pick<Login, "publish" | "subscribe">): string =>
      JSON.stringify([publish, subscribe]);
    if (of(permissions) !== of(this.identity.user)) this.close("Configuration Changed");
  }

  /** Applies the smaller of the server's and the account's limits. */
  #limit({ subs, payload }: ConnectionLimits): void {
    this.grant({ interestMax: subs < 0 ? LEAF_INTEREST_MAX : Math.min(LEAF_INTEREST_MAX, subs) });
    const { maxPayload } = this.own;
    this.reader.payloadMax = payload < 0 ? maxPayload : Math.min(maxPayload, payload);
  }

  protected onError(text: string): void {
    const said = reasonOfError(text);
    if (!this.ready && said === null) return this.close("Authentication Failure", "Authorization Violation");
    this.lastError = text;
    // An -ERR can come before CONNECT, if our INFO has shown the peer that it dialed the wrong address.
    const ends = said !== null && (!this.ready || ENDINGS.has(said));
    const reason = ends ? said : null;
    const fields = reason === null ? this.fields : { ...this.fields, reason };
    this.log.error(`${this.name} - Leafnode Error ${text}`, fields);
    if (reason === "Maximum Message Payload Exceeded") this.host.payloadRefused(this);
    if (reason !== null) this.close(reason);
  }

  override resumableBegins(now: Millis): void {
    this.handshake.on("ResumableBegins", now);
  }

  /** Applies the parts of an accepted login that a new JWT or a reload checks and changes. They cannot wait
   *  for begin(), because the leaf node decides when its resumable link begins. */
  loggedIn({ user, identity, limits }: Login): void {
    this.user = user;
    this.identity = identity ?? null;
    if (limits !== undefined) this.#limit(limits);
  }

  /** Applies the rest of the login, and completes the handshake. */
  begin(asked: LeafConnect, login: Login, now: Millis): void {
    if (login.isFull) return this.close("Maximum Account Connections Exceeded", ACCOUNT_FULL);
    if (allowsNoSubscription(login)) return this.close("Maximum Subscriptions Exceeded", SUBSCRIPTIONS_FULL);
    const { serverId, version, protocol: proto, headers, cluster, domain, remoteAccount } = asked;
    const names = { serverId, serverName: asked.name || serverId, cluster, domain, remoteAccount };
    const role = { isSpoke: !asked.isHub, isolated: this.options.isolate || asked.isolate };
    this.identified({ ...names, ...role, version, proto, headers });
    if (this.encoder === null && asked.compressMode !== "") this.compression = asked.compressMode;
    this.bind(login.account);
    this.beginSending(login.account, "edge server", this.peer.serverName);
    this.reader.lineMax = this.limits.maxControlLine;
    const responses = login.responses ?? null;
    const answers = responses && new ResponsePermissions(responses, () => this.core.now());
    const groups = new SubscribeFilter(login.subscribe ?? EVERYTHING, this.core.filters);
    const out = groups.plain.alsoDenying({ deny: asked.denyPub });
    const permitted = { in: this.core.filters.of(login.publish ?? EVERYTHING), out };
    this.grant({ ...permitted, permitted, groups, answers });
    this.#isUntrusted = out.hasAllowList;
    this.host.replaceDuplicate(this);
    this.welcome(login);
    this.handshakeDone(now);
  }

  /** Sends the INFO that answers CONNECT. */
  welcome({ account, subscribe, publish }: Login): void {
    const remoteAccount = this.core.accounts.text(account);
    const isSystem = this.core.isSystem(account);
    const login = { remoteAccount, isSystem, import: subscribe, export: publish };
    this.egress.text(leafConnectedInfoLine(this.ownInfo(), login));
  }

  ownInfo(): LeafServerInfo {
    const { own, options, transport } = this;
    const { mode } = options.compression;
    return {
      serverId: own.serverId,
      serverName: own.serverName,
      version: own.version,
      host: options.host,
      port: options.port,
      headers: true,
      maxPayload: this.reader.payloadMax,
      cluster: own.cluster,
      domain: own.domain,
      clientId: this.id,
      nonce: this.nonce,
      urls: options.urls,
      webSocketUrls: options.webSocketUrls,
      tlsRequired: options.tlsRequired,
      tlsVerify: options.tlsVerify,
      compression: transport.webSocket ? "off" : mode === "not supported" ? null : mode,
      offersResumable: this.offersResumable && this.encoder === null,
    };
  }
}
