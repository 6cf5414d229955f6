// Declares every metric with its type, labels and help text. /metrics and docs/reference/metrics.md are
// generated from this catalogue.

import type { Family, MetricsText } from "./text.ts";

/** `labels` are in the order in which they are written. */
export interface Metric extends Family {
  readonly labels: readonly string[];
}

const metric = (type: Metric["type"], labels: string, help: string): Metric => ({
  type,
  labels: labels === "" ? [] : labels.split(" "),
  help,
});
const counter = (labels: string, help: string): Metric => metric("counter", labels, help);
const gauge = (labels: string, help: string): Metric => metric("gauge", labels, help);

const LINK = "gateway region direction";
const GATEWAY_ACCOUNT = "gateway region account direction";
const LEAF = "leaf account role";
const LEAF_REMOTE = "remote leaf account";

const PROCESS = {
  isthmus_info: gauge(
    "server_id server_name version nats_version gateway",
    "Always 1. The labels identify this server.",
  ),
  isthmus_ready: gauge("", "1 while the server is ready, else 0. /readyz gives the reason."),
  isthmus_problems: gauge(
    "region box kind severity",
    "Problems that `isthmus status` reports, by `box` in a cluster of boxes. The severity is `critical` if messages do not cross.",
  ),
  isthmus_notices: gauge("region kind", "Notices in `isthmus status`. They put no message at risk."),
  isthmus_lost_messages: gauge(
    "region",
    "Messages that certainly did not arrive, in incidents of the last hour. A tunnel counts only its own.",
  ),
  isthmus_unconfirmed_messages: gauge(
    "region",
    "Messages that were sent but never confirmed, in incidents of the last hour. They may have arrived.",
  ),
  isthmus_unknown_loss_incidents: gauge(
    "region",
    "Incidents of the last hour in which an unknown number of messages may have been lost, except short interruptions.",
  ),
  isthmus_start_time_seconds: gauge("", "Start time of the server, as Unix time."),
  isthmus_config_load_time_seconds: gauge("", "Time at which the configuration was loaded, as Unix time."),
  isthmus_config_reload_failed: gauge(
    "",
    "1 if the last reload failed, so that an older configuration is in use.",
  ),
  isthmus_resident_memory_bytes: gauge("", "Resident memory of the process."),
  isthmus_cpu_ratio: gauge("", "CPU usage as a share of one core, averaged over a second or more."),
  isthmus_certificate_not_after_seconds: gauge(
    "listener",
    "Expiry time of a listener's certificate, as Unix time.",
  ),
  isthmus_http_requests_total: counter("path", "Monitoring requests, including refused ones."),
  isthmus_http_refused_requests_total: counter(
    "",
    "Monitoring requests refused because too many were in progress.",
  ),
  isthmus_unexpected_errors_total: counter("", "Unexpected exceptions. The log has the details."),
  isthmus_connections: gauge("kind", "Open connections."),
  isthmus_connections_opened_total: counter("", "Connections opened since the start, of all kinds."),
  isthmus_connections_refused_total: counter(
    "listener",
    "New connections refused because they exceeded connection_rate, or no file descriptor was free.",
  ),
  isthmus_connections_closed_total: counter("kind reason", "Closed connections, by reason."),
  isthmus_slow_consumers_total: counter("kind", "Connections closed because they read too slowly."),
  isthmus_stale_connections_total: counter("kind", "Connections closed because PINGs were not answered."),
  isthmus_subscriptions: gauge("", "Subscriptions of clients and leaf nodes."),
  isthmus_messages_total: counter("direction", "Messages received and sent on all connections."),
  isthmus_payload_bytes_total: counter("direction", "Payload bytes of the messages, including headers."),
  isthmus_routed_messages_total: counter(
    "path",
    "Received messages, by routing path. The `slow` path takes several times the CPU of the `fast` one.",
  ),
  isthmus_dropped_messages_total: counter(
    "kind cause",
    "Dropped messages, by cause: egress_full (a slow or closed connection), payload_too_large or permission.",
  ),
  isthmus_lost_bytes_total: counter(
    "",
    "Bytes that were pending, or not yet acknowledged by another Isthmus server, when their connection was closed.",
  ),
  isthmus_metrics_left_out: gauge(
    "what",
    "Gateways, accounts or leaf nodes that this scrape omits because there are too many.",
  ),
} as const;

