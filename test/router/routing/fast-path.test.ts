// The fast path compared with the slow path. The same steps run with and without it, and every peer must
// receive the same bytes and every counter have the same value.

import { describe, expect, test } from "bun:test";
import type { Session } from "../../../src/connection/session/session.ts";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { SeededRandom } from "../../../src/lib/random.ts";
import type { Peer } from "../../support/peer.ts";
import { complete, start, TestServer, type TestServerOptions } from "../../support/test-server.ts";

const SUBJECTS = [
  "a",
  "foo",
  "foo.bar",
  "foo.baz.x",
  "orders.eu.1",
  "orders.eu.22",
  `long.${"x".repeat(90)}`,
];
/** Prefixes for subjects without interest. */
const PARENTS = ["foo", "orders.eu", "_INBOX.x", "$SYS.y", "_R_", "foo.", "other"];
const PATTERNS = [...SUBJECTS, "foo.*", "foo.>", "orders.>", "*", ">", "orders.*.1", "foo.7", "_INBOX.x.*"];

const REPLIES = [
  ...["_INBOX.x.1", "answers.here", "7", "_R_.a.b", "$JS.ACK.x", "_x", "$JS.d.API.x"],
  ...["$JS.ACK.s.c.1.1.1.1.1@secret", "_GR_.aaaaaa.bbbbbb.$JS.ACK.s.c.1.1.1.1.1@secret"],
];
/** Headers that name a subject, and what may precede them. */
const NAMING = ["Nats-Trace-Dest", "nats-trace-DEST", "Nats-Schedule-Target", "Nats-Scheduler"];
const BEFORE = ["NATS/1.0\r\nA: b\r\n", "NATS/1.0\r\nA: b\n", "\n", `NATS/1.0\r\nA: ${"b".repeat(17)}\r\n`];
const LISTED = { allow: ["a", "foo", "foo.>", "orders.>", "traces.>"], deny: [] };
const RULES = [{ name: "rule", permission: LISTED }];
/** The same server with lists for its regions, its routes and its hub. */
const RESTRICTED: TestServerOptions = {
  gateway: {
    rules: { others: { in: RULES, out: RULES, accounts: null, accountsName: "" }, remotes: new Map() },
  },
  leaf: { remotes: [{ denyImports: ["secret"], denyExports: ["secret"] }] },
  route: { export: LISTED },
};

/** A server and its peers. */
function worldOf(express: boolean, options: TestServerOptions = {}) {
  const server = new TestServer({ leaf: { remotes: [{}] }, route: {}, ...options, fastPath: express });
  const clients = [
    server.client(),
    server.client({ headers: false, no_responders: false }),
    server.client({ echo: false }),
    server.client({ user: "a", pass: "a" }),
    server.client({ user: "limited", pass: "l" }),
  ];
  const outbounds = [server.outbound("B"), server.outbound("C", { headers: false })];
  const inbounds = [server.inbound("B"), server.inbound("D")];
  const leafs = [server.spoke("s1"), server.spoke("s2", { headers: false }), server.hub("h1")];
  // The second one knows nothing of leaf nodes.
  const routes = [
    server.route("r1"),
    server.route("r2", { lnoc: undefined, lnocu: undefined, ln: undefined }),
  ];
  for (const [name, peer] of [
    ["B", outbounds[0]!],
    ["C", outbounds[1]!],
  ] as const) {
    peer.send(
      start(name, "$G"),
      "RS+ $G foo.>",
      complete(name, "$G"),
      start(name, "ACC"),
      complete(name, "ACC"),
    );
  }
  const peers: Peer<Session>[] = [...clients, ...outbounds, ...inbounds, ...leafs, ...routes];
  for (const peer of peers) peer.received();
  return { server, clients, outbounds, inbounds, leafs, routes, peers };
}

type World = ReturnType<typeof worldOf>;

const ACCOUNTS: TestServerOptions = {
  accounts: {
    users: [
      { user: "g", password: "g", account: "$G" },
      { user: "a", password: "a", account: "ACC" },
      {
        ...{ user: "limited", password: "l", account: "$G" },
        permissions: {
          publish: { allow: ["foo.>", "orders.*.*"], deny: ["foo.baz.>"] },
          subscribe: { allow: null, deny: ["orders.eu.22"] },
          responses: null,
        },
      },
    ] as never,
  },
};

/** Random choices, the same for both servers. */
class Dice {
  readonly #random: SeededRandom;
  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
  }
  below(n: number): number {
    return this.#random.uint32() % n;
  }
  of<T>(list: readonly T[]): T {
    return list[this.below(list.length)]!;
  }
}

