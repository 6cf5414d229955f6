// A connection that we opened to a hub. Handshake: its INFO, optional TLS and compression, our CONNECT, its
// second INFO. Source: leafnode.md §2, §9.2, §11.

import { publicKeyOf, signNonce } from "../../accounts/nkey.ts";
import { type Permission, SubjectFilter } from "../../accounts/permission.ts";
import { bytesOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { digest } from "../../lib/digest.ts";
import { CONNECT_INFO_MILLIS } from "../../lib/limits.ts";
import { makeStreamId } from "../../lib/random.ts";
import { readObject } from "../../protocol/documents.ts";
import { type LeafInfo, leafInfo } from "../../protocol/leaf-documents.ts";
import { leafCompressionInfoLine, leafConnectLine } from "../../protocol/leaf-writer.ts";
import { type CloseReason, reasonOfError } from "../common/close.ts";
import type { Connection } from "../common/session.ts";
import { isPlain, type StreamOptions } from "../common/stream.ts";
import type { CertificateNames } from "../common/transport.ts";
import type { LeafContext } from "./host.ts";
import { HubSession } from "./hub-session.ts";
import type { HubLogin } from "./marks.ts";
import type { LeafRemoteOptions, LeafUrl } from "./options.ts";
import type { Awaited } from "./pair-memory.ts";
import type { LeafDialRequest } from "./remotes.ts";
import type { LeafSession } from "./session.ts";

/** What the handshake waits for. info: the hub's first INFO. tls: the TLS handshake. compressed: the INFO
 *  again, compressed. accepted: the INFO that answers CONNECT. done: nothing. */
type HandshakeStep = "info" | "tls" | "compressed" | "accepted" | "done";

/** Error texts for a step that did not come in time. After the handshake, that is the hub's interest list. */
const LATE: Record<HandshakeStep, string> = {
  info: "no INFO from the hub",
  tls: "TLS handshake timeout",
  compressed: "no INFO from the hub after the compression was negotiated",
  accepted: "no INFO from the hub after CONNECT",
  done: "no PONG from the hub after its subscriptions",
};

const LOOP_DELAY_MILLIS = 30_000;

/** Extra time before the next connection, by the hub's reason to close. Source: leafnode.md §5.2. */
const DELAYS: Partial<Record<CloseReason, Millis>> = {
  "Cluster Names Identical": LOOP_DELAY_MILLIS,
  "Loop Detected": LOOP_DELAY_MILLIS,
  "Minimum Version Required": 5_000,
};

/** Timeout of a TLS handshake after INFO. Source: leafnode.md §10. */
const TLS_MILLIS = 2_000;
const EVERYTHING: Permission = { allow: null, deny: [] };

export class LeafSolicited extends HubSession {
  /** Extra time before the next connection. Source: leafnode.md §10. */
  delayMillis: Millis = 0;
  #step: HandshakeStep = "info";
  #info: LeafInfo | null = null;
  #secure: boolean;

  readonly url: LeafUrl;
  /** The connection only replaces that of another server at this hub. */
  private readonly replaced: HubLogin | null;
  /** An active server waits for us to take over at its hub. */
  private readonly awaited: Awaited | null;

  constructor(connection: Connection, context: LeafContext, { remote, url, replaces }: LeafDialRequest) {
    super(connection, context, remote, secretOf(remote.options, url));
    const { options, identity, limits } = this;
    this.url = url;
    this.replaced = replaces ?? null;
    this.awaited = remote.pair.awaited;
    this.#secure = connection.transport.secure;
    this.imports = SubjectFilter.ALL.alsoDenying({ deny: options.denyImports });
    this.isolated = options.isolate;
    this.stepDeadline = connection.now + options.firstInfoTimeoutMillis;
    this.reader.payloadMax = identity.maxPayload;
    this.reader.lineMax = limits.maxControlLine;
    this.bind(context.core.accounts.idOf(options.account));
  }

  protected onHandshakeDue(now: Millis): void {
    if (this.isSettled(now)) return;
    this.lastError = LATE[this.#step];
    const fields = { ...this.fields, reason: "Stale Connection" };
    this.log.error(`${this.name} - Leafnode connection to ${this.#place}: ${this.lastError}`, fields);
    if (this.#step === "accepted") {
      this.close("Stale Connection", "Stale Leaf Node Connection - Closing");
    } else this.close("Stale Connection");
  }

  override tlsEstablished(_certificate: CertificateNames | null, now: Millis): void {
    if (this.#step !== "tls" || this.closing !== null) return;
    this.#secure = true;
    this.#compressOrConnect(this.#info!, now);
  }

  protected get isKnown(): boolean {
    return this.#step === "accepted" || this.#step === "done";
  }

  get #place(): string {
    return `${this.url.host}:${this.url.port}`;
  }

  /** A hub never sends CONNECT. */
  protected onConnect(): void {
    this.protocolFault("verb-unknown");
  }

  protected onError(text: string): void {
    this.lastError = text;
    const reason = reasonOfError(text);
    const fields = reason === null ? this.fields : { ...this.fields, reason };
    this.log.error(`${this.name} - Leafnode Error ${text}`, fields);
    if (reason === null) return;
    if (reason === "Maximum Message Payload Exceeded") this.host.payloadRefused(this);
    this.delayMillis = DELAYS[reason] ?? 0;
    this.close(reason);
  }

  override closeForLoop(): void {
    this.delayMillis = LOOP_DELAY_MILLIS;
    super.closeForLoop();
  }

  protected onInfo(now: Millis): void {
    const { frame } = this.core;
    const fields = readObject(frame.buf, frame.lineFrom, frame.lineTo);
    if (fields === null) return this.protocolFault("json-unreadable");
    const info = leafInfo(fields);
    if (this.#step === "info") return this.#greeted(info, now);
    if (this.#step === "compressed") return this.#connect(info, now);
    if (this.#step === "tls") return this.protocolFault("verb-unknown");
    this.#permit(info);
    this.#discover(info);
    if (this.#step === "accepted" && info.connectInfo) this.#up(info, now);
  }

  #greeted(info: LeafInfo, now: Millis): void {
    if (info.clientId <= 0 || info.gateway !== "" || (info.urls === null && !info.infoOnConnect)) {
      this.lastError = "attempted to connect to wrong port";
      const text = `Leafnode connection to ${this.#place}: ${this.lastError}`;
      return this.refuse("Incorrect Port", text, null);
    }
    if (/\s/.test(info.cluster))
      return this.close("Protocol Violation", "cluster name cannot contain spaces");
    if (info.cluster === "_") return this.close("Protocol Violation", "cluster name is reserved");
    this.#info = info;
    if ((info.tlsRequired || this.options.tlsRequired) && !this.#secure && !this.transport.webSocket) {
      this.#step = "tls";
      this.stepDeadline = now + TLS_MILLIS;
      this.wantsTls = true;
      return;
    }
    this.#compressOrConnect(info, now);
  }

  /** Whether the connection will be a stream. It has its own compression. A server with gateways may have a
   *  standby, which waits until the hub notices that the connection is lost. */
  #isStream({ streamVersion }: LeafInfo): boolean {
    const isPossible = streamVersion > 0 && this.encoder === null && !this.transport.webSocket;
    return isPossible && !this.core.hasGateways && !isPlain(this.host.streamOptions);
  }

  #compressOrConnect(info: LeafInfo, now: Millis): void {
    const { compression } = this.options;
    const mode = this.transport.webSocket || this.#isStream(info) ? "off" : compression.mode;
    const agreed = this.agreeOn(mode, info.compression ?? "");
    if (agreed === null) return;
    if (agreed === "off") return this.#connect(info, now);
    this.egress.text(leafCompressionInfoLine(info.clientId, agreed, this.identity.maxPayload));
    this.compress(compression, agreed, now);
    this.#step = "compressed";
    this.stepDeadline = now + this.options.firstInfoTimeoutMillis;
  }

  #connect(info: LeafInfo, now: Millis): void {
    const { identity, options, url } = this;
    if (info.serverId === identity.serverId) {
      this.delayMillis = LOOP_DELAY_MILLIS;
      const text = `Loop detected: ${this.#place} is this server`;
      return this.refuse("Loop Detected", text);
    }
    this.remoteName = info.serverName === "" ? info.serverId : info.serverName;
    this.proto = info.proto;
    this.remoteServerId = info.serverId;
    // Two appliances at one hub are given each message once, whatever its way through the cluster.
    const { awaited } = this;
    if (awaited !== null && awaited.hubsLeft > 0 && awaited.mark.hub !== info.serverId) {
      return this.close("Standby Moves");
    }
    if (this.replaced !== null && this.replaced.hub !== info.serverId) return this.close("Client Closed");
    const cluster = identity.loginCluster ?? identity.cluster;
    this.marks.place = { hub: info.serverId, cluster };
    this.remoteVersion = info.version;
    this.cluster = info.cluster;
    if (info.domain !== "") this.ownApi = bytesOf(`$JS.${info.domain}.API.`);
    this.setOrigin();
    this.headers = info.headers;
    if (info.maxPayload > 0) this.payload.max = info.maxPayload;
    const { credentials, nkeySeed } = options;
    const seed = credentials?.seed ?? nkeySeed;
    const isToken = url.user !== null && url.password === null;
    const beginsStream = this.#isStream(info);
    const earlier = this.host.remotes.earlierSession(this, beginsStream, now);
    if (earlier === "elsewhere") return;
    if (beginsStream) this.compression = nameOf(this.host.streamOptions);
    this.egress.text(
      leafConnectLine({
        version: identity.version,
        serverId: identity.serverId,
        name: identity.serverName,
        cluster,
        user: url.user,
        pass: url.password,
        authToken: isToken ? url.user : null,
        nkey: credentials === null && nkeySeed !== null ? publicKeyOf(nkeySeed) : null,
        jwt: credentials?.jwt ?? null,
        sig: seed === null ? null : signNonce(seed, info.nonce),
        headers: true,
        isHub: options.hub,
        denyPub: options.denyImports,
        isolate: options.requestIsolation,
        compressMode: this.compression,
        remoteAccount: this.core.accounts.text(this.account),
        beginsStream,
      }),
    );
    if (beginsStream) this.#requestStream(info.streamVersion, earlier);
    this.allowLargeBlocks(); // The hub's next lines are a list of all its interest.
    this.#permit({ ...info, import: null, export: null });
    this.#discover(info);
    if (!info.infoOnConnect) return this.#up(info, now);
    this.#step = "accepted";
    this.stepDeadline = now + CONNECT_INFO_MILLIS;
  }

  #requestStream(version: number, earlier: LeafSession | null): void {
    const options = (): StreamOptions => this.host.streamOptions;
    const id = makeStreamId(this.core.random);
    this.requestStream({ side: "dialer", version, id, earlier, options });
  }

  #up(info: LeafInfo, now: Millis): void {
    // Not checked earlier, since a hub normally refuses this itself, and then its log names the reason.
    if (this.cluster !== "" && this.cluster === this.identity.cluster) {
      this.delayMillis = LOOP_DELAY_MILLIS;
      const text = "remote leafnode has same cluster name";
      return this.refuse("Cluster Names Identical", `${text} "${this.cluster}"`, text);
    }
    this.remoteAccount = info.remoteAccount;
    if (this.replaced !== null) return this.close("Client Closed");
    this.#step = "done";
    this.joined(now);
  }

  /** Combines our own denied subjects with the hub's permissions. Source: leafnode.md §8. */
  #permit(info: LeafInfo): void {
    const { denyImports, denyExports } = this.options;
    if (this.ready && info.import === null && info.export === null) return;
    this.in = new SubjectFilter(info.import ?? EVERYTHING).alsoDenying({ deny: denyImports });
    this.out = new SubjectFilter(info.export ?? EVERYTHING).alsoDenying({ deny: denyExports });
    if (!this.ready) return;
    this.core.stale(this.account);
    this.interestSender.again();
  }

  #discover(info: LeafInfo): void {
    const urls = this.transport.webSocket ? info.webSocketUrls : (info.urls ?? []);
    // Only the first INFO of a connection says by an empty list that there are no other URLs.
    if (urls.length > 0 || !this.isKnown) this.host.remotes.discovered(this, urls);
  }
}

/** Like nats-server's names, such as s2_auto. */
function nameOf({ compression }: StreamOptions): string {
  return compression === "off" ? "off" : `zstd_${compression}`;
}

/** What appliances with the same configuration know, and clients of the cluster do not. */
function secretOf({ credentials, nkeySeed }: LeafRemoteOptions, { user, password }: LeafUrl): string {
  const login = credentials?.seed ?? nkeySeed ?? password ?? user;
  return login === null ? "" : digest("isthmus mark", login);
}
