// The budget of a region: what its connections together may make this server store.

import { describe, expect, spyOn, test } from "bun:test";
import * as fc from "fast-check";
import type { RemoteRuleOptions } from "../../../src/access/border/rules.ts";
import {
  type BudgetOptions,
  DEFAULT_BUDGET,
  UNTRUSTED_BUDGET,
} from "../../../src/access/budgets/region-budget.ts";
import { readConfiguration } from "../../../src/config/read/read.ts";
import { Count } from "../../../src/lib/counters.ts";
import { hash6 } from "../../../src/lib/digest.ts";
import { INPUT_PAUSE_MILLIS, REPLY_MAPPING_MILLIS, SERVER_PAYLOAD_BYTES } from "../../../src/lib/limits.ts";
import { ownReport } from "../../../src/monitoring/status/problems/own-report.ts";
import { problemsOf } from "../../../src/monitoring/status/problems/problems.ts";
import { SubjectHeaders } from "../../../src/protocol/subject-headers.ts";
import { retainedBytes } from "../../support/heap.ts";
import { complete, start, TestServer, url } from "../../support/test-server.ts";

const MIB = 1024 * 1024;
const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at));

const allowing = (...allow: string[]): RemoteRuleOptions => {
  const rules = [{ name: "rule", permission: { allow, deny: [] } }];
  return {
    in: [],
    out: [],
    accounts: new Map([["ACC", { in: rules, out: rules }]]),
    accountsName: "accounts",
  };
};
const budgets = (budget: Partial<BudgetOptions>) => ({
  others: { ...DEFAULT_BUDGET, ...budget },
  remotes: new Map(),
});

/** A server with the regions eu and us, of which us has the rules. */
function serverOf(budget: Partial<BudgetOptions> = {}, us: RemoteRuleOptions | null = null): TestServer {
  const remotes = ["eu", "us"].map((name) => ({ name, urls: [url(name)] }));
  const rules = { others: null, remotes: new Map(us === null ? [] : [["us", us]]) };
  const server = new TestServer({ gateway: { remotes, rules, budgets: budgets(budget) } });
  server.core.start(server.now);
  return server;
}

function reload({ core }: TestServer, budget: Partial<BudgetOptions>): void {
  core.reconfigure({ ...core.options, gateway: { ...core.options.gateway!, budgets: budgets(budget) } });
}

/** An outbound connection on which the region has begun to send the interest of ACC. */
function wanting(server: TestServer, name: string) {
  server.inbound(name, { gateway_urls: ["h:1"] });
  const peer = server.outbound(name);
  peer.send(start(name, "ACC"), complete(name, "ACC"));
  return peer;
}

const overBudget = ({ core }: TestServer) => problemsOf(core).filter(({ kind }) => kind === "over budget");
const reasons = (server: TestServer) => overBudget(server).map(({ reason }) => reason);
const begin = (bytes: number, names = "ACC public.a") => `RMSG ${names} ${bytes}\r\nx`;
const rest = (bytes: number) => `${"x".repeat(bytes - 1)}\r\n`;

test("an entry of gateways replaces single keys of gateway.budget", () => {
  const us = { name: "us", url: "nats://us:7222", budget: { interest: "2MB" } };
  const text = JSON.stringify({ gateway: { name: "east", budget: { memory: "32MB" }, gateways: [us] } });
  const { configuration } = readConfiguration(text, { file: "a.yaml", environment: {} });
  expect(configuration.gateway!.budgets).toEqual({
    others: { ...DEFAULT_BUDGET, memoryBytes: 32 * MIB },
    remotes: new Map([["us", { memoryBytes: 32 * MIB, interestBytes: 2 * MIB, isUntrusted: false }]]),
  });
});

