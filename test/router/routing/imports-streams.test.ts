// Stream imports: which peers receive interest across accounts, and which receive messages, once and with the
// right subject. Source: client-and-auth.md §2, gateway.md §7.5, leaf-imports.txt.

import { describe, expect, spyOn, test } from "bun:test";
import { hash6 } from "../../../src/lib/digest.ts";
import { retainedBytes } from "../../support/heap.ts";
import { complete, readable, start, TestServer } from "../../support/test-server.ts";
import { traffic } from "../../support/traffic.ts";

const A = { user: "a", pass: "a" };
const B = { user: "b", pass: "b" };

/** ACC2 imports st.> of ACC as im.st.>, and price.*.* in another order. */
const STREAMS = traffic("ACC2", {
  streams: [
    { account: "ACC", subject: "st.>", to: "im.st.>" },
    { account: "ACC", subject: "price.*.*", to: "p.$2.$1" },
    { account: "ACC", subject: "one", to: "uno" },
    { account: "ACC", subject: "same.*", to: "same.*" },
  ],
});

const world = () => new TestServer({ traffic: [STREAMS] });

describe("a subscription to the local form of a stream import", () => {
  test.each([
    ["im.st.x", "st.x", "im.st.x"],
    ["im.>", "st.x.y", "im.st.x.y"],
    ["im.*.x", "st.x", "im.st.x"],
    ["*.st.x", "st.x", "im.st.x"],
    [">", "st.x", "im.st.x"],
    ["p.eu.*", "price.gold.eu", "p.eu.gold"],
    ["p.*.gold", "price.gold.eu", "p.eu.gold"],
    ["uno", "one", "uno"],
    ["*", "one", "uno"],
    ["same.a", "same.a", "same.a"],
    ["*.a", "same.a", "same.a"],
  ])("%s receives %s as %s, once", (wanted, said, heard) => {
    const server = world();
    const client = server.client(B);
    client.send(`SUB ${wanted} 1`);
    server.client(A).send(`PUB ${said} 2\r\nhi`);
    expect(client.receivedRaw()).toBe(`MSG ${heard} 1 2\r\nhi\r\n`);
  });

  test.each(["st.x", "im.other", "p.eu", "imx", "im.st", "price.gold.eu"])(
    "%s, which does not match the local form, receives nothing",
    (wanted) => {
      const server = world();
      const client = server.client(B);
      client.send(`SUB ${wanted} 1`);
      server.client(A).send("PUB st.x 1\r\na", "PUB price.gold.eu 1\r\na", "PUB im.other 1\r\na");
      expect(client.received()).toEqual([]);
      expect(server.core.traffic.shadows.count).toBe(0);
    },
  );

  test("leaves no interest in the exporting account after it ends", () => {
    const server = world();
    const client = server.client(B);
    client.send("SUB im.st.x 1", "SUB > 2", "UNSUB 1");
    expect(server.core.traffic.shadows.count).toBe(4);
    client.disconnect();
    expect(server.core.traffic.shadows.count).toBe(0);
    expect(server.core.store.rows(server.account("ACC"))).toBe(0);
  });

  test("counts imported messages towards its auto-unsubscribe maximum", () => {
    const server = world();
    const client = server.client(B);
    const publisher = server.client(A);
    client.send("SUB im.st.x 1", "UNSUB 1 2");
    for (let i = 0; i < 3; i++) publisher.send("PUB st.x 1\r\na");
    expect(client.received()).toEqual(["MSG im.st.x 1 1", "a", "MSG im.st.x 1 1", "a"]);
    expect(server.core.traffic.shadows.count).toBe(0);
  });

  test("is limited by the subscriber's permissions for the local form", () => {
    const subscribe = { allow: null, deny: ["im.st.secret"] };
    const users = [
      { user: "a", password: "a", account: "ACC" },
      {
        user: "b",
        password: "b",
        account: "ACC2",
        permissions: { publish: { allow: null, deny: [] }, subscribe },
      },
    ];
    const server = new TestServer({ traffic: [STREAMS], accounts: { users, noAuthUser: null } });
    const client = server.client(B);
    client.send("SUB im.st.* 1");
    server.client(A).send("PUB st.secret 1\r\na", "PUB st.open 1\r\nb");
    expect(client.received()).toEqual(["MSG im.st.open 1 1", "b"]);
  });

  test("counts as a responder for the publisher", () => {
    const server = world();
    server.client(B).send("SUB im.st.x 1");
    const publisher = server.client(A);
    publisher.send("SUB r 1", "PUB st.x r 1\r\na", "PUB st.y r 1\r\na");
    expect(publisher.received()[0]).toStartWith("HMSG r 1 ");
    expect(publisher.received()).toEqual([]);
  });
});

