// Long lists in monitoring answers, over HTTP and in the system account, are made in slices with limited work
// each. The tests count the work in virtual time.

import { describe, expect, test } from "bun:test";
import type { Session } from "../../src/connection/session/session.ts";
import { accstatz } from "../../src/monitoring/endpoints/accstatz.ts";
import { SUBSZ_OPTIONS, subsz } from "../../src/monitoring/endpoints/subsz.ts";
import { varz } from "../../src/monitoring/endpoints/varz.ts";
import { inUrl } from "../../src/monitoring/query/options.ts";
import { pick } from "../../src/monitoring/query/pick.ts";
import { jsonInSlices } from "../../src/monitoring/query/response-text.ts";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import { type BudgetClock, TimeBudget } from "../../src/monitoring/query/time-budget.ts";
import { MonitorServer } from "../../src/monitoring/server.ts";
import { SystemService } from "../../src/monitoring/system-account/service.ts";
import { MonitoredInstance, OPTIONS } from "./support.ts";

/** Number of clients, of leaf nodes' subjects, of a gateway's subjects and of the queue groups of one. */
const MANY = 1_000;

/** Maximum number of looks at connections and subjects in one slice. */
const LOOKS_MAX = MANY / 4;

const LISTENER = { host: "", port: 0, basePath: "", requests: new Map() };

const SYSTEM = { user: "root", password: "r", account: "$SYS" };

/** Time advances by a millisecond each time the clock is read, so that a slice has few steps. */
class World implements BudgetClock {
  millis = 0;
  /** Called between two slices. */
  pause = (): void => {};

  now(): number {
    return this.millis++;
  }

  async sleep(millis: number): Promise<void> {
    this.millis += millis;
    this.pause();
  }
}

/** Counts reads of subjects, and of the fields of a connection that only its row or its sort key needs. */
class Looks {
  now = 0;
  all = 0;
  most = 0;

  constructor(instance: MonitoredInstance) {
    const { core } = instance;
    this.#count(core.store, "subjectText", "subjectLength", "rowOwner");
    this.#count(core.subscriptions, "subject");
    for (const session of core.sessions.values()) this.#countReads(session, "remote", "lastActivity");
    for (const session of core.leafs?.all ?? []) this.#countReads(session, "pendingAge");
  }

  sliced(): void {
    this.all += this.now;
    this.most = Math.max(this.most, this.now);
    this.now = 0;
  }

  #count<T extends object>(of: T, ...methods: (keyof T)[]): void {
    for (const name of methods) {
      const method = of[name] as (...given: unknown[]) => unknown;
      const counted = (...given: unknown[]): unknown => {
        this.now++;
        return method.apply(of, given);
      };
      Object.defineProperty(of, name, { value: counted });
    }
  }

  #countReads(session: Session, ...fields: string[]): void {
    for (const name of fields) {
      let value = Reflect.get(session, name) as unknown;
      const get = (): unknown => {
        this.now++;
        return value;
      };
      const set = (next: unknown): void => {
        value = next;
      };
      Object.defineProperty(session, name, { get, set });
    }
  }
}

/** A server with many connections and subjects of every kind. */
class Crowd {
  readonly instance = new MonitoredInstance({
    ...OPTIONS,
    accounts: { ...OPTIONS.accounts, users: [...OPTIONS.accounts.users, SYSTEM] },
  });
  readonly world = new World();
  readonly #server = new MonitorServer(this.instance.source, this.world);
  readonly #asker = this.instance.client("root");
  readonly #answers: Promise<unknown>[] = [];