test("a region under an allow list has a smaller default", () => {
  const entry = (name: string, rules: object) => ({ name, url: `nats://${name}:7222`, ...rules });
  const gateways = [
    entry("us", { accounts: { $G: { import: { allow: ["public.>"] } } } }),
    entry("eu", { deny: ["private.>"] }),
    entry("ap", { allow: ["public.>"], budget: { interest: "1GB" } }),
  ];
  const text = JSON.stringify({ gateway: { name: "east", gateways } });
  const { remotes } = readConfiguration(text, { file: "a.yaml", environment: {} }).configuration!.gateway!
    .budgets;
  expect([...remotes.values()].map(({ interestBytes }) => interestBytes / MIB)).toEqual([512, 8_192, 1_024]);
  expect([...remotes.values()].map(({ memoryBytes }) => memoryBytes / MIB)).toEqual([128, 1_024, 128]);
});

test("regions that are not listed have the sum of their budgets, and more names of one region add none", () => {
  const server = serverOf({ memoryBytes: 16 * MIB });
  const roomAfter = (name: string) => server.inbound(name).session.memory.budget.connectionBytesMax / MIB;
  expect(["a/1", "a/2", "b", "c", "us"].map(roomAfter)).toEqual([8, 8, 16, 24, 8]);
});

describe("a large message", () => {
  const memoryBytes = 16 * MIB;

  /** Leaves room for this many messages of 1 MiB. */
  function fill(server: TestServer, free: number): void {
    for (const peer of times(2 - free, () => server.inbound("us"))) peer.sendRaw(begin(MIB));
  }

  test("waits for the room that other connections of its region use, but not for that of other regions", () => {
    const server = serverOf({ memoryBytes });
    fill(server, 2);
    const peers = ["us/1", "us/2", "us/2", "us/1", "eu"].map((name) => server.inbound(name));
    for (const peer of peers) peer.sendRaw(begin(MIB));
    const waiting = () => peers.map(({ session }) => session.awaitsRoom);
    expect(waiting()).toEqual([false, false, true, true, false]);
    peers[0]!.sendRaw(rest(MIB) + begin(MIB));
    expect(waiting()).toEqual([true, false, false, true, false]);
    peers[1]!.disconnect();
    expect(waiting()).toEqual([true, false, false, false, false]);
    expect(reasons(server)).toEqual([]);
  });

  test("is dropped when it has waited too long, and its connection stays open", () => {
    const server = serverOf({ memoryBytes });
    fill(server, 0);
    const second = server.inbound("us");
    second.answersPings = false;
    second.sendRaw(begin(MIB));
    server.wait(INPUT_PAUSE_MILLIS + 2_000);
    server.core.tick(server.now);
    second.sendRaw("x");
    second.sendRaw(`${rest(MIB - 1)}RMSG ACC a 1\r\nx\r\n`);
    const { counters, awaitsRoom } = second.session;
    expect([second.ended, awaitsRoom]).toEqual([null, false]);
    expect([counters[Count.Dropped], counters[Count.InMessages]]).toEqual([1, 1]);
    expect(reasons(server)).toEqual([
      'region "us" has reached gateway.budget.memory: 1 messages were refused',
    ]);
  });

  test("of the largest size has room within the defaults", () => {
    const peer = serverOf().inbound("us");
    peer.sendRaw(begin(SERVER_PAYLOAD_BYTES));
    expect(peer.session.memory.message.reservedBytes).toBeGreaterThan(SERVER_PAYLOAD_BYTES);
  });

  test("on each of 200 connections reserves 128 MiB in all within the defaults", () => {
    const server = serverOf();
    const peers = times(200, () => server.inbound("us"));
    for (const peer of peers) peer.sendRaw(begin(8 * MIB));
    const reserving = peers.filter(({ session }) => session.memory.message.reservedBytes > 0);
    expect(reserving.length).toBe(16);
  });

  test("of more than 2 MiB is skipped at once within the defaults under an allow list", () => {
    const server = serverOf(UNTRUSTED_BUDGET);
    const reserved = [2 * MIB, 3 * MIB].map((bytes) => {
      const peer = server.inbound("us");
      peer.sendRaw(begin(bytes));
      return Math.floor(peer.session.memory.message.reservedBytes / MIB);
    });
    expect(reserved).toEqual([2, 0]);
    expect(reasons(server)[0]).toContain("gateway.budget.memory: 1 messages were refused");
  });

  test.each([
    ["ACC secret.a", 1],
    ["ACC2 public.a", 1],
    ["INVENTED public.a", 0],
  ])("to %s, which cannot cross, is counted once and not stored", (names, hits) => {
    const peer = serverOf({}, allowing("public.>")).inbound("us");
    const { reader, counters, accounts } = peer.session;
    peer.sendRaw(begin(2 * MIB, names));
    peer.sendRaw("x".repeat(MIB));
    expect(reader.heldBytes).toBeLessThan(1_000);
    peer.sendRaw(`${rest(MIB)}PING\r\n`);
    expect(peer.received().at(-1)).toBe("PONG");
    expect([counters[Count.InMessages], counters[Count.InBytes]]).toEqual([1, 2 * MIB]);
    expect([...accounts.values()].reduce((sum, { ruleHits }) => sum + ruleHits.total, 0)).toBe(hits);
  });
});

