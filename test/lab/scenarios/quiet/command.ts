// `bun run lab quiet`: ordinary operation, in which `isthmus status` must never show a problem.

import { parseArgs } from "node:util";
import { whyNoCertificates } from "../../certificates.ts";
import { whyMissing } from "../../tools/nats-server.ts";
import { Operation } from "./operation.ts";
import { quietSidecars, quietTunnels } from "./setups.ts";

const HELP = `bun run lab quiet [--minutes N]

Runs two regions with sidecars and two with tunnels under light traffic, by default for 30 minutes. Clients
come and go, and the servers are reloaded, yield, are restarted as in an upgrade, and get new certificates.
Every second, each server is asked for its status. The exit code is 1 if any has shown a problem.`;

const OPTIONS = { help: { type: "boolean" }, minutes: { type: "string", default: "30" } } as const;

export async function quietCommand(args: string[]): Promise<boolean> {
  const { values } = parseArgs({ args, options: OPTIONS });
  if (values.help) {
    console.log(HELP);
    return true;
  }
  const minutes = Number(values.minutes);
  if (!(minutes > 0)) throw new Error(`--minutes takes a positive number, not "${values.minutes}"`);
  const missing = whyMissing("2.15") ?? whyNoCertificates();
  if (missing !== undefined) throw new Error(missing);
  await using sidecars = await quietSidecars();
  await using tunnels = await quietTunnels();
  const operations = [new Operation(sidecars), new Operation(tunnels)];
  await Promise.all(operations.map((each) => each.run(60_000 * minutes)));
  for (const { summary } of operations) console.log(`\n${summary}`);
  return operations.every(({ hasPassed }) => hasPassed);
}
