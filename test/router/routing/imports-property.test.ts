// Stream imports with random imports and subscriptions, checked against their general rules.

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { bytesOf, textOf } from "../../../src/lib/bytes.ts";
import { matches } from "../../../src/protocol/subject/match.ts";
import { StreamImport } from "../../../src/router/routing/imports/imports.ts";
import { TestServer } from "../../support/test-server.ts";
import { traffic } from "../../support/traffic.ts";

const IMPORTS = [
  { subject: "st.>", to: "im.st.>" },
  { subject: "st.>", to: "st.>" },
  { subject: "a.*.*", to: "$2.b.$1" },
  { subject: "a.*", to: "a.*.a" },
  { subject: "a.b", to: "b" },
  { subject: ">", to: "im.>" },
  { subject: "*.>", to: "$1.a.>" },
].map((each) => ({ account: "ACC", ...each }));

const TOKEN = fc.constantFrom("a", "b", "st", "im");

const LITERAL = fc.array(TOKEN, { minLength: 1, maxLength: 5 }).map((tokens) => tokens.join("."));

const PATTERN = fc
  .tuple(fc.array(fc.oneof(TOKEN, fc.constant("*")), { minLength: 1, maxLength: 4 }), fc.boolean())
  .map(([tokens, tail]) => [...tokens.slice(0, tail ? -1 : undefined), ...(tail ? [">"] : [])].join("."));

const isMatch = (pattern: Uint8Array, literal: Uint8Array): boolean =>
  matches(pattern, 0, pattern.length, literal, 0, literal.length);

describe.each(IMPORTS)("$subject as $to", (options) => {
  const made = new StreamImport(1, options);

  test("the shadow subscription matches exactly what the subscription matches in its local form", async () => {
    await fc.assert(
      fc.property(PATTERN, LITERAL, (pattern, literal) => {
        const [wanted, said] = [bytesOf(pattern), bytesOf(literal)];
        if (!isMatch(made.subject, said)) return;
        const local = made.localOf(said, 0, said.length)!;
        const shadow = made.importedPattern(wanted, 0, wanted.length);
        const byShadow = shadow !== null && isMatch(shadow, said);
        expect({ local: textOf(local), by: byShadow }).toEqual({
          local: textOf(local),
          by: isMatch(wanted, local),
        });
      }),
      { numRuns: 2_000 },
    );
  });

  test("a shadow subscription matches only imported subjects", async () => {
    await fc.assert(
      fc.property(PATTERN, LITERAL, (pattern, literal) => {
        const [wanted, said] = [bytesOf(pattern), bytesOf(literal)];
        const shadow = made.importedPattern(wanted, 0, wanted.length);
        if (shadow !== null && isMatch(shadow, said)) expect(isMatch(made.subject, said)).toBe(true);
      }),
      { numRuns: 1_000 },
    );
  });
});

test("after random subscribes and unsubscribes, the exporting account has the right interest", async () => {
  const SUBJECTS = ["im.st.x", "im.>", "im.st.*", ">", "other"];
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.nat(3), fc.constantFrom(...SUBJECTS), fc.constantFrom("", " q"), fc.boolean()), {
        maxLength: 40,
      }),
      (steps) => {
        const server = new TestServer({ traffic: [traffic("ACC2", { streams: [IMPORTS[0]!] })] });
        const remote = server.inbound("B");
        remote.received();
        const clients = [0, 1, 2, 3].map(() => server.client({ user: "b", pass: "b" }));
        const open = clients.map(() => new Set<string>());
        for (const [who, subject, queue, adds] of steps) {
          const sid = `${SUBJECTS.indexOf(subject)}${queue.trim()}`;
          clients[who]!.send(adds ? `SUB ${subject}${queue} ${sid}` : `UNSUB ${sid}`);
          if (adds) open[who]!.add(sid);
          else open[who]!.delete(sid);
        }
        const wanted = open.reduce(
          (sum, of) => sum + [...of].filter((sid) => !sid.startsWith("4")).length,
          0,
        );
        expect(server.core.traffic.shadows.count).toBe(wanted);
        expect(server.core.store.rows(server.account("ACC"))).toBe(wanted);
        for (const client of clients) client.disconnect();
        expect(server.core.store.rows(server.account("ACC"))).toBe(0);
        const advertised = remote.received().filter((line) => line.includes(" ACC "));
        expect(advertised.filter((line) => line.startsWith("RS+")).length).toBe(advertised.length / 2);
      },
    ),
    { numRuns: 100 },
  );
});