test.each([false, true])(
  "headers over 72 KiB are denied unread under an allow list; fast path: %p",
  (fastPath) => {
    const rules = { others: null, remotes: new Map([["us", allowing("public.>")]]) };
    const remotes = ["eu", "us"].map((name) => ({ name, urls: [url(name)] }));
    const server = new TestServer({ gateway: { remotes, rules }, fastPath });
    const client = server.client({ user: "a", pass: "a" });
    client.send("SUB public.a 1");
    const messageOf = (bytes: number, lines = "") => {
      const block = `NATS/1.0\r\n${lines}a: ${"x".repeat(bytes - 17 - lines.length)}\r\n\r\n`;
      return `HMSG ACC public.a ${bytes} ${bytes}\r\n${block}\r\n`;
    };
    const [us, eu] = [server.inbound("us"), server.inbound("eu")];
    const delivered = () => client.session.counters[Count.OutMessages];
    for (let i = 0; i < 5; i++) us.sendRaw(messageOf(72 * 1024));
    using reads = spyOn(SubjectHeaders.prototype, "read");
    us.sendRaw(messageOf(72 * 1024 + 1) + messageOf(200_000, "Nats-Stream: S\r\nNats-Rollup: all\r\n"));
    expect(reads).not.toHaveBeenCalled();
    eu.sendRaw(messageOf(200_000));
    server.core.forwarder.flushCounters();
    expect([delivered(), us.session.accounts.state(server.account("ACC")).ruleHits.total]).toEqual([6, 2]);
  },
);

test("the connection that leaves most lines unread is closed when all together hold too much", () => {
  const server = serverOf({ memoryBytes: 2 * MIB });
  const peers = [server.inbound("us"), server.inbound("us"), server.inbound("eu")];
  for (const [at, pings] of [80_000, 100_000, 100_000].entries()) {
    peers[at]!.readableBytes = 0;
    peers[at]!.sendRaw("PING\r\n".repeat(pings));
  }
  server.core.tick(server.now);
  server.settle();
  expect(peers.map(({ ended }) => ended)).toEqual([null, "Over Budget", null]);
});

test("unread PONGs take no more memory than the bytes that the budget counts", () => {
  const server = serverOf();
  const peer = wanting(server, "us");
  const { egress } = peer.session;
  const pings = Buffer.from("PING\r\n".repeat(10_000));
  peer.readableBytes = 0;
  const grownBytes = retainedBytes(() => {
    for (let round = 0; round < 30; round++) {
      peer.sendRaw(pings);
      server.wait(100);
    }
  });
  expect(egress.queue!.lineBytes).toBeGreaterThan(1_500_000);
  // The margin is for what the JIT allocates.
  expect(grownBytes).toBeLessThan(1.25 * egress.pendingBytes + MIB);
  peer.received();
  peer.resumeReading();
  expect(peer.received().filter((line) => line === "PONG").length).toBe(300_000);
});