test("members of one queue group in both accounts share its messages", () => {
  const server = world();
  const here = server.client(A);
  const there = server.client(B);
  here.send("SUB st.x q 1");
  there.send("SUB im.st.x q 1");
  const publisher = server.client(A);
  for (let i = 0; i < 100; i++) publisher.send("PUB st.x 1\r\na");
  const [mine, theirs] = [here.received().length / 2, there.received().length / 2];
  expect(mine + theirs).toBe(100);
  expect(Math.min(mine, theirs)).toBeGreaterThan(20);
});

test("a message in the importing account does not reach the exporting account", () => {
  const server = world();
  const client = server.client(A);
  client.send("SUB > 1");
  server.client(B).send("PUB im.st.x 1\r\na", "PUB same.a 1\r\na");
  expect(client.received()).toEqual([]);
});

describe("over gateways", () => {
  test("interest is sent, and removed, in both accounts", () => {
    const server = world();
    const remote = server.inbound("B");
    remote.received();
    const client = server.client(B);
    client.send("SUB im.st.1 1");
    expect(remote.received().sort()).toEqual(["RS+ ACC st.1", "RS+ ACC2 im.st.1"]);
    client.send("UNSUB 1");
    expect(remote.received().sort()).toEqual(["RS- ACC st.1", "RS- ACC2 im.st.1"]);
  });

  test("a gateway that connects later receives the interest in both accounts too", () => {
    const server = world();
    server.client(B).send("SUB im.st.1 1");
    const heard = readable(server.inbound("B").received());
    expect(heard).toContain("RS+ ACC st.1");
    expect(heard).toContain("RS+ ACC2 im.st.1");
  });

  test("a message arrives once, in the exporting account, and is delivered under the local form", () => {
    const server = world();
    const client = server.client(B);
    client.send("SUB im.st.* 1");
    server.inbound("B").send("RMSG ACC st.1 2\r\nhi", "RMSG ACC st.1 _INBOX.a 2\r\nhi");
    expect(client.received()).toEqual(["MSG im.st.1 1 2", "hi", "MSG im.st.1 1 _INBOX.a 2", "hi"]);
  });

  test("a queue group in the importing account receives only messages that name it", () => {
    const server = world();
    const client = server.client(B);
    client.send("SUB im.st.1 q 1");
    server.inbound("B").send("RMSG ACC st.1 | q 2\r\nhi", "RMSG ACC st.1 2\r\nno");
    expect(client.received()).toEqual(["MSG im.st.1 1 2", "hi"]);
  });

  test("a remote's interest in the local form creates no interest in the exporting account", () => {
    const server = world();
    const remote = server.outbound("B");
    remote.send(start("B", "ACC2"), "RS+ ACC2 im.st.1", complete("B", "ACC2"));
    remote.send(start("B", "ACC"), complete("B", "ACC"));
    server.client(A).send("PUB st.1 2\r\nhi");
    expect(remote.received()).toEqual([]);
  });
});

