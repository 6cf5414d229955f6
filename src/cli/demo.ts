// `isthmus demo`: two regions with traffic on this machine, until a signal ends it. The figures that it
// prints are counted by its applications, or read from the servers' monitoring ports.

import { realpathSync } from "node:fs";
import {
  ACCOUNT,
  BULK_ACCOUNT,
  type DemoRegion,
  type DemoRegions,
  LINK_RATE,
  PRIVATE,
  startRegions,
  THRESHOLD,
} from "../demo/regions.ts";
import type { Analytics, Shop } from "../demo/shop.ts";
import { ONE_WAY_MILLIS } from "../demo/wan.ts";
import { bytes } from "../monitoring-api/format.ts";
import type { Gatewayz } from "../monitoring-api/shapes/gatewayz.ts";
import type { Trafficz } from "../monitoring-api/shapes/trafficz.ts";
import type { Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import { ServerClient } from "./server-client.ts";

/** Time limit for each step. */
const STEP_MILLIS = 30_000;
const INTEREST_ONLY_ROWS = 2;
const EXPORT_BYTES = 8_000_000;
const CUT_MILLIS = 3_000;

const INTRODUCTION = `Two regions on this machine, each with an Isthmus server:

  shop ── east ═════ simulated WAN, ${2 * ONE_WAY_MILLIS} ms round trip ═════ west ── warehouse

In production, your nats-servers stand between the applications and Isthmus.`;

const INTEREST_HEAD = `
1. Only what is wanted and allowed crosses. West wants orders and requests, but
   no clicks, and a rule keeps ${PRIVATE} in east. The WAN starts the link in
   optimistic mode, like a nats-server before 2.9. After ${THRESHOLD} unwanted subjects
   it switches to interest-only mode. Messages in each second:

   interest mode    crossed   unwanted   no interest   denied   requests
                               in west    (not sent)  by rule   answered`;

const WIDTHS = [11, 11, 14, 9, 11];

export async function demo({ exit }: Invocation, out: Out): Promise<number> {
  // The demo needs no cleanup. It installs handlers only because process 1 of a container ignores signals for
  // which it has no handler.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => exit(0));
  out.line(INTRODUCTION);
  // Imported here, so that a server never loads the client library.
  const { Analytics, Shop } = await import("../demo/shop.ts");
  const regions = await startRegions();
  const { east, west } = regions;
  const shop = await Shop.open(east.clients, west.clients);
  const analytics = await Analytics.open(east.clients, west.clients, EXPORT_BYTES);
  await repeat("the regions did not connect", 50, async () => {
    return (await gatewayzOf(east)).regions?.["west"]?.state === "up";
  });
  await regions.compress();
  shop.start();
  await showInterest(regions, shop, out);
  await showFullLink(shop, analytics, out);
  await showCut(regions, shop, out);
  await showSavings(east, out);
  out.line(`
Dashboard: ${east.monitoring}/ui/
NATS clients: east ${east.clients}, west ${west.clients}

Try in another terminal:

  ${programName()} status --url ${east.monitoring}
  ${programName()} traffic --url ${east.monitoring}
  ${programName()} explain ${ACCOUNT} customers.changed --url ${east.monitoring}

The traffic goes on until Ctrl-C.`);
  return new Promise(() => {});
}

async function showInterest({ east, west }: DemoRegions, shop: Shop, out: Out): Promise<void> {
  out.line(INTEREST_HEAD);
  let before = { mode: "Optimistic", counts: WIDTHS.map(() => 0) };
  let rowsLeft = INTEREST_ONLY_ROWS;
  await repeat("the interest mode did not change", 1_000, async () => {
    const now = await sampleOf(east, west, shop.answered);
    const label = now.mode === before.mode ? now.mode : "(switch)";
    const cells = now.counts.map((count, at) => String(count - before.counts[at]!).padStart(WIDTHS[at]!));
    out.line(`   ${label.padEnd(13)}${cells.join("")}`);
    before = now;
    return label === "Interest-Only" && --rowsLeft === 0;
  });
}

async function showFullLink(shop: Shop, analytics: Analytics, out: Out): Promise<void> {
  const link =
    LINK_RATE === null ? "this system cannot limit the link" : `the link takes ${bytes(LINK_RATE)}/s`;
  out.line(`
2. A full link stops no other tenant. The account ${BULK_ACCOUNT} publishes
   ${bytes(EXPORT_BYTES)} at once, and ${link}.`);
  analytics.export();
  const { answered, failed } = shop;
  const from = performance.now();
  shop.slowestMillis = 0;
  await repeat("the export did not arrive", 50, async () => analytics.pendingBytes === 0);
  const seconds = ((performance.now() - from) / 1_000).toFixed(1);
  const requests = `${shop.answered - answered} answered, ${shop.failed - failed} failed`;
  out.line(`   All of it has arrived after ${seconds} s. The shop's requests meanwhile:
   ${requests}, the slowest in ${Math.round(shop.slowestMillis)} ms.`);
}

async function showCut({ wan }: DemoRegions, shop: Shop, out: Out): Promise<void> {
  out.line(`\n3. A short cut loses nothing. The WAN drops all connections for ${CUT_MILLIS / 1_000} s.`);
  const first = shop.ordered;
  const arrivals: number[] = [];
  shop.onOrder = (number) => void arrivals.push(number);
  await wan.cut(CUT_MILLIS);
  const end = shop.ordered;
  await repeat("the link did not resume", 50, async () => arrivals.some((number) => number >= end));
  shop.onOrder = () => {};
  const ofCut = arrivals.filter((number) => number >= first && number < end);
  const arrived = new Set(ofCut).size;
  const twice = ofCut.length - arrived;
  out.line(`   Of ${end - first} orders sent meanwhile, ${arrived} have arrived, ${twice} of them twice.`);
}

async function showSavings({ monitoring }: DemoRegion, out: Out): Promise<void> {
  const { links } = (await new ServerClient({ url: monitoring }).get(
    "/trafficz?direction=outbound",
  )) as Trafficz;
  const { wire_bytes: wire = 0, compression_saved_bytes: saved = 0, interest_saved: unwanted } = links[0]!;
  out.line(`
4. Fewer bytes cross. Compression has turned ${bytes(wire + saved)} into ${bytes(wire)}, and
   ${bytes(unwanted?.bytes ?? 0)} of clicks have stayed in east for lack of interest.`);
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

/**
 * Returns the interest mode in which east sends to west, and the counts since the start, ordered like the
 * printed columns.
 */
async function sampleOf(east: DemoRegion, west: DemoRegion, answered: number) {
  const [atEast, atWest] = await Promise.all([gatewayzOf(east), gatewayzOf(west)]);
  const sent = atEast.outbound_gateways?.["west"]?.accounts?.[0];
  const received = atWest.inbound_gateways["east"]?.[0]?.accounts?.[0];
  const counts = [received?.messages, received?.unwanted, sent?.suppressed, sent?.refused, answered];
  return { mode: sent?.interest_mode ?? "Unknown", counts: counts.map((count) => count ?? 0) };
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