test("a burst of our subscriptions that waits for each server of a region closes none of them", () => {
  const server = serverOf();
  const peers = times(3, () => server.inbound("us"));
  for (const peer of peers) peer.readableBytes = 0;
  server
    .client({ user: "a", pass: "a" })
    .send(...times(10_000, (at) => `SUB ${"x".repeat(3_000)}.${at} ${at}`));
  server.core.tick(server.now);
  expect(peers[0]!.session.memory.heldBytes).toBeGreaterThan(28 * MIB);
  expect(peers.map(({ session }) => session.closing)).toEqual([null, null, null]);
});

test("our messages that wait for a region count under each of its names", () => {
  const server = serverOf({ memoryBytes: 4 * MIB });
  const peers = ["us/1", "us/2", "us/3", "us/4", "eu/1", "eu/2"].map((name) => wanting(server, name));
  for (const peer of peers) {
    peer.send("RS+ ACC a");
    peer.readableBytes = 0;
  }
  server.client({ user: "a", pass: "a" }).send("PUB a 600000", "x".repeat(600_000));
  server.core.tick(server.now);
  const closed = peers.filter(({ session }) => session.closing !== null);
  expect(closed.map(({ session }) => [session.region, session.closing])).toEqual([["us", "Over Budget"]]);
});

test("our messages for an untrusted region that does not read stay within its budget, and close nothing", () => {
  const server = serverOf({ memoryBytes: 4 * MIB, isUntrusted: true });
  const us = wanting(server, "us");
  us.send("RS+ ACC a");
  us.readableBytes = 0;
  const client = server.client({ user: "a", pass: "a" });
  for (let i = 0; i < 500; i++) client.send("PUB a 10000", "x".repeat(10_000));
  server.wait(100);
  expect(us.session.egress.pendingBytes).toBeWithin(MIB, 2 * MIB);
  expect(us.session.closing).toBeNull();
});

test("small messages that wait for an untrusted region count with their bookkeeping", () => {
  const server = serverOf({ memoryBytes: 4 * MIB, isUntrusted: true });
  const peers = ["us/1", "us/2", "us/3", "us/4"].map((name) => wanting(server, name));
  for (const peer of peers) {
    peer.send("RS+ ACC a");
    peer.readableBytes = 0;
  }
  // Each name gets 240 kB of messages, which take 840 kB in its queue. The region may hold 2 MiB.
  server.client({ user: "a", pass: "a" }).sendRaw("PUB a 0\r\n\r\n".repeat(15_000));
  for (const { session } of peers) session.egress.sort(session.egress.queue!);
  server.core.tick(server.now);
  expect(peers.filter(({ session }) => session.closing === null).length).toBe(2);
});

test("small messages that wait for our cluster count with their bookkeeping", () => {
  const server = new TestServer({ route: {}, gateway: { budgets: budgets({ memoryBytes: 4 * MIB }) } });
  const [route, us] = [server.route("other"), server.inbound("us")];
  route.send("RS+ ACC a");
  route.readableBytes = 0;
  // The budget has 512 KiB for these messages. They have 190 kB, and take 670 kB in the queue.
  us.sendRaw("RMSG ACC a 0\r\n\r\n".repeat(12_000));
  expect(us.session.awaitsRoom).toBe(false);
  route.session.egress.sort(route.session.egress.queue!);
  expect(us.session.awaitsRoom).toBe(true);
});

