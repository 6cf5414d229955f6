// Rule 12: yields to a better standby that repeat for one cause wait for a growing pause.

import { expect, test } from "bun:test";
import { problemsOf } from "../../../../src/monitoring/status/problems/problems.ts";
import { causesOf, Damping } from "../../../../src/router/sidecar/failover/damping.ts";
import { presenceOf, Scene } from "./scene.ts";

const REGION = 'region "B"';
const ACCOUNT = 'account "$SYS"';

/** An active server with two accounts, whose standby has just reported two yields for the cause. */
function damped(cause: string) {
  const scene = new Scene("A/1", [], ["$G", "$SYS"]);
  const second = scene.accept();
  // The clock of the standby is an hour ahead.
  scene.meet({ accountsUp: 2, damping: [[cause, 2, scene.server.now + 3_600_000]] });
  return { scene, second };
}

const dampedIn = ({ server }: Scene) =>
  problemsOf(server.core).filter(({ kind }) => kind === "yields damped");

test("the pause between yields doubles from the second yield on, has a maximum, and is eventually reset", () => {
  const damping = new Damping();
  const seconds = Array.from({ length: 8 }, () => {
    damping.count(REGION, 0);
    return damping.pauseMillis(REGION, 0) / 1_000;
  });
  expect(seconds).toEqual([0, 15, 30, 60, 120, 240, 300, 300]);
  expect([damping.report(899_999), damping.report(900_000)]).toEqual([[[REGION, 8, 0]], []]);
  damping.count(REGION, 900_000);
  expect(damping.pauseMillis(REGION, 900_000)).toBe(0);
});

test("two servers with different clocks agree on the pause, and do not keep each other from resetting it", () => {
  const [one, other] = [new Damping(), new Damping()];
  for (const at of [-1_000, 0]) one.count(REGION, at);
  for (let now = 0; now <= 900_000; now += 100) {
    other.merge(one.report(now), now, now + 5_000);
    one.merge(other.report(now + 5_000), now + 5_000, now);
    if (now === 1_000) expect(other.pauseMillis(REGION, now + 5_000)).toBe(14_000);
  }
  expect([one.report(900_000), other.report(905_000)]).toEqual([[], []]);
});

test("a heartbeat lists only a few causes of yields, however many accounts are down", () => {
  const names = Array.from({ length: 1_000 }, (_, i) => `name${i}`);
  expect(causesOf(["B"], names)).toEqual([REGION, "many accounts"]);
  const damping = new Damping();
  for (const name of names) damping.count(name, 0);
  expect(damping.report(0)).toHaveLength(32);
});

test.each([
  [REGION, "candidate"],
  [ACCOUNT, "standby"],
])("a repeated yield for %s is delayed and reported, and lengthens the next pause", (cause, role) => {
  const { scene, second } = damped(cause);
  (cause === REGION ? scene.fromRegion : second).disconnect();
  expect(scene.pass(14_000).role).toBe("active");
  expect(dampedIn(scene)).toMatchObject([{ about: cause, reason: expect.stringContaining("waits 1 s") }]);
  expect([scene.pass(1_000).role, dampedIn(scene)]).toEqual(["active", []]);
  expect(scene.pass(1_000).heartbeat).toMatchObject({ role, damping: [[cause, 3, expect.any(Number)]] });
});

test.each([
  [ACCOUNT, "a region", "candidate"],
  [REGION, "an account", "standby"],
  ['account "$G"', "an account", "standby"],
])("the pause for %s does not delay a yield for a different cause: %s", (cause, lost, role) => {
  const { scene, second } = damped(cause);
  (lost === "a region" ? scene.fromRegion : second).disconnect();
  expect(scene.pass(1_300).role).toBe(role);
});

test("a server that has lost the whole cluster gives up its role during a pause", () => {
  const { scene, second } = damped("many accounts");
  scene.pair.election.damping.merge(
    [ACCOUNT, 'account "$G"'].map((cause) => [cause, 5, 0]),
    0,
    scene.server.now,
  );
  for (const hub of [scene.hub, second]) hub.disconnect();
  expect(scene.pass(1_300).role).toBe("candidate");
});

test.each(["yield", "stop", "reload"] as const)("a %s is neither delayed nor counted", (cause) => {
  const { scene, second } = damped(ACCOUNT);
  second.disconnect();
  expect(scene.pass(2_000).pair.yield(cause, scene.server.now)).toBeNull();
  const damping = [[ACCOUNT, 2, expect.any(Number)]];
  expect(scene.pass(50).heartbeat).toMatchObject({ role: "standby", cause, damping });
});

test("during a pause, a standby reports the problem too, and replaces a silent server without extra delay", () => {
  const scene = Scene.standby([presenceOf()]);
  scene.says = { ...scene.says, damping: [[REGION, 9, scene.server.now + 3_600_000]] };
  expect(dampedIn(scene.pass(200))).toHaveLength(1);
  scene.says = null;
  expect(scene.pass(2_100).role).toBe("active");
});
