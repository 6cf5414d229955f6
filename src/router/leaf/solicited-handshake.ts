// The handshake of a connection to a hub: its INFO, optional TLS and compression, our CONNECT, its second
// INFO. Source: leafnode.md §2, §9.2, §11.

import { publicKeyOf, signNonce } from "../../access/jwt/nkey.ts";
import {
  type ActionOf,
  BEFORE_LOGIN,
  Handshake,
  type HandshakeTable,
  LEFT_TO_SESSION,
} from "../../connection/session/handshake.ts";
import { bytesOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { FENCE_LOGIN_MILLIS } from "../../lib/limits.ts";
import { makeLinkId } from "../../lib/random.ts";
import { type LeafInfo, leafInfo } from "../../protocol/leaf-documents.ts";
import { leafCompressionInfoLine, leafConnectLine } from "../../protocol/leaf-writer.ts";
import { carriedBy } from "../../wan/compression/line-owners.ts";
import { leafLimits } from "../../wan/frame.ts";
import { isPlain, type ResumableOptions } from "../../wan/options.ts";
import { closeForEarlyFault, clusterNameRefusal } from "./admission.ts";
import type { HubHost, HubSession } from "./hub-session.ts";
import type { LeafRemotes } from "./remotes.ts";
import type { LeafSession } from "./session.ts";
import type { LeafSolicited } from "./solicited.ts";

type SolicitedStep =
  "AwaitingInfo" | "AwaitingTls" | "Negotiating" | "AwaitingCompressedInfo" | "AwaitingWelcome" | "Done";

/** - TransportReady: TLS is established or not needed.
 *  - Welcomed: the hub has answered CONNECT with an INFO, or is too old to do so. */
type SolicitedResult = "NeedsTls" | "TransportReady" | "Plain" | "Compressed" | "Welcomed";

const BEFORE_CONNECT = { ...BEFORE_LOGIN, CONNECT: ["Closed", "unexpected"] } as const;

const STEPS: HandshakeTable<SolicitedStep, SolicitedResult, ActionOf<SolicitedHandshake>> = {
  AwaitingInfo: {
    ...BEFORE_CONNECT,
    INFO: ["AwaitingInfo", "checkHub"],
    NeedsTls: ["AwaitingTls", "startTls"],
    TransportReady: ["Negotiating", "negotiate"],
  },
  AwaitingTls: {
    ...BEFORE_CONNECT,
    INFO: ["Closed", "unexpected"],
    TransportReady: ["Negotiating", "negotiate"],
  },
  Negotiating: {
    ...LEFT_TO_SESSION,
    Plain: ["AwaitingWelcome", "connect"],
    Compressed: ["AwaitingCompressedInfo", "none"],
  },
  AwaitingCompressedInfo: { ...BEFORE_CONNECT, INFO: ["AwaitingWelcome", "connectCompressed"] },
  AwaitingWelcome: {
    ...LEFT_TO_SESSION,
    INFO: ["AwaitingWelcome", "update"],
    Welcomed: ["Done", "join"],
    Late: ["Closed", "giveUp"],
  },
  Done: { ...LEFT_TO_SESSION, INFO: ["Done", "update"] },
};

/** Timeout of a TLS handshake after INFO. Source: leafnode.md §10. */
const TLS_MILLIS = 2_000;

export interface SolicitedLeafHost extends HubHost {
  readonly remotes: LeafRemotes;
  /** Checks the account that the hub has named for our login. Returns a sentence that explains why it is the
   *  wrong account, or null if it is the right one. */
  checkAccount(session: HubSession): string | null;
}

export class SolicitedHandshake extends Handshake<LeafSolicited, SolicitedStep, SolicitedResult> {
  /** The hub's last INFO. */
  #info: LeafInfo | null = null;
  /** The error to report if the deadline passes. */
  #whyLate = "no INFO from the hub";

  constructor(session: LeafSolicited) {
    super(session, STEPS, "AwaitingInfo", session.startedAt + session.options.firstInfoTimeoutMillis);
  }

  get isDone(): boolean {
    return this.step === "Done";
  }

  checkHub(now: Millis): void {
    const { session } = this;
    const info = this.#readInfo();
    if (info === null) return;
    if (info.clientId <= 0 || info.gateway !== "" || (info.urls === null && !info.infoOnConnect))
      return session.fail("Incorrect Port", "attempted to connect to wrong port");
    const refusal = clusterNameRefusal(info.cluster);
    if (refusal !== null) return session.close(...refusal);
    const { secure, webSocket } = session.transport;
    const needsTls = (info.tlsRequired || session.options.tlsRequired) && !secure && !webSocket;
    this.on(needsTls ? "NeedsTls" : "TransportReady", now);
  }

  startTls(now: Millis): void {
    this.#waitUntil(now + TLS_MILLIS, "TLS handshake timeout");
    this.session.requestTls();
  }

  negotiate(now: Millis): void {
    const { session } = this;
    const info = this.#info!;
    const { compression, firstInfoTimeoutMillis } = session.options;
    // A fence connection (fence.ts) closes right after its login. It stays uncompressed, because setting up
    // compression would cost the hub more than the login itself.
    const isOff = session.transport.webSocket || session.fence !== null || this.#isResumable(info);
    const agreed = session.agreeOn(isOff ? "off" : compression.mode, info.compression ?? "");
    if (agreed === null) return;
    if (agreed === "off") return this.on("Plain", now);
    session.egress.text(leafCompressionInfoLine(info.clientId, agreed, session.own.maxPayload));
    session.compress(compression, agreed, now);
    this.#waitUntil(
      now + firstInfoTimeoutMillis,
      "no INFO from the hub after the compression was negotiated",
    );
    this.on("Compressed", now);
  }

  /** Whether the connection will be a resumable link, which has its own compression. Never true on a server
   *  with gateways, which may have a standby: a resumable link would delay the failover, because the hub
   *  would take longer to notice that the active server is gone. */
  #isResumable({ resumableVersion }: LeafInfo): boolean {
    const { session } = this;
    if (session.fence !== null) return false;
    const isPossible = resumableVersion > 0 && session.encoder === null && !session.transport.webSocket;
    return isPossible && !session.core.hasGateways && !isPlain(session.host.resumableOptions);
  }

  connectCompressed(now: Millis): void {
    if (this.#readInfo() !== null) this.connect(now);
  }

  connect(now: Millis): void {
    const { session } = this;
    const { own, options, url } = session;
    const info = this.#info!;
    this.#identify(info);
    if (session.closing !== null) return;
    const { credentials, nkeySeed } = options;
    const seed = credentials?.seed ?? nkeySeed;
    const isToken = url.user !== null && url.password === null;
    const beginsResumable = this.#isResumable(info);
    const earlier = session.host.remotes.earlierSession(session, beginsResumable, now);
    if (earlier === "elsewhere") return;
    if (beginsResumable) session.compression = nameOf(session.host.resumableOptions);
    session.egress.text(
      leafConnectLine({
        version: own.version,
        serverId: own.serverId,
        name: own.serverName,
        cluster: session.loginCluster,
        domain: own.domain,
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
        compressMode: session.compression,
        remoteAccount: session.core.accounts.text(session.account),
        beginsResumable,
      }),
    );
    if (beginsResumable) this.#requestResumable(earlier);
    session.allowLargeBlocks(); // The hub's next lines are a snapshot of all its interest.
    session.permit({ ...info, import: null, export: null });
    this.#discover(info, true);
    // nats-server answers only after it has built its snapshot of interest. Giving up earlier would only make
    // it build another one.
    const millis = session.fence === null ? session.snapshotMillis : FENCE_LOGIN_MILLIS;
    this.#waitUntil(now + millis, "no INFO from the hub after CONNECT");
    if (!info.infoOnConnect) this.on("Welcomed", now);
  }

  /** Stores the hub's properties from its INFO, or closes the connection if it leads to the wrong server. */
  #identify(info: LeafInfo): void {
    const { session } = this;
    const { own } = session;
    if (info.serverId === own.serverId) {
      const text = `Loop detected: ${session.address} is this server`;
      return session.refuse("Loop Detected", text);
    }
    const { serverId, version, proto, headers, cluster, domain } = info;
    const names = { serverId, serverName: info.serverName || serverId, cluster, domain };
    const ownApi = bytesOf(domain === "" ? "" : `$JS.${domain}.API.`);
    session.identified({ ...names, ownApi, version, proto, headers });
    if (session.fence?.isFor(serverId) === false) return session.close("Client Closed");
    session.payload.announce(info.maxPayload);
  }

  #requestResumable(earlier: LeafSession | null): void {
    const { session } = this;
    const options = (): ResumableOptions => session.host.resumableOptions;
    const id = makeLinkId(session.core.random);
    const carries = carriedBy(session.core, session.account);
    const reserve = () => leafLimits(session.reader.payloadMax);
    session.requestResumable({ side: "dialer", id, earlier, options, carries, reserve });
  }

  /** Applies an INFO that follows CONNECT, which may contain new permissions and URLs. */
  update(now: Millis): void {
    const info = this.#readInfo();
    if (info === null) return;
    if (this.session.payload.announce(info.maxPayload)) this.session.core.stale(this.session.account);
    this.session.permit(info);
    this.#discover(info, false);
    if (info.connectInfo) this.on("Welcomed", now);
  }

  #discover(info: LeafInfo, isFirst: boolean): void {
    const { session } = this;
    const urls = session.transport.webSocket ? info.webSocketUrls : (info.urls ?? []);
    // An empty list means "no other URLs" only in the first INFO of a connection.
    if (urls.length > 0 || isFirst) session.host.remotes.discovered(session, urls);
  }

  join(now: Millis): void {
    const { session } = this;
    const { cluster } = session.peer;
    // Check for equal cluster names only after CONNECT. That gives the hub the chance to refuse the
    // connection first, which it normally does, so that the reason appears in the hub's log too.
    if (cluster !== "" && cluster === session.own.cluster) {
      const text = "remote leafnode has same cluster name";
      return session.refuse("Cluster Names Identical", `${text} "${cluster}"`, text);
    }
    session.identified({ remoteAccount: this.#info!.remoteAccount });
    if (session.fence !== null) return session.close("Client Closed");
    const mismatch = session.host.checkAccount(session);
    if (mismatch !== null) return session.fail("Account Mismatch", mismatch);
    session.timeLogin(now);
    session.joined(now);
  }

  override timeOut(): void {
    this.session.fail("Stale Connection", this.#whyLate);
  }

  giveUp(now: Millis): void {
    if (this.session.fence === null) this.session.timeLogin(now);
    this.session.fail("Stale Connection", this.#whyLate, "Stale Leaf Node Connection - Closing");
  }

  override refuseFault(): void {
    closeForEarlyFault(this.session, this.session.reader.fault);
  }

  override unexpected(): void {
    closeForEarlyFault(this.session, "verb-unknown");
  }

  /** Parses the INFO in the frame. Returns null if it is unreadable, which closes the connection. */
  #readInfo(): LeafInfo | null {
    const fields = this.session.readDocument();
    this.#info = fields && leafInfo(fields);
    return this.#info;
  }

  #waitUntil(deadline: Millis, whyLate: string): void {
    this.deadline = deadline;
    this.#whyLate = whyLate;
  }
}

/** Returns the name of the link's compression, in the style of nats-server's names such as s2_auto. */
function nameOf({ compression }: ResumableOptions): string {
  return compression === "off" ? "off" : `zstd_${compression}`;
}
