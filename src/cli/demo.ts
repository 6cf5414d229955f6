// `isthmus demo`: runs the same load through plain gateways and through tunnels, side by side, until it is
// interrupted. Every figure that it prints is measured, by its clients, its simulated WAN or the servers'
// monitoring ports.

import { realpathSync } from "node:fs";
import { isTestedNats } from "../lib/version.ts";
import { bytes } from "../monitoring/api/format.ts";
import type { Command, Invocation } from "./command.ts";
import type { Comparison, OrderCounts } from "./demo/comparison.ts";
import { NatsServers, VERSION_MIN } from "./demo/nats-servers.ts";
import { FreePorts, portOf } from "./demo/ports.ts";
import type { Out } from "./output.ts";

const ARCHIVE_BYTES = 8_000_000;
const SLOW_MILLIS = 1_000;
const OUTAGE_MILLIS = 3_000;
const LABEL_COLUMNS = 44;
const CELL_COLUMNS = 16;

const INTRODUCTION = `Two NATS super-clusters on this machine get the same load:

  plain gateways   shop ── east ════════════ WAN ════════════ west ── warehouse
  with tunnels     shop ── east ── Isthmus ═ WAN ═ Isthmus ── west ── warehouse`;

const SIMULATION_NOTE = `This demo simulates nats-server with Isthmus itself, with its WAN features
turned off. For real servers and a JetStream mirror, put nats-server ${VERSION_MIN} or
later on the PATH, or use --nats-server FILE.`;

const UNTESTED_NOTE = `Isthmus is not tested with this version, so the tunnels turn off fair queueing,
and the shop's requests will wait behind the transfer.`;

const PORT_TAKEN = "Another program took this port after the demo had chosen it. Run the demo again.";

type Say = (text: string) => void;

export const DEMO: Command = {
  help: "Compare tunnels with plain gateways on this machine",
  words: [],
  flags: [
    {
      names: ["--nats-server"],
      takes: "file",
      help: "nats-server to run (default: from the PATH, or else simulated)",
    },
  ],
  run: demo,
};

async function demo({ flags }: Invocation, out: Out): Promise<number> {
  let isOver = false;
  const interrupted = new Promise<void>((resolve) => {
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => resolve());
    // This happens when the reader of a pipe exits.
    process.stdout.on("error", () => resolve());
  });
  const program = flags["nats-server"];
  const found = NatsServers.find(program ?? "nats-server");
  if (typeof found === "string" && program !== undefined)
    throw new Error(`${found}; set --nats-server to the path of nats-server ${VERSION_MIN} or later`);
  const real = typeof found === "string" ? null : found;
  const say: Say = (text) => void (isOver || out.line(text));
  using ports = FreePorts.claim();
  try {
    say(`${INTRODUCTION}\n\n${describeServers(found)}`);
    await Promise.race([interrupted, show(real, ports, say).then(() => interrupted)]);
    return 0;
  } catch (error) {
    const { message } = error as Error;
    throw message.includes("address already in use") ? new Error(`${message}\n${PORT_TAKEN}`) : error;
  } finally {
    isOver = true;
    await real?.stop();
  }
}

/** Takes the real servers, or the reason why there are none. */
function describeServers(found: NatsServers | string): string {
  if (typeof found === "string") return `No real servers: ${found}.\n${SIMULATION_NOTE}`;
  const using = `Each super-cluster has three real servers, which run nats-server ${found.version}.`;
  return isTestedNats(found.version) ? using : `${using}\n${UNTESTED_NOTE}`;
}

