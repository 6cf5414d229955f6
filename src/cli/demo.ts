// `isthmus demo`: two regions with traffic on this machine, until a signal ends it. The figures and modes
// that it prints are read from the servers' monitoring ports.

import { realpathSync } from "node:fs";
import { ACCOUNT, type DemoRegion, PRIVATE, startRegions, THRESHOLD } from "../demo/regions.ts";
import { ONE_WAY_MILLIS } from "../demo/wan.ts";
import type { Gatewayz } from "../monitoring-api/shapes/gatewayz.ts";
import type { Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import { ServerClient } from "./server-client.ts";

/** Time limit for the connection, and for the switch of the mode. */
const STEP_MILLIS = 30_000;
const INTEREST_ONLY_ROWS = 2;

const INTRODUCTION = `Two regions on this machine, each with an Isthmus server and one application:

  shop ── east ═════ simulated WAN, ${2 * ONE_WAY_MILLIS} ms round trip ═════ west ── warehouse

The shop sends orders and requests, which west wants; clicks, which it does not;
and ${PRIVATE}, which a rule keeps in east. In production, your nats-servers
stand between the applications and Isthmus.

The WAN makes each server take the other for a nats-server before 2.9, so the
link begins in optimistic mode. West switches after ${THRESHOLD} unwanted subjects.

Messages from east to west in each second:

  interest mode    crossed   unwanted   no interest   denied   requests
                              in west    (not sent)  by rule   answered`;

const WIDTHS = [11, 11, 14, 9, 11];

export async function demo({ exit }: Invocation, out: Out): Promise<number> {
  // There is no file and no other process to remove. As process 1 of a container, it needs the handlers.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => exit(0));
  out.line(INTRODUCTION);
  // A server has no use for the client library.
  const { Shop } = await import("../demo/shop.ts");
  const { east, west } = await startRegions();
  const shop = await Shop.open(east.clients, west.clients);
  await repeat("the regions did not connect", 50, async () => {
    return (await gatewayzOf(east)).regions?.["west"]?.state === "up";
  });
  shop.start();
  let before = { mode: "Optimistic", counts: WIDTHS.map(() => 0) };
  let rowsLeft = INTEREST_ONLY_ROWS;
  await repeat("the interest mode did not change", 1_000, async () => {
    const now = await sampleOf(east, west, shop.answered);
    const label = now.mode === before.mode ? now.mode : "(switch)";
    const cells = now.counts.map((count, at) => String(count - before.counts[at]!).padStart(WIDTHS[at]!));
    out.line(`  ${label.padEnd(13)}${cells.join("")}`);
    before = now;
    return label === "Interest-Only" && --rowsLeft === 0;
  });
  out.line(`
Dashboard: ${east.monitoring}/ui/
NATS clients: east ${east.clients}, west ${west.clients}

Try in another terminal:

  ${programName()} status --url ${east.monitoring}
  ${programName()} explain ${ACCOUNT} customers.changed --url ${east.monitoring}

The traffic goes on until Ctrl-C.`);
  return new Promise(() => {});
}

/** Calls `step` after each pause, until it returns true. Throws `failure` after the time limit. */
async function repeat(failure: string, pauseMillis: number, step: () => Promise<boolean>): Promise<void> {
  const start = performance.now();
  for (let due = pauseMillis; due <= STEP_MILLIS; due += pauseMillis) {
    await Bun.sleep(Math.max(0, start + due - performance.now()));
    if (await step()) return;
  }
  throw new Error(`${failure} within ${STEP_MILLIS / 1_000} s; is this machine overloaded?`);
}

async function gatewayzOf({ monitoring }: DemoRegion): Promise<Gatewayz> {
  return (await new ServerClient({ url: monitoring }).get(`/gatewayz?acc_name=${ACCOUNT}`)) as Gatewayz;
}

/** The mode in which east sends to west, and the counts since the start in the order of the columns. */
async function sampleOf(east: DemoRegion, west: DemoRegion, answered: number) {
  const [atEast, atWest] = await Promise.all([gatewayzOf(east), gatewayzOf(west)]);
  const sent = atEast.outbound_gateways?.["west"]?.accounts?.[0];
  const received = atWest.inbound_gateways["east"]?.[0]?.accounts?.[0];
  const counts = [received?.messages, received?.unwanted, sent?.suppressed, sent?.refused, answered];
  return { mode: sent?.interest_mode ?? "Unknown", counts: counts.map((count) => count ?? 0) };
}

/** How a shell in any folder calls this program. */
function programName(): string {
  const inPath = Bun.which("isthmus");
  if (inPath !== null && realpathSync(inPath) === process.execPath) return "isthmus";
  const words = Bun.isStandaloneExecutable ? [process.execPath] : [process.execPath, Bun.main];
  return words
    .map((word) => (/^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`))
    .join(" ");
}
