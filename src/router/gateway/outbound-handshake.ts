// The handshake of an outbound gateway connection: the peer's INFO, then our CONNECT and INFO. It also checks
// that each later INFO is from the right cluster. Source: gateway.md §1.

import { loginFor } from "../../access/accounts/passwords.ts";
import { comparesAccounts, urlKey } from "../../connection/gateway/options.ts";
import {
  type ActionOf,
  Handshake,
  type HandshakeTable,
  LEFT_TO_SESSION,
} from "../../connection/session/handshake.ts";
import type { Millis } from "../../lib/clock.ts";
import { FIRST_INFO_MILLIS } from "../../lib/limits.ts";
import { makeLinkId } from "../../lib/random.ts";
import { isOwnRegion } from "../../lib/region-name.ts";
import { type GatewayInfo, gatewayInfo } from "../../protocol/documents.ts";
import { connectLine, HEARTBEAT_FIELD } from "../../protocol/gateway-writer.ts";
import { REPORT_FIELD } from "../../protocol/report.ts";
import { carriedBy } from "../../wan/compression/line-owners.ts";
import { isPlain, type ResumableOptions } from "../../wan/options.ts";
import type { GatewayOutbound } from "./outbound.ts";

type OutboundStep = "AwaitingInfo" | "Connecting" | "Introducing" | "AwaitingAnswer" | "Done";

/** - Greeted: the expected cluster has sent an INFO that describes itself.
 *  - Open: our CONNECT is written, and the resumable link has begun if there is one.
 *  - Introduced: the server has registered the connection, and our INFO is written.
 *  - Answered: the peer has sent any line other than -ERR. That counts as acceptance, because the protocol
 *    does not confirm a login. */
type OutboundResult = "Greeted" | "Open" | "Introduced" | "Answered";

const STEPS: HandshakeTable<OutboundStep, OutboundResult, ActionOf<OutboundHandshake>> = {
  AwaitingInfo: {
    ...LEFT_TO_SESSION,
    INFO: ["AwaitingInfo", "checkInfo"],
    Greeted: ["Connecting", "connect"],
    Interest: ["Closed", "unexpected"],
    Late: ["Closed", "timeOut"],
  },
  Connecting: { ...LEFT_TO_SESSION, Open: ["Introducing", "introduce"], Late: ["Closed", "timeOut"] },
  Introducing: { ...LEFT_TO_SESSION, Introduced: ["AwaitingAnswer", "start"] },
  AwaitingAnswer: { ...LEFT_TO_SESSION, Answered: ["Done", "confirm"] },
  Done: { ...LEFT_TO_SESSION, INFO: ["Done", "checkInfo"], Greeted: ["Done", "updateUrls"] },
};

export class OutboundHandshake extends Handshake<GatewayOutbound, OutboundStep, OutboundResult> {
  /** The INFO that caused the last Greeted event. */
  #info: GatewayInfo | null = null;
  #hasAnnouncedIdentities = false;

  constructor(session: GatewayOutbound) {
    super(session, STEPS, "AwaitingInfo", session.startedAt + FIRST_INFO_MILLIS);
  }

  get isIntroduced(): boolean {
    return this.step === "Done" || this.step === "AwaitingAnswer";
  }

  get isDone(): boolean {
    return this.step === "Done";
  }

  /** Whether our INFO has told the peer that the identities of our accounts will follow. */
  get hasAnnouncedIdentities(): boolean {
    return this.#hasAnnouncedIdentities;
  }

