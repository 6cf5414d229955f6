// A busy link gathers messages for a twentieth of its round trip; nothing else waits.

import { describe, expect, spyOn, test } from "bun:test";
import { NO_LINK } from "../../src/connection/session/session-link.ts";
import type { DialedSession } from "../../src/tunnel/sockets/dialed-session.ts";
import { BATCH_BYTES, BURST_BATCHES } from "../../src/wan/queueing/constants.ts";
import { READS_MILLIS } from "../simulation/process.ts";
import { message, Tunneled } from "./tunneled.ts";

const STEP_MILLIS = 0.05;
/** The longest way from a nats-server to the output of its tunnel, if nothing waits. */
const TURN_MILLIS = 0.2 + READS_MILLIS + STEP_MILLIS;
const SMALL = message("APP x", 100);

/** Two tunnels that have measured their round trip. */
class Batching extends Tunneled {
  readonly ends: ReturnType<Tunneled["connect"]>;
  readonly dialed: DialedSession;

  /** The first heartbeat of an idle link comes after 5 s. */
  constructor(roundTripMillis: number, ageMillis = 8_000) {
    super();
    Object.assign(this.wan, { delayMillis: roundTripMillis / 2, window: 2 ** 24 });
    const { dialer } = this.connect();
    this.pass(ageMillis);
    this.ends = { dialer, acceptor: this.accepted.west.findLast(({ lines }) => lines.length > 0)! };
    this.dialed = this.east.tunnel.connectionsOf("west", "outbound")[0]!.dialed!;
  }

  /** Sends two messages a millisecond. Returns how many writes took them to the WAN. */
  stream(millis: number): number {
    using consumed = spyOn(this.dialed.egress, "consumed");
    for (let passed = 0; passed < millis; passed += 0.5) {
      this.ends.dialer.send(SMALL);
      this.pass(0.5);
    }
    return consumed.mock.calls.length;
  }

  /** Returns how long it takes until the local tunnel has written these bytes. */
  delayOf(text: string): number {
    const { egress } = this.dialed;
    const [begun, end] = [this.clock.now(), egress.position + text.length];
    this.ends.dialer.send(text);
    while (egress.sentBytes < end && this.clock.now() - begun < 1_000) this.pass(STEP_MILLIS);
    return this.clock.now() - begun;
  }

  /** The delays of messages that each follow the write of the one before. */
  delays(count: number): number[] {
    return Array.from({ length: count }, () => this.delayOf(SMALL));
  }

  /** Messages then gather in the output, as in a router. */
  alwaysReading(): this {
    this.dialed.egress.soleSource = null;
    return this;
  }

  /** Makes the link busy, and returns at the start of a window. */
  busy(): this {
    this.delays(10 * BURST_BATCHES);
    return this;
  }
}

