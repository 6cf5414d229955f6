// What a box reports about links that flap, fall silent or are refused, in virtual time.

import { describe, expect, test } from "bun:test";
import { Incidents } from "../../../src/monitoring/status/incidents/incidents.ts";
import { ProblemLosses } from "../../../src/monitoring/status/incidents/problem-losses.ts";
import { incidentsFor } from "../../../src/monitoring/status/problems/region-losses.ts";
import { REFUSED_DIAL } from "../../support/dial-failure.ts";
import { routeInfoOf, url } from "../../support/test-server.ts";
import { Box, WITH_B } from "./support.ts";

const ALONE = { gateway: null };
const LISTING = { gateway: null, route: { urls: [url("gw-2", 6222)] } };

type Connect = (box: Box) => { disconnect(): void };

/** Each row has a box's options, how the link connects, and the name of its far end. */
const LINKS: [string, ConstructorParameters<typeof Box>[1], Connect, string][] = [
  ["a route", ALONE, (box) => box.route("gw-2"), "link unstable: the link to gw-2 of this cluster"],
  ["an outbound gateway", WITH_B, (box) => box.dialB(["n1.b"]), "link unstable: the link to B"],
  ["an inbound gateway", WITH_B, (box) => box.fromB("n1"), "link unstable: the link from n1 of B"],
  [
    "a hub",
    { ...ALONE, leaf: { remotes: [{}] } },
    (box) => box.hub("east"),
    "link unstable: the link to east",
  ],
  ["an edge server", ALONE, (box) => box.edge("edge-1"), "edge unstable: the link from edge-1"],
];

describe.each(LINKS)("the link of %s", (kind, options, connect, text) => {
  function start(): Box {
    const box = new Box("gw-1", options);
    if (kind === "an outbound gateway") box.fromB("n1");
    if (kind === "an inbound gateway") box.dialB(["n1.b"]);
    return box;
  }

  test.each([0, 2])(
    "that is down for %d s in every 6 s is the only problem, until it stays up",
    (seconds) => {
      const box = start();
      let peer = connect(box);
      const shown = new Set<string>();
      for (let round = 0; round < 20; round++) {
        box.pass(6 - seconds);
        peer.disconnect();
        for (let i = 0; i < seconds; i++) {
          box.pass(1);
          if (round >= 9) shown.add(box.problems.join().slice(0, text.length));
        }
        peer = connect(box);
        if (round >= 9) shown.add(box.problems.join().slice(0, text.length));
      }
      expect([...shown]).toEqual([text]);
      expect(box.status.problems).toMatchObject([
        { code: "Client Closed", remedy: expect.stringContaining("closes the connection") },
      ]);
      box.pass(25);
      expect(box.problems).toEqual([]);
    },
  );

  test("that was interrupted once is no problem", () => {
    const box = start();
    const peer = connect(box);
    box.pass(10);
    peer.disconnect();
    box.pass(2);
    connect(box);
    box.everReported.clear();
    box.pass(70);
    expect([...box.everReported]).toEqual([]);
  });
});

test("a pool that closes right after its login is interrupted once, and not once for each connection", () => {
  const box = new Box("gw-1", { ...ALONE, route: { poolSize: 6 } });
  const pool = [0, 1, 2, 3, 4, 5].map((at) => box.route("gw-2", { route_pool_size: 6, route_pool_idx: at }));
  box.now += 10;
  for (const route of pool) route.disconnect();
  expect(box.problems).toEqual([]);
});

test("an unstable link that then stays down is listed only as an outage", () => {
  const box = new Box("gw-1", { ...ALONE, leaf: { remotes: [{}] } });
  for (let round = 0; round < 7; round++) {
    const hub = box.hub("east");
    box.pass(3);
    hub.disconnect();
    box.pass(2);
  }
  expect(box.status.problems).toMatchObject([{ kind: "link unstable" }]);
  box.pass(10);
  expect(box.status.problems).toMatchObject([{ kind: "account down" }]);
});

