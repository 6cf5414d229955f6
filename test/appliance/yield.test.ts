// What `isthmus yield`, a stop and a reload do while a link of the active sidecar has a backlog.

import { expect, test } from "bun:test";
import { type YieldOptions, yieldRole } from "../../src/appliance/yield.ts";
import type { PlannedCause } from "../../src/router/sidecar/failover/status.ts";
import { Scene } from "../router/sidecar/failover/scene.ts";

const BODY = "x".repeat(1_000);

/** An active server whose standby has the same rules. */
function active(): Scene {
  const scene = Scene.active();
  scene.says = { rules: scene.heartbeat!.rules };
  return scene.pass(100);
}

function withBacklog(): Scene {
  const scene = active();
  scene.toRegion.readableBytes = 0;
  for (let i = 0; i < 1_000; i++) scene.hub.send(`LMSG there ${BODY.length}`, BODY);
  return scene.pass(100);
}

/** Lets virtual time pass until the yield has ended, and returns its refusal. The standby takes over as soon
 *  as this server stands down. Each step calls `meanwhile` with the elapsed milliseconds. */
async function attempt(
  scene: Scene,
  cause: PlannedCause,
  options: YieldOptions = {},
  meanwhile = (_millis: number): void => {},
): Promise<string | null> {
  const { core } = scene.server;
  const { clock, log } = core.environment;
  const result = yieldRole({ core, clock, log, planTurn: () => {} }, cause, options);
  for (let millis = 0; Bun.peek.status(result) === "pending"; millis += 200) {
    meanwhile(millis);
    if (scene.pass(200).heartbeat?.role === "standby")
      scene.says = { ...scene.says, role: "active", term: 2 };
    // The yield polls every 20 ms of real time.
    await Bun.sleep(20);
  }
  return result;
}

test("a yield goes ahead if all links have caught up", async () => {
  expect(await attempt(active(), "yield")).toBeNull();
});

test("a yield is refused while messages wait for a region, unless it is forced", async () => {
  const scene = withBacklog();
  expect(await attempt(scene, "yield")).toMatch(
    /^a yield would drop messages: the link to "B" has a backlog of 1\.0\d MB, which has waited up to \d+ s; .* --force/,
  );
  expect([scene.role, scene.server.dropped]).toEqual(["active", 0]);
  expect([await attempt(scene, "yield", { isForced: true }), scene.server.dropped]).toEqual([null, 1_000]);
});

test.each([
  ["fromRegion", 'the link from "B" has a backlog of unknown size'],
  ["hub", 'the connection to the nats-server "east" in account "$G" has a backlog of unknown size'],
] as const)("a yield is refused if the backlog is at the remote end: %s", async (peer, text) => {
  const scene = active();
  scene[peer].answersPings = false;
  expect(await attempt(scene, "yield")).toContain(text);
  expect(scene.role).toBe("active");
});

test.each(["stop", "reload"] as const)("a %s waits for a backlog that clears within 10 s", async (cause) => {
  const scene = withBacklog();
  const refusal = await attempt(scene, cause, {}, (millis) => {
    if (millis === 8_000) scene.toRegion.resumeReading();
  });
  const delivered = scene.toRegion.received().filter((line) => line === BODY);
  expect([refusal, delivered.length]).toEqual([null, 1_000]);
});

test.each(["stop", "reload"] as const)("a %s does not wait for an untrusted region", async (cause) => {
  const scene = active();
  scene.toRegion.session.memory.budget.isUntrusted = true;
  scene.fromRegion.answersPings = false;
  expect(await attempt(scene, cause)).toBeNull();
  expect(scene.server.logged("info", "Waiting up to")).toEqual([]);
});

test.each(["yield", "reload"] as const)("a %s compares the rules again after its wait", async (cause) => {
  const scene = withBacklog();
  const refusal = await attempt(scene, cause, {}, (millis) => {
    if (millis === 400) scene.says = { rules: "other" };
    if (millis === 1_000) scene.toRegion.resumeReading();
  });
  expect([refusal, scene.role]).toEqual([expect.stringContaining("has different region rules"), "active"]);
});

test("a stop yields despite a lasting backlog, and says so", async () => {
  const scene = active();
  scene.toRegion.answersPings = false;
  expect(await attempt(scene, "stop")).toBeNull();
  expect(scene.server.logged("warn", 'Stopping will drop messages: the link to "B"')).toHaveLength(1);
});