describe("a busy link", () => {
  test.each([
    [40, 2],
    [80, 4],
    [300, 4],
  ])("with a round trip of %d ms writes once in %d ms", (roundTripMillis, windowMillis) => {
    const world = new Batching(roundTripMillis).busy();
    // The simulated end of a turn comes up to 1 ms late, twice for a message that waits.
    expect(Math.max(...world.delays(100))).toBeLessThan(windowMillis + 2 * TURN_MILLIS);
    expect(world.stream(400)).toBeWithin(350 / windowMillis, 440 / windowMillis);
    world.pass(500);
    expect(world.ends.acceptor.messages).toHaveLength(10 * BURST_BATCHES + 100 + 800);
  });

  test("with a round trip below 20 ms does not wait", () => {
    expect(Math.max(...new Batching(15).delays(100))).toBeLessThan(TURN_MILLIS);
  });

  test.each([
    ["a PING", "PING\r\n"],
    ["a message before a PING", `${SMALL}PING\r\n`],
    ["a full batch", message("APP x", BATCH_BYTES - 100) + SMALL],
  ])("sends %s as soon as it is read", (_, text) => {
    const world = new Batching(80).alwaysReading();
    for (let i = 0; i < 5; i++) expect(world.busy().delayOf(text)).toBeLessThan(TURN_MILLIS + 0.7);
  });

  test("leaves its nats-server unread in a window, and a PING waits no longer", () => {
    const readsOf = (world: Batching): number => {
      using read = spyOn(world.busy().dialed.opposite!, "read");
      world.stream(400);
      return new Set(read.mock.calls.map(([, now]) => now)).size;
    };
    const world = new Batching(80);
    expect(readsOf(world)).toBeLessThan(readsOf(new Batching(80).alwaysReading()) / 2);
    expect(world.busy().delayOf("PING\r\n")).toBeLessThan(4 + TURN_MILLIS);
  });

  test("sends what it has gathered at once when its nats-server closes", () => {
    const world = new Batching(80).alwaysReading().busy();
    world.clock.after(0.1, () => world.ends.dialer.end.end());
    expect(world.delayOf(message("APP last"))).toBeLessThan(2 * TURN_MILLIS);
    world.pass(1_000);
    expect(world.ends.acceptor.messages.at(-1)).toBe("APP last");
    expect(world.ends.acceptor.isClosed).toBe(true);
  });

  test("does not hold back what has waited for the socket", () => {
    const world = new Batching(80).alwaysReading();
    for (let i = 0; i < 5; i++) {
      const { dialed } = world.busy();
      const { link } = dialed;
      dialed.attached({ ...NO_LINK, blockedSince: world.clock.now() });
      expect(world.delayOf(SMALL)).toBeLessThan(TURN_MILLIS);
      dialed.attached(link);
    }
  });

  test("is quiet again soon after a flood", () => {
    const world = new Batching(80).busy();
    for (let i = 0; i < 100; i++) world.delayOf(message("APP x", BATCH_BYTES - 100) + SMALL);
    world.pass(10);
    expect(world.delayOf(SMALL)).toBeLessThan(TURN_MILLIS);
  });

  test("moves nothing to the flow queue, except at its heartbeat", () => {
    const world = new Batching(80).busy();
    using add = spyOn(world.dialed.egress.queue!, "add");
    world.stream(1_000);
    expect(add.mock.calls.length).toBeLessThanOrEqual(2);
  });
});

describe("a quiet link", () => {
  test("sends a burst of messages without a wait", () => {
    expect(Math.max(...new Batching(80).delays(BURST_BATCHES))).toBeLessThan(TURN_MILLIS);
  });

  test("sends a request at once, although another message has just left", () => {
    const world = new Batching(80);
    for (let round = 0; round < 100; round++) {
      expect(Math.max(...world.delays(2))).toBeLessThan(TURN_MILLIS);
      world.pass(10);
    }
  });
});

describe("the round trip", () => {
  test("does not delay writes while it is unknown", () => {
    const world = new Batching(300, 2_000);
    expect(Math.max(...world.delays(100))).toBeLessThan(TURN_MILLIS);
    expect(world.dialed.keepalive.pongs).toBe(0);
  });

  test("does not lengthen the batch window when it grows", () => {
    const world = new Batching(10);
    world.wan.delayMillis = 100;
    world.pass(30_000);
    expect(world.dialed.keepalive.distanceMillis).toBeGreaterThan(200);
    expect(Math.max(...world.delays(100))).toBeLessThan(TURN_MILLIS);
  });

  test("is taken from the kernel if every PING has waited behind a backlog", () => {
    const world = new Batching(80);
    const tcp = {
      isStuck: false,
      stuckSince: Number.POSITIVE_INFINITY,
      sendBufferBytes: 0,
      rttMillis: 80,
      shortestRttMillis: 2,
      bytesPerSecond: 0,
      retransmitted: 0,
    };
    world.dialed.progress.tcp = tcp;
    expect(Math.max(...world.delays(100))).toBeLessThan(TURN_MILLIS);
  });
});
