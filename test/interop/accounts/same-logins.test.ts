// Random configurations of users and accounts, and random histories of changes to them, in Isthmus and in
// nats-server. Both must accept the same connections into the same accounts, and refuse or close the others
// with the same errors. LOGIN_SEEDS sets the number of seeds, and LOGIN_SEED sets the first one. By itself,
// LOGIN_SEED runs only that seed. LOGIN_STEPS=1,4 runs only those steps of a history.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ConfigurationError } from "../../../src/config/schema/diagnostic.ts";
import { SeededRandom } from "../../../src/lib/random.ts";
import { commandFor, startWithFile } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { UNSUPPORTED } from "../../lab/scenarios/meaning/unsupported.ts";
import { describeUnless } from "../../lab/skip.ts";
import { whyMissing } from "../../lab/tools/nats-server.ts";
import { reportReplays } from "../../runner/replays.ts";
import { compareHistory } from "./history/comparison.ts";
import { DELIBERATE } from "./history/deliberate.ts";
import { drawHistory } from "./history/plan.ts";
import { startInProcess } from "./in-process.ts";
import { type Drawn, draw } from "./login-configurations.ts";
import { type Answer, login, whoIsIn } from "./logins.ts";

const { LOGIN_SEED, LOGIN_SEEDS, LOGIN_STEPS } = process.env;

/** The first seeds include some that found differences. */
const FIRST_SEED = 31;

const CONFIGURATION_SEEDS = seedsOr(seedsFrom(FIRST_SEED, 14));

/** Boxes and spokes with each kind of resolver, and without an operator. In 2 and 47, Isthmus is stopped
 *  while an account is deleted. */
const HISTORY_SEEDS = seedsOr([2, 3, 11, 12, 14, 20, 47, 69]);

/** A history mostly waits for servers to connect and to synchronize. */
const HISTORIES_AT_ONCE = 6;

/** The fixed histories together must make nats-server do all of this. */
const EXPECTED_OF_HISTORIES = [
  /^login of leaf .* at tested: in$/,
  /^login of client .* at tested: Authorization Violation$/,
  /^end of client [AB]\/.* at tested: closed$/,
  /^end of .* at tested: -ERR 'User Authentication Revoked', closed$/,
  /^end of .* at tested: -ERR 'Account Authentication Expired', closed$/,
  /^end of client u.* at tested: -ERR 'Authorization Violation', closed$/,
  /^rights of .* at tested: .*Permissions Violation/,
  /^answer of tested to the push .*: 200/,
  /^answer of tested to the push .*: 500/,
  /^file .*deleted at tested/,
  /^accounts of the spoke: <A>, <SYS>$/,
];

setDefaultTimeout(300_000 + HISTORY_SEEDS.length * 20_000);
guardProcesses();

const why = whyMissing("2.15");

interface Ports {
  readonly client: number;
  readonly monitor: number;
  readonly leaf: number;
  readonly webSocket: number;
}

interface Server {
  stop(): Promise<void>;
}

describeUnless(why, "the same configuration", () => {
  let dir: string;
  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-logins-"));
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  test("accepts the same connections, in the same accounts", async () => {
    const [here, there] = [portsOf(), portsOf()];
    const different: string[] = [];
    let compared = 0;
    for (const seed of CONFIGURATION_SEEDS) {
      const drawn = draw(new SeededRandom(seed));
      const texts = [here, there].map((ports) => JSON.stringify(withListeners(drawn, ports), null, 2));
      const started = await Promise.all([startIsthmus(texts[0]!, dir), startNats(texts[1]!, dir)]);
      if (started.every((server) => server !== null)) {
        compared += 1;
        const [ours, theirs] = await Promise.all([tryAll(here, drawn), tryAll(there, drawn)]);
        const lines = drawn.attempts.flatMap(({ way, name }, at) => {
          const [one, other] = [ours[at]!, theirs[at]!];
          return isSame(one, other) ? [] : [`  ${way}, ${name}: ${one} here, ${other} in nats-server`];
        });
        if (lines.length > 0) different.push(`LOGIN_SEED=${seed}\n${lines.join("\n")}\n${texts[1]}`);
      }
      await Promise.all(started.map((server) => server?.stop()));
    }
    expect(different.join("\n\n")).toBe("");
    if (LOGIN_SEED === undefined) expect(compared).toBeGreaterThan(CONFIGURATION_SEEDS.length / 3);
  });
});

test("the differences that a history may show are on the page of differences", () => {
  expect(UNSUPPORTED.map(({ title }) => title)).toContainValues(DELIBERATE.map(({ title }) => title));
});

