// A busy router sleeps between its turns for a twentieth of the round trip to the nearest region. A quiet
// one never does, and neither does one whose local clients exchange messages.

import { describe, expect, spyOn, test } from "bun:test";
import { coreOptions } from "../../../src/appliance/core-options.ts";
import { readConfiguration } from "../../../src/config/read/read.ts";
import { wholeInterest } from "../../lab/raw/raw-gateway.ts";
import { READS_MILLIS } from "../../simulation/process.ts";
import { CLIENT_PORT, LEAF_PORT, ROUTE_PORT, SimulatedServer } from "../../simulation/server.ts";
import { connectOf, routeInfoOf } from "../../support/test-server.ts";
import { CLUSTER_PORT, LOGIN, type Peer, Tunneled } from "../../tunnel/tunneled.ts";

const STEP_MILLIS = 0.05;
/** The longest way from one local client to another, if nothing waits. */
const LOCAL_MILLIS = 0.2 + READS_MILLIS + 2 * STEP_MILLIS;

/** A box that dials the nats-server of west. */
class Box extends SimulatedServer {
  protected coreOptions(serverId: string) {
    const urls = [`nats://${LOGIN.user}:${LOGIN.pass}@west:${CLUSTER_PORT}`];
    const gateway = { name: "north", listen: "0.0.0.0:7222", gateways: [{ name: "west", urls }] };
    const cluster = { name: "north", port: ROUTE_PORT };
    const text = JSON.stringify({ gateway, cluster, leafnodes: { port: LEAF_PORT, compression: "off" } });
    const { configuration } = readConfiguration(text, { file: "", environment: {} });
    return { ...coreOptions(configuration, serverId), cacheSlots: 64, fastPath: false };
  }
}

/** West subscribes to `x`. */
class Paced extends Tunneled {
  readonly box = new Box(this, "north");
  readonly region: Peer;
  readonly sender: Peer;
  readonly #local: readonly [Peer, Peer];

  constructor(roundTripMillis: number) {
    super();
    this.path("north", "west", roundTripMillis / 2).window = 2 ** 24;
    this.box.start();
    this.pass(5_000);
    this.region = this.accepted.west.findLast(({ lines }) => lines.length > 0)!;
    this.region.send(wholeInterest("west", "$G", ["x"]));
    this.sender = this.client();
    this.#local = [this.client(), this.client("SUB local 1\r\n")];
    this.pass(1_000);
  }

  get sleeps() {
    return this.box.process.sleeps;
  }

  client(lines = ""): Peer {
    const client = this.open("client", "north", CLIENT_PORT)!;
    client.send(`CONNECT {"verbose":false}\r\n${lines}`);
    return client;
  }

  /** An edge server in the box's own network, which answers each PING only after this time. */
  pretender(millis: number, name = "edge"): Peer {
    const edge = this.open("edge", "north", LEAF_PORT)!;
    edge.onLine = ({ verb }) => verb === "PING" && this.clock.after(millis, () => edge.send("PONG\r\n"));
    edge.send(`${connectOf(name)}\r\nLS+ y\r\n`);
    this.pass(5_000);
    return edge;
  }

  /** Another box of the same cluster. */
  route(): Peer {
    const route = this.open("other", "north", ROUTE_PORT)!;
    const cluster = "north";
    route.send(`CONNECT ${JSON.stringify({ name: "Nother", cluster })}\r\n`);
    route.send(`${routeInfoOf("other", { cluster })}\r\n`);
    this.pass(500);
    expect(this.box.core.routes.servers).toHaveLength(1);
    return route;
  }

  /** Lets `peer` send four messages per millisecond from now on. */
  stream(millis: number, peer = this.sender, line = "PUB x 1\r\n.\r\n"): this {
    for (let at = 0; at < millis; at += 0.25) this.clock.after(at, () => peer.send(line));
    return this;
  }

  /** Returns how long a message takes from one local client to another. */
  localDelay(): number {
    const [publisher, subscriber] = this.#local;
    const [begun, count] = [this.clock.now(), subscriber.messages.length];
    publisher.send("PUB local 0\r\n\r\n");
    while (subscriber.messages.length === count) this.pass(STEP_MILLIS);
    return this.clock.now() - begun;
  }
}

