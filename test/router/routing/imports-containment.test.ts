// Whatever local subject an importer chooses, an import stays within the subject that it was granted.

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { bytesOf, textOf } from "../../../src/lib/bytes.ts";
import { ServiceImport, StreamImport } from "../../../src/router/routing/imports/imports.ts";

const PLACEHOLDERS = [
  "$0",
  "$1",
  "$2",
  "$01",
  "$1x",
  "{{wildcard(1)}}",
  "x{{wildcard(2)}}",
  "{{split(1,e)}}",
];
const PATTERN = fc
  .tuple(
    fc.array(fc.oneof(fc.constantFrom("*", "*", "a"), fc.constantFrom(...PLACEHOLDERS)), {
      minLength: 1,
      maxLength: 3,
    }),
    fc.constantFrom("", "", "", ".>"),
  )
  .map(([tokens, tail]) => tokens.join(".") + tail);

function isWithin(subject: string, pattern: string): boolean {
  const [tokens, allowed] = [subject.split("."), pattern.split(".")];
  const fits = allowed.at(-1) === ">" ? tokens.length >= allowed.length : tokens.length === allowed.length;
  return (
    fits &&
    allowed.every(
      (token, at) => token === ">" || token === (token === "*" && tokens[at] !== ">" ? "*" : tokens[at]),
    )
  );
}

test("no import reaches a subject of the exporter outside the imported one", async () => {
  const property = fc.property(PATTERN, PATTERN, fc.constantFrom("secret", "*"), (subject, to, filler) => {
    const names = { account: "A", subject, to };
    const service = new ServiceImport(1, 2, {
      ...names,
      response: "single",
      thresholdMillis: 1,
      share: false,
    });
    const stream = new StreamImport(2, names);
    const filled = (local: Uint8Array) => bytesOf(textOf(local).replaceAll("*", filler).replace(">", "x.y"));
    const [request, subscription] = [filled(service.local), filled(stream.local)];
    for (const reached of [
      service.subjectOf(request, 0, request.length),
      stream.importedPattern(subscription, 0, subscription.length),
    ]) {
      if (reached !== null) expect(isWithin(textOf(reached), subject)).toBe(true);
    }
  });
  await fc.assert(property, { numRuns: 2_000, examples: [["a.*", "secret.>", "secret"]] });
});
