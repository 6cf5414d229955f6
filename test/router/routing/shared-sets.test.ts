// Subjects with the same receivers share a target set and a plan, if nothing else affects their delivery.

import { expect, test } from "bun:test";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { SeededRandom } from "../../../src/lib/random.ts";
import { matches } from "../../../src/protocol/subject/match.ts";
import { complete, MAPPED, start, TestServer } from "../../support/test-server.ts";

const PATTERNS = ["orders.>", "orders.*", "orders.eu.*", "*.eu.1", ">", "orders.eu.1"];
const DENIED = [[], [], ["orders.eu.*"], ["orders.eu.1"], ["*.eu.>"]];
const SUBJECTS = ["orders.1", "orders.2", "orders.eu.1", "orders.eu.2", "bills.eu.1", "bills.eu.2", "x", "y"];

const isMatch = (pattern: string, subject: string): boolean => {
  const [p, s] = [bytesOf(pattern), bytesOf(subject)];
  return matches(p, 0, p.length, s, 0, s.length);
};

for (let seed = 1; seed <= 20; seed++) {
  test(`each subject reaches the subscribers with permission, whatever was sent before: ${seed}`, () => {
    const random = new SeededRandom(seed);
    const draw = <T>(list: readonly T[]): T => list[random.uint32() % list.length]!;
    const users = Array.from({ length: 5 }, (_, i) => ({
      user: `u${i}`,
      pattern: draw(PATTERNS),
      deny: draw(DENIED),
    }));
    const server = new TestServer({
      accounts: {
        users: [
          { user: "g", password: "g", account: "$G" },
          ...users.map(({ user, deny }) => ({
            ...{ user, password: "p", account: "$G" },
            permissions: { publish: null, subscribe: { allow: null, deny }, responses: null },
          })),
        ] as never,
      },
    });
    const east = server.outbound("B");
    east.send(start("B", "$G"), "RS+ $G orders.eu.>", complete("B", "$G"));
    const clients = users.map(({ user, pattern }) => {
      const client = server.client({ user, pass: "p" });
      client.send(`SUB ${pattern} 1`);
      client.received();
      return client;
    });
    const publisher = server.client();
    for (let i = 0; i < 60; i++) {
      const subject = draw(SUBJECTS);
      publisher.send(`PUB ${subject} 1`, "x");
      const got = clients.map((client) => client.received().filter((line) => line.startsWith("MSG")).length);
      const wanted = users.map(({ pattern, deny }) => {
        // A subscription to a pattern that is denied as a whole was refused.
        const isRefused =
          deny.includes(pattern) ||
          (deny.includes("*.eu.>") && pattern === "orders.eu.*") ||
          (deny.includes("*.eu.>") && ["*.eu.1", "orders.eu.1"].includes(pattern)) ||
          (deny.includes("orders.eu.*") && pattern === "orders.eu.1");
        return !isRefused && isMatch(pattern, subject) && !deny.some((each) => isMatch(each, subject))
          ? 1
          : 0;
      });
      expect([i, subject, got]).toEqual([i, subject, wanted]);
      expect([i, subject, east.received().length > 0]).toEqual([i, subject, isMatch("orders.eu.>", subject)]);
    }
  });
}

test("a million subjects under one wildcard share one result", () => {
  const server = new TestServer();
  const client = server.client();
  client.send("SUB orders.> 1");
  const { forwarder } = server.core;
  const frame = Object.assign(Object.create(null), { account: server.account("$G") });
  const sets = new Set(
    Array.from({ length: 1_000 }, (_, i) => {
      const subject = bytesOf(`orders.${i}`);
      return forwarder.lookup(frame.account, 0, i, subject, 0, subject.length);
    }),
  );
  expect(sets.size).toBe(1);
});

test("subjects that a region subscribes to individually share one plan, while other subjects come and go", () => {
  const server = new TestServer({ fastPath: true });
  const subjects = Array.from({ length: 2_000 }, (_, i) => `orders.${i}`);
  const east = server.outbound("B");
  east.send(start("B", "$G"), ...subjects.map((subject) => `RS+ $G ${subject}`), complete("B", "$G"));
  east.received();
  const [publisher, other] = [server.client(), server.client()];
  for (const subject of subjects) {
    other.send(`SUB other.${subject} 1`, "UNSUB 1");
    publisher.send(...Array<string>(3).fill(`PUB ${subject} 1\r\nx`));
  }
  const lines = subjects.map((subject) => `RMSG $G ${subject} 1\r\nx\r\n`.repeat(3));
  expect(east.receivedRaw()).toBe(lines.join(""));
  expect(server.core.forwarder.fastPath?.size).toBe(1);
});

for (let seed = 1; seed <= 10; seed++) {
  test(`a change of one subject affects no other that shared its receivers: ${seed}`, () => {
    const random = new SeededRandom(seed);
    const draw = <T>(list: readonly T[]): T => list[random.uint32() % list.length]!;
    const subjects = Array.from({ length: 12 }, (_, i) => `orders.${i}`);
    const server = new TestServer({ fastPath: true, leaf: { remotes: [] }, route: {} });
    const region = (name: string) => {
      const peer = server.outbound(name);
      peer.send(start(name, "$G"), complete(name, "$G"));
      return { peer, add: "RS+ $G *", remove: "RS- $G *" };
    };
    const receivers = [
      region("B"),
      region("C"),
      { peer: server.spoke("s1"), add: "LS+ *", remove: "LS- *" },
      { peer: server.route("r1"), add: "RS+ $G *", remove: "RS- $G *" },
      { peer: server.client(), add: "SUB * *", remove: "UNSUB *" },
    ].map((receiver) => ({ ...receiver, wanted: new Set<string>() }));
    const publisher = server.client();
    for (let step = 0; step < 150; step++) {
      const { peer, add, remove, wanted } = draw(receivers);
      const changed = draw(subjects);
      const had = wanted.delete(changed);
      if (!had) wanted.add(changed);
      peer.send((had ? remove : add).replaceAll("*", changed));
      const sent = Array.from({ length: 30 }, () => draw(subjects));
      publisher.send(...sent.map((subject) => `PUB ${subject} 1\r\nx`));
      for (const [at, { peer, wanted }] of receivers.entries()) {
        const got = peer.received().flatMap((line) => /MSG .*?(orders\.\d+)/.exec(line)?.[1] ?? []);
        expect([step, at, got]).toEqual([step, at, sent.filter((subject) => wanted.has(subject))]);
      }
    }
    expect(server.core.forwarder.fastPath?.messages).toBeGreaterThan(3_000);
  });
}

test("a reserved subject behind a routing prefix shares its receivers with no other subject", () => {
  const server = new TestServer();
  const [leaf, region] = [server.spoke("s1"), server.inbound("B")];
  leaf.send("LS+ >");
  const reserved = "_GR_.aaaaaa.bbbbbb.$KV";
  for (const subject of [`${reserved}.1`, "_INBOX.1", `${reserved}.2`])
    region.send(`RMSG $G ${MAPPED}cccccc.${subject} 1`, "x");
  expect(leaf.received()).toEqual(["LMSG _INBOX.1 1", "x"]);
});

test("a further client with the same wildcard inbox gets its messages", () => {
  const server = new TestServer();
  const [first, second, publisher] = [server.client(), server.client(), server.client()];
  for (const [at, client] of [first, second].entries()) {
    client.send("SUB _INBOX.a.* 1");
    publisher.send(`PUB _INBOX.a.${at} 1`, "x");
  }
  expect(second.received()).toEqual(["MSG _INBOX.a.1 1 1", "x"]);
});
