// /statusz: every region and every problem, as one server knows them. `isthmus status`, `top`, the dashboard
// and the metrics show this one list.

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
  /** The gateways between this server and the region. */
  readonly link: "own" | "up" | "one way" | "down";
  readonly rtt?: string;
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
  /** The gateway names of the servers that have found it. */
  readonly servers: readonly string[];
  /** The reason is the word of another region. The remedy is always our own text. */
  readonly reported: boolean;
  /** The first few accounts by name, and the number of all; none if it is not a problem of accounts. */
  readonly accounts: readonly string[];
  readonly account_count: number;
}
