// The fast path of a sidecar compared with a slow path that caches nothing: requests and their responses,
// inboxes that come and go, replies of JetStream and of imports, rules, permissions and mappings. Each peer
// must receive the same bytes, and each counter have the same value.

import { describe, expect, spyOn, test } from "bun:test";
import type { Permission } from "../../../src/access/permissions/permission.ts";
import { hash6 } from "../../../src/lib/digest.ts";
import { SeededRandom } from "../../../src/lib/random.ts";
import { complete, MAPPED, start, TestServer } from "../../support/test-server.ts";
import { maps, traffic } from "../../support/traffic.ts";

const ALL: Permission = { allow: null, deny: [] };
const DENY: Permission = { allow: null, deny: ["orders.secret", "orders.2", "_INBOX.b.2", "old.2", "new.3"] };
const ALLOW: Permission = {
  allow: ["orders.*", "jobs.*", "new.*", "$JS.M.>", "$JS.ACK.>"],
  deny: ["orders.2"],
};

/** Rules for messages from and to the region B, and the hub's permissions. The region C has no rules. */
type Lists = Partial<Record<"in" | "out" | "hubIn" | "hubOut", Permission>>;
const LISTS: Readonly<Record<string, Lists>> = {
  "no lists": {},
  "deny rules": { in: DENY, out: DENY },
  "allow rules": { in: ALLOW, out: ALLOW },
  "an allow rule for imports": { in: ALLOW },
  "an allow rule for exports": { out: ALLOW },
  "denied subjects of the hub": { hubIn: DENY, hubOut: DENY },
  "allowed subjects of the hub": { hubIn: ALLOW, hubOut: ALLOW },
};
const MAPPINGS = [
  maps("old.*", ["new.$1", 100]),
  maps("twice.*", ["old.$1", 100]),
  maps("split.*", ["new.$1", 50], ["orders.$1", 50]),
  maps("drawn.*", ["new.{{random(3)}}", 100]),
];

const WORDS = ["1", "2", "3", "secret"];
const EVENTS = ["orders", "orders", "jobs", "old", "new", "twice", "split", "drawn", "$JS.M"];
const INBOXES = ["_INBOX.a", "_INBOX.b", "_INBOX", "_R_.a", "orders"];
const CONSUMER = "$JS.ACK.S.C.*.*.*.*.*";
const ACK = "$JS.ACK.S.C.1.2.3.4.5";
const OF_SERVERS = [
  ACK,
  `${ACK}@orders.1`,
  `${ACK}@secret`,
  "$JS.FC.S.C.a",
  "$JS.API.INFO",
  "$JS.d.API.INFO",
];
const STEADY = ["orders.*", "new.*", "$JS.M.*"];
const PATTERNS = [
  ...["_INBOX.a.*", "_INBOX.b.*", "_INBOX.a.1", "_INBOX.1", "_INBOX.*.1", "_INBOX.>", "_R_.a.>"],
  ...["orders.1", "orders.*", "old.*", ">", CONSUMER, "jobs.* q", "new.* q", "_INBOX.a.* q"],
];

function sidecar(fastPath: boolean, lists: Lists = {}) {
  const rule = (permission = ALL) => [{ name: "rule", permission }];
  const ofB = { in: rule(lists.in), out: rule(lists.out), accounts: null, accountsName: "" };
  const server = new TestServer({
    fastPath,
    leaf: { remotes: [{}] },
    gateway: { rules: { others: null, remotes: new Map([["B", ofB]]) } },
    traffic: [traffic("$G", { mappings: MAPPINGS })],
  });
  const hub = server.hub("H", {}, { import: lists.hubIn, export: lists.hubOut });
  const [toB, toC] = ["B", "C"].map((name) => {
    const peer = server.outbound(name);
    peer.send(start(name, "$G"), ...STEADY.map((each) => `RS+ $G ${each}`), complete(name, "$G"));
    return peer;
  });
  hub.send(...STEADY.map((each) => `LS+ ${each}`));
  const [fromB, fromC] = [server.inbound("B"), server.inbound("C")];
  const peers = { hub, toB: toB!, toC: toC!, fromB, fromC, one: server.client(), other: server.client() };
  server.wait(2_500);
  return { server, ...peers, peers };
}

