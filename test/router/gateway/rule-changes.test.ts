// A reload changes the rules of open connections. Afterwards, both sides have the interest that a new
// connection would give them, and nothing that is denied leaves any more.

import { describe, expect, spyOn, test } from "bun:test";
import * as fc from "fast-check";
import { type GatewayRuleOptions, SubjectRules } from "../../../src/access/border/rules.ts";
import { DEFAULT_BUDGET, UNTRUSTED_BUDGET } from "../../../src/access/budgets/region-budget.ts";
import type { GatewayOptions } from "../../../src/connection/gateway/options.ts";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { collides } from "../../../src/protocol/subject/match.ts";
import { complete, readable, start, TestServer, url } from "../../support/test-server.ts";

interface Lists {
  readonly allow?: readonly string[] | null;
  readonly deny?: readonly string[];
  /** The accounts that cross. */
  readonly accounts?: readonly string[] | null;
}

/** The rules of all regions, in both directions. */
function rulesWith({ allow = null, deny = [], accounts = null }: Lists, name = "rule"): GatewayRuleOptions {
  const list = [{ name, permission: { allow, deny } }];
  const map = accounts && new Map(accounts.map((each) => [each, { in: [], out: [] }]));
  return { others: { in: list, out: list, accounts: map, accountsName: "accounts" }, remotes: new Map() };
}

const serverWith = (lists: Lists, more: Partial<GatewayOptions> = {}, fastPath = false): TestServer =>
  new TestServer({ gateway: { rules: rulesWith(lists), ...more }, fastPath });

function reconfigure(server: TestServer, more: Partial<GatewayOptions>): void {
  const { options } = server.core;
  server.core.reconfigure({ ...options, gateway: { ...options.gateway!, ...more } });
  server.settle();
}

const reload = (server: TestServer, lists: Lists, name?: string): void =>
  reconfigure(server, { rules: rulesWith(lists, name) });

/** A region with interest in these subjects of the account $G. */
function wanting(server: TestServer, ...subjects: string[]) {
  const peer = server.outbound("B");
  peer.send(start("B", "$G"), ...subjects.map((each) => `RS+ $G ${each}`), complete("B", "$G"));
  return peer;
}

/** Applies the interest lines of the account $G to a set of `subject` and `subject queue`. */
function follow(interest: Set<string>, lines: readonly string[]): Set<string> {
  for (const line of lines) {
    const [, sign, subject, queue = ""] = /^[RL]S([+-]) (?:\$G )?([a-z_*>]\S*)( [a-z]+)?/.exec(line) ?? [];
    if (sign === "+") interest.add(subject + queue);
    if (sign === "-") interest.delete(subject + queue);
  }
  return interest;
}

const matches = (pattern: string, subject: string): boolean =>
  collides(bytesOf(pattern), 0, pattern.length, bytesOf(subject), 0, subject.length);

/** Output that fills a slice. */
const FILLER = `+OK ${" ".repeat(70_000)}\r\n`;

const PATTERNS = ["a.a", "a.b", "b.a", "a.*", "*.a", "a.>", ">", "_INBOX.x.*"];
const SUBJECTS = ["a.a", "a.b", "b.a"];
const patterns = fc.subarray(PATTERNS, { maxLength: 3 });
const anyLists = fc.record({
  allow: fc.option(patterns, { freq: 2 }),
  deny: fc.subarray(PATTERNS, { maxLength: 1 }),
  accounts: fc.constantFrom(null, null, ["$G"], ["ACC"]),
});
/** A subscription begins or ends, the rules change, or the region stops or continues to read. */
const anySteps = fc.array(
  fc.oneof(
    { weight: 4, arbitrary: fc.constantFrom(...PATTERNS.flatMap((each) => [each, `${each} q`])) },
    { weight: 3, arbitrary: anyLists },
    { weight: 1, arbitrary: fc.boolean() },
  ),
  { maxLength: 30, size: "max" },
);

