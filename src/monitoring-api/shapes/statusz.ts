// /statusz: every region and every problem, as one server knows them. `isthmus status`, `top`, the dashboard
// and the metrics show this one list.

import type { Sent } from "./gatewayz.ts";
import type { Problem } from "./servers.ts";

export interface Statusz {
  readonly now: string;
  readonly server_name: string;
  readonly version: string;
  /** Our own region first, then the others by name. */
  readonly regions: readonly RegionStatus[];
  /** Those of our own region, then those of the others; in both parts the critical ones first. */
  readonly problems: readonly RegionProblem[];
  /** What this server has dropped since its start, the latest first; absent if nothing. */
  readonly losses?: readonly LinkLosses[];
  /** Only of a tunnel: this one, then the others of its region that answer. */
  readonly tunnels?: readonly RegionTunnel[];
  /** Only of a tunnel: what its rules have denied since its start; absent if nothing. */
  readonly denied?: readonly DeniedMessages[];
}

export interface RegionTunnel {
  readonly name: string;
  /** By other region: the nats-servers of our cluster that reach it through this tunnel. */
  readonly servers: Readonly<Record<string, readonly string[]>>;
}

/** The messages to or from one region that a rule has denied. */
export interface DeniedMessages {
  readonly about: string;
  readonly direction: "outbound" | "inbound";
  readonly messages: number;
  /** Those of them for which a queue group had been chosen. No other member has got them. */
  readonly jobs: number;
  /** The few accounts with the most. */
  readonly accounts: readonly string[];
}

/** The messages that were dropped while they waited for the links to one peer. */
export interface LinkLosses {
  /** The region, leaf node, hub or server of the cluster. */
  readonly about: string;
  readonly messages: number;
  /** Numbers of messages by max_age, max_pending, closed and unconfirmed; only those above 0. */
  readonly causes: Readonly<Record<string, number>>;
  /** The few accounts that have lost most. */
  readonly accounts: readonly string[];
  /** When the last message was dropped. */
  readonly last: string;
}

export interface RegionStatus {
  /** "" for a server without gateways. */
  readonly name: string;
  /** The gateways between this server and the region. idle: no connection with it passes this tunnel. */
  readonly link: "own" | "up" | "idle" | "one way" | "down";
  readonly rtt?: string;
  /** Only of a tunnel: the connections that pass it, and what compression has saved since its start. */
  readonly connections?: { readonly outbound: number; readonly inbound: number };
  readonly sent?: Sent;
  /** Absent: the region has sent no report, so nothing is known but the link. */
  readonly report?: RegionReport;
  /** Why there is no report, such as "nats-servers send no report": a sentence without a full stop. */
  readonly unknown?: string;
}

/** For another region, this is what it says of itself, and only of accounts that its rules share with us. */
export interface RegionReport {
  /** The gateway name of the server that forwards messages; "" if none does. */
  readonly active: string;
  /** Servers that are ready to take over. */
  readonly standbys: number;
  /** Accounts that have a connection to the cluster in their configuration, and those that are connected. */
  readonly accounts: number;
  readonly accounts_up: number;
}

/** One problem, or the same problem of many accounts. */
export interface RegionProblem extends Omit<Problem, "account"> {
  readonly region: string;
  /** It keeps messages from crossing. The problems of a standby do not. */
  readonly critical?: boolean;
  /** The servers that have found it: tunnels by their server names, others by their gateway names. */
  readonly servers: readonly string[];
  /** The reason is the word of another region. The remedy is always our own text. */
  readonly reported: boolean;
  /** The first few accounts by name, and the number of all; none if it is not a problem of accounts. */
  readonly accounts: readonly string[];
  readonly account_count: number;
}
