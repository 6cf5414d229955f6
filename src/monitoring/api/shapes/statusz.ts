// The shape of /statusz, which lists every region and every problem that one server knows of. `isthmus
// status`, the dashboard and the metrics all show this list.

import type { Delivery } from "./delivery.ts";
import type { Problem } from "./servers.ts";

export interface Statusz {
  readonly now: string;
  readonly server_name: string;
  readonly version: string;
  /** Our own region first, then the others by name. */
  readonly regions: readonly RegionStatus[];
  /** The problems, which put messages at risk. Our own region's come before those of the other regions, and
   *  critical problems come first in each group. */
  readonly problems: readonly RegionProblem[];
  /** The notices, which put no message at risk, ordered like `problems`; absent if there are none. */
  readonly notices?: readonly RegionProblem[];
  /** The incidents of the last hour; absent if there are none. Our own region's come before those of the
   *  other regions, and the latest come first in each group. */
  readonly losses?: readonly RegionLoss[];
  /** Only for a tunnel: the messages that its rules have denied since the start; absent if there are none. */
  readonly denied?: readonly DeniedMessages[];
  /** Only in pair a: the letters of the region's other pairs, which this status does not cover. */
  readonly other_pairs?: readonly string[];
  /** Only for a server that accepts leaf nodes: the edge servers that it knows. */
  readonly edges?: Edges;
  /** Only for a server with a `cluster` block: this server and the others of its cluster, by name. */
  readonly boxes?: readonly BoxStatus[];
}

/** A server of our cluster. It has the figures only if it is up, and `problems` covers it only then. */
export interface BoxStatus {
  readonly name: string;
  /** "unknown" means that it has a route to this server, but no report; `unknown` then says why. */
  readonly state: "up" | "unknown" | "missing";
  readonly unknown?: string;
  readonly version?: string;
  /** The numbers of clients and edge servers that are connected to it. */
  readonly clients?: number;
  readonly edges?: number;
  /** The regions that it has dialed, and those that have dialed it; up to 32 of each. */
  readonly outbound?: readonly string[];
  readonly inbound?: readonly string[];
}

/** A server of a region, or an edge server. */
export interface KnownServer {
  /** Its `server_name`. If it has none, or we have not learned it, this is its host. */
  readonly name: string;
  /** The host name that it advertises, or else the address from which it connected. */
  readonly host: string;
  /** "refused" means that its logins keep failing. */
  readonly state: "up" | "missing" | "refused";
  /** When it left, or when its logins began to fail; absent if it is up. */
  readonly since?: string;
  /** Only for an edge server: the account to which it logs in. */
  readonly account?: string;
  /** The other box of our cluster to which it is connected; absent if it is connected to this box. */
  readonly box?: string;
}

/** The edge servers of the whole cluster. /leafz lists those that are connected to this server. */
export interface Edges {
  readonly connected: number;
  /** The number of edge servers that are missing or refused. */
  readonly absent: number;
  /** Up to 100 of those, the latest first. If there are more, each account gets an equal share. */
  readonly absent_servers: readonly KnownServer[];
  /** Up to 12 of the edge servers of each other box; absent if there are none. */
  readonly elsewhere?: readonly KnownServer[];
}

/** The messages to or from one region that a rule has denied. */
export interface DeniedMessages {
  readonly about: string;
  readonly direction: "outbound" | "inbound";
  readonly messages: number;
  /**
   * How many of the denied messages were meant for a queue group. No other member of the group received them.
   */
  readonly queue_messages: number;
  /** The few accounts with the most denied messages. */
  readonly accounts: readonly string[];
}

/** An incident in which messages were lost, or may have been. */
export interface RegionLoss {
  /** The region whose servers recorded the incident. */
  readonly region: string;
  /**
   * The other end of the affected link: a region's name, "leaf nodes", "its hubs", "its clients" or "its
   * other servers". "" if the loss was in the region's own servers or cluster.
   */
  readonly about: string;
  /** The first few leaf nodes or hubs whose links lost messages. It is absent for other links. */
  readonly peers?: readonly string[];
  /** The times of the first and the latest loss. */
  readonly start: string;
  readonly end: string;
  readonly causes: readonly string[];
  /** The first few accounts that are known to be affected. */
  readonly accounts: readonly string[];
  /** The messages that certainly did not arrive. */
  readonly lost_messages: number;
  /** The messages that were sent, but whose arrival was never confirmed. */
  readonly unconfirmed_messages: number;
  /** True if an unknown number of further messages may have been lost. */
  readonly uncounted: boolean;
  /** How long the link was down; 0 if it was not down, or the duration is unknown. */
  readonly no_link_ms: number;
  readonly servers: readonly string[];
  /** True if another region reported the incident; this server has not verified it. */
  readonly reported: boolean;
}

export interface RegionStatus {
  /** "" for a server without gateways. */
  readonly name: string;
  /** The state of the gateway connections to the region. "idle" means that none passes through this
   *  tunnel. */
  readonly link: "own" | "up" | "idle" | "one way" | "down";
  readonly rtt?: string;
  /** Only for a router: the region's servers by name. In our own region, these are this server and the
   *  others of its cluster. */
  readonly servers?: readonly KnownServer[];
  /** Only for a tunnel: the number of connections with the region that pass through the tunnel. */
  readonly connections?: { readonly outbound: number; readonly inbound: number };
  /** Only for a tunnel: one entry for each outbound connection to the region, or a single entry if there is
   *  no connection. */
  readonly deliveries?: readonly Delivery[];
  /** Absent if the region has sent no report, so that only the link's state is known. */
  readonly report?: RegionReport;
  /** Why there is no report, such as "nats-servers send no report": a sentence without a full stop. */
  readonly unknown?: string;
}

/**
 * The state of a region. Another region reports these figures itself, and counts only the accounts that its
 * rules share with us.
 */
export interface RegionReport {
  /** The gateway name of the server that forwards messages; "" if none does. */
  readonly active: string;
  /** Servers that are ready to take over. */
  readonly standbys: number;
  /**
   * The number of accounts that are configured to connect to the cluster, and how many of them are connected.
   */
  readonly accounts: number;
  readonly accounts_up: number;
}

/** One problem or notice. Accounts with the same problem share one entry. */
export interface RegionProblem extends Omit<Problem, "account" | "notice"> {
  readonly region: string;
  /** True if the problem stops messages from crossing. A standby's problems are never critical. */
  readonly critical?: boolean;
  /** The servers that found the problem. Tunnels and the boxes of our cluster are listed by server name, and
   *  other routers by gateway name. */
  readonly servers: readonly string[];
  /**
   * True if the reason text comes from another region's report. The remedy is always this server's own text.
   */
  readonly reported: boolean;
  /**
   * The first few affected accounts by name, and their total number. Empty and 0 if the problem is not about
   * accounts.
   */
  readonly accounts: readonly string[];
  readonly account_count: number;
}
