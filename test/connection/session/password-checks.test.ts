// Expensive password checks run in other threads, a few at a time, and client addresses take turns.

import { expect, test } from "bun:test";
import { PasswordChecks } from "../../../src/connection/session/password-checks.ts";
import { Log, SILENT } from "../../../src/lib/log.ts";

/** A server with slow password checks, which finish when the test says so. */
function checking(passwordThreads = 1) {
  const begun: { given: string; finish(isRight: boolean): Promise<void> }[] = [];
  const told: string[] = [];
  const checks = new PasswordChecks({
    log: new Log(SILENT, { now: () => 0 }),
    passwordThreads,
    passwordMatches: (given) => () => {
      const { promise, resolve } = Promise.withResolvers<boolean>();
      const finish = async (isRight: boolean): Promise<void> => {
        resolve(isRight);
        for (let i = 0; i < 5; i++) await Promise.resolve();
      };
      begun.push({ given, finish });
      return promise;
    },
  });
  /** A login attempt that is repeated when the check is done. */
  const ask = (ip: string, given: string, closing: "Client Closed" | null = null) => {
    const from = { name: given, remote: { ip, port: 1 }, closing, resume: () => again() };
    const again = (): void => void told.push(`${given} ${checks.checkFor(from)(given, "hash")}`);
    again();
  };
  const askAsGateway = (given: string, wanted = "hash") => {
    const again = (): void => void told.push(`${given} ${checks.checkForGateway(from)(given, wanted)}`);
    const from = { name: given, remote: { ip: "10.0.0.1", port: 1 }, closing: null, resume: again };
    again();
  };
  return { ask, askAsGateway, begun, told, names: () => begun.map(({ given }) => given) };
}

test("a login waits until its password is checked", async () => {
  const { ask, begun, told } = checking();
  ask("10.0.0.1", "one");
  expect(told).toEqual(["one waits"]);
  await begun[0]!.finish(true);
  expect(told).toEqual(["one waits", "one true"]);
  expect(begun).toHaveLength(1);
});

test("a gateway's password that has matched before waits for no other check", async () => {
  const { ask, askAsGateway, begun, told } = checking();
  askAsGateway("right");
  await begun[0]!.finish(true);
  askAsGateway("wrong");
  await begun[1]!.finish(false);
  told.length = 0;
  askAsGateway("wrong");
  askAsGateway("right");
  askAsGateway("right", "another hash");
  ask("10.0.0.1", "right");
  expect(told).toEqual(["wrong waits", "right true", "right waits", "right waits"]);
});

test("addresses take turns, however many logins wait from one of them", async () => {
  const { ask, begun, names } = checking(2);
  for (let i = 0; i < 1_000; i++) ask("10.0.0.1", `guess${i}`);
  for (let i = 0; i < 1_000; i++) ask(`2001:db8:0:1::${i.toString(16)}`, `six${i}`);
  ask("10.0.0.2", "user");
  expect(names()).toEqual(["guess0", "guess1"]);
  for (let i = 0; i < 5; i++) await begun[i]!.finish(false);
  expect(names()).toEqual(["guess0", "guess1", "guess2", "six0", "user", "guess3", "six1"]);
});

test("if too many logins wait, the newest one of the address with the most is rejected", async () => {
  const { ask, begun, told, names } = checking();
  for (let i = 0; i < 5_000; i++) ask("10.0.0.1", `guess${i}`);
  const refused = told.filter((line) => line.endsWith("false"));
  // One check is running, and 4,096 are waiting.
  expect(refused).toHaveLength(5_000 - 4_097);
  expect(told.at(-1)).toBe("guess4999 false");
  ask("10.0.0.2", "user");
  expect(told.slice(-2)).toEqual(["guess4096 false", "user waits"]);
  for (let i = 0; i < 2; i++) await begun[i]!.finish(false);
  expect(names()).toEqual(["guess0", "guess1", "user"]);
});

test("the password of a closed connection is not checked", async () => {
  const { ask, begun, names } = checking();
  ask("10.0.0.1", "first");
  ask("10.0.0.1", "gone", "Client Closed");
  ask("10.0.0.1", "last");
  await begun[0]!.finish(false);
  expect(names()).toEqual(["first", "last"]);
});
