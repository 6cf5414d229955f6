// A yield: the active server stands down, delivers or drops what it has accepted, and only then lets the
// standby take over.

import { expect, test } from "bun:test";
import { Count } from "../../../../src/lib/counters.ts";
import { problemsOf } from "../../../../src/monitoring/status/problems/problems.ts";
import { presenceSubject } from "../../../../src/router/sidecar/failover/presence.ts";
import type { PlannedCause } from "../../../../src/router/sidecar/failover/status.ts";
import { presenceOf, presencesIn, Scene } from "./scene.ts";

const BODY = "x".repeat(1_000);
const STOOD_DOWN = { role: "standby", term: 1, cause: "yield", isYielding: true } as const;

function yielded(scene: Scene, cause: PlannedCause = "yield"): Scene {
  expect(scene.forget().pair.yield(cause, scene.server.now)).toBeNull();
  return scene;
}

/** An active server in which a thousand messages wait for the region. */
function withBacklog(): Scene {
  const scene = Scene.active();
  scene.toRegion.readableBytes = 0;
  for (let i = 0; i < 1_000; i++) scene.hub.send(`LMSG there ${BODY.length}`, BODY);
  return scene.pass(100);
}

test("a server that yields stops forwarding and keeps its connections", () => {
  const { hub, fromRegion, toRegion, heartbeat } = yielded(Scene.active()).pass(100).forget();
  hub.send("LMSG there 1", "a");
  fromRegion.send("RMSG $G here 1", "b");
  expect([hub.received(), toRegion.received(), hub.ended, toRegion.ended]).toEqual([[], [], null, null]);
  expect(heartbeat).toMatchObject(STOOD_DOWN);
});

test("no account is reported as down between the yield and the next step", () => {
  const { pair, server } = Scene.active();
  // A real clock advances while the step runs, so the step's time is already in the past.
  expect(pair.yield("yield", server.now - 0.1)).toBeNull();
  expect(problemsOf(server.core).map(({ kind }) => kind)).not.toContain("account down");
});

test("no account is reported as down while a server that yields replaces a hub connection", () => {
  const { hub, server } = yielded(Scene.active());
  hub.session.close("Standby", null, true);
  server.settle();
  expect(problemsOf(server.core).map(({ kind }) => kind)).not.toContain("account down");
});

test("the active sidecar hands over its role only when the region has read the backlog", () => {
  const scene = yielded(withBacklog()).pass(150);
  expect(scene.heartbeat?.role).toBe("active");
  scene.toRegion.resumeReading();
  expect(scene.pass(50).heartbeat).toMatchObject(STOOD_DOWN);
  const delivered = scene.toRegion.received().filter((line) => line === BODY);
  expect([delivered.length, scene.toRegion.ended]).toEqual([1_000, null]);
});

test("a backlog that the region does not read in time is dropped and counted first", () => {
  const { heartbeat, toRegion } = yielded(withBacklog()).pass(2_300);
  expect(heartbeat).toMatchObject(STOOD_DOWN);
  const { abort, counters } = toRegion.session;
  expect([toRegion.ended, abort, counters[Count.Dropped]]).toEqual(["Standby", true, 1_000]);
});

test("the rest of a backlog is dropped as soon as the region has confirmed what was sent", () => {
  const scene = yielded(withBacklog()).pass(500);
  expect(scene.heartbeat?.role).toBe("active");
  scene.toRegion.resumeReading();
  const { heartbeat, toRegion } = scene.pass(50);
  expect(heartbeat).toMatchObject(STOOD_DOWN);
  const delivered = toRegion.received().filter((line) => line === BODY).length;
  expect(delivered).toBeLessThan(1_000);
  expect([toRegion.ended, toRegion.session.counters[Count.Dropped]]).toEqual(["Standby", 1_000 - delivered]);
});

test("a link whose backlog was dropped is reset if the server becomes active again", () => {
  const scene = yielded(withBacklog()).pass(500);
  scene.says = { accountsUp: 0, accountsDown: 1 };
  expect([scene.pass(200).role, scene.toRegion.ended]).toEqual(["active", "Standby"]);
});

test.each([
  ["a nearby region", 0, false, 2_250],
  ["a distant region", 300, false, 2_550],
  ["an untrusted region", 300, true, 550],
  ["an untrusted region that seems very distant", 60_000, true, 1_250],
])("%s is reset if it does not confirm the drain in time", (_, rttMillis, isUntrusted, millis) => {
  const scene = Scene.active();
  const { session } = scene.toRegion;
  Object.defineProperty(session.keepalive, "rttMillis", { value: rttMillis });
  session.memory.budget.isUntrusted = isUntrusted;
  scene.toRegion.answersPings = false;
  expect(yielded(scene).pass(millis - 50).heartbeat?.role).toBe("active");
  expect([scene.pass(100).heartbeat?.role, session.abort]).toEqual(["standby", true]);
});

