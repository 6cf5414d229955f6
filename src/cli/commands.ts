// Lists all commands. The parser, the help and the shell completions are generated from this table.

import { DIRECTIONS, PERIODS, TRAFFIC_SORTS, VERDICTS } from "../monitoring/api/shapes/trafficz.ts";
import { dismiss, drain, kick, logLevel, reload, yieldToStandby } from "./admin.ts";
import { BENCH_FLAGS, bench, EXIT_NOT_MEASURED } from "./bench.ts";
import { check, DEFAULT_FILE } from "./check.ts";
import type { Command, Flag, Invocation } from "./command.ts";
import { DEMO } from "./demo.ts";
import { diagnose } from "./diag.ts";
import { explainMessage } from "./explain.ts";
import { PAIR } from "./flags.ts";
import { healthcheck } from "./healthcheck.ts";
import { importFile } from "./import.ts";
import type { Out } from "./output.ts";
import { plan } from "./plan.ts";
import { SERVER_FLAGS, serve } from "./serve.ts";
import { ServerClient } from "./server-client.ts";
import { status } from "./status.ts";
import { tap } from "./tap.ts";
import { traffic } from "./traffic.ts";
import { TUNNEL_RUN_FLAGS, tunnelRun } from "./tunnel-run.ts";
import { TUNNEL_DISABLE, TUNNEL_ENABLE, TUNNEL_PREPARE } from "./tunnel-switch.ts";
import { WATCH, watchable } from "./watch.ts";

const COUNT = { takes: "count", pattern: /^\d{1,9}$/ };
const SECONDS = { takes: "seconds", pattern: /^\d{1,6}(?:\.\d+)?$/ };
const URL = { takes: "http://host:port", pattern: /^https?:\/\/\S+$/ };

const JSON_OUTPUT: Flag = { names: ["--json"], help: "Print JSON" };
const CONFIG: Flag = {
  names: ["-c", "--config"],
  takes: "file",
  help: `Configuration file (default: ${DEFAULT_FILE})`,
};

/** The flags of commands that need the admin socket. */
const SOCKET_FLAGS: readonly Flag[] = [
  JSON_OUTPUT,
  { names: ["--admin"], takes: "file", help: "Path of the server's admin socket" },
  PAIR,
];

/** The flags of commands that work with either the admin socket or the monitoring port. */
const SOCKET_OR_PORT_FLAGS: readonly Flag[] = [
  ...SOCKET_FLAGS,
  { names: ["--url"], ...URL, help: "URL of the server's monitoring port" },
];

const SUPER_CLUSTER_FLAGS: readonly Flag[] = [
  { names: ["--server"], takes: "name", help: "Show only this server (tunnels only)" },
  {
    names: ["--price"],
    takes: "number",
    pattern: /^\d{1,6}(?:\.\d{1,9})?$/,
    help: "Price per GB of inter-region traffic (tunnels only)",
  },
];

