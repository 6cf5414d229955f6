// `isthmus demo`: compares a gateway box with a nats-server in its place, shows routing by interest, and then
// runs the same load through plain gateways and through tunnels, until it is interrupted. Every figure that
// it prints is measured, by its clients, its simulated WAN or the servers' monitoring ports.
//
// Most modules in ./demo are imported on demand, so that a server never loads them or the client library.

import { realpathSync } from "node:fs";
import { isTestedNats } from "../lib/version.ts";
import { bytes, grouped } from "../monitoring/api/format.ts";
import type { Command, Invocation } from "./command.ts";
import type { Comparison, CopyFigures } from "./demo/comparison.ts";
import type { GatewayBox } from "./demo/gateway-box.ts";
import { NatsServers, VERSION_MIN } from "./demo/nats-servers.ts";
import { FreePorts, portOf } from "./demo/ports.ts";
import type { ServerKind } from "./demo/server.ts";
import type { Out } from "./output.ts";
import { ownCommand } from "./own-command.ts";

const ORDERS = 100;
/** The third batch of clicks passes the box's threshold, and the fourth shows the effect. */
const [CLICK_BATCHES, CLICKS_PER_BATCH] = [4, 400];
const BURST_BYTES = 4_000_000;
const ARCHIVE_BYTES = 5_000_000;
const SLOW_MILLIS = 1_000;
const OUTAGE_MILLIS = 3_000;
const LABEL_COLUMNS = 42;
const CELL_COLUMNS = 18;

const BOX_INTRODUCTION = `An Isthmus gateway box in east connects two edge servers to the region west:

  shop ───── quiet edge ──┬── Isthmus ═══════ WAN ═══════ west ── warehouse
  archive ── noisy edge ──┘`;

const TUNNEL_INTRODUCTION = `Isthmus can also run as a tunnel, which carries the gateway connections between
nats-servers. Two super-clusters get the same orders and requests:

  plain gateways   shop ── east ════════════ WAN ════════════ west ── warehouse
  with tunnels     shop ── east ── Isthmus ═ WAN ═ Isthmus ── west ── warehouse`;

const SIMULATION_NOTE = `This demo simulates nats-server with Isthmus itself, with its WAN features
turned off, so the "simulated" columns do not measure nats-server. For real
servers, put nats-server ${VERSION_MIN} or later on the PATH, or use --nats-server FILE.`;

const UNTESTED_NOTE = `Isthmus is not tested with this version, so the tunnels turn off fair queueing,
and the shop's requests will wait behind the transfer.`;

const PORT_TAKEN = "Another program took this port after the demo had chosen it. Run the demo again.";

type Say = (text: string) => void;

export const DEMO: Command = {
  help: "Compare a gateway box and tunnels with plain NATS on this machine",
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
  const { BYTES_PER_SECOND, LINK, ROUND_TRIP_MILLIS } = await import("./demo/wan.ts");
  const megabits = BYTES_PER_SECOND / 125_000;
  say(`\nThe WAN is simulated, at ${megabits} Mbit/s with a round trip of ${ROUND_TRIP_MILLIS} ms.`);
  say(
    "max_rate" in LINK
      ? "The box and the tunnels have this rate as their max_rate."
      : "Fair queueing has no effect here, because max_rate needs Linux.",
  );
  // A column's title must never attribute the figures of a simulation to nats-server.
  const [server, gateways] = real
    ? ["nats-server", "plain gateways"]
    : ["simulated server", "simulated gateways"];
  const box = await showBox(real ?? SIMULATED, server, ports, say);
  const sides = await showTunnels(real ?? SIMULATED, gateways, ports, say);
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

async function showBox(kind: ServerKind, baseline: string, ports: FreePorts, say: Say): Promise<GatewayBox> {
  const { DASHBOARD_PORT, GatewayBox, THRESHOLD } = await import("./demo/gateway-box.ts");
  const box = await GatewayBox.start(kind, ports, BURST_BYTES);
  if (portOf(box.dashboard) !== DASHBOARD_PORT)
    say(`Port ${DASHBOARD_PORT} is in use, so the dashboard is on port ${portOf(box.dashboard)}.`);
  say(`
1. The noisy edge sends ${bytes(BURST_BYTES)} at once, while the shop sends requests to the
   warehouse in the same account. On the left, a server replaces the box.
${row("", [baseline, "Isthmus box"])}`);
  showCongestion(await box.congestLink(), say);
  await showInterest(box, say);
  box.openShop();
  await showModeTransition(box, THRESHOLD, say);
  return box;
}

async function showInterest(box: GatewayBox, say: Say): Promise<void> {
  say("\n2. The shop publishes orders, which cross only while west has a subscriber.");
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

async function showTunnels(
  kind: ServerKind,
  baseline: string,
  ports: FreePorts,
  say: Say,
): Promise<Comparison> {
  const { Comparison } = await import("./demo/comparison.ts");
  say(`\n${TUNNEL_INTRODUCTION}`);
  const sides = await Comparison.start(kind, ports, ARCHIVE_BYTES);
  const means = kind.hasJetStream ? "with a JetStream mirror" : "in one burst of messages";
  say(`\n${row("", [baseline, "with tunnels"])}`);
  say(`4. Another tenant transfers ${bytes(ARCHIVE_BYTES)} of JSON ${means}.`);
  showCongestion(await sides.congestLink(), say);
  say(`5. The WAN drops all connections and stays down for ${OUTAGE_MILLIS / 1_000} s.`);
  const orders = (await sides.disconnectWan(OUTAGE_MILLIS)).map(({ lost, sent }) => `${lost} of ${sent}`);
  say(row("   shop's orders lost", orders));
  say(row("6. Total bytes that crossed the WAN", sides.crossedBytes.map(bytes)));
  return sides;
}

function showCongestion(found: readonly CopyFigures[], say: Say): void {
  const slow = found.map(({ requestMillis: all }) => {
    return `${all.filter((millis) => millis > SLOW_MILLIS).length} of ${all.length}`;
  });
  const slowest = found.map(({ requestMillis }) => seconds(Math.max(0, ...requestMillis)));
  const copy = found.map(({ copyMillis }) => seconds(copyMillis));
  say(row(`   shop's requests slower than ${SLOW_MILLIS / 1_000} s`, slow));
  say(row("   shop's slowest request", slowest));
  say(row("   transfer time", copy));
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