test("a yield waits for a paused hub to read the last messages, and then waits the full time for the standby", () => {
  const scene = Scene.active();
  scene.fromRegion.send("RMSG $G here 1", "a");
  scene.hub.answersPings = false;
  expect([yielded(scene).pass(8_000).heartbeat?.role, scene.hub.ended]).toEqual(["active", null]);
  scene.hub.answersPings = true;
  scene.hub.send(...scene.hub.received().flatMap((line) => (line === "PING" ? ["PONG"] : [])));
  expect(scene.pass(2_800).heartbeat).toMatchObject(STOOD_DOWN);
  expect([scene.hub.ended, scene.pass(400).role]).toEqual([null, "active"]);
});

test("the drain ends before a standby that gets no heartbeats can take over", () => {
  const scene = yielded(withBacklog());
  scene.says = null;
  expect(scene.pass(1_650).toRegion.ended).toBe("Standby");
});

test.each([
  [true, false],
  [false, true],
])("messages that wait for the cluster are delivered if it reads them: %p", (reads, isReset) => {
  const scene = Scene.active();
  scene.hub.readableBytes = 0;
  scene.fromRegion.send("RMSG $G here 1", "a");
  expect(yielded(scene).pass(150).heartbeat?.role).toBe("active");
  if (reads) scene.hub.resumeReading();
  expect([scene.pass(10_000).hub.session.abort, scene.hub.received().includes("a")]).toEqual([
    isReset,
    reads,
  ]);
});

test("a connection to the cluster that cannot stay open is reset, so that nothing arrives late", () => {
  const scene = Scene.active();
  scene.toRegion.send(...Array.from({ length: 2_000 }, (_, i) => `RS+ $G subject.${i}`));
  scene.hub.readableBytes = 0;
  scene.fromRegion.send("RMSG $G here 1", "a");
  const { hub, heartbeat } = yielded(scene).pass(100);
  expect([heartbeat?.role, hub.ended, hub.session.abort]).toEqual(["standby", "Standby", true]);
});

test("the presence subscription lasts as long as the drain, for a standby that gets no heartbeats", () => {
  const scene = Scene.active();
  const [presence] = presencesIn(scene.hub.received()).filter(({ term }) => term !== null);
  const ending = `LS- ${presenceSubject(presence!, scene.heartbeat!.key)}`;
  scene.toRegion.answersPings = false;
  expect(yielded(scene).pass(200).hub.received()).not.toContain(ending);
  expect(scene.pass(2_100).hub.received()).toContain(ending);
});

test("the backlog is dropped at once if the standby could take over without a heartbeat", () => {
  const scene = yielded(withBacklog());
  scene.says = null;
  scene.link!.disconnect();
  expect(scene.pass(50).toRegion.ended).toBe("Standby");
});

test.each([
  [true, true],
  [false, false],
])("a stop without a direct link drops its backlog only if a standby probes: %p", (probes, isReset) => {
  const scene = withBacklog();
  scene.says = null;
  scene.link!.disconnect();
  if (probes) scene.hub.send(`LS+ ${presenceOf({ term: null })}`);
  scene.server.core.stop();
  expect(scene.toRegion.session.abort).toBe(isReset);
});

test("after a yield, the standby takes over at once and without a fence, even if it lacks more connections", () => {
  const scene = Scene.standby();
  scene.fromRegion.disconnect();
  scene.hub.send(`LS- ${presenceOf()}`);
  scene.says = { ...STOOD_DOWN, cause: "stop" };
  expect([scene.pass(100).role, scene.hub.session.ready, scene.logins()]).toEqual(["active", true, []]);
  expect(scene.pair.status.changes).toEqual({ stop: 1 });
});

test("the server is active again if the standby does not take over", () => {
  const scene = yielded(Scene.active());
  expect([scene.pass(2_900).role, scene.pair.isYielding]).toEqual(["standby", true]);
  expect([scene.pass(300).role, scene.pair.isYielding]).toEqual(["active", false]);
});

test("a server that yields in order to stop does not dial the cluster again", () => {
  const scene = yielded(Scene.active(), "stop");
  scene.hub.disconnect();
  expect(scene.pass(1_500).logins()).toEqual([]);
});

test("a server says why it cannot yield", () => {
  const twoAccounts = new Scene("A/1", [], ["$G", "$SYS"]);
  twoAccounts.accept();
  const scenes = [
    Scene.standby(),
    new Scene().pass(1_200),
    new Scene().meet({ reaches: [], missing: ["B"] }),
    twoAccounts.meet({ accountsDown: 1 }),
  ];
  expect(scenes.map(({ pair, server }) => pair.yield("yield", server.now))).toEqual([
    'this server is not active but a standby; "A/2" is active',
    "there is no standby that is connected to this server and to the cluster",
    'the standby "A/2" cannot reach "B"',
    'the standby "A/2" is missing an account',
  ]);
});

test("a check for a backlog does not wait for the PING of a later check", () => {
  const { pair, server, toRegion } = Scene.active();
  toRegion.answersPings = false;
  const [first, second] = [pair.checkBacklog("yield", server.now)!, pair.checkBacklog("yield", server.now)!];
  server.wait(50);
  toRegion.send("PONG");
  expect([first.result(server.now), second.result(server.now)]).toEqual([[], null]);
});
