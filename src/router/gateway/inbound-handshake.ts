// The handshake of an inbound gateway connection: our INFO, then the peer's CONNECT and INFO. Source:
// gateway.md §1.2, §1.4.

import { type GatewayLogin, ownerOf } from "../../connection/gateway/admission.ts";
import { limitsKeyOf, offersResumable } from "../../connection/gateway/options.ts";
import {
  type ActionOf,
  BEFORE_LOGIN,
  Handshake,
  type HandshakeTable,
  LEFT_TO_SESSION,
} from "../../connection/session/handshake.ts";
import type { Millis } from "../../lib/clock.ts";
import { isOwnRegion } from "../../lib/region-name.ts";
import { IDENTITY_FIELD, readIdentity } from "../../protocol/account-identity.ts";
import { type Connect, connect, readConnect } from "../../protocol/connect.ts";
import { gatewayInfo } from "../../protocol/documents.ts";
import { HEARTBEAT_FIELD } from "../../protocol/gateway-writer.ts";
import { carriedBy } from "../../wan/compression/line-owners.ts";
import type { ResumableOptions } from "../../wan/options.ts";
import type { GatewayInbound } from "./inbound.ts";

type InboundStep = "AwaitingConnect" | "AwaitingInfo" | "Done";

/** - Admitted: a CONNECT has a valid login.
 *  - Identified: the peer's INFO agrees with its login. */
type InboundResult = "Admitted" | "Identified";

/** A repeated CONNECT must also be a valid login, but the connection keeps its first login. In later INFOs,
 *  we read only heartbeats and account identities (gateway.md §1.1). */
const STEPS: HandshakeTable<InboundStep, InboundResult, ActionOf<InboundHandshake>> = {
  AwaitingConnect: {
    ...BEFORE_LOGIN,
    CONNECT: ["AwaitingConnect", "checkLogin"],
    Admitted: ["AwaitingInfo", "admit"],
  },
  AwaitingInfo: {
    ...LEFT_TO_SESSION,
    CONNECT: ["AwaitingInfo", "checkLogin"],
    INFO: ["AwaitingInfo", "identify"],
    Identified: ["Done", "allowMessages"],
    Late: ["Closed", "timeOut"],
  },
  Done: { ...LEFT_TO_SESSION, CONNECT: ["Done", "checkLogin"], INFO: ["Done", "readInfo"] },
};

export class InboundHandshake extends Handshake<GatewayInbound, InboundStep, InboundResult> {
  /** The login that caused the last Admitted event. */
  #login: GatewayLogin | null = null;

  /** Sends our INFO. */
  constructor(session: GatewayInbound) {
    const { options, host, egress, startedAt } = session;
    super(session, STEPS, "AwaitingConnect", startedAt + options.authTimeoutMillis);
    egress.bytes(host.info.greeting);
  }

  get isDone(): boolean {
    return this.step === "Done";
  }

  /** @hot Whether the peer's latest CONNECT has asked for +OK after each message. */
  get isVerbose(): boolean {
    return this.#login?.asked.verbose === true;
  }

  checkLogin(now: Millis): void {
    const { session } = this;
    const fields = session.readDocument(readConnect);
    if (fields === null) return;
    const asked = connect(fields, true);
    if (asked.gateway === "") return session.close("Incorrect Port", "attempted to connect to gateway port");
    this.#authorize(asked, now);
  }

  #authorize(asked: Connect, now: Millis): void {
    const { session } = this;
    const login = { asked, certificate: session.transport.certificate };
    const refusal = session.host.refusalOf(login, session);
    if (refusal === "waits") return session.postpone((later) => this.#authorize(asked, later));
    if (refusal?.why === "") return session.close(refusal.reason, refusal.answer);
    if (refusal !== null) return session.refuse(refusal.reason, refusal.why, refusal.answer);
    this.#login = login;
    this.on("Admitted", now);
  }

  admit(now: Millis): void {
    const { session } = this;
    const login = this.#login!;
    const { gateway, resumableVersion } = login.asked;
    session.loggedIn(login);
    session.startPings(now);
    if (resumableVersion === 0 || !offersResumable(session.options.resumable)) return;
    const options = (): ResumableOptions => session.host.resumableOptions(gateway);
    const entry = `gateway ${limitsKeyOf(session.options, gateway)}`;
    const admits = (links: number): boolean => session.memory.budget.admitsLinks(links, session.core.now());
    const reserve = () => session.memory.budget.reserveLink();
    session.requestResumable({
      side: "acceptor",
      owner: ownerOf(login),
      login: entry,
      options,
      admits,
      carries: carriedBy(session.core),
      reserve,
    });
  }

  readInfo(now: Millis): void {
    const { session } = this;
    const isPeer = isOwnRegion(session.options.identity.gateway, session.gateway);
    const fields = isPeer || session.peer.hasIdentities ? session.readDocument() : null;
    const identity = readIdentity(fields?.get(IDENTITY_FIELD));
    if (identity !== null) session.host.identities.received(session, ...identity);
    const heartbeat = isPeer ? fields?.get(HEARTBEAT_FIELD) : undefined;
    if (heartbeat !== undefined) session.host.heartbeatReceived(session, heartbeat, now);
  }

  identify(now: Millis): void {
    const { session } = this;
    const fields = session.readDocument();
    if (fields === null) return;
    const info = gatewayInfo(fields);
    const { gateway, serverName } = session.options.identity;
    if (info.gateway === "") {
      return session.close("Wrong Gateway", `Attempt to connect to gateway "${gateway}" using wrong port`);
    }
    if (info.gateway !== session.gateway) {
      const text = `INFO names gateway "${info.gateway}", but CONNECT named "${session.gateway}"`;
      return session.refuse("Wrong Gateway", text);
    }
    if (info.serverName !== "" && info.serverName === serverName) {
      const text = `remote server has a duplicate name: "${info.serverName}"`;
      return session.refuse("Duplicate Server Name", text);
    }
    session.identified(info);
    this.on("Identified", now);
    session.host.inboundReady(session, info, now);
    session.announceAll();
  }

  allowMessages(): void {
    const { session } = this;
    session.reader.messageFault = null;
    session.useServerLimits();
  }
}
