// The known remote clusters, and when each is dialed: gateway.md §5.

import { describe, expect, test } from "bun:test";
import type { GatewayOptions } from "../../../src/connection/gateway/options.ts";
import { parseGatewayUrl, urlKey } from "../../../src/connection/gateway/options.ts";
import { REFUSED_DIAL } from "../../support/dial-failure.ts";
import { infoOf, readable, TestServer, url } from "../../support/test-server.ts";

/** A server with one configured remote with these hosts, which it has started to dial. */
function explicit(hosts: string[], more: Partial<GatewayOptions> = {}): TestServer {
  const server = new TestServer({
    gateway: { remotes: [{ name: "B", urls: hosts.map((host) => url(host)) }], ...more },
  });
  server.core.start(server.now);
  return server;
}

/** A server that has learned of one remote by gossip and has started to dial it. */
function implicit(hosts: string[], more: Partial<GatewayOptions> = {}): TestServer {
  const server = new TestServer({ gateway: more });
  server.core.start(server.now);
  server.core.remotes!.learn("B", hosts, server.now);
  server.wait(0);
  return server;
}

const remoteB = (server: TestServer) => server.core.remotes!.all.get("B");
const dialled = (server: TestServer) => server.dials.map((request) => request.url.host);

/** Fails each dial of B until `millis` have passed; returns the times at which rounds over its one URL
 *  began. */
function refuseFor(server: TestServer, millis: number): number[] {
  const began: number[] = [];
  const from = server.now;
  while (server.now - from < millis) {
    while (server.dials.length > 0) {
      began.push(server.now - from);
      server.failDial("B");
    }
    server.wait(Math.min(Math.max(1, server.core.deadline - server.now), millis - (server.now - from)));
  }
  return began;
}

const gaps = (times: number[]): number[] => times.slice(1).map((time, at) => time - times[at]!);

test("no remote is dialed before start, because our own listener opens first", () => {
  const server = new TestServer({ gateway: { remotes: [{ name: "B", urls: [url("b")] }] } });
  server.inbound("C");
  server.wait(10_000);
  expect(server.dialCount).toBe(0);
  server.core.start(server.now);
  expect(server.dials.map(({ remote }) => remote).sort()).toEqual(["B", "C"]);
});

test("a remote with our own name is not dialed", () => {
  const server = new TestServer({ gateway: { remotes: [{ name: "A", urls: [url("a")] }] } });
  server.core.start(server.now);
  server.wait(5_000);
  expect(server.dialCount).toBe(0);
});

describe("rounds", () => {
  test("a round tries every URL once, one at a time, in random order", () => {
    const orders = new Set<string>();
    for (let seed = 1; seed <= 20; seed++) {
      const remotes = [{ name: "B", urls: ["b1", "b2", "b3"].map((host) => url(host)) }];
      const server = new TestServer({ seed, gateway: { remotes } });
      server.core.start(server.now);
      const order: string[] = [];
      for (let i = 0; i < 3; i++) {
        expect(server.dials).toHaveLength(1);
        order.push(...dialled(server));
        server.failDial("B");
      }
      expect(order.toSorted()).toEqual(["b1", "b2", "b3"]);
      expect(server.dials).toEqual([]);
      orders.add(order.join());
    }
    expect(orders.size).toBeGreaterThan(3);
  });

  test("a configured remote is dialed forever, about once a second", () => {
    const server = explicit(["b"]);
    const began = refuseFor(server, 60_000);
    expect(began.length).toBeGreaterThanOrEqual(54);
    expect(began.length).toBeLessThanOrEqual(61);
    for (const gap of gaps(began)) expect([gap >= 1_000, gap < 1_101]).toEqual([true, true]);
    expect(remoteB(server)!.outage.attempts).toBe(began.length);
  });

  test("with connect_backoff, the delay doubles up to thirty seconds, with jitter", () => {
    const pauses = gaps(refuseFor(explicit(["b"], { connectBackoff: true }), 200_000));
    const wanted = [1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000, 30_000];
    for (const [at, least] of wanted.entries()) {
      expect(pauses[at]!).toBeGreaterThanOrEqual(least);
      expect(pauses[at]!).toBeLessThan(least + 101);
    }
    expect(new Set(pauses.map((pause) => pause % 1_000)).size).toBeGreaterThan(3);
  });

  test("the backoff is reset after a connection was registered", () => {
    const server = explicit(["b"], { connectBackoff: true });
    refuseFor(server, 20_000);
    server.wait(16_000);
    const remote = server.outbound("B");
    expect(remoteB(server)!.outage.attempts).toBe(0);
    remote.disconnect();
    server.wait(1_101);
    server.failDial("B");
    server.wait(1_101);
    expect(server.dials).toHaveLength(1);
  });

  test("a successful connection ends the round", () => {
    const server = explicit(["b1", "b2", "b3"]);
    server.failDial("B");
    server.outbound("B");
    server.wait(30_000);
    expect(server.dials).toEqual([]);
  });
});