test("the failovers that an unstable link to the cluster causes are not blamed on another region", () => {
  const box = new Box("gw-1", { ...WITH_B, leaf: { remotes: [{}] } });
  box.fromB("n1");
  box.dialB(["n1.b"]);
  for (let round = 0; round < 7; round++) {
    const hub = box.hub("east");
    box.pass(3);
    hub.disconnect();
    box.pass(2);
  }
  box.core.outbounds[0]!.close("Standby");
  box.pass(6);
  expect(box.status.problems).toMatchObject([{ kind: "link unstable", about: "east" }]);
});

describe("a route", () => {
  /** Answers each of the box's dials for this time. */
  function answer(box: Box, seconds: number, ...lines: string[]): void {
    for (let i = 0; i < seconds; i++) {
      for (const remote of box.routeDials.splice(0)) box.rawRoute(remote).send(routeInfoOf("gw-2"), ...lines);
      box.pass(1);
    }
  }

  test("that is refused after its INFO does not count as up", () => {
    const box = new Box("gw-1", LISTING);
    box.core.start(box.now);
    answer(box, 50, "-ERR 'Authorization Violation'");
    expect(box.status.problems).toMatchObject([
      { about: "gw-2", code: "Authentication Failure", remedy: expect.stringContaining("password") },
    ]);
    answer(box, 10, "PONG");
    expect(box.problems).toEqual([]);
  });

  test("that falls silent is reported long before its keepalive closes it", () => {
    const box = new Box("gw-1", ALONE);
    const route = box.route("gw-2");
    box.pass(10);
    route.answersPings = false;
    box.pass(30);
    expect([route.ended, box.status.problems]).toMatchObject([
      null,
      [{ kind: "no progress", about: "gw-2" }],
    ]);
    route.send("PONG");
    box.pass(1);
    expect(box.problems).toEqual([]);
  });

  test("that is silent for 2 s in every 6 s is unstable, even if a stranger claims its name", () => {
    const box = new Box("gw-1", ALONE);
    const route = box.route("gw-2");
    for (let round = 0; round < 10; round++) {
      box.edge("gw-2", "10.6.6.6", { user: "stranger" });
      box.pass(4);
      route.answersPings = false;
      box.pass(2);
      route.answersPings = true;
      route.send("PONG");
    }
    expect(box.status.problems).toMatchObject([{ kind: "link unstable", code: "Stale Connection" }]);
  });

  test("to a server that restarts again and again is not unstable", () => {
    const box = new Box("gw-1", ALONE);
    for (let round = 0; round < 20; round++) {
      const route = box.route("gw-2", { server_id: `N${round}` });
      box.pass(4);
      route.disconnect();
      box.pass(2);
    }
    expect([...box.everReported]).toEqual([]);
  });

  test("to a wrong advertised address is reported, although it is no longer dialed", () => {
    const box = new Box("gw-1", ALONE);
    box.core.start(box.now);
    box.route("gw-2").send(routeInfoOf("gw-3", { ip: "nats-route://wrong:6222/" }));
    box.core.routes.dialFailed(box.routeDials[0]!, REFUSED_DIAL, box.now);
    box.pass(50);
    const [reason, remedy] = ["wrong:6222", "cluster.advertise"].map((text) => expect.stringContaining(text));
    expect(box.status.problems).toMatchObject([{ about: "gw-3", reason, remedy }]);
    box.route("gw-3");
    expect(box.problems).toEqual([]);
  });

  test("that only the other server can open is reported, with the address that it must dial", () => {
    const [box, seed] = [new Box("gw-3", ALONE), new Box("gw-1", ALONE)];
    const far = seed.route("gw-2");
    box.join(seed);
    box.pass(30);
    expect([box.problems, box.status.notices]).toEqual([[], undefined]);
    box.pass(20);
    const [reason, remedy] = ["gw-3:6222", "cluster.advertise"].map((text) => expect.stringContaining(text));
    expect(box.status.problems).toMatchObject([{ about: "gw-2", reason, remedy }]);
    seed.core.knownServers.cluster.leaving(far.session.peer.serverId);
    far.disconnect();
    box.pass(3);
    expect(box.problems).toEqual([]);
  });

  test.each([
    ["Dial Failed", "dial tcp gw-2:6222: connect: connection refused", /correct the address.*dismiss/],
    ["Dial Failed", "dial tcp gw-2:6222: i/o timeout", /firewalls.*dismiss/],
    [
      "TLS Handshake Failure",
      "first record does not look like a TLS handshake",
      /^that port does not use TLS/,
    ],
    ["Protocol Violation", "", /^check that it is up and responds/],
  ] as const)("that fails with %s (%s) gets the remedy for that reason", (reason, why, remedy) => {
    const box = new Box("gw-1", LISTING);
    box.core.start(box.now);
    box.core.routes.dialFailed(box.routeDials[0]!, { reason, why, kind: "other" }, box.now);
    box.pass(50);
    expect(box.status.problems.map((each) => each.remedy)).toEqual([expect.stringMatching(remedy)]);
  });
});