describe("after any changes of subscriptions and rules", () => {
  test("a region knows the same interest as it would after reconnecting, even if it reads slowly", async () => {
    const property = fc.property(anyLists, anySteps, (first, steps) => {
      const server = serverWith(first);
      const [client, region] = [server.client(), server.inbound("B")];
      const subscribed = new Map<string, number>();
      for (const [sid, step] of steps.entries()) {
        if (typeof step === "object") reload(server, step);
        else if (step === false) region.resumeReading();
        else if (step === true) {
          // More than a slice waits, so that reviews wait too.
          region.readableBytes = 0;
          region.session.egress.text(FILLER);
        } else if (subscribed.has(step)) {
          client.send(`UNSUB ${subscribed.get(step)}`);
          subscribed.delete(step);
        } else {
          client.send(`SUB ${step} ${sid}`);
          subscribed.set(step, sid);
        }
      }
      region.resumeReading();
      const has = follow(new Set(), region.received());
      expect(has).toEqual(follow(new Set(), server.inbound("C").received()));
      client.disconnect();
      server.wait(100);
      const left = [...follow(has, region.received())].filter((each) => !each.startsWith("_"));
      expect([left, region.ended]).toEqual([[], null]);
    });
    await fc.assert(property, { numRuns: 80 });
  });

  test("a leaf node knows the same interest as if the region had reconnected, and no budget leaks", async () => {
    const property = fc.property(anyLists, anySteps, (first, steps) => {
      const server = serverWith(first);
      const [spoke, region] = [server.spoke("edge"), wanting(server)];
      const sent = new Set<string>();
      const add = (line: string): string => (line.includes(" ") ? `${line} 1` : line);
      let lists: Lists = first;
      for (const step of steps) {
        if (typeof step === "object") {
          lists = step;
          reload(server, lists);
        } else if (typeof step !== "string") continue;
        else if (sent.delete(step)) region.send(`RS- $G ${step}`);
        else if (sent.add(step)) region.send(`RS+ $G ${add(step)}`);
      }
      const other = serverWith(lists);
      const otherSpoke = other.spoke("edge");
      wanting(other, ...[...sent].map(add));
      expect(follow(new Set(), spoke.received())).toEqual(follow(new Set(), otherSpoke.received()));
      region.send(...[...sent].map((each) => `RS- $G ${each}`));
      const { interestCount, memory } = region.session;
      expect([interestCount, memory.interest.usual.bytes, memory.withheld.bytes]).toEqual([0, 0, 0]);
      expect(region.ended).toBeNull();
    });
    await fc.assert(property, { numRuns: 80 });
  });
});

test("interest in a subject that stays allowed has no gap, in either direction", async () => {
  const passes = ({ allow, deny = [], accounts }: Lists, subject: string): boolean =>
    accounts?.includes("$G") !== false &&
    (allow ?? [">"]).some((each) => matches(each, subject)) &&
    !deny.some((each) => matches(each, subject));
  const property = fc.property(anyLists, anyLists, patterns, (before, after, wanted) => {
    const [here, there] = [serverWith(before), serverWith(before)];
    here.client().send(...wanted.map((each, sid) => `SUB ${each} ${sid}`));
    const readers = [here.inbound("B"), there.spoke("edge")];
    wanting(there, ...wanted);
    const views = readers.map((reader) => follow(new Set(), reader.received()));
    for (const server of [here, there]) reload(server, after);
    const staying = SUBJECTS.filter(
      (each) => passes(before, each) && passes(after, each) && wanted.some((one) => matches(one, each)),
    );
    for (const [at, reader] of readers.entries()) {
      for (const line of reader.received()) {
        const view = [...follow(views[at]!, [line])];
        expect(staying.filter((each) => !view.some((pattern) => matches(pattern, each)))).toEqual([]);
      }
    }
  });
  await fc.assert(property, { numRuns: 40 });
});