describe("over leaf nodes", () => {
  const leafs = () => {
    const server = world();
    const spoke = (name: string, user: string) => server.spoke(name, { user, pass: user });
    return { server, spoke };
  };

  test("a leaf node in the importing account receives a message once, under the local form", () => {
    const { server, spoke } = leafs();
    const leaf = spoke("s1", "b");
    leaf.send("LS+ im.>");
    server.client(A).send("PUB st.y 1\r\nz");
    expect(leaf.received()).toEqual(["LMSG im.st.y 1", "z"]);
    leaf.send("LS- im.>");
    server.client(A).send("PUB st.y 1\r\nz");
    expect(leaf.received()).toEqual([]);
  });

  test("a leaf node in the exporting account receives the interest, and its messages are delivered", () => {
    const { server, spoke } = leafs();
    const leaf = spoke("s1", "a");
    const client = server.client(B);
    client.send("SUB im.st.y 1");
    expect(leaf.received()).toEqual(["LS+ st.y"]);
    leaf.send("LMSG st.y 1\r\nz");
    expect(client.received()).toEqual(["MSG im.st.y 1 1", "z"]);
  });

  test("a message passes between leaf nodes of one cluster if they are in different accounts", () => {
    const { spoke } = leafs();
    const importer = spoke("s1", "b");
    const exporter = spoke("s1x", "a");
    importer.send("LS+ im.st.y");
    expect(exporter.received()).toEqual(["LS+ st.y"]);
    exporter.send("LMSG st.y 1\r\nz");
    expect(importer.received()).toEqual(["LMSG im.st.y 1", "z"]);
  });

  test.each(["leaf node", "route"])("a queue group gets its own cluster's exports over a %s", (kind) => {
    const server = new TestServer({ traffic: [STREAMS], route: {}, leaf: {} });
    const importer = server.spoke("e1", { ...B, cluster: "edge" });
    const exporter = server.spoke("e2", { ...A, cluster: "edge" });
    importer.send("LS+ same.q workers 1");
    importer.received();
    if (kind === "route") server.route("R").send("LMSG edge ACC same.q | workers 0 2\r\nhi");
    else exporter.send("LMSG same.q | workers 2\r\nhi");
    expect(importer.received()).toEqual(["LMSG same.q | workers 2", "hi"]);
  });

  test("an isolated leaf node imports the messages of clients, but not of leaf nodes", () => {
    const { server, spoke } = leafs();
    const importer = server.spoke("s1", { ...B, isolate: true });
    importer.send("LS+ same.p", "LS+ same.q workers 1");
    spoke("s2", "a").send("LMSG same.p 1\r\na", "LMSG same.q | workers 1\r\nb");
    server.client(A).send("PUB same.p 1\r\nc");
    expect(importer.received()).toEqual(["LMSG same.p 1", "c"]);
  });

  test("a queue group behind a leaf node in the importing account receives its share, with its name", () => {
    const { server, spoke } = leafs();
    const leaf = spoke("s1", "b");
    leaf.send("LS+ im.st.y q 1");
    server.client(A).send("PUB st.y 1\r\nz");
    expect(leaf.received()).toEqual(["LMSG im.st.y | q 1", "z"]);
    server.client(A).send("PUB st.y r 1\r\nz");
    expect(leaf.received()).toEqual(["LMSG im.st.y + r q 1", "z"]);
  });

  test("a leaf node that disconnects removes its interest from the exporting account", () => {
    const { server, spoke } = leafs();
    const remote = server.inbound("B");
    remote.received();
    const leaf = spoke("s1", "b");
    leaf.send("LS+ im.st.y", "LS+ im.st.z q 3");
    expect(remote.received()).toContain("RS+ ACC st.y");
    leaf.disconnect();
    server.wait(100);
    expect(remote.received()).toContain("RS- ACC st.y");
    expect(server.core.traffic.shadows.count).toBe(0);
  });
});

