import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { bytesOf, copyBytes, rangeEquals, textOf } from "../../src/lib/bytes.ts";

test("bytes are copied between two buffers or within one", async () => {
  const any = fc.record({ length: fc.nat(80), from: fc.nat(20), at: fc.nat(20), within: fc.boolean() });
  await fc.assert(
    fc.property(any, ({ length, from, at, within }) => {
      const source = Uint8Array.from({ length: 300 }, (_, i) => i & 0xff);
      const target = within ? source : new Uint8Array(300);
      const to = from + length;
      const place = within ? 120 + at : at;
      const expected = target.slice();
      expected.set(source.slice(from, to), place);
      expect(copyBytes(source, from, to, target, place)).toBe(place + length);
      expect(target).toEqual(expected);
    }),
  );
});

test("ranges are equal if all of their bytes are, whatever is around them", async () => {
  const any = fc.uint8Array({ maxLength: 12 });
  await fc.assert(
    fc.property(any, any, fc.nat(4), (a, b, before) => {
      const around = new Uint8Array([...new Array(before).fill(7), ...a, 7, 7]);
      const equal = a.length === b.length && a.every((byte, i) => byte === b[i]);
      expect(rangeEquals(around, before, before + a.length, b)).toBe(equal);
      expect(rangeEquals(around, before, before + a.length, a)).toBe(true);
    }),
  );
});

test("text is converted to UTF-8 and back", async () => {
  await fc.assert(fc.property(fc.string({ unit: "grapheme" }), (text) => textOf(bytesOf(text)) === text));
  expect(textOf(bytesOf("hello"), 1, 3)).toBe("el");
});

test("any bytes are converted to text and back without a change", async () => {
  // The bytes at which the validity of a UTF-8 sequence changes, and those of U+FFFD and a byte order mark.
  const edges = [...Buffer.from("617f808f909fa0bbbdbfc0c1c2dfe0edeff0f4f5f8ff", "hex")];
  const any = fc.oneof(fc.array(fc.constantFrom(...edges)), fc.array(fc.nat(255)));
  const isKept = (bytes: number[]): void =>
    expect([...bytesOf(textOf(Uint8Array.of(0xc3, ...bytes, 0xa9), 1, bytes.length + 1))]).toEqual(bytes);
  await fc.assert(fc.property(any, isKept), { numRuns: 5_000 });
});

// The expected values are those of Python's bytes.decode("utf-8", "surrogateescape").
test.each([
  ["61ff62", "a\udcffb"],
  ["c3a9fff09f9280", "é\udcff💀"],
  ["efbfbdc3", "\ufffd\udcc3"],
  ["c0ae", "\udcc0\udcae"],
  ["edb280", "\udced\udcb2\udc80"],
  ["f4908080", "\udcf4\udc90\udc80\udc80"],
])("only the invalid bytes of %s are escaped", (hex, text) => {
  expect(textOf(Buffer.from(hex, "hex"))).toBe(text);
});
