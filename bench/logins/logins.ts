// How many logins can a box admit per second of CPU time? Further versions of Isthmus run beside the first.

import { fromSeed } from "@nats-io/nkeys";
import type { Member } from "../../test/lab/member.ts";
import { Operator, signingKeyOf } from "../../test/lab/operator.ts";
import { type Keys, World } from "../../test/lab/topology/world.ts";
import { cpuMicros } from "../../test/lab/usage.ts";
import { progress } from "../lib/progress.ts";
import { spreadText } from "../lib/ratios.ts";
import { positive, type Report, type SuiteOptions } from "../lib/report.ts";
import { pairedRatio, spread } from "../lib/stats.ts";
import { isthmus, natsServer, type System, start } from "../lib/systems.ts";
import { tableFor } from "../lib/table.ts";
import { connectLine, dialWire } from "../lib/wire-end.ts";

const USERS = 50;
const LOGINS_PER_ROUND = 500;
const CLIENTS_AT_ONCE = 10;
const WARM_UP_ROUNDS = 8;

interface Method {
  readonly keys: Keys;
  /** Returns the credentials in the CONNECT of this login. */
  credentials(login: number, nonce: string): object;
}

export async function run({ isthmus: paths, markdown, rounds = "15" }: SuiteOptions): Promise<Report> {
  const systems = [natsServer(), ...(paths.length === 0 ? [isthmus()] : paths.map((path) => isthmus(path)))];
  await using world = new World();
  const methods = { password: withPassword(), JWT: await withJwt(world.dir) };
  const figures: Record<string, number[][]> = {};
  for (const [name, method] of Object.entries(methods)) {
    progress(`logins: ${name}`);
    figures[name] = await measure(world, systems, method, positive("--rounds", rounds));
    await world.clear();
  }
  const rows = Object.entries(figures).flatMap(([name, rates]) =>
    rates.map((own, at) => [
      name,
      systems[at]!.title,
      spreadText(spread(own)),
      at === 0 ? "" : spreadText(pairedRatio(own, rates[at - 1]!)),
    ]),
  );
  const head = ["login", "server", "logins per second of CPU time", "ratio to the row above"];
  return { text: tableFor(markdown)(head, rows), figures, failures: [] };
}

/** Returns the rates of each system's rounds. The order of the systems is reversed after each round. */
async function measure(world: World, systems: readonly System[], method: Method, rounds: number) {
  const servers: { member: Member; rates: number[] }[] = [];
  for (const [at, system] of systems.entries())
    servers.push({ member: await start(world, `server${at}`, system, method.keys), rates: [] });
  for (let round = -WARM_UP_ROUNDS; round < rounds; round++) {
    for (const { member, rates } of round % 2 === 0 ? servers : servers.toReversed()) {
      const before = cpuMicros(member.process.pid);
      let started = 0;
      const client = async (): Promise<void> => {
        while (started < LOGINS_PER_ROUND) await logIn(member.ports.client, method, started++);
      };
      await Promise.all(Array.from({ length: CLIENTS_AT_ONCE }, client));
      if (round >= 0) rates.push((1e6 * LOGINS_PER_ROUND) / (cpuMicros(member.process.pid) - before));
    }
  }
  return servers.map(({ rates }) => rates);
}

/** Throws if the server does not answer the PING that follows CONNECT. */
async function logIn(port: number, method: Method, login: number): Promise<void> {
  let info = "";
  const end = await dialWire(port, {
    onEnd: (each) => {
      each.onLine = (line) => {
        info ||= line;
      };
    },
  });
  await end.held("INFO", () => info !== "");
  const { nonce = "" } = JSON.parse(info.slice("INFO ".length)) as { nonce?: string };
  end.sendText(connectLine(method.credentials(login, nonce)));
  await end.answered();
  end.end();
}

function withPassword(): Method {
  const users = Array.from({ length: USERS }, (_, at) => ({ user: `user${at}`, password: "bench" }));
  return {
    keys: { accounts: { APP: { users } } },
    credentials: (login) => ({ user: `user${login % USERS}`, pass: "bench" }),
  };
}

async function withJwt(dir: string): Promise<Method> {
  const operator = await Operator.create(dir);
  const account = await operator.account("APP");
  const files = Array.from({ length: USERS }, (_, at) => operator.credentials(account, `user${at}`));
  const users = (await Promise.all(files)).map((text) => {
    const [jwt, seed] = text.match(/^(?:ey|SU)\S+/gm)!;
    return { jwt, key: signingKeyOf(fromSeed(Buffer.from(seed!))) };
  });
  return {
    keys: operator.config(),
    credentials(login, nonce) {
      const { jwt, key } = users[login % USERS]!;
      return { jwt, sig: Buffer.from(key.sign(Buffer.from(nonce))).toString("base64url") };
    },
  };
}
