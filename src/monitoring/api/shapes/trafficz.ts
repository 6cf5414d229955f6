// The shape of /trafficz, which shows the subjects that crossed between this server and the other regions.

import type { ResponseHead } from "./parts.ts";

export const PERIODS = ["minute", "hour", "day"] as const;
export const DIRECTIONS = ["outbound", "inbound"] as const;
/** What happened to a message: it was "sent" across, "denied" by a rule, or "dropped" while it waited for a
 *  link. */
export const VERDICTS = ["sent", "denied", "dropped"] as const;
/** Numbers are sorted in descending order, and texts alphabetically. */
export const TRAFFIC_SORTS = ["bytes", "messages", "cost", "region", "account", "pattern"] as const;

export type TrafficPeriod = (typeof PERIODS)[number];
export type TrafficDirection = (typeof DIRECTIONS)[number];
export type Verdict = (typeof VERDICTS)[number];
export type TrafficSort = (typeof TRAFFIC_SORTS)[number];

/**
 * The server that made these counts, and the other servers of its region whose traffic the counts do not
 * include.
 */
export interface CountingServer {
  readonly server_name: string;
  /** Only for a standby: the gateway name of the server that forwards messages. */
  readonly active?: string;
  /** Only when the counts of several tunnels are added up: the number of tunnels, the servers that did not
   *  respond, and the servers without a tunnel. */
  readonly tunnels?: number;
  readonly missing?: readonly string[];
  readonly without_tunnel?: readonly string[];
}

export interface Trafficz extends ResponseHead, CountingServer {
  /** False if `count_traffic` is off, in which case the lists are empty. */
  readonly enabled: boolean;
  readonly period: TrafficPeriod;
  /** The time that the counts cover: about the period, or the time since the server's start. */
  readonly seconds: number;
  /**
   * The totals for each selected region and direction. The filters for account and verdict do not apply to
   * them.
   */
  readonly links: readonly LinkTraffic[];
  /** By verdict: the totals of all rows that the options select, before `limit` is applied. */
  readonly totals: Readonly<Record<Verdict, TrafficVolume & { readonly rows: number }>>;
  readonly rows: readonly TrafficRow[];
}

export interface TrafficVolume {
  readonly messages: number;
  /** Bytes of headers and payloads, before compression. */
  readonly bytes: number;
}

export interface LinkTraffic extends Readonly<Record<Verdict, TrafficVolume>> {
  /** Only in /superclusterz/traffic: the sending region. `region` is then the receiving region, and
   *  `direction` is always "outbound". */
  readonly from?: string;
  readonly region: string;
  readonly direction: TrafficDirection;
  /**
   * Only outbound: the bytes on the wire, the bytes that compression has saved, and the cost of the wire
   * bytes if the link has `price_per_gb`.
   */
  readonly wire_bytes?: number;
  readonly compression_saved_bytes?: number;
  readonly cost?: number;
  /** Only outbound: what was not sent because the region has no interest in it. Absent in a tunnel, to which
   *  the nats-servers do not send such messages. */
  readonly interest_saved?: TrafficVolume;
}

export interface TrafficRow extends TrafficVolume {
  readonly from?: string;
  readonly region: string;
  readonly direction: TrafficDirection;
  /** "" in a remainder row that covers all accounts. A remainder row sums the patterns that are too small for
   *  a row of their own. */
  readonly account: string;
  /**
   * A pattern that matches every subject counted in this row; `>` in the remainder row. Control characters
   * are escaped.
   */
  readonly pattern: string;
  /** One subject that the row has counted. Absent for inboxes, because their names are secrets. Also absent
   *  in a remainder row, and if the subject had to be shortened or escaped. */
  readonly example?: string;
  /**
   * If the row counts JetStream deliveries, acknowledgements, requests or writes: the stream that they belong
   * to.
   */
  readonly stream?: string;
  readonly verdict: Verdict;
  /** This row's share, from 0 to 1, of all bytes of this region and direction, whatever their verdict. */
  readonly share: number;
  /** This row's share of the link's cost. Only for messages sent outbound on a link with `price_per_gb`. */
  readonly cost?: number;
}