// Source: rewrites.md §1.
describe.each(["", " crew"])(
  "an importer's response to a request with a routing prefix (group:%s)",
  (group) => {
    const reply = `_GR_.${hash6("B")}.dddddd._INBOX.1`;
    const request = group === "" ? `st.x ${reply} 1\r\n?` : `st.x + ${reply}${group} 1\r\n?`;

    test.each(["gateway", "leaf node"])(
      "from a %s goes to the prefix's region in its own account",
      (sender) => {
        const server = world();
        const region = server.outbound("B");
        region.send(start("B", "ACC2"), complete("B", "ACC2"));
        const leaf = server.spoke("s1", A);
        leaf.send("LS+ >");
        const client = server.client({ ...B, headers: true, no_responders: true });
        client.send(`SUB im.st.x${group} 1`, "SUB own 2");
        server.wait(2_000);
        // These messages let the fast path learn that the subject has no receivers.
        for (let i = 0; i < 3; i++) client.send("PUB _INBOX.1 1\r\n-");
        if (sender === "gateway") server.inbound("B").send(`RMSG ACC ${request}`);
        else leaf.send(`LMSG ${request}`);
        expect(client.received()).toEqual(["MSG im.st.x 1 _INBOX.1 1", "?"]);
        for (const peer of [region, leaf]) peer.received();

        client.send("PUB _INBOX.1 1\r\na", "PUB _INBOX.1 own 1\r\nb");
        expect(region.received()).toEqual([`RMSG ACC2 ${reply} 1`, "a", `RMSG ACC2 ${reply} own 1`, "b"]);
        expect([client.received(), leaf.received()]).toEqual([[], []]);
      },
    );
  },
);

test("an exporter cannot make a region echo an importer's messages by naming their subject as a reply", () => {
  const server = world();
  const region = server.outbound("B");
  region.send(start("B", "ACC2"), complete("B", "ACC2"));
  const [client, subscriber] = [server.client(B), server.client(B)];
  client.send("SUB im.st.x 1");
  subscriber.send("SUB orders 1");
  server.spoke("s1", A).send(`LMSG st.x _GR_.${hash6("B")}.dddddd.orders 1\r\n?`);
  region.received();
  client.send("PUB orders 1\r\na");
  expect([subscriber.received(), region.received()]).toEqual([["MSG orders 1 1", "a"], []]);
});

describe("an edge server's long subscription to an import", () => {
  test("keeps its bytes in the exporting account, although they are not UTF-8", () => {
    const server = world();
    const token = "\xff".repeat(44_000);
    const [exporter, edge] = [server.spoke("s1", A), server.spoke("s2", B)];
    edge.sendRaw(Buffer.from(`LS+ im.st.${token}\r\n`, "latin1"));
    for (const other of ["\xfe".repeat(44_000), token])
      exporter.sendRaw(Buffer.from(`LMSG st.${other} 1\r\na\r\n`, "latin1"));
    expect(edge.received().filter((line) => line.startsWith("LMSG "))).toHaveLength(1);
  });

  test("is not copied to the exporting account if the import makes it too long", () => {
    const streams = [{ account: "ACC", subject: "st.*.*.*", to: "im.$1.$1.$1" }];
    const server = new TestServer({ traffic: [traffic("ACC2", { streams })] });
    const edge = server.spoke("s2", B);
    edge.send(`LS+ im.${"x".repeat(60_000)}.*.*`, "LS+ im.x.*.*");
    expect([server.core.traffic.shadows.count, edge.ended]).toEqual([1, null]);
  });
});

const numbered = <T>(count: number, each: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => each(at));

/** ACC2 imports st<n>.> of ACC as im<n>.>, for each of these numbers. */
const importsOf = (numbers: readonly number[]) => [
  traffic("ACC2", { streams: numbers.map((n) => ({ account: "ACC", subject: `st${n}.>`, to: `im${n}.>` })) }),
];

