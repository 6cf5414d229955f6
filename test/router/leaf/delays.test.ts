// The delay before a remote dials again, depending on the hub's error, and the conditions for a loop:
// leafnode.md §5.2, §6, §10.

import { describe, expect, test } from "bun:test";
import { Fence } from "../../../src/router/leaf/fence.ts";
import type { LeafRemoteOptions } from "../../../src/router/leaf/options.ts";
import { REFUSED_DIAL } from "../../support/dial-failure.ts";
import { interest } from "../../support/leaf-peer.ts";
import { connectOf, leafInfoOf, TestServer } from "../../support/test-server.ts";

const serverOf = (remote: Partial<LeafRemoteOptions> = {}): TestServer =>
  new TestServer({ leaf: { remotes: [remote] } });

/** Milliseconds from now to the next dial; the delay includes a random part of up to a tenth of a second. */
function untilDial(server: TestServer): number {
  const from = server.now;
  server.leafDials.length = 0;
  for (let i = 0; i < 4_000 && server.leafDials.length === 0; i++) server.wait(10);
  expect(server.leafDials).toHaveLength(1);
  return server.now - from;
}

function near(millis: number, wanted: number): void {
  expect([wanted, millis >= wanted && millis <= wanted + 110]).toEqual([wanted, true]);
}

const TEXTS: [string, string, number][] = [
  ["remote leafnode has same cluster name", "Cluster Names Identical", 31_000],
  ['Loop detected for leafnode account="X". Delaying attempt to reconnect for 30s', "Loop Detected", 1_000],
  ['connection rejected since minimum version required is "2.99.0"', "Minimum Version Required", 6_000],
  ["Authorization Violation", "Authentication Failure", 1_000],
];

describe.each(["before the second INFO", "while it is up"])("-ERR from a hub %s", (when) => {
  test.each(TEXTS)("%p closes the connection and delays the next dial", (text, reason, millis) => {
    const server = serverOf();
    const hub = when === "while it is up" ? server.hub("east") : server.rawHub();
    if (!hub.session.ready) hub.send(leafInfoOf("east"));
    hub.send(`-ERR '${text}'`);
    expect(hub.ended).toBe(reason as never);
    expect(server.logged("Leafnode Error", text)).toHaveLength(1);
    near(untilDial(server), millis);
    server.hub("east").disconnect();
    near(untilDial(server), 1_000);
  });

  test("is only logged if it has any other text", () => {
    const server = serverOf();
    const hub = when === "while it is up" ? server.hub("east") : server.rawHub();
    if (!hub.session.ready) hub.send(leafInfoOf("east"));
    hub.received();
    hub.send("-ERR 'Invalid Subscription'", "+OK", "PING");
    expect([hub.ended, hub.received()]).toEqual([null, ["PONG"]]);
    expect(server.logged("Leafnode Error", "Invalid Subscription")).toHaveLength(1);
    expect(hub.session.lastError).toBe("'Invalid Subscription'");
  });
});

test("after any other error the next dial waits for one reconnect interval", () => {
  const server = serverOf({ reconnectMillis: 3_000 });
  server.hub("east").send("GARBAGE");
  const millis = untilDial(server);
  expect([millis >= 3_000, millis <= 3_310]).toEqual([true, true]);
});

test("after a login to a hub of our own cluster, the next dial waits for 31 s", () => {
  const server = serverOf();
  const hub = server.rawHub();
  hub.send(leafInfoOf("east", { cluster: "A" }));
  expect(hub.received()[0]).toStartWith("CONNECT ");
  hub.send(leafInfoOf("east", { cluster: "A", connect_info: true, remote_account: "HUB" }));
  expect(hub.received()).toEqual(["-ERR 'remote leafnode has same cluster name'"]);
  near(untilDial(server), 31_000);
});