describeUnless(why, "the same history", () => {
  test("admits and closes the same connections, and stores the same accounts", async () => {
    const waiting = [...HISTORY_SEEDS];
    const [failed, seen]: [number[], string[]] = [[], []];
    const [early, idle]: [number[], number[]] = [[], []];
    const work = async (): Promise<void> => {
      for (let seed = waiting.shift(); seed !== undefined; seed = waiting.shift()) {
        const result = await compareHistory(drawHistory(seed), LOGIN_STEPS?.split(",").map(Number));
        seen.push(...result.seen);
        reportReplays(result.repeated.length, [`LOGIN_SEED=${seed}`, ...result.repeated].join("\n  "));
        if (!result.isSame) failed.push(seed);
        else if (!result.hasAdmitted) idle.push(seed);
        if (result.hasEndedEarly) early.push(seed);
        if (!result.isSame || LOGIN_SEED !== undefined)
          console.error(`LOGIN_SEED=${seed}\n${result.report}\n`);
      }
    };
    await Promise.all(Array.from({ length: HISTORIES_AT_ONCE }, work));
    const isSearch = LOGIN_SEED !== undefined || LOGIN_SEEDS !== undefined;
    if (isSearch) {
      console.error(
        `${HISTORY_SEEDS.length} histories: ${failed.length} differ, ${early.length} ended early at a ` +
          `deliberate difference, and ${idle.length} admitted no user`,
      );
    }
    expect(failed).toEqual([]);
    const mayBeIdle = (seed: number) => LOGIN_STEPS !== undefined || (isSearch && early.includes(seed));
    expect(
      idle.filter((seed) => !mayBeIdle(seed)),
      "these histories prove nothing, because nats-server admitted no user",
    ).toEqual([]);
    if (isSearch) return;
    expect(EXPECTED_OF_HISTORIES.filter((pattern) => !seen.some((line) => pattern.test(line)))).toEqual([]);
  });
});

/** The seeds that the environment asks for, or else the fixed ones. */
function seedsOr(fixed: readonly number[]): readonly number[] {
  if (LOGIN_SEED === undefined && LOGIN_SEEDS === undefined) return fixed;
  return seedsFrom(Number(LOGIN_SEED ?? FIRST_SEED), Number(LOGIN_SEEDS ?? 1));
}

function seedsFrom(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, at) => first + at);
}

/** nats-server doesn't send the "account full" error to leaf nodes with an authorization block of their
 *  own. */
function isSame(ours: string, theirs: string): boolean {
  const isFull = ours === "maximum account active connections exceeded";
  return ours === theirs || (isFull && theirs === "Authorization Violation");
}

function portsOf(): Ports {
  return { client: freePort(), monitor: freePort(), leaf: freePort(), webSocket: freePort() };
}

function withListeners({ configuration, leafAuthorization, webSocketNoAuthUser }: Drawn, ports: Ports) {
  return {
    listen: `127.0.0.1:${ports.client}`,
    http: `127.0.0.1:${ports.monitor}`,
    leafnodes: {
      listen: `127.0.0.1:${ports.leaf}`,
      ...(leafAuthorization === undefined ? {} : { authorization: leafAuthorization }),
    },
    websocket: {
      listen: `127.0.0.1:${ports.webSocket}`,
      no_tls: true,
      ...(webSocketNoAuthUser === undefined ? {} : { no_auth_user: webSocketNoAuthUser }),
    },
    ...configuration,
  };
}

/** Returns null if the configuration is refused. */
async function startIsthmus(text: string, dir: string): Promise<Server | null> {
  const file = join(dir, "isthmus.conf");
  writeFileSync(file, text);
  try {
    return await startInProcess(file, join(dir, "isthmus.log"));
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    return null;
  }
}

async function startNats(text: string, dir: string): Promise<Server | null> {
  const file = join(dir, "nats.conf");
  writeFileSync(file, text);
  try {
    const server = await startWithFile(commandFor("2.15"), file);
    return { stop: () => server.kill() };
  } catch (error) {
    if (!(error as Error).message.includes("ended at start")) throw error;
    return null;
  }
}

/** One after the other; all stay connected, because limits count open connections. */
async function tryAll(ports: Ports, { attempts, users }: Drawn): Promise<string[]> {
  const answers: Answer[] = [];
  for (const [at, attempt] of attempts.entries()) answers.push(await login(ports, attempt, `n${at}`));
  const places = await whoIsIn(ports.monitor);
  for (const { close } of answers) close();
  return answers.map(({ says }, at) => {
    const { nkey, user } = attempts[at]!.connect;
    const place = says === "in" ? (places.get(`n${at}`) ?? "in, and not listed") : says;
    // For an accepted connection of an unknown user, nats-server shows the given name, which it has not
    // checked.
    return users.has(String(nkey ?? user ?? "")) ? place : place.replace(/ as .*/, "");
  });
}
