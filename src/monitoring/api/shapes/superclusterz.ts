// The shape of /superclusterz, which a tunnel builds by querying all servers of the super-cluster. An unknown
// figure is absent, never 0.

import type { Delivery, DeliveryState } from "./delivery.ts";
import type { Statusz } from "./statusz.ts";

export interface Superclusterz extends Pick<Statusz, "problems" | "notices" | "losses" | "denied"> {
  readonly now: string;
  /** The tunnel that queried the others, and its region. */
  readonly server_name: string;
  readonly region: string;
  readonly version: string;
  /** The month that all bytes and costs cover, in UTC: such as "2026-12". */
  readonly month: string;
  /** Our own region first, then the others by name. */
  readonly regions: readonly SuperClusterRegion[];
  /** One for each direction between two regions. */
  readonly links: readonly SuperClusterLink[];
  readonly totals: SuperClusterTotals;
}

export interface SuperClusterRegion {
  readonly name: string;
  /** Sorted by name. Empty if the querying tunnel's region has no gateway to this region. */
  readonly servers: readonly SuperClusterServer[];
  /** What the region has sent to other regions. */
  readonly totals: SuperClusterTotals;
}

/** A nats-server with or without a tunnel, or a tunnel on a dedicated host. */
export interface SuperClusterServer {
  /** The server's name, or its address if the name is unknown. */
  readonly name: string;
  /** host:port; absent if only the name is known. */
  readonly address?: string;
  /** "bypass" means that the server used to have a tunnel and now runs without it. "not asked" means that we
   *  lack its address, its login or the host name in its certificate. */
  readonly state: "tunnel" | "no tunnel" | "bypass" | "missing" | "not asked";
  /** Why it is missing or was not asked: a sentence without a full stop. */
  readonly why?: string;
  /** The versions of the nats-server, and of Isthmus. */
  readonly server_version?: string;
  readonly version?: string;
  /** Only for a tunnel on a dedicated host: the nats-servers that use it. */
  readonly dialers?: readonly string[];
  /** Only for a tunnel that responded: one entry for each outbound connection, and one for each region to
   *  which it has no connection. */
  readonly deliveries?: readonly Delivery[];
  /** What the server's tunnel has sent. For a missing server, these are the last known figures. */
  readonly totals: SuperClusterTotals;
}

export interface SuperClusterLink extends Omit<Delivery, "to_server" | "state"> {
  readonly from: string;
  /** The state of the link's worst connection, which the hop and the times also describe. It is "unknown" if
   *  no tunnel in `from` responded. It is also "unknown" instead of "in time" while a server in `from` is
   *  missing. */
  readonly state: DeliveryState | "unknown";
  readonly totals: SuperClusterTotals;
  /** The servers in `from` whose traffic, or recent traffic, is not included in `totals`, because they do not
   *  respond or their connection passes through no tunnel. */
  readonly uncounted: readonly string[];
}

/** The response to POST /-/dismiss and /-/retire. */
export interface Dismissal {
  /** "" for an edge server. */
  readonly region: string;
  /** Absent if the whole region was dismissed. */
  readonly server?: string;
  /** The servers that did not answer. They may still remember what was dismissed. */
  readonly unreached: readonly string[];
}

/** The byte counts are absent if no tunnel has counted any of the traffic. */
export interface SuperClusterTotals {
  /** The bytes sent, after compression and including TLS but not TCP headers, and the bytes that compression
   *  has saved. */
  readonly wire_bytes?: number;
  readonly saved_bytes?: number;
  /** The cost of those two byte counts, at the querying tunnel's price for each link. Absent without a
   *  price. */
  readonly cost?: number;
  readonly saved_cost?: number;
  /** The rate on the wire during the last few seconds. */
  readonly bytes_per_second?: number;
  /** The messages that certainly did not arrive. This count and the next two cover the time since the
   *  tunnels were first started, and never go down. */
  readonly lost_messages?: number;
  /** The messages that were sent, but whose arrival was never confirmed. */
  readonly unconfirmed_messages?: number;
  /** How often a tunnel has recorded an incident whose losses it could not count. */
  readonly unknown_loss_incidents?: number;
  /** The servers whose current losses are unknown, because no tunnel responded for them. A region whose
   *  servers are unknown counts as one. Absent if there are none. */
  readonly unknown_loss_servers?: number;
}
