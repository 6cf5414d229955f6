// Permissions with queue groups. Isthmus and a nats-server get the same users, and must send the same
// responses and messages to their subscribers.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { SeededRandom } from "../../../src/lib/random.ts";
import type { JsonObject } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { connectRaw } from "../../lab/raw/raw-client.ts";
import type { RawLink } from "../../lab/raw/raw-link.ts";
import { startRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const SUBJECTS = [
  "foo",
  "foo.bar",
  "foo.baz",
  "foo.*",
  "foo.>",
  "*.bar",
  "*",
  ">",
  "foo.bar.x",
  "one",
  "one.*.x",
];
const QUEUES = ["q", "q.a", "q.b", "q.*", "q.>", "*", ">", "v1", "r"];
/** Literal subjects for publishing. */
const SENT = ["foo", "foo.bar", "foo.baz", "foo.bar.x", "one", "one.two.x", "two"];
const USERS = 40;
const TRIES = 14;

interface Case {
  readonly user: string;
  readonly subscribe: JsonObject;
  readonly subs: readonly string[];
}

const random = new SeededRandom(20_261);
const below = (count: number): number => random.uint32() % count;
const pick = (of: readonly string[]): string => of[below(of.length)]!;
const chance = (part: number): boolean => below(1_000) < part * 1_000;
const list = (min: number, max: number, one: () => string): string[] =>
  Array.from({ length: min + below(max - min + 1) }, one);

const entry = (): string => (chance(0.5) ? pick(SUBJECTS) : `${pick(SUBJECTS)} ${pick(QUEUES)}`);

const CASES: readonly Case[] = Array.from({ length: USERS }, (_, i) => ({
  user: `u${i}`,
  subscribe: {
    ...(chance(0.75) ? { allow: list(1, 4, entry) } : {}),
    ...(chance(0.6) ? { deny: list(1, 3, entry) } : {}),
  },
  subs: list(TRIES, TRIES, () => (chance(0.3) ? pick(SUBJECTS) : `${pick(SUBJECTS)} ${pick(QUEUES)}`)),
}));

/** nats-server treats an entry `a.*` as covering the pattern `a.>`, so that permission for one token includes
 *  all. Isthmus doesn't. Such cases show nothing about queue groups and are left out. */
const isWide = (of: string): boolean => of.split(" ")[0]!.split(".").includes(">");

describeWith("Isthmus and nats-server 2.15, with the same permissions", ["isthmus", "2.15"], () => {
  let world: World;
  beforeAll(async () => {
    const users = CASES.map(({ user, subscribe }) => ({
      user,
      password: user,
      permissions: { publish: ">", subscribe },
    }));
    const top = { accounts: { A: { users: [...users, { user: "all", password: "all" }] } } };
    world = await startRegions(
      { name: "ISTHMUS", kind: "isthmus", gateways: [], top },
      { name: "REAL", kind: "2.15", gateways: [], top },
    );
  });
  afterAll(() => world?.close());

  /** The responses to these subscriptions, and the messages that each of them receives. */
  async function answers(name: string, { user, subs }: Case): Promise<string[]> {
    const { client } = world.member(name).ports;
    const own = (await connectRaw(client, { user, pass: user })).link;
    const other = (await connectRaw(client, { user: "all", pass: "all" })).link;
    const told: string[] = [];
    for (const [i, sub] of subs.entries()) {
      told.push(`${sub}: ${await said(own, `SUB ${sub} ${i}\r\n`)}`);
      const from = own.text.length;
      await said(other, SENT.map((subject) => `PUB ${subject} 1\r\nx\r\n`).join(""));
      told.push(`${sub} got ${await said(own, `UNSUB ${i}\r\n`, from)}`);
    }
    own.close();
    other.close();
    return told;
  }

  test.each(CASES.map((of) => [JSON.stringify(of.subscribe), of] as const))("%s", async (_, of) => {
    const fair = { ...of, subs: of.subs.filter((sub) => !isWide(sub)) };
    const [isthmus, real] = await Promise.all([answers("ISTHMUS", fair), answers("REAL", fair)]);
    expect(isthmus).toEqual(real!);
  });
});

/** Everything received up to the answer to this text. */
async function said(link: RawLink, text: string, from = link.text.length): Promise<string> {
  link.send(`${text}PING\r\n`);
  await until("it is answered", () => link.text.indexOf("PONG\r\n", from) >= 0);
  return link.text.slice(from).replaceAll("PING\r\n", "").replace("PONG\r\n", "");
}