test("a region whose login we refuse is not blamed on a missing route", () => {
  const box = new Box("gw-1", { gateway: { ...WITH_B.gateway, user: "gateway", password: "right" } });
  box.dialB(["n1.b"]);
  box.route("gw-2", { isthmus: true, gateway_url: "gw-2:7222" }).disconnect();
  for (let i = 0; i < 10; i++) {
    box.fromB("n1");
    box.pass(1);
  }
  expect(box.status.problems).toMatchObject([{ kind: "region down", code: "Authentication Failure" }]);
});

describe("an edge server", () => {
  const REFUSES_US = "error:10000412:SSL routines:OPENSSL_internal:SSLV3_ALERT_BAD_CERTIFICATE";

  function failHandshakes(box: Box, error: string, host = "10.0.0.7"): void {
    for (let i = 0; i < 50; i++) {
      box.core.handshakeFailed("leaf", host, error);
      box.pass(1);
    }
  }

  test("that falls silent is missing within a minute, unless it has moved", () => {
    const box = new Box("gw-1", ALONE);
    const edges = [box.edge("edge-1"), box.edge("edge-2")];
    box.pass(10);
    for (const edge of edges) edge.answersPings = false;
    box.edge("edge-2", "10.0.0.7", { cluster: "other" });
    box.pass(50);
    expect([edges[0]!.ended, box.status.problems]).toMatchObject([null, [{ about: "edge-1" }]]);
    edges[0]!.send("PONG");
    box.pass(2);
    expect(box.problems).toEqual([]);
  });

  test("that refuses our certificate is a problem if none has ever logged in", () => {
    const box = new Box("gw-1", ALONE);
    failHandshakes(box, REFUSES_US);
    const [reason, remedy] = ["refuses our certificate", "ca_file"].map((text) =>
      expect.stringContaining(text),
    );
    expect(box.status.problems).toMatchObject([{ kind: "edge refused", about: "10.0.0.7", reason, remedy }]);
    box.edge("edge-1");
    box.pass(1);
    expect(box.problems).toEqual([]);
    failHandshakes(box, REFUSES_US, "10.6.6.6");
    expect([box.problems, box.status.notices]).toMatchObject([[], [{ kind: "unknown edge refused" }]]);
  });

  test("that begins TLS on a plain port is reported with the advice that the port does not use TLS", () => {
    const box = new Box("gw-1", ALONE);
    for (let i = 0; i < 50; i++) {
      box.rawLeaf().send("\x16\x03\x01");
      box.pass(1);
    }
    expect(box.status.problems).toMatchObject([{ remedy: expect.stringContaining("does not use TLS") }]);
  });

  test("whose TLS handshakes time out gets advice about the MTU, unless it is a stranger", () => {
    const box = new Box("gw-1", ALONE);
    const edge = box.edge("edge-1");
    failHandshakes(box, "i/o timeout", "10.6.6.6");
    expect([box.problems, box.status.notices]).toEqual([[], undefined]);
    edge.disconnect();
    failHandshakes(box, "i/o timeout");
    expect(box.status.problems).toMatchObject([{ about: "edge-1", remedy: expect.stringContaining("MTU") }]);
  });

  test("is not confused with a health check of a TLS port", () => {
    const box = new Box("gw-1", ALONE);
    failHandshakes(box, "connection closed during the handshake");
    expect([box.problems, box.status.notices]).toEqual([[], undefined]);
  });

  test("that reconnects under many names gets one entry, which ends with the reconnects", () => {
    const box = new Box("gw-1", ALONE);
    for (let round = 0; round < 10; round++) {
      for (let i = 0; i < 50; i++) box.edge(`edge-${i}`).disconnect();
      box.pass(1);
    }
    expect(box.status.problems).toMatchObject([{ kind: "edge unstable", critical: false }]);
    box.pass(21);
    expect(box.problems).toEqual([]);
    box.pass(60);
    expect([box.problems, box.core.linkWatch.all]).toEqual([[], []]);
  });
});

