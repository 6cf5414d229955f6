// `bun run lab SCENARIO`: runs a scenario of the laboratory. docs/develop/tests.md.

import { parseArgs, styleText } from "node:util";
import { compareCommand } from "./scenarios/compare/command.ts";
import { deliveryCommand } from "./scenarios/delivery/command.ts";
import { meaningCommand } from "./scenarios/meaning/command.ts";
import { pairCommand } from "./scenarios/pair/command.ts";
import { quietCommand } from "./scenarios/quiet/command.ts";
import { soakCommand } from "./scenarios/soak/command.ts";
import { machinesCommand } from "./systemd/command.ts";

const USAGE = `bun run lab SCENARIO [options]
  pair      causes each fault of a pair of sidecars, and prints what becomes of the messages
  delivery  tries each everyday fault on each kind of link, and checks the status against the traffic
  quiet     runs each deployment without a fault for an hour, and fails if the status raises an alarm
  compare   runs random applications and faults with plain gateways and with tunnels, and compares them
  meaning   runs random configurations and operations with nats-server and with Isthmus, and compares them
  soak      causes random faults among sidecars for an hour
  machines  boots Debian machines with systemd, one for each argument, until Ctrl-C`;

type Scenario = (args: string[]) => Promise<boolean>;

/** Adds --help to a scenario that has no options, and refuses any other option. */
function withHelp(synopsis: string, scenario: Scenario): Scenario {
  return async (args) => {
    const options = { help: { type: "boolean" } } as const;
    const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
    if (!values.help) return scenario(positionals);
    const summary = USAGE.split("\n").find((line) => line.startsWith(`  ${synopsis.split(" ")[0]} `));
    console.log(`bun run lab ${synopsis}\n${summary}`);
    return true;
  };
}

/** Each returns whether all its checks have passed. */
const SCENARIOS = new Map<string, Scenario>([
  ["pair", pairCommand],
  ["delivery", deliveryCommand],
  ["quiet", quietCommand],
  ["compare", compareCommand],
  ["meaning", meaningCommand],
  ["soak", soakCommand],
  ["machines", withHelp("machines HOST…", machinesCommand)],
]);

const [name = "", ...args] = process.argv.slice(2);
if (name === "--help") {
  console.log(USAGE);
  process.exit(0);
}
const scenario = SCENARIOS.get(name);
if (scenario === undefined) {
  console.error(USAGE);
  process.exit(2);
}
try {
  process.exit((await scenario(args)) ? 0 : 1);
} catch (error) {
  console.error(`\n${styleText("red", `${name}:`)} ${(error as Error).message}`);
  process.exit(1);
}