describe("implicit remotes", () => {
  test("are removed after one round if no retries are configured", () => {
    const server = implicit(["b1", "b2"]);
    server.failDial("B");
    server.failDial("B");
    expect(remoteB(server)).toBeUndefined();
    server.wait(60_000);
    expect(server.dialCount).toBe(2);
    expect(server.logged("Removed implicit gateway", '"B"')).toHaveLength(1);
  });

  test("are removed after three rounds, a second apart, if two retries are configured", () => {
    const server = implicit(["b"], { connectRetries: 2 });
    const began = refuseFor(server, 10_000);
    expect(began).toHaveLength(3);
    for (const gap of gaps(began)) expect(gap).toBeGreaterThanOrEqual(1_000);
    expect(remoteB(server)).toBeUndefined();
  });

  test("are dialed again when gossip names them again", () => {
    const server = implicit(["b"]);
    server.failDial("B");
    server.inbound("B");
    expect(dialled(server)).toEqual(["b"]);
  });

  test("are kept and dialed once a second while they have an inbound connection", () => {
    const server = new TestServer();
    server.core.start(server.now);
    const inbound = server.inbound("B");
    const began = refuseFor(server, 60_000);
    expect(began.length).toBeGreaterThan(50);
    expect(began.length).toBeLessThanOrEqual(61);
    expect(remoteB(server)).toBeDefined();
    inbound.disconnect();
    refuseFor(server, 2_500);
    expect(remoteB(server)).toBeUndefined();
  });

  test("keep their last URL while they have an inbound connection, even if only gossip named it", () => {
    const server = implicit(["b"]);
    server.inbound("B", { gateway_urls: [] });
    expect(refuseFor(server, 5_000).length).toBeGreaterThanOrEqual(5);
  });

  test("are dialed again within 120 ms when a long-lived connection is lost", () => {
    const server = implicit(["b"]);
    const remote = server.outbound("B");
    server.wait(60_000);
    remote.disconnect();
    server.wait(121);
    expect(dialled(server)).toEqual(["b"]);
  });

  test("are dialed about once a second if they accept connections and close them at once", () => {
    const server = implicit(["b"]);
    let connections = 0;
    const until = server.now + 30_000;
    while (server.now < until && remoteB(server) !== undefined) {
      if (server.dials.length > 0) {
        connections++;
        server.outbound("B").send("-ERR 'Connection to gateway \"B\" rejected'");
      }
      server.wait(10);
    }
    expect(connections).toBeLessThanOrEqual(31);
  });

  test("are removed if all of their URLs lead to other clusters", () => {
    const server = implicit(["b1", "b2"]);
    server.rawOutbound("B").send(infoOf("Z"));
    expect(dialled(server)).toHaveLength(1);
    server.rawOutbound("B").send(infoOf("Z"));
    expect(remoteB(server)).toBeUndefined();
    server.wait(30_000);
    expect(server.dialCount).toBe(2);
  });
});

describe("a remote that refuses our connections", () => {
  /** Dials B and is refused, again and again; answers how often in so many milliseconds. */
  function refusedFor(server: TestServer, millis: number): number {
    let count = 0;
    for (const until = server.now + millis; server.now < until; server.wait(100)) {
      if (server.dials.length === 0) continue;
      count++;
      const remote = server.rawOutbound("B");
      remote.send(infoOf("B"), "-ERR 'Authorization Violation'");
    }
    return count;
  }

  test("has been down since the last successful connection, however often it was dialed", () => {
    const server = explicit(["b"]);
    server.outbound("B").disconnect();
    const from = server.now;
    expect(refusedFor(server, 20_000)).toBeGreaterThan(10);
    expect(remoteB(server)!.outage.since).toBe(from);
    server.wait(10_000);
    server.outbound("B");
    expect(remoteB(server)!.outage.since).toBeNull();
    expect(server.logged('Connected to gateway "B" after')).toHaveLength(1);
  });

  test("has been down since a silent peer last sent something, not since the silence was noticed", () => {
    const server = explicit(["b"]);
    const peer = server.outbound("B");
    server.wait(60_000);
    peer.send("PING");
    const from = server.now;
    peer.answersPings = false;
    server.wait(60_000);
    expect(peer.ended).toBe("Stale Connection");
    expect(remoteB(server)!.outage.since).toBe(from);
  });

  test("is dialed less and less often, down to once in eight seconds", () => {
    const server = explicit(["b"]);
    const first = refusedFor(server, 60_000);
    refusedFor(server, 120_000);
    const later = refusedFor(server, 80_000);
    expect([first > 20, later >= 8, later <= 11]).toEqual([true, true, true]);
  });
});