describe("a busy router", () => {
  test.each([
    [40, 2],
    [300, 4],
  ])(
    "with a round trip of %d ms takes one turn and makes one write in %d ms",
    (roundTripMillis, windowMillis) => {
      const world = new Paced(roundTripMillis).stream(400);
      using turn = spyOn(world.box.driver, "turn");
      const arrivals = new Set<number>();
      const delays: number[] = [];
      const begun = world.clock.now() + roundTripMillis / 2;
      world.region.onLine = ({ verb }) => {
        if (verb !== "RMSG") return;
        arrivals.add(world.clock.now());
        delays.push(world.clock.now() - begun - delays.length / 4);
      };
      world.pass(400);
      expect(turn.mock.calls.length).toBeWithin(350 / windowMillis, 520 / windowMillis);
      world.pass(400);
      expect(delays).toHaveLength(1_600);
      expect(arrivals.size).toBeWithin(350 / windowMillis, 480 / windowMillis);
      expect(delays.sort((one, other) => one - other)[800]).toBeLessThan(windowMillis);
    },
  );

  test("does not sleep if the nearest region is less than 20 ms away", () => {
    const world = new Paced(15).stream(400);
    world.pass(500);
    expect(world.sleeps).toEqual([]);
  });

  test("adds no delay to steady local traffic, and still gathers its writes to the region", () => {
    const world = new Paced(80);
    const arrivals = new Set<number>();
    world.region.onLine = () => arrivals.add(world.clock.now());
    world.localDelay();
    world.stream(1_000);
    for (let round = 0; round < 12; round++) {
      world.pass(90);
      expect(world.localDelay()).toBeLessThan(LOCAL_MILLIS);
    }
    expect(world.sleeps).toEqual([]);
    expect(arrivals.size).toBeWithin(220, 300);
  });

  test("delays a rare local message by at most one window", () => {
    const world = new Paced(80).stream(3_000);
    const delays = Array.from({ length: 10 }, () => {
      world.pass(250.3);
      return world.localDelay();
    });
    expect(Math.max(...delays)).toBeWithin(LOCAL_MILLIS, 4 + LOCAL_MILLIS);
  });

  test.each(["clients", "edge servers"])("sleeps although near %s send keepalive PINGs", (kind) => {
    const world = new Paced(80);
    const peers = Array.from({ length: 20 }, (_, at) => {
      return kind === "clients" ? world.client() : world.pretender(0, `edge-${at}`);
    });
    world.pass(500);
    world.stream(1_000);
    for (const peer of peers) {
      peer.send("PING\r\n");
      world.pass(50);
    }
    expect(world.sleeps.length).toBeGreaterThan(200);
  });

  test("sleeps although another box sends its keepalive PING together with that of its link watch", () => {
    const world = new Paced(80);
    const route = world.route();
    world.stream(200).pass(100);
    const before = world.sleeps.length;
    route.send("PING\r\nPING\r\n");
    world.pass(100);
    expect(world.sleeps.length - before).toBeGreaterThan(20);
  });

  test("does not delay a client that flushes again and again", () => {
    const world = new Paced(80);
    const client = world.client("PING\r\n");
    world.stream(1_000).stream(1_000, client, "PING\r\n").pass(1_000);
    expect(world.sleeps).toEqual([]);
  });

  test("does not sleep after it has read a full batch", () => {
    const world = new Paced(80);
    Object.assign(world.path("client", "north"), { window: 2 ** 24, rate: 1e9 });
    world.stream(40, world.sender, `PUB x 65536\r\n${".".repeat(65_536)}\r\n`).pass(40);
    expect(world.sleeps).toEqual([]);
  });

  test("wakes up for each tick", () => {
    const world = new Paced(300).stream(1_000);
    using tick = spyOn(world.box.driver, "tick");
    world.pass(300);
    const extraAt = world.clock.now() + 50;
    world.box.driver.wakeIn(50);
    world.pass(700);
    const times = tick.mock.calls.map(([now]) => now);
    expect(times).toContainEqual(expect.closeTo(extraAt));
    const regular = times.filter((time) => Math.abs(time - extraAt) > 0.01);
    expect(regular.length).toBeGreaterThan(7);
    for (const [index, time] of regular.slice(1).entries()) expect(time - regular[index]!).toBeCloseTo(100);
  });
});

test("a quiet router never sleeps", () => {
  const world = new Paced(80);
  for (let round = 0; round < 100; round++) world.stream(0.5).pass(10);
  expect(world.sleeps).toEqual([]);
});

test.each([
  [10, 0],
  [40, 2],
])(
  "an edge server cannot lengthen the sleep of a box %d ms from its region",
  (roundTripMillis, windowMillis) => {
    const world = new Paced(roundTripMillis);
    const edge = world.pretender(500);
    world.client("SUB z 1\r\n");
    world.pass(500);
    world.stream(400, edge, "LMSG z 1\r\n.\r\n").pass(500);
    const [leaf] = [...world.box.core.sessions.values()].filter(({ label }) => label === "lid");
    expect(leaf!.keepalive.shortestMillis).toBeGreaterThan(500);
    expect(Math.max(0, ...world.sleeps.map(({ millis }) => millis))).toBeWithin(
      windowMillis * 0.5,
      windowMillis + 0.1,
    );
  },
);
