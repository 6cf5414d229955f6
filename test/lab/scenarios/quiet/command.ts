// `bun run lab quiet`: ordinary operation, in which the status must never raise an alarm.

import { parseArgs } from "node:util";
import { whyNoCertificates } from "../../certificates.ts";
import { whyMissing } from "../../tools/nats-server.ts";
import { whyNoWan } from "../../wan/wan.ts";
import { SETUPS } from "./setups.ts";
import { Watch } from "./watch.ts";

const HELP = `bun run lab quiet [--minutes N] [DEPLOYMENT…]

Runs these deployments, or all, under light traffic and without a fault, by default for an hour. Their
servers are asked for their status in turn. The exit code is 1 if any has raised an alarm.

deployments
  boxes              Two boxes serve clients and four edge servers, and reach a cluster with JetStream. They
                     gain and lose accounts and users, get new certificates, and are drained and restarted.
                     The edge servers and the cluster's servers restart too. Each problem is an alarm.
  sidecars, tunnels  Clients come and go, and the servers are reloaded, yield, are restarted as in an
                     upgrade, and get new certificates. Each problem is an alarm.
  super-cluster      Six nats-servers with JetStream and tunnels on a packet network, which needs root, are
                     left alone. Each problem, notice or loss in the view of the super-cluster is an alarm.`;

const OPTIONS = { help: { type: "boolean" }, minutes: { type: "string", default: "60" } } as const;

export async function quietCommand(args: string[]): Promise<boolean> {
  const { values, positionals } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  if (values.help) {
    console.log(HELP);
    return true;
  }
  const minutes = Number(values.minutes);
  if (!(minutes > 0)) throw new Error(`--minutes takes a positive number, not "${values.minutes}"`);
  const names = positionals.length > 0 ? positionals : [...SETUPS.keys()];
  const unknown = names.find((name) => !SETUPS.has(name));
  if (unknown !== undefined) throw new Error(`there is no deployment "${unknown}"; --help lists them`);
  const missing =
    whyMissing("2.15") ?? whyNoCertificates() ?? (names.includes("super-cluster") ? whyNoWan() : undefined);
  if (missing !== undefined) throw new Error(missing);
  await using stack = new AsyncDisposableStack();
  const watches: Watch[] = [];
  for (const name of names) watches.push(new Watch(name, await SETUPS.get(name)!(stack)));
  await Promise.all(watches.map((each) => each.run(60_000 * minutes)));
  for (const { summary } of watches) console.log(`\n${summary}`);
  return watches.every(({ hasPassed }) => hasPassed);
}
