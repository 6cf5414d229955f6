// Declares the keys that control the log's level, format and file.

import type { Parsed } from "../schema/address.ts";
import { count, flag, size, text } from "../schema/kinds.ts";
import { key, OTHER_KIND, scalar, type ValuesOf } from "../schema/schema.ts";

function logFormat() {
  const note = { wants: "text or json", example: "json", values: ["text", "json"] };
  return scalar(["string"], note, (value): Parsed<"text" | "json"> => {
    return value === "text" || value === "json" ? { value } : { problem: OTHER_KIND };
  });
}

export const LOGGING = {
  debug: key(flag(), "Logs debug messages.", { default: false }),
  trace: key(flag(), "Logs every received protocol line, without payloads. Slow.", { default: false }),
  trace_verbose: key(
    flag(),
    "Has the same effect as trace, because trace already includes the system account.",
    {
      default: false,
    },
  ),
  logtime: key(flag(), "Adds the time to each log line.", { default: true }),
  log_format: key(logFormat(), "text (nats-server's format) or json (one object per line).", {
    default: "text",
  }),
  log_file: key(text("a file name", "isthmus.log"), "Log file (default: standard error).", {
    aliases: ["logfile"],
  }),
  log_size_limit: key(
    size({ min: 1024, max: 1024 ** 4 }),
    "Size at which the log file is rotated (default: never).",
    { aliases: ["logfile_size_limit"] },
  ),
  log_max_num: key(
    count("files", { min: 1, max: 100_000 }),
    "Number of log files to keep, including the current one (default: all).",
    { aliases: ["logfile_max_num"] },
  ),
};

export function buildLog(settings: ValuesOf<typeof LOGGING>) {
  return {
    debug: settings.debug,
    trace: settings.trace || settings.trace_verbose,
    logtime: settings.logtime,
    /** If this is null, the log goes to standard error. */
    file: settings.log_file ?? null,
    format: settings.log_format,
    /** The size in bytes at which the file is rotated, or null to never rotate it. */
    sizeLimit: settings.log_size_limit ?? null,
    /** How many log files are kept, including the current one, or null to keep all. */
    filesMax: settings.log_max_num ?? null,
  };
}

export type LogConfiguration = ReturnType<typeof buildLog>;
