// The interfaces through which monitoring reads the core, the configuration in use, and the process's state.

import type { Running } from "../../config/running.ts";
import type { BoundAddress } from "../../config/schema/address.ts";
import type { Session } from "../../connection/session/session.ts";
import type { Lasting } from "../../lib/lasting.ts";
import type { AnyCore } from "../../server/any-core.ts";
import type { Core } from "../../server/router-core.ts";
import type { Historyz, ServerEvent } from "../api/shapes/history.ts";
import type { IncidentLog } from "../status/incidents/incident-log.ts";
import type { SelfCheckResults } from "../status/problems/process.ts";
import type { TrafficPeriods } from "../status/traffic/periods.ts";
import type { SuperClusterMonitor } from "../super-cluster/super-cluster.ts";

/** Resource usage of the process. */
export interface ProcessFigures {
  /** Resident memory in bytes. */
  readonly memBytes: number;
  /** In percent of one core; above 100 with several busy threads. */
  readonly cpuPercent: number;
  readonly cores: number;
}

/** TLS parameters of one connection in nats-server's notation: "1.3", "TLS_AES_128_GCM_SHA256". */
export interface TlsFigures {
  readonly version: string;
  readonly cipherSuite: string;
  /** True if the TLS handshake came before the INFO. */
  readonly first?: boolean;
  /** The peer's certificate; absent if it sent none. */
  readonly peer?: PeerCertificate;
}

export interface PeerCertificate {
  readonly subject: string;
  /** The SHA-256 digests of the public key info and of the whole certificate, in hexadecimal. */
  readonly keyDigest: string;
  readonly digest: string;
}

/** The recorded traffic and events of this server; see monitoring/history. */
export interface HistorySource {
  /** The last samples of the series `key`, or of all series if `key` is "". */
  traffic(key: string, samples: number): Pick<Historyz, "at" | "series">;
  /** The traffic by subject; null if it is not counted. */
  readonly subjects: TrafficPeriods | null;
  /** Newest first. */
  events(): readonly ServerEvent[];
}

export interface MonitorSource<Of extends AnyCore = AnyCore> {
  readonly core: Of;
  readonly history: HistorySource;
  readonly incidents: IncidentLog;
  /**
   * Tracks how long each entry of /statusz has lasted across the periodic checks. Absent if there are no such
   * checks; no entry then counts as lasting.
   */
  readonly lasting?: Lasting;
  readonly selfChecks?: SelfCheckResults;
  /** Present only in a tunnel. */
  readonly superCluster?: SuperClusterMonitor | null;
  running(): Running;
  process(): ProcessFigures;
  /** Why connections are not accepted; null when all listeners accept. */
  notReady(): string | null;
  /** Returns null if the connection does not use TLS, or if its transport is closed. */
  tls(session: Session): TlsFigures | null;
  /** The number of connections that the rate limit rejected, by listener. Absent if there is no limit. */
  refusedConnections?(): Readonly<Record<string, number>>;
}

/** The source for the endpoints that only a router has. */
export type RouterSource = MonitorSource<Core>;

export function isOfRouter(source: MonitorSource): source is RouterSource {
  return !source.core.isTunnel;
}

/** The monitoring listener's own fields in /varz. */
export interface MonitorListener extends BoundAddress {
  /** 0 or absent without an HTTPS listener. Likewise, `port` is 0 without an HTTP listener. */
  readonly securePort?: number;
  readonly basePath: string;
  /** Requests by endpoint, without the base path. */
  readonly requests: ReadonlyMap<string, number>;
  /** The number of requests that were rejected because too many were open. Absent means 0. */
  readonly refused?: number;
}
