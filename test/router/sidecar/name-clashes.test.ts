// Equal names of consumers and object stores in several regions, line by line. Tests with nats-servers show
// that no job is lost.

import { describe, expect, test } from "bun:test";
import type { Session } from "../../../src/connection/session/session.ts";
import { ACCOUNT_CLASHES_MAX, CLASH_MILLIS } from "../../../src/lib/limits.ts";
import { Incidents } from "../../../src/monitoring/status/incidents/incidents.ts";
import { problemsOf } from "../../../src/monitoring/status/problems/problems.ts";
import { readHeartbeat } from "../../../src/router/sidecar/failover/heartbeat.ts";
import type { Peer } from "../../support/peer.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";
import { presenceOf, Scene } from "./failover/scene.ts";

const WORKER = "$JS.ACK.S.C.*.*.*.*.*";
const ACK = "$JS.ACK.S.C.1.2.3.4.5";
const SERVED = [
  [WORKER, ACK],
  ["$JS.FC.S.C.*", "$JS.FC.S.C.abcd"],
  ["$JS.ACK._.hash.S.C.*.*.*.*.>", "$JS.ACK._.hash.S.C.1.2.3.4.5"],
  ["$JS.ACK.same.hash.S.C.*.*.*.*.>", "$JS.ACK.same.hash.S.C.1.2.3.4.5"],
  ["$JS.FC._.hash.S.C.*", "$JS.FC._.hash.S.C.abcd"],
  ["$O.files.C.>", "$O.files.C.abcd"],
  ["$O.bücher.M.>", "$O.bücher.M.ZG9j"],
] as const;

/** Enough messages for the fast path to take the last ones. */
const REPEATS = 5;

/** Whether all messages arrive; throws if only some do. */
function arrives(from: Peer<Session>, line: string, at: Peer<Session>): boolean {
  at.received();
  for (let i = 0; i < REPEATS; i++) from.send(`${line} 1`, "x");
  const count = at.received().filter((each) => each === "x").length;
  expect([0, REPEATS]).toContain(count);
  return count > 0;
}

/** A sidecar of the region A, and the regions B and C. Those in `listed` are under an allow list. */
function regions(fastPath = true, listed: readonly string[] = []) {
  const list = [{ name: "rule", permission: { allow: ["$JS.>", "$O.>", "push"], deny: [] } }];
  const rule = { in: list, out: list, accounts: null, accountsName: "" };
  const rules = { others: null, remotes: new Map(listed.map((name) => [name, rule])) };
  const server = new TestServer({ fastPath, gateway: { rules }, leaf: { remotes: [{}] } });
  const hub = server.hub("east");
  const [b, c] = [server.outbound("B"), server.outbound("C")];
  b.send(start("B", "$G"), complete("B", "$G"));
  c.send(start("C", "$G"), complete("C", "$G"));
  const fromB = server.inbound("B");
  const fromC = server.inbound("C");
  return {
    server,
    hub,
    b,
    c,
    fromB,
    fromC,
    leaves: (rest: string) => arrives(hub, `LMSG ${rest}`, b),
    enters: (rest: string) => arrives(fromB, `RMSG $G ${rest}`, hub),
    /** Lets time pass while the peers answer. */
    pass(millis: number): void {
      for (let passed = 0; passed < millis; passed += 1_000) {
        server.wait(1_000);
        for (const peer of [hub, b, c, fromB, fromC]) if (peer.ended === null) peer.received();
      }
    },
  };
}

