// The shape of /gatewayz.

import type {
  ConnectionInfo,
  EndedLately,
  LaneFields,
  RemoteFields,
  ResponseHead,
  SubjectFields,
  TcpFields,
} from "./parts.ts";

export interface Gatewayz extends ResponseHead {
  readonly name?: string;
  readonly host?: string;
  readonly port?: number;
  /** Absent if the gateway name has no slash. */
  readonly region?: OwnRegion;
  /** The other regions, by name. */
  readonly regions?: Readonly<Record<string, OtherRegion>>;
  /** By gateway name. As in nats-server, null if the requested one is unknown. */
  readonly outbound_gateways: Readonly<Record<string, OutboundGateway>> | null;
  readonly inbound_gateways: Readonly<Record<string, readonly GatewayEntry[]>>;
  /** Only with `history`. */
  readonly ended_lately?: readonly EndedLately[];
  /** Only of a tunnel. Its entries of gateways are sums: of all connections with a region since its start. */
  readonly tunnel?: { readonly cluster: RemoteFields; readonly connections: readonly TunneledConnection[] };
}

/** A gateway connection that passes a tunnel. `connection` is its socket to the other region. */
export interface TunneledConnection {
  readonly region: string;
  readonly direction: "outbound" | "inbound";
  /** The names of the nats-servers that have dialed and accepted it. */
  readonly from: string;
  readonly to: string;
  /** Only of outbound connections: the tunnel of the other region; absent if it has none. */
  readonly via?: string;
  /** paused: its resumable link waits for the next socket. closing: its last messages are being sent. */
  readonly state: "connected" | "paused" | "closing";
  readonly connection: GatewayConnection;
}

/** An inbound connection, and what an outbound one has in common with it. */
export interface GatewayEntry extends GatewayAccounts {
  readonly configured: boolean;
  readonly connection: GatewayConnection;
  readonly server_name?: string;
  readonly version?: string;
  readonly modes?: readonly ModeEvent[];
}

/** While the region is down, or no connection to it passes a tunnel, `connection.cid` is 0. */
export interface OutboundGateway extends GatewayEntry, RemoteFields, LaneFields {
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

/** Only with `accs` or `acc_name`. */
export interface GatewayAccounts {
  readonly accounts?: readonly GatewayAccountInfo[];
  /** Only if `accounts` is a page. */
  readonly accounts_total?: number;
}

export interface GatewayAccountInfo extends ModeFields, TransitionFields, SubjectFields {
  readonly messages: number;
  readonly bytes: number;
  readonly wire_bytes: number;
  readonly refused?: number;
  readonly refused_by?: string;
  readonly refused_by_rule?: Readonly<Record<string, number>>;
  /** Only of a tunnel: denied messages for which a queue group had been chosen. */
  readonly refused_jobs?: number;
  /** Only of inbound connections. */
  readonly unwanted?: number;
  /** This field and the following ones: only of outbound connections. */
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

/** Changes to the mode Interest-Only. */
export interface TransitionFields {
  readonly transitions: number;
  readonly last_transition?: string;
  readonly transition_causes?: Readonly<Record<string, number>>;
  readonly last_transition_ms?: number;
  readonly transitions_ms?: number;
}

/** A change of an account's interest mode. */
export interface ModeEvent {
  readonly at: string;
  readonly account: string;
  readonly from: string;
  readonly mode: string;
  /** Duration of the previous mode; absent for the first change. */
  readonly after_ms?: number;
}

/** By date in UTC, such as 2026-12-31 and 2026-12. */
export interface UsageByDate {
  readonly days: Readonly<Record<string, Sent>>;
  readonly months: Readonly<Record<string, Sent>>;
}

/** Bytes sent to another region, as they were on the wire. */
export interface Sent {
  readonly wire_bytes: number;
  readonly saved_bytes: number;
  /** Absent without a price. */
  readonly cost?: number;
}

export interface OtherRegion {
  /** up: one of its gateways is connected in both directions. */
  readonly state: "up" | "one way" | "down";
  readonly configured: boolean;
  /** Its keys in `outbound_gateways` and `inbound_gateways`. */
  readonly gateways: readonly string[];
}

/** The servers of our region, and which of them is active. */
export interface OwnRegion {
  readonly name: string;
  /** "" while none is known. */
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
