// Applies command line flags to the settings of the file; flags win key by key, as in nats-server.

import type { Settings } from "../blocks/config.ts";
import type { Locations } from "../schema/diagnostic.ts";

/** The validated values of the flags that were given. Port 0 means any free port. */
export interface Overrides {
  /** The pair of sidecars to which this server belongs. No key sets it, because all pairs share a file. */
  readonly pair?: string;
  readonly serverName?: string;
  readonly host?: string;
  readonly port?: number;
  readonly httpPort?: number;
  readonly httpsPort?: number;
  readonly adminSocket?: string;
  readonly pidFile?: string;
  readonly portsFileDir?: string;
  readonly logFile?: string;
  readonly logSizeLimit?: number;
  readonly logtime?: boolean;
  readonly debug?: boolean;
  readonly trace?: boolean;
  readonly traceVerbose?: boolean;
}

/** Returns the settings with the flags applied; diagnostics on these keys name the command line. */
export function override(settings: Settings, overrides: Overrides, locations: Locations): Settings {
  const replaced: Partial<Settings> = {
    ...clientListener(settings, overrides),
    ...present("server_name", overrides.serverName),
    ...present("admin", overrides.adminSocket),
    ...present("pid_file", overrides.pidFile),
    ...present("ports_file_dir", overrides.portsFileDir),
    ...present("log_file", overrides.logFile),
    ...present("log_size_limit", overrides.logSizeLimit),
    ...present("logtime", overrides.logtime),
    ...present("debug", overrides.debug),
    ...present("trace", overrides.trace),
    ...present("trace_verbose", overrides.traceVerbose),
  };
  if (overrides.httpPort !== undefined) {
    replaced.http = { host: settings.http?.host ?? null, port: overrides.httpPort };
    replaced.http_port = undefined;
  }
  if (overrides.httpsPort !== undefined) {
    replaced.https = { host: settings.https?.host ?? null, port: overrides.httpsPort };
    replaced.https_port = undefined;
  }
  const location = { file: "command line", line: 0, column: 0 };
  for (const key of Object.keys(replaced)) {
    locations.set([key], { key: location, value: location, origin: null });
  }
  return { ...settings, ...replaced };
}

/** `-a` and `-p` each replace only their part of `listen`. */
function clientListener(settings: Settings, overrides: Overrides): Partial<Settings> {
  const { host, port } = overrides;
  if (host === undefined && port === undefined) return {};
  const replaced: Partial<Settings> = { ...present("host", host), ...present("port", port) };
  const { listen } = settings;
  if (listen === undefined) return replaced;
  const before: Partial<Settings> = { ...present("host", listen.host ?? undefined), port: listen.port };
  return { ...before, ...replaced, listen: undefined };
}

function present<K extends keyof Settings>(key: K, value: Settings[K] | undefined): Partial<Settings> {
  return value === undefined ? {} : ({ [key]: value } as Partial<Settings>);
}