describe("interest", () => {
  const interestBytes = MIB;
  const subjects = (count: number) => times(count, (at) => `RS+ ACC public.${at}`);

  test("has one budget for all names of a region; the surplus is refused, and the connection stays", () => {
    const server = serverOf({ interestBytes });
    const peers = ["us/1", "us/2", "eu"].map((name) => wanting(server, name));
    for (const peer of peers) peer.send(...subjects(600));
    const [one, two, other] = peers.map(({ session }) => session.interestCount);
    expect([one, other, ...peers.map(({ ended }) => ended)]).toEqual([600, 600, null, null, null]);
    expect(two).toBeWithin(200, 300);
    expect(reasons(server)[0]).toContain(`gateway.budget.interest: ${600 - two!} subscriptions were refused`);
    peers[1]!.send("RS- ACC public.599", "RS+ ACC public.599");
    expect(peers[1]!.session.interestCount).toBe(two!);
    peers[0]!.send("RS- ACC public.599");
    peers[1]!.send("RS+ ACC public.599");
    expect(peers[1]!.session.interestCount).toBe(two! + 1);
  });

  test("that was refused is reported until a reload with a larger budget renews the connection", () => {
    const server = serverOf({ interestBytes });
    const [us, eu] = [wanting(server, "us"), wanting(server, "eu")];
    us.send(...subjects(1_000));
    server.wait(120_000);
    expect(reasons(server)).toEqual([expect.stringContaining("until the next reconnect")]);
    reload(server, { interestBytes, memoryBytes: 1_024 * MIB });
    expect(us.session.closing).toBeNull();
    reload(server, { interestBytes: 2 * MIB });
    server.settle();
    expect([us.ended, eu.ended, reasons(server)]).toEqual(["Configuration Changed", null, []]);
    const again = server.outbound("us");
    again.send(start("us", "ACC"), ...subjects(1_000));
    expect(again.session.interestCount).toBe(1_000);
  });

  test("in long subjects cannot use up the budget of short ones", () => {
    const server = serverOf();
    const us = wanting(server, "us");
    us.send(...times(3_000, (at) => `RS+ ACC ${at}${".a".repeat(1_000)}`));
    expect(us.session.interestCount).toBeWithin(100, 200);
    us.send("RS+ ACC usual");
    expect(server.core.store.node(server.account("ACC"), Buffer.from("usual"), 0, 5)).not.toBe(0);
  });

  test("in a million subjects fits four times into the default budget", () => {
    const us = wanting(serverOf(), "us");
    us.send("RS+ ACC client-99.state.9999 a-queue-group-with-a-rather-long-name 1");
    const { used, max } = us.session.memory.budget.usualInterest;
    expect(4 * 1_000_000 * used).toBeLessThan(max);
  });

  test("releases exactly what it was charged, whatever was refused meanwhile", async () => {
    const token = fc.constantFrom("a", "b", "*", "_INBOX", "a.a.a.a.a.a.a.a", "x".repeat(130));
    const subject = fc.tuple(fc.array(token, { minLength: 1, maxLength: 3 }), fc.constantFrom("", ".>"));
    const line = fc.tuple(fc.boolean(), subject, fc.constantFrom("", " q"));
    const room = fc.constantFrom(3_000, 12_000, 2 * MIB);
    const run = fc.property(
      fc.array(line),
      room,
      fc.boolean(),
      fc.boolean(),
      (lines, bytes, isOpen, restarts) => {
        const us = wanting(
          serverOf({ interestBytes: bytes }, isOpen ? null : allowing("a.>", "b.*", "*.b")),
          "us",
        );
        const text = (isAdded: boolean, [, [tokens, tail], queue]: (typeof lines)[number]) =>
          `RS${isAdded ? "+" : "-"} ACC ${tokens.join(".")}${tail}${queue}${isAdded && queue ? " 1" : ""}`;
        us.send(...lines.map((each) => text(each[0], each)));
        const { usualInterest, longInterest } = us.session.memory.budget;
        expect(usualInterest.used + longInterest.used).toBeLessThanOrEqual(bytes);
        if (restarts) us.send(start("us", "ACC"));
        us.send(...lines.filter(([, , queue]) => queue || !restarts).map((each) => text(false, each)));
        expect([us.ended, us.session.interestCount, usualInterest.used, longInterest.used]).toEqual([
          null,
          0,
          0,
          0,
        ]);
      },
    );
    await fc.assert(run, { numRuns: 150 });
  });

  test("in replies is charged while the cluster has it, and a request over the budget loses only its prefix", () => {
    const server = new TestServer({ leaf: { remotes: [{ account: "ACC" }] } });
    const hub = server.hub("hub");
    hub.send("LS+ service");
    const us = server.inbound("us");
    const ask = (at: number) =>
      `RMSG ACC service _GR_.${hash6("us")}.server.${at}${".a".repeat(1_000)} 0\r\n`;
    const got = (verb: string, lines: string[]) => lines.filter((line) => line.startsWith(verb)).length;
    hub.received();
    us.send(...times(500, ask));
    const lines = hub.received();
    expect(got("LMSG service", lines)).toBe(500);
    expect(got("LS+", lines)).toBeWithin(100, 200);
    expect(reasons(server)[0]).toStartWith(
      "the regions that are not listed have reached gateway.budget.interest",
    );
    for (let period = 0; period < 2; period++) {
      server.wait(REPLY_MAPPING_MILLIS);
      server.core.tick(server.now);
    }
    us.send(ask(500));
    expect(got("LS+", hub.received())).toBe(1);
  });
});

