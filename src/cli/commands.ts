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

const JSON_OUTPUT: Flag = { names: ["--json"], says: "Print JSON" };
const CONFIG: Flag = {
  names: ["-c", "--config"],
  takes: "file",
  says: `Configuration file (default: ${DEFAULT_FILE})`,
};

/** The flags of commands that need the admin socket. */
const BY_SOCKET: readonly Flag[] = [
  JSON_OUTPUT,
  { names: ["--admin"], takes: "file", says: "Admin socket of the server" },
];

/** The flags of commands that work with either the admin socket or the monitoring port. */
const BY_SOCKET_OR_PORT: readonly Flag[] = [
  ...BY_SOCKET,
  { names: ["--url"], ...URL, says: "Its monitoring port" },
];

const OF_SUPER_CLUSTER: readonly Flag[] = [
  { names: ["--server"], takes: "name", says: "With tunnels: only this server" },
  {
    names: ["--price"],
    takes: "number",
    pattern: /^\d{1,6}(?:\.\d{1,9})?$/,
    says: "With tunnels: the price of one GB",
  },
];

/** The commands, keyed by their name of one or two words. The empty name runs the server. */
export const COMMANDS: Readonly<Record<string, Command>> = {
  "": { says: "Run the server", words: [], flags: SERVER_FLAGS, run: serve },
  demo: DEMO,
  survey: SURVEY,
  "tunnel run": {
    says: "Run a tunnel at the gateway address of this host's nats-server",
    words: [],
    flags: TUNNEL_RUN_FLAGS,
    run: tunnelRun,
  },
  "tunnel enable": TUNNEL_ENABLE,
  "tunnel disable": TUNNEL_DISABLE,
  "tunnel prepare": TUNNEL_PREPARE,
  status: {
    says: "Show every region and every problem, and exit with 0 or 1",
    words: [],
    flags: [
      { names: ["--all"], says: "Show all problems, links and servers, even beyond one screen" },
      ...OF_SUPER_CLUSTER,
      ...BY_SOCKET_OR_PORT,
    ],
    run: status,
  },
  dismiss: {
    says: "With tunnels: stop reporting a missing region or server, or a bypass",
    words: ["<name>"],
    flags: BY_SOCKET,
    run: asking(dismiss),
  },
  check: {
    says: "Report all errors and warnings of a configuration file",
    words: [],
    extraWordAdvice: "write isthmus check -c FILE",
    flags: [CONFIG, JSON_OUTPUT],
    run: check,
  },
  import: {
    says: "Convert a nats-server configuration, or add sidecars to it",
    words: ["<nats.conf>", "[region=host,host]..."],
    flags: [
      { names: ["--sidecar"], says: "Write the files for the sidecars of this cluster, given all regions" },
      { names: ["--region"], takes: "name", says: "With --sidecar: the region of this cluster" },
      {
        names: ["--servers"],
        takes: "host,host",
        pattern: /^(?:[\w.-]+|\[[\da-f:]+\])(?:,(?:[\w.-]+|\[[\da-f:]+\]))*$/i,
        says: "With --sidecar: its nats-servers (default: the hosts that the file names)",
      },
      {
        names: ["-o", "--output"],
        takes: "file",
        says: "File to write; with --sidecar, a folder",
      },
    ],
    run: importFile,
  },
  plan: {
    says: "Show what a reload would change, and which traffic its rules would stop",
    words: [],
    flags: [
      { ...CONFIG, says: "New configuration (default: the file of the server)" },
      { names: ["--from"], takes: "file", says: "Compare with this file, without a server" },
      ...BY_SOCKET,
    ],
    run: plan,
  },
  explain: {
    says: "Show who receives a message, and why others do not",
    words: ["<account>", "<subject>"],
    flags: [
      { names: ["--reply"], takes: "subject", says: "Reply subject of the message" },
      { names: ["--from"], ...oneOf(["client", "leaf", "gateway"]), says: "Its source" },
      { names: ["--leaf"], takes: "name", says: "The leaf node or hub that sends it" },
      { names: ["--size"], ...COUNT, takes: "bytes", says: "Its size" },
      ...BY_SOCKET_OR_PORT,
    ],
    run: asking(explainMessage),
  },
  healthcheck: {
    says: "Query /healthz, and exit with 0 or 1",
    words: [],
    flags: [
      { names: ["--ready"], says: "Wait until /readyz?now=1 succeeds instead" },
      { names: ["--any-rules"], says: "With --ready: a standby may have other rules than the active server" },
      { names: ["--live"], says: "Query /livez instead" },
      { names: ["--timeout"], ...SECONDS, says: "Time limit" },
      ...BY_SOCKET_OR_PORT,
    ],
    run: healthcheck,
  },
  traffic: {
    says: "Show which subjects cross, what they cost, and which are denied or dropped",
    words: [],
    flags: [
      { names: ["--period"], ...oneOf(PERIODS), says: "Time to show (default: minute)" },
      { names: ["--region"], takes: "name", says: "Only the traffic with this region" },
      { names: ["--direction"], ...oneOf(DIRECTIONS), says: "Only this direction" },
      { names: ["--account"], takes: "name", says: "Only this account" },
      { names: ["--verdict"], ...oneOf(VERDICTS), says: "Only messages with this verdict" },
      { names: ["--sort"], ...oneOf(TRAFFIC_SORTS), takes: "column", says: `By ${TRAFFIC_SORTS.join(", ")}` },
      { names: ["--limit"], ...COUNT, says: "Number of rows (default: one screen)" },
      { names: ["--all"], says: "Show all rows" },
      ...OF_SUPER_CLUSTER,
      WATCH,
      ...BY_SOCKET,
      {
        names: ["--url"],
        ...URL,
        isRepeatable: true,
        says: "Its monitoring port; repeat it to add up servers",
      },
    ],
    run: watchable(traffic),
  },
  tap: {
    says: "Show the messages of a region, server, client, or cid:N, gid:N, lid:N",
    words: ["<link>"],
    flags: [
      { names: ["--account"], takes: "name", says: "Only messages of this account" },
      { names: ["--subject"], takes: "pattern", says: "Only messages on these subjects" },
      { names: ["--limit"], ...COUNT, says: "Exit after this many messages" },
      { names: ["--rate"], ...COUNT, says: "Maximum number of messages per second" },
      { names: ["--seconds"], ...SECONDS, says: "Exit after this time" },
      { names: ["--payload"], says: "Show payloads" },
      ...BY_SOCKET,
    ],
    run: asking(tap),
  },
  bench: {
    says: "Load a running deployment through two NATS servers",
    words: [],
    flags: BENCH_FLAGS,
    run: bench,
  },
  diag: {
    says: "Write an archive for a bug report, without secrets",
    words: [],
    flags: [
      { names: ["-o", "--output"], takes: "file", says: "File to write; - is standard output" },
      ...BY_SOCKET_OR_PORT,
    ],
    run: asking(diagnose),
  },
  reload: {
    says: "Reload the configuration file, and show what changed",
    words: [],
    flags: BY_SOCKET,
    run: asking(reload),
  },
  drain: { says: "Close clients one by one, then stop", words: [], flags: BY_SOCKET, run: asking(drain) },
  kick: {
    says: "Close a connection: cid:N, gid:N, lid:N",
    words: ["<connection>"],
    flags: BY_SOCKET,
    run: asking(kick),
  },
  "log-level": {
    says: "Show or set the log level: error, warn, info, debug, trace",
    words: ["[level]"],
    flags: BY_SOCKET,
    run: asking(logLevel),
  },
  yield: {
    says: "Stand down, and let the standby take over; exits with 1 if it does not",
    words: [],
    extraWordAdvice: "a server yields all accounts together; write isthmus yield",
    flags: BY_SOCKET,
    run: asking(yieldToStandby),
  },
};

function oneOf(values: readonly string[]): { takes: string; pattern: RegExp } {
  return { takes: values.join("|"), pattern: new RegExp(`^(?:${values.join("|")})$`) };
}

/** Wraps `run`, so that it gets a client for the running server that the flags name. */
function asking(
  run: (server: ServerClient, invocation: Invocation, out: Out) => Promise<number>,
): Command["run"] {
  return async (invocation, out) => run(await ServerClient.find(invocation.flags), invocation, out);
}