type Sidecar = ReturnType<typeof sidecar>;
type Name = keyof Sidecar["peers"];

/** Makes random steps. Responses go to the replies that peers have received. */
class Script {
  readonly #random: SeededRandom;
  readonly #replies: string[] = [];

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
  }

  below(n: number): number {
    return this.#random.uint32() % n;
  }

  #of<T>(list: readonly T[]): T {
    return list[this.below(list.length)]!;
  }

  heard(text: string): void {
    for (const [, reply] of text.matchAll(/^\w*MSG .* ((?:_|orders)\S+) (?:q )?1\r$/gm))
      this.#replies.push(reply!);
    this.#replies.splice(0, this.#replies.length - 40);
  }

  interest(): [Name, string[]] {
    const at = this.below(PATTERNS.length);
    const pattern = PATTERNS[at]!;
    const isAdded = this.below(2) === 0;
    const name = this.#of(["hub", "hub", "hub", "toB", "toB", "toC", "one"] as const);
    if (name === "one") return [name, [isAdded ? `SUB ${pattern} ${at}` : `UNSUB ${at}`]];
    const sign = isAdded ? "+" : "-";
    const rest = isAdded && pattern.endsWith(" q") ? `${pattern} 1` : pattern;
    return [name, [name === "hub" ? `LS${sign} ${rest}` : `RS${sign} $G ${rest}`]];
  }

  messages(): [Name, string[]] {
    const name = this.#of(["hub", "hub", "hub", "fromB", "fromB", "fromC", "one", "other"] as const);
    const isClient = name === "one" || name === "other";
    const verb = isClient ? "PUB" : name === "hub" ? "LMSG" : "RMSG $G";
    const group = !isClient && this.below(4) === 0;
    const lines = Array.from({ length: 1 + this.below(4) }, () => {
      const reply = this.#reply(name);
      const rest = group ? `${reply === "" ? "|" : `+ ${reply}`} q ` : reply === "" ? "" : `${reply} `;
      return `${verb} ${this.#subject()} ${rest}1\r\nx`;
    });
    // One kind of message after the other: the fast path backs off while it takes none.
    return [name, lines.flatMap((line) => Array<string>(1 + this.below(8)).fill(line))];
  }

  #subject(): string {
    const roll = this.below(8);
    if (roll < 2 && this.#replies.length > 0) return this.#of(this.#replies);
    if (roll === 2) return `${this.#of(["", "", `${MAPPED}cccccc.`])}${this.#of(INBOXES)}.${this.#of(WORDS)}`;
    return `${this.#of(EVENTS)}.${this.#of(WORDS)}`;
  }

  #reply(name: Name): string {
    const roll = this.below(8);
    if (roll > 3) return "";
    const reply = roll === 0 ? this.#of(OF_SERVERS) : `${this.#of(INBOXES)}.${this.#of(WORDS)}`;
    const isPrefixed = name.startsWith("from") && this.below(2) === 0;
    return isPrefixed ? `_GR_.${hash6(this.#of(["B", name.slice(-1)]))}.dddddd.${reply}` : reply;
  }
}

function counts({ server, peers, toB, toC, fromB, fromC }: Sidecar) {
  server.core.forwarder.flushCounters();
  const states = [toB, toC, fromB, fromC].map(({ session }) => {
    const { messages, bytes, wireBytes, ruleHits } = session.accounts.get(server.account("$G"))!;
    return { messages, bytes, wireBytes, denied: ruleHits.total };
  });
  const sessions = Object.values(peers).map(({ session }) => [...session.counters]);
  return { states, sessions, lost: server.core.forwarder.lostResponses };
}