describe.each([false, true])("with the fast path: %p", (fastPath) => {
  test.each(SERVED)("%s crosses only if exactly one region subscribes to it", (pattern, subject) => {
    const { hub, b, c, leaves, enters, pass } = regions(fastPath);
    b.send(`RS+ $G ${pattern}`);
    hub.send("LS+ >", "LS+ $JS.ACK.>", "LS+ $JS.ACK.S.C.>", "LS+ $O.files.>", "LS+ $O.*.C.>");
    expect(leaves(subject)).toBe(true);
    hub.send(`LS+ ${pattern}`);
    expect([leaves(subject), enters(subject)]).toEqual([false, false]);
    hub.send(`LS- ${pattern}`);
    pass(1_000);
    expect(leaves(subject)).toBe(true);
    c.send(`RS+ $G ${pattern}`);
    expect(leaves(subject)).toBe(false);
    for (const region of [b, c]) region.send(`RS- $G ${pattern}`, "RS+ $G >");
    hub.send(`LS+ ${pattern}`);
    pass(1_000);
    expect([leaves(subject), enters(subject)]).toEqual([false, true]);
  });

  test("a message does not cross if its acknowledgement would reach the wrong consumer", () => {
    const { hub, b, leaves, enters } = regions(fastPath);
    hub.send(`LS+ ${WORKER}`, "LS+ push");
    b.send("RS+ $G push");
    const crosses = (reply: string) => [leaves(`push ${reply}`), enters(`push ${reply}`)];
    expect(crosses(`${ACK}@jobs.a`)).toEqual([true, true]);
    b.send(`RS+ $G ${WORKER}`);
    for (const reply of [`${ACK}@jobs.a`, `_GR_.abcdef.abcdef.${ACK}@jobs.a`, ACK])
      expect(crosses(reply)).toEqual([false, false]);
    expect(crosses("$JS.ACK.S.other.1.2.3.4.5@jobs.a")).toEqual([true, true]);
    expect(crosses("$JS.ACK.west.hash.S.C.1.2.3.4.5@jobs.a")).toEqual([true, true]);
  });

  /** For B and for C: whether it can acknowledge here, and whether it gets the consumer's messages. */
  function usable({ hub, b, c, fromB, fromC }: ReturnType<typeof regions>): boolean[] {
    return [
      ...[fromB, fromC].map((from) => arrives(from, `RMSG $G ${ACK}`, hub)),
      ...[b, c].map((to) => arrives(hub, `LMSG push ${ACK}@push`, to)),
    ];
  }

  test.each([[["B"]], [["B", "C"]]])(
    "a region under an allow list that claims a local consumer blocks only itself (lists for %j)",
    (listed) => {
      const all = regions(fastPath, listed);
      for (const region of [all.b, all.c]) region.send("RS+ $G push");
      all.b.send(`RS+ $G ${WORKER}`);
      all.hub.send(`LS+ ${WORKER}`);
      all.pass(4_000);
      expect(usable(all)).toEqual([false, true, false, true]);
      expect(problemsOf(all.server.core).map(({ reason }) => reason)).toEqual([
        'the consumer "S/C" exists in the regions "A" and "B", so its deliveries to or from "B" are dropped',
      ]);
      all.hub.send(`LS- ${WORKER}`);
      all.pass(10_000);
      expect(all.leaves(ACK)).toBe(false);
    },
  );

  test.each([[["B"]], [["B", "C"]]])("untrusted regions %j cannot steal a remote consumer", (listed) => {
    const { hub, b, c, fromC, leaves, enters, pass } = regions(fastPath, listed);
    hub.send("LS+ push");
    c.send(`RS+ $G ${WORKER}`);
    b.send(`RS+ $G ${WORKER}`);
    const expectOnlyC = (): void => {
      expect([leaves(ACK), arrives(hub, `LMSG ${ACK}`, c)]).toEqual([false, true]);
      const delivery = `push ${ACK}@push`;
      expect([enters(delivery), arrives(fromC, `RMSG $G ${delivery}`, hub)]).toEqual([false, true]);
    };
    expectOnlyC();
    pass(4_000);
    // An election of the consumer's leader.
    c.send(`RS- $G ${WORKER}`);
    pass(10_000);
    c.send(`RS+ $G ${WORKER}`);
    expectOnlyC();
  });

  test("a region that stays down blocks only itself after a minute", () => {
    const all = regions(fastPath);
    all.hub.send(`LS+ ${WORKER}`);
    all.b.send(`RS+ $G ${WORKER}`);
    all.pass(4_000);
    all.b.disconnect();
    const acknowledge = () => [all.fromB, all.fromC].map((from) => arrives(from, `RMSG $G ${ACK}`, all.hub));
    expect(acknowledge()).toEqual([false, false]);
    all.pass(CLASH_MILLIS + 10_000);
    expect(acknowledge()).toEqual([false, true]);
    expect(problemsOf(all.server.core).map(({ kind }) => kind)).not.toContain("equal JetStream names");
  });
});

function clashing() {
  const all = regions();
  all.hub.send(`LS+ ${WORKER}`);
  all.b.send(`RS+ $G ${WORKER}`);
  all.pass(4_000);
  return all;
}

test("a clash persists while the consumer has no leader, and ends a minute after the consumer is gone", () => {
  const { server, hub, leaves, pass } = clashing();
  hub.send(`LS- ${WORKER}`);
  pass(CLASH_MILLIS - 15_000);
  expect(leaves(ACK)).toBe(false);
  pass(20_000);
  expect([leaves(ACK), problemsOf(server.core)]).toEqual([true, []]);
});

test("a name clash is remembered for as long as the cluster is down", () => {
  const { server, hub, b, pass } = clashing();
  hub.disconnect();
  pass(2 * CLASH_MILLIS);
  expect(arrives(server.hub("east"), `LMSG ${ACK}`, b)).toBe(false);
});

test("a name clash is remembered for as long as the other region is down", () => {
  const { b, enters, pass } = clashing();
  b.disconnect();
  pass(2 * CLASH_MILLIS);
  expect(enters(ACK)).toBe(false);
});

test("a clash of buckets is reported at once, and a clash of consumers when a message has used it", () => {
  const { server, hub, b, leaves } = clashing();
  for (const pattern of ["$O.bücher.C.>", "$O.bücher.M.>"]) {
    hub.send(`LS+ ${pattern}`);
    b.send(`RS+ $G ${pattern}`);
  }
  const listed = () => problemsOf(server.core).map(({ account, reason }) => `${account}: ${reason}`);
  const where = 'exists in the regions "A" and "B", so no other region can use it';
  expect(listed()).toEqual([`$G: the object store "bücher" ${where}`]);
  leaves(ACK);
  expect(listed()).toEqual([`$G: the consumer "S/C" ${where}`, `$G: the object store "bücher" ${where}`]);
});