test("a subject within a wide pattern stays advertised if its own subscription ends during a reload", () => {
  const server = serverWith({ allow: ["public.>"] });
  const [client, region] = [server.client(), server.inbound("B")];
  client.send("SUB *.news 1", "SUB public.news 2");
  region.received();
  region.readableBytes = 0;
  region.session.egress.text(FILLER);
  reload(server, {});
  client.send("UNSUB 2");
  region.resumeReading();
  expect(region.received().filter((line) => line.includes("news"))).toEqual([
    "RS+ $G *.news",
    "RS- $G public.news",
  ]);
});

test("a region that does not read learns nothing of subscriptions that began under a new rule", () => {
  const server = serverWith({});
  const [client, region] = [server.client(), server.inbound("B")];
  client.send("SUB secret.old 1");
  region.received();
  region.readableBytes = 0;
  region.session.egress.text(FILLER);
  reload(server, { deny: ["secret.>"] });
  client.send("SUB secret.new 2", "SUB secret.short 3", "UNSUB 3");
  region.resumeReading();
  expect(region.received().filter((line) => line.startsWith("RS"))).toEqual(["RS- $G secret.old"]);
});

test("it learns nothing of those subscriptions after a second reload either", () => {
  const server = serverWith({ allow: ["old.>"] });
  const [client, region] = [server.client(), server.inbound("B")];
  region.received();
  region.readableBytes = 0;
  region.session.egress.text(FILLER);
  reload(server, { allow: ["new.a"] });
  client.send("SUB *.secret 1", "SUB old.secret 2");
  reload(server, { allow: ["new.b"] });
  region.resumeReading();
  expect(region.received().filter((line) => line.includes("secret"))).toEqual([]);
});

test("new rules send an optimistic region a snapshot, which cancels earlier RS- and A- lines", () => {
  for (const first of [{ deny: ["a"] }, { accounts: ["ACC"] }]) {
    const server = serverWith(first);
    server.client().send("SUB a 1", "SUB a q 2");
    const region = server.inbound("B", { gateway_iom: false });
    region.send("RMSG $G a 1", "x");
    region.received();
    reload(server, {});
    const lines = readable(region.received()).filter((line) => line.includes("$G"));
    expect(new Set(lines)).toEqual(new Set(["start $G", "RS+ $G a", "complete $G", "RS+ $G a q 1"]));
  }
});

test("an optimistic region gets at least one RS- before a snapshot, so that it keeps sending during it", () => {
  const server = serverWith({});
  server.client().send("SUB a 1");
  const region = server.inbound("B", { gateway_iom: false });
  region.received();
  reload(server, { deny: ["b"] });
  const lines = readable(region.received()).filter((line) => line.includes("$G"));
  expect(lines).toEqual(["RS- $G $LDS.OPTIMISTIC", "start $G", "RS+ $G a", "complete $G"]);
});

test("an account that a reload both adds and opens has the interest that the region sent before", () => {
  const server = serverWith({ accounts: ["ACC"] });
  const region = server.outbound("B");
  region.send(start("B", "NEW"), "RS+ NEW a", complete("B", "NEW"));
  const { options } = server.core;
  const users = [{ user: "n", password: "n", account: "NEW" }, ...options.accounts.users];
  const accounts = { ...options.accounts, names: [...options.accounts.names, "NEW"], users };
  const gateway = { ...options.gateway!, rules: rulesWith({ accounts: ["NEW"] }) };
  server.core.reconfigure({ ...options, accounts, gateway });
  server.client({ user: "n", pass: "n" }).send("PUB a 1", "x", "PUB b 1", "y");
  expect(region.received()).toEqual(["RMSG NEW a 1", "x"]);
});

