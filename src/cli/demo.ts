// `isthmus demo`: shows a gateway box with a leaf node, and then runs the same load through plain gateways
// and through tunnels, until it is interrupted. Every figure that it prints is measured, by its clients, its
// simulated WAN or the servers' monitoring ports.
//
// Most modules in ./demo are imported on demand, so that a server never loads them or the client library.

import { realpathSync } from "node:fs";
import { isTestedNats } from "../lib/version.ts";
import { bytes, grouped } from "../monitoring/api/format.ts";
import type { Command, Invocation } from "./command.ts";
import type { Comparison, OrderCounts } from "./demo/comparison.ts";
import type { GatewayBox } from "./demo/gateway-box.ts";
import { NatsServers, VERSION_MIN } from "./demo/nats-servers.ts";
import { FreePorts, portOf } from "./demo/ports.ts";
import type { ServerKind } from "./demo/server.ts";
import type { Out } from "./output.ts";
import { ownCommand } from "./own-command.ts";

const ORDERS = 100;
/** The third batch of clicks passes the box's threshold, and the fourth shows the effect. */
const [CLICK_BATCHES, CLICKS_PER_BATCH] = [4, 400];
const ARCHIVE_BYTES = 8_000_000;
const SLOW_MILLIS = 1_000;
const OUTAGE_MILLIS = 3_000;
const LABEL_COLUMNS = 44;
const CELL_COLUMNS = 16;

const BOX_INTRODUCTION = `An Isthmus gateway box in east connects an edge server to the region west:

                 leaf node                   gateway
  shop ── edge ───────────── Isthmus ═════════ WAN ═════════ west ── warehouse`;

const TUNNEL_INTRODUCTION = `Isthmus can also run as a tunnel, which carries the gateway connections between
nats-servers. Two more super-clusters now get the same load:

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
  help: "Show a gateway box on this machine, and compare tunnels with plain gateways",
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
    say(`${BOX_INTRODUCTION}\n\n${describeServers(found)}`);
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
  const using = `The demo starts real servers, which run nats-server ${found.version}.`;
  return isTestedNats(found.version) ? using : `${using}\n${UNTESTED_NOTE}`;
}

async function show(real: NatsServers | null, ports: FreePorts, say: Say): Promise<void> {
  const { SIMULATED } = await import("./demo/server.ts");
  const { BYTES_PER_SECOND, ROUND_TRIP_MILLIS } = await import("./demo/wan.ts");
  const megabits = BYTES_PER_SECOND / 125_000;
  say(`\nThe WAN is simulated, at ${megabits} Mbit/s with a round trip of ${ROUND_TRIP_MILLIS} ms.`);
  const box = await showBox(real ?? SIMULATED, ports, say);
  const sides = await showComparison(real ?? SIMULATED, ports, say);
  const program = programName();
  say(`
The demo runs until you press Ctrl-C. Open a dashboard, or try these commands
in another terminal.`);
  for (const [name, { dashboard }] of Object.entries({ box, tunnels: sides }))
    say(`
The ${name}: http://${dashboard}/ui/
  ${program} status --url http://${dashboard}
  ${program} traffic --url http://${dashboard}`);
}

async function showBox(kind: ServerKind, ports: FreePorts, say: Say): Promise<GatewayBox> {
  const { DASHBOARD_PORT, GatewayBox, THRESHOLD } = await import("./demo/gateway-box.ts");
  const box = await GatewayBox.start(kind, ports);
  if (portOf(box.dashboard) !== DASHBOARD_PORT)
    say(`Port ${DASHBOARD_PORT} is in use, so the dashboard is on port ${portOf(box.dashboard)}.`);
  await showInterest(box, say);
  say("\n2. The shop sends a request to the warehouse, and the reply comes back.");
  say(row("   round trip", [seconds(await box.openShop())]));
  await showModeTransition(box, THRESHOLD, say);
  return box;
}

async function showInterest(box: GatewayBox, say: Say): Promise<void> {
  say("\n1. The shop publishes orders, which cross only while west has a subscriber.");
  say(row("", ["crossed the WAN", "received"]));
  for (const [label, isWanted] of [
    ["nobody subscribes", false],
    ["the warehouse subscribes", true],
    ["the warehouse unsubscribes", false],
  ] as const) {
    const { crossed, received } = await box.publishOrders(ORDERS, isWanted);
    say(row(`   ${label}`, [`${crossed} of ${ORDERS}`, received]));
  }
}

async function showModeTransition(box: GatewayBox, threshold: number, say: Say): Promise<void> {
  const subjects = `${grouped(threshold)} subjects`;
  say(`
3. In another account, west publishes to subjects that have no subscribers. In
   optimistic mode, it sends them anyway. After the box has rejected
   ${subjects}, it switches west to interest-only mode. Servers since 2.9
   start in that mode, so the demo edits the handshake to make both look older.
${row("", ["crossed the WAN"])}`);
  let before: string | undefined;
  for (let batch = 0; batch < CLICK_BATCHES; batch++) {
    const { crossed, mode } = await box.publishClicks(CLICKS_PER_BATCH);
    const label = before === undefined || before === mode ? mode : `switching to ${mode}`;
    say(row(`   ${label}`, [`${crossed} of ${CLICKS_PER_BATCH}`]));
    before = mode;
  }
}

async function showComparison(kind: ServerKind, ports: FreePorts, say: Say): Promise<Comparison> {
  const { Comparison } = await import("./demo/comparison.ts");
  const { KNOWS_RATE } = await import("./demo/super-cluster.ts");
  const rate = KNOWS_RATE
    ? "The tunnels have the WAN's rate as their max_rate."
    : "Fair queueing has no effect here, because max_rate needs Linux.";
  say(`
${TUNNEL_INTRODUCTION}

${rate}
The shop sends live traffic throughout: orders, and requests for stock levels.`);
  const sides = await Comparison.start(kind, ports, ARCHIVE_BYTES);
  say(`\n${row("", ["plain gateways", "with tunnels"])}`);
  await showCongestedLink(sides, kind.hasJetStream, say);
  say("5. West has two servers. The one that receives the orders restarts.");
  say(lostRow(await sides.restartRemoteServer()));
  say(`6. The WAN drops all connections and stays down for ${OUTAGE_MILLIS / 1_000} s.`);
  say(lostRow(await sides.disconnectWan(OUTAGE_MILLIS)));
  say(row("7. Total bytes that crossed the WAN", sides.crossedBytes.map(bytes)));
  return sides;
}

async function showCongestedLink(sides: Comparison, hasMirror: boolean, say: Say): Promise<void> {
  const means = hasMirror ? "with a JetStream mirror" : "in one burst of messages";
  say(`4. Another tenant transfers ${bytes(ARCHIVE_BYTES)} of JSON ${means}.`);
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
  return ownCommand()
    .map((word) => (/^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`))
    .join(" ");
}
