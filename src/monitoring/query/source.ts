// The interfaces through which monitoring reads the core, the configuration in use, and the process's state.

import type { BoundAddress } from "../../config/schema/address.ts";
import type { Session } from "../../connection/session/session.ts";
import type { AnyCore } from "../../server/any-core.ts";
import type { Core } from "../../server/router-core.ts";
import type { History } from "../history/history.ts";
import type { IncidentLog } from "../status/incidents/incident-log.ts";
import type { ProblemSource } from "../status/problems/problems.ts";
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

export interface MonitorSource<Of extends AnyCore = AnyCore> extends ProblemSource {
  readonly core: Of;
  readonly history: History;
  readonly incidents: IncidentLog;
  /** Present only in a tunnel. */
  readonly superCluster?: SuperClusterMonitor | null;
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