describe("an account that this server does not have", () => {
  const naming = (name: string) => [start("us", name), `RS+ ${name} a`, `RS+ ${name} a q 1`, `A- ${name}`];

  test("takes no room from others if the rules close it, and is forgotten without a report", () => {
    const server = serverOf({ memoryBytes: MIB }, allowing("public.>"));
    const us = wanting(server, "us");
    const { accounts, store } = server.core;
    const before = accounts.count;
    us.send(...times(100, (at) => naming(`X${at}`)).flat(), "RS+ ACC public.a");
    const { tables, withheld } = us.session.memory.budget;
    expect([tables.used, store.rows()]).toEqual([0, 1]);
    expect(withheld.used).toBeLessThanOrEqual(withheld.max);
    expect(accounts.count - before).toBeWithin(10, 30);
    expect(reasons(server)).toEqual([]);
  });

  test("is stored only in the part of the budget that this server's accounts do not need", () => {
    const server = serverOf({ memoryBytes: 4 * MIB });
    const us = wanting(server, "us");
    us.send(...times(1_000, (at) => `RS+ X${at} a`), start("us", "ACC2"), "RS+ ACC2 a");
    const kept = [...us.session.accounts.keys()].length - 2;
    expect(kept).toBeWithin(200, 300);
    expect([us.ended, server.core.store.rows(server.account("ACC2"))]).toEqual([null, 1]);
    expect(reasons(server)[0]).toContain(`memory: ${1_000 - kept} lines for unknown accounts were refused`);
    us.disconnect();
    expect(us.session.memory.budget.tables.used).toBe(0);
  });

  test("has the region's interest when a reload adds it later", () => {
    const server = serverOf();
    const us = wanting(server, "us");
    us.send(start("us", "LATE"), "RS+ LATE a", complete("us", "LATE"));
    const { options } = server.core;
    const users = [...options.accounts.users, { user: "late", password: "late", account: "LATE" }];
    const accounts = { ...options.accounts, names: [...options.accounts.names, "LATE"], users };
    server.core.reconfigure({ ...options, accounts });
    server.client({ user: "late", pass: "late" }).send("PUB a 1", "x");
    expect(us.received()).toEqual(["RMSG LATE a 1", "x"]);
  });

  test("gets A- only while the shared budget has room to remember it", () => {
    const server = serverOf({ memoryBytes: 4 * MIB });
    const peers = times(2, () => server.inbound("us"));
    const answers = peers.map((peer) => {
      peer.send(...times(1_500, (at) => `RMSG X${at} a 0\r\n`));
      return peer.received().filter((line) => line.startsWith("A- ")).length;
    });
    expect(answers[0]).toBe(1_500);
    expect(answers[1]).toBeWithin(300, 500);
    for (const peer of peers) peer.disconnect();
    expect(peers[0]!.session.memory.budget.tables.used).toBe(0);
  });
});

test("a report lists every limit that a region has reached, and a region with rules sees only its own", () => {
  const server = serverOf({}, allowing("public.>"));
  const { core, now } = server;
  for (const region of ["us", "eu", "*"]) {
    for (const key of ["one", "two"]) core.refusals.add({ region, account: "", what: "things", key }, now);
  }
  const report = (reader: string) => ownReport(core, overBudget(server), reader).problems;
  expect(report("eu")[0]!.reason).toBe(
    'region "us" has reached one: 1 things were refused; and two: 1 things were refused',
  );
  expect(report("us")).toMatchObject([{ kind: "over budget", about: "us", reason: "", code: "" }]);
});
