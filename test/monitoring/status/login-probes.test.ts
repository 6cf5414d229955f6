import { expect, test } from "bun:test";
import type { DialFailure } from "../../../src/connection/session/close.ts";
import { LoginProbes } from "../../../src/monitoring/status/login-probes.ts";

const REFUSED: DialFailure = { reason: "TLS Handshake Failure", kind: "other", why: "bad certificate" };

/** One peer, whose answer the test sets. `wait` returns the number of probes in that time. */
function probing() {
  const state = { answer: null as DialFailure | null, ownChanges: 0, peerChanges: 0 };
  let [now, count] = [0, 0];
  const probe = () => [Promise.resolve(state.answer).finally(() => count++)];
  const probes = new LoginProbes(() => [{ key: "a", peer: "a", peerChanges: state.peerChanges, probe }], now);
  const wait = async (seconds: number, each = (): unknown => null): Promise<number> => {
    count = 0;
    for (const end = now + 1_000 * seconds; now < end; now += 2_000) {
      each();
      await probes.check(state.ownChanges, now);
    }
    return count;
  };
  return { state, probes, wait };
}

test("a login is tried once after a change of certificates, and otherwise every ten minutes", async () => {
  const { state, wait } = probing();
  expect(await wait(60)).toBe(0);
  state.ownChanges++;
  expect([await wait(60), await wait(1_200)]).toEqual([1, 2]);
});

test("a refusal counts when it is repeated, and ends when the peer is repaired", async () => {
  const { state, probes, wait } = probing();
  Object.assign(state, { answer: REFUSED, ownChanges: 1 });
  await wait(2);
  expect(probes.refused).toEqual([]);
  await wait(2);
  expect(probes.refused).toMatchObject([{ peer: "a", code: REFUSED.reason }]);
  state.answer = null;
  await wait(20);
  expect(probes.refused).toEqual([]);
});

test.each<DialFailure>([
  { reason: "Dial Failed", kind: "refused", why: "connection refused" },
  { reason: "TLS Handshake Failure", kind: "timeout", why: "i/o timeout" },
  { reason: "Maximum Account Connections Exceeded", kind: "other", why: "" },
])("%j is no refusal", async (answer) => {
  const { state, probes, wait } = probing();
  Object.assign(state, { answer, ownChanges: 1 });
  await wait(60);
  expect(probes.refused).toEqual([]);
});

test("a peer that reports new certificates all the time gets four probes a minute", async () => {
  const { state, wait } = probing();
  expect(await wait(60, () => state.peerChanges++)).toBe(4);
});