describe("configured remotes after a lost connection", () => {
  test("are dialed again after 1 to 1.1 s", () => {
    const server = explicit(["b"]);
    server.outbound("B").disconnect();
    server.wait(999);
    expect(server.dials).toEqual([]);
    server.wait(101);
    expect(dialled(server)).toEqual(["b"]);
  });

  test.each([
    [0, []],
    [1_000, ["b"]],
  ])("are dialed at once if they have lost a resumable link that had lasted: %d ms", (millis, dials) => {
    const server = explicit(["b"]);
    const { session } = server.outbound("B");
    server.wait(millis);
    session.close("Not Resumed");
    server.wait(0);
    server.wait(150);
    expect(dialled(server)).toEqual(dials);
  });

  test("are dialed at once when they connect to us, but only once a second", () => {
    const server = explicit(["b"], { connectBackoff: true });
    refuseFor(server, 40_000);
    const inbound = server.inbound("B");
    expect(dialled(server)).toEqual(["b"]);
    server.failDial("B");
    inbound.disconnect();
    server.inbound("B");
    expect(server.dials).toEqual([]);
  });

  test("show the last close reason, the last error and the number of reconnects", () => {
    const server = explicit(["b"]);
    server.outbound("B").disconnect();
    const remote = remoteB(server)!;
    expect([remote.state, remote.lastClose, remote.reconnects]).toEqual(["waiting", "Client Closed", 0]);
    server.wait(1_101);
    server.failDial("B", { ...REFUSED_DIAL, why: "no route to host" });
    expect(remote.lastError).toBe("no route to host");
    server.wait(1_101);
    server.outbound("B");
    expect([remote.state, remote.reconnects, remote.lastError]).toEqual(["connected", 1, ""]);
    expect(remote.history.toArray().map(({ what }) => what)).toEqual([
      "connected",
      "closed",
      "dial failed",
      "connected",
    ]);
  });
});

test("the history of a long outage keeps its start and each new reason", () => {
  const server = explicit(["b"]);
  server.outbound("B").disconnect();
  const fail = (why: string, times: number): void => {
    for (let i = 0; i < times; i++) {
      server.wait(1_101);
      server.failDial("B", { ...REFUSED_DIAL, why });
    }
  };
  fail("no route to host", 4_000);
  fail("connection refused", 3);
  const events = remoteB(server)!.history.toArray();
  expect(events.slice(0, 3).map(({ what, why }) => [what, why])).toEqual([
    ["connected", ""],
    ["closed", "Client Closed"],
    ["dial failed", "no route to host"],
  ]);
  expect(events.filter(({ why }) => why === "connection refused")).toHaveLength(1);
});