describe("the copies of subscriptions in the exporting account", () => {
  test("use up the importer's share of the interest memory, and not the exporter's", () => {
    const server = new TestServer({ traffic: importsOf(numbered(100, (n) => n)) });
    const { store } = server.core;
    Object.assign(store, { bytesMax: store.reservedBytes + 4 * 1024 * 1024 });
    const [exporter, importer] = [server.client(A), server.client(B)];
    importer.send(...numbered(1_000, (sid) => `SUB *.x${sid} ${sid}`));
    expect(importer.received()).toContain("-ERR 'maximum subscriptions exceeded'");
    exporter.send("SUB own 1", "PUB own 1\r\na");
    expect(exporter.received()).toEqual(["MSG own 1 1", "a"]);
    expect(server.logged('account "ACC2"', "INTEREST_BYTES_MAX")).toHaveLength(1);
  });

  test.each([
    ["subject", `*.${"x".repeat(60_000)}`],
    ["queue group", `*.x ${"q".repeat(60_000)} 1`],
  ])("are limited for a long %s that overlaps many imports, and the log names the peer", (_, interest) => {
    const server = new TestServer({ traffic: importsOf(numbered(1_000, (n) => n)) });
    const edge = server.spoke("s2", B);
    edge.send(`LS+ ${interest}`, `LS- ${interest.replace(/ 1$/, "")}`, `LS+ ${interest}`);
    // Eight copies of 60,000 bytes fit in 512 KiB.
    expect([server.core.traffic.shadows.count, edge.ended]).toEqual([8, null]);
    expect(server.logged(edge.session.name, 'account "ACC2"', "IMPORT_COPIES_BYTES_MAX")).toHaveLength(1);
    expect(server.core.refusals.recent(server.now)).toMatchObject([{ account: "ACC2" }]);
    edge.send("LS+ >");
    expect(server.core.traffic.shadows.count).toBe(1_008);
  });
});

test.each([
  ["widened", "st.>"],
  ["narrowed", "st.*.x"],
])("an import that is %s loses no message that it covers before and after", (_, subject) => {
  const importing = (subject: string) => [
    traffic("ACC2", { streams: [{ account: "ACC", subject, to: subject }] }),
  ];
  const server = new TestServer({ traffic: importing("st.*.*") });
  const [publisher, client] = [server.client(A), server.client(B)];
  client.send(...numbered(1_000, (sid) => `SUB st.a.x ${sid}`));
  client.send(...numbered(20_000, (at) => `SUB _INBOX.${at} inbox${at}`));
  server.core.traffic.replace(importing(subject));
  publisher.send("PUB st.a.x 1\r\na");
  expect(client.received().length / 2).toBe(1_000);
});

describe("a change of imports in an account with many subscriptions", () => {
  const COUNT = 6_000;

  function subscribed() {
    const server = new TestServer({ traffic: importsOf([0, 1]) });
    const [publisher, client] = [server.client(A), server.client(B)];
    client.send(...numbered(COUNT, (sid) => `SUB *.x ${sid}`));
    const { cleanup, traffic: table } = server.core;
    const deliveries = (n: number): number => {
      publisher.send(`PUB st${n}.x 1\r\na`);
      return client.received().length / 2;
    };
    const finish = (): void => {
      while (cleanup.step());
    };
    return { server, client, table, deliveries, finish };
  }

  test("is applied in slices, while unchanged imports deliver once and removed ones not at all", () => {
    const { server, table, deliveries, finish } = subscribed();
    const region = server.inbound("B");
    expect([deliveries(0), deliveries(1)]).toEqual([COUNT, COUNT]);
    region.received();
    table.replace(importsOf([0, 2]));
    expect([deliveries(1), deliveries(0)]).toEqual([0, COUNT]);
    expect(server.core.cleanup.isIdle).toBe(false);
    finish();
    expect([0, 1, 2].map(deliveries)).toEqual([COUNT, 0, COUNT]);
    expect([table.shadows.count, region.received()]).toEqual([2 * COUNT, ["RS+ ACC st2.x", "RS- ACC st1.x"]]);
  });

  test("copes with further changes, and with subscriptions that begin and end meanwhile", () => {
    const { client, table, deliveries, finish } = subscribed();
    table.replace(importsOf([0, 2, 3]));
    table.replace(importsOf([1, 2, 4]));
    client.send(...numbered(COUNT / 2, (sid) => `UNSUB ${2 * sid}`), "SUB *.x late");
    finish();
    const left = COUNT / 2 + 1;
    expect([0, 1, 2, 3, 4].map(deliveries)).toEqual([0, left, left, 0, left]);
    expect(table.shadows.count).toBe(3 * left);
  });

  test("does not delay the change of another account", () => {
    const { server, table } = subscribed();
    const other = server.client();
    other.send("SUB news 1");
    const streams = [{ account: "ACC", subject: "news", to: "news" }];
    const publisher = server.client(A);
    table.replace([...importsOf([2]), traffic("$G", { streams })]);
    server.core.cleanup.step();
    publisher.send("PUB news 1\r\na");
    expect([other.received(), server.core.cleanup.isIdle]).toEqual([["MSG news 1 1", "a"], false]);
  });
});

