// Connects monitoring to the process: the options of its listeners, and the TLS details of connections.

import type { X509Certificate } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type { Configuration } from "../config/blocks/config.ts";
import type { BoundAddress } from "../config/schema/address.ts";
import { digestOf, keyDigestOf, subjectOf } from "../connection/tls/certificate.ts";
import type { TlsDetails } from "../connection/tls/context.ts";
import type { Log } from "../lib/log.ts";
import type { PeerCertificate, TlsFigures } from "../monitoring/query/source.ts";
import type { MonitorOptions, MonitorPorts } from "../monitoring/server.ts";
import type { TlsContexts } from "./secrets/tls-contexts.ts";

/** Returns a connection's TLS details for monitoring; null if it has no TLS. */
export function connectionTls(tls: TlsDetails | null): TlsFigures | null {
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

export function monitorOptions({ monitor }: Configuration, { clients }: TlsContexts): MonitorOptions {
  if (monitor === null) return { clear: null, secure: null, basePath: "" };
  const { listen: clear, secureListen, basePath } = monitor;
  const secure = secureListen === null || clients === null ? null : { ...secureListen, context: clients };
  return { clear, secure, basePath };
}

/** Logs each monitoring address that is new or has changed. */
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

/**
 * Returns why the server is not ready; null if it is. In lame duck mode this is nats-server's text, which
 * names the closed listeners.
 */
export function notReadyText(
  { webSocket, leaf }: Configuration,
  isReady: boolean,
  isLame: boolean,
): string | null {
  const gone = ["server"];
  if (webSocket !== null) gone.push("websocket");
  if (leaf !== null && leaf.listener !== null) gone.push("leafnode");
  if (isLame) return `failed to be ready for connections after 1ms: ${gone.join(", ")}`;
  return isReady ? null : "server is not ready";
}
