// Rule 8: a leaf node sees the probes in its account, and can answer them. That stops no other account.

import { expect, test } from "bun:test";
import { problemsOf } from "../../../../src/monitoring/status/problems/problems.ts";
import type { Presence } from "../../../../src/router/sidecar/failover/presence.ts";
import { presenceOf, presencesIn, Scene } from "./scene.ts";

const FORGED = "guess";

/** A server that starts with two accounts. The answers of the scene are in the first. */
function starting(gateway = "A/1", listed: readonly string[] = []) {
  const scene = new Scene(gateway, listed, ["$G", "$SYS"]);
  const second = scene.accept(listed);
  let shown: string | null = null;
  /** Lets time pass, in which the second account answers too. */
  const passAnswering = (millis: number, presence: Partial<Presence> = {}, between = () => {}): Scene => {
    for (let passed = 0; passed < millis; passed += 50) {
      between();
      for (const { nonce } of presencesIn(second.received()).filter(({ term }) => term === null)) {
        const before = shown;
        shown = presenceOf({ ...presence, repliesTo: nonce });
        second.send(`LS+ ${shown}`, ...(before === null ? [] : [`LS- ${before}`]));
      }
      scene.pass(50);
    }
    return scene;
  };
  return { scene, second, passAnswering };
}

test("forged replies in one account do not keep a server from starting in the others", () => {
  const { scene, second } = starting();
  scene.replies = (repliesTo) => presenceOf({ repliesTo }, FORGED);
  expect([scene.pass(2_500).role, second.session.ready]).toEqual(["active", true]);
  expect(scene.pair.status.servers).toHaveLength(1);
});

test("a server stands by while its peer answers in two accounts, and takes over when it answers in only one", () => {
  const { scene, passAnswering } = starting();
  scene.replies = (repliesTo) => presenceOf({ repliesTo });
  expect(passAnswering(5_000).role).toBe("standby");
  expect(scene.pass(2_600).role).toBe("active");
});

test("server names that are forged in one account do not displace the answers in other accounts", () => {
  const { scene, passAnswering } = starting();
  scene.replies = (repliesTo) => presenceOf({ repliesTo });
  let count = 0;
  const flood = (): void => {
    for (let i = 0; i < 40; i++)
      scene.hub.send(`LS+ ${presenceOf({ cluster: `A/x${count++}(y)`, term: null })}`);
  };
  expect(passAnswering(4_000, {}, flood).role).toBe("standby");
});

test("probes that one account repeats do not delay a failover", () => {
  const { scene } = starting("A/3", [presenceOf()]);
  scene.meet({ role: "active", term: 1, accountsUp: 2 }).says = null;
  for (let i = 0; i < 22; i++) scene.pass(100).hub.send(`LS+ ${presenceOf({ term: null })}`);
  expect(scene.role).toBe("active");
});

test("a name conflict in one account affects only that account, and a conflict in all makes the server unhealthy", () => {
  const presence = { cluster: "C/1(y)" };
  const conflicts = ({ server: { core } }: Scene) => ({
    accounts: problemsOf(core).flatMap(({ kind, account }) => (kind === "name conflict" ? [account] : [])),
    isHealthy: core.failover.conflicts.problem === null,
  });
  const [one, all] = [starting("A/1", [presenceOf(presence)]), starting("A/1", [presenceOf(presence)])];
  for (const { scene } of [one, all]) scene.replies = (repliesTo) => presenceOf({ ...presence, repliesTo });
  expect(conflicts(one.scene.pass(2_500))).toEqual({ accounts: ["$G"], isHealthy: true });
  expect([one.scene.hub.session.ready, one.second.session.ready]).toEqual([false, true]);
  expect(conflicts(all.passAnswering(2_500, presence))).toEqual({ accounts: [undefined], isHealthy: false });
});
