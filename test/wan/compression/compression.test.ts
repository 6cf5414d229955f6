// The compression of resumable links: what is worth it, what comes out again, and what a peer cannot do with
// it.

import { expect, test } from "bun:test";
import { constants, createZstdCompress } from "node:zlib";
import * as fc from "fast-check";
import { EncoderPool } from "../../../src/wan/compression/compression.ts";
import { Decompression } from "../../../src/wan/compression/decompression.ts";
import { PLAIN_BYTES_MAX, ZstdEncoder } from "../../../src/wan/compression/zstd.ts";
import { FrameType } from "../../../src/wan/frame.ts";
import { seededBytes } from "../../lab/seed.ts";
import { Chunks, GATEWAY, message } from "../resumption/chunks.ts";

function messageOf(number: number, account = "ACC"): string {
  const body = JSON.stringify({ device: `d${number % 40}`, temperature: Math.sin(number), state: "running" });
  return message(account, `sensors.${number % 40}`, body);
}

const kindsOf = (frames: readonly { kind: number }[]): number[] => frames.map(({ kind }) => kind);
const ofAccounts = (count: number): string =>
  Array.from({ length: count }, (_, i) => messageOf(i, `A${i}`)).join("");

test.each([1, 50])("single messages of %d accounts become several times smaller", (accounts) => {
  const chunks = new Chunks();
  let [plain, sent] = [0, 0];
  for (let i = 0; i < 100 * accounts; i++) {
    const line = messageOf(i, `A${i % accounts}`);
    plain += line.length;
    sent += chunks.send(line)[0]!.bytes;
  }
  expect(sent / plain).toBeLessThan(0.4);
});

test("lines arrive unchanged, however they are split, and whatever the levels and contexts", async () => {
  const line = fc.oneof(
    fc.constantFrom("PING\r\n", "A- A\r\n", "RS+ B some.subject.of.some.length\r\n"),
    fc
      .tuple(fc.constantFrom("A", "B", "C", "$SYS"), fc.nat(60), fc.constantFrom("", "A"))
      .map(([account, count, caller]) => message(account, "$JSC.R.a", "RS+ A b\r\n".repeat(count), caller)),
  );
  const write = fc.tuple(fc.array(line), fc.integer({ min: 20, max: 2_000 }), fc.constantFrom(0, 1, 3));
  await fc.assert(
    fc.property(fc.array(write), fc.integer({ min: 1, max: 4 }), (writes, contextsMax) => {
      const chunks = new Chunks(contextsMax);
      for (const [lines, offeredBytes, level] of writes)
        Object.assign(chunks, { offeredBytes, level }).send(lines.join(""));
      chunks.writer.compression.close();
    }),
  );
});

test("incompressible data is sent unchanged apart from rare attempts, and other accounts are compressed", () => {
  const chunks = new Chunks();
  const noise = (): string => message("NOISE", "a", seededBytes(5_000).toString("latin1"));
  const rounds = Array.from({ length: 100 }, (_, i) => kindsOf(chunks.send(messageOf(i) + noise())));
  expect(rounds.filter(([, kind]) => kind !== FrameType.Plain).length).toBeLessThan(6);
  expect(rounds.filter(([kind]) => kind === FrameType.Plain).length).toBe(0);
});

test("small messages take no context from an active account, and those of the system account take none", () => {
  const chunks = new Chunks(2);
  const { Plain, Compressed } = FrameType;
  const heartbeat = message("$SYS", "$NRG.AE.S-R3F-a", "x".repeat(50));
  expect(kindsOf(chunks.send(heartbeat + ofAccounts(3)))).toEqual([Plain, Compressed, Compressed + 1, Plain]);
  for (let i = 0; i < 5_000; i++) chunks.send(messageOf(i, "A0"));
  expect(kindsOf(chunks.send(messageOf(0, "A2")))).toEqual([Compressed + 1]);
});

test("the account that writes most gets the large context", () => {
  const chunks = new Chunks();
  chunks.send(messageOf(0, "FIRST"));
  const kinds = Array.from({ length: 30 }, () => kindsOf(chunks.send(messageOf(0).repeat(500))));
  expect([kinds[0], kinds.at(-1)]).toEqual([[FrameType.Compressed + 1], [FrameType.Compressed]]);
});

test("the links of a process share a pool of encoders, and each has at least one", () => {
  const pool = Object.assign(new EncoderPool(), { free: 8 });
  const links = Array.from({ length: 6 }, () => new Chunks(128, GATEWAY, pool));
  const contexts = links.map((link) =>
    kindsOf(link.send(ofAccounts(20))).filter((kind) => kind !== FrameType.Plain),
  );
  expect(contexts.map(({ length }) => length)).toEqual([5, 3, 2, 2, 1, 1]);
  for (const { writer } of links) writer.compression.close();
  expect(pool.free).toBe(8);
});

test.each([
  [0, 5, 40],
  [1, 0.25, 200],
])("context %d takes less than %d MiB", (context, mebibytes, length) => {
  const before = process.memoryUsage().rss;
  const encoders = Array.from({ length }, () => new ZstdEncoder(9, context));
  for (const encoder of encoders) encoder.encode(Buffer.from(messageOf(1)));
  const each = (process.memoryUsage().rss - before) / encoders.length;
  for (const encoder of encoders) encoder.close();
  expect(each / 2 ** 20).toBeLessThan(mebibytes);
});

test("a chunk that is damaged, or needs more memory than any of ours, is refused", () => {
  const decode = (chunk: Uint8Array, context = 0) =>
    new Decompression(2).decode(FrameType.Compressed + context, chunk);
  expect(decode(Buffer.from("these bytes are not compressed"))).toBeNull();
  const bomb = (bytes: number, windowLog: number, context = 0): Uint8Array | null => {
    const params = { [constants.ZSTD_c_windowLog]: windowLog };
    const encoder = createZstdCompress({ params }) as unknown as {
      _processChunk(input: Buffer, flush: number): Buffer;
    };
    return decode(encoder._processChunk(Buffer.alloc(bytes), constants.ZSTD_e_flush), context);
  };
  expect(bomb(PLAIN_BYTES_MAX, 20)?.length).toBe(PLAIN_BYTES_MAX);
  expect(bomb(PLAIN_BYTES_MAX + 1, 20)).toBeNull();
  expect(bomb(50_000_000, 20)).toBeNull();
  expect(bomb(100, 24)).toBeNull();
  expect([bomb(100, 13, 1)?.length, bomb(100, 14, 1), bomb(100, 13, 2)]).toEqual([100, null, null]);
});
