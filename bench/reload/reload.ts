// How long do messages wait while a sidecar with 200 accounts plans or reloads? The row "nothing" shows
// the noise of the machine.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { credsAuthenticator } from "@nats-io/transport-node";
import { monitor } from "../../test/lab/monitoring/endpoints.ts";
import { Operator } from "../../test/lab/operator.ts";
import { descriptionOf, SMALLEST, socketOf } from "../../test/lab/topology/sidecars.ts";
import { type ClientOptions, World } from "../../test/lab/topology/world.ts";
import { Flow } from "../../test/lab/traffic/flow.ts";
import { settledBytes } from "../../test/lab/usage.ts";
import { until } from "../../test/lab/wait.ts";
import type { Report, SuiteOptions } from "../lib/report.ts";
import { spread } from "../lib/stats.ts";

const SIDECAR = "east/1";
const ACCOUNTS = Array.from({ length: 200 }, (_, at) => `ACCOUNT${at}`);
const ROUNDS = 7;
const WITHIN_MILLIS = 60_000;
/** As long as the checks of watched files are apart. */
const IDLE_MILLIS = 2_000;

const ACTIONS = {
  nothing: () => Bun.sleep(IDLE_MILLIS / 4),
  plan: () => ask("plan"),
  reload: () => ask("reload"),
};

/** The running servers, and the login of a client. */
type Deployment = [World, ClientOptions];

export async function run({ quick }: SuiteOptions): Promise<Report> {
  const lines = ["Medians. The gap is the longest one between messages that are sent every 5 ms."];
  const figures: Record<string, Sample[]> = {};
  const dir = mkdtempSync(join(tmpdir(), "isthmus-reload-"));
  using _ = { [Symbol.dispose]: () => rmSync(dir, { recursive: true }) };
  for (const [name, start] of Object.entries({ passwords, "credentials files": credentialsFiles })) {
    const [started, login] = await start(dir);
    await using world = started;
    const sidecar = world.member(SIDECAR);
    const leafs = async () => (await monitor<{ leafs: unknown[] }>(sidecar, "leafz")).leafs.length;
    await until("all accounts are connected", async () => (await leafs()) === ACCOUNTS.length, WITHIN_MILLIS);
    const mib = async () => ((await settledBytes(sidecar.process.pid, IDLE_MILLIS)) / 2 ** 20).toFixed(0);
    const before = await mib();
    for (const [action, act] of Object.entries(ACTIONS)) {
      const samples: Sample[] = [];
      while (samples.length < (quick ? 2 : ROUNDS)) samples.push(await sample(world, login, act));
      const shown = (key: keyof Sample): string => {
        const all = samples.map((each) => each[key]);
        return `${spread(all).median.toFixed(0)} ms (at most ${Math.max(...all).toFixed(0)})`;
      };
      figures[`${name}, ${action}`] = samples;
      lines.push(`${name}, ${action}: takes ${shown("millis")}, gap ${shown("gapMillis")}`);
    }
    lines.push(`${name}, resident memory: ${before} MiB before, ${await mib()} MiB after`);
  }
  return { text: lines.join("\n"), figures, failures: [] };
}

async function ask(path: string): Promise<void> {
  const answer = await fetch(`http://isthmus/-/${path}`, { unix: socketOf(SIDECAR), method: "POST" });
  if (!answer.ok) throw new Error(`${path}: ${await answer.text()}`);
}

interface Sample {
  readonly millis: number;
  readonly gapMillis: number;
}

async function sample(world: World, login: ClientOptions, act: () => Promise<unknown>): Promise<Sample> {
  const traffic = Flow.steady(await world.client("EAST", login), await world.client("WEST", login));
  try {
    await traffic.flows(2, WITHIN_MILLIS);
    const from = performance.now();
    await act();
    const millis = performance.now() - from;
    return { millis, gapMillis: (await traffic.stop()).longestGapMillis };
  } finally {
    traffic.stopPublishing();
    await world.closeClients();
  }
}

async function passwords(): Promise<Deployment> {
  const world = await World.start(descriptionOf({ ...SMALLEST, east: [SIDECAR], accounts: ACCOUNTS }));
  return [world, { account: ACCOUNTS[0]! }];
}

/** The clusters have an operator. A remote for each file is the longer configuration; a folder has one. */
async function credentialsFiles(dir: string): Promise<Deployment> {
  const operator = await Operator.create(dir);
  const accounts = await Promise.all(ACCOUNTS.map((name) => operator.account(name)));
  const files = await Promise.all(accounts.map((account) => operator.credentialsFile(account, "sidecar")));
  // On gateways, the name of such an account is its public key.
  const ids = accounts.map(({ id }) => id);
  const world = await World.start({
    clusters: [
      { name: "EAST", kind: "2.15", top: operator.config() },
      { name: "WEST", kind: "2.15", top: operator.config(), gateways: [SIDECAR] },
      {
        name: SIDECAR,
        kind: "isthmus",
        accounts: ids,
        gateways: ["WEST"],
        top: { admin: socketOf(SIDECAR) },
      },
    ],
    links: files.map((credentials, at) => ({
      from: SIDECAR,
      to: "EAST",
      remote: { account: ids[at]!, credentials },
    })),
  });
  const client = Buffer.from(await operator.credentials(accounts[0]!, "client"));
  return [world, { more: { authenticator: credsAuthenticator(client) } }];
}
