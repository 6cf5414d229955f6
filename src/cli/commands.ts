// Lists all commands. The parser, the help and the shell completions are generated from this table.

import { DIRECTIONS, PERIODS, TRAFFIC_SORTS, VERDICTS } from "../monitoring/api/shapes/trafficz.ts";
import { dismiss, drain, kick, logLevel, reload, yieldToStandby } from "./admin.ts";
import { BENCH_FLAGS, bench } from "./bench.ts";
import { check, DEFAULT_FILE } from "./check.ts";
import type { Command, Flag, Invocation } from "./command.ts";
import { DEMO } from "./demo.ts";
import { diagnose } from "./diag.ts";
import { explainMessage } from "./explain.ts";
import { healthcheck } from "./healthcheck.ts";
import { importFile } from "./import.ts";
import type { Out } from "./output.ts";
import { plan } from "./plan.ts";
import { SERVER_FLAGS, serve } from "./serve.ts";
import { ServerClient } from "./server-client.ts";
import { status } from "./status.ts";
import { SURVEY } from "./survey.ts";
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
  { names: ["--admin"], takes: "file", help: "Admin socket of the server" },
];

/** The flags of commands that work with either the admin socket or the monitoring port. */
const SOCKET_OR_PORT_FLAGS: readonly Flag[] = [
  ...SOCKET_FLAGS,
  { names: ["--url"], ...URL, help: "Its monitoring port" },
];

const SUPER_CLUSTER_FLAGS: readonly Flag[] = [
  { names: ["--server"], takes: "name", help: "With tunnels: only this server" },
  {
    names: ["--price"],
    takes: "number",
    pattern: /^\d{1,6}(?:\.\d{1,9})?$/,
    help: "With tunnels: the price of one GB",
  },
];

/** The commands, keyed by their name of one or two words. The empty name runs the server. */
export const COMMANDS: Readonly<Record<string, Command>> = {
  "": { help: "Run the server", words: [], flags: SERVER_FLAGS, run: serve },
  demo: DEMO,
  survey: SURVEY,
  "tunnel run": {
    help: "Run a tunnel at the gateway address of this host's nats-server",
    words: [],
    flags: TUNNEL_RUN_FLAGS,
    run: tunnelRun,
  },
  "tunnel enable": TUNNEL_ENABLE,
  "tunnel disable": TUNNEL_DISABLE,
  "tunnel prepare": TUNNEL_PREPARE,
  status: {
    help: "Show every region and every problem, and exit with 0 or 1",
    words: [],
    flags: [
      { names: ["--all"], help: "Show all problems, links and servers, even beyond one screen" },
      ...SUPER_CLUSTER_FLAGS,
      ...SOCKET_OR_PORT_FLAGS,
    ],
    run: status,
  },
  dismiss: {
    help: "With tunnels: stop reporting a missing region or server, or a bypass",
    words: ["<name>"],
    flags: SOCKET_FLAGS,
    run: withClient(dismiss),
  },
  check: {
    help: "Report all errors and warnings of a configuration file",
    words: [],
    extraWordAdvice: "write isthmus check -c FILE",
    flags: [CONFIG, JSON_OUTPUT],
    run: check,
  },
  import: {
    help: "Convert a nats-server configuration, or add sidecars to it",
    words: ["<nats.conf>", "[region=host,host]..."],
    flags: [
      { names: ["--sidecar"], help: "Write the files for the sidecars of this cluster, given all regions" },
      { names: ["--region"], takes: "name", help: "With --sidecar: the region of this cluster" },
      {
        names: ["--servers"],
        takes: "host,host",
        pattern: /^(?:[\w.-]+|\[[\da-f:]+\])(?:,(?:[\w.-]+|\[[\da-f:]+\]))*$/i,
        help: "With --sidecar: its nats-servers (default: the hosts that the file names)",
      },
      {
        names: ["-o", "--output"],
        takes: "file",
        help: "File to write; with --sidecar, a folder",
      },
    ],
    run: importFile,
  },
  plan: {
    help: "Show what a reload would change, and which traffic its rules would stop",
    words: [],
    flags: [
      { ...CONFIG, help: "New configuration (default: the file of the server)" },
      { names: ["--from"], takes: "file", help: "Compare with this file, without a server" },
      ...SOCKET_FLAGS,
    ],
    run: plan,
  },
  explain: {
    help: "Show who receives a message, and why others do not",
    words: ["<account>", "<subject>"],
    flags: [
      { names: ["--reply"], takes: "subject", help: "Reply subject of the message" },
      { names: ["--from"], ...oneOf(["client", "leaf", "gateway"]), help: "Its source" },
      { names: ["--leaf"], takes: "name", help: "The leaf node or hub that sends it" },
      { names: ["--size"], ...COUNT, takes: "bytes", help: "Its size" },
      ...SOCKET_OR_PORT_FLAGS,
    ],
    run: withClient(explainMessage),
  },
  healthcheck: {
    help: "Query /healthz, and exit with 0 or 1",
    words: [],
    flags: [
      { names: ["--ready"], help: "Wait until /readyz?now=1 succeeds instead" },
      { names: ["--any-rules"], help: "With --ready: a standby may have other rules than the active server" },
      { names: ["--live"], help: "Query /livez instead" },
      { names: ["--timeout"], ...SECONDS, help: "Time limit" },
      ...SOCKET_OR_PORT_FLAGS,
    ],
    run: healthcheck,
  },
  traffic: {
    help: "Show which subjects cross, what they cost, and which are denied or dropped",
    words: [],
    flags: [
      { names: ["--period"], ...oneOf(PERIODS), help: "Time to show (default: minute)" },
      { names: ["--region"], takes: "name", help: "Only the traffic with this region" },
      { names: ["--direction"], ...oneOf(DIRECTIONS), help: "Only this direction" },
      { names: ["--account"], takes: "name", help: "Only this account" },
      { names: ["--verdict"], ...oneOf(VERDICTS), help: "Only messages with this verdict" },
      { names: ["--sort"], ...oneOf(TRAFFIC_SORTS), takes: "column", help: `By ${TRAFFIC_SORTS.join(", ")}` },
      { names: ["--limit"], ...COUNT, help: "Number of rows (default: one screen)" },
      { names: ["--all"], help: "Show all rows" },
      ...SUPER_CLUSTER_FLAGS,
      WATCH,
      ...SOCKET_FLAGS,
      {
        names: ["--url"],
        ...URL,
        isRepeatable: true,
        help: "Its monitoring port; repeat it to add up servers",
      },
    ],
    run: watchable(traffic),
  },
  tap: {
    help: "Show the messages of a region, server, client, or cid:N, gid:N, lid:N",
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
    help: "Load a running deployment through two NATS servers",
    words: [],
    flags: BENCH_FLAGS,
    run: bench,
  },
  diag: {
    help: "Write an archive for a bug report, without secrets",
    words: [],
    flags: [
      { names: ["-o", "--output"], takes: "file", help: "File to write; - is standard output" },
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
    help: "Close clients one by one, then stop",
    words: [],
    flags: SOCKET_FLAGS,
    run: withClient(drain),
  },
  kick: {
    help: "Close a connection: cid:N, gid:N, lid:N",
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
    help: "Stand down, and let the standby take over; exits with 1 if it does not",
    words: [],
    extraWordAdvice: "a server yields all accounts together; write isthmus yield",
    flags: SOCKET_FLAGS,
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
  return async (invocation, out) => run(await ServerClient.find(invocation.flags), invocation, out);
}
