// One account changes its interest faster than a region or a route reads. The connection stays open for the
// other accounts, and the peer ends up with the right interest.

import { expect, test } from "bun:test";
import type { GatewayRuleOptions } from "../../../src/access/border/rules.ts";
import { DEFAULT_BUDGET, UNTRUSTED_BUDGET } from "../../../src/access/budgets/region-budget.ts";
import { Kind } from "../../../src/connection/session/kind.ts";
import type { Session } from "../../../src/connection/session/session.ts";
import { below, SeededRandom } from "../../../src/lib/random.ts";
import { DeferredChanges } from "../../../src/router/inter-server/deferred-changes.ts";
import { retainedBytes } from "../../support/heap.ts";
import type { Peer } from "../../support/peer.ts";
import { infoOf, readable, routeInfoOf, TestServer } from "../../support/test-server.ts";

const KIB = 1024;
const LONG = "x".repeat(3_000);
/** So small that about 80 KiB of lines make an account's changes wait. */
const TINY = { pendingMax: KIB };
const OTHER_ACCOUNT = { user: "a", pass: "a" };

const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at));

/** Subscribes to `count` long subjects and unsubscribes from each at once. */
const churn = (count: number): string[] =>
  times(count, (at) => [`SUB a.${at}.${LONG} flood f`, "UNSUB f"]).flat();

function rulesWith(allow: string[] | null, deny: string[] = []): GatewayRuleOptions {
  const list = [{ name: "rule", permission: { allow, deny } }];
  return { others: { in: list, out: [], accounts: null, accountsName: "" }, remotes: new Map() };
}

/** The interest that a region or route has learned from its lines. */
class Learned {
  /** The weights, by origin, account, subject and queue group. */
  readonly interest = new Map<string, string>();
  /** The plain lines that arrived twice, and the withdrawals of interest that never arrived. */
  readonly repeated: string[] = [];
  readonly unknown: string[] = [];
  /** The plain lines that a region got in optimistic mode, in which they are not interest. */
  readonly optimistic: string[] = [];
  readonly #startedAccounts = new Set<string>();
  #partialLine = "";

  constructor(readonly peer: Peer<Session>) {}

