// `bun run lab pair`: the table of failures in docs/develop/failures.md.

import { loadavg } from "node:os";
import { parseArgs, styleText } from "node:util";
import { connectRaw } from "../../raw/raw-client.ts";
import { whyMissing } from "../../tools/nats-server.ts";
import { loginOf } from "../../topology/description.ts";
import { CABLED, FACING, type Layout, SMALLEST } from "../../topology/sidecars.ts";
import * as cuts from "./cuts.ts";
import { brokenPromises, type Outcome, timeText } from "./outcome.ts";
import { Pair, type Step } from "./pair.ts";
import * as steps from "./steps.ts";

/** Each step follows on the one before. */
interface Scene {
  readonly layout: Layout;
  readonly steps: readonly Step[];
  /** Begins the name of each row. */
  readonly prefix?: string;
}

const UNCABLED: Layout = { ...CABLED, cabled: false };
const BASICS = [steps.YIELD, steps.UPGRADE, steps.NEW_RULE, steps.KILL, steps.RETURN, steps.FREEZE];

const FAILURES: readonly Scene[] = [
  {
    layout: UNCABLED,
    steps: [
      ...BASICS,
      steps.CRASH,
      steps.STANDBY_FREEZES,
      steps.HUB_PAUSES,
      steps.HUB_KILLED,
      steps.KILL_WITH_COPIED_PRESENCE,
      steps.STOP,
    ],
  },
  {
    layout: CABLED,
    steps: [
      cuts.NO_NETWORK,
      cuts.NO_CLUSTER,
      cuts.oneWayCut("forth"),
      cuts.oneWayCut("back"),
      cuts.CLUSTER_RESET,
      cuts.BOTH_RESET,
      cuts.directLinkCut("sever", 3),
      cuts.directLinkCut("unplug", 20),
      cuts.REGION_LOST,
      cuts.ACCOUNT_REFUSED,
      cuts.STANDBY_NO_NETWORK,
      cuts.CLUSTER_SPLIT,
      cuts.SITES_APART,
    ],
  },
  {
    layout: FACING,
    prefix: "two pairs: ",
    steps: [
      steps.BOTH_YIELD,
      steps.UPGRADE,
      steps.FREEZE,
      cuts.NO_NETWORK,
      cuts.REGION_LOST,
      cuts.ACTIVES_APART,
      steps.KILL,
    ],
  },
];

const HELP = `bun run lab pair [options]

Kills, stops and freezes the active of two sidecars, and prints what becomes of the messages as a Markdown
table. The exit code is 1 if a promise of the guide is broken.

options
  --failures       also cuts connections, and repeats some steps with a pair in the other region
  --accounts N     a cluster with so many accounts
  --subjects N     a cluster with so many subscriptions
  --watch MINUTES  does nothing to the servers: keep the machine busy, and see that the active one stays
  --only PATTERN   only the steps whose name matches`;

const OPTIONS = {
  help: { type: "boolean" },
  failures: { type: "boolean" },
  accounts: { type: "string" },
  subjects: { type: "string" },
  watch: { type: "string" },
  only: { type: "string", default: "" },
} as const;

export async function pairCommand(args: string[]): Promise<boolean> {
  const { values } = parseArgs({ args, options: OPTIONS });
  if (values.help) {
    console.log(HELP);
    return true;
  }
  const scenes = scenesOf(values);
  const missing = whyMissing("2.15");
  if (missing !== undefined) throw new Error(missing);
  console.log("A cluster of nats-servers, two Isthmus servers beside it, and another region.");
  console.log("A message every 5 ms in each direction, in up to two accounts:\n");
  console.log("| | longest gap | sent | lost | duplicated | reordered | changes |");
  console.log("| --- | ---: | ---: | ---: | ---: | ---: | ---: |");
  const broken: string[] = [];
  let machineMillis = 0;
  for (const { layout, steps, prefix = "" } of scenes) {
    const chosen = steps.filter(({ name }) => RegExp(values.only).test(prefix + name));
    if (chosen.length === 0) continue;
    await using pair = await Pair.start(layout);
    for (const step of chosen) {
      const outcome = await pair.run(step);
      console.log(rowOf(prefix + step.name, outcome));
      broken.push(...brokenPromises(step, outcome).map((text) => `${prefix}${step.name}: ${text}`));
      machineMillis = Math.max(machineMillis, outcome.machineMillis);
    }
  }
  const load = loadavg().map((each) => each.toFixed(1));
  console.log(`\nThe machine held processes up for at most ${machineMillis} ms. Load: ${load.join(", ")}.`);
  console.log(
    broken.length === 0 ? styleText("green", "All promises held.") : styleText("red", broken.join("\n")),
  );
  return broken.length === 0;
}

function scenesOf(asked: {
  failures?: boolean;
  accounts?: string;
  subjects?: string;
  watch?: string;
}): readonly Scene[] {
  if (asked.watch !== undefined) {
    const minutes = countOf("--watch", asked.watch);
    const act = () => Bun.sleep(minutes * 60_000);
    return [{ layout: UNCABLED, steps: [{ name: `no fault for ${minutes} min`, ...steps.UNNOTICED, act }] }];
  }
  if (asked.accounts !== undefined) {
    const accounts = Array.from({ length: countOf("--accounts", asked.accounts) }, (_, i) => `A${i}`);
    const chosen = [steps.YIELD, steps.STOP, steps.RETURN, steps.KILL, steps.RETURN, steps.FREEZE];
    return [{ layout: { ...UNCABLED, accounts }, prefix: `${accounts.length} accounts: `, steps: chosen }];
  }
  if (asked.subjects !== undefined) {
    const count = countOf("--subjects", asked.subjects);
    const first = { ...steps.YIELD, prepare: (pair: Pair) => subscribe(pair, count) };
    return [{ layout: SMALLEST, prefix: `${count} subjects: `, steps: [first, steps.FREEZE, steps.KILL] }];
  }
  return asked.failures ? FAILURES : [{ layout: UNCABLED, steps: BASICS }];
}

async function subscribe({ world }: Pair, count: number): Promise<void> {
  const { link } = await connectRaw(world.member("EAST").ports.client, loginOf("APP"));
  link.send(Array.from({ length: count }, (_, i) => `SUB device.${i} ${i}\r\n`).join(""));
  link.send("PING\r\n");
  await link.next("PONG", 60_000);
}

function countOf(option: string, text: string): number {
  if (!/^[1-9]\d{0,5}$/.test(text))
    throw new Error(`${option} takes a number from 1 to 999999, not "${text}"`);
  return Number(text);
}

function rowOf(name: string, outcome: Outcome): string {
  const { longestGapMillis, sent, lost, duplicated, reordered, reorderedByMillis, changes } = outcome;
  const late = reordered === 0 ? 0 : `${reordered}, by ${timeText(reorderedByMillis)}`;
  return `| ${[name, timeText(longestGapMillis), sent, lost, duplicated, late, changes].join(" | ")} |`;
}
