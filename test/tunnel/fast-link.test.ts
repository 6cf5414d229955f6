// A tunnel on a link that keeps up: what passes, when it compresses, and what it says about its own load.

import { describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import * as fc from "fast-check";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import { problemsOf } from "../../src/monitoring/status/problems/problems.ts";
import { TrafficPeriods } from "../../src/monitoring/status/traffic/periods.ts";
import { trafficOf } from "../../src/monitoring/status/traffic/report.ts";
import { EncoderPool } from "../../src/wan/compression/compression.ts";
import { FrameType } from "../../src/wan/frame.ts";
import { ChunkWriter } from "../../src/wan/resumption/chunk-writer.ts";
import { message, type Peer, Tunneled } from "./tunneled.ts";

setDefaultTimeout(120_000);

describe.each([
  ["without rules", {}, {}],
  ["without compression", { gateway: { link: { compression: "off" } } }, {}],
  ["with rules at the sending tunnel", { entry: { deny: ["secret"] } }, {}],
  ["with rules at the receiving tunnel", {}, { entry: { deny: ["secret"] } }],
])("%s,", (title, east, west) => {
  const messages = fc.array(
    fc.record({
      account: fc.constantFrom("APP", "APP", "OTHER"),
      subject: fc.constantFrom("a", "a.b", "secret"),
      rest: fc.constantFrom([], ["reply"], ["+", "reply", "group"], ["|", "group"]),
      header: fc.constantFrom("", "", "NATS/1.0\r\nKey: value\r\n\r\n"),
      body: fc.constantFrom("", "x", "\r\nRMSG APP a 0\r\n\r\n", "y".repeat(3_000), "z".repeat(70_000)),
      spelling: fc.constantFrom("usual", "usual", "usual", "lower case", "tabs"),
      before: fc.constantFrom("", "", "", "PING\r\n"),
    }),
    { maxLength: 30 },
  );
  type Message = typeof messages extends fc.Arbitrary<(infer Each)[]> ? Each : never;

  function argumentsOf({ account, subject, rest, header, body }: Message): string[] {
    const sizes = header === "" ? [body.length] : [header.length, header.length + body.length];
    return [account, subject, ...rest, ...sizes.map(String)];
  }

  function textOf(each: Message): string {
    const { header, body, spelling, before } = each;
    const verb = header === "" ? "RMSG" : "HMSG";
    const words = [spelling === "lower case" ? verb.toLowerCase() : verb, ...argumentsOf(each)];
    return `${before}${words.join(spelling === "tabs" ? " \t" : " ")}\r\n${header}${body}\r\n`;
  }

  /** Half of the inputs end with a malformed frame. */
  const ending = fc.oneof(
    fc.constant(""),
    fc.constantFrom("RMSG APP a 1\r\nxx\r\n", "RMSG APP a one\r\n", "HMSG APP a 3 2\r\nxx\r\n", "SEND a\r\n"),
  );

  test("the peer gets the same messages and errors, however the input is split", async () => {
    const world = new Tunneled(east, west);
    Object.assign(world.wan, { window: 2 ** 24 });
    const deliver = (pieces: readonly string[]) => {
      const { dialer, acceptor } = world.connect();
      for (const piece of pieces) {
        dialer.send(piece);
        world.pass(2);
      }
      world.pass(300);
      const received = acceptor.lines.filter(({ size }) => size >= 0);
      const outcome = { isClosed: dialer.isClosed, errors: dialer.got("-ERR") };
      dialer.end.terminate();
      return { received: received.map(({ rest, header, body }) => [rest, header, body]), outcome };
    };
    const cuts = fc.array(fc.nat(), { maxLength: 12 });
    const property = fc.property(messages, ending, cuts, (sent, malformed, numbers) => {
      const texts = [...sent.map(textOf), malformed];
      const text = texts.join("");
      // Most cuts are in or near a control line, where the parser has something to decide.
      const startOf = (index: number): number => texts.slice(0, index % texts.length).join("").length;
      const ends = numbers.map((number) => startOf(number) + ((number >> 8) % 48)).sort((a, b) => a - b);
      const split = deliver([0, ...ends].map((from, at) => text.slice(from, ends[at])));
      const whole = deliver([text]);
      const passed = sent.filter(({ subject }) => subject !== "secret" || !title.startsWith("with rules"));
      const expected = passed.map((each) => [argumentsOf(each).join(" "), each.header, each.body]);
      // Accounts have no order among each other.
      const byAccount = (all: string[][]) => Object.groupBy(all, ([rest]) => rest!.split(" ")[0]!);
      for (const { received } of [split, whole]) expect(byAccount(received)).toEqual(byAccount(expected));
      expect(split.outcome).toEqual(whole.outcome);
      expect(split.outcome.isClosed).toBe(malformed !== "");
    });
    await fc.assert(property, { numRuns: 25 });
  });
});

class FastLink extends Tunneled {
  readonly dialer: Peer;

  constructor(roundTripMillis: number) {
    super();
    Object.assign(this.wan, { delayMillis: roundTripMillis / 2, window: 2 ** 24 });
    this.dialer = this.connect().dialer;
    const { dialer } = this;
    dialer.onLine = ({ verb }) => verb === "PING" && dialer.send("PONG\r\n");
    dialer.send(message("SYS x", 1));
    this.pass(20_000);
  }

  /** Sends compressible messages, while the tunnel waits for a core for `busyShare` of the time. Returns
   *  whether those of the last second were compressed. */
  compresses(seconds: number, busyShare = 0): boolean {
    const { egress } = this.east.tunnel.connectionsOf("west", "outbound")[0]!.dialed!;
    let before = 0;
    for (let step = 10 * seconds; step > 0; step--) {
      if (step === 10) before = egress.wireBytes;
      this.dialer.send(message("APP x", 1_000));
      this.east.driver.ticker.busyMillis += 100 * busyShare;
      this.pass(100);
    }
    return egress.wireBytes - before < 5_000;
  }

  get problems(): string[] {
    return problemsOf(this.east.core).map(({ kind }) => kind);
  }
}

test("a link without a delay is not compressed, even if its PINGs come to wait behind a load", () => {
  const world = new FastLink(1);
  expect(world.compresses(2)).toBe(false);
  world.path("west", "gw.west", 50);
  expect(world.compresses(60)).toBe(false);
});

test("compression gives way while the tunnel waits for a core, and status names it as the bottleneck", () => {
  const world = new FastLink(20);
  expect([world.compresses(15, 0.6), world.problems]).toEqual([true, []]);
  expect([world.compresses(15, 1), world.problems]).toEqual([false, ["tunnel at capacity"]]);
  expect([world.compresses(15), world.problems]).toEqual([true, []]);
});

test("a large message crosses whole while the link is fast, and in fragments once it has been quiet", () => {
  const world = new FastLink(1);
  const isFragmented = (): boolean => {
    using fragments = spyOn(ChunkWriter.prototype, "writeFragment");
    world.dialer.send(message("APP large", 100_000));
    world.pass(20);
    return fragments.mock.calls.length > 0;
  };
  for (let step = 0; step < 100; step++) {
    world.dialer.send(message("APP x", 10_000).repeat(10));
    world.pass(5);
  }
  expect(isFragmented()).toBe(false);
  world.pass(3_000);
  expect(isFragmented()).toBe(true);
});

test("compression that is turned on in the middle of a message begins with a later line", () => {
  const frames: number[] = [];
  const writer = new ChunkWriter(
    { write: (frame) => void frames.push(frame) },
    () => false,
    new EncoderPool(),
  );
  const forged = message("OTHER x");
  const bytes = Buffer.from(`RMSG APP x ${forged.length}\r\n${forged}\r\n`);
  const payloadAt = bytes.indexOf("RMSG OTHER");
  writer.write(bytes, 0, payloadAt, 0);
  writer.write(bytes, payloadAt, bytes.length, 1);
  writer.endOfLine();
  writer.write(bytes, 0, bytes.length, 1);
  expect(frames).toEqual([FrameType.Plain, FrameType.Plain, FrameType.Compressed]);
});

test("heavy traffic is counted as a sample, but every denied message is counted", () => {
  const world = new Tunneled({ entry: { deny: ["secret"] } });
  const periods = TrafficPeriods.start(world.east.core)!;
  const { dialer } = world.connect();
  const subjects = Array.from({ length: 1_000 }, (_, at) => (at % 100 === 0 ? "rare" : "bulk"));
  const batch = [...subjects, "secret"].map((subject) => message(`APP ${subject}`, 1)).join("");
  for (let round = 0; round < 300; round++) {
    dialer.send(batch);
    world.pass(2);
  }
  const { rows } = runAtOnce(trafficOf(world.east.core, periods, { period: "minute" }));
  const counts = Object.fromEntries(rows.map(({ pattern, messages }) => [pattern, messages]));
  expect(counts["secret"]).toBe(300);
  expect(counts["bulk"]).toBeWithin(295_000, 299_000);
  expect(counts["rare"]).toBeWithin(2_700, 3_300);
  expect([counts["bulk"], counts["rare"]]).not.toEqual([297_000, 3_000]);
});

test("light traffic is counted exactly, however small a message is beside the others", () => {
  const world = new Tunneled();
  const periods = TrafficPeriods.start(world.east.core)!;
  const { dialer } = world.connect();
  for (let round = 0; round < 100; round++) {
    dialer.send(message("APP bulk", 20_000) + message("APP small", 0).repeat(3));
    world.pass(2);
  }
  const { rows } = runAtOnce(trafficOf(world.east.core, periods, { period: "minute" }));
  const counts = Object.fromEntries(rows.map(({ pattern, messages }) => [pattern, messages]));
  expect(counts).toEqual({ bulk: 100, small: 300 });
});
