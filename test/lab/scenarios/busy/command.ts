// `bun run lab busy`: changes of role where CPU time is scarce, in docs/how-to/sidecars.md.

import { parseArgs, styleText } from "node:util";
import { whyNoCertificates } from "../../certificates.ts";
import { whyMissing } from "../../tools/nats-server.ts";
import { brokenPromises, timeText } from "../pair/outcome.ts";
import { KILL, YIELD } from "../pair/steps.ts";
import { BusyPair } from "./busy-pair.ts";

const HELP = `bun run lab busy [options]

Lets two sidecars with many accounts, TLS and little CPU time yield, and then kills the active one. Prints
what each step costs as a Markdown table. The exit code is 1 if the role changes more often than that, or a
promise of the guide is broken. The limit is a cgroup if possible; else signals stop the servers.

options
  --accounts N  default: 1000
  --cores N     for each sidecar; default: 0.2
  --yields N    default: 10
  --kills N     default: 3`;

const OPTIONS = {
  help: { type: "boolean" },
  accounts: { type: "string", default: "1000" },
  cores: { type: "string", default: "0.2" },
  yields: { type: "string", default: "10" },
  kills: { type: "string", default: "3" },
} as const;

export async function busyCommand(args: string[]): Promise<boolean> {
  const { values } = parseArgs({ args, options: OPTIONS });
  if (values.help) {
    console.log(HELP);
    return true;
  }
  const numberOf = (option: "accounts" | "cores" | "yields" | "kills"): number => {
    if (/^\d+(\.\d+)?$/.test(values[option])) return Number(values[option]);
    throw new Error(`--${option} takes a number, not "${values[option]}"`);
  };
  const [yields, kills] = [numberOf("yields"), numberOf("kills")];
  const missing = whyMissing("2.15") ?? whyNoCertificates();
  if (missing !== undefined) throw new Error(missing);
  await using busy = await BusyPair.start(numberOf("accounts"), numberOf("cores"));
  const startedAt = performance.now();
  await busy.pair.settled();
  console.log(`The start took ${timeText(Math.round(performance.now() - startedAt))}.\n`);
  console.log("| | until settled | CPU time | new connections | longest gap | lost | duplicated | changes |");
  console.log("| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: |");
  const steps = [
    ...Array.from({ length: yields }, () => YIELD),
    ...Array.from({ length: kills }, () => [KILL, busy.comesBack]).flat(),
  ];
  const broken: string[] = [];
  for (const step of steps) {
    const outcome = await busy.run(step);
    const { millis, cpuMillis, connections, longestGapMillis, lost, duplicated, changes } = outcome;
    const cost = [timeText(millis), timeText(cpuMillis), connections];
    const cells = [step.name, ...cost, timeText(longestGapMillis), lost, duplicated, changes];
    console.log(`| ${cells.join(" | ")} |`);
    broken.push(...brokenPromises(step, outcome).map((text) => `${step.name}: ${text}`));
    if (outcome.hasStoodDown && step !== YIELD) broken.push(`${step.name}: a server has stood down`);
    if (step !== busy.comesBack && connections > Math.max(20, numberOf("accounts") / 10))
      broken.push(`${step.name}: ${connections} new connections`);
  }
  console.log(
    broken.length === 0 ? styleText("green", "\nAll promises held.") : styleText("red", broken.join("\n")),
  );
  return broken.length === 0;
}