  constructor() {
    const { instance } = this;
    const share = new TimeBudget(this.world);
    new SystemService({
      source: instance.source,
      listener: () => LISTENER,
      defer: (work) => {
        const running = share.run(work);
        if (running !== null) this.#answers.push(Promise.resolve(running));
        return running !== null;
      },
    });
    instance.core.start(instance.now);
    instance.feed(this.#asker, "SUB in 1\r\n");
    for (let i = 0; i < MANY; i++) instance.feed(instance.client(), `SUB s.${i}.* ${i}\r\nSUB x q${i} q\r\n`);
    const leaf = instance.spoke("edge");
    for (let i = 0; i < MANY; i++) instance.feed(leaf, `LS+ l.${i}\r\n`);
    const east = instance.dialed("EAST");
    instance.command(east, 2, "$G");
    for (let i = 0; i < MANY; i++) instance.feed(east, `RS+ $G g.${i}\r\n`);
    instance.command(east, 3, "$G");
  }

  async http(path: string): Promise<string> {
    const answer = await this.#server.answer(new Request(`http://instance${path}`));
    expect(answer.status).toBe(200);
    return answer.text();
  }

  /** The answer to a request in the system account. */
  async system(subject: string, body = ""): Promise<string> {
    this.instance.flush(this.#asker);
    this.instance.feed(this.#asker, `PUB ${subject} in ${body.length}\r\n${body}\r\n`);
    await Promise.all(this.#answers.splice(0));
    let text = "";
    for (let head = this.#asker.egress.head(); head !== null; head = this.#asker.egress.head()) {
      text += new TextDecoder().decode(head.buf.subarray(head.from, head.to));
      this.#asker.egress.consumed(head.to - head.from);
    }
    const [, , answer = ""] = text.split("\r\n"); // The first two lines are +OK and MSG.
    return answer;
  }
}

const ID = OPTIONS.client.serverId;

/** These only add up counters, which needs no pauses. */
const HTTP_SUMS = ["/varz", "/accountz?acc=$G", "/accstatz", "/metrics"];

const HTTP = [
  "/connz?subs=detail&limit=100000",
  "/connz?sort=last&limit=1",
  "/connz?acc=$G&filter_subject=t",
  "/subsz?subs=1&limit=100000",
  "/subsz?subs=1&test=t",
  "/gatewayz?accs=1&subs=detail",
  "/leafz?subs=1",
  "/explainz?subject=x",
];

const SUBS = '{"subscriptions":true,"limit":100000}';
const SYSTEM_REQUESTS: readonly (readonly [subject: string, body: string])[] = [
  ["$SYS.REQ.SERVER.PING.CONNZ", SUBS],
  [`$SYS.REQ.SERVER.${ID}.CONNZ`, SUBS],
  [`$SYS.REQ.SERVER.${ID}.SUBSZ`, SUBS],
  [`$SYS.REQ.SERVER.${ID}.GATEWAYZ`, '{"accounts":true,"subscriptions":true}'],
  [`$SYS.REQ.SERVER.${ID}.LEAFZ`, SUBS],
  ["$SYS.REQ.ACCOUNT.$G.CONNZ", SUBS],
  ["$SYS.REQ.ACCOUNT.$G.SUBSZ", ""],
  ["$SYS.REQ.ACCOUNT.$G.LEAFZ", SUBS],
  ["$SYS.REQ.ACCOUNT.NSUBS", '{"acc":"$G","subject":"s.>"}'],
];

const SYSTEM_SUMS: typeof SYSTEM_REQUESTS = [
  ["$SYS.REQ.SERVER.PING", ""],
  [`$SYS.REQ.SERVER.${ID}.VARZ`, ""],
  [`$SYS.REQ.SERVER.${ID}.ACCOUNTZ`, '{"account":"$G"}'],
  [`$SYS.REQ.SERVER.${ID}.ACCSTATZ`, ""],
  [`$SYS.REQ.SERVER.${ID}.STATSZ`, ""],
  ["$SYS.REQ.ACCOUNT.$G.INFO", ""],
  ["$SYS.REQ.ACCOUNT.$G.STATZ", ""],
  ["$SYS.REQ.ACCOUNT.$G.CONNS", ""],
];

describe("messages are forwarded between the slices of", () => {
  const isSliced = async (ask: (crowd: Crowd) => Promise<string>, crowd = new Crowd()): Promise<void> => {
    const looks = new Looks(crowd.instance);
    crowd.world.pause = () => looks.sliced();
    await ask(crowd);
    looks.sliced();
    expect(looks.all).toBeGreaterThanOrEqual(MANY);
    expect(looks.most).toBeLessThan(LOOKS_MAX);
  };

  test.each(HTTP)("%s", (path) => isSliced((crowd) => crowd.http(path)));
  test.each(["/metrics", "/leafz"])("%s with many leaf nodes", (path) => {
    const crowd = new Crowd();
    for (let i = 0; i < MANY; i++) crowd.instance.spoke(`shop-${i}`, "sam");
    return isSliced(() => crowd.http(path), crowd);
  });
  test.each(SYSTEM_REQUESTS)("%s", (subject, body) => isSliced((crowd) => crowd.system(subject, body)));
});

test("connections that open and close between two slices break no response", async () => {
  const crowd = new Crowd();
  const { instance, world } = crowd;
  let pauses = 0;
  let changes = 0;
  world.pause = () => {
    if (++pauses % 50 !== 0 || changes === 10) return;
    changes++;
    const sessions = [...instance.core.sessions.values()].filter(({ id }) => id > 1);
    sessions[pauses % sessions.length]!.lost("Client Closed", instance.now);
    for (let i = 0; i < 20; i++) instance.core.cleanup.step();
    instance.feed(instance.client(), `SUB new.${pauses} 1\r\nSUB x q${pauses} q\r\n`);
    instance.feed(instance.spoke(`edge-${pauses}`), "LS+ new\r\n");
  };
  for (const path of [...HTTP, ...HTTP_SUMS]) {
    changes = 0;
    const text = await crowd.http(path);
    if (!path.startsWith("/metrics")) expect(JSON.parse(text)).toBeObject();
  }
  for (const [subject, body] of [...SYSTEM_REQUESTS, ...SYSTEM_SUMS]) {
    changes = 0;
    const answer: unknown = JSON.parse(await crowd.system(subject, body));
    expect(answer).not.toHaveProperty("error");
  }
  expect(pauses).toBeGreaterThan(1_000);
  // The new leaf nodes get their snapshots of interest in slices, too.
  for (let i = 0; i < 20; i++) for (const session of instance.core.sessions.values()) instance.flush(session);
  expect(instance.core.store.hasOpenCursor).toBe(false);
});

test("a connection that closes between two slices is counted once", () => {
  const instance = new MonitoredInstance();
  const clients = Array.from({ length: 200 }, () => instance.client());
  for (const client of clients) instance.feed(client, "PUB a 1\r\nx\r\n");
  const view = accstatz(instance.source, { unused: true });
  expect(view.next().done).toBe(false);
  for (const client of clients) client.lost("Client Closed", instance.now);
  expect(instance.core.clients.all.size).toBe(0);
  expect(runAtOnce(view)).toHaveProperty("account_statz.0.received.msgs", 200);
  expect(varz(instance.source, LISTENER)).toMatchObject({ in_msgs: 200, in_client_msgs: 200 });
});

test("subscriptions that end between two slices are not listed, and neither are their replacements", () => {
  const instance = new MonitoredInstance();
  const client = instance.client();
  for (let i = 0; i < 3_000; i++) instance.feed(client, `SUB s.${i}.* ${i}\r\n`);
  const options = SUBSZ_OPTIONS.read(inUrl("subs=1&limit=100000"));
  const view = subsz(instance.source, options);
  for (let i = 0; i < 10; i++) view.next();
  const [old] = instance.core.clients.all;
  old!.close("Client Closed");
  for (let i = 0; i < 100; i++) instance.core.cleanup.step();
  instance.feed(instance.client(), Array.from({ length: 50 }, (_, i) => `SUB new.${i} ${i}\r\n`).join(""));
  const subscriptions_list = runAtOnce(view).subscriptions_list!;
  expect(
    subscriptions_list.every(
      ({ subject, cid }) => subject !== "" && (cid === old!.id) === subject.startsWith("s."),
    ),
  ).toBe(true);
  expect(new Set(subscriptions_list.map(({ subject }) => subject)).size).toBe(subscriptions_list.length);
});

test.each([
  [0, 5_000],
  [0, 1],
  [130, 250],
  [3_990, 100],
  [9_000, 10],
])("pick gives the page at %i of up to %i, also if keys change after they were read", (offset, limit) => {
  const items = Array.from({ length: 5_000 }, (_, i) => ({ count: (i * 7_919) % 97, name: `n${i % 3}`, i }));
  type Item = (typeof items)[number];
  const wanted = ({ i }: Item): boolean => i % 5 !== 0;
  const sorted = items.filter(wanted).sort((a, b) => b.count - a.count || a.name.localeCompare(b.name));
  const countOnce = (item: Item): number => {
    const { count } = item;
    item.count = 0;
    return count;
  };
  const picked = runAtOnce(pick(items, { wanted, order: [countOnce, ({ name }) => name], offset, limit }));
  expect(picked).toEqual({ items: sorted.slice(offset, offset + limit), total: 4_000 });
});

describe("JSON written in slices equals that of JSON.stringify", () => {
  const lines = Array.from({ length: 300 }, (_, i) => `line\n${i}`);
  test.each([
    [{}],
    [[]],
    [{ a: undefined, b: null, c: "x\ny", d: [], e: {}, f: 1.5, 'g"': false }],
    [{ lines, nested: [{ lines, one: { two: { three: [1, [2, {}]] } } }], none: undefined }],
    [[undefined, 1, { a: [undefined] }]],
    [{ long: "ü€🦊".repeat(100_000), longer: [lines, lines.map((line) => line.repeat(100))] }],
  ])("case %#", (value) => {
    for (const indent of [0, 2] as const) {
      const text = new TextDecoder().decode(runAtOnce(jsonInSlices(value, indent)));
      expect(text === JSON.stringify(value, null, indent)).toBe(true);
    }
  });
});

test("a response over the maximum size is rejected before it fills the memory", () => {
  const line = "x".repeat(1_048_576);
  const lines = Array.from({ length: 200 }, () => line);
  expect(() => runAtOnce(jsonInSlices(lines, 0))).toThrow("the response has more than");
});

test("a step of a response's text has one long subject, but many short ones", () => {
  const stepsFor = (length: number): number => {
    const rows = Array.from({ length: 64 }, () => ({ subject: "s".repeat(length) }));
    return [...jsonInSlices({ rows }, 0)].length;
  };
  expect(stepsFor(20)).toBeLessThan(8);
  expect(stepsFor(10_000)).toBeGreaterThanOrEqual(2 * 64 - 32);
});

test.each(["/leafz?subs=1", "/connz?subs=1", "/subsz?subs=1", "/gatewayz?accs=1&subs=1"])(
  "a slice of %s reads only a few long subjects",
  async (path) => {
    const [instance, world] = [new MonitoredInstance(OPTIONS), new World()];
    instance.core.start(instance.now);
    const [client, leaf, east] = [instance.client(), instance.spoke("edge"), instance.dialed("EAST")];
    instance.command(east, 2, "$G");
    for (let i = 0; i < 64; i++) {
      instance.feed(client, `SUB c${i}.${"x".repeat(4_000)} ${i}\r\n`);
      instance.feed(leaf, `LS+ l${i}.${"x".repeat(4_000)}\r\n`);
      instance.feed(east, `RS+ $G g${i}.${"x".repeat(4_000)}\r\n`);
    }
    instance.command(east, 3, "$G");
    const looks = new Looks(instance);
    world.pause = () => looks.sliced();
    const answer = await new MonitorServer(instance.source, world).answer(new Request(`http://a${path}`));
    looks.sliced();
    expect((await answer.text()).length).toBeGreaterThan(64 * 4_000);
    expect(looks.most).toBeLessThan(20);
  },
);
