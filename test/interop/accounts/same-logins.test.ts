// Random configurations of users and accounts, in Isthmus and in nats-server. Both must accept the same
// connections into the same accounts, and refuse the others with the same errors. LOGIN_SEEDS=500 tries more
// configurations, LOGIN_SEED=17 only that one.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { IsthmusServer } from "../../../src/appliance/appliance.ts";
import { loadConfiguration } from "../../../src/config/load.ts";
import { ConfigurationError } from "../../../src/config/schema/diagnostic.ts";
import { SeededRandom } from "../../../src/lib/random.ts";
import { commandFor, startWithFile } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { whyMissing } from "../../lab/tools/nats-server.ts";
import { type Drawn, draw } from "./login-configurations.ts";
import { type Answer, login, whoIsIn } from "./logins.ts";

const SEEDS = Number(process.env["LOGIN_SEEDS"] ?? 14);

/** The first seeds include some that found differences. */
const FIRST_SEED = 31;

const ONLY = process.env["LOGIN_SEED"];

setDefaultTimeout(60_000 + SEEDS * 2_000);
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
    const seeds =
      ONLY === undefined ? Array.from({ length: SEEDS }, (_, at) => FIRST_SEED + at) : [Number(ONLY)];
    const [here, there] = [portsOf(), portsOf()];
    const different: string[] = [];
    let compared = 0;
    for (const seed of seeds) {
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
    if (ONLY === undefined) expect(compared).toBeGreaterThan(SEEDS / 3);
  });
});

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

/** In this process, which takes a tenth of the time; null if the configuration is refused. */
async function startIsthmus(text: string, dir: string): Promise<Server | null> {
  const file = join(dir, "isthmus.conf");
  writeFileSync(file, text);
  const load = () =>
    loadConfiguration(file, { environment: {}, overrides: { logFile: join(dir, "isthmus.log") } });
  try {
    const appliance = new IsthmusServer(load(), async () => load());
    await appliance.start();
    return appliance;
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