const REGIONS = {
  isthmus_region_up: gauge(
    "region own_region",
    "1 while a gateway to this configured remote region is connected in both directions, else 0.",
  ),
  isthmus_region_active: gauge(
    "gateway region",
    "1 while this server forwards the messages of its region; 0 on a standby.",
  ),
  isthmus_region_standbys: gauge("region", "Servers that could take over now. A standby counts itself."),
  isthmus_region_changes_total: counter(
    "region reason",
    "Failovers, either planned (yield, stop, reload) or unplanned (gone, silent, degraded, conflict).",
  ),
  isthmus_servers: gauge(
    "region state",
    "Servers of this region or of a configured remote region that are `up` or `missing`. Not in a tunnel.",
  ),
  isthmus_server_missing_info: gauge(
    "region server host",
    "1 for a server that is reported as `server missing` or `server cut off`, for up to 10 in each region.",
  ),
  isthmus_system_refused_requests_total: counter("", "System account requests refused during an overload."),
  isthmus_undeliverable_responses_total: counter(
    "",
    "Responses that were dropped because the requester's region or leaf node was no longer connected.",
  ),
} as const;

const GATEWAYS = {
  isthmus_gateway_up: gauge(
    "gateway region configured",
    "1 while messages can be sent to the remote cluster, else 0.",
  ),
  isthmus_gateway_down_info: gauge(
    "gateway region reason",
    "1 while the remote cluster is not connected, with the reason of the last failure.",
  ),
  isthmus_gateway_reconnects_total: counter("gateway region", "Reconnections to the remote cluster."),
  isthmus_gateway_resumptions_total: counter(
    "gateway region",
    "Times that the link to the remote cluster was resumed after an outage.",
  ),
  isthmus_gateway_connections: gauge(LINK, "Connections with a completed handshake."),
  isthmus_gateway_closed_total: counter(
    "gateway region direction reason",
    "Connections closed after their handshake, by reason.",
  ),
  isthmus_gateway_rtt_seconds: gauge(LINK, "Last measured round-trip time; 0 before the first measurement."),
  isthmus_gateway_pending_bytes: gauge(LINK, "Bytes in the send buffer."),
  isthmus_gateway_pending_age_seconds: gauge(
    LINK,
    "Approximate age of the oldest byte in the send buffer; 0 if it is empty.",
  ),
  isthmus_gateway_sent_wire_bytes_total: counter(LINK, "Bytes written to the connection, including TLS."),
  isthmus_gateway_sent_plain_bytes_total: counter(
    LINK,
    "Bytes sent, before compression. Subtract the wire bytes to get the savings.",
  ),
  isthmus_gateway_price_per_gb: gauge(
    "gateway region",
    "Configured price of 1,000,000,000 bytes sent; 0 if there is none.",
  ),
  isthmus_gateway_messages_total: counter(LINK, "Messages of all accounts on this connection."),
  isthmus_gateway_payload_bytes_total: counter(LINK, "Payload bytes of the messages, including headers."),
  isthmus_gateway_dropped_messages_total: counter(
    "gateway region direction cause",
    "Messages dropped despite the receiver's interest. With cause `unconfirmed`, they may have arrived.",
  ),
  isthmus_gateway_traffic_class_pending_bytes: gauge(
    "gateway region traffic_class",
    "Bytes queued for a slow link, by traffic class (gateway.link.traffic_classes).",
  ),
  isthmus_gateway_traffic_class_pending_age_seconds: gauge(
    "gateway region traffic_class",
    "Age of the oldest message queued for a slow link; 0 if there is none.",
  ),
  isthmus_gateway_traffic_class_dropped_messages_total: counter(
    "gateway region traffic_class account cause",
    "Messages dropped while queued for a slow link.",
  ),
} as const;

