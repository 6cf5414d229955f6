// `bun run lab migrate`: follows docs/guide/tunnel.md again and again.

import { parseArgs, styleText } from "node:util";
import { whyNoCertificates } from "../../certificates.ts";
import { type NatsLine, whyMissing } from "../../tools/nats-server.ts";
import { sum } from "../../traffic/delivery.ts";
import { type Cost, type Layout, Migration } from "./migration.ts";
import { SETUPS } from "./setups.ts";

const HELP = `bun run lab migrate [options]

Starts a super-cluster of two regions with JetStream. Under traffic, it restarts each server once, and then
follows the guide to tunnels there and back. Prints for how long each of the three has lost the messages of
an average client, and how often servers have dialed again, as a Markdown table. The exit code is 1 if a step
fails, or a connection goes around the tunnels.

options
  --runs N      default: 1
  --at-once N   runs at the same time; default: 1
  --servers N   in each region; default: 2
  --release X   of nats-server; default: 2.15
  --setup NAME  ${Object.keys(SETUPS).join(", ")}; default: page`;

const OPTIONS = {
  help: { type: "boolean" },
  runs: { type: "string", default: "1" },
  "at-once": { type: "string", default: "1" },
  servers: { type: "string", default: "2" },
  release: { type: "string", default: "2.15" },
  setup: { type: "string", default: "page" },
} as const;

export async function migrateCommand(args: string[]): Promise<boolean> {
  const { values } = parseArgs({ args, options: OPTIONS });
  if (values.help) {
    console.log(HELP);
    return true;
  }
  const numberOf = (option: "runs" | "at-once" | "servers"): number => {
    if (/^[1-9]\d*$/.test(values[option])) return Number(values[option]);
    throw new Error(`--${option} takes a number, not "${values[option]}"`);
  };
  const layout = { setup: values.setup, servers: numberOf("servers"), release: values.release as NatsLine };
  if (!(layout.setup in SETUPS)) throw new Error(`there is no setup ${layout.setup}; see --help`);
  const missing = whyMissing(layout.release) ?? whyNoCertificates();
  if (missing !== undefined) throw new Error(missing);
  console.log(
    "| run | plain restart | there | back | around the tunnels |\n| --- | ---: | ---: | ---: | --- |",
  );
  const all: Cost[][] = [];
  let [begun, failed] = [0, 0];
  const work = async (): Promise<void> => {
    for (let run = ++begun; run <= numberOf("runs"); run = ++begun) {
      try {
        const { costs, around } = await runOnce(layout);
        all.push(costs);
        if (around.length > 0) failed++;
        printRow(`${run}`, costs, around.join(", ") || "none");
      } catch (error) {
        failed++;
        console.log(styleText("red", `run ${run}: ${(error as Error).message}`));
      }
    }
  };
  await Promise.all(Array.from({ length: numberOf("at-once") }, work));
  const mean = (step: number, key: keyof Cost) => sum(all.map((costs) => costs[step]![key])) / all.length;
  const means = [0, 1, 2].map((step) => ({
    lostMillis: mean(step, "lostMillis"),
    redials: mean(step, "redials"),
  }));
  printRow("mean", means, `${failed} runs failed`);
  return failed === 0;
}

async function runOnce(layout: Layout): Promise<{ costs: Cost[]; around: string[] }> {
  await using migration = await Migration.start(layout);
  const costs = [await migration.restart(), await migration.there()];
  const around = await migration.aroundTunnels();
  return { costs: [...costs, await migration.back()], around };
}

function printRow(name: string, costs: readonly Pick<Cost, "lostMillis" | "redials">[], last: string): void {
  const cells = costs.map(
    ({ lostMillis, redials }) => `${(lostMillis / 1_000).toFixed(1)} s, ${+redials.toFixed(1)} redials`,
  );
  console.log(`| ${[name, ...cells, last].join(" | ")} |`);
}