  /** Reads at most this many bytes, and calls `check` after each line of interest. */
  read(bytes = Number.POSITIVE_INFINITY, check = () => {}): this {
    this.peer.resumeReading(bytes);
    const lines = (this.#partialLine + this.peer.receivedRaw()).split("\r\n");
    this.#partialLine = lines.pop()!;
    for (const line of readable(lines)) {
      const [verb, ...fields] = line.split(" ");
      if (verb === "start") this.#startedAccounts.add(fields[0]!);
      if (!/^[RL]S[+-]$/.test(verb!)) continue;
      if (
        this.peer.session.kind !== Kind.Route &&
        fields.length === 2 &&
        !this.#startedAccounts.has(fields[0]!)
      ) {
        this.optimistic.push(line);
        continue;
      }
      const isAdded = verb!.endsWith("+");
      const hasWeight = isAdded && fields.length > (verb === "LS+" ? 3 : 2);
      const weight = hasWeight ? fields.pop()! : "";
      const key = fields.join(" ");
      if (isAdded && !hasWeight && this.interest.has(key)) this.repeated.push(line);
      if (isAdded) this.interest.set(key, weight);
      else if (!this.interest.delete(key)) this.unknown.push(line);
      check();
    }
    return this;
  }
}

const PEERS = {
  region: (server: TestServer): Peer<Session> => server.inbound("B"),
  route: (server: TestServer): Peer<Session> => server.route("B"),
};
const KINDS = ["region", "route"] as const;

/** A server with a peer that has stopped reading, and a client of the account $G. */
function blocked(kind: keyof typeof PEERS, limits = TINY) {
  const server = new TestServer({ gateway: limits, route: limits });
  const learned = new Learned(PEERS[kind](server)).read().read(0);
  return { server, learned, peer: learned.peer, tenant: server.client() };
}

test.each(KINDS)("a flood of interest changes does not disturb other accounts on a slow %s", (kind) => {
  const { server, learned, peer, tenant } = blocked(kind, { pendingMax: 1024 * KIB });
  const other = server.client(OTHER_ACCOUNT);
  tenant.send(...churn(1_000), ...times(1_000, (at) => `SUB b.${at}.${LONG} ${at}`));
  other.send("SUB news 1");
  peer.send("RMSG ACC news 2", "hi");
  expect(other.received()).toEqual(["MSG news 1 2", "hi"]);
  expect(peer.session.closing).toBeNull();
  // The tenant has caused 9 MB of lines.
  expect(learned.read(512 * KIB).interest.has("ACC news")).toBe(true);
  const ofTenant = [...learned.read().interest.keys()].filter((key) => key.endsWith(LONG));
  expect(ofTenant).toEqual(times(1_000, (at) => `$G b.${at}.${LONG}`));
});

test("another account's request does not overtake the interest in its reply on a flooded route", () => {
  const { server, peer, tenant } = blocked("route");
  peer.send("RS+ ACC service");
  tenant.send(...churn(100));
  server.client(OTHER_ACCOUNT).send("SUB inbox 1", "PUB service inbox 0", "");
  peer.resumeReading();
  const lines = peer.received().filter((line) => line.includes("inbox"));
  expect(lines).toEqual(["RS+ ACC inbox", "RMSG ACC service inbox 0"]);
});

test.each(KINDS)("two accounts that both flood a %s take turns", (kind) => {
  const { server, learned, tenant } = blocked(kind);
  const other = server.client(OTHER_ACCOUNT);
  tenant.send(...times(1_000, (at) => `SUB b.${at}.${LONG} ${at}`));
  other.send(...churn(100), "SUB news 1");
  expect(learned.read(256 * KIB).interest.has("ACC news")).toBe(true);
});

test.each(KINDS)(
  "a slow %s sees no gap in interest while overlapping subscriptions replace each other",
  (kind) => {
    const { learned, tenant } = blocked(kind);
    tenant.send("SUB n.a 1");
    learned.read().read(0);
    tenant.send(...churn(100), "SUB n.* 2", "UNSUB 1", "SUB n.> 3", "UNSUB 2");
    const wanted = () => [...learned.interest.keys()].filter((key) => key.startsWith("$G n."));
    learned.read(Number.POSITIVE_INFINITY, () => expect(wanted()).not.toBeEmpty());
    expect(wanted()).toEqual(["$G n.>"]);
  },
);

test.each(KINDS)("changes that cancel each other take no memory while a %s reads nothing", (kind) => {
  const { server, peer, tenant } = blocked(kind);
  tenant.send(...churn(100));
  const { pendingBytes } = peer.session.egress;
  tenant.send(...times(5_000, (at) => [`SUB a q${at} 1`, "UNSUB 1"]).flat());
  expect(peer.session.egress.pendingBytes).toBe(pendingBytes);
  expect(server.core.queues.count).toBeLessThan(2);
});

test.each(KINDS)("a %s that reads nothing is closed, and its deferred changes are freed", (kind) => {
  const { server, peer, tenant } = blocked(kind);
  tenant.send(...churn(100), ...times(100, (at) => `SUB a q${at} ${at}`));
  server.wait(300_000);
  expect(peer.session.closing).not.toBeNull();
  tenant.disconnect();
  server.wait(1_000);
  expect(server.core.queues.count).toBeLessThan(2);
});

test("a region keeps no narrowed interest from a subscription that it never learned of", () => {
  const server = new TestServer({ gateway: { ...TINY, rules: rulesWith(["a.>"]) } });
  const learned = new Learned(server.inbound("B"));
  const tenant = server.client();
  tenant.send("SUB *.a wide", ...times(200, (at) => `SUB a.${at}.${LONG} ${at}`));
  expect(learned.read().read(0).interest.has("$G a.a")).toBe(true);
  // The wide pattern is withdrawn in the middle of a batch, while a subscription to its part comes and goes.
  tenant.send(
    ...churn(100),
    ...times(200, (at) => [`UNSUB ${at}`, ...(at === 100 ? ["UNSUB wide"] : [])]).flat(),
  );
  learned.read(100 * KIB).read(0);
  tenant.send("SUB a.a narrow");
  learned.read(300 * KIB).read(0);
  tenant.send("UNSUB narrow");
  expect(learned.read().interest.has("$G a.a")).toBe(false);
});

test("deferred changes count towards the budget of a region", () => {
  const budgets = { others: { ...UNTRUSTED_BUDGET, memoryBytes: 16 * 1024 * KIB }, remotes: new Map() };
  const server = new TestServer({ gateway: { ...TINY, budgets } });
  const { peer } = new Learned(server.inbound("B")).read().read(0);
  const tenant = server.client();
  tenant.send(...churn(3_000));
  server.wait(2_000);
  expect(peer.session.closing).toBeNull();
  tenant.send(...times(3_000, (at) => `SUB b.${at}.${LONG} ${at}`));
  server.wait(2_000);
  expect(peer.session.closing).toBe("Over Budget");
});

test.each([
  [50_000, 10],
  [5_000, 3_000],
])("%d deferred changes with subjects of %d bytes take no more memory than is counted", (count, length) => {
  const changes = new DeferredChanges({ hold() {}, release() {} });
  const grownBytes = retainedBytes(() => {
    for (let at = 0; at < count; at++) {
      const pattern = Buffer.from(String(at).padEnd(length, "x")).toString("latin1");
      changes.add({ pattern, queue: 0, origin: null }, false, 1);
    }
  });
  // The margin is for what the JIT allocates.
  expect(grownBytes).toBeLessThan(changes.heldBytes + 1024 * KIB);
});

test.each(KINDS)("a flooding account does not hold up the snapshots of others for a new %s", (kind) => {
  const server = new TestServer({ gateway: TINY, route: TINY });
  const tenant = server.client();
  tenant.send(...times(100, (at) => `SUB a.${at}.${LONG} q a${at}`));
  server.client(OTHER_ACCOUNT).send("SUB news 1");
  const peer: Peer<Session> = kind === "route" ? server.rawRoute() : server.rawInbound();
  peer.readableBytes = 0;
  if (kind === "route") peer.send('CONNECT {"name":"NB","cluster":"A"}', routeInfoOf("B"));
  else peer.send('CONNECT {"gateway":"B"}', infoOf("B", { gateway_iom: true }));
  tenant.send(...times(1_000, (at) => `SUB b.${at}.${LONG} ${at}`));
  const learned = new Learned(peer);
  expect(learned.read(1024 * KIB).interest.has("ACC news")).toBe(true);
  expect([...learned.read().interest.keys()].filter((key) => key.includes(LONG))).toHaveLength(1_100);
});

test("deferred changes do not hold up another account's messages on a slow route", () => {
  const { server, peer, tenant } = blocked("route", { pendingMax: 1024 * KIB });
  peer.send("RS+ ACC news");
  tenant.send(...times(1_000, (at) => `SUB b.${at}.${LONG} ${at}`));
  server.client(OTHER_ACCOUNT).send("PUB news 2", "hi");
  let received = "";
  // This is a third of the tenant's lines.
  for (let reads = 0; reads < 128; reads++) {
    server.wait(10);
    peer.resumeReading(8 * KIB);
    received += peer.receivedRaw();
  }
  expect(received.includes("RMSG ACC news 2")).toBe(true);
  peer.resumeReading();
  expect(peer.session.isSnapshotSent).toBe(true);
});

test("a slow region stays connected if the lines of many new subscriptions fit into its budget", () => {
  // Both limits are 1/32 of their defaults, so this stands for a million subscriptions.
  const budgets = { others: { ...DEFAULT_BUDGET, memoryBytes: 32 * 1024 * KIB }, remotes: new Map() };
  const server = new TestServer({ gateway: { pendingMax: 2 * 1024 * KIB, budgets } });
  const servers = times(5, (at) => {
    const peer = server.rawInbound();
    peer.send('CONNECT {"gateway":"B"}', infoOf("B", { gateway_iom: true, server_id: `NB${at}` }));
    return new Learned(peer).read().read(0);
  });
  server.client().send(...times(32_000, (at) => `SUB devices.${at}.commands.configuration ${at}`));
  server.wait(2_000);
  expect(servers.map(({ peer }) => peer.session.closing)).toEqual(times(5, () => null));
  const learned = [...servers[0]!.read().interest.keys()];
  expect(learned.filter((key) => key.startsWith("$G devices."))).toHaveLength(32_000);
});

const PATTERNS = ["a.a", "a.b", "b.a", "a.*", "*.a", "*.*", "a.>", ">"];
const SEEDS = Number(process.env["SEEDS"] ?? 16);

/** Applies random subscriptions, disconnects and reloads to a server with a slow peer and a fast peer, and
 *  returns what each has learned in the end. */
function compare(seed: number, kind: "region" | "optimistic region" | "route", connectsLate: boolean) {
  const random = new SeededRandom(seed);
  const pick = <T>(list: readonly T[]): T => list[below(random, list.length)]!;
  const someRules = () =>
    rulesWith(pick([null, times(2, () => pick(PATTERNS))]), pick([[], [], [pick(PATTERNS)]]));
  const budgets = { others: DEFAULT_BUDGET, remotes: new Map() };
  const server = new TestServer({ gateway: { ...TINY, budgets, rules: someRules() }, route: TINY });
  const connect = (name: string, readableBytes: number): Learned => {
    const peer: Peer<Session> = kind === "route" ? server.rawRoute() : server.rawInbound();
    peer.readableBytes = readableBytes;
    if (kind === "route") peer.send(`CONNECT {"name":"N${name}","cluster":"A"}`, routeInfoOf(name));
    else peer.send(`CONNECT {"gateway":"${name}"}`, infoOf(name, { gateway_iom: kind === "region" }));
    return new Learned(peer);
  };
  const logins = [{}, {}, OTHER_ACCOUNT];
  const clients = logins.map((login) => server.client(login));
  // These subscriptions make a snapshot or a review take several slices.
  const ballast = times(40, (at) => `SUB a.${at}${LONG} ${pick(["", "q "])}${at}`);
  const holder = server.client();
  holder.send(...ballast);
  const flooders = logins.map((login) => server.client(login));
  const fast = connect("B", Number.POSITIVE_INFINITY);
  const slow = connect("C", connectsLate ? 0 : Number.POSITIVE_INFINITY).read(0);
  let edge: Peer<Session> | null = null;
  const interest = () => `${pick(PATTERNS)}${pick(["", "", " q", ` r${below(random, 3)}`])}`;
  const subscribe = () => pick(clients).send(`SUB ${interest()} ${below(random, 6)}`);
  const unsubscribe = () => pick(clients).send(`UNSUB ${below(random, 6)}`);
  const steps = [
    ...times(6, () => subscribe),
    ...times(5, () => unsubscribe),
    () => pick(flooders).send(...churn(16)),
    () => slow.read(pick([3, 30, 100]) * KIB).read(0),
    () => {
      const at = below(random, ballast.length);
      holder.send(...times(5, (more) => `UNSUB ${at + more}`), ...ballast.slice(at, at + 5).reverse());
    },
    () => {
      const at = below(random, clients.length);
      clients[at]!.disconnect();
      clients[at] = server.client(logins[at]);
    },
    () => {
      if (kind !== "route") return reload();
      edge ??= server.spoke("edge");
      const [sign, line] = [pick(["+", "+", "-"]), interest()];
      edge.send(`LS${sign} ${line}${sign === "+" && line.includes(" ") ? ` ${1 + below(random, 3)}` : ""}`);
    },
    () => {
      if (kind === "route") return;
      const message = `RMSG $G ${pick(PATTERNS.slice(0, 3))} 0`;
      for (const { peer } of [fast, slow]) peer.send(message, "");
    },
  ];
  function reload(): void {
    if (below(random, 3) > 0) return;
    const { options } = server.core;
    server.core.reconfigure({ ...options, gateway: { ...options.gateway!, rules: someRules() } });
    server.settle();
  }
  for (let step = 0; step < 200; step++) pick(steps)();
  return { fast: fast.read(), slow: slow.read() };
}

const shortened = ({ interest }: Learned): string[] =>
  [...interest].map((entry) => entry.join(" ").replace(LONG, "…")).sort();

test.each(["region", "optimistic region", "route"] as const)(
  "a slow %s ends up with the same interest as a fast one",
  (kind) => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const connectsLate = seed % 2 === 0;
      const { fast, slow } = compare(seed, kind, connectsLate);
      expect([seed, slow.peer.session.closing, slow.peer.session.isSnapshotSent]).toEqual([seed, null, true]);
      expect([seed, shortened(slow)]).toEqual([seed, shortened(fast)]);
      expect([seed, slow.optimistic]).toEqual([seed, fast.optimistic]);
      if (kind !== "route") continue;
      expect([seed, slow.repeated]).toEqual([seed, []]);
      // During a snapshot, a route may get the withdrawal of interest that the snapshot has not reached.
      if (!connectsLate) expect([seed, slow.unknown]).toEqual([seed, []]);
    }
  },
  60_000,
);