const TUNNELS = {
  isthmus_tunnel_info: gauge(
    "region server host",
    "Always 1. `host` is `shared` if the tunnel runs on the same host as its nats-server, else `own`.",
  ),
  isthmus_tunnel_bypassed: gauge(
    "region server",
    "1 for each server that used to have a tunnel and now runs without one.",
  ),
  isthmus_link_deliveries: gauge(
    "from to state hop",
    "Connections by `state`: `in time`, `late` or `stopped`. `hop` is where messages are held up.",
  ),
  isthmus_link_delay_seconds: gauge(
    "from to",
    "Delay from the local nats-server to the remote one, for the messages that wait longest. Absent if unknown.",
  ),
  isthmus_link_rtt_seconds: gauge("from to", "Round-trip time, excluding the tunnel's queue."),
  isthmus_link_last_arrival_age_seconds: gauge(
    "from to",
    "Time since the remote server was last known to have read data.",
  ),
  isthmus_link_wire_bytes_total: counter(
    "from to",
    "Bytes on the wire, after compression and including TLS.",
  ),
  isthmus_link_plain_bytes_total: counter("from to", "Bytes sent, before compression."),
  isthmus_link_month_wire_bytes: gauge(
    "from to month",
    "Bytes on the wire in this month (UTC). The total survives a restart.",
  ),
  isthmus_link_month_saved_bytes: gauge("from to month", "Bytes that compression has saved in this month."),
  isthmus_link_month_cost: gauge(
    "from to month",
    "Cost of the bytes on the wire. Absent without `price_per_gb`.",
  ),
  isthmus_link_month_saved_cost: gauge("from to month", "Cost that compression has saved in this month."),
  isthmus_link_lost_messages_total: counter(
    "from to",
    "Messages that certainly did not arrive. `to` is empty if the loss does not belong to one link.",
  ),
  isthmus_link_unconfirmed_messages_total: counter(
    "from to",
    "Messages that were sent but never confirmed. They may have arrived.",
  ),
  isthmus_link_unknown_loss_incidents_total: counter(
    "from to",
    "Incidents in which an unknown number of messages may have been lost.",
  ),
} as const;

const ACCOUNTS = {
  isthmus_gateway_account_messages_total: counter(
    GATEWAY_ACCOUNT,
    "Messages of the account on this connection.",
  ),
  isthmus_gateway_account_payload_bytes_total: counter(
    GATEWAY_ACCOUNT,
    "Payload bytes of the messages, including headers.",
  ),
  isthmus_gateway_account_suppressed_messages_total: counter(
    GATEWAY_ACCOUNT,
    "Messages that no subscriber wanted. Outbound ones were not sent, and inbound ones were discarded.",
  ),
  isthmus_gateway_account_sent_wire_bytes_total: counter(
    "gateway region account",
    "Bytes sent to the remote cluster for the account, after compression and including TLS.",
  ),
  isthmus_gateway_account_refused_messages_total: counter(
    `${GATEWAY_ACCOUNT} rule`,
    "Messages denied by a rule of this server. `rule` is the rule's configuration key.",
  ),
  isthmus_gateway_account_refused_queue_messages_total: counter(
    GATEWAY_ACCOUNT,
    "Messages for a queue group that a tunnel's rule denied. No other member of the group receives them.",
  ),
  isthmus_gateway_account_refused_interest_total: counter(
    "gateway region account",
    "Subscriptions of the remote cluster that a rule of this server denies.",
  ),
  isthmus_gateway_account_mode: gauge(
    "gateway region account direction mode",
    "1 for the current interest mode, 0 for the other modes.",
  ),
  isthmus_gateway_account_transitions_total: counter(
    `${GATEWAY_ACCOUNT} cause`,
    "Switches to interest-only mode that have begun, by cause.",
  ),
  isthmus_gateway_account_transition_seconds_total: counter(
    GATEWAY_ACCOUNT,
    "Total duration of all completed switches to interest-only mode.",
  ),
  isthmus_gateway_account_interest: gauge(
    "gateway region account kind",
    "Subjects with interest in the remote cluster. `kind` is `queue` for queue groups, else `plain`.",
  ),
  isthmus_gateway_account_muted_subjects: gauge(
    GATEWAY_ACCOUNT,
    "Subjects that the receiving side has rejected in optimistic mode, because it has no interest.",
  ),
} as const;

