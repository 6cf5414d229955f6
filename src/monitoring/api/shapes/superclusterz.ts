// /superclusterz: all regions and servers of a super-cluster, as a tunnel has just asked them. A figure that
// is not known is absent, never 0.

import type { Delivery, DeliveryState, Hop } from "./delivery.ts";
import type { Statusz } from "./statusz.ts";

export interface Superclusterz extends Pick<Statusz, "problems" | "notices" | "losses" | "denied"> {
  readonly now: string;
  /** The tunnel that has asked, and its region. */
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
  /** By name. Empty if this region has no gateway to it. */
  readonly servers: readonly SuperClusterServer[];
  /** What it has sent to other regions. */
  readonly totals: SuperClusterTotals;
}

/** A nats-server with or without its tunnel, or a tunnel on a host of its own. */
export interface SuperClusterServer {
  /** Its address, if the name is not known. */
  readonly name: string;
  /** host:port; absent if only the name is known. */
  readonly address?: string;
  /** bypass: it runs without a tunnel, but has had one. not asked: we lack its address, login or host
   *  name. */
  readonly state: "tunnel" | "no tunnel" | "bypass" | "missing" | "not asked";
  /** Why it is missing or was not asked: a sentence without a full stop. */
  readonly why?: string;
  /** The versions of the nats-server, and of Isthmus. */
  readonly server_version?: string;
  readonly version?: string;
  /** Only for a tunnel on a host of its own: the nats-servers that use it. */
  readonly dialers?: readonly string[];
  /** Only for a tunnel that has answered: one for each connection to another region, or for its lack. */
  readonly deliveries?: readonly Delivery[];
  /** What its tunnel has sent. For a missing server, the last known figures. */
  readonly totals: SuperClusterTotals;
}

export interface SuperClusterLink {
  readonly from: string;
  readonly to: string;
  /** The worst of the deliveries on this link, with its figures. unknown: no tunnel of `from` has
   *  answered, or a server of `from` is missing while the others deliver in time. */
  readonly state: DeliveryState | "unknown";
  readonly hop?: Hop;
  readonly delay_ms?: number;
  readonly rtt_ms?: number;
  readonly last_arrival_ms?: number;
  readonly totals: SuperClusterTotals;
  /** The servers of `from` whose traffic is missing in `totals`, wholly or lately: they do not answer, or
   *  their connection passes no tunnel. */
  readonly uncounted: readonly string[];
}

/** The response to POST /-/dismiss and /-/retire. */
export interface Dismissal {
  readonly region: string;
  /** Absent if the whole region was dismissed. */
  readonly server?: string;
  /** The servers that did not answer. Their tunnels may still remember what was dismissed. */
  readonly unreached: readonly string[];
}

/** The bytes are absent if no tunnel has counted any part of them. */
export interface SuperClusterTotals {
  /** After compression, with TLS and without the headers of TCP; and what compression has saved. */
  readonly wire_bytes?: number;
  readonly saved_bytes?: number;
  /** Both at the price that the asking tunnel has for each link; absent without one. */
  readonly cost?: number;
  readonly saved_cost?: number;
  /** On the wire, in the last seconds. */
  readonly bytes_per_second?: number;
  /** The messages that certainly did not arrive. This count and the next two cover the time since the
   *  tunnels were first started, and never go down. */
  readonly lost_messages?: number;
  /** The messages that were sent, but whose arrival was never confirmed. */
  readonly unconfirmed_messages?: number;
  /** How often a tunnel has recorded an incident whose losses it could not count. */
  readonly unknown_loss_incidents?: number;
}
