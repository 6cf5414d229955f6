import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { parseJson, wellFormedJson } from "../../src/lib/json.ts";

test("each lone surrogate in JSON becomes U+FFFD, whether it is escaped or not, and nothing else changes", async () => {
  const unit = fc.constantFrom("\\", "u", "dc80", '"', "é", "\ud83d", "\udc80", "\udcff");
  await fc.assert(
    fc.property(fc.string({ unit }), (text) => {
      const expected = { [text.toWellFormed()]: text.toWellFormed() };
      expect(JSON.parse(wellFormedJson(JSON.stringify({ [text]: text })))).toEqual(expected);
    }),
  );
  expect(parseJson('["\\uD83D\\uDC80", "\\uDCC2\\udca0", "\udcff"]')).toEqual([
    "💀",
    "\ufffd\ufffd",
    "\ufffd",
  ]);
});