describe.each(Object.keys(LISTS))(
  "a sidecar with %s sends the same with and without the fast path",
  (lists) => {
    test.each([1, 2, 3])(
      "with seed %i",
      (seed) => {
        const [fast, slow] = [sidecar(true, LISTS[lists]), sidecar(false, LISTS[lists])];
        const script = new Script(seed);
        for (let step = 0; step < 1_500; step++) {
          const roll = script.below(60);
          if (roll === 0) for (const { server } of [fast, slow]) server.wait(2_500);
          const [sender, lines] = roll < 6 ? script.interest() : script.messages();
          fast[sender].send(...lines);
          for (const line of lines) {
            slow.server.core.generations.moved();
            slow[sender].send(line);
          }
          for (const name of Object.keys(fast.peers) as Name[]) {
            const [heard, wanted] = [fast[name].receivedRaw(), slow[name].receivedRaw()];
            if (heard !== wanted)
              expect({ step, lines, [name]: heard }).toEqual({ step, lines, [name]: wanted });
            script.heard(heard);
          }
        }
        expect(counts(fast)).toEqual(counts(slow));
        expect(Object.values(fast.peers).filter(({ ended }) => ended !== null)).toEqual([]);
        expect(fast.server.core.fastPath!.messages).toBeGreaterThan(1_000);
      },
      0,
    );
  },
);

describe("under a deny rule, while inboxes come and go and prefixed requests are open", () => {
  const COUNT = 50;
  test.each([
    ["events", "orders.#"],
    ["jobs", "jobs.# | q"],
    ["requests", "orders.# _INBOX.steady.#"],
    ["responses", "_INBOX.steady.#"],
    ["requests of an imported service", "orders.# _R_.steady.#"],
    ["responses of an imported service", "_R_.steady.#"],
    ["messages for a mirror", `$JS.M.1 ${ACK}#@orders.#`],
    ["mapped messages", "old.1"],
  ])("%s take the fast path in both directions", (_, line) => {
    const { server, hub, toB, fromB } = sidecar(true, LISTS["deny rules"]);
    const wanted = ["_INBOX.steady.*", "_R_.steady.>", "old.*"];
    hub.send(...wanted.map((each) => `LS+ ${each}`), "LS+ jobs.in.* q 1");
    toB.send(...wanted.map((each) => `RS+ $G ${each}`), "RS+ $G jobs.* q 1");
    server.wait(2_500);
    let next = 10;
    const lines = (verb: string, text: string) =>
      Array.from({ length: COUNT }, () => `${verb} ${text.replaceAll("#", `${next++}`)} 1\r\nx`);
    const round = (inbox: string): number => {
      hub.send(`LS+ ${inbox}.*`, `LMSG orders.1 ${inbox}.1 1\r\nx`);
      toB.send(`RS+ $G ${inbox}b.*`);
      fromB.send(`RMSG $G orders.1 _GR_.${hash6("B")}.dddddd.${inbox}b.1 1\r\nx`);
      hub.send(`LMSG ${inbox}b.1 1\r\nx`);
      const before = server.core.fastPath!.messages;
      hub.send(...lines("LMSG", line));
      fromB.send(...lines("RMSG $G", line.replace("jobs", "jobs.in")));
      return server.core.fastPath!.messages - before;
    };
    for (const inbox of ["_INBOX.a", "_INBOX.b"]) round(inbox);
    const version = server.core.generations.ofAccount(server.account("$G"));
    // After slow messages, the next few are not tried.
    expect(round("_INBOX.c")).toBeGreaterThan(2 * COUNT - 8);
    expect(server.core.generations.ofAccount(server.account("$G"))).toBe(version);
  });
});

test("requests that each use a new inbox do not invalidate the cached receivers of other subjects", () => {
  const { server, hub, toB, fromB } = sidecar(true, LISTS["deny rules"]);
  const matchesOfEvents = (): number => {
    using match = spyOn(server.core.store, "match");
    const events = Array.from({ length: 20 }, (_, i) => `orders.e${i} 1\r\nx`);
    hub.send(...events.map((each) => `LMSG ${each}`));
    fromB.send(...events.map((each) => `RMSG $G ${each}`));
    return match.mock.calls.length;
  };
  expect(matchesOfEvents()).toBeGreaterThanOrEqual(40);
  matchesOfEvents();
  for (let i = 0; i < 100; i++) {
    toB.send(`RS+ $G _INBOX.far${i}`);
    fromB.send(`RMSG $G orders.1 _GR_.${hash6("B")}.dddddd._INBOX.far${i} 1\r\nx`);
    hub.send(`LMSG _INBOX.far${i} 1\r\nx`, `LS+ _INBOX.own${i}`, `LMSG orders.1 _INBOX.own${i} 1\r\nx`);
    fromB.send(`RMSG $G ${MAPPED}dddddd._INBOX.own${i} 1\r\nx`);
    hub.send(`LS- _INBOX.own${i}`);
    toB.send(`RS- $G _INBOX.far${i}`);
  }
  // After slow messages, the next few are not tried on the fast path.
  hub.send(...Array(8).fill("LMSG orders.1 1\r\nx"));
  fromB.send(...Array(8).fill("RMSG $G orders.1 1\r\nx"));
  expect(matchesOfEvents()).toBe(0);
});

