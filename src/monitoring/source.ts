// Input of the monitoring documents: the core, and facts that only the appliance knows.

import type { Millis } from "../lib/clock.ts";
import type { Core } from "../server/core.ts";
import type { Session } from "../sessions/common/session.ts";
import type { OtherServers } from "./system-account/other-servers.ts";

/** The address of a listener. `port` is the one in use, also if any free port was configured. */
export interface ListenFact {
  readonly host: string;
  readonly port: number;
}

/** TLS settings of a listener. */
export interface TlsFact {
  readonly required: boolean;
  readonly verify: boolean;
  readonly timeoutMillis: Millis;
  /** Expiry time of the certificate; null if unknown. */
  readonly certNotAfter: Millis | null;
}

export interface WebSocketFacts {
  readonly listen: ListenFact;
  /** `host:port` as configured; "" if not configured. */
  readonly advertise: string;
  readonly noAuthUser: string;
  readonly handshakeTimeoutMillis: Millis;
  readonly sameOrigin: boolean;
  readonly allowedOrigins: readonly string[];
  readonly compression: boolean;
  /** Expiry time of the certificate; null without TLS. */
  readonly tlsCertNotAfter: Millis | null;
  readonly noTls: boolean;
}

export interface GatewayFacts {
  readonly listen: ListenFact;
  /** `host:port` as configured; "" if not configured. */
  readonly advertise: string;
  /** nats-server's default without TLS. */
  readonly tlsTimeoutMillis: Millis;
  readonly writeDeadlineMillis: Millis;
  /** Expiry time of the certificate; null without TLS. */
  readonly tlsCertNotAfter: Millis | null;
}

export interface LeafListenFacts {
  readonly listen: ListenFact;
  /** nats-server's default without TLS. */
  readonly tlsTimeoutMillis: Millis;
  /** Expiry time of the certificate; null without TLS. */
  readonly tlsCertNotAfter: Millis | null;
}

export interface LeafFacts {
  /** null: leaf node connections are not accepted. */
  readonly listener: LeafListenFacts | null;
  /** For each remote, in the order of the configuration; 0 without a tls block. */
  readonly remoteTlsTimeoutMillis: readonly Millis[];
}

export interface MonitorFacts {
  readonly clientListen: ListenFact;
  /** TLS of the client listener; null or absent: no TLS. */
  readonly clientTls?: TlsFact | null;
  /** null or absent: no WebSocket listener. */
  readonly webSocket?: WebSocketFacts | null;
  /** `host:port` of each address announced to clients; may be empty. */
  readonly connectUrls: readonly string[];
  /** The listener for routes; null or absent: there is none. */
  readonly cluster?: ListenFact | null;
  /** null: no gateway is configured. */
  readonly gateway: GatewayFacts | null;
  /** null: no leaf nodes are configured. */
  readonly leaf: LeafFacts | null;
  readonly configLoadedAt: Millis;
  /** Whether an older configuration is in use because the last reload failed. */
  readonly reloadFailed: boolean;
  /** `sha256:` and hexadecimal digits. */
  readonly configDigest: string;
  /** `server_metadata`, with the name and version by which tools recognize Isthmus. */
  readonly metadata: { readonly product: string; readonly product_version: string };
  readonly tags: readonly string[];
}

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
  /** The TLS handshake came before INFO. */
  readonly first?: boolean;
  /** The peer's certificate; absent if it sent none. */
  readonly peer?: PeerCertificate;
}

export interface PeerCertificate {
  readonly subject: string;
  /** SHA-256 of the public key info and of the whole certificate, hex. */
  readonly keyDigest: string;
  readonly digest: string;
}

export interface MonitorSource {
  readonly core: Core;
  /** Filled from the system account. */
  readonly servers: OtherServers;
  /** A function, because ports are known only after the listeners are open. */
  facts(): MonitorFacts;
  process(): ProcessFigures;
  /** Why connections are not accepted; null when all listeners accept. */
  notReady(): string | null;
  /** null: the connection does not use TLS, or its transport is closed. */
  tls(session: Session): TlsFigures | null;
  /** Connections rejected by the rate limit, by listener; absent: there is no limit. */
  refusedConnections?(): Readonly<Record<string, number>>;
}

/** The monitoring listener's own fields in /varz. */
export interface MonitorListener extends ListenFact {
  /** 0 or absent without an HTTPS listener, as `port` is 0 without an HTTP listener. */
  readonly securePort?: number;
  readonly basePath: string;
  /** Requests by endpoint, without the base path. */
  readonly requests: ReadonlyMap<string, number>;
  /** Requests rejected because too many were open; absent: 0. */
  readonly refused?: number;
}