/** Queue groups in the format of servers: before the sizes, with a marker before the reply subject. */
function named(reply: string, groups: string): string {
  if (groups === "") return reply;
  return `${reply === "" ? "|" : "+"} ${reply}${groups} `;
}

/** Consecutive messages of one peer, most of them simple. */
function batch(dice: Dice, kind: "client" | "gateway" | "leaf" | "route"): string {
  const count = 5 + dice.below(60);
  const subjects = Array.from({ length: 1 + dice.below(3) }, () => dice.of(SUBJECTS));
  const account = dice.below(4) === 0 ? "ACC" : "$G";
  const size = dice.of([0, 1, 15, 16, 17, 100, 600, 3_000]);
  const isNew = dice.below(4) === 0;
  const origin = kind === "route" ? dice.of(["", "s1 ", "E "]) : "";
  const groups = kind === "client" ? "" : dice.of(["", "", "q", "q r", "r", "other", "7"]);
  let text = "";
  for (let i = 0; i < count; i++) {
    const subject = isNew ? `${dice.of(PARENTS)}.${dice.below(500)}` : dice.of(subjects);
    const payload = "p".repeat(Math.max(0, size - dice.below(3)));
    const roll = dice.below(16);
    const reply = roll === 0 || roll > 13 ? `${dice.of(REPLIES)} ` : "";
    const traced = dice.below(2) === 0 ? `${dice.of(NAMING)}: ${dice.of(["traces.here", "secret"])}\r\n` : "";
    const header = roll === 1 || roll === 4 ? `${dice.of(BEFORE)}${traced}\r\n` : "";
    const all = `${header.length} ${header.length + payload.length}`;
    const sizes = header === "" && !(kind === "route" && origin !== "") ? `${payload.length}` : all;
    const isOfLeaf = kind === "route" && origin !== "";
    const lead = { client: "", gateway: `${account} `, leaf: "", route: `${origin}${account} ` }[kind];
    const verb = {
      client: header === "" ? "PUB" : "HPUB",
      gateway: header === "" ? "RMSG" : "HMSG",
      leaf: header === "" ? "LMSG" : "HMSG",
      route: isOfLeaf ? "LMSG" : header === "" ? "RMSG" : "HMSG",
    }[kind];
    const gap = roll === 2 ? "  " : " ";
    text += `${verb}${gap}${lead}${subject} ${named(reply, groups)}${sizes}\r\n${header}${payload}\r\n`;
    if (roll === 3) text += "PING\r\n";
  }
  return text;
}

/** One random step, as a function that can run on each server. */
function step(dice: Dice): (world: World) => void {
  const roll = dice.below(20);
  const which = dice.below(5);
  if (roll < 14) {
    const kind = dice.of(["client", "client", "gateway", "leaf", "route"] as const);
    const bytes = bytesOf(batch(dice, kind));
    const cut = dice.below(3) === 0 ? dice.below(bytes.length) : bytes.length;
    return ({ clients, inbounds, leafs, routes }) => {
      const peer: Peer<Session> = {
        client: clients[which]!,
        gateway: inbounds[which % 2]!,
        leaf: leafs[which % 3]!,
        route: routes[which % 2]!,
      }[kind];
      peer.sendRaw(bytes.subarray(0, cut));
      if (cut < bytes.length) peer.sendRaw(bytes.subarray(cut));
    };
  }
  const pattern = dice.of(PATTERNS);
  const sid = dice.below(8);
  const more = dice.below(3);
  const queue = dice.of(["", "", " q", " r", " 7"]);
  const weight = queue === "" || more === 0 ? "" : ` ${more}`;
  if (roll === 14) return ({ clients }) => clients[which]!.send(`SUB ${pattern}${queue} ${sid}`);
  if (roll === 15)
    return ({ clients }) => clients[which]!.send(`UNSUB ${sid}${more === 0 ? "" : ` ${more * 5}`}`);
  if (roll === 16)
    return ({ leafs }) => leafs[which % 3]!.send(`LS${more === 0 ? "-" : "+"} ${pattern}${queue}${weight}`);
  if (roll === 17)
    return ({ outbounds }) =>
      outbounds[which % 2]!.send(`RS${more === 0 ? "-" : "+"} $G ${pattern}${queue}${weight}`);
  if (roll === 18) return ({ server }) => server.wait(2_500);
  if (roll === 19 && sid < 5) {
    const verb = more === 0 ? "-" : "+";
    const origin = dice.of(["s1", "E", "_"]);
    // The slow path chooses a server with clients in a group first and a client then, which is as fair.
    const line = sid < 2 ? `RS${verb} $G ${pattern}` : `LS${verb} ${origin} $G ${pattern}${queue}${weight}`;
    return ({ routes }) => routes[sid % 2 === 1 && sid < 2 ? 1 : 0]!.send(line);
  }
  return ({ clients }) => {
    clients[which]!.readableBytes = more === 0 ? 0 : Number.POSITIVE_INFINITY;
    clients[which]!.resumeReading(clients[which]!.readableBytes);
  };
}

