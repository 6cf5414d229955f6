// Declares the keys for the HTTP and HTTPS monitoring listeners.

import type { BoundAddress, ListenAddress } from "../schema/address.ts";
import type { Locations } from "../schema/diagnostic.ts";
import { listen, port, text } from "../schema/kinds.ts";
import { key, type ValuesOf } from "../schema/schema.ts";
import { checkSame, type HostAndPort, LOOPBACK, writtenHost } from "./listener.ts";
import { lacksCertificate } from "./tls.ts";

export const MONITORING = {
  http: key(listen(), "host:port for monitoring over HTTP (default: no monitoring)."),
  http_port: key(
    port(),
    "Port for monitoring over HTTP, on the client listener's host. An alternative to http.",
    {
      aliases: ["monitor_port"],
    },
  ),
  https: key(listen(), "host:port for monitoring over HTTPS, with the certificate of tls (default: none)."),
  https_port: key(
    port(),
    "Port for monitoring over HTTPS, on the client listener's host. An alternative to https.",
  ),
  http_base_path: key(text("a path", "/nats"), "Base path of the monitoring endpoints.", { default: "/" }),
};

/** Includes the address of the client listener, because its host is the default host for monitoring. */
export type MonitoringSettings = ValuesOf<typeof MONITORING> & HostAndPort;

export function checkMonitoring(settings: MonitoringSettings, locations: Locations): void {
  const { http, http_port, https, https_port } = settings;
  checkSame(["http_port"], http_port, ["http", http?.port], locations);
  checkSame(["https_port"], https_port, ["https", https?.port], locations);
  for (const key of ["https", "https_port"] as const) {
    if (settings[key] === undefined || !lacksCertificate(["tls"], locations)) continue;
    locations.onKey([key], "requires a certificate; write tls with cert_file and key_file");
  }
}

/** Returns null if monitoring is disabled. Otherwise at least one of the two addresses is set. */
export function buildMonitor(settings: MonitoringSettings) {
  const listen = monitorAddress(settings);
  const secureListen = secureMonitorAddress(settings);
  if (listen === null && secureListen === null) return null;
  return { listen, secureListen, basePath: basePath(settings.http_base_path) };
}

/** Returns the prefix of every endpoint: empty, or `/path` without a trailing slash. */
function basePath(written: string): string {
  const inner = written.split("/").filter((part) => part !== "");
  return inner.length === 0 ? "" : `/${inner.join("/")}`;
}

/** Returns the HTTP monitoring address, or null if there is none. As in nats-server, the host defaults to the
 *  client listener's host. */
export function monitorAddress(settings: MonitoringSettings): BoundAddress | null {
  return monitorAt(settings, settings.http, settings.http_port);
}

/** Returns the HTTPS monitoring address, or null if there is none. */
export function secureMonitorAddress(settings: MonitoringSettings): BoundAddress | null {
  return monitorAt(settings, settings.https, settings.https_port);
}

function monitorAt(
  settings: MonitoringSettings,
  listen: ListenAddress | undefined,
  port: number | undefined,
): BoundAddress | null {
  const host = writtenHost(settings) ?? LOOPBACK;
  if (listen !== undefined) return { host: listen.host ?? host, port: listen.port };
  return port === undefined ? null : { host, port };
}