test.each([false, true])("new rules update the cache and keep hit counts (fast path: %p)", (fastPath) => {
  const server = serverWith({ deny: ["a"] }, {}, fastPath);
  const [client, region, dialer] = [
    server.client({ echo: false }),
    wanting(server, ">"),
    server.inbound("B"),
  ];
  client.send("SUB * 1");
  const crossing = (): string[] => {
    for (let i = 0; i < 10; i++) {
      client.send("PUB a 0", "", "PUB b 0", "");
      dialer.send("RMSG $G a 0", "", "RMSG $G b 0", "");
    }
    return [...new Set([...region.received(), ...client.received()])].filter(Boolean);
  };
  expect(crossing()).toEqual(["RMSG $G b 0", "MSG b 1 0"]);
  reload(server, { deny: ["b"] }, "later");
  expect(crossing()).toEqual(["RMSG $G a 0", "MSG a 1 0"]);
  expect((server.core.fastPath?.messages ?? 0) > 0).toBe(fastPath);
  server.core.forwarder.flushCounters();
  for (const { accounts } of [region.session, dialer.session]) {
    const { ruleHits } = accounts.state(server.account("$G"));
    expect([Object.fromEntries(ruleHits.byRule()), ruleHits.total]).toEqual([{ rule: 10, later: 10 }, 20]);
  }
});

describe("when the rules change while messages wait for a stalled region", () => {
  /** Returns what arrives of `publish` if the rules change while it waits, and how many were denied. */
  function arriving(before: Lists, after: Lists, publish: (server: TestServer) => void, waitMillis = 0) {
    const server = serverWith(before);
    const region = wanting(server, ">", "jobs q 1", "_INBOX.x");
    region.readableBytes = 0;
    region.session.egress.inFlightBytesMax = 0;
    publish(server);
    server.wait(waitMillis);
    reload(server, after);
    region.resumeReading();
    expect([server.dropped, region.ended]).toEqual([0, null]);
    const lines = region.received().filter((line) => /^.MSG/.test(line));
    expect(region.session.sentMessages).toBe(lines.length);
    return [lines, region.session.state(server.account("$G")).ruleHits.total];
  }

  test.each([0, 500])(
    "denied messages are removed and counted, and the others keep their order (%d ms)",
    (ms) => {
      const lines = ["a 1", "secret 1", "jobs 1", "jobs r 1", "secret r 1", "a 2"];
      const publish = (server: TestServer) =>
        server.client().send(...lines.flatMap((line) => [`PUB ${line}`, "x".repeat(Number(line.at(-1)))]));
      expect(arriving({}, { deny: ["secret", "jobs"] }, publish, ms)).toEqual([
        ["RMSG $G a 1", "RMSG $G a 2"],
        4,
      ]);
      expect(arriving({}, { accounts: [] }, publish, ms)).toEqual([[], 6]);
    },
  );

  test("a message is removed if its reply subject or a header names a denied subject", () => {
    const header = "NATS/1.0\r\nNats-Trace-Dest: secret\r\n\r\n";
    const stored = (subject: string) => `$JS.ACK.S.C.1.1.1.1.0@${subject}`;
    const publish = (server: TestServer): void => {
      const lines = ["jobs", "a"].flatMap((to) => [`LMSG ${to} ${stored("secret")} 0`, ""]);
      const traced = [`HMSG a ${header.length} ${header.length}`, header];
      server.spoke("edge").send(...lines, ...traced, `LMSG a ${stored("a")} 0`, "");
    };
    expect(arriving({}, { allow: ["a", "jobs"] }, publish)).toEqual([[`RMSG $G a ${stored("a")} 0`], 3]);
  });

  test("a response is still sent under a new allow list, unless a rule denies its subject", () => {
    const respond = (server: TestServer): void => {
      const service = server.client();
      service.send("SUB a 1");
      server.inbound("B").send("RMSG $G a _INBOX.x 0", "");
      service.send(`PUB ${service.received()[0]!.split(" ")[3]} 0`, "");
    };
    expect(arriving({ allow: ["a"] }, { allow: ["b"] }, respond)).toEqual([["RMSG $G _INBOX.x 0"], 0]);
    expect(arriving({ allow: ["a"] }, { allow: ["a"], deny: ["_INBOX.>"] }, respond)).toEqual([[], 1]);
  });
});