describe("URLs", () => {
  test("the error at a configured URL is reported rather than that at a learned URL, unless its server is down", () => {
    const server = explicit(["b"]);
    server.outbound("B", { gateway_urls: ["learned:7222"] }).disconnect();
    const errorAfterRound = (reason: "TLS Handshake Failure" | "Dial Failed"): string => {
      server.wait(10_000);
      for (let i = 0; i < 2; i++) {
        const why = dialled(server)[0]!;
        server.failDial("B", { reason: why === "b" ? reason : "TLS Handshake Failure", kind: "other", why });
      }
      return remoteB(server)!.lastError;
    };
    expect(new Set(Array.from({ length: 10 }, () => errorAfterRound("TLS Handshake Failure")))).toEqual(
      new Set(["b"]),
    );
    expect(Array.from({ length: 10 }, () => errorAfterRound("Dial Failed"))).toContain("learned");
  });

  test("reporting a configured URL's refusal does not slow down the dials after an unreachable learned URL", () => {
    const server = explicit(["b"], { connectRetries: 100 });
    server.outbound("B", { gateway_urls: ["learned:7222"] }).disconnect();
    const pauses: number[] = [];
    for (let round = 0; round < 40; round++) {
      server.wait(10_000);
      const isLearnedLast = dialled(server)[0] === "b";
      for (const isConfigured of [isLearnedLast, !isLearnedLast])
        server.failDial(
          "B",
          isConfigured ? { reason: "TLS Handshake Failure", kind: "other", why: "" } : REFUSED_DIAL,
        );
      if (isLearnedLast) pauses.push(remoteB(server)!.nextAt - server.now);
    }
    // nats-server redials after a second and up to 100 ms of jitter.
    expect(Math.max(...pauses)).toBeWithin(1_000, 1_101);
  });

  test("a later INFO replaces the URLs learned before and keeps configured ones", () => {
    const server = explicit(["b"]);
    const remote = server.outbound("B", { gateway_urls: ["b1:7222", "b2:7222"] });
    const hosts = () =>
      remoteB(server)!
        .urls.all.map(({ host }) => host)
        .sort();
    expect(hosts()).toEqual(["b", "b1", "b2"]);
    remote.send(infoOf("B", { gateway_urls: ["b2:7222", "b3:7222"] }));
    expect(hosts()).toEqual(["b", "b2", "b3"]);
  });

  test("the first INFO of a connection replaces the URLs that the cluster announced before", () => {
    const server = explicit(["b"]);
    server.inbound("B", { gateway_urls: ["old:7222"] });
    server.outbound("B", { gateway_urls: ["new:7222"] });
    expect(remoteB(server)!.urls.all.map(({ host }) => host)).toEqual(["b", "new"]);
  });

  test("the URLs of an inbound connection are added, and none is removed", () => {
    const server = explicit(["b"]);
    server.inbound("B", { gateway_urls: ["b1:7222"] });
    server.inbound("B", { gateway_urls: ["b2:7222"] });
    expect(remoteB(server)!.urls.all.map(({ host }) => host)).toEqual(["b", "b1", "b2"]);
  });

  test("URLs with the same host and port count as one URL, whatever their format", () => {
    const server = explicit(["b"]);
    server.inbound("B", { gateway_urls: ["b:7222", "nats://u:p@b:7222", "tls://b"] });
    expect(remoteB(server)!.urls.all).toHaveLength(1);
  });

  test("invalid URLs are ignored", () => {
    const server = new TestServer();
    server.core.start(server.now);
    const nonsense = ["", ":", "b b:1", "nats://%zz:%zz@bad:1", "b:0", "b:99999", "[::1", "\u0000", "good:1"];
    const inbound = server.inbound("B", { gateway_urls: [...nonsense, 7, null, {}] });
    expect(inbound.session.ready).toBe(true);
    expect(remoteB(server)!.urls.all.map(urlKey)).toContain("good:1");
    expect(remoteB(server)!.urls.all.every(({ host }) => host !== "")).toBe(true);
  });

  test("the number of URLs per cluster and the number of clusters are limited", () => {
    const server = new TestServer();
    const urls = Array.from({ length: 3_000 }, (_, at) => `h${at}:1`);
    server.core.remotes!.learn("B", urls, server.now);
    expect(remoteB(server)!.urls.all).toHaveLength(250);
    for (let i = 0; i < 2_000; i++) server.core.remotes!.learn(`C${i}`, ["c:1"], server.now);
    expect(server.core.remotes!.all.size).toBe(100);
  });

  test("gateway URLs are parsed with and without scheme, port and brackets", () => {
    const read = (text: string) => {
      const found = parseGatewayUrl(text);
      return found === null ? null : urlKey(found);
    };
    expect(read("host:7000")).toBe("host:7000");
    expect(read("host")).toBe("host:7222");
    expect(read("nats://host:1")).toBe("host:1");
    expect(read("[::1]:7000")).toBe("[::1]:7000");
    expect(read("")).toBeNull();
    expect(parseGatewayUrl("nats://u%40x:p%3A@h:1")).toEqual({
      host: "h",
      port: 1,
      user: "u@x",
      password: "p:",
    });
  });
});

describe("a URL that only a third cluster has named", () => {
  const hosts = (server: TestServer) => remoteB(server)!.urls.all.map(({ host }) => host);
  const GOSSIP = 'INFO {"gateway":"B","gateway_cmd":1,"gateway_urls":["old:7222"]}';

  test("is forgotten when its cluster announces other URLs, and is not learned or passed on again", () => {
    const server = implicit(["b"]);
    const third = server.outbound("C");
    third.send(GOSSIP);
    expect(hosts(server)).toEqual(["b", "old"]);
    server.outbound("B");
    expect(hosts(server)).toEqual(["b"]);
    third.send(GOSSIP);
    expect(readable(server.inbound("D").received())).toContain("gossip B b:7222");
  });

  test("is dialed once and then forgotten while its cluster is down", () => {
    const server = implicit(["b"]);
    server.inbound("B");
    server.outbound("C").send(GOSSIP);
    const tried: string[] = [];
    for (let i = 0; i < 10; i++) {
      if (server.dials.length === 0) server.wait(1_101);
      tried.push(...dialled(server));
      server.failDial("B");
    }
    expect([tried.filter((host) => host === "old"), hosts(server)]).toEqual([["old"], ["b"]]);
  });

  test("stays if it leads to the cluster, which may not know its public address", () => {
    const server = implicit(["public"]);
    server.outbound("B");
    expect(hosts(server).sort()).toEqual(["b", "public"]);
  });
});

