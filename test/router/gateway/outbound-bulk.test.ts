// Interest lines that WebAssembly processes in batches, compared with the same lines on the slow path.

import { expect, spyOn, test } from "bun:test";
import * as fc from "fast-check";
import { changesOf } from "../../../src/connection/gateway/mode-history.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";

const NAMES = ["ACC", "ACC2", "A", "ACC23"];
const name = fc.constantFrom(...NAMES);
const subject = fc.constantFrom("a", "a.b", "a.*", ">", "b.c.d");
const line = fc.oneof(
  { weight: 12, arbitrary: fc.tuple(name, subject).map(([account, wanted]) => `RS+ ${account} ${wanted}`) },
  { weight: 8, arbitrary: fc.tuple(name, subject).map(([account, wanted]) => `RS- ${account} ${wanted}`) },
  { weight: 4, arbitrary: name.map((account) => start("B", account)) },
  { weight: 4, arbitrary: name.map((account) => complete("B", account)) },
  { weight: 1, arbitrary: name.map((account) => `RS+ ${account} a q 1`) },
  { weight: 1, arbitrary: name.map((account) => `RS- ${account} a q`) },
  { weight: 1, arbitrary: name.map((account) => `A- ${account}`) },
  { weight: 4, arbitrary: name.map((account) => `A+ ${account}`) },
  { weight: 1, arbitrary: fc.constant("PING") },
);
/** Usually a list comes as a whole, one account after the other. */
const list = fc
  .tuple(name, fc.array(subject, { maxLength: 3 }))
  .map(([account, subjects]) => [
    start("B", account),
    ...subjects.map((wanted) => `RS+ ${account} ${wanted}`),
    complete("B", account),
  ]);
const speech = fc
  .array(fc.oneof({ weight: 6, arbitrary: line.map((one) => [one]) }, { weight: 1, arbitrary: list }), {
    maxLength: 80,
  })
  .map((parts) => parts.flat());

/** What a server knows about the remote after these lines. */
function knownOf(said: readonly string[], interestOnly: boolean, isTraced: boolean): unknown {
  const server = new TestServer();
  const remote = server.outbound("B", { gateway_iom: interestOnly });
  if (isTraced) remote.session.observe({ read: () => {}, written: () => {} });
  // From here on, the formats of both commands are known.
  remote.send(start("B", "FIRST"), complete("B", "FIRST"));
  remote.send(...said);
  const { store } = server.core;
  const recent = remote.session.modes.recent
    .toArray()
    .map(({ account, from, mode }) => [account, from, mode]);
  const accounts = NAMES.map((account) => {
    const id = server.account(account);
    const state = remote.session.accounts.get(id);
    if (state === undefined) return null;
    const cursor = store.cursor(id);
    const subjects: string[] = [];
    for (let node = cursor.next(); node !== 0; node = cursor.next()) subjects.push(store.subjectText(node));
    cursor.close();
    const { mode, optimistic, plainRows, queueRows, ignored, noInterest, transitions } = state;
    const modes = changesOf(state).map((change) => change.mode);
    return {
      subjects,
      modes,
      noInterest: [...noInterest],
      causes: [...transitions.byCause],
      ...{ mode, optimistic, plainRows, queueRows, ignored },
    };
  });
  let rows = 0;
  for (const { plainRows, queueRows } of remote.session.accounts.values()) rows += plainRows + queueRows;
  expect(remote.session.interestCount).toBe(rows);
  return { recent, accounts };
}

test("interest lines give the same result in a batch as one at a time", async () => {
  await fc.assert(
    fc.property(speech, fc.boolean(), (said, interestOnly) => {
      expect(knownOf(said, interestOnly, false)).toEqual(knownOf(said, interestOnly, true));
    }),
    { numRuns: 100 },
  );
}, 0);

test("the snapshots of a thousand unknown accounts leave no copy of an account's name on the heap", () => {
  const server = new TestServer();
  const remote = server.outbound("B");
  remote.send(start("B", "FIRST"), complete("B", "FIRST"));
  const copies = [spyOn(server.core.accounts, "bytes"), spyOn(server.core.accounts, "text")];
  const names = Array.from({ length: 1_000 }, (_, i) => `NEW${i}`);
  remote.send(...names.flatMap((each) => [start("B", each), `RS+ ${each} a`, complete("B", each)]));
  expect(remote.session.interestCount).toBe(1_000);
  const copied = copies.flatMap(({ mock }) => mock.calls.flat());
  expect(copied.filter((account) => account !== server.account("FIRST"))).toEqual([]);
});