/** All counters. */
function counts({ server, peers, outbounds, inbounds, clients }: World) {
  Array.from(server.core.forwarder.flushDeliveries());
  const states = [...outbounds, ...inbounds].map(({ session }) =>
    [...session.accounts].map(([account, state]) => {
      const { messages, bytes, wireBytes } = state;
      const { suppressed = 0, unwanted = 0 } = state as { suppressed?: number; unwanted?: number };
      return { account, messages, bytes, wireBytes, suppressed, unwanted, denied: state.ruleHits.total };
    }),
  );
  return {
    sessions: peers.map(({ session }) => [...session.counters]),
    delivered: clients.map(({ session }) =>
      [...session.subscriptions.values()].map(({ name, delivered }) => [name, delivered]),
    ),
    states,
    lost: server.core.forwarder.lostResponses,
  };
}

describe("each peer receives the same bytes with and without the fast path", () => {
  for (let seed = 1; seed <= 40; seed++) {
    test(`with seed ${seed}`, () => {
      const options = seed % 2 === 0 ? { ...ACCOUNTS, ...RESTRICTED } : ACCOUNTS;
      const [fast, slow] = [worldOf(true, options), worldOf(false, options)];
      const dice = new Dice(seed);
      for (let i = 0; i < 120; i++) {
        const act = step(dice);
        act(fast);
        act(slow);
        for (const [at, peer] of fast.peers.entries()) {
          const [heard, wanted] = [peer.receivedRaw(), slow.peers[at]!.receivedRaw()];
          if (heard !== wanted) expect([i, at, heard]).toEqual([i, at, wanted]);
        }
      }
      expect(counts(fast)).toEqual(counts(slow));
      expect(fast.server.core.forwarder.fastPath?.messages).toBeGreaterThan(20);
    });
  }
});

test("large fan-out is sent while its chunk is read, and a slow consumer affects no other client", () => {
  const server = new TestServer({ fastPath: true, client: { pendingMax: 100_000 } });
  const readers = Array.from({ length: 60 }, () => server.client());
  for (const reader of readers) reader.send("SUB foo 1");
  const [stuck, ...others] = readers;
  stuck!.readableBytes = 0;
  const source = server.inbound("B");
  const texts = Array.from({ length: 4_000 }, (_, i) => `message ${i} ${"x".repeat(180)}`);
  source.send(...texts.map((text) => `RMSG $G foo ${text.length}\r\n${text}`));
  expect(server.earlyFlushes).toBeGreaterThan(5);
  expect(stuck!.ended).toBe("Slow Consumer (Pending Bytes)");
  const wanted = texts.map((text) => `MSG foo 1 ${text.length}\r\n${text}\r\n`).join("");
  for (const reader of others) expect(reader.receivedRaw() === wanted).toBe(true);
  expect(server.dropped).toBe(0);
});

test("the fan-out of large messages is also sent while their chunk is read", () => {
  const server = new TestServer({ fastPath: true, client: { pendingMax: 1_000_000 } });
  const readers = Array.from({ length: 10 }, () => server.client());
  for (const reader of readers) reader.send("SUB foo 1");
  const source = server.inbound("B");
  // One decompressed block can hold this many messages.
  const texts = Array.from({ length: 60 }, (_, i) => `message ${i} ${"x".repeat(40_000)}`);
  const [first, ...others] = texts.map((text) => `RMSG $G foo ${text.length}\r\n${text}`);
  // After one large message, the input is no longer copied for the fast path.
  source.send(first!);
  source.send(...others);
  const wanted = texts.map((text) => `MSG foo 1 ${text.length}\r\n${text}\r\n`).join("");
  for (const reader of readers) expect(reader.receivedRaw() === wanted).toBe(true);
});

