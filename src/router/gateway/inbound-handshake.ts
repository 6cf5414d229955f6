// The handshake of an inbound gateway connection: our INFO, then the peer's CONNECT and INFO. Source:
// gateway.md §1.2, §1.4.

import { rulesOf } from "../../access/border/rules.ts";
import { ownerOf } from "../../connection/gateway/admission.ts";
import { limitsKeyOf, offersResumable } from "../../connection/gateway/options.ts";
import {
  type ActionOf,
  BEFORE_LOGIN,
  Handshake,
  type HandshakeTable,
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
import { InboundMemory } from "./inbound-memory.ts";
import { sharingRegionOf } from "./region-limits.ts";

type InboundStep = "AwaitingConnect" | "AwaitingInfo" | "Done";

/** A repeated CONNECT must also be a valid login, but the connection keeps its first login. In later INFOs,
 *  we read only heartbeats and account identities (gateway.md §1.1). */
const STEPS: HandshakeTable<InboundStep, "Admitted", ActionOf<InboundHandshake>> = {
  AwaitingConnect: {
    ...BEFORE_LOGIN,
    CONNECT: ["AwaitingConnect", "checkLogin"],
    Admitted: ["AwaitingInfo", "admit"],
  },
  AwaitingInfo: {
    CONNECT: ["AwaitingInfo", "checkLogin"],
    INFO: ["Done", "identify"],
    Late: ["Closed", "timeOut"],
  },
  Done: { CONNECT: ["Done", "checkLogin"], INFO: ["Done", "readInfo"] },
};

export class InboundHandshake extends Handshake<GatewayInbound, InboundStep, "Admitted"> {
  /** Sends our INFO. */
  constructor(session: GatewayInbound) {
    const { options, host, egress, startedAt } = session;
    super(session, STEPS, "AwaitingConnect", startedAt + options.authTimeoutMillis);
    egress.bytes(host.info.greeting);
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
    session.login ??= login;
    session.isVerbose = asked.verbose;
    this.on("Admitted", now);
  }

  admit(now: Millis): void {
    const { session } = this;
    const login = session.login!;
    const { gateway, resumableVersion } = login.asked;
    session.gateway = gateway;
    session.region = sharingRegionOf(session.options, gateway);
    session.rules = rulesOf(session.host.options, gateway, session.core);
    session.memory = new InboundMemory(session, session.host.budgets.of(gateway));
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
    const fields = isPeer || session.sendsIdentities ? session.readDocument() : null;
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
    session.serverId = info.serverId;
    session.serverName = info.serverName;
    session.version = info.version;
    session.peerInterestOnly = info.interestOnly;
    session.readsReports = info.hasReports;
    session.sendsIdentities = info.hasIdentities;
    session.ready = true;
    session.reader.messageFault = null;
    session.useServerLimits();
    session.host.inboundReady(session, info, now);
    session.announceAll();
  }
}
