// The shape of /gatewayz.

import type {
  ConnectionInfo,
  RemoteFields,
  ResponseHead,
  SubjectFields,
  TcpFields,
  TrafficClassFields,
} from "./parts.ts";

export interface Gatewayz extends ResponseHead {
  readonly name?: string;
  readonly host?: string;
  readonly port?: number;
  /** The servers of our own region. Present only if our gateway name has the form `region/server`. */
  readonly region?: OwnRegion;
  /** The other regions, by name. */
  readonly regions?: Readonly<Record<string, OtherRegion>>;
  /** By gateway name. As in nats-server, null if the requested one is unknown. */
  readonly outbound_gateways: Readonly<Record<string, OutboundGateway>> | null;
  readonly inbound_gateways: Readonly<Record<string, readonly GatewayEntry[]>>;
  /**
   * Only for a tunnel. Each gateway entry above is then the sum of all connections with that region since the
   * start.
   */
  readonly tunnel?: { readonly cluster: RemoteFields; readonly connections: readonly TunneledConnection[] };
}

/**
 * A gateway connection that passes through a tunnel. `connection` describes its socket to the other region.
 */
export interface TunneledConnection {
  readonly region: string;
  readonly direction: "outbound" | "inbound";
  /** The names of the nats-servers that dialed and accepted the connection. */
  readonly from: string;
  readonly to: string;
  /** Only for outbound connections: the name of the other region's tunnel; absent if that region has none. */
  readonly via?: string;
  /** "paused" means that the resumable link is waiting for a new socket, and "closing" that the last messages
   *  are being sent. */
  readonly state: "connected" | "paused" | "closing";
  readonly connection: GatewayConnection;
}

/** The entry of an inbound connection. The entry of an outbound connection extends it. */
export interface GatewayEntry extends GatewayAccounts {
  readonly configured: boolean;
  readonly connection: GatewayConnection;
  readonly server_name?: string;
  readonly version?: string;
}

/**
 * The entry of an outbound connection. `connection.cid` is 0 while the region is down, or in a tunnel while
 * no connection to that region passes through it.
 */
export interface OutboundGateway extends GatewayEntry, RemoteFields, TrafficClassFields {
  readonly resumptions?: number;
  readonly usage: UsageByDate;
}

export interface GatewayConnection extends ConnectionInfo, TcpFields {
  readonly pending_age_ms?: number;
  readonly dropped: number;
  /** Outbound: messages that were not sent, because the region has no interest. */
  readonly suppressed?: number;
  /** Inbound: messages that had no receiver here. */
  readonly unwanted?: number;
}

/** A connection's accounts. They are present only with the parameter `accs` or `acc_name`. */
export interface GatewayAccounts {
  readonly accounts?: readonly GatewayAccountInfo[];
  /** The number of all matching accounts; present only if `accounts` is paged. */
  readonly accounts_total?: number;
}

export interface GatewayAccountInfo extends ModeFields, TransitionFields, SubjectFields {
  readonly messages: number;
  readonly bytes: number;
  readonly wire_bytes: number;
  readonly refused?: number;
  readonly refused_by?: string;
  readonly refused_by_rule?: Readonly<Record<string, number>>;
  /** Only for a tunnel: how many of the denied messages were meant for a queue group. */
  readonly refused_queue_messages?: number;
  /** Only for inbound connections: messages that had no receiver here. */
  readonly unwanted?: number;
  /** This field and the following ones exist only for outbound connections. */
  readonly suppressed?: number;
  readonly refused_interest?: number;
  readonly num_subs?: number;
  readonly num_queue_subs?: number;
  readonly usage?: UsageByDate;
}

export interface ModeFields {
  readonly name: string;
  readonly interest_mode: string;
  readonly no_interest_count?: number;
  readonly interest_only_threshold?: number;
  /** Like nats-server's `interest_mode`, but splits Optimistic into finer modes. */
  readonly mode: string;
  readonly mode_history?: readonly { readonly at: string; readonly mode: string }[];
}

/** The account's switches to interest-only mode. */
export interface TransitionFields {
  readonly transitions: number;
  readonly last_transition?: string;
  readonly transition_causes?: Readonly<Record<string, number>>;
  readonly last_transition_ms?: number;
  readonly transitions_ms?: number;
}

/** The bytes sent, keyed by day or month in UTC, such as 2026-12-31 and 2026-12. */
export interface UsageByDate {
  readonly days: Readonly<Record<string, Sent>>;
  readonly months: Readonly<Record<string, Sent>>;
}

/** Bytes sent to another region, as they were on the wire. */
export interface Sent {
  readonly wire_bytes: number;
  readonly saved_bytes: number;
  /** Absent if no price is configured for the link. */
  readonly cost?: number;
}

export interface OtherRegion {
  /** "up" means that at least one of the region's gateways is connected in both directions. */
  readonly state: "up" | "one way" | "down";
  readonly configured: boolean;
  /** The names of the region's gateways, which are the keys in `outbound_gateways` and `inbound_gateways`. */
  readonly gateways: readonly string[];
}

/** The servers of our region, and which of them is active. */
export interface OwnRegion {
  readonly name: string;
  /** The gateway name of the active server; "" while none is known. */
  readonly active: string;
  readonly since: string;
  readonly reason: string;
  readonly servers: readonly {
    readonly name: string;
    readonly role: string;
    readonly link: "self" | "up" | "down";
    readonly missing: readonly string[];
  }[];
}
