// The record that monitoring keeps of a closed connection. It holds only copied values, so that the session's
// memory can be released.

import type { Identity } from "../../access/accounts/login.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import type { Kind } from "../../connection/session/kind.ts";
import type { Address, Session } from "../../connection/session/session.ts";
import { truncatedText } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import type { LogFields } from "../../lib/log.ts";
import { ClientSession } from "../../router/client/session.ts";
import { GatewayInbound } from "../../router/gateway/inbound.ts";
import { GatewayOutbound } from "../../router/gateway/outbound.ts";
import { LeafAccepted } from "../../router/leaf/accepted.ts";
import { LeafSession } from "../../router/leaf/session.ts";
import { RouteSession } from "../../router/route/session.ts";
import { TunnelSession } from "../../tunnel/sockets/session.ts";

/** A closed connection, as monitoring shows it. */
export interface Closed {
  readonly session: EndedSession;
  readonly reason: CloseReason;
  readonly at: Millis;
}

/** A copy of the session's fields that monitoring reads. */
export class EndedSession {
  readonly id: number;
  readonly kind: Kind;
  readonly name: string;
  readonly fields: LogFields;
  readonly remote: Address;
  readonly startedAt: Millis;
  readonly lastActivity: Millis;
  readonly counters: readonly number[];
  readonly keepalive: { readonly rttMillis: Millis };
  readonly egress = NOTHING_WAITS;
  readonly lastError: string;
  /** The account's id; 0 if the connection never logged in, or was a gateway. */
  readonly account: number = 0;
  readonly webSocket: boolean = false;
  /** Whether monitoring lists the connection: true for a client, and for a leaf node after its handshake. */
  readonly isListed: boolean = false;
  readonly user: string = "";
  /** For a leaf node or route: the name of its server. For a gateway: its gateway name. */
  readonly clientName: string = "";
  readonly lang: string = "";
  readonly version: string = "";
  /** The identity of a JWT user, without the JWT itself. */
  readonly identity: ShownIdentity | null = null;

  constructor(session: Session) {
    const { id, kind, name, fields, remote, startedAt, lastActivity, counters, keepalive } = session;
    this.id = id;
    this.kind = kind;
    this.name = name;
    this.fields = fields;
    this.remote = { ip: remote.ip, port: remote.port };
    this.startedAt = startedAt;
    this.lastActivity = lastActivity;
    this.counters = [...counters];
    this.keepalive = { rttMillis: keepalive.rttMillis };
    this.lastError = truncatedText(session.lastError);
    if (session instanceof ClientSession) {
      this.account = session.account;
      this.webSocket = session.webSocket;
      this.isListed = true;
      this.user = truncatedText(session.user);
      this.clientName = truncatedText(session.clientName);
      this.lang = truncatedText(session.lang);
      this.version = truncatedText(session.version);
      this.identity = shown(session.identity);
    } else if (session instanceof GatewayInbound || session instanceof GatewayOutbound) {
      this.clientName = truncatedText(session.gateway);
    } else if (session instanceof TunnelSession) {
      this.clientName = truncatedText(session.region ?? session.serverName);
    } else if (session instanceof RouteSession) {
      this.clientName = truncatedText(session.peer.serverName);
    } else if (session instanceof LeafSession) {
      this.account = session.account;
      this.isListed = session.ready;
      this.clientName = truncatedText(session.peer.serverName);
      this.version = truncatedText(session.peer.version);
      if (!(session instanceof LeafAccepted)) return;
      this.user = truncatedText(session.user);
      this.identity = shown(session.identity);
    }
  }
}

const NOTHING_WAITS = { pendingBytes: 0 } as const;

/** The part of a JWT user's identity that connection lists show. */
export interface ShownIdentity {
  readonly user: Pick<Identity["user"], "bearer" | "issuer" | "tags">;
  readonly jwt: string;
}

function shown(identity: Identity | null): ShownIdentity | null {
  if (identity === null) return null;
  const { bearer, issuer, tags } = identity.user;
  return { user: { bearer, issuer, tags }, jwt: "" };
}