test("a hub's message reaches a region's queue group that matches only the mapped subject", () => {
  const { hub, toB } = sidecar(false);
  toB.send("RS+ $G new.* q 1");
  hub.send("LMSG old.1 1\r\nx");
  expect(toB.received()).toEqual(["RMSG $G new.1 | q 1", "x"]);
});

test("a permission to respond is counted for each message, also if a mapping leads to the reply", () => {
  const responses = { max: 3, expiresMillis: -1 };
  const permissions = { publish: { allow: ["old.*"], deny: [] }, subscribe: null, responses };
  const users = [
    { user: "g", password: "g", account: "$G" },
    { user: "r", password: "r", account: "$G", permissions },
  ] as never;
  const mappings = [traffic("$G", { mappings: MAPPINGS })];
  const server = new TestServer({ fastPath: true, accounts: { users }, traffic: mappings });
  const [requester, responder] = [server.client(), server.client({ user: "r", pass: "r" })];
  responder.send("SUB svc 1");
  requester.send("SUB new.1 1", "PUB svc new.1 1\r\nx");
  responder.send(...Array<string>(20).fill("PUB old.1 1\r\nx"));
  expect(requester.received().filter((line) => line === "x")).toHaveLength(3);
});

test.each(["|  ", "+ r  ", "|   "])(
  "a list of queue groups that contains no name (%j) is not forwarded",
  (rest) => {
    const [fast, slow] = [true, false].map((fastPath) => {
      const { hub, toB, one } = sidecar(fastPath);
      one.send("SUB orders.* 1");
      hub.send(...Array<string>(4).fill("LMSG orders.1 1\r\nx"));
      hub.send("LMSG orders.1 1\r\nx", `LMSG orders.2 ${rest}1\r\nx`);
      return [one.receivedRaw(), toB.receivedRaw()];
    });
    expect(fast).toEqual(slow!);
  },
);

test("the number of plans stays bounded if a peer names different queue groups in each message", () => {
  const { server, hub, toB, toC } = sidecar(true);
  hub.send(...Array<string>(4).fill("LMSG orders.1 1\r\nx"));
  for (let i = 0; i < 50; i++) {
    hub.send(...Array.from({ length: 1_000 }, (_, k) => `LMSG orders.1 | q${i}.${k} 1\r\nx`));
    for (const peer of [toB, toC]) peer.receivedRaw();
  }
  expect(server.core.fastPath!.messages).toBeGreaterThan(49_000);
  expect(server.core.fastPath!.size).toBeLessThan(40_000);
}, 0);

describe("a reload takes effect for a cached subject", () => {
  const literal = (to: string) => maps("old.1", [to, 100]);
  test.each([
    ["changes its mapping", [literal("new.1")], [literal("orders.1")], "orders.1"],
    ["removes its mapping", [literal("new.1")], [], "old.1"],
  ])("if it %s", (_, before, after, subject) => {
    const server = new TestServer({ fastPath: true, traffic: [traffic("$G", { mappings: before })] });
    const [publisher, subscriber] = [server.client(), server.client()];
    subscriber.send("SUB > 1");
    const publish = () => publisher.send(...Array<string>(20).fill("PUB old.1 1\r\nx"));
    publish();
    expect(server.core.fastPath!.messages).toBeGreaterThan(0);
    subscriber.received();
    server.core.reconfigure({ ...server.core.options, traffic: [traffic("$G", { mappings: after })] });
    publish();
    expect(new Set(subscriber.received())).toEqual(new Set([`MSG ${subject} 1 1`, "x"]));
  });
});
