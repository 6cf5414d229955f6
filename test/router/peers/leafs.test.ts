// All leaf node connections of a server: which one replaces another, and what remains after one closes.

import { describe, expect, test } from "bun:test";
import { Count } from "../../../src/lib/counters.ts";
import type { LeafSession } from "../../../src/router/leaf/session.ts";
import { DEFAULT_TRAFFIC_CLASS, ONE_TRAFFIC_CLASS } from "../../../src/wan/queueing/options.ts";
import { REFUSED_DIAL } from "../../support/dial-failure.ts";
import { interest } from "../../support/leaf-peer.ts";
import type { Peer } from "../../support/peer.ts";
import { complete, connectOf, leafInfoOf, start, TestServer, url } from "../../support/test-server.ts";

const DUPLICATE = "-ERR 'Duplicate Remote LeafNode Connection'";

describe("a leaf node that reconnects", () => {
  test("replaces its old connection, which is closed with the reason", () => {
    const server = new TestServer();
    const old = server.spoke("one");
    old.send("LS+ a");
    const again = server.spoke("one");
    expect([old.received(), old.ended]).toEqual([[DUPLICATE], "Duplicate Remote LeafNode Connection"]);
    expect([again.ended, again.session.ready]).toEqual([null, true]);
    expect([...server.core.leafsOf(server.account("$G"))]).toEqual([again.session]);
    expect([server.core.store.rows(), server.core.leafs!.all.size]).toEqual([0, 1]);
    expect(server.logged("Duplicate Remote LeafNode Connection", '"one"')).not.toEqual([]);
  });

  test("replaces it again each time", () => {
    const server = new TestServer();
    const links = Array.from({ length: 5 }, () => server.spoke("one"));
    expect(links.map(({ ended }) => ended === null)).toEqual([false, false, false, false, true]);
  });

  test.each([
    ["another name", { name: "two" }],
    ["another cluster", { cluster: "c2" }],
    ["another remote account", { remote_account: "OTHER" }],
    ["another local account", { user: "a", pass: "a" }],
  ])("counts as a different leaf node with %s", (_what, more) => {
    const server = new TestServer();
    const old = server.spoke("one");
    const other = server.spoke("one", more);
    expect([old.ended, other.ended]).toEqual([null, null]);
  });

  test("is a new leaf node each time if it does not name its account", () => {
    const server = new TestServer();
    const links = [1, 2, 3].map(() => server.spoke("one", { remote_account: "" }));
    expect(links.map(({ ended }) => ended)).toEqual([null, null, null]);
  });

  test("does not replace a connection to a hub, whatever the hub's name", () => {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    const hub = server.hub("one", { cluster: "other" }, { remote_account: "$G" });
    const spoke = server.spoke("one", { cluster: "other", is_hub: true });
    expect([hub.ended, spoke.ended]).toEqual([null, null]);
  });

  test("replaces no connection before its login succeeds", () => {
    const server = new TestServer();
    const old = server.spoke("one");
    server.rawLeaf().send(connectOf("one", { pass: "wrong", user: "a" }));
    server.rawLeaf().send(connectOf("one", { cluster: "_" }));
    expect(old.ended).toBeNull();
  });

  test("receives messages for its new interest while its old interest is still being removed", () => {
    const server = new TestServer();
    const client = server.client();
    const old = server.spoke("one");
    old.send(...Array.from({ length: 30_000 }, (_, i) => `LS+ s.${i}`));
    const again = server.spoke("one");
    expect(server.core.cleanup.isIdle).toBe(false);
    again.send("LS+ s.7", "LS+ s.29999 q 1");
    client.send("PUB s.7 1\r\nx", "PUB s.29999 1\r\ny", "PUB s.8 1\r\nz");
    expect(again.received()).toEqual(["LMSG s.7 1", "x", "LMSG s.29999 | q 1", "y"]);
    server.wait(10);
    expect([server.core.cleanup.isIdle, server.core.store.rows()]).toEqual([true, 2]);
    client.send("PUB s.7 1\r\nx");
    expect(again.received()).toEqual(["LMSG s.7 1", "x"]);
  });
});