describe("a loop", () => {
  const LOOP = "-ERR 'Loop detected for leafnode account=\"$G\". Delaying attempt to reconnect for 30s'";
  const mark = (lines: string[]): string => lines.find((line) => line.startsWith("LS+ $LDS."))!;

  test("is detected by our own loop detection subject from a hub, and delays the second dial by 31 s", () => {
    const server = serverOf();
    for (const [loops, delay] of [
      [1, 1_000],
      [2, 31_000],
    ] as const) {
      const hub = server.rawHub();
      hub.send(leafInfoOf("east", { info_on_connect: false }));
      hub.send(mark(hub.received()));
      expect([hub.received(), hub.ended]).toEqual([[LOOP], "Loop Detected"]);
      expect(server.logged("Loop detected")).not.toEqual([]);
      expect(server.core.leafs!.remotes.all[0]!.loops).toBe(loops);
      near(untilDial(server), delay);
    }
  });

  test("does not delay the next dial after a long-lived connection, but does if it recurs soon", () => {
    const server = serverOf();
    for (const [lasted, delay] of [
      [31_000, 0],
      [5_000, 31_000],
    ] as const) {
      const hub = server.hub("east");
      server.wait(lasted);
      hub.send(LOOP);
      expect(hub.ended).toBe("Loop Detected");
      near(untilDial(server), delay);
    }
  });

  test("is detected by our own loop detection subject from a spoke, which is disconnected", () => {
    const server = new TestServer();
    const leaf = server.rawLeaf();
    leaf.send(connectOf("one"));
    leaf.send(mark(leaf.received()), "LS+ after");
    expect([leaf.received(), leaf.ended]).toEqual([[LOOP], "Loop Detected"]);
    expect(server.core.store.rows()).toBe(0);
  });

  test("is not detected by the loop detection subject of another account or server", () => {
    const server = new TestServer();
    const one = server.rawLeaf();
    one.send(connectOf("one"));
    const other = server.rawLeaf();
    other.send(connectOf("two", { user: "a", pass: "a" }));
    const [ours, theirs] = [mark(one.received()), mark(other.received())];
    expect(ours).not.toBe(theirs);
    one.send(theirs, `${ours}x`, ours.slice(0, -1), ours.toLowerCase().replace("ls+", "LS+"), "LS+ $LDS.*");
    expect([one.ended, other.ended, one.session.rows.count]).toEqual([null, null, 5]);
  });

  test("is detected by one subject per account, which stays the same until a restart", () => {
    const server = serverOf();
    const first = server.rawLeaf();
    first.send(connectOf("one"));
    const ours = mark(first.received());
    first.disconnect();
    const second = server.rawLeaf();
    second.send(connectOf("two"));
    const hub = server.rawHub();
    hub.send(leafInfoOf("east", { info_on_connect: false }));
    expect([mark(second.received()), mark(hub.received())]).toEqual([ours, ours]);
  });

  test("is detected if the hub's cluster is already connected as a spoke in the same account", () => {
    const server = serverOf();
    const spoke = server.spoke("e1", { cluster: "east" });
    const hub = server.rawHub();
    hub.send(leafInfoOf("east"), leafInfoOf("east", { connect_info: true }));
    expect(hub.received().slice(-1)).toEqual([LOOP]);
    expect([hub.ended, spoke.ended]).toEqual(["Loop Detected", null]);
    expect(server.core.leafs!.remotes.all[0]!.loops).toBe(1);
    near(untilDial(server), 1_000);
    spoke.disconnect();
    expect(server.hub("east").ended).toBeNull();
  });

  test("is not detected if the hub has another cluster, none, or spokes only in another account", () => {
    const server = serverOf();
    server.spoke("e1", { cluster: "west" });
    server.spoke("e2", { cluster: "" });
    server.spoke("e3", { cluster: "east", user: "a", pass: "a" });
    server.spoke("e4", { cluster: "east", is_hub: true });
    expect(server.hub("east").ended).toBeNull();
    const other = serverOf();
    other.spoke("e2", { cluster: "" });
    expect(other.hub("x", { cluster: "" }).ended).toBeNull();
  });
});

test("all interest is sent again after each reconnect", () => {
  const server = serverOf();
  const client = server.client();
  client.send("SUB a 1", "SUB b q 2");
  for (let i = 0; i < 3; i++) {
    const hub = server.rawHub();
    hub.send(leafInfoOf("east", { info_on_connect: false }));
    expect(interest(hub.received())).toEqual(["LS+ a", "LS+ b q 1"]);
    hub.send("LS+ c");
    client.send("PUB c 1\r\nx");
    expect(hub.received()).toEqual(["LMSG c 1", "x"]);
    hub.disconnect();
    server.wait(1_200);
  }
  expect(server.core.leafs!.remotes.all[0]!.reconnects).toBe(2);
});

test("interest that a hub sends before its second INFO is assigned to its cluster", () => {
  const server = new TestServer({ leaf: { remotes: [{}, { account: "$G" }] } });
  const first = server.hub("e1", { cluster: "east" });
  const second = server.rawHub();
  second.send(leafInfoOf("e2", { cluster: "east" }));
  second.send("LS+ $LDS.0123456789012345678901");
  expect(first.received()).toEqual([]);
  second.send(leafInfoOf("e2", { cluster: "east", connect_info: true }));
  second.send("LS- $LDS.0123456789012345678901");
  expect([first.received(), first.ended, second.ended]).toEqual([[], null, null]);
});

test("a failed dial for a fence does not make the remote dial its hub a second time", () => {
  const server = new TestServer({ leaf: { remotes: [{}] } });
  server.core.start(server.now);
  const seat = { name: "other", cluster: "A/2(x)", hub: "" };
  const fence = new Fence({ seat, isNeeded: () => true }, 1, () => {});
  server.core.leafDialFailed(
    { ...server.leafDials[0]!, fence },
    { ...REFUSED_DIAL, kind: "timeout", why: "i/o timeout" },
    server.now,
  );
  server.wait(3_000);
  expect(server.leafDials).toHaveLength(1);
});
