// `isthmus demo`: runs the same load through plain gateways and through tunnels, side by side, until it is
// interrupted. Every figure that it prints is measured, by its clients, its simulated WAN or the servers'
// monitoring ports.

import { realpathSync } from "node:fs";
import { bytes } from "../monitoring/api/format.ts";
import type { Command, Invocation } from "./command.ts";
import type { Comparison, OrderCounts } from "./demo/comparison.ts";
import type { NatsServers } from "./demo/nats-servers.ts";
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

const STAND_INS_NOTE = `Isthmus servers stand in for nats-servers, without their compression,
resumption and fair queuing. For real ones, add --nats-server PATH.`;

const PORT_TAKEN = "Another program took this port after the demo had chosen it. Run the demo again.";

type Say = (text: string) => void;

export const DEMO: Command = {
  help: "Show tunnels beside plain gateways, on this machine",
  words: [],
  flags: [
    { names: ["--nats-server"], takes: "file", help: "Run this nats-server (default: Isthmus stands in)" },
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
  // The demo's modules are imported on demand, so that a server never loads them or the client library.
  const { NatsServers } = await import("./demo/nats-servers.ts");
  const path = flags["nats-server"];
  const real = path === undefined ? null : NatsServers.find(path);
  using ports = FreePorts.claim();
  try {
    const shown = show(real, ports, (text) => void (isOver || out.line(text)));
    await Promise.race([interrupted, shown.then(() => interrupted)]);
    return 0;
  } catch (error) {
    const { message } = error as Error;
    throw message.includes("address already in use") ? new Error(`${message}\n${PORT_TAKEN}`) : error;
  } finally {
    isOver = true;
    await real?.stop();
  }
}

async function show(real: NatsServers | null, ports: FreePorts, say: Say): Promise<void> {
  const { Comparison } = await import("./demo/comparison.ts");
  const { STAND_INS } = await import("./demo/server.ts");
  const { DASHBOARD_PORT, KNOWS_RATE } = await import("./demo/super-cluster.ts");
  const { BYTES_PER_SECOND, ROUND_TRIP_MILLIS } = await import("./demo/wan.ts");
  const wan = `${BYTES_PER_SECOND / 125_000} Mbit/s, ${ROUND_TRIP_MILLIS} ms round trip`;
  const rate = KNOWS_RATE ? ". The tunnels know its rate." : ". Fair queuing needs Linux.";
  say(`${INTRODUCTION}\n\nSimulated WAN: ${wan}${rate}`);
  say(
    real === null ? STAND_INS_NOTE : `Each side has three nats-servers ${real.version}, with one JetStream.`,
  );
  const sides = await Comparison.start(real ?? STAND_INS, ports, ARCHIVE_BYTES);
  const { dashboard } = sides;
  if (portOf(dashboard) !== DASHBOARD_PORT)
    say(`Port ${DASHBOARD_PORT} is in use, so the dashboard gets port ${portOf(dashboard)}.`);
  say(`\n${row("", ["plain gateways", "with tunnels"])}`);
  await showCongestedLink(sides, real !== null, say);
  say("2. West's receiving server restarts; another one stays up.");
  say(lostRow(await sides.restartRemoteServer()));
  say(`3. The WAN drops all connections for ${OUTAGE_MILLIS / 1_000} s.`);
  say(lostRow(await sides.disconnectWan(OUTAGE_MILLIS)));
  say(row("4. Bytes that crossed the WAN", sides.crossedBytes.map(bytes)));
  await showModeTransition(ports, say);
  const program = programName();
  say(`
The shop runs until Ctrl-C. Open http://${dashboard}/ui/, or try:

  ${program} status --url http://${dashboard}
  ${program} traffic --url http://${dashboard}`);
  if (real === null) return;
  say(`To ask the plain side whether tunnels would help at this light load:

  ${program} survey --seconds 5 -s ${sides.plain.urlOf("east", "SYS")}`);
}

async function showCongestedLink(sides: Comparison, hasMirror: boolean, say: Say): Promise<void> {
  const load = hasMirror ? "JetStream mirror" : "burst, in place of a mirror,";
  say(`1. Another tenant's ${load} copies ${bytes(ARCHIVE_BYTES)} of JSON.`);
  const found = await sides.congestLink();
  const slow = found.map(({ requestMillis: all }) => {
    return `${all.filter((millis) => millis > SLOW_MILLIS).length} of ${all.length}`;
  });
  const slowest = found.map(({ requestMillis }) => seconds(Math.max(0, ...requestMillis)));
  const copy = found.map(({ copyMillis }) => seconds(copyMillis));
  say(row("   time for the copy", copy));
  say(row(`   shop's requests slower than ${SLOW_MILLIS / 1_000} s`, slow));
  say(row("   slowest request", slowest));
}

async function showModeTransition(ports: FreePorts, say: Say): Promise<void> {
  const { runModeTransition, THRESHOLD } = await import("./demo/mode-transition.ts");
  say(`
5. Isthmus can also be the gateway. With a peer that poses as older than 2.9,
   it sends everything, until ${THRESHOLD} subjects were unwanted.

${row("   messages each second", ["sent, unwanted", "not sent"])}`);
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
  return Number.isFinite(millis) ? `${(millis / 1_000).toFixed(2)} s` : "no answer";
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