test("a clash is a problem and a loss only if it drops deliveries, in either direction", () => {
  const { server, hub, b, leaves, enters, pass } = clashing();
  const incidents = new Incidents(server.core);
  const state = () => {
    incidents.check();
    const entries = problemsOf(server.core).filter(({ about }) => about === "S/C");
    return [entries.map(({ kind, notice }) => [kind, notice ?? false]), incidents.log.all];
  };
  hub.send("LS+ push");
  b.send("RS+ $G push");
  // Each region's own acknowledgements are stopped, but they have reached their consumer.
  expect([leaves(ACK), enters(ACK), leaves(`unwanted ${ACK}@jobs`)]).toEqual([false, false, false]);
  expect(state()).toEqual([[["equal JetStream names", true]], []]);
  // Notices about other names must not take the problem's place in the list.
  for (let i = 0; i < 30; i++) {
    hub.send(`LS+ $JS.ACK.S.${i}.*.*.*.*.*`);
    b.send(`RS+ $G $JS.ACK.S.${i}.*.*.*.*.*`);
    leaves(`$JS.ACK.S.${i}.1.2.3.4.5`);
  }
  for (const crosses of [leaves, enters]) crosses(`push ${ACK}@jobs`);
  const loss = {
    about: "B",
    causes: ["name_clash"],
    accounts: ["$G"],
    lost: 2 * REPEATS,
    isUncounted: false,
  };
  expect(state()).toMatchObject([[["deliveries dropped", false]], [loss]]);
  leaves("push $JS.ACK.S.29.1.2.3.4.5@jobs");
  expect(problemsOf(server.core).filter(({ notice }) => !notice)).toHaveLength(2);
  pass(601_000);
  expect(state()[0]).toEqual([["equal JetStream names", true]]);
});

test("clashing names stay separate even if there are more clashes than can be remembered", () => {
  const { server, hub, b, enters } = regions();
  for (let i = 0; i <= ACCOUNT_CLASHES_MAX; i++) {
    hub.send(`LS+ $O.${i}.C.>`);
    b.send(`RS+ $G $O.${i}.C.>`);
  }
  expect(server.core.clashes.accounts.get("$G")?.size).toBe(ACCOUNT_CLASHES_MAX);
  expect([enters(`$O.${ACCOUNT_CLASHES_MAX}.C.a`), problemsOf(server.core).length]).toEqual([false, 20]);
});

describe("in a pair", () => {
  const ackLeaves = (scene: Scene, more = "") => arrives(scene.hub, `LMSG ${ACK}${more}`, scene.toRegion);

  test("the active server reports all its name clashes, spread over several heartbeats", () => {
    const scene = Scene.active();
    for (let i = 0; i < 200; i++) {
      scene.hub.send(`LS+ $O.${i}.C.>`);
      scene.toRegion.send(`RS+ $G $O.${i}.C.>`);
    }
    const parts = Array.from({ length: 10 }, () => scene.pass(1_000).heartbeat!.clashes ?? []);
    expect(new Set(parts.flat().map(([, pattern]) => pattern)).size).toBe(200);
    expect(Math.max(...parts.map(({ length }) => length))).toBeLessThan(100);
    expect(readHeartbeat({ ...scene.heartbeat, clashes: [["$G", 1]] })).toBe("clashes");
  });

  test("a standby that takes over knows the name clashes, even if the consumer has no leader", () => {
    const scene = Scene.standby();
    scene.toRegion.send(`RS+ $G ${WORKER}`);
    scene.says = { ...scene.says, clashes: [["$G", WORKER, CLASH_MILLIS, "trusted", "A", "B"]] };
    scene.pass(500).says = { role: "standby", term: 1 };
    scene.hub.send(`LS- ${presenceOf()}`);
    expect([scene.pass(3_000).role, ackLeaves(scene)]).toEqual(["active", false]);
  });

  test("a standby learns which region of a clash is under an allow list, and blocks only that region", () => {
    const scene = Scene.standby();
    const clashes = [
      ["$G", WORKER, CLASH_MILLIS, "trusted", "A"],
      ["$G", WORKER, CLASH_MILLIS, "listed", "X"],
    ] as const;
    scene.says = { ...scene.says, clashes };
    scene.pass(500);
    expect(scene.server.core.clashes.accounts.get("$G")?.get(WORKER)?.blocked).toEqual(["X"]);
  });

  test("a region's consumer is no clash if the cluster knows it only from the failed server", () => {
    const scene = Scene.standby([presenceOf(), WORKER]);
    scene.toRegion.send(`RS+ $G ${WORKER}`);
    scene.says = null;
    scene.pass(3_000).logins();
    expect([scene.pass(3_000).role, ackLeaves(scene)]).toEqual(["active", true]);
    expect(scene.fromRegion.received()).not.toContain(`RS+ $G ${WORKER}`);
  });
});
