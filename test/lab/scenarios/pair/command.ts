// `bun run lab pair`: the table of failures and the busy servers in docs/develop/failures.md.

import { loadavg } from "node:os";
import { parseArgs, styleText } from "node:util";
import { whyNoCertificates } from "../../certificates.ts";
import { connectRaw } from "../../raw/raw-client.ts";
import { whyMissing } from "../../tools/nats-server.ts";
import { loginOf } from "../../topology/description.ts";
import { CABLED, FACING, type Layout } from "../../topology/sidecars.ts";
import { BusyPair } from "./busy.ts";
import * as cuts from "./cuts.ts";
import { brokenPromises, type Outcome, timeText } from "./outcome.ts";
import { Pair, type Step } from "./pair.ts";
import * as steps from "./steps.ts";

/** Each step follows on the one before. */
interface Scene {
  start(): Promise<Pair>;
  readonly steps: readonly Step[];
  /** Begins the name of each row. */
  readonly prefix?: string;
}

const UNCABLED: Layout = { ...CABLED, cabled: false };
const BASICS = [steps.YIELD, steps.UPGRADE, steps.NEW_RULE, steps.KILL, steps.RETURN, steps.FREEZE];

const FAILURES: readonly Scene[] = [
  {
    start: () => Pair.start(UNCABLED),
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
    start: () => Pair.start(CABLED),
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
    start: () => Pair.start(FACING),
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

const COLUMNS = ["longest gap", "sent", "lost", "duplicated", "reordered", "changes"];
const COST_COLUMNS = ["until settled", "CPU time", "new connections"];

const HELP = `bun run lab pair [options]

Kills, stops and freezes the active of two sidecars, and prints what becomes of the messages as a Markdown
table. The exit code is 1 if a promise of the guide is broken.

options
  --failures       also cuts connections, and repeats some steps with a pair in the other region
  --accounts N     a cluster with so many accounts
  --cores N        ten yields and three kills with TLS, 1000 accounts unless --accounts is given, and so many
                   cores for each sidecar, such as 0.2; also prints what each step costs
  --subjects N     a cluster with so many subscriptions
  --watch MINUTES  does nothing to the servers: keep the machine busy, and see that the active one stays
  --only PATTERN   only the steps whose name matches`;

const OPTIONS = {
  help: { type: "boolean" },
  failures: { type: "boolean" },
  accounts: { type: "string" },
  cores: { type: "string" },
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
  const hasCosts = values.cores !== undefined;
  const missing = whyMissing("2.15") ?? (hasCosts ? whyNoCertificates() : undefined);
  if (missing !== undefined) throw new Error(missing);
  console.log("A cluster of nats-servers, two Isthmus servers beside it, and another region.");
  console.log("A message every 5 ms in each direction, in up to two accounts:\n");
  const columns = hasCosts ? [...COLUMNS, ...COST_COLUMNS] : COLUMNS;
  console.log(`| | ${columns.join(" | ")} |\n| --- |${" ---: |".repeat(columns.length)}`);
  const broken: string[] = [];
  let [machineMillis, startMillis] = [0, 0];
  for (const { start, steps, prefix = "" } of scenes) {
    const chosen = steps.filter(({ name }) => RegExp(values.only).test(prefix + name));
    if (chosen.length === 0) continue;
    await using pair = await start();
    const startedAt = performance.now();
    await pair.settled();
    startMillis = Math.max(startMillis, Math.round(performance.now() - startedAt));
    for (const step of chosen) {
      const outcome = await pair.run(step);
      console.log(rowOf(prefix + step.name, outcome));
      broken.push(...brokenPromises(step, outcome).map((text) => `${prefix}${step.name}: ${text}`));
      machineMillis = Math.max(machineMillis, outcome.machineMillis);
    }
  }
  const load = loadavg().map((each) => each.toFixed(1));
  console.log(`\nThe start took ${timeText(startMillis)}.`);
  console.log(`The machine held processes up for at most ${machineMillis} ms. Load: ${load.join(", ")}.`);
  console.log(
    broken.length === 0 ? styleText("green", "All promises held.") : styleText("red", broken.join("\n")),
  );
  return broken.length === 0;
}

function scenesOf(asked: {
  failures?: boolean;
  accounts?: string;
  cores?: string;
  subjects?: string;
  watch?: string;
}): readonly Scene[] {
  const start = () => Pair.start(UNCABLED);
  const accounts = Array.from({ length: countOf("--accounts", asked.accounts ?? "1000") }, (_, i) => `A${i}`);
  if (asked.cores !== undefined) return [busyScene(asked.cores, accounts)];
  if (asked.watch !== undefined) {
    const minutes = countOf("--watch", asked.watch);
    const act = () => Bun.sleep(minutes * 60_000);
    return [{ start, steps: [{ name: `no fault for ${minutes} min`, ...steps.UNNOTICED, act }] }];
  }
  if (asked.accounts !== undefined) {
    const chosen = [steps.YIELD, steps.STOP, steps.RETURN, steps.KILL, steps.RETURN, steps.FREEZE];
    const prefix = `${accounts.length} accounts: `;
    return [{ start: () => Pair.start({ ...UNCABLED, accounts }), prefix, steps: chosen }];
  }
  if (asked.subjects !== undefined) {
    const count = countOf("--subjects", asked.subjects);
    const first = { ...steps.YIELD, prepare: (pair: Pair) => subscribe(pair, count) };
    return [{ start: Pair.start, prefix: `${count} subjects: `, steps: [first, steps.FREEZE, steps.KILL] }];
  }
  return asked.failures ? FAILURES : [{ start, steps: BASICS }];
}

/** A change of role must not need a login for each account, because busy servers would fall behind. */
function busyScene(cores: string, accounts: readonly string[]): Scene {
  if (!(Number(cores) > 0)) throw new Error(`--cores takes a positive number, not "${cores}"`);
  const connectionsMax = Math.max(20, accounts.length / 10);
  const yields = Array<Step>(10).fill({ ...steps.YIELD, connectionsMax });
  const crash = [{ ...steps.KILL, connectionsMax }, steps.RETURN].map((step) => ({
    ...step,
    neverStandsDown: true,
  }));
  return {
    start: () => BusyPair.limitedTo(Number(cores), accounts),
    steps: [...yields, ...crash, ...crash, ...crash],
  };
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
  const cells = [name, timeText(longestGapMillis), sent, lost, duplicated, late, changes];
  const { cost } = outcome;
  if (cost !== undefined) cells.push(timeText(cost.millis), timeText(cost.cpuMillis), cost.connections);
  return `| ${cells.join(" | ")} |`;
}
