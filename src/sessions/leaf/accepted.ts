// A leaf node that connected to us. Handshake: INFO, optional compression, CONNECT, second INFO. Source:
// leafnode.md §2, §7, §9.2.

import type { EffectivePermissions } from "../../accounts/jwt/rights.ts";
import {
  ACCOUNT_FULL,
  type ConnectionLimits,
  endOf,
  type Identity,
  type Login,
} from "../../accounts/login.ts";
import { SubjectFilter } from "../../accounts/permission.ts";
import { ResponsePermissions } from "../../accounts/response-permissions.ts";
import { SubscribeFilter } from "../../accounts/subscribe-filter.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { LEAF_INTEREST_MAX, UNKNOWN_LINE_BYTES } from "../../lib/limits.ts";
import { base62 } from "../../lib/random.ts";
import { readConnect } from "../../protocol/connect.ts";
import { readObject } from "../../protocol/documents.ts";
import { type LeafConnect, leafConnect, leafInfo } from "../../protocol/leaf-documents.ts";
import {
  type LeafServerInfo,
  leafConnectedInfoLine,
  leafInfoLine,
  leafUpdateInfoLine,
} from "../../protocol/leaf-writer.ts";
import { type CloseReason, reasonOfError } from "../common/close.ts";
import type { Connection } from "../common/session.ts";
import type { StreamOptions } from "../common/stream.ts";
import type { CertificateNames } from "../common/transport.ts";
import type { LeafContext } from "./host.ts";
import type { LeafIdentity, LeafListenOptions } from "./options.ts";
import { LeafSession } from "./session.ts";

const NONCE_CHARACTERS = 15;
const EVERYTHING = { allow: null, deny: [] };

/** Errors that a leaf node sends right before it closes the connection. */
const ENDINGS: ReadonlySet<CloseReason> = new Set(["Loop Detected", "Maximum Message Payload Exceeded"]);

export class LeafAccepted extends LeafSession {
  readonly solicited = false;
  user = "";
  /** The text that the leaf node signs. */
  readonly nonce = base62(this.core.random, NONCE_CHARACTERS);
  readonly #own: LeafIdentity;
  readonly #authDeadline: Millis;
  certificate: CertificateNames | null;
  /** null: not a user of operator mode. */
  identity: Identity | null = null;
  #connected = false;
  readonly #offersStream = !this.transport.webSocket && this.host.offersStream;
  /** The accepted login, until the stream begins. */
  #admitted: readonly [LeafConnect, Login] | null = null;