describe("after a reload", () => {
  test("existing subscriptions receive new imports, and no longer receive removed ones", () => {
    const server = new TestServer();
    const client = server.client(B);
    client.send("SUB im.st.x 1");
    const publisher = server.client(A);
    server.core.traffic.replace([STREAMS]);
    publisher.send("PUB st.x 1\r\na");
    expect(client.received()).toEqual(["MSG im.st.x 1 1", "a"]);
    server.core.traffic.replace([]);
    publisher.send("PUB st.x 1\r\na");
    expect(client.received()).toEqual([]);
    expect(server.core.traffic.shadows.count).toBe(0);
  });
});

test("the server's own events reach the subscribers and groups of an importing account", () => {
  const streams = [{ account: "$SYS", subject: "$SYS.ACCOUNT.ACC.>", to: "events.>" }];
  const server = new TestServer({ traffic: [traffic("ACC", { streams })] });
  const client = server.client({ user: "a", pass: "a" });
  client.send("SUB events.> 1", "SUB events.> crew 2");
  server.core.system.publish("$SYS.ACCOUNT.ACC.CONNECT", "{}");
  server.settle();
  expect(client.received()).toEqual(["MSG events.CONNECT 2 2", "{}", "MSG events.CONNECT 1 2", "{}"]);
});

test("when a client with many queue subscriptions closes, each account's leaf node receives a single update", () => {
  const server = world();
  const leafs = [server.spoke("s1", A), server.spoke("s2", B)];
  const [first, second] = [server.client(B), server.client(B)];
  for (let sid = 0; sid < 1_000; sid++) first.send(`SUB im.st.y q ${sid}`);
  second.send("SUB im.st.y q 1", "SUB im.st.y q 2");
  const afterClose = (client: typeof first): string[][] => {
    for (const leaf of leafs) leaf.received();
    client.disconnect();
    server.wait(100);
    return leafs.map((leaf) => leaf.received());
  };
  expect(afterClose(first)).toEqual([["LS+ st.y q 2"], ["LS+ im.st.y q 2"]]);
  expect(afterClose(second)).toEqual([["LS- st.y q"], ["LS- im.st.y q"]]);
});

describe("the cached receivers of an imported subject", () => {
  /** Returns by how much the heap grows when each subject is published to this many subscriptions. */
  function grownBytes(subscriptions: number, subjects: readonly string[]): number {
    const server = world();
    const [publisher, subscriber] = [server.client(A), server.client(B)];
    subscriber.send(...Array.from({ length: subscriptions }, (_, sid) => `SUB im.st.> ${sid}`));
    // Messages for a full output are dropped, so they take no memory themselves.
    subscriber.session.egress.full = true;
    subscriber.readableBytes = 0;
    const bytes = retainedBytes(() => {
      for (const subject of subjects) publisher.send(`PUB ${subject} 0\r\n`);
    });
    expect(server.dropped).toBe(subscriptions * subjects.length);
    return bytes;
  }

  test("hold one copy of the subject, however many subscriptions there are", () => {
    expect(grownBytes(5_000, [`st.${"x".repeat(4_000)}`])).toBeLessThan(4_000_000);
  });

  test("count their subscriptions towards the limit of the cache", () => {
    const subjects = Array.from({ length: 400 }, (_, at) => `st.${at}`);
    // All 2,000,000 receivers would take over 64 MB. The limit leaves room for a quarter of them.
    expect(grownBytes(5_000, subjects)).toBeLessThan(40_000_000);
  }, 60_000);
});

test("a subscription to an imported subject visits none of the earlier ones", () => {
  const server = world();
  const client = server.client(B);
  const nextRow = spyOn(server.core.store, "nextRow");
  for (let sid = 0; sid < 200; sid++) client.send(`SUB im.st.x ${sid}`);
  expect(nextRow.mock.calls.length).toBeLessThan(200);
});