test("new rules are applied to the queue groups of one subject in slices", () => {
  const server = serverWith({});
  const region = wanting(server, ...Array.from({ length: 5_000 }, (_, i) => `a q${i} 1`));
  reload(server, { deny: ["a"] });
  expect(region.session.interestCount).toBeGreaterThan(0);
  region.send("PING");
  expect(region.session.interestCount).toBe(0);
});

test("new rules are applied to stored interest in slices, before the region's next line is read", () => {
  const server = serverWith({});
  const region = wanting(server, ...Array.from({ length: 5_000 }, (_, i) => `a.${i}`));
  reload(server, { deny: ["a.>"] });
  expect(region.session.interestCount).toBeGreaterThan(0);
  reload(server, { allow: ["a.*"] });
  region.send("RS- $G a.4999");
  expect(region.session.interestCount).toBe(4_999);
});

test("a reload stops applying new rules to stored interest when its time is over", () => {
  const server = serverWith({});
  const region = wanting(server, ...Array.from({ length: 200 }, (_, i) => `a.${i}`));
  // Each check takes a millisecond, as it can for a very long subject.
  using _ = spyOn(SubjectRules.prototype, "allowsInterest").mockImplementation(() => {
    server.now++;
    return false;
  });
  reload(server, { deny: ["a.>"] });
  expect(region.session.interestCount).toBeGreaterThan(100);
  region.send("PING");
  expect(region.session.interestCount).toBe(0);
});

describe("a region reconnects", () => {
  test("if an account's rules change after its denied interest was discarded for lack of memory", () => {
    const budgets = { others: { ...DEFAULT_BUDGET, memoryBytes: 1024 ** 2 }, remotes: new Map() };
    const server = serverWith({ deny: ["a.>"] }, { budgets });
    const region = wanting(server, ...Array.from({ length: 1_000 }, (_, i) => `a.${i}`), "b");
    expect([region.session.interestCount, region.session.memory.reachedKeys.size]).toEqual([1, 0]);
    reload(server, { deny: ["a.>"], accounts: ["$G"] });
    expect(region.ended).toBeNull();
    reload(server, {});
    expect(region.ended).toBe("Configuration Changed");
  });

  test("if applying one reload discards denied interest that a second reload has already allowed", () => {
    const budgets = { others: { ...DEFAULT_BUDGET, memoryBytes: 4 * 1024 ** 2 }, remotes: new Map() };
    const server = serverWith({}, { budgets });
    const region = wanting(server, ...Array.from({ length: 3_000 }, (_, i) => `a.${i}`));
    reload(server, { deny: ["a.>"] });
    expect(region.session.memory.forgotten.size).toBe(0);
    reload(server, {});
    region.send("PING");
    expect([region.ended, region.session.interestCount]).toEqual(["Configuration Changed", 0]);
  });

  test("if it has shared the budget of unlisted regions, and gets an entry with an allow list", () => {
    const server = new TestServer();
    const region = server.inbound("B");
    reconfigure(server, {
      remotes: [{ name: "B", urls: [url("b")] }],
      rules: { others: null, remotes: new Map([["B", rulesWith({ allow: ["a"] }).others!]]) },
      budgets: { others: DEFAULT_BUDGET, remotes: new Map([["B", UNTRUSTED_BUDGET]]) },
    });
    expect(region.ended).toBe("Configuration Changed");
  });
});

test("a region's open connections become untrusted when a reload gives it an allow list", () => {
  const server = serverWith({});
  const [outbound, inbound] = [server.outbound("B").session, server.inbound("B").session];
  const budgets = { others: UNTRUSTED_BUDGET, remotes: new Map() };
  reconfigure(server, { rules: rulesWith({ allow: ["a"] }), budgets });
  expect([outbound.isUntrusted, inbound.source.isUntrustedRegion, inbound.closing]).toEqual([
    true,
    true,
    null,
  ]);
});