describe("a learned route that was established", () => {
  function lost(route = {}) {
    const box = new Box("gw-1", { route });
    box.core.start(box.now);
    box.route("seed").send(routeInfoOf("gw-3", { ip: "nats-route://gw-3:6222/" }));
    const answer = () => {
      const peer = box.rawRoute(box.routeDials.shift()!);
      peer.answersPings = false;
      peer.send(routeInfoOf("gw-3"));
      return peer;
    };
    const first = answer();
    first.send("PING");
    first.disconnect();
    box.wait(200);
    return { box, answer };
  }

  test.each(["Authentication Timeout", "Authorization Violation", null])(
    "is dialed again if its server answers with an INFO and then the error %p",
    (error) => {
      const { box, answer } = lost();
      const second = answer();
      if (error === null) box.wait(120_000);
      else second.send(`-ERR '${error}'`);
      expect(second.ended).not.toBeNull();
      box.wait(35_000);
      expect(box.routeDials.map(({ name }) => name)).toEqual(["gw-3:6222"]);
    },
  );

  test("keeps its connect_retries while the server closes it as a duplicate", () => {
    const { box, answer } = lost({ connectRetries: 3 });
    for (let count = 0; count < 3; count++) {
      answer().disconnect();
      box.wait(200);
    }
    box.core.routes.dialFailed(box.routeDials.shift()!, REFUSED_DIAL, box.now);
    box.wait(5_000);
    expect(box.routeDials).toHaveLength(1);
  });
});

test("a region with rules does not learn from our losses that a box is missing", () => {
  const others = { in: [], out: [], accounts: new Map([["ACC", { in: [], out: [] }]]), accountsName: "x" };
  const rules = { ...new Box().core.options.gateway!.rules, others };
  const box = new Box("gw-1", { gateway: { ...WITH_B.gateway, rules }, route: LISTING.route });
  const { log } = new Incidents(box.core);
  const losses = new ProblemLosses(log, box.core.environment.clock);
  box.core.start(box.now);
  box.dialB(["n1.b"]);
  box.fromB("n1");
  for (let check = 0; check < 20; check++) {
    for (const remote of box.routeDials.splice(0)) box.core.routes.dialFailed(remote, REFUSED_DIAL, box.now);
    box.pass(5);
    losses.check(box.ownProblems, box.now);
  }
  expect(log.recent).toHaveLength(1);
  expect(incidentsFor(box.core, log, "B")).toEqual([]);
});

test("the PINGs that test a route do not shorten its measured round trip", () => {
  const box = new Box("gw-1", { gateway: null, route: { pingMillis: 10_050 } });
  const route = box.route("far");
  route.answersPings = false;
  const pongTimes: number[] = [];
  const measured = new Set<number>();
  for (let step = 0; step < 30_000; step++) {
    box.wait(10);
    for (const line of route.received()) if (line === "PING") pongTimes.push(box.now + 150);
    for (; pongTimes[0]! <= box.now; pongTimes.shift()) route.send("PONG");
    measured.add(route.session.keepalive.rttMillis);
  }
  measured.delete(0);
  expect(measured.size).toBeGreaterThan(0);
  expect(Math.min(...measured)).toBeGreaterThanOrEqual(150);
});
