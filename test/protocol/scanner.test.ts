// The common behaviour of all parsers: limited memory, large frames, long lines, one receive window for many
// streams, positions.

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import type { LineReader } from "../../src/protocol/line-reader.ts";
import { Op } from "../../src/protocol/op.ts";
import { anyCuts, byteByByte, bytes, cutAt, inChunksOf, joined, latin } from "../support/bytes.ts";
import { anyGarbage, anyLines } from "../support/protocol-lines.ts";
import {
  Desk,
  type Fault,
  type Message,
  type Protocol,
  type Reading,
  readAll,
  readChunk,
  sense,
  type Take,
  takeClient,
  takeServer,
} from "../support/readings.ts";

const KIB = 1024;
/** Maximum number of bytes kept for an idle peer. */
const QUIET_BYTES = 64 * KIB + 1;

/** Bytes that repeat only after a long distance, so that moved data is detected. */
function pattern(length: number): Uint8Array {
  const out = new Uint8Array(length);
  for (let i = 0; i < length; i++) out[i] = (i * 31 + (i >>> 8) * 7 + (i >>> 16)) & 0xff;
  return out;
}

/** Parses like readAll, and returns the maximum number of bytes held. */
function readHolding(reader: LineReader, take: Take, chunks: readonly Uint8Array[]) {
  const readings = [];
  let most = 0;
  for (const chunk of chunks) {
    readings.push(...readChunk(reader, take, chunk.slice()));
    most = Math.max(most, reader.heldBytes);
  }
  return { readings, most };
}

test("a message larger than the receive window arrives whole, and its memory is released", () => {
  const body = pattern(3_000_000);
  const line = bytes(`RMSG ACC big ${body.length}\r\n`);
  const whole = joined([bytes("PING\r\n"), line, body, bytes("\r\nPING\r\nRMSG ACC a 2\r\nhi\r\n")]);
  const reader = new Desk().gateway();
  const { readings, most } = readHolding(reader, takeServer, inChunksOf(whole, 64 * KIB));
  expect(readings.map(({ op }) => op)).toEqual(["Ping", "Message", "Ping", "Message"]);
  expect((readings[1] as Message).payload.length).toBe(body.length);
  expect((readings[1] as Message).payload === latin(body)).toBe(true);
  expect((readings[3] as Message).payload).toBe("hi");
  expect(most).toBeGreaterThan(2_000_000);
  expect(most).toBeLessThan(body.length + 64 * KIB);
  expect(reader.heldBytes).toBeLessThanOrEqual(QUIET_BYTES);
});

test("a connection that is idle after a large message uses no memory for it", () => {
  const reader = new Desk().gateway();
  const whole = joined([bytes("RMSG ACC big 2000000\r\n"), pattern(2_000_000), bytes("\r\n")]);
  expect(readHolding(reader, takeServer, inChunksOf(whole, 100_000)).readings).toHaveLength(1);
  expect(reader.heldBytes).toBeLessThanOrEqual(QUIET_BYTES);
});

test("memory for a large message is allocated as its bytes arrive", () => {
  const reader = new Desk().gateway();
  readAll(reader, takeServer, [bytes("RMSG ACC big 50000000\r\n"), pattern(1_000)]);
  expect(reader.heldBytes).toBeLessThan(4 * KIB);
});

test("frames of about the window size arrive whole however they are split", () => {
  const window = 1024 * KIB;
  for (const size of [window - 40, window - 20, window - 18, window - 17, window - 16, window, window + 1]) {
    const body = pattern(size);
    const whole = joined([bytes(`RMSG ACC a ${size}\r\n`), body, bytes("\r\nPING\r\n")]);
    for (const part of [100_000, 512 * KIB, 700_001, whole.length]) {
      const [message, ping] = readAll(new Desk().gateway(), takeServer, inChunksOf(whole, part), () => true);
      expect([size, part, (message as Message).payload === latin(body), ping?.op]).toEqual([
        size,
        part,
        true,
        "Ping",
      ]);
    }
  }
});

