// A gateway connection with another region, as statistics and monitoring see it. The shape is the same
// whether the connection ends at this server or passes through it as a tunnel.

import type { ModeHistory } from "../../connection/gateway/mode-history.ts";
import type { Session } from "../../connection/session/session.ts";
import type { GatewayInbound } from "../../router/gateway/inbound.ts";
import type { InboundAccount } from "../../router/gateway/inbound-account.ts";
import { GatewayOutbound } from "../../router/gateway/outbound.ts";
import type { OutboundAccount } from "../../router/gateway/outbound-account.ts";
import type { AdmittedConnection } from "../../tunnel/connection.ts";
import { TunnelAccount } from "../../tunnel/relay/accounts.ts";

export type Direction = "outbound" | "inbound";

export type GatewayAccount = InboundAccount | OutboundAccount | TunnelAccount;

export interface RegionConnection {
  /** The gateway name of the other end. */
  readonly gateway: string;
  readonly direction: Direction;
  /** The socket to the other region. */
  readonly session: Session;
  /** By account id. */
  readonly accounts: { get(account: number): GatewayAccount | undefined; keys(): Iterable<number> };
  /** The accounts that may have sent messages; empty for an inbound connection. */
  readonly senders: ReadonlyMap<number, OutboundAccount | TunnelAccount>;
  readonly modes: ModeHistory;
  /** The tunneled connection, or null if the connection ends at this server. */
  readonly tunneled: AdmittedConnection | null;
}

export function ownConnection(session: GatewayInbound | GatewayOutbound): RegionConnection {
  const { gateway, accounts, modes } = session;
  const common = { gateway, session, accounts, modes, tunneled: null };
  return session instanceof GatewayOutbound
    ? { ...common, direction: "outbound", senders: session.accounts.kept }
    : { ...common, direction: "inbound", senders: new Map() };
}

/** Describes a tunneled connection, which must have completed its handshake. */
export function tunneledConnection(tunneled: AdmittedConnection): RegionConnection {
  const { region: gateway, direction, wan, relay } = tunneled;
  const { all: accounts, modes } = relay.accounts;
  const senders = direction === "outbound" ? accounts : new Map();
  return { gateway, direction, session: wan, accounts, senders, modes, tunneled };
}

/** Returns the number of messages that each of the account's rules has denied, by rule name. Rules without
 *  hits have 0. */
export function deniedByRule(state: GatewayAccount): Map<string, number> {
  if (!(state instanceof TunnelAccount)) return state.ruleHits.byRule();
  return new Map([...state.rules.names.map((name) => [name, 0] as const), ...(state.denied ?? [])]);
}