  checkInfo(now: Millis): void {
    const { session } = this;
    const fields = session.readDocument();
    if (fields === null) return;
    if (session.isRegionPeer && fields.has(HEARTBEAT_FIELD))
      return session.host.heartbeatReceived(session, fields.get(HEARTBEAT_FIELD), now);
    if (this.isDone && fields.has(REPORT_FIELD)) return session.reportReceived(fields.get(REPORT_FIELD));
    const info = gatewayInfo(fields);
    if (info.command === 1)
      return this.isDone ? session.host.urlsReceived(session, info.gateway, info.urls, now) : undefined;
    const { gateway: self, serverId, serverName } = session.options.identity;
    if (this.#info === null && info.command === 0) session.host.remotes.answered(session, info, now);
    if (session.closing !== null) return;
    if (info.serverId === serverId) {
      const text = `${urlKey(session.url)} is this server, "${self}"`;
      return session.refuse("Wrong Gateway", `Connection to gateway "${session.gateway}" rejected: ${text}`);
    }
    if (info.gateway === "") {
      return session.close(
        "Wrong Gateway",
        `Attempt to connect to gateway "${session.gateway}" using wrong port`,
      );
    }
    if (info.gateway === self && isOwnRegion(self, session.gateway)) {
      session.lastError = `${urlKey(session.url)} is "${self}" too; give each server its own gateway.name`;
      return session.refuse("Duplicate Server Name", session.lastError, null);
    }
    if (info.gateway !== session.gateway) {
      const text =
        `Connection from "${self}" rejected, wanted to connect to ` +
        `"${session.gateway}", this is "${info.gateway}"`;
      return session.close("Wrong Gateway", text);
    }
    if (info.command === 2 || info.command === 3) return this.isDone ? session.command(info, now) : undefined;
    if (info.command !== 0)
      return session.log.warn(`${session.name} - Unknown gateway command ${info.command}`);
    if (info.serverName !== "" && info.serverName === serverName) {
      const text = `remote server has a duplicate name: "${info.serverName}"`;
      session.lastError = text;
      return session.refuse("Duplicate Server Name", text, null);
    }
    this.#info = info;
    this.on("Greeted", now);
  }

  connect(now: Millis): void {
    const { session } = this;
    const info = this.#info!;
    session.identified(info);
    const isResumable = info.resumableVersion > 0 && !isPlain(session.host.resumableOptions(session.gateway));
    const earlier = session.host.remotes.earlierSession(session, isResumable, now);
    if (earlier === "elsewhere") return;
    const { url, options } = session;
    session.egress.text(connectLine(options.identity, ...loginFor(url, options), isResumable));
    if (isResumable) this.#requestResumable(earlier);
    else this.on("Open", now);
  }

  #requestResumable(earlier: GatewayOutbound | null): void {
    const { session } = this;
    const options = (): ResumableOptions => session.host.resumableOptions(session.gateway);
    const id = makeLinkId(session.core.random);
    session.requestResumable({ side: "dialer", id, earlier, options, carries: carriedBy(session.core) });
  }

  introduce(now: Millis): void {
    const { session } = this;
    // Messages may be routed to this session only from here on. A message written right after CONNECT would
    // be misread as the first frame of the resumable link.
    if (!session.host.outboundReady(session, this.#info!)) return session.close("Duplicate Remote Gateway");
    const { info, identities, options } = session.host;
    this.#hasAnnouncedIdentities = session.peer.hasReports && comparesAccounts(options, session.gateway);
    session.egress.bytes(this.#hasAnnouncedIdentities ? info.withIdentities : info.plain);
    identities.sendAll(session);
    this.on("Introduced", now);
  }

  start(now: Millis): void {
    const { session } = this;
    for (const account of session.host.accountsWithLeafs()) session.askForInterest(account);
    session.startPings(now);
  }

  confirm(now: Millis): void {
    this.session.host.outboundConfirmed(this.session, now);
  }

  updateUrls(now: Millis): void {
    const { gateway, urls } = this.#info!;
    this.session.host.urlsReceived(this.session, gateway, urls, now);
  }

  override timeOut(): void {
    const { session } = this;
    session.close("Stale Connection", "Stale Connection");
    session.lastError = `no INFO from ${urlKey(session.url)} within ${FIRST_INFO_MILLIS / 1_000} s`;
  }
}
