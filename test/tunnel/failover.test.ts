// What a connection does when its remote server or the way there fails.

import { describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { problemsOf } from "../../src/monitoring/status/problems/problems.ts";
import { DialedSession } from "../../src/tunnel/sockets/dialed-session.ts";
import { WINDOW_BYTES } from "../simulation/tunnel/failover/remote-server.ts";
import { PlayedGateway, urlOf } from "../simulation/tunnel/played-gateway.ts";
import { Failing } from "./failing.ts";
import { message } from "./tunneled.ts";

setDefaultTimeout(60_000);

const BOTH = ["paired", "none"] as const;
const RATES = { rttMillis: 20, shortestRttMillis: 20, bytesPerSecond: 0, retransmitted: 0 };
const STUCK_SOCKET = { ...RATES, isStuck: true, stuckSince: 0, sendBufferBytes: 400_000 };

function expectAllArrived(world: Failing): void {
  expect(world.arrived).toEqual(Array.from({ length: world.sentCount }, (_, i) => i));
  expect([world.countedLost, world.history("moved"), world.dialer.isClosed]).toEqual([0, [], false]);
}

describe.each([...BOTH])("with tunnels: %s", (tunnels) => {
  test("an unreachable region's queue groups are withdrawn if another region has them, and restored later", () => {
    const world = new Failing({ tunnels });
    const shared = ["APP events", "APP jobs workers"];
    world.west.toggle(...shared, "APP jobs own", "APP later workers", "OTHER jobs workers");
    world.north.toggle(...shared);
    const { dialer } = world.connect();
    const all = dialer.interest;
    const missing = () => all.filter((each) => !dialer.interest.includes(each));
    world.cause("black hole", 12_000);
    world.publish(3_500);
    expect(missing()).toEqual(["APP jobs workers"]);
    world.north.toggle("APP jobs workers", "APP later workers");
    world.pass(500);
    expect(missing()).toEqual(["APP later workers"]);
    world.pass(20_000);
    expect(dialer.interest).toEqual(all);
    expectAllArrived(world);
  });

  test.each([
    ["its link is congested", (world: Failing) => world.publish(1_000, 8_000)],
    ["its server is paused", (world: Failing) => world.cause("freeze", 4_000)],
  ])("a region's queue groups are withdrawn if another region has them while %s", (_, delay) => {
    const world = new Failing({ tunnels, rate: 200 });
    world.west.toggle("APP jobs workers", "APP jobs own");
    world.north.toggle("APP jobs workers");
    const { dialer } = world.connect();
    const all = dialer.interest;
    world.publish(2_000, 10);
    expect(dialer.interest).toEqual(all);
    delay(world);
    world.publish(2_000, 10);
    expect(dialer.interest).toEqual(all.filter((each) => each !== "APP jobs workers"));
    world.publish(15_000, 10);
    expect(dialer.interest).toEqual(all);
  });

  test.each(["a\fb", "a \f", "a..b"])("interest in %j does not prevent a failover", (names) => {
    const world = new Failing({ tunnels });
    world.west.toggle(`APP ${names}`);
    world.connect().cause("kill", 60_000);
    world.pass(2_000);
    expect([world.dialer.isClosed, world.history("moved").length]).toEqual([false, 1]);
  });

  test("after a failover only the difference passes, even for an account that the new server has not loaded", () => {
    const world = new Failing({ tunnels, servers: 2 });
    world.west.toggle("APP stays", "APP stays q", "APP goes", "APP goes q", "IDLE a");
    const { dialer } = world.connect();
    const told = () => dialer.lines.filter(({ verb, rest }) => /^(RS|A)[+-]/.test(verb) || /_cmd/.test(rest));
    const before = told().length;
    const next = world.others[0]!;
    next.kill();
    world.cause("kill", 60_000);
    world.west.toggle("APP goes", "APP goes q", "APP comes", "IDLE a");
    next.start();
    world.pass(2_000);
    dialer.send("RMSG IDLE a 0\r\n\r\n");
    world.pass(100);
    world.west.toggle("IDLE b");
    world.pass(500);
    const lines = told()
      .slice(before)
      .map(({ verb, rest }) => `${verb} ${rest}`);
    expect(lines.sort()).toEqual([
      "RS+ APP comes",
      "RS+ IDLE b",
      "RS- APP goes",
      "RS- APP goes q",
      "RS- IDLE a",
    ]);
    expect(dialer.interest).toEqual([...world.west.interest].sort());
  });

  test("the local server's PINGs stay unanswered for as long as the region is unreachable", () => {
    const world = new Failing({ tunnels }).connect();
    world.cause("black hole", 8_000);
    for (let second = 1; second <= 7; second++) {
      world.dialer.ping();
      world.publish(1_000, 10);
      expect(world.dialer.unansweredPings).toBe(second);
    }
    world.pass(4_000);
    expect(world.dialer.unansweredPings).toBe(0);
  });

  test.each([1, 3, 9])(
    "a region whose %d servers all refuse is closed within four round trips",
    (servers) => {
      const world = new Failing({ tunnels, servers, delayMillis: 40 }).connect();
      world.pass(1_000);
      for (const server of world.west.servers) server.kill();
      world.pass(4 * 90);
      expect(world.dialer.isClosed).toBe(true);
    },
  );

  test("a congested link is not mistaken for a silent one", () => {
    const world = new Failing({ tunnels, rate: 40 }).connect();
    world.publish(5_000);
    world.pass(12_000);
    expectAllArrived(world);
    expect(world.history("paused")).toEqual([]);
  });

  test("a long round trip is not mistaken for silence", () => {
    const world = new Failing({ tunnels, delayMillis: 400 }).connect();
    world.pass(3_000);
    world.publish(8_000, 10);
    world.pass(2_000);
    expectAllArrived(world);
    expect(world.history("paused")).toEqual([]);
  });

  test("a server that reads nothing for seconds, but still sends INFO to new dials, keeps its connection", () => {
    const world = new Failing({ tunnels }).connect();
    world.cause("busy", 8_000);
    world.publish(9_000);
    world.pass(1_000);
    expectAllArrived(world);
  });

  test.each(["freeze", "freeze tunnel", "silent host"] as const)(
    "a %s of 25 s only delays messages, although other servers answer",
    (kind) => {
      const world = new Failing({ tunnels }).connect();
      world.cause(kind, 25_000);
      world.publish(27_000, 1);
      world.pass(1_000);
      expectAllArrived(world);
    },
  );

  test("a silent host is left only after a gateway's write deadline would have passed", () => {
    const world = new Failing({ tunnels }).connect();
    const { peer } = world;
    world.session.progress.tcp = STUCK_SOCKET;
    world.cause("silent host", 60_000);
    // At 100 kB/s a send buffer is full after 4 s. Without TLS a gateway then survives two write deadlines.
    world.publish(24_000);
    expect(world.peer).toBe(peer);
    world.publish(5_000);
    expect([world.peer === peer, world.dialer.isClosed]).toEqual([false, false]);
    expect(world.arrived.at(-1)).toBeGreaterThan(2_800);
  });

  test("what a peer had not confirmed is counted if the connection is closed", () => {
    const world = new Failing({ tunnels, servers: 1 }).connect();
    world.cause("busy", 60_000);
    world.publish(200);
    world.cause("black hole", 60_000);
    world.pass(30_000);
    world.dialer.send("-ERR 'Stale Connection'\r\n");
    world.pass(1_000);
    expect([world.dialer.isClosed, world.arrived.length, world.countedLost]).toEqual([true, 0, 20]);
  });
});

test("a connection is closed at once when the hosts of a region have crashed with their tunnels", () => {
  const world = new Failing({ delayMillis: 40 }).connect();
  for (const tunnel of world.far) tunnel.stop(false);
  for (const server of world.west.servers) server.kill();
  world.pass(2 * 90);
  expect(world.dialer.isClosed).toBe(true);
});

test("queue messages go to a congested region rather than to an unreachable one", () => {
  const world = new Failing({ rate: 200 });
  for (const region of [world.west, world.north]) region.toggle("APP jobs workers");
  world.connect();
  world.north.servers[0]!.freeze(60_000);
  world.publish(8_000, 8_000);
  expect(world.dialer.interest).toContain("APP jobs workers");
  expect(world.toNorth.current.interest).not.toContain("APP jobs workers");
});

test("a congested region gets its queue group back as soon as the other region loses it", () => {
  const group = "APP jobs workers";
  const world = new Failing({ rate: 200 });
  for (const region of [world.west, world.north]) region.toggle(group);
  world.connect().publish(2_000, 8_000);
  const hasGroup = () =>
    [world.dialer, world.toNorth.current].map(({ interest }) => interest.includes(group));
  expect(hasGroup()).toEqual([false, true]);
  world.north.toggle(group);
  while (hasGroup()[1]) world.pass(1);
  world.pass(1);
  expect(hasGroup()).toEqual([true, false]);
});

test.each([15, 30, 45])("a queue group is restored before its replacement closes (at %d ms)", (at) => {
  const group = "APP jobs workers";
  const world = new Failing({ rate: 200 });
  for (const region of [world.west, world.north]) region.toggle(group);
  world.connect().publish(2_000, 8_000);
  world.pass(at);
  expect(world.dialer.interest).not.toContain(group);
  const toNorth = world.toNorth.current;
  world.north.servers[0]!.kill();
  while (!toNorth.isClosed) world.pass(1);
  expect(world.dialer.interest).toContain(group);
});

test.each([1, 2, 3])(
  "a failover skips URLs from gossip if the region has its own password (seed %d)",
  (seed) => {
    const westUrls = ["west1", "west2"].map((host) => urlOf(`gateway:of-west@${host}`));
    const world = new Failing({ tunnels: "none", seed, westUrls });
    for (const server of world.west.servers) server.quirks = { pass: "of-west" };
    world.connect();
    world.wan[2]!.delayMillis = 1;
    world.cause("kill", 60_000);
    world.pass(1_000);
    expect([world.history("moved").length, world.dialer.isClosed]).toEqual([1, false]);
  },
);

test("after a failover, the next server does not learn URLs that have left the cluster", () => {
  const world = new Failing();
  const urls = world.east.identity.urls as string[];
  urls.push("east2:7222");
  world.connect();
  urls.pop();
  // The tunnel reads its server's current INFO when a remote server connects again.
  const restarted = world.others[0]!;
  restarted.kill();
  restarted.start();
  world.pass(3_000);
  using learn = spyOn(PlayedGateway.prototype, "learn");
  world.cause("kill", 60_000);
  world.pass(1_000);
  const infos = learn.mock.calls
    .map(([info]) => JSON.parse(info))
    .filter(({ gateway }) => gateway === "east");
  expect(
    infos.flatMap(({ gateway_urls }) => gateway_urls.filter((url: string) => url.startsWith("east"))),
  ).toEqual(urls);
});

test("messages pass soon after a long outage, even if only the peer's direction of the socket recovers", () => {
  const world = new Failing({ servers: 1, delayMillis: 200 }).connect();
  world.cause("black hole", 20_000);
  for (const { acceptor } of world.wan[0]!.connections) acceptor.pause();
  // The changes of interest keep the peer from falling silent again.
  for (let i = 0; i < 48; i++) {
    world.west.toggle(`APP other.${i}`);
    world.publish(500, 1);
  }
  world.pass(1_000);
  expectAllArrived(world);
});

// At 100 kB/s, a gateway without TLS closes after 24 s: 4 s fill its send buffer, and two deadlines follow.
test.each([
  { outageMillis: 28_000, progressMillis: 0, resume: true, isReplaced: true },
  { outageMillis: 10_000, progressMillis: 0, resume: true, isReplaced: true },
  { outageMillis: 0, progressMillis: 0, resume: true, isReplaced: true },
  { outageMillis: 28_000, progressMillis: 22_000, resume: true, isReplaced: false },
  { outageMillis: 28_000, progressMillis: 0, resume: false, isReplaced: false },
])("a stuck plain socket is replaced when a gateway's would be, and no sooner: %j", (row) => {
  const gateway = { link: { compression: "off", resume: row.resume } };
  const world = new Failing({ tunnels: "none", servers: 1, gateway }).connect();
  const { progress } = world.session;
  progress.tcp = STUCK_SOCKET;
  if (row.outageMillis > 0) world.cause("black hole", row.outageMillis);
  for (const { acceptor } of world.wan[0]!.connections) acceptor.pause();
  for (let millis = 1_000; millis <= 32_000; millis += 1_000) {
    if (millis === row.progressMillis || world.arrived.length > 0)
      progress.tcp = { ...STUCK_SOCKET, stuckSince: world.clock.now() };
    world.publish(1_000);
    if (millis === 23_000) expect(world.arrived).toEqual([]);
  }
  expect([world.arrived.at(-1)! > 3_000, world.dialer.isClosed]).toEqual([row.isReplaced, !row.resume]);
  expect(world.arrived).toEqual(world.arrived.toSorted((a, b) => a - b));
  // Pull requests from before this time are dropped once they have expired.
  if (row.isReplaced) expect(world.session.egress.queue!.unreachableUntil).toBeGreaterThan(0);
});

test("a plain socket that is no longer stuck is kept, even if its peer does not read", () => {
  const world = new Failing({ tunnels: "none", servers: 1 }).connect();
  world.session.progress.tcp = STUCK_SOCKET;
  world.cause("black hole", 28_000);
  for (const { acceptor } of world.wan[0]!.connections) acceptor.pause();
  world.publish(27_000);
  world.session.progress.tcp = { ...STUCK_SOCKET, isStuck: false, stuckSince: Number.POSITIVE_INFINITY };
  world.publish(4_000);
  expect([world.history("moved"), world.arrived, world.dialer.isClosed]).toEqual([[], [], false]);
});

test("a stuck plain socket is kept if it answers a PING before a new one works", () => {
  const world = new Failing({ tunnels: "none", servers: 1 }).connect();
  world.session.progress.tcp = STUCK_SOCKET;
  world.cause("black hole", 28_000);
  world.publish(32_000);
  world.pass(100);
  expect(world.history("moved")).toEqual([]);
  expectAllArrived(world);
});

test("a socket that has fully recovered from a long outage is kept", () => {
  const world = new Failing({ servers: 1, delayMillis: 200 }).connect();
  using continueLink = spyOn(DialedSession.prototype, "continueLink");
  world.cause("black hole", 20_000);
  world.publish(24_000, 1);
  world.pass(1_000);
  expectAllArrived(world);
  expect(continueLink.mock.calls.some(([earlier]) => earlier === world.session)).toBe(false);
});

test("a tunnel that dies after a long silence is left at once", () => {
  const world = new Failing().connect();
  world.cause("freeze tunnel", 60_000);
  world.publish(12_000, 1);
  world.cause("kill tunnel", 60_000);
  world.pass(1_000);
  expect([world.history("moved").length, world.dialer.isClosed]).toEqual([1, false]);
});

test.each([
  ["stop", 1],
  ["lame duck", 0],
] as const)("a host that falls silent during a %s causes %d failovers", (kind, moves) => {
  const world = new Failing().connect();
  const at = world.current;
  world.cause(kind, 60_000);
  while (world.connection.failover!.state !== "Draining") world.pass(1);
  // A stopping server closes its socket 5 ms after its announcement.
  world.pass(8);
  world.cause("silent host", 60_000, at);
  world.pass(8_000);
  expect([world.history("moved").length, world.dialer.isClosed]).toEqual([moves, false]);
});

test("messages stay in order if a server announces its shutdown and then pauses with its socket open", () => {
  const world = new Failing().connect();
  world.cause("busy", 5_000);
  world.publish(200, 1);
  world.peer.announce("SHUTDOWN");
  while (world.connection.failover!.state !== "Draining") world.pass(1);
  world.cause("silent host", 6_000);
  world.publish(7_000, 1);
  world.pass(1_000);
  expect(world.arrived).toEqual(Array.from({ length: world.sentCount }, (_, i) => i));
});

test("a frozen server gets only what its socket holds, once the local server has given it up as stale", () => {
  // The link carries half of the traffic, so both tunnels have a backlog.
  const world = new Failing({ rate: 500 }).connect();
  world.cause("freeze", 4_000);
  world.publish(2_500, 10_000);
  world.dialer.send("-ERR 'Stale Connection'\r\n");
  world.pass(1);
  world.dialer.end.end();
  world.pass(5_000);
  // The simulated socket holds one window on its way, and another one at the receiver.
  expect(world.arrived.length * 10_000).toBeLessThan(3 * WINDOW_BYTES);
});

test("a frozen server that is being left gets no backlog either, once it is given up as stale", () => {
  const world = new Failing().connect();
  world.cause("freeze", 4_000);
  world.publish(1_500, 10_000);
  world.remoteEnd.remoteEnd!.stop(world.near.tunnel.core.now());
  world.pass(500);
  expect(world.connection.failover!.state).toBe("Draining");
  world.dialer.send("-ERR 'Stale Connection'\r\n");
  world.pass(1);
  world.dialer.end.end();
  world.pass(5_000);
  expect(world.arrived.length * 10_000).toBeLessThan(3 * WINDOW_BYTES);
});

test("what a remote tunnel discards for a stale connection counts as unconfirmed", () => {
  const world = new Failing().connect();
  const { drops } = world.session.egress.queue!;
  world.cause("freeze", 60_000);
  world.publish(200);
  world.pass(10_000);
  world.dialer.send("-ERR 'Stale Connection'\r\n");
  world.pass(1_000);
  expect([world.arrived.length, drops.unconfirmedMessages, drops.messages]).toEqual([0, 20, 20]);
});

test("what the reset of a stale connection discards in a plain socket is counted", () => {
  const world = new Failing({ tunnels: "none", rate: 500 }).connect();
  const { drops } = world.connection.dialed!.egress.queue!;
  world.publish(1_000, 10_000);
  world.dialer.send("-ERR 'Stale Connection'\r\n");
  world.pass(1);
  world.dialer.end.end();
  world.pass(5_000);
  expect(world.arrived.length + drops.messages).toBeGreaterThanOrEqual(world.sentCount);
});

test("a failover does not wait for a dial that is open at our end only", () => {
  const world = new Failing({ tunnels: "none", servers: 2 }).connect();
  const next = world.others[0]!;
  next.kill();
  world.network.listen(next.name, 7222, () => {});
  world.cause("kill", 60_000);
  world.pass(500);
  next.start();
  world.pass(1_500);
  expect([world.history("moved").length, world.dialer.isClosed]).toEqual([1, false]);
});

test("a paused host is waited for as long as the nats-server's pings allow", () => {
  const world = new Failing().connect();
  world.cause("silent host", 70_000);
  world.publish(72_000, 1);
  world.pass(1_000);
  expectAllArrived(world);
});

test.each(["silent host", "freeze tunnel"] as const)("without link.resume, %p loses nothing", (kind) => {
  const world = new Failing({ gateway: { link: { resume: false, compression: 1 } } }).connect();
  world.cause(kind, 15_000);
  world.publish(16_000, 10);
  world.pass(1_000);
  expectAllArrived(world);
});

test("without TLS, a paused server whose socket is full is kept for two write deadlines", () => {
  const world = new Failing().connect();
  world.cause("freeze", 19_000);
  world.publish(20_000);
  world.pass(2_000);
  expectAllArrived(world);
});

test("the messages that wait for a blocked server in its tunnel go to the next server", () => {
  const world = new Failing().connect();
  world.cause("freeze", 60_000);
  world.publish(25_000);
  world.pass(2_000);
  expect(world.history("moved").length).toBe(1);
  // Only the contents of the simulated sockets are lost, which hold less than a second of these messages.
  expect(world.sentCount - world.arrived.length).toBeLessThan(200);
});

test("refused dials do not close a connection that is only silent", () => {
  const world = new Failing().connect();
  world.cause("black hole", 20_000);
  const unreachable = spyOn(world.network, "dial").mockImplementation(({ failed }) => {
    world.clock.after(10, () => failed("ECONNREFUSED"));
  });
  world.publish(20_000, 1);
  unreachable.mockRestore();
  world.pass(3_000);
  expectAllArrived(world);
});

test("a black hole of 3 s behind a load balancer loses nothing", () => {
  for (let seed = 1; seed <= 5; seed++) {
    const world = new Failing({ tunnels: "balanced", seed }).connect();
    world.cause("black hole", 3_000);
    world.publish(5_000, 10);
    world.pass(500);
    expectAllArrived(world);
    expect(world.history("paused")).toEqual(["Stale Connection"]);
  }
});

test.each(["reset", "black hole"] as const)("a link behind a load balancer is resumed after a %s", (kind) => {
  for (let seed = 1; seed <= 3; seed++) {
    const world = new Failing({ tunnels: "balanced", seed }).connect();
    world.publish(100, 10);
    world.cause(kind, 15_000);
    world.publish(100, 10);
    world.pass(17_000);
    expectAllArrived(world);
  }
});

test("a connection behind a load balancer leaves a killed tunnel within a second", () => {
  const world = new Failing({ tunnels: "balanced", delayMillis: 40 }).connect();
  world.cause("kill tunnel", 60_000);
  world.pass(1_000);
  expect(world.history("moved").length).toBe(1);
});

test("a refusing backend does not multiply the dials to a load balancer while the peer is alive", () => {
  const world = new Failing({ tunnels: "balanced", servers: 2 }).connect();
  world.cause("kill tunnel", 60_000, { server: 0, host: 1 - world.current.host });
  using dial = spyOn(world.network, "dial");
  world.cause("lame duck", 60_000);
  world.pass(4_000);
  // A search has four rounds per second.
  expect(dial.mock.calls.filter(([{ to }]) => to === "lb.west").length).toBeLessThanOrEqual(4 * 4);
});

test("a connection fails over if its tunnel answers, but has ended the link meanwhile", () => {
  const world = new Failing().connect();
  world.cause("partition", 2_000);
  world.pass(100);
  world.remoteEnd.abort("Destination Down");
  for (const server of world.others) server.kill();
  world.pass(4_000);
  expect([world.history("moved").length, world.dialer.isClosed]).toEqual([1, false]);
});

test("a server that pauses in lame duck mode is left only when it has read all its messages", () => {
  const world = new Failing().connect();
  const { peer } = world;
  world.cause("busy", 20_000);
  world.publish(1_000, 1);
  world.cause("lame duck", 60_000);
  world.publish(21_000, 1);
  world.pass(1_000);
  expect(world.peer).not.toBe(peer);
  expect(world.arrived).toEqual(Array.from({ length: world.sentCount }, (_, i) => i));
});

test("a pause of the remote tunnel does not close a link that cannot be resumed", () => {
  const world = new Failing({ gateway: { link: { resume: false } } }).connect();
  world.cause("silent host", 20_000);
  world.publish(22_000, 1);
  world.pass(1_000);
  expectAllArrived(world);
});

test("a stopping tunnel returns messages with control characters in their names", () => {
  const world = new Failing().connect();
  world.dialer.send(message("APP 0 a\fb"));
  world.cause("stop tunnel", 60_000);
  world.pass(3_000);
  expect([world.arrived, world.dialer.isClosed]).toEqual([[0], false]);
});

describe("the connection is closed, and its history says why", () => {
  function reasonOf(world: Failing): string {
    world.pass(1_000);
    expect([world.dialer.isClosed, world.history("moved")]).toEqual([true, []]);
    return world.history("closed").join();
  }

  test("if the remote tunnel fails before the login is answered", () => {
    const world = new Failing({ delayMillis: 150 });
    world.toWest.dial();
    world.passUntil(() => world.connections.size > 0 && world.session.isOpen);
    world.cause("kill tunnel", 60_000);
    world.pass(2_000);
    expect(reasonOf(world)).toContain("its login is not finished");
  });

  test.each([...BOTH])("if its server is older than 2.9, with tunnels: %s", (tunnels) => {
    const world = new Failing({ tunnels });
    for (const server of world.west.servers) server.quirks = { iom: false };
    expect(problemsOf(world.connect().near.core)).toMatchObject([
      { kind: "old remote server", notice: true },
    ]);
    world.cause("kill", 60_000);
    expect(reasonOf(world)).toContain("its server is older than 2.9");
  });

  test.each([{ iom: false }, { headers: false }])("if the next server has %j", (quirks) => {
    const world = new Failing().connect();
    for (const server of world.others) server.quirks = quirks;
    world.cause("kill", 60_000);
    expect(reasonOf(world)).toMatch(/cannot fail over to "west\d", which is older/);
  });

  test.each([...BOTH])("if links are not resumed, with tunnels: %s", (tunnels) => {
    const world = new Failing({ tunnels, gateway: { link: { resume: false } } });
    world.connect().cause("kill", 60_000);
    world.pass(1_000);
    expect([world.dialer.isClosed, world.history("moved")]).toEqual([true, []]);
  });

  test.each([...BOTH])("if its server sends an error, with tunnels: %s", (tunnels) => {
    const world = new Failing({ tunnels }).connect();
    for (const { peer } of world.peer.inbound) peer.send("-ERR 'Maximum Payload Violation'\r\n");
    expect(reasonOf(world)).toContain("Maximum Payload Violation");
    expect(world.dialer.got("-ERR")).toEqual(["'Maximum Payload Violation'"]);
  });
});

describe("the interest that consumers deliver to", () => {
  const ACK = "$JS.ACK.ORDERS.C.1.1.1.1.0";
  const OF_CONSUMERS = ["SHOP _INBOX.a.*", "SHOP push workers", "SHOP push.>"];

  function withConsumers(world = new Failing()) {
    world.west.toggle(...OF_CONSUMERS, "SHOP _INBOX.b.*", "SHOP events", "PAY push.>");
    const { dialer } = world.connect();
    const all = dialer.interest;
    const deliver = (subject: string) => dialer.send(message(`SHOP ${subject} ${ACK}`, 10));
    deliver("_INBOX.a.1");
    dialer.send(message(`SHOP push + ${ACK} workers`, 10) + message("SHOP events _INBOX.c", 10));
    world.pass(100);
    return { world, deliver, withdrawn: () => all.filter((each) => !dialer.interest.includes(each)) };
  }

  test("is withdrawn while the connection is reset, and no other", () => {
    const { world, deliver, withdrawn } = withConsumers();
    world.cause("partition", 20_000);
    world.pass(30);
    expect(withdrawn()).toEqual(OF_CONSUMERS.slice(0, 2));
    deliver("push.new");
    world.pass(10);
    expect(withdrawn()).toEqual(OF_CONSUMERS);
    world.pass(22_000);
    expect([withdrawn(), world.arrived.length, world.dialer.isClosed]).toEqual([[], 4, false]);
  });

  test.each([...BOTH])("waits until a server that was stale has had time to dial back: %s", (tunnels) => {
    const world = new Failing({ tunnels, servers: 1 });
    world.west.toggle("SHOP $JS.M.a", "SHOP $JS.M.ended", "PAY $JS.M.a");
    const { deliver } = withConsumers(world);
    const all = world.dialer.interest;
    const missing = () => all.filter((each) => !world.toWest.current.interest.includes(each));
    const reconnect = () => {
      const old = world.toWest.current;
      old.end.end();
      while (world.toWest.current === old || world.toWest.current.interest.length === 0) world.pass(10);
      world.pass(400);
    };
    world.cause("freeze", 9_000);
    deliver("$JS.M.a");
    deliver("$JS.M.ended");
    world.pass(3_000);
    world.dialer.send("-ERR 'Stale Connection'\r\n");
    world.pass(1);
    reconnect();
    expect(missing()).toEqual(["SHOP $JS.M.a", "SHOP $JS.M.ended"]);
    world.west.toggle("SHOP $JS.M.ended");
    world.pass(1_200);
    expect(missing()).toEqual(["SHOP $JS.M.a", "SHOP $JS.M.ended"]);
    world.pass(500);
    expect(missing()).toEqual(["SHOP $JS.M.ended"]);
    // A connection that closes for another reason causes no wait.
    world.toWest.current.send(message(`SHOP $JS.M.a ${ACK}`, 10));
    world.pass(100);
    reconnect();
    expect(missing()).toEqual(["SHOP $JS.M.ended"]);
  });

  test("comes back after a failover, unless it has ended meanwhile", () => {
    const { world, withdrawn } = withConsumers();
    world.cause("partition", 3_000);
    world.pass(1_500);
    world.cause("kill tunnel", 60_000);
    world.west.toggle("SHOP _INBOX.a.*");
    world.pass(6_000);
    expect([world.history("moved").length, withdrawn()]).toEqual([1, ["SHOP _INBOX.a.*"]]);
  });

  test.each([
    ["black hole", 20_000],
    ["freeze", 20_000],
  ] as const)("stays during a %s, in which a gateway would stay connected", (kind, millis) => {
    const { world } = withConsumers();
    world.cause(kind, millis);
    world.pass(25_000);
    expect(world.dialer.got("RS-")).toEqual([]);
  });

  test("is withdrawn in a silent outage once a gateway's write deadline would have passed", () => {
    const { world, withdrawn } = withConsumers();
    world.cause("black hole", 29_000);
    world.publish(2_000, 60_000);
    world.pass(19_000);
    expect(withdrawn()).toEqual([]);
    world.pass(4_000);
    expect(withdrawn()).toEqual(OF_CONSUMERS.slice(0, 2));
  });

  test("is withdrawn once a frozen server would have blocked a gateway for its write deadline", () => {
    const { world, withdrawn } = withConsumers(new Failing({ tunnels: "none" }));
    world.cause("freeze", 28_000);
    // About 1 MB, which fills the socket buffers of a connection with light traffic.
    world.publish(2_000, 5_000);
    world.pass(18_000);
    expect(withdrawn()).toEqual([]);
    world.pass(5_000);
    expect(withdrawn()).toEqual(OF_CONSUMERS.slice(0, 2));
    world.pass(5_000);
    expect([withdrawn(), world.history("moved"), world.dialer.isClosed]).toEqual([[], [], false]);
  });

  test("stays while one large message delays the heartbeats on a congested link", () => {
    const { world } = withConsumers(new Failing({ tunnels: "none", rate: 20 }));
    world.dialer.send(message("APP 0", 900_000) + message("APP 1", 900_000));
    world.pass(60_000);
    expect(world.dialer.got("RS-")).toEqual([]);
  });

  test("stays if only an early close could withdraw it from a frozen server", () => {
    const old = new Failing({ tunnels: "none" });
    for (const server of old.west.servers) server.quirks = { iom: false };
    const { world } = withConsumers(old);
    world.cause("freeze", 28_000);
    world.publish(2_000, 5_000);
    world.pass(28_000);
    expect([world.dialer.got("RS-"), world.dialer.isClosed]).toEqual([[], false]);
  });

  test("ends with the connection if the remote server is too old to list its interest", () => {
    const old = new Failing();
    for (const server of old.west.servers) server.quirks = { iom: false };
    const { world } = withConsumers(old);
    world.cause("partition", 20_000);
    world.pass(1_200);
    expect(world.history("closed").join()).toContain("consumers cannot be paused");
  });

  const PULL = "SHOP $JS.API.CONSUMER.MSG.NEXT.ORDERS";

  test("is withdrawn however many pull requests another account has sent", () => {
    const { world, withdrawn } = withConsumers();
    const subject = (i: number) => `APP $JS.API.CONSUMER.MSG.NEXT.${i}.${"x".repeat(1_000)}`;
    for (let i = 0; i < 300; i++) world.dialer.send(message(`${subject(i)} _INBOX.c`, 10));
    world.pass(1_000);
    world.cause("partition", 20_000);
    world.pass(100);
    expect(withdrawn()).toEqual(expect.arrayContaining(OF_CONSUMERS.slice(0, 2)));
  });

  test("includes pull requests to another JetStream domain", () => {
    const world = new Failing();
    const [pull, info] = ["SHOP $JS.edge.API.CONSUMER.MSG.NEXT.ORDERS.A", "SHOP $JS.edge.API.INFO"];
    const consumerApi = "SHOP $JS.edge.API.CONSUMER.>";
    world.west.toggle(consumerApi, info);
    const { dialer } = world.connect();
    const all = dialer.interest;
    for (const subject of [pull, info]) dialer.send(message(`${subject} _INBOX.c`, 10));
    world.pass(100);
    world.cause("partition", 5_000);
    world.pass(2_000);
    expect(all.filter((each) => !dialer.interest.includes(each))).toEqual([consumerApi]);
  });

  test.each([
    [{}, [`${PULL}.A`]],
    [{ iom: false }, []],
  ])("includes pull requests, which never close the connection: %j", (quirks, withdrawn) => {
    const world = new Failing();
    for (const server of world.west.servers) server.quirks = quirks;
    world.west.toggle(`${PULL}.A`, `${PULL}.B`);
    const { dialer } = world.connect();
    const all = dialer.interest;
    dialer.send(message(`${PULL}.A _INBOX.c`, 10));
    world.pass(100);
    world.cause("partition", 5_000);
    world.pass(2_000);
    expect(all.filter((each) => !dialer.interest.includes(each))).toEqual(withdrawn);
    world.pass(5_000);
    expect([dialer.interest, dialer.isClosed]).toEqual([all, false]);
  });
});