test("a chunk larger than the window is parsed to its end", () => {
  const one = joined([bytes("RMSG ACC a 1000\r\n"), pattern(1_000), bytes("\r\n")]);
  const whole = joined(Array.from({ length: 3_000 }, () => one));
  const readings = readAll(new Desk().gateway(), takeServer, [whole], () => true);
  expect(readings).toHaveLength(3_000);
  expect(new Set((readings as Message[]).map(({ payload }) => payload)).size).toBe(1);
});

test("a payload over the limit is refused before it is received", () => {
  for (const [protocol, line] of [
    ["gateway", "RMSG ACC a 1001\r\n"],
    ["gateway", "HMSG ACC a 5 1001\r\n"],
    ["gateway", "RMSG ACC a | q 1001\r\n"],
    ["leaf", "LMSG a re 1001\r\n"],
    ["client", "PUB a 1001\r\n"],
  ] as const) {
    for (const warm of ["", "PING\r\n"]) {
      const reader = new Desk()[protocol](1_000);
      const readings = readAll(reader, takeServer, [bytes(warm + line)]);
      expect(readings.at(-1)).toEqual({ op: "Broken", fault: "payload-too-large", offset: warm.length });
      expect(reader.heldBytes).toBe(0);
    }
  }
  const allowed = joined([bytes("RMSG ACC a 1000\r\n"), pattern(1_000), bytes("\r\n")]);
  expect(readAll(new Desk().gateway(1_000), takeServer, [allowed])[0]!.op).toBe("Message");
});

/** A PUB whose line, with its CR, has this many bytes. */
function pubOf(lineBytes: number): string {
  return `PUB ${"s".repeat(lineBytes - "PUB  2\r".length)} 2\r\nhi\r\n`;
}

test("a line may have the maximum length and no more, whatever its format and chunks", () => {
  for (const [length, op] of [
    [4095, "Message"],
    [4096, "Message"],
    [4097, "Broken"],
    [4098, "Broken"],
    [9000, "Broken"],
  ] as const) {
    for (const text of [pubOf(length), pubOf(length - 1).replace("PUB ", "PUB  ")]) {
      const whole = bytes(text);
      const cuts = [4094, 4095, 4096, 4097, 4098, 4099].map((at) => cutAt(whole, [at]));
      for (const chunks of [[whole], byteByByte(whole), ...cuts]) {
        const readings = readAll(new Desk().client(), takeClient, chunks);
        expect([length, readings.length, readings[0]!.op]).toEqual([length, 1, op]);
        if (op === "Broken") expect((readings[0] as Fault).fault).toBe("line-too-long");
      }
    }
  }
});

test("a server's line may have the maximum length and no more, whatever its format", () => {
  for (const [length, op] of [
    [200, "Message"],
    [201, "Broken"],
  ] as const) {
    for (const [protocol, verb] of [
      ["gateway", "RMSG ACC "],
      ["gateway", "RMSG  ACC "],
      ["leaf", "LMSG "],
      ["leaf", "LMSG  "],
    ] as const) {
      const text = `${verb}${"s".repeat(length - `${verb} 2\r`.length)} 2\r\nhi\r\n`;
      for (const chunks of [[bytes(text)], byteByByte(bytes(text))]) {
        const reader = new Desk()[protocol]();
        reader.lineMax = 200;
        expect([length, readAll(reader, takeServer, chunks).at(-1)!.op]).toEqual([length, op]);
      }
    }
  }
});

test("an endless line is refused at the limit and uses little more memory than that", () => {
  for (const part of [1, 100, 5_000]) {
    const reader = new Desk().client();
    let fed = 0;
    let broken: Fault | undefined;
    let most = 0;
    while (broken === undefined && fed < 20_000) {
      broken = readChunk(reader, takeClient, new Uint8Array(part).fill(0x61))[0] as Fault | undefined;
      most = Math.max(most, reader.heldBytes);
      fed += part;
    }
    expect(broken).toEqual({ op: "Broken", fault: "line-too-long", offset: 0 });
    expect(fed).toBeLessThanOrEqual(4096 + Math.max(part, 1));
    expect(most).toBeLessThanOrEqual(2 * 4097 + 1);
  }
});

