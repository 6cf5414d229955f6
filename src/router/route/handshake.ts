// The handshake of a route. The dialing end sends CONNECT, receives the other end's INFO, and answers with
// its own. With compression, each end sends INFO twice. Source: route.md §1, §2, §6.

import { loginFor } from "../../access/accounts/passwords.ts";
import type { ServerUrl } from "../../connection/dialing/server-url.ts";
import {
  type ActionOf,
  BEFORE_LOGIN,
  Handshake,
  type HandshakeTable,
  LEFT_TO_SESSION,
} from "../../connection/session/handshake.ts";
import { bytesOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { hash6 } from "../../lib/digest.ts";
import { type Connect, connect, readConnect } from "../../protocol/connect.ts";
import { type GossipMode, type PoolSlot, type RouteInfo, routeInfo } from "../../protocol/route-documents.ts";
import { routeConnectLine, routeInfoLine } from "../../protocol/route-writer.ts";
import { DEDICATED_ROUTE, OLD_ROUTE } from "../../protocol/verbs.ts";
import { clusterRefusal, connectRefusal, serverRefusal, slotRefusal } from "./admission.ts";
import { agreedPoolSize } from "./pool.ts";
import type { RouteSession } from "./session.ts";

/** A route that we dialed begins with the step AwaitingInfo. If there is a second route to the same server,
 *  the handshake may wait in the step Registering until the other end has decided which route stays. */
type RouteStep = "AwaitingConnect" | "AwaitingInfo" | "AwaitingCompressedInfo" | "Registering" | "Done";
type RouteResult = "Admitted" | "Plain" | "Compressed" | "Registered";

const BEFORE_INFO = {
  ...LEFT_TO_SESSION,
  Interest: ["Closed", "unexpected"],
  Late: ["Closed", "timeOut"],
} as const;

const STEPS: HandshakeTable<RouteStep, RouteResult, ActionOf<RouteHandshake>> = {
  AwaitingConnect: {
    ...BEFORE_LOGIN,
    CONNECT: ["AwaitingConnect", "checkLogin"],
    Admitted: ["AwaitingInfo", "admit"],
  },
  AwaitingInfo: {
    ...BEFORE_INFO,
    INFO: ["AwaitingInfo", "negotiate"],
    Plain: ["Registering", "identify"],
    Compressed: ["AwaitingCompressedInfo", "none"],
  },
  AwaitingCompressedInfo: { ...BEFORE_INFO, INFO: ["Registering", "identify"] },
  Registering: { ...LEFT_TO_SESSION, Registered: ["Done", "begin"], Late: ["Closed", "closeDuplicate"] },
  Done: LEFT_TO_SESSION,
};

/** The credentials that another server presented. */
export type RouteLogin = Pick<Connect, "user" | "pass">;

/** Describes a route that this server dials. */
export interface Solicited {
  readonly url: ServerUrl;
  /** The URL is configured, and not learned from another server. */
  readonly isExplicit: boolean;
  readonly gossipMode: GossipMode;
  readonly slot: PoolSlot;
}

export class RouteHandshake extends Handshake<RouteSession, RouteStep, RouteResult> {
  /** Sends the first line. */
  constructor(session: RouteSession) {
    const { options, solicited, egress, startedAt } = session;
    super(
      session,
      STEPS,
      solicited === null ? "AwaitingConnect" : "AwaitingInfo",
      startedAt + options.authTimeoutMillis,
    );
    if (solicited === null) this.#sendInfo(options.compression.mode);
    else egress.text(routeConnectLine(options.identity, ...loginFor(solicited.url, options)));
  }

  /** Checks the other server's CONNECT. Source: nats-server 2.15, processRouteConnect. */
  checkLogin(now: Millis): void {
    const { session } = this;
    const fields = session.readDocument(readConnect);
    if (fields === null) return;
    const asked = connect(fields, true);
    const refusal = connectRefusal(asked);
    if (refusal !== null) return session.refuse(...refusal);
    this.#authorize(asked, now);
  }

  #authorize(asked: Connect, now: Millis): void {
    const { session } = this;
    const isAdmitted = session.host.admits(asked, session);
    if (isAdmitted === "waits") return session.postpone((later) => this.#authorize(asked, later));
    if (!isAdmitted) {
      const why = `the login does not match cluster.authorization: user "${asked.user}"`;
      return session.refuse("Authentication Failure", why, "Authorization Violation");
    }
    const refusal = clusterRefusal(asked.cluster, session.options.identity.cluster);
    if (refusal !== null) return session.refuse(...refusal);
    session.identified({ login: asked });
    this.on("Admitted", now);
  }

  admit(now: Millis): void {
    this.session.startPings(now);
  }

  /** Agrees on compression. The end that dialed sends its INFO uncompressed, and the other end answers with a
   *  compressed one. */
  negotiate(now: Millis): void {
    const { session } = this;
    const info = this.#checkedInfo();
    if (info === null) return;
    const { compression } = session.options;
    const agreed = session.agreeOn(compression.mode, info.compression);
    if (agreed === null) return;
    if (agreed === "off") return this.on("Plain", now);
    if (session.solicited !== null) this.#sendInfo(agreed);
    session.compress(compression, agreed, now);
    // The other server may send all its interest in one block with its next INFO.
    session.allowLargeBlocks();
    if (session.solicited === null) this.#sendInfo(agreed);
    this.on("Compressed", now);
  }

  identify(now: Millis): void {
    const { session } = this;
    const info = this.#checkedInfo();
    if (info === null || !this.#joinPool(info)) return;
    if (session.solicited !== null) this.#sendInfo(session.compression);
    const { serverId, serverName, version, proto, headers, origins, isIsthmus, addresses } = info;
    const capabilities = { version, proto, headers, origins, isIsthmus };
    session.identified({ url: info.url, host: info.host, port: info.port });
    session.identified({ serverId, serverName, hash: bytesOf(hash6(serverId)), addresses, ...capabilities });
    if (!origins.removes) session.reader.verbs = OLD_ROUTE;
    this.#register(info, now);
  }

  /** Parses and checks the INFO in the frame. Returns null if the connection was closed because of it. */
  #checkedInfo(): RouteInfo | null {
    const { session } = this;
    const { options, solicited, host } = session;
    const fields = session.readDocument();
    if (fields === null) return null;
    const info = routeInfo(fields);
    const refusal = serverRefusal(info, fields.has("client_id"), options, solicited?.url ?? null);
    if (refusal !== null) session.refuse(...refusal);
    else if (info.serverId === options.identity.serverId) this.closeDuplicate();
    else if (solicited !== null && host.hasRoute(info.serverId, solicited.slot)) {
      // Close before sending our INFO: on receiving it, the other server might close the route that is in
      // use.
      session.identified({ serverId: info.serverId });
      this.closeDuplicate();
    }
    return session.closing === null ? info : null;
  }

  /** Determines which accounts this connection carries. Returns false, and closes the connection, if the two
   *  servers disagree about that. */
  #joinPool(info: RouteInfo): boolean {
    const { session } = this;
    const { options, solicited, share } = session;
    share.size = agreedPoolSize(options.poolSize, info);
    const { slot } = solicited ?? info;
    if (share.size === 0) {
      share.slot = 0;
      if (typeof slot === "number") return true;
      // A nats-server may open a dedicated route even though our INFO says that we use none, because it reads
      // that part of the INFO only after compression is negotiated.
      const text = `Not possible to have a dedicated route for account "${slot}" between those servers`;
      session.close("Protocol Violation", text);
      return false;
    }
    const refusal = slotRefusal(info, options);
    if (refusal !== null) session.refuse(...refusal);
    share.slot = slot;
    if (typeof slot === "string") {
      session.reader.verbs = DEDICATED_ROUTE;
      session.reader.bind(session.interest.bind(slot));
    }
    return refusal === null;
  }

  #register(info: RouteInfo, now: Millis): void {
    const { session } = this;
    const answer = session.host.routeReady(session, info, now);
    if (answer === "ready") this.on("Registered", now);
    else if (answer === "duplicate") this.closeDuplicate();
    else session.postpone((later) => this.#register(info, later));
  }

  begin(now: Millis): void {
    this.session.handshakeDone(now);
  }

  closeDuplicate(): void {
    this.session.close("Duplicate Route");
  }

  #sendInfo(compression: string): void {
    const { session } = this;
    const gossipMode = session.solicited?.gossipMode;
    const { identity } = session.options;
    const { size: poolSize, slot } = session.share;
    session.egress.text(routeInfoLine(identity, { compression, gossipMode, poolSize, slot }));
  }
}