/** The commands, keyed by their name of one or two words. The empty name runs the server. */
export const COMMANDS: Readonly<Record<string, Command>> = {
  "": { help: "Run the server", words: [], flags: SERVER_FLAGS, run: serve },
  demo: DEMO,
  "tunnel run": {
    help: "Run a tunnel for this host's nats-server in the foreground",
    words: [],
    flags: TUNNEL_RUN_FLAGS,
    run: tunnelRun,
  },
  "tunnel enable": TUNNEL_ENABLE,
  "tunnel disable": TUNNEL_DISABLE,
  "tunnel prepare": TUNNEL_PREPARE,
  status: {
    help: "Show all regions and their problems; exit with 1 if there is a problem",
    words: [],
    flags: [
      { names: ["--all"], help: "Show all problems, links and servers (default on a terminal: one screen)" },
      ...SUPER_CLUSTER_FLAGS,
      ...SOCKET_OR_PORT_FLAGS,
    ],
    run: status,
  },
  dismiss: {
    help: "Stop reporting a removed region, server or tunnel",
    words: ["<name>"],
    flags: SOCKET_FLAGS,
    run: withClient(dismiss),
  },
  check: {
    help: "Check a configuration file for errors and warnings",
    words: [],
    extraWordAdvice: "use isthmus check -c FILE",
    flags: [CONFIG, JSON_OUTPUT],
    run: check,
  },
  import: {
    help: "Convert a nats-server configuration to YAML, or add sidecars to it",
    words: ["<nats.conf>", "[region=host,host]..."],
    flags: [
      {
        names: ["--sidecar"],
        help: "Write a folder for each host; name each server's HOST/nats.conf, and every region",
      },
      { names: ["--region"], takes: "name", help: "With --sidecar: the region of this cluster" },
      {
        names: ["--servers"],
        takes: "host,host",
        pattern: /^(?:[\w.-]+|\[[\da-f:]+\])(?:,(?:[\w.-]+|\[[\da-f:]+\]))*$/i,
        help: "With --sidecar: this cluster's nats-servers (default: the hosts in nats.conf)",
      },
      {
        names: ["--certificates"],
        takes: "dir",
        help: "With --sidecar: the directory of certificates.sh (default: certificates)",
      },
      {
        names: ["--pairs"],
        takes: "count|b=account,...",
        pattern: /^(?:\d+|\w+=[^\s,]+(?:,[^\s,]+)*)$/,
        isRepeatable: true,
        help: "With --sidecar: the number of pairs, or one pair's accounts (repeatable)",
      },
      {
        names: ["-o", "--output"],
        takes: "file",
        help: "Output file, or output directory with --sidecar",
      },
    ],
    run: importFile,
  },
  plan: {
    help: "Show what a reload would change, and which traffic it would block",
    words: [],
    flags: [
      { ...CONFIG, help: "New configuration (default: the server's own file)" },
      { names: ["--from"], takes: "file", help: "Compare with this file instead of a running server" },
      ...SOCKET_FLAGS,
    ],
    run: plan,
  },
  explain: {
    help: "Show who would receive a message on a subject, and why others would not",
    words: ["<account>", "<subject>"],
    flags: [
      { names: ["--reply"], takes: "subject", help: "Reply subject of the message" },
      {
        names: ["--from"],
        ...oneOf(["client", "leaf", "gateway"]),
        help: "Type of connection that sends the message",
      },
      { names: ["--leaf"], takes: "name", help: "Leaf node or hub that sends the message" },
      { names: ["--size"], ...COUNT, takes: "bytes", help: "Size of the message" },
      ...SOCKET_OR_PORT_FLAGS,
    ],
    run: withClient(explainMessage),
  },
  healthcheck: {
    help: "Query /healthz; exit with 1 if the server is unhealthy",
    words: [],
    flags: [
      { names: ["--ready"], help: "Wait until the server is ready (/readyz?now=1)" },
      {
        names: ["--any-rules"],
        help: "With --ready: accept a standby whose rules differ from the active server's",
      },
      { names: ["--live"], help: "Query /livez instead of /healthz" },
      { names: ["--timeout"], ...SECONDS, help: "Maximum time to wait" },
      ...SOCKET_OR_PORT_FLAGS,
    ],
    run: healthcheck,
  },
  traffic: {
    help: "Show inter-region traffic by subject, including denied and dropped messages",
    words: [],
    flags: [
      { names: ["--period"], ...oneOf(PERIODS), help: "Period to show (default: minute)" },
      { names: ["--region"], takes: "name", help: "Only traffic to and from this region" },
      { names: ["--direction"], ...oneOf(DIRECTIONS), help: "Only this direction" },
      { names: ["--account"], takes: "name", help: "Only this account" },
      { names: ["--verdict"], ...oneOf(VERDICTS), help: "Only messages with this verdict" },
      {
        names: ["--sort"],
        ...oneOf(TRAFFIC_SORTS),
        takes: "column",
        help: `Sort by ${TRAFFIC_SORTS.join(", ")}`,
      },
      { names: ["--limit"], ...COUNT, help: "Number of rows (default on a terminal: one screen)" },
      { names: ["--all"], help: "Show all rows" },
      ...SUPER_CLUSTER_FLAGS,
      WATCH,
      ...SOCKET_FLAGS,
      {
        names: ["--url"],
        ...URL,
        isRepeatable: true,
        help: "URL of a server's monitoring port; repeat to combine several servers",
      },
    ],
    run: watchable(traffic),
  },
  tap: {
    help: "Print the live messages of a region, server, client or connection (such as cid:N)",
    words: ["<link>"],
    flags: [
      { names: ["--account"], takes: "name", help: "Only messages of this account" },
      { names: ["--subject"], takes: "pattern", help: "Only messages on these subjects" },
      { names: ["--limit"], ...COUNT, help: "Exit after this many messages" },
      { names: ["--rate"], ...COUNT, help: "Maximum number of messages per second" },
      { names: ["--seconds"], ...SECONDS, help: "Exit after this time" },
      { names: ["--payload"], help: "Show payloads" },
      ...SOCKET_FLAGS,
    ],
    run: withClient(tap),
  },
  bench: {
    help: "Run a load test between two NATS servers",
    words: [],
    errorExitCode: EXIT_NOT_MEASURED,
    flags: BENCH_FLAGS,
    run: bench,
  },
  diag: {
    help: "Collect diagnostics for a bug report, with secrets removed",
    words: [],
    flags: [
      { names: ["-o", "--output"], takes: "file", help: "Output file, or - for standard output" },
      ...SOCKET_OR_PORT_FLAGS,
    ],
    run: withClient(diagnose),
  },
  reload: {
    help: "Reload the configuration file, and show what changed",
    words: [],
    flags: SOCKET_FLAGS,
    run: withClient(reload),
  },
  drain: {
    help: "Enter lame duck mode: close client connections gradually, then stop",
    words: [],
    flags: [{ names: ["--force"], help: "Drain even if no other server could take over" }, ...SOCKET_FLAGS],
    run: withClient(drain),
  },
  kick: {
    help: "Close a client (cid:N), gateway (gid:N) or leaf node (lid:N) connection",
    words: ["<connection>"],
    flags: SOCKET_FLAGS,
    run: withClient(kick),
  },
  "log-level": {
    help: "Show or set the log level: error, warn, info, debug, trace",
    words: ["[level]"],
    flags: SOCKET_FLAGS,
    run: withClient(logLevel),
  },
  yield: {
    help: "Hand over to the standby; exit with 1 if it does not take over",
    words: [],
    extraWordAdvice: "a server yields all of its accounts at once, so this command takes no argument",
    flags: [{ names: ["--force"], help: "Yield even if that drops a backlog of messages" }, ...SOCKET_FLAGS],
    run: withClient(yieldToStandby),
  },
};

function oneOf(values: readonly string[]): { takes: string; pattern: RegExp } {
  return { takes: values.join("|"), pattern: new RegExp(`^(?:${values.join("|")})$`) };
}

/** Wraps `run`, so that it gets a client for the running server that the flags name. */
function withClient(
  run: (server: ServerClient, invocation: Invocation, out: Out) => Promise<number>,
): Command["run"] {
  return async (invocation, out) => {
    const server = await ServerClient.find(invocation.flags);
    await server.mentionOtherPairs(out);
    return run(server, invocation, out);
  };
}