test("an endless line is refused even if its limit is larger than the window", () => {
  const reader = new Desk().client();
  reader.lineMax = 2 ** 31 - 1;
  const readings = readAll(reader, takeClient, inChunksOf(new Uint8Array(3_000_000).fill(0x61), 500_000));
  expect(readings).toEqual([{ op: "Broken", fault: "line-too-long", offset: 0 }]);
  const words = readAll(reader, takeClient, [bytes(`PUB ${"a ".repeat(200_000)}5\r\n`)]);
  expect(words[0]).toMatchObject({ op: "Broken" });
});

test("a line with 30,000 arguments is parsed correctly", () => {
  const queues = Array.from({ length: 30_000 }, (_, i) => `${i % 10}`).join(" ");
  const [message] = readAll(new Desk().gateway(), takeServer, [bytes(`RMSG ACC a | ${queues} 2\r\nhi\r\n`)]);
  expect((message as Message).queues).toBe(queues);
});

test("two streams that share a receive window do not affect each other", async () => {
  const protocols = fc.constantFrom<Protocol>("client", "gateway", "leaf");
  const stream = protocols.chain((protocol) =>
    fc.record({ protocol: fc.constant(protocol), lines: anyLines(protocol), cuts: anyCuts(400) }),
  );
  await fc.assert(
    fc.property(fc.tuple(stream, stream), (streams) => {
      const desk = new Desk();
      const sides = streams.map(({ protocol, lines, cuts }) => ({
        reader: desk[protocol](),
        take: protocol === "client" ? takeClient : takeServer,
        chunks: cutAt(joined(lines.map(({ bytes }) => bytes)), cuts),
        readings: [] as Reading[],
      }));
      while (sides.some(({ chunks }) => chunks.length > 0)) {
        for (const { reader, take, chunks, readings } of sides) {
          const chunk = chunks.shift();
          if (chunk !== undefined) readings.push(...sense(readChunk(reader, take, chunk, () => true)));
        }
      }
      for (const [at, { lines }] of streams.entries())
        expect(sides[at]!.readings).toEqual(lines.map(({ expected }) => expected));
    }),
    { numRuns: 300 },
  );
});

test("the offset of a fault counts from the start of the stream, however it is split", () => {
  const before = `PING\r\n${"RMSG ACC a 3\r\nabc\r\n".repeat(200)}`;
  const whole = bytes(`${before}NONSENSE here\r\n`);
  for (const part of [1, 7, 100, 1_000, whole.length]) {
    const reader = new Desk().gateway();
    const readings = readAll(reader, takeServer, inChunksOf(whole, part));
    expect(readings.at(-1)).toEqual({ op: "Broken", fault: "verb-unknown", offset: before.length });
    expect(reader.where("peer").near).toStartWith("NONSENSE here");
  }
});

test("the offset of a fault is correct after large messages", () => {
  const big = joined([bytes("RMSG ACC a 1500000\r\n"), pattern(1_500_000), bytes("\r\n")]);
  const whole = joined([big, bytes("PING\r\n"), big, bytes("RMSG ACC a 2\r\nhi!!")]);
  const offset = whole.length - 2;
  for (const part of [64 * KIB, 1_000_000, whole.length]) {
    expect(readAll(new Desk().gateway(), takeServer, inChunksOf(whole, part)).at(-1)).toEqual({
      op: "Broken",
      fault: "payload-unterminated",
      offset,
    });
  }
});

test("a fault contains at most forty bytes of the input around it", () => {
  const reader = new Desk().gateway();
  readAll(reader, takeServer, [joined([new Uint8Array(100).fill(0xff), bytes("\n")])]);
  expect(reader.where("peer").near).toBe("\u00ff".repeat(40));
});

test("a fault does not contain the credentials of CONNECT", () => {
  const reader = new Desk().leaf();
  reader.lineMax = 30;
  readAll(reader, takeServer, [bytes('CONNECT {"user":"u","pass":"secret","sig":"x"}\r\n')]);
  expect(reader.fault).toBe("line-too-long");
  reader.brokenLine("json-unreadable");
  expect(reader.where("peer").near).toBe("CONNECT …");
});

