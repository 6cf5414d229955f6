// What monitoring gets from the appliance: options of its listeners, and input of its documents that only the
// appliance knows, such as configuration, ports, TLS and process.

import type { X509Certificate } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type { ClientConfiguration } from "../config/blocks/clients.ts";
import type { GatewayConfiguration } from "../config/blocks/gateway.ts";
import type { LeafConfiguration } from "../config/blocks/leafnodes.ts";
import type { WebSocketConfiguration } from "../config/blocks/websocket.ts";
import type { Configuration } from "../config/config.ts";
import type { Loaded } from "../config/read.ts";
import type { AdvertisedAddress, BoundAddress } from "../config/schema/address.ts";
import type { Millis } from "../lib/clock.ts";
import type { Log } from "../lib/log.ts";
import { PRODUCT_VERSION } from "../lib/version.ts";
import type { MonitorOptions, MonitorPorts } from "../monitoring/listeners.ts";
import { ProcessMeter } from "../monitoring/process-meter.ts";
import type {
  GatewayFacts,
  LeafFacts,
  MonitorFacts,
  MonitorSource,
  PeerCertificate,
  TlsFact,
  TlsFigures,
  WebSocketFacts,
} from "../monitoring/source.ts";
import { OtherServers } from "../monitoring/system-account/other-servers.ts";
import { digestOf, keyDigestOf, subjectOf } from "../net/tls/certificate.ts";
import type { TlsDetails } from "../net/tls/context.ts";
import type { Core } from "../server/core.ts";
import type { Session } from "../sessions/common/session.ts";
import { urlKey } from "../sessions/gateway/options.ts";
import { type Ports, withPorts } from "./build.ts";
import type { TlsContexts } from "./tls-contexts.ts";

/** nats-server's value without TLS. */
const TLS_MILLIS: Millis = 2_000;

/** The current state; a reload replaces it. */
export interface ApplianceState {
  readonly loaded: Loaded;
  readonly loadedAt: Millis;
  readonly reloadFailed: boolean;
  readonly tls: TlsContexts;
  readonly ports: Ports;
  /** Why connections are not accepted; null when all listeners accept. */
  readonly notReady: string | null;
  tlsOf(session: Session): TlsDetails | null;
  refusedConnections(): Readonly<Record<string, number>>;
}

export function monitorSource(core: Core, wiring: () => ApplianceState): MonitorSource {
  const meter = new ProcessMeter();
  return {
    core,
    servers: new OtherServers(core.options.client.serverId),
    // Computed for each request, because certificates may be renewed.
    facts: () => factsOf(wiring()),
    process: () => meter.figures(),
    notReady: () => wiring().notReady,
    tls: (session) => connectionTls(wiring().tlsOf(session)),
    refusedConnections: () => wiring().refusedConnections(),
  };
}

function factsOf(wiring: ApplianceState): MonitorFacts {
  const { configuration, digest } = wiring.loaded;
  const { client, cluster, gateway, leaf, webSocket } = withPorts(configuration, wiring.ports);
  return {
    clientListen: client.listen,
    clientTls: clientTls(client, wiring),
    webSocket: webSocket === null ? null : webSocketFacts(webSocket, wiring),
    connectUrls: client.advertise === null ? [] : [advertised(client.advertise, client.listen.port)],
    cluster: cluster && { host: cluster.listen.host, port: wiring.ports.route },
    gateway: gateway === null ? null : gatewayFacts(gateway, wiring),
    leaf: leaf === null ? null : leafFacts(leaf, wiring),
    configLoadedAt: wiring.loadedAt,
    reloadFailed: wiring.reloadFailed,
    configDigest: digest,
    tags: configuration.labels.tags,
    metadata: { ...configuration.labels.metadata, product: "isthmus", product_version: PRODUCT_VERSION },
  };
}

function gatewayFacts(gateway: GatewayConfiguration, { tls }: ApplianceState): GatewayFacts {
  const { listen, advertise, writeDeadlineMillis } = gateway;
  return {
    listen,
    advertise: advertise === null ? "" : advertised(advertise, listen.port),
    tlsTimeoutMillis: gateway.tls?.timeoutMillis ?? TLS_MILLIS,
    writeDeadlineMillis,
    tlsCertNotAfter: tls.gateways?.notAfter ?? null,
  };
}

function clientTls({ tls }: ClientConfiguration, wiring: ApplianceState): TlsFact | null {
  if (tls === null) return null;
  const { verify, timeoutMillis, allowClear } = tls;
  const certNotAfter = wiring.tls.clients.context?.notAfter ?? null;
  return { required: !allowClear, verify, timeoutMillis, certNotAfter };
}

function webSocketFacts(webSocket: WebSocketConfiguration, { tls, ports }: ApplianceState): WebSocketFacts {
  const { listen, advertise, noAuthUser, compression, sameOrigin, allowedOrigins } = webSocket;
  return {
    listen: { host: listen.host, port: ports.webSocket },
    advertise: advertise === null ? "" : advertised(advertise, ports.webSocket),
    noAuthUser: noAuthUser ?? "",
    handshakeTimeoutMillis: webSocket.handshakeTimeoutMillis,
    sameOrigin,
    allowedOrigins,
    compression,
    tlsCertNotAfter: tls.webSocket?.notAfter ?? null,
    noTls: webSocket.tls === null,
  };
}

function leafFacts({ listener, remotes }: LeafConfiguration, { ports, tls }: ApplianceState): LeafFacts {
  return {
    listener: listener && {
      listen: { host: listener.listen.host, port: ports.leaf },
      tlsTimeoutMillis: listener.tls?.timeoutMillis ?? TLS_MILLIS,
      tlsCertNotAfter: tls.leafs.context?.notAfter ?? null,
    },
    remoteTlsTimeoutMillis: remotes.map(({ tls: own }) => own?.timeoutMillis ?? 0),
  };
}

function connectionTls(tls: TlsDetails | null): TlsFigures | null {
  if (tls === null) return null;
  const { peer, ...rest } = tls;
  return peer === undefined ? rest : { ...rest, peer: peerOf(peer) };
}

function peerOf(certificate: X509Certificate): PeerCertificate {
  return {
    subject: subjectOf(certificate),
    keyDigest: keyDigestOf(certificate),
    digest: digestOf(certificate),
  };
}

function advertised({ host, port }: AdvertisedAddress, listenPort: number): string {
  return urlKey({ host, port: port ?? listenPort });
}

export function monitorOptions({ monitor }: Configuration, { clients }: TlsContexts): MonitorOptions {
  if (monitor === null) return { clear: null, secure: null, basePath: "" };
  const { listen: clear, secureListen, basePath } = monitor;
  const context = clients.context;
  const secure = secureListen === null || context === null ? null : { ...secureListen, context };
  return { clear, secure, basePath };
}

/** Logs each new address. */
export function logMonitoringListeners(
  log: Log,
  before: Configuration | null,
  { monitor: now }: Configuration,
  ports: MonitorPorts,
): void {
  const logNew = (
    scheme: string,
    at: BoundAddress | null | undefined,
    port: number,
    known: unknown,
  ): void => {
    if (at == null || isDeepStrictEqual(at, known)) return;
    log.info(`Starting ${scheme} monitor on ${at.host}:${port}`);
  };
  logNew("http", now?.listen, ports.clear, before?.monitor?.listen);
  logNew("https", now?.secureListen, ports.secure, before?.monitor?.secureListen);
}