describe("a leaf node with interest in 50,000 subjects that disconnects", () => {
  const ROWS = 50_000;
  /** Maximum number of rows removed in one slice: a few milliseconds. */
  const SLICE_MAX = 1_000;

  function crowded(peerOf: (server: TestServer) => Peer<LeafSession>) {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    const watcher = server.spoke("watcher");
    const inbound = server.inbound("B");
    inbound.received();
    const peer = peerOf(server);
    watcher.received();
    const lines: string[] = [];
    for (let i = 0; i < ROWS; i++) lines.push(`LS+ s.${i}\r\n`);
    peer.sendRaw(lines.join(""));
    const queued = ["LS+ jobs q 5", "LS+ jobs q 2"];
    peer.send(...queued);
    return { server, watcher, inbound, peer };
  }

  /** Runs the cleanup until nothing is left, and calls `each` after every step. */
  function steps(server: TestServer, each: () => void): number {
    let count = 0;
    for (; !server.core.cleanup.isIdle && count < 1_000; count++) {
      server.core.tick(server.now);
      server.settle();
      each();
    }
    return count;
  }

  test.each([
    ["spoke", (server: TestServer) => server.spoke("one")],
    ["hub", (server: TestServer) => server.hub("east")],
  ])("is removed in steps: a %s", (_what, peerOf) => {
    const { server, watcher, inbound, peer } = crowded(peerOf);
    expect(watcher.received()).toHaveLength(ROWS + 2);
    inbound.received();
    peer.disconnect();
    const first = watcher.received().length;
    expect([first > 100, first < SLICE_MAX]).toEqual([true, true]);
    const advertised: string[] = [];
    const toldGateways = inbound.received();
    const count = steps(server, () => {
      const lines = watcher.received();
      expect(lines.length).toBeLessThan(SLICE_MAX);
      advertised.push(...lines);
      toldGateways.push(...inbound.received());
    });
    expect(count).toBeGreaterThan(2);
    expect(advertised.length + first).toBe(ROWS + 1);
    expect(new Set(toldGateways).size).toBe(ROWS + 1);
    expect(advertised).toContain("LS- s.0");
    expect([server.core.store.rows(), server.core.store.nodes, server.core.leaf(peer.session.id)]).toEqual([
      0,
      0,
      undefined,
    ]);
  });

  test("receives no more messages immediately", () => {
    const { server, peer } = crowded((each) => each.spoke("one"));
    const client = server.client();
    client.send("SUB _INBOX.1 1", "PUB s.0 0\r\n");
    peer.disconnect();
    client.send("PUB s.0 _INBOX.1 0\r\n", "PUB jobs _INBOX.1 0\r\n");
    expect(client.received().filter((line) => line.startsWith("HMSG _INBOX.1"))).toHaveLength(2);
  });

  test("leaves the messages of its queue groups to other members immediately", () => {
    const { server, peer } = crowded((each) => each.spoke("one"));
    const remote = server.outbound("B");
    remote.send(start("B", "$G"), "RS+ $G jobs q 1", complete("B", "$G"));
    const client = server.client();
    client.send("PUB jobs 1\r\nx");
    expect(remote.received()).toEqual([]);
    peer.disconnect();
    client.send("PUB jobs 1\r\ny");
    expect(remote.received()).toEqual(["RMSG $G jobs | q 1", "y"]);
  });

  test("leaves other leaf nodes with the right interest, also if connections change meanwhile", () => {
    const { server, watcher, peer } = crowded((each) => each.spoke("one"));
    const client = server.client();
    const believes = new Set<string>();
    const read = (who: Peer<LeafSession>, into: Set<string>): void => {
      for (const line of who.received()) {
        if (line.startsWith("LS+ s.")) into.add(line.slice(4));
        if (line.startsWith("LS- s.")) into.delete(line.slice(4));
      }
    };
    read(watcher, believes);
    peer.disconnect();
    server.core.tick(server.now);
    // Some that are already removed, and some that are not.
    const wanted = [0, 5, 9_999, 10_000, 29_999, 30_000, 49_998, 49_999].map((i) => `s.${i}`);
    const again = server.spoke("one");
    again.send(...wanted.slice(0, 4).map((subject) => `LS+ ${subject}`));
    wanted.slice(2, 6).forEach((subject, sid) => {
      client.send(`SUB ${subject} ${sid}`);
    });
    const late = server.rawLeaf();
    const lateBelieves = new Set<string>();
    late.send(connectOf("late"));
    server.core.tick(server.now);
    server.settle();
    wanted.slice(6).forEach((subject, sid) => {
      client.send(`SUB ${subject} ${10 + sid}`);
    });
    steps(server, () => {
      read(watcher, believes);
      read(late, lateBelieves);
    });
    read(watcher, believes);
    read(late, lateBelieves);
    expect([...believes].sort()).toEqual([...wanted].sort());
    expect([...lateBelieves].sort()).toEqual([...wanted].sort());
    expect(server.core.store.rows()).toBe(10);
  });
});

