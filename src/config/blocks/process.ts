// Declares the process-wide keys, such as the admin socket, memory limits, state files and lame duck mode.

import { BACKLOG_BYTES_MAX } from "../../lib/limits.ts";
import type { Parsed } from "../schema/address.ts";
import type { Locations } from "../schema/diagnostic.ts";
import { count, duration, flag, HOUR_MILLIS, size, text } from "../schema/kinds.ts";
import { key, scalar, type ValuesOf } from "../schema/schema.ts";
import type { EnvironmentVariables } from "../schema/written.ts";

/** Maximum length of a socket path that all systems support. Unit: bytes. */
const PATH_BYTES_MAX = 100;

function socketPath() {
  const note = { wants: "auto, or the path of a socket", example: "/run/isthmus/admin.sock" };
  return scalar(["string"], note, (value): Parsed<string> => {
    if (value === "") return { problem: "cannot be empty" };
    const isLong = Buffer.byteLength(value) > PATH_BYTES_MAX;
    return isLong ? { problem: `too long: a socket's path has at most ${PATH_BYTES_MAX} bytes` } : { value };
  });
}

/** Minimum lame duck duration that nats-server accepts, so that clients have time to reconnect elsewhere. */
const LAME_DUCK_MILLIS_MIN = 30_000;

export const PROCESS = {
  admin: key(
    socketPath(),
    "Unix socket through which commands such as isthmus reload reach the server (default: none).",
    { restart: true },
  ),
  fast_path: key(
    flag(),
    "Forwards ordinary messages on a fast path in WebAssembly. Disable it only for troubleshooting.",
    {
      default: true,
      restart: true,
    },
  ),
  count_traffic: key(
    flag(),
    "Counts inter-region traffic by subject, for isthmus traffic and isthmus plan. Stores no payloads.",
    { default: true, restart: true },
  ),
  max_backlog: key(
    size({ min: 1024 ** 2, max: 64 * 1024 ** 3 }),
    "Memory for the queued messages of all congested links together.",
    { default: `${BACKLOG_BYTES_MAX / 1024 ** 2}MB` },
  ),
  max_match_cost: key(
    count("units", { min: 1024, max: 2 ** 30 }),
    "Limits the work of matching one message against an account's subscriptions.",
    { default: "32Ki" },
  ),
  pid_file: key(text("a file name", "isthmus.pid"), "File for the process id.", { aliases: ["pidfile"] }),
  ports_file_dir: key(
    text("a folder", "/run/isthmus"),
    "Directory for isthmus_<pid>.ports, a JSON file with the addresses the server listens on.",
  ),
  state_dir: key(
    text("a folder", "/var/lib/isthmus"),
    "Directory that keeps the totals of losses and traffic across restarts (default: $STATE_DIRECTORY).",
    { restart: true },
  ),
  lame_duck_duration: key(
    duration({ min: LAME_DUCK_MILLIS_MIN, max: 24 * HOUR_MILLIS }),
    "Lame duck mode: time over which clients and leaf nodes are closed.",
    { default: "2m" },
  ),
  lame_duck_grace_period: key(
    duration({ min: 0, max: 24 * HOUR_MILLIS }),
    "Lame duck mode: delay before the first client is closed. Part of lame_duck_duration.",
    { default: "10s" },
  ),
};

type Settings = ValuesOf<typeof PROCESS>;

export function checkProcess(settings: Settings, locations: Locations): void {
  const { lame_duck_duration, lame_duck_grace_period } = settings;
  if (lame_duck_grace_period < lame_duck_duration) return;
  const isGiven = locations.isGiven(["lame_duck_grace_period"]);
  const path = [isGiven ? "lame_duck_grace_period" : "lame_duck_duration"];
  locations.onValue(path, "must be shorter than lame_duck_duration");
}

export function buildProcess(settings: Settings, environment: EnvironmentVariables) {
  return {
    fastPath: settings.fast_path,
    countsTraffic: settings.count_traffic,
    backlogBytesMax: settings.max_backlog,
    matchCostMax: settings.max_match_cost,
    pidFile: settings.pid_file ?? null,
    /** The admin socket's path, "auto", or null if there is no admin socket. */
    admin: settings.admin ?? null,
    /** If this is null, no ports file is written. */
    portsFileDir: settings.ports_file_dir ?? null,
    /** If this is null, no state is saved. systemd's STATE_DIRECTORY may list several folders; the first is
     *  used. */
    stateDir: settings.state_dir ?? (environment["STATE_DIRECTORY"]?.split(":")[0] || null),
    lameDuck: {
      durationMillis: settings.lame_duck_duration,
      gracePeriodMillis: settings.lame_duck_grace_period,
    },
  };
}
