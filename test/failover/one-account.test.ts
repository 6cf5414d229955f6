// Rule 8: a leaf node sees the questions in its account, and can answer them. That stops no other account.

import { expect, test } from "bun:test";
import type { Mark } from "../../src/failover/presence.ts";
import { problemsOf } from "../../src/monitoring/problems/problems.ts";
import { markOf, marksIn, Scene } from "./scene.ts";

const FORGED = "guess";

/** A server that starts with two accounts. The answers of the scene are in the first. */
function starting(gateway = "A/1", listed: readonly string[] = []) {
  const scene = new Scene(gateway, listed, ["$G", "$SYS"]);
  const second = scene.accept(listed);
  let shown: string | null = null;
  /** Lets time pass, in which the second account answers too. */
  const passAnswering = (millis: number, mark: Partial<Mark> = {}, between = () => {}): Scene => {
    for (let passed = 0; passed < millis; passed += 50) {
      between();
      for (const { nonce } of marksIn(second.received()).filter(({ term }) => term === null)) {
        const before = shown;
        shown = markOf({ ...mark, answers: nonce });
        second.send(`LS+ ${shown}`, ...(before === null ? [] : [`LS- ${before}`]));
      }
      scene.pass(50);
    }
    return scene;
  };
  return { scene, second, passAnswering };
}

test("forged answers in one account do not keep a server from starting in the others", () => {
  const { scene, second } = starting();
  scene.answers = (answers) => markOf({ answers }, FORGED);
  expect([scene.pass(2_500).role, second.session.ready]).toEqual(["active", true]);
  expect(scene.region.status.servers).toHaveLength(1);
});

test("a server stands by for one that answers in two accounts, and replaces it when only one is left", () => {
  const { scene, passAnswering } = starting();
  scene.answers = (answers) => markOf({ answers });
  expect(passAnswering(5_000).role).toBe("standby");
  expect(scene.pass(2_600).role).toBe("active");
});

test("names that one account invents do not displace the answers of the others", () => {
  const { scene, passAnswering } = starting();
  scene.answers = (answers) => markOf({ answers });
  let count = 0;
  const flood = (): void => {
    for (let i = 0; i < 40; i++) scene.hub.send(`LS+ ${markOf({ cluster: `A/x${count++}(y)`, term: null })}`);
  };
  expect(passAnswering(4_000, {}, flood).role).toBe("standby");
});

test("questions that one account repeats do not delay a failover", () => {
  const { scene } = starting("A/3", [markOf()]);
  scene.meet({ role: "active", term: 1, accountsUp: 2 }).says = null;
  for (let i = 0; i < 22; i++) scene.pass(100).hub.send(`LS+ ${markOf({ term: null })}`);
  expect(scene.role).toBe("active");
});

test("a conflicting server in one account is a problem of that account, and in all of the server", () => {
  const mark = { cluster: "C/1(y)" };
  const conflicts = ({ server: { core } }: Scene) => ({
    accounts: problemsOf(core).flatMap(({ kind, account }) => (kind === "name conflict" ? [account] : [])),
    isHealthy: core.sidecar.strangers.problem === null,
  });
  const [one, all] = [starting("A/1", [markOf(mark)]), starting("A/1", [markOf(mark)])];
  for (const { scene } of [one, all]) scene.answers = (answers) => markOf({ ...mark, answers });
  expect(conflicts(one.scene.pass(2_500))).toEqual({ accounts: ["$G"], isHealthy: true });
  expect([one.scene.hub.session.ready, one.second.session.ready]).toEqual([false, true]);
  expect(conflicts(all.passAnswering(2_500, mark))).toEqual({ accounts: [undefined], isHealthy: false });
});