test("the buffer of a large message is freed without a garbage collection", () => {
  const reader = new Desk().gateway();
  const whole = joined([bytes("RMSG ACC big 2000000\r\n"), pattern(2_000_000), bytes("\r\n")]);
  readChunk(reader, takeServer, whole.slice(0, 100));
  reader.feed(whole.subarray(100));
  reader.next();
  const { buf } = reader.frame;
  expect(buf.length).toBeGreaterThan(2_000_000);
  reader.next();
  expect(buf.length).toBe(0);
});

/** For each frame that a chunk completes, whether it was parsed in that chunk's own memory. */
function placesOf(reader: LineReader, texts: readonly string[], stages: boolean): boolean[][] {
  return texts.map((text) => {
    const chunk = bytes(text);
    const places = [];
    for (reader.feed(chunk); ; places.push(reader.frame.buf.buffer === chunk.buffer)) {
      if (stages) reader.stage();
      if (reader.next() === Op.Starved) return places;
    }
  });
}

test("only a frame that spans two chunks is copied", () => {
  const one = "RMSG ACC a 5\r\nhello\r\n";
  for (let cut = 1; cut < one.length; cut++) {
    const texts = [one + one.slice(0, cut), one.slice(cut) + one + one];
    expect(placesOf(new Desk().gateway(), texts, false)).toEqual([[true], [false, true, true]]);
  }
});

test("input is copied for WebAssembly only while the messages are small", () => {
  const [small, large] = [100, 40 * KIB].map((size) => `RMSG ACC a ${size}\r\n${"x".repeat(size)}\r\n`);
  const texts = [`${small}${large}`, `${large}${large}`, `${small}${small}`];
  expect(placesOf(new Desk().gateway(), texts, true)).toEqual([
    [false, false],
    [true, true],
    [true, false],
  ]);
});

test("a slice of a frame is a copy, even if the chunk is a Buffer", () => {
  const reader = new Desk().gateway();
  const chunk = Buffer.from("RMSG ACC orders 0\r\n\r\n");
  reader.feed(chunk);
  reader.next();
  const subject = reader.frame.buf.slice(reader.frame.subjectFrom, reader.frame.subjectTo);
  chunk.fill(0);
  expect(latin(subject)).toBe("orders");
});

test.each(["client", "gateway", "leaf", "route"] as const)(
  "a %s stream gives the same frames, skips and fault, however it is split and wherever it is parsed",
  async (protocol) => {
    const inputs = fc.record({
      lines: anyLines(protocol),
      garbage: anyGarbage(protocol),
      cuts: anyCuts(600),
      staging: fc.array(fc.boolean(), { minLength: 1 }),
      lineMax: fc.integer({ min: 20, max: 300 }),
      payloadMax: fc.nat(300),
      excess: fc.constantFrom("fault", "skip", "truncate"),
    });
    const isSame = fc.property(inputs, ({ lines, garbage, cuts, staging, lineMax, payloadMax, excess }) => {
      const read = (chunks: readonly Uint8Array[], stages: readonly boolean[]) => {
        const reader = new Desk()[protocol](payloadMax);
        const excesses: unknown[] = [];
        reader.lineMax = lineMax;
        if (excess === "skip") reader.onSkipped = (isMessage) => excesses.push(isMessage);
        if (excess === "truncate") reader.onTruncated = (size) => excesses.push(size);
        const take = protocol === "client" ? takeClient : takeServer;
        let frames = 0;
        return [readAll(reader, take, chunks, () => stages[frames++ % stages.length]!), excesses];
      };
      const whole = joined([...lines.map(({ bytes }) => bytes), garbage]);
      const expected = read([whole], [false]);
      for (const chunks of [[whole], cutAt(whole, cuts), byteByByte(whole)])
        expect(read(chunks, staging)).toEqual(expected);
    });
    await fc.assert(isSame, { numRuns: 200 });
  },
);
