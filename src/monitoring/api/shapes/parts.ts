// The fields that several monitoring responses share. In all responses, a time is RFC 3339 text in UTC, and a
// duration given as text has Go's format, such as "1.5ms". Source of nats-server's fields: monitoring.md.

export interface ResponseHead {
  readonly server_id: string;
  readonly now: string;
}

/** Messages and payload bytes that the server received (in) and sent (out). */
export interface TrafficFields {
  readonly in_msgs: number;
  readonly out_msgs: number;
  readonly in_bytes: number;
  readonly out_bytes: number;
}

/** The fields that connections of every kind have. */
export interface ConnectionFields extends TrafficFields, TlsFields {
  readonly ip: string;
  readonly port: number;
  readonly start: string;
  readonly last_activity: string;
  readonly rtt: string;
  readonly uptime: string;
  readonly idle: string;
  readonly subscriptions: number;
}

/** A connection in /connz and /gatewayz. */
export interface ConnectionInfo extends ConnectionFields {
  readonly cid: number;
  readonly kind: "Client" | "Leafnode" | "Gateway";
  /** Only for clients. */
  readonly type?: "nats" | "websocket";
  readonly name?: string;
  readonly pending_bytes: number;
}

/** The TLS details of a connection. All fields are absent without TLS. */
export interface TlsFields {
  readonly tls_version?: string;
  readonly tls_cipher_suite?: string;
  readonly tls_peer_certs?: readonly Readonly<Record<"subject" | "spki_sha256" | "cert_sha256", string>>[];
  readonly tls_first?: boolean;
}

/** The bytes in the output buffer, and the age of the oldest byte. */
export interface PendingFields {
  readonly pending_bytes: number;
  readonly pending_age_ms: number;
}

/** The TCP connection to a gateway or leaf node. */
export interface TcpFields {
  /** Such as "bbr" or "cubic". Absent on systems other than Linux, and for a dialed WebSocket. */
  readonly congestion_control?: string;
}

/** A connection's bytes on the wire. The optional fields are present only with compression. */
export interface WireFields {
  readonly out_wire_bytes: number;
  readonly in_wire_bytes?: number;
  readonly out_compression_ratio?: number;
  readonly in_compression_ratio?: number;
}

export interface SubscriptionDetail {
  readonly subject: string;
  readonly qgroup?: string;
  readonly sid: string;
  readonly msgs: number;
  readonly max?: number;
  readonly cid: number;
}

/** Only with the parameter `subs`. */
export interface SubjectFields {
  readonly subscriptions_list?: readonly string[];
  readonly subscriptions_list_detail?: readonly SubscriptionDetail[];
  /** True if the list is incomplete because the response reached its size limit. */
  readonly subscriptions_truncated?: boolean;
  /** Number of subjects that match the filter; only with paging. */
  readonly subscriptions_total?: number;
}

/** Common fields of the gateways and leaf node remotes that the server dials. */
export interface RemoteFields {
  readonly state: "waiting" | "dialing" | "connected" | "standby" | "disabled";
  readonly reconnects: number;
  readonly urls: readonly string[];
  /** One of the reasons in docs/how-to/troubleshooting.md; absent while connected. */
  readonly reason?: string;
  /** Start of the outage; absent while the remote is connected, and before the first dial. */
  readonly down_since?: string;
  readonly last_error?: string;
  readonly last_close?: { readonly reason: string; readonly at: string };
  readonly next_attempt?: string;
  readonly history?: readonly HistoryEntry[];
}

/** An event in the history of a remote. */
export interface HistoryEntry {
  readonly at: string;
  readonly event: string;
  readonly reason?: string;
}

/** The traffic classes of a link. Both fields are absent if nothing waits for the link, nothing was dropped,
 *  and the configuration has no traffic classes. */
export interface TrafficClassFields {
  readonly traffic_classes?: readonly {
    readonly name: string;
    readonly priority: number;
    readonly pending_msgs: number;
    readonly pending_bytes: number;
    readonly pending_age_ms: number;
  }[];
  readonly traffic_class_drops?: readonly TrafficClassDrop[];
}

/** An account's messages that were dropped while they waited for a slow link, or were never confirmed. */
export interface TrafficClassDrop {
  readonly traffic_class: string;
  readonly account: string;
  readonly cause: "max_age" | "max_pending" | "closed" | "unconfirmed";
  readonly msgs: number;
  readonly bytes: number;
}
