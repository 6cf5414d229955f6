// An attacker sends guesses at a secret, and sees the sizes of all frames. Where both share a compression
// context, the right guess is shorter.

import { expect, test } from "bun:test";
import type { Carries } from "../../../src/wan/compression/line-owners.ts";
import { Chunks, GATEWAY, message } from "../resumption/chunks.ts";

const [GUESS, OTHER] = ["k7Qw2ZpX9mB4vT6yHs3LdR8c", "c8RdL3sHy6Tv4Bm9XpZ2wQ7k"];
const PADDING = "some.text.that.makes.a.line.long.".repeat(9);

type Line = (token: string) => string;

function from(account: string, subject = "a", caller = ""): Line {
  return (token) => message(account, subject, `${PADDING}token=${token}`, caller);
}

function interest(verb: string, account: string): Line {
  return (token) => `${verb} ${account} ${PADDING}${token}\r\n`;
}

/** The ways in which the two lines may meet. Each returns the frames that depend on the guess. */
const MEETINGS: ((chunks: Chunks, secret: string, guess: string) => unknown)[] = [
  (chunks, secret, guess) => chunks.send(secret) && chunks.send(guess),
  (chunks, secret, guess) => chunks.send(secret + guess).at(-1),
  (chunks, secret, guess) => chunks.send(secret, true) && chunks.send(guess, true),
  (chunks, secret, guess) => {
    // The second write begins in the secret's line, before the token.
    chunks.offeredBytes = secret.length - 60;
    return chunks.send(secret + guess).slice(-2);
  },
];

/** For each level, number of contexts and meeting: whether the sizes show that the guess is right. With one
 *  context, it changes hands between secret and guess. */
function reveals(victim: Line, attacker: Line, carries: Carries = GATEWAY): Set<boolean> {
  const results = new Set<boolean>();
  for (const level of [1, 9])
    for (const contextsMax of [1, 128])
      for (const meet of MEETINGS) {
        const [right, wrong] = [GUESS, OTHER].map((secret) => {
          const chunks = new Chunks(contextsMax, carries);
          chunks.level = level;
          return meet(chunks, victim(secret), attacker(GUESS));
        });
        results.add(!Bun.deepEquals(right, wrong));
      }
  return results;
}

test.each([
  ["messages", from("A"), from("B")],
  ["messages of an account whose name begins alike", from("A"), from("AB")],
  ["interest", interest("RS+", "A"), interest("RS+", "B")],
  ["interest that ends", interest("RS-", "A"), from("B")],
  ["calls of one service", from("S", "a", "A"), from("S", "a", "B")],
  ["a call and the service's own messages", from("S"), from("S", "a", "B")],
  ["an ambiguous caller and the service's own messages", from("S"), from("S", "a", 'B","acc":"C')],
  ["a caller that another header follows", from("S", "a", "A"), from("S", "a", 'A"}\r\nNats-Trace-Dest: {"')],
  ["a forged caller", from("A"), from("B", "a", "A")],
  ["API requests", from("$SYS", "$JS.API.INFO", "A"), from("$SYS", "$JS.API.INFO", "A")],
  ["API responses", from("$SYS", "_R_.x.y"), from("$SYS", "_R_.x.y")],
  ["the system account's interest", interest("RS+", "$SYS"), interest("RS+", "$SYS")],
  ["two Raft groups", from("$SYS", "$NRG.AE.S-R3F-a"), from("$SYS", "$NRG.AE.S-R3F-b")],
  ["the meta group", from("$SYS", "$NRG.AE._meta_"), from("$SYS", "$NRG.AE._meta_")],
  ["a catch-up that may be the meta group's", from("$SYS", "$NRG.CR.x"), from("$SYS", "$NRG.CR.x")],
  ["other lines", interest("INFO", "A"), interest("INFO", "A")],
])("the sizes of frames reveal no secret of another account: %s", (_what, victim, attacker) => {
  expect(reveals(victim, attacker)).toEqual(new Set([false]));
});

test("frame sizes reveal no secret of another account on a leaf node connection of the system account", () => {
  expect(reveals(from(""), from(""), "system account")).toEqual(new Set([false]));
});

test.each([
  ["an account", from("A"), interest("RS+", "A"), GATEWAY],
  ["a caller", from("S", "a", "A"), from("S", "b", "A"), GATEWAY],
  ["a Raft group", from("$SYS", "$NRG.AE.S-R3F-a"), from("$SYS", "$NRG.AE.S-R3F-a"), GATEWAY],
  ["a catch-up", from("$SYS", "$JSC.R.x"), from("$SYS", "$JSC.R.x"), GATEWAY],
  ["a leaf node", from(""), from(""), "one account" as const],
])("the lines of %s share a context, so frame sizes leak secrets", (_what, victim, attacker, carries) => {
  expect(reveals(victim, attacker, carries)).toEqual(new Set([true]));
});