describe("connections", () => {
  test("are counted once after they close, with reason and account, and the remote is updated", () => {
    const server = new TestServer({ leaf: { remotes: [{ account: "ACC" }] } });
    const hub = server.hub("east");
    server.wait(2_000);
    hub.send("GARBAGE");
    hub.session.lost("Read Error", server.now);
    expect(server.core.past.recent.toArray().map(({ reason }) => reason)).toEqual(["Parse Error"]);
    expect(server.logged("Leafnode connection closed: Parse Error", '"ACC"')).toHaveLength(1);
    const remote = server.core.leafs!.remotes.all[0]!;
    expect([remote.lastClose, remote.session, remote.state]).toEqual(["Parse Error", null, "waiting"]);
    expect([server.core.sessions.size, server.core.leafs!.all.size]).toEqual([0, 0]);
  });

  test("count messages in both directions", () => {
    const server = new TestServer();
    const spoke = server.spoke("one");
    const client = server.client();
    client.send("SUB down 1");
    spoke.send("LS+ up", "LMSG down 3\r\nabc", "LMSG none 2\r\nab");
    client.send("PUB up 4\r\nabcd", "PUB none 9\r\n123456789");
    const { counters } = spoke.session;
    const counts = [Count.InMessages, Count.InBytes, Count.OutMessages, Count.OutBytes];
    expect(counts.map((count) => counters[count])).toEqual([2, 5, 1, 4]);
  });

  test("that close during the handshake count as failed attempts, with the reason", () => {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    server.rawHub().send("INFO {}");
    const remote = server.core.leafs!.remotes.all[0]!;
    expect([remote.outage.attempts, remote.lastError]).toEqual([1, "attempted to connect to wrong port"]);
    server.wait(1_200);
    server.hub("east");
    expect([remote.outage.attempts, remote.lastError, remote.everConnected]).toEqual([0, "", true]);
  });

  test("are dialed again after a failure", () => {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    server.core.start(server.now);
    server.core.leafDialFailed(server.leafDials.shift()!, REFUSED_DIAL, server.now);
    server.wait(2_001);
    expect(server.leafDials).toHaveLength(1);
    expect(server.core.leafs!.remotes.all[0]!.lastError).toBe("connection refused");
  });

  test("are closed with reason Server Shutdown on shutdown, and hubs are not dialed again", () => {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    const links = [server.spoke("one"), server.rawLeaf(), server.hub("east")];
    server.core.stop();
    server.settle();
    expect(links.map(({ ended }) => ended)).toEqual([
      "Server Shutdown",
      "Server Shutdown",
      "Server Shutdown",
    ]);
    server.wait(60_000);
    expect(server.leafDials).toEqual([]);
  });

  test.each([
    { isTls: true, millis: 10_000 },
    { isTls: false, millis: 20_000 },
  ])(
    "that accept no data are closed after $millis ms (TLS: $isTls), with the reason",
    ({ isTls, millis }) => {
      const server = new TestServer();
      const spoke = server.spoke("one");
      spoke.link.isTls = isTls;
      spoke.send("LS+ a");
      spoke.readableBytes = 0;
      const client = server.client();
      client.send("PUB a 1\r\nx");
      server.wait(millis - 100);
      expect(spoke.ended).toBeNull();
      server.wait(200);
      expect(spoke.ended).toBe("Slow Consumer (Write Deadline)");
      expect(server.core.past.slowConsumers.leafs).toBe(1);
      client.send("PING");
      expect(client.received()).toEqual(["PONG"]);
    },
  );

  test("over a WebSocket with TLS are closed at the first write deadline", () => {
    const server = new TestServer();
    const spoke = server.rawLeaf({ secure: true, webSocket: true });
    spoke.send(connectOf("one"), "LS+ a");
    spoke.readableBytes = 0;
    server.client().send("PUB a 1\r\nx");
    server.wait(10_100);
    expect(spoke.ended).toBe("Slow Consumer (Write Deadline)");
  });

  test("from a single sidecar to a frozen server last 30 to 45 s, and then another server is dialed", () => {
    const urls = ["one", "two"].map((host) => ({ ...url(host, 7422), scheme: "nats" as const, path: "" }));
    const server = new TestServer({ leaf: { remotes: [{ urls, hub: true }] } });
    const hub = server.hub("one");
    server.wait(5_000);
    hub.send("PONG", "LS+ a");
    hub.readableBytes = 0;
    hub.link.spareBufferBytes = 1_000;
    server.client().send("PUB a 1\r\nx");
    server.wait(29_900);
    expect(hub.ended).toBeNull();
    server.wait(15_100);
    expect(hub.ended).toBe("Stale Connection");
    server.wait(3_000);
    expect(server.leafDials.map((dial) => dial.url.host)).toEqual(["two"]);
  });

  describe("whose blocked output would fit into the send buffer", () => {
    function blockedForAMinute() {
      const server = new TestServer();
      const spoke = server.spoke("one");
      spoke.send("LS+ a");
      spoke.readableBytes = 0;
      spoke.link.spareBufferBytes = 1_000;
      const client = server.client();
      const publish = () => client.send(`PUB a 600\r\n${"x".repeat(600)}`);
      publish();
      server.wait(60_000);
      expect(spoke.ended).toBeNull();
      return { server, spoke, publish };
    }

    test("are closed at the write deadline once it no longer fits", () => {
      const { server, spoke, publish } = blockedForAMinute();
      publish();
      server.wait(30_000);
      expect(spoke.ended).toBe("Slow Consumer (Write Deadline)");
    });

    test("are closed at the write deadline once their queue has dropped a message", () => {
      const link = {
        ...ONE_TRAFFIC_CLASS,
        trafficClasses: [{ ...DEFAULT_TRAFFIC_CLASS, maxAgeMillis: 5_000 }],
      };
      const limits = { pendingMax: 1 << 20, maxControlLine: 4_096, link };
      const server = new TestServer({ leaf: { limits } });
      const spoke = server.spoke("one");
      spoke.send("LS+ a");
      spoke.readableBytes = 0;
      spoke.link.spareBufferBytes = 1_000_000;
      const client = server.client();
      for (let second = 0; second < 30; second++) {
        client.send("PUB a 1\r\nx");
        server.wait(1_000);
      }
      expect(spoke.ended).toBe("Slow Consumer (Write Deadline)");
    });

    test("are closed if they go on sending but answer no PING", () => {
      const { server, spoke } = blockedForAMinute();
      for (let i = 0; i < 40 && spoke.ended === null; i++) {
        spoke.send("PING");
        server.wait(10_000);
      }
      expect(spoke.ended).toBe("Slow Consumer (Write Deadline)");
    });

    test("are closed when their pings time out", () => {
      const { server, spoke } = blockedForAMinute();
      server.wait(400_000);
      expect(spoke.ended).toBe("Stale Connection");
    });
  });

  test("are looked up without an error if there are none", () => {
    const server = new TestServer();
    expect([...server.core.leafsOf(server.account("$G"))]).toEqual([]);
    expect(server.core.leaf(1)).toBeUndefined();
    expect(interest(server.spoke("one").received())).toEqual([]);
  });
});

test("a hub's INFO has no effect after its connection closed", () => {
  const server = new TestServer({ leaf: { remotes: [{}] } });
  const hub = server.hub("east");
  hub.disconnect();
  hub.sendRaw(`${leafInfoOf("east", { leafnode_urls: ["x:1"] })}\r\n`);
  expect(server.core.leafs!.remotes.all[0]!.urls.discovered.map(({ host }) => host)).toEqual(["east"]);
});

test("a server without a cluster name accepts leaf nodes and hubs without one", () => {
  const identity = { serverId: "N", serverName: "n", version: "2.15.2", cluster: "", maxPayload: 1_000_000 };
  const server = new TestServer({ leaf: { identity, remotes: [{}] } });
  const links = [server.spoke("one", { cluster: "" }), server.hub("east", { cluster: "" })];
  expect(links.map(({ session }) => session.ready)).toEqual([true, true]);
});