  constructor(
    connection: Connection,
    context: LeafContext,
    private options: LeafListenOptions,
  ) {
    super(connection, context, true);
    const { egress, transport } = connection;
    this.#own = context.identity;
    this.certificate = transport.certificate;
    this.#authDeadline = connection.now + options.authTimeoutMillis;
    this.reader.lineMax = UNKNOWN_LINE_BYTES;
    this.reader.payloadMax = this.#own.maxPayload;
    egress.text(leafInfoLine(this.#info()));
    // TLS follows the first INFO. A WebSocket has its TLS already, or has none.
    this.wantsTls = options.tlsRequired && !transport.secure && !transport.webSocket;
  }

  protected get handshakeDeadline(): Millis {
    return this.#authDeadline;
  }

  protected onHandshakeDue(): void {
    this.close("Authentication Timeout", "Authentication Timeout");
  }

  override tlsEstablished(certificate: CertificateNames | null): void {
    this.certificate = certificate;
  }

  /** Sends the new URLs at which this cluster accepts leaf nodes. */
  announceUrls({ host, port, urls, webSocketUrls }: LeafListenOptions): void {
    this.options = { ...this.options, host, port, urls, webSocketUrls };
    if (this.ready && this.closing === null) this.egress.text(leafUpdateInfoLine(this.#info()));
  }

  /** Announces lame duck mode. nats-server does not send this to leaf nodes, but accepts it. */
  announceLameDuck(): void {
    if (this.ready && this.closing === null) this.egress.text(leafUpdateInfoLine(this.#info(), true));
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

  /** Applies new limits and permissions. Wider permissions cannot be sent to a connected leaf node, so it
   *  must reconnect if they changed. */
  changePermissions(limits: ConnectionLimits, permissions: EffectivePermissions | null): void {
    this.#limit(limits);
    if (this.rows.count > this.interestMax) {
      return this.close("Maximum Subscriptions Exceeded", "maximum subscriptions exceeded");
    }
    if (permissions === null || this.identity === null) return;
    const of = ({ publish, subscribe }: Pick<Login, "publish" | "subscribe">): string =>
      JSON.stringify([publish, subscribe]);
    if (of(permissions) === of(this.identity.user)) return;
    this.close("Authentication Failure", "Authorization Violation");
  }

  /** Applies the smaller of the server's and the account's limits. */
  #limit({ subs, payload }: ConnectionLimits): void {
    this.interestMax = subs < 0 ? LEAF_INTEREST_MAX : Math.min(LEAF_INTEREST_MAX, subs);
    const { maxPayload } = this.#own;
    this.reader.payloadMax = payload < 0 ? maxPayload : Math.min(maxPayload, payload);
  }

  protected get isKnown(): boolean {
    return this.#connected;
  }

  /** Before CONNECT, an INFO asks for compression; later ones have no effect. */
  protected onInfo(now: Millis): void {
    if (this.#connected) return;
    const { frame } = this.core;
    const { mode } = this.options.compression;
    if (this.encoder !== null || mode === "off" || mode === "not supported" || this.transport.webSocket) {
      return this.close("Authentication Failure", "Authorization Violation");
    }
    const fields = readObject(frame.buf, frame.lineFrom, frame.lineTo);
    if (fields === null) return this.protocolFault("json-unreadable");
    const { compression, maxPayload } = leafInfo(fields);
    // A leaf node without compression never sends it.
    if (maxPayload > 0) this.payload.max = maxPayload;
    const agreed = this.agreeOn(mode, compression ?? "");
    if (agreed === null || agreed === "off") return;
    this.compress(this.options.compression, agreed, now);
    this.egress.text(leafInfoLine(this.#info()));
  }

  protected onError(text: string): void {
    const said = reasonOfError(text);
    if (!this.#connected && said === null)
      return this.close("Authentication Failure", "Authorization Violation");
    this.lastError = text;
    // Before CONNECT our INFO may have shown the other end that it dialed the wrong address.
    const ends = said !== null && (!this.#connected || ENDINGS.has(said));
    const reason = ends ? said : null;
    const fields = reason === null ? this.fields : { ...this.fields, reason };
    this.log.error(`${this.name} - Leafnode Error ${text}`, fields);
    if (reason === "Maximum Message Payload Exceeded") this.host.payloadRefused(this);
    if (reason !== null) this.close(reason);
  }

  protected onConnect(now: Millis): void {
    if (this.#connected) return;
    const { frame } = this.core;
    const fields = readConnect(frame.buf, frame.lineFrom, frame.lineTo);
    if (fields === null) return this.protocolFault("json-unreadable");
    this.#authorize(leafConnect(fields), now);
  }

  #authorize(asked: LeafConnect, now: Millis): void {
    const login = asked.account === "" ? this.host.leafLogin(asked, this) : null;
    if (login === "waits") {
      return this.postpone((later) => this.#authorize(asked, later));
    }
    if (login === null) {
      const user = asked.user === "" ? "" : ` - User "${asked.user}"`;
      return this.refuse("Authentication Failure", `authentication error${user}`, "Authorization Violation");
    }
    if (this.#isRefused(asked, login)) return;
    if (asked.streamVersion === 0 || !this.#offersStream) return this.#begin(asked, login, now);
    this.#admitted = [asked, login];
    const owner = ownerOf(asked, login, this.certificate);
    const options = (): StreamOptions => this.host.streamOptions;
    this.requestStream({
      side: "acceptor",
      version: asked.streamVersion,
      owner,
      login: `${login.account} ${login.user}`,
      options,
    });
  }

  /** Not called if the connection continues the stream of an earlier session. */
  override streamBegins(now: Millis): void {
    this.#begin(...this.#admitted!, now);
    this.#admitted = null;
  }

  #begin(asked: LeafConnect, login: Login, now: Millis): void {
    if (login.isFull) return this.close("Maximum Account Connections Exceeded", ACCOUNT_FULL);
    this.user = login.user;
    this.identity = login.identity ?? null;
    this.#connected = true;
    this.isHub = !asked.isHub;
    this.isolated = this.options.isolate || asked.isolate;
    this.remoteName = asked.name === "" ? asked.serverId : asked.name;
    this.remoteServerId = asked.serverId;
    this.remoteVersion = asked.version;
    this.proto = asked.protocol;
    this.remoteAccount = asked.remoteAccount;
    this.cluster = asked.cluster;
    this.headers = asked.headers;
    if (this.encoder === null && asked.compressMode !== "") this.compression = asked.compressMode;
    this.bind(login.account);
    if (login.limits !== undefined) this.#limit(login.limits);
    this.reader.lineMax = this.limits.maxControlLine;
    this.in = new SubjectFilter(login.publish ?? EVERYTHING);
    const responses = login.identity?.user.allowResponses ?? login.responses ?? null;
    this.answers = responses && new ResponsePermissions(responses, () => this.core.now());
    this.groups = new SubscribeFilter(login.subscribe ?? EVERYTHING);
    this.out = this.groups.plain.alsoDenying({ deny: asked.denyPub });
    this.host.replaceDuplicate(this);
    this.#welcome(login);
    this.handshakeDone(now);
  }

  #welcome({ account, subscribe, publish }: Login): void {
    const remoteAccount = this.core.accounts.text(account);
    const isSystem = this.core.isSystem(account);
    const login = { remoteAccount, isSystem, import: subscribe, export: publish };
    this.egress.text(leafConnectedInfoLine(this.#info(), login));
  }

  /** Source: leafnode.md §2.2, §7. */
  #isRefused(asked: LeafConnect, login: Login): boolean {
    const refuse = (why: string, reason: CloseReason): true => {
      this.refuse(reason, why);
      return true;
    };
    const { cluster, gateway, lang } = asked;
    if (lang !== "") return refuse("attempted to connect to leaf node port", "Incorrect Port");
    if (/\s/.test(cluster)) return refuse("cluster name cannot contain spaces", "Protocol Violation");
    if (cluster === "_") return refuse("cluster name is reserved", "Protocol Violation");
    if (cluster !== "" && cluster === this.#own.cluster) {
      return refuse("remote leafnode has same cluster name", "Cluster Names Identical");
    }
    if (gateway !== "") {
      return refuse(`Rejecting connection from gateway "${gateway}" on the leafnode port`, "Wrong Gateway");
    }
    const { minVersion } = this.options;
    if (minVersion !== null && !isAtLeast(asked.version, minVersion)) {
      const text = `connection rejected since minimum version required is "${minVersion}"`;
      // Without this INFO, a current leaf node would not recognize a leaf node port and would reconnect too
      // early. Source: nats-server 2.15 server/leafnode.go, processLeafNodeConnect.
      if (asked.streamVersion === 0) this.#welcome(login);
      return refuse(text, "Minimum Version Required");
    }
    return false;
  }

  #info(): LeafServerInfo {
    const own = this.#own;
    const { options, transport } = this;
    const { mode } = options.compression;
    return {
      serverId: own.serverId,
      serverName: own.serverName,
      version: own.version,
      host: options.host,
      port: options.port,
      headers: true,
      maxPayload: own.maxPayload,
      cluster: own.cluster,
      clientId: this.id,
      nonce: this.nonce,
      urls: options.urls,
      webSocketUrls: options.webSocketUrls,
      tlsRequired: options.tlsRequired,
      tlsVerify: options.tlsVerify,
      compression: transport.webSocket ? "off" : mode === "not supported" ? null : mode,
      offersStream: this.#offersStream && this.encoder === null,
    };
  }
}

/** Returns the same text for each connection that one leaf node opens with the same login. Only it may
 *  continue a stream. */
function ownerOf(
  { name, remoteAccount }: LeafConnect,
  { account, user }: Login,
  certificate: CertificateNames | null,
): string {
  return JSON.stringify([account, user, name, remoteAccount, certificate?.all ?? []]);
}

/** Whether version x.y.z, with or without a suffix, is at least `least`; false if it is unreadable. */
function isAtLeast(version: string, least: string): boolean {
  const parts = (text: string): number[] => (/^v?(\d+)\.(\d+)\.(\d+)/.exec(text) ?? []).slice(1).map(Number);
  const own = parts(version);
  if (own.length === 0) return false;
  for (const [i, wanted] of parts(least).entries()) {
    if (own[i] !== wanted) return own[i]! > wanted;
  }
  return true;
}