const LEAFS = {
  isthmus_edges: gauge(
    "region state",
    "Edge servers of the whole cluster that are `up`, `missing` or `refused`. Each server reports all of them.",
  ),
  isthmus_edge_absent_info: gauge(
    "region account edge host state",
    "1 for an edge server that is `missing` or `refused`, for up to 100 of them.",
  ),
  isthmus_leaf_links: gauge(
    LEAF,
    "Connected links. `role` says whether this server is the hub or the spoke.",
  ),
  isthmus_leaf_rtt_seconds: gauge(
    LEAF,
    "Last measured round-trip time. If there are several links, this is the longest.",
  ),
  isthmus_leaf_pending_bytes: gauge(LEAF, "Bytes in the send buffer."),
  isthmus_leaf_pending_age_seconds: gauge(
    LEAF,
    "Approximate age of the oldest byte in the send buffer; 0 if it is empty.",
  ),
  isthmus_leaf_interest: gauge(LEAF, "Subjects with interest at the other side."),
  isthmus_leaf_messages_total: counter(`${LEAF} direction`, "Messages received and sent."),
  isthmus_leaf_payload_bytes_total: counter(
    `${LEAF} direction`,
    "Payload bytes of the messages, including headers.",
  ),
  isthmus_leaf_sent_wire_bytes_total: counter(LEAF, "Bytes written to the connection, including TLS."),
  isthmus_leaf_compression_bytes_total: counter(
    `${LEAF} direction side`,
    "Bytes on compressed links. `side` is `plain` before compression and `wire` after it.",
  ),
  isthmus_leaf_dropped_messages_total: counter(
    `${LEAF} cause`,
    "Messages dropped despite the receiver's interest. With cause `unconfirmed`, they may have arrived.",
  ),
  isthmus_leaf_traffic_class_pending_bytes: gauge(
    `${LEAF} traffic_class`,
    "Bytes queued for a slow link, by traffic class (leafnodes.link.traffic_classes).",
  ),
  isthmus_leaf_traffic_class_pending_age_seconds: gauge(
    `${LEAF} traffic_class`,
    "Age of the oldest message queued for a slow link; 0 if there is none.",
  ),
  isthmus_leaf_traffic_class_dropped_messages_total: counter(
    `${LEAF} traffic_class cause`,
    "Messages dropped while queued for a slow link.",
  ),
  isthmus_leaf_refused_messages_total: counter(
    LEAF,
    "Messages that permissions denied, and requests that were dropped for their headers.",
  ),
  isthmus_leaf_closed_total: counter(`${LEAF} reason`, "Links closed after their handshake, by reason."),
  isthmus_leaf_remote_up: gauge(
    LEAF_REMOTE,
    "1 while the link of this entry in remotes is connected, else 0.",
  ),
  isthmus_leaf_remote_down_info: gauge(
    `${LEAF_REMOTE} reason`,
    "1 while the entry in remotes is not connected, with the reason of the last failure.",
  ),
  isthmus_leaf_remote_reconnects_total: counter(LEAF_REMOTE, "Reconnections to the hub."),
  isthmus_leaf_remote_resumptions_total: counter(
    LEAF_REMOTE,
    "Times that the link to the hub was resumed after an outage.",
  ),
} as const;

const ROUTES = {
  isthmus_route_compression_bytes_total: counter(
    "server direction side",
    "Bytes on compressed routes. `side` is `plain` before compression and `wire` after it.",
  ),
} as const;

export const METRICS = { ...PROCESS, ...REGIONS, ...GATEWAYS, ...TUNNELS, ...ACCOUNTS, ...LEAFS, ...ROUTES };

export type MetricName = keyof typeof METRICS;

/** Writes samples of the metrics in the catalogue. */
export type MetricsWriter = MetricsText<MetricName>;