async function show(real: NatsServers | null, ports: FreePorts, say: Say): Promise<void> {
  // These modules are imported on demand, so that a server never loads them or the client library.
  const { Comparison } = await import("./demo/comparison.ts");
  const { SIMULATED } = await import("./demo/server.ts");
  const { DASHBOARD_PORT, KNOWS_RATE } = await import("./demo/super-cluster.ts");
  const { BYTES_PER_SECOND, ROUND_TRIP_MILLIS } = await import("./demo/wan.ts");
  const rate = KNOWS_RATE
    ? "The tunnels have this rate as their max_rate."
    : "Fair queueing has no effect here, because max_rate needs Linux.";
  say(`
The WAN is simulated, at ${BYTES_PER_SECOND / 125_000} Mbit/s with a round trip of ${ROUND_TRIP_MILLIS} ms.
${rate}
The shop sends live traffic throughout: orders, and requests for stock levels.`);
  const sides = await Comparison.start(real ?? SIMULATED, ports, ARCHIVE_BYTES);
  const { dashboard } = sides;
  if (portOf(dashboard) !== DASHBOARD_PORT)
    say(`Port ${DASHBOARD_PORT} is in use, so the dashboard is on port ${portOf(dashboard)}.`);
  say(`\n${row("", ["plain gateways", "with tunnels"])}`);
  await showCongestedLink(sides, real !== null, say);
  say("2. West has two servers. The one that receives the orders restarts.");
  say(lostRow(await sides.restartRemoteServer()));
  say(`3. The WAN drops all connections and stays down for ${OUTAGE_MILLIS / 1_000} s.`);
  say(lostRow(await sides.disconnectWan(OUTAGE_MILLIS)));
  say(row("4. Total bytes that crossed the WAN", sides.crossedBytes.map(bytes)));
  await showModeTransition(ports, say);
  const program = programName();
  say(`
The demo runs until you press Ctrl-C. Open http://${dashboard}/ui/,
or try these commands in another terminal:

  ${program} status --url http://${dashboard}
  ${program} traffic --url http://${dashboard}`);
  if (real === null) return;
  say(`
To survey the plain gateways, which now carry only the shop's light load:

  ${program} survey --seconds 5 -s ${sides.plain.urlOf("east", "SYS")}`);
}

async function showCongestedLink(sides: Comparison, hasMirror: boolean, say: Say): Promise<void> {
  const means = hasMirror ? "with a JetStream mirror" : "in one burst of messages";
  say(`1. Another tenant transfers ${bytes(ARCHIVE_BYTES)} of JSON ${means}.`);
  const found = await sides.congestLink();
  const slow = found.map(({ requestMillis: all }) => {
    return `${all.filter((millis) => millis > SLOW_MILLIS).length} of ${all.length}`;
  });
  const slowest = found.map(({ requestMillis }) => seconds(Math.max(0, ...requestMillis)));
  const copy = found.map(({ copyMillis }) => seconds(copyMillis));
  say(row("   transfer time", copy));
  say(row(`   shop's requests slower than ${SLOW_MILLIS / 1_000} s`, slow));
  say(row("   shop's slowest request", slowest));
}

async function showModeTransition(ports: FreePorts, say: Say): Promise<void> {
  const { runModeTransition, THRESHOLD } = await import("./demo/mode-transition.ts");
  const subjects = `${THRESHOLD.toLocaleString("en-US")} subjects`;
  say(`
5. Isthmus can also be a gateway itself. With servers older than 2.9, a gateway
   starts in optimistic mode and forwards everything. After the peer has
   rejected ${subjects}, it switches to interest-only mode. Here, two
   Isthmus gateways pose as old servers, and the messages have no subscribers.

${row("   messages in each second", ["forwarded", "suppressed"])}`);
  await runModeTransition(ports, ({ mode, unwanted, suppressed }) =>
    say(row(`   ${mode}`, [unwanted, suppressed])),
  );
}

function lostRow(sides: readonly OrderCounts[]): string {
  const cells = sides.map(({ lost, sent }) => `${lost} of ${sent}`);
  return row("   shop's orders lost", cells);
}

function row(label: string, cells: readonly (string | number)[]): string {
  return label.padEnd(LABEL_COLUMNS) + cells.map((cell) => String(cell).padStart(CELL_COLUMNS)).join("");
}

function seconds(millis: number): string {
  return Number.isFinite(millis) ? `${(millis / 1_000).toFixed(2)} s` : "no response";
}

/** The command with which a shell can start this program from any folder. */
function programName(): string {
  const inPath = Bun.which("isthmus");
  if (inPath !== null && realpathSync(inPath) === process.execPath) return "isthmus";
  const words = Bun.isStandaloneExecutable ? [process.execPath] : [process.execPath, Bun.main];
  return words
    .map((word) => (/^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`))
    .join(" ");
}