test("requests to a queue group take the fast path, and each member gets its share", () => {
  const server = new TestServer({ fastPath: true });
  const members = Array.from({ length: 4 }, () => server.client());
  for (const member of members) member.send("SUB svc q 1");
  const source = server.inbound("B");
  for (let i = 0; i < 40; i++) {
    source.send(...Array.from({ length: 100 }, () => "RMSG $G svc + _INBOX.a.1 q 1\r\n?"));
  }
  expect(server.core.forwarder.fastPath?.messages).toBeGreaterThan(3_900);
  const shares = members.map((member) => {
    const lines = member.received();
    expect(new Set(lines)).toEqual(new Set(["MSG svc 1 _INBOX.a.1 1", "?"]));
    return lines.length / 2;
  });
  expect(shares.reduce((sum, share) => sum + share)).toBe(4_000);
  expect(Math.min(...shares)).toBeGreaterThan(850);
});

test("a new subject takes the fast path if earlier subjects had the same receivers", () => {
  const server = new TestServer({ fastPath: true });
  const [reader, source] = [server.client(), server.client()];
  reader.send("SUB orders.* 7");
  const subjects = Array.from({ length: 1_000 }, (_, i) => `orders.${i}`);
  source.send(...subjects.map((subject) => `PUB ${subject} 1\r\nx`));
  expect(server.core.forwarder.fastPath?.messages).toBeGreaterThan(800);
  expect(reader.received()).toEqual(subjects.flatMap((subject) => [`MSG ${subject} 7 1`, "x"]));
  // One of the subjects gets its own subscription.
  source.send("SUB orders.1000 8");
  source.send("PUB orders.1000 1\r\ny", "PUB orders.1001 1\r\nz");
  expect(source.received()).toEqual(["MSG orders.1000 8 1", "y"]);
  expect(reader.received()).toEqual(["MSG orders.1000 7 1", "y", "MSG orders.1001 7 1", "z"]);
});

describe("messages between servers take the fast path", () => {
  const COUNT = 100;
  type Scene = (server: TestServer) => {
    from: Peer<Session>;
    to: Peer<Session>;
    line: string;
    heard: string;
  };
  const login = { user: "a", pass: "a" };
  const urls = [{ host: "b", port: 6222, user: null, password: null }];
  const SCENES: readonly (readonly [what: string, options: TestServerOptions, scene: Scene])[] = [
    [
      "from a leaf node to another server of the cluster",
      { route: {} },
      (server) => {
        const to = server.route("B");
        to.send("RS+ ACC a");
        const line = "LMSG a _INBOX.1 2\r\nhi";
        return { from: server.spoke("E", login), to, line, heard: "LMSG E ACC a _INBOX.1 0 2\r\nhi" };
      },
    ],
    [
      "from a leaf node of another server",
      { route: {} },
      (server) => {
        const to = server.client(login);
        to.send("SUB a 1");
        const line = "LMSG E ACC a _INBOX.1 0 2\r\nhi";
        return { from: server.route("B"), to, line, heard: "MSG a 1 _INBOX.1 2\r\nhi" };
      },
    ],
    [
      "from a dedicated route",
      { route: { poolSize: 3, dedicated: new Set(["ACC"]), urls } },
      (server) => {
        const to = server.client(login);
        to.send("SUB a 1");
        const from = server.route("B", { route_pool_size: 3, route_account: "ACC" });
        return { from, to, line: "RMSG a 2\r\nhi", heard: "MSG a 1 2\r\nhi" };
      },
    ],
    [
      "from a region to a hub",
      { leaf: { remotes: [{}] } },
      (server) => {
        const to = server.hub("H");
        to.send("LS+ a");
        return { from: server.inbound("R"), to, line: "RMSG $G a 2\r\nhi", heard: "LMSG a 2\r\nhi" };
      },
    ],
    [
      "from a region to a route",
      { route: {} },
      (server) => {
        const to = server.route("B");
        to.send("RS+ ACC a");
        const from = server.inbound("R");
        return { from, to, line: "RMSG ACC a 2\r\nhi", heard: "RMSG ACC a 2\r\nhi" };
      },
    ],
  ];
  test.each(SCENES)("%s", (_, options, scene) => {
    const server = new TestServer({ ...options, fastPath: true });
    const { from, to, line, heard } = scene(server);
    to.received();
    from.send(...Array.from({ length: COUNT }, () => line));
    expect(to.receivedRaw()).toBe(`${heard}\r\n`.repeat(COUNT));
    expect(server.core.forwarder.fastPath?.messages).toBeGreaterThan(COUNT / 2);
  });
});
