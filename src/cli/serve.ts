// `isthmus` without a command: runs the server. Its flags are those of nats-server.

import { IsthmusServer } from "../appliance/appliance.ts";
import type { Load } from "../appliance/control.ts";
import { handleSignals, handleUncaughtErrors } from "../appliance/process-events.ts";
import { SETTINGS } from "../config/blocks/config.ts";
import { loadConfiguration } from "../config/load.ts";
import { loadInWorker } from "../config/load-in-worker.ts";
import type { LoadRequest } from "../config/load-worker.ts";
import type { Overrides } from "../config/read/overrides.ts";
import type { Loaded } from "../config/read/read.ts";
import { type Key, readScalar } from "../config/schema/schema.ts";
import { PRODUCT_VERSION } from "../lib/version.ts";
import { check } from "./check.ts";
import { type Arguments, type Flag, type Invocation, keyOf } from "./command.ts";
import { PAIR } from "./flags.ts";
import type { Out } from "./output.ts";
import { SIGNALS, sendSignal } from "./signal.ts";

interface ServerFlag extends Flag {
  /** The settings that this flag overrides. */
  readonly sets?: readonly (keyof Overrides)[];
  /**
   * The configuration key that validates the flag's value, so that file and command line accept the same
   * values.
   */
  readonly key?: Key;
}

const { keys } = SETTINGS;
const PORT = { takes: "port", pattern: /^-?\d+$/ };

export const SERVER_FLAGS: readonly ServerFlag[] = [
  {
    names: ["-c", "--config"],
    takes: "file",
    help: "Configuration file (YAML, JSON, or nats-server's .conf)",
  },
  { names: ["-t"], help: "Test configuration and exit" },
  {
    names: ["-a", "--net", "--addr"],
    takes: "host",
    help: "Bind to host address (default: 127.0.0.1)",
    sets: ["host"],
    key: keys.host,
  },
  {
    names: ["-p", "--port"],
    ...PORT,
    help: "Port for clients (default: 4222)",
    sets: ["port"],
    key: keys.port,
  },
  {
    names: ["-n", "--name", "--server_name"],
    takes: "name",
    help: "Server name (default: auto)",
    sets: ["serverName"],
    key: keys.server_name,
  },
  { names: ["-P", "--pid"], takes: "file", help: "File to store PID", sets: ["pidFile"], key: keys.pid_file },
  {
    names: ["-m", "--http_port"],
    ...PORT,
    help: "Port for HTTP monitoring",
    sets: ["httpPort"],
    key: keys.http_port,
  },
  {
    names: ["-ms", "--https_port"],
    ...PORT,
    help: "Port for HTTPS monitoring",
    sets: ["httpsPort"],
    key: keys.https_port,
  },
  {
    names: ["--admin"],
    takes: "file",
    help: "Path of the admin socket",
    sets: ["adminSocket"],
    key: keys.admin,
  },
  {
    ...PAIR,
    help: "Run as this one of the host's gateway boxes or pairs of sidecars (default: a)",
    sets: ["pair"],
  },
  {
    names: ["-sl", "--signal"],
    takes: "signal[=pid]",
    help: `Signal a running server (${Object.keys(SIGNALS).join(", ")})`,
  },
  {
    names: ["--ports_file_dir"],
    takes: "dir",
    help: "Directory for isthmus_<pid>.ports, which lists the listen addresses",
    sets: ["portsFileDir"],
    key: keys.ports_file_dir,
  },
  {
    names: ["-l", "--log"],
    takes: "file",
    help: "File to redirect log output",
    sets: ["logFile"],
    key: keys.log_file,
  },
  {
    names: ["--log_size_limit"],
    takes: "size",
    help: "Size at which the log file is rotated (default: never)",
    sets: ["logSizeLimit"],
    key: keys.log_size_limit,
  },
  { names: ["-T", "--logtime"], help: "Timestamp log entries (default: true)", sets: ["logtime"] },
  { names: ["-D", "--debug"], help: "Enable debugging output", sets: ["debug"] },
  { names: ["-V", "--trace"], help: "Trace the raw protocol", sets: ["trace"] },
  { names: ["-VV"], help: "Verbose trace (traces system account as well)", sets: ["trace", "traceVerbose"] },
  { names: ["-DV"], help: "Debug and trace", sets: ["debug", "trace"] },
  { names: ["-DVV"], help: "Debug and verbose trace", sets: ["debug", "trace", "traceVerbose"] },
  { names: ["-v", "--version"], help: "Show version" },
];

/** The time limit for loading the configuration. A pipe or a network file system can block a load, and since
 *  loads run one at a time, that would block all later reloads too. */
const LOAD_MILLIS_MAX = 60_000;

/** Runs the server until it is stopped, unless a flag asks for something else. */
export async function serve(invocation: Invocation, out: Out): Promise<number> {
  const { flags, environment, exit } = invocation;
  const file = flags["config"] ?? null;
  const options = { environment, overrides: overridesOf(flags) };
  if (flags["version"] === "true") out.line(`isthmus: v${PRODUCT_VERSION}`);
  else if (flags["signal"] !== undefined) sendSignal(flags["signal"]);
  else if (flags["t"] === "true") {
    if (file === null) throw new Error("-t requires a configuration file; use -c <file>");
    return check(invocation, out, options.overrides);
  } else {
    const loaded = loadConfiguration(file, options);
    const server = new IsthmusServer(loaded, loaderOf(file, options), file);
    await startServer(server, loaded, exit);
    await server.ended;
  }
  return 0;
}

/** Returns the function with which a running server loads its configuration again. */
export function loaderOf(file: string | null, options: Omit<LoadRequest, "file">): Load {
  return (instead) =>
    loadInWorker(
      { file, ...instead, ...options, environment: { ...options.environment } },
      AbortSignal.timeout(LOAD_MILLIS_MAX),
    );
}

/** Starts the server. Signal handlers are installed before the first listener opens, so that every stop is
 *  clean. */
export async function startServer(
  server: IsthmusServer,
  loaded: Loaded,
  exit: Invocation["exit"],
): Promise<void> {
  handleSignals(server, exit);
  handleUncaughtErrors(server, exit);
  await Promise.race([server.start(), server.ended]);
  server.control.watchSecrets(loaded);
}

/** Returns the settings that the flags override. A later flag wins. Throws an Error that names the flag if
 *  its value is invalid. */
export function overridesOf(flags: Arguments["flags"]): Overrides {
  const entries = Object.entries(flags).flatMap(([name, written]) => {
    const { sets = [], key, takes } = SERVER_FLAGS.find((flag) => keyOf(flag) === name) ?? {};
    if (key === undefined)
      return sets.map((setting) => [setting, takes === undefined ? written === "true" : written]);
    const read = readScalar(key.kind, takes === PORT.takes ? Number(written) : written);
    if ("problem" in read) throw new Error(`--${name}: ${read.problem}`);
    return sets.map((setting) => [setting, read.value]);
  });
  return Object.fromEntries(entries);
}