describe("the host name that a certificate is checked against", () => {
  const tlsNames = (hosts: string[], learned: string[] = []): string[] => {
    const server = explicit(hosts);
    server.core.remotes!.learn("B", learned, server.now, "region");
    const names: string[] = [];
    for (let i = 0; i < 30; i++) {
      if (server.dials.length === 0) server.wait(1_101);
      names.push(`${server.dials[0]!.url.host}=${server.dials[0]!.tlsName}`);
      server.failDial("B");
    }
    return [...new Set(names)].sort();
  };

  test("is the host of the URL, or for an IP address the first known host name of the cluster", () => {
    expect(tlsNames(["10.0.0.1", "one.example", "two.example", "::1"])).toEqual([
      "10.0.0.1=one.example",
      "::1=one.example",
      "one.example=one.example",
      "two.example=two.example",
    ]);
  });

  test("stays when the URL with that name is forgotten", () => {
    const server = explicit(["10.0.0.1"]);
    server.inbound("B", { gateway_urls: ["late.example:1"] });
    refuseFor(server, 5_000);
    server.wait(1_101);
    server.outbound("B", { gateway_urls: ["10.0.0.1:7222"] }).disconnect();
    server.wait(1_101);
    expect(remoteB(server)!.urls.all.map(urlKey)).toEqual(["10.0.0.1:7222"]);
    expect(server.dials[0]!.tlsName).toBe("late.example");
  });

  test("may come from the cluster itself, and is the IP address if no host name is known", () => {
    expect(tlsNames(["10.0.0.1"], ["late.example:1"])).toContain("10.0.0.1=late.example");
    expect(tlsNames(["10.0.0.1"])).toEqual(["10.0.0.1=10.0.0.1"]);
  });
});

describe("gossip", () => {
  test("from an acceptor adds an unknown cluster, which is dialed", () => {
    const server = new TestServer();
    const remote = server.outbound("B");
    remote.send('INFO {"gateway":"C","gateway_cmd":1,"gateway_urls":["c1:7222"]}');
    expect(server.dials.map(({ remote: name, url: at }) => `${name}=${at.host}`)).toEqual(["C=c1"]);
  });

  test("with our own name, without a name or without a URL is ignored", () => {
    const server = new TestServer();
    const remote = server.outbound("B");
    remote.send(
      'INFO {"gateway":"A","gateway_cmd":1,"gateway_urls":["a:7222"]}',
      'INFO {"gateway_cmd":1,"gateway_urls":["x:7222"]}',
      'INFO {"gateway":"D","gateway_cmd":1,"gateway_urls":[]}',
    );
    server.wait(5_000);
    expect(server.dials).toEqual([]);
    expect(remote.ended).toBeNull();
    expect([...server.core.remotes!.all.keys()]).toEqual(["B"]);
  });

  test("turns three clusters in a row into a mesh: each dials the others", () => {
    const server = new TestServer();
    server.outbound("B");
    const heard = server.inbound("C").received();
    expect(heard.some((line) => line.includes('"gateway":"B"') && line.includes("b:7222"))).toBe(true);
    expect(server.dials.map(({ remote }) => remote)).toEqual(["C"]);
  });

  test("from a dialer is ignored, because only acceptors may send it", () => {
    const server = new TestServer();
    const dialer = server.inbound("B");
    dialer.send('INFO {"gateway":"D","gateway_cmd":1,"gateway_urls":["d:7222"]}');
    expect(dialer.ended).toBeNull();
    expect(server.core.remotes!.all.has("D")).toBe(false);
  });
});

test("a silent remote is not suspected of requiring TLS if an earlier connection worked without TLS", () => {
  const server = explicit(["b"]);
  server.outbound("B").disconnect();
  server.wait(2_000);
  server.rawOutbound("B");
  server.wait(2_000);
  expect(remoteB(server)!.lastError).toBe("no INFO from b:7222 within 2 s");
});
