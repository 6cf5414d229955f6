// Busy is not dead: neither a cluster whose PONG waits behind messages (rule 13), nor a peer or a cluster
// whose bytes wait for this server (rule 4).

import { expect, spyOn, test } from "bun:test";
import type { Millis } from "../../../../src/lib/clock.ts";
import { LOGINS_MAX } from "../../../../src/router/leaf/login-queue.ts";
import { ACTIVATIONS_MAX } from "../../../../src/router/sidecar/failover/fence.ts";
import { heartbeatLine } from "../../../../src/router/sidecar/failover/heartbeat.ts";
import { leafInfoOf } from "../../../support/test-server.ts";
import { presenceOf, presencesIn, Scene } from "./scene.ts";

/** The hub sends, but no PONG. `confirms`: it reads, and passes probes on to the peer. */
function sendWithoutPong(scene: Scene, millis: Millis, confirms: boolean): Scene {
  const { hub } = scene;
  hub.answersPings = false;
  for (let passed = 0; passed < millis && hub.ended === null; passed += 100) {
    hub.send("LS+ busy", "LS- busy");
    const probes = presencesIn(hub.received()).filter(({ term }) => term === null);
    if (confirms && probes.length > 0)
      scene.says = { ...scene.says, probes: probes.map(({ nonce }) => nonce) };
    scene.pass(100);
  }
  return scene;
}

test("the active server keeps its role without PONGs while input arrives and its peer confirms that the hub reads", () => {
  const scene = sendWithoutPong(Scene.active(), 30_000, true);
  expect([scene.role, scene.heartbeat?.accountsUp]).toEqual(["active", 1]);
});

test("the active server stands down ten seconds after the hub has stopped reading, although input arrives", () => {
  const scene = sendWithoutPong(Scene.active(), 9_800, false);
  expect([scene.role, sendWithoutPong(scene, 500, false).role]).toEqual(["active", "candidate"]);
});

test("the peer's confirmation that the hub reads counts only once", () => {
  const scene = sendWithoutPong(Scene.active(), 5_000, true);
  expect(sendWithoutPong(scene, 10_300, false).role).toBe("candidate");
});

test.each([null, { probes: undefined as never }])(
  "without a peer, input from the hub is enough to show that it responds",
  (says) => {
    const scene = Scene.active();
    scene.says = says;
    expect(sendWithoutPong(scene, 30_000, false).role).toBe("active");
  },
);

test.each([
  [true, null],
  [false, "Stale Connection"],
] as const)("a standby keeps a hub without PONGs only if it is known to read: %p", (confirms, ended) => {
  expect(sendWithoutPong(Scene.standby(), 6_000, confirms).hub.ended).toBe(ended);
});

test("heartbeats confirm the probes that have the peer's MAC", () => {
  const scene = Scene.standby();
  const probe = (nonce: string, key?: string): string => `LS+ ${presenceOf({ term: null, nonce }, key)}`;
  scene.hub.send(probe("real"), probe("forged", "guess"));
  expect(scene.pass(300).heartbeat?.probes).toEqual(["real"]);
  expect(Scene.standby([]).pass(300).heartbeat).not.toHaveProperty("probes");
});

test("a connection counts as responsive for as long as this server pauses reading it", () => {
  const scene = Scene.active();
  const { hub } = scene;
  let awaitsRoom = true;
  Object.defineProperty(hub.session, "awaitsRoom", { get: () => awaitsRoom });
  hub.session.setLimits(hub.session.egress.pendingMax, 1_000, 2, scene.server.now);
  hub.answersPings = false;
  expect([scene.pass(30_000).role, hub.ended]).toEqual(["active", null]);
  awaitsRoom = false;
  expect(scene.pass(2_200).role).toBe("candidate");
});

/** The server runs its steps for this time, but is behind with its sockets. Then it catches up. */
function behindWithReads(scene: Scene, millis: Millis): Scene {
  const { server, hub } = scene;
  const readUntil = server.now;
  server.core.environment.readUntil = () => readUntil;
  hub.readableBytes = 0;
  server.wait(millis);
  hub.resumeReading();
  scene.pass(50);
  delete server.core.environment.readUntil;
  return scene.pass(100);
}

test("a hub does not count as silent while this server has yet to read its PONG", () => {
  const scene = Scene.active();
  const step = spyOn(scene.pair.election, "step");
  behindWithReads(scene, 3_000);
  expect(new Set(step.mock.calls.map(([{ reach }]) => reach.accountsUp))).toEqual(new Set([1]));
});

test("queued heartbeats are handled in one election step, including heartbeats from an earlier role", () => {
  const { pair, link, server } = Scene.active();
  const last = pair.election.peer!.heartbeat!;
  const step = spyOn(pair.election, "step");
  server.now += 1_500;
  for (let i = 1; i <= 5; i++) {
    link!.sendRaw(heartbeatLine({ ...last, time: last.time + i, accountsDown: i }));
    link!.sendRaw(heartbeatLine({ ...last, time: last.time - i, role: "candidate" }));
  }
  server.wait(0);
  expect([step.mock.calls.length, pair.election.peer!.heartbeat!.accountsDown]).toEqual([1, 5]);
});

/** A standby with this many connections to the cluster, each of which shows the active server. */
function standbyWith(count: number) {
  const scene = new Scene("A/1", [presenceOf()], ["$G", ...Array.from({ length: count - 1 }, () => "$SYS")]);
  const hubs = [scene.hub, ...Array.from({ length: count - 1 }, () => scene.accept([presenceOf()]))];
  return { scene: scene.meet({ role: "active", term: 1, accountsUp: count }), hubs };
}

test("fences that wait for a login are cancelled when the silent peer turns out to be gone", () => {
  const { scene, hubs } = standbyWith(50);
  scene.says = null;
  scene.link!.disconnect();
  expect(scene.pass(2_100).pair.status.changes).toEqual({ silent: 1 });
  for (const hub of hubs) hub.send(`LS- ${presenceOf()}`);
  expect([scene.logins().length, scene.logins()]).toEqual([LOGINS_MAX, []]);
  expect(scene.pass(200).role).toBe("active");
  expect(hubs.filter(({ session }) => !session.ready)).toEqual([]);
});

test.each([
  ["its gateway connection stays", false, []],
  ["its next process may be there", true, [`LS+ ${presenceOf({ nonce: "next" }, "new key")}`]],
])("fences that wait for a login are not cancelled for a silent peer if %s", (_, disconnects, lines) => {
  const { scene, hubs } = standbyWith(50);
  scene.says = null;
  if (disconnects) scene.link!.disconnect();
  scene.pass(2_100);
  for (const hub of hubs) hub.send(`LS- ${presenceOf()}`, ...lines);
  expect([scene.logins().length, scene.logins().length]).toEqual([LOGINS_MAX, LOGINS_MAX]);
});

const STOOD_DOWN = { role: "standby", term: 1, cause: "yield", isYielding: true } as const;

test("a server that takes over activates a hundred connections per step", () => {
  const { scene, hubs } = standbyWith(250);
  const forwarding = () => hubs.filter(({ session }) => session.ready).length;
  for (const hub of hubs) hub.send(`LS- ${presenceOf()}`);
  scene.says = STOOD_DOWN;
  scene.pass(50);
  expect([forwarding(), scene.pass(1_000).logins(), forwarding()]).toEqual([ACTIVATIONS_MAX, [], 250]);
});

test("a new active server does not fence while its peer is still removing its presence subscriptions", () => {
  const { scene, hubs } = standbyWith(8);
  scene.says = STOOD_DOWN;
  for (const hub of hubs.slice(1)) {
    hub.send(`LS- ${presenceOf()}`);
    expect([scene.pass(100).role, scene.logins()]).toEqual(["active", []]);
  }
  expect(scene.pass(300).logins()).toHaveLength(1);
});

/** Logs in again at a hub that sends its snapshot of interest after `millis`. */
function logInSlowly(scene: Scene, millis: Millis): Scene {
  if (scene.hub.ended === null) scene.hub.disconnect();
  const hub = scene.pass(1_000).server.rawHub(scene.server.leafDials.shift()!);
  scene.hub = hub;
  hub.answersPings = false;
  hub.send(leafInfoOf("east"), leafInfoOf("east", { connect_info: true }));
  scene.pass(millis);
  hub.answersPings = true;
  const pongs = hub.received().flatMap((line) => (line === "PING" ? ["PONG"] : []));
  if (hub.ended === null) hub.send(`LS+ ${presenceOf()}`, ...pongs);
  return scene.pass(300);
}

test("a hub whose snapshot took too long gets more time at the next login", () => {
  const scene = Scene.standby();
  expect(logInSlowly(scene, 25_000).hub.ended).toBe("Stale Connection");
  expect(logInSlowly(scene, 25_000).hub.ended).toBeNull();
  expect(scene.heartbeat?.accountsUp).toBe(1);
  logInSlowly(scene, 0);
  expect(logInSlowly(scene, 11_000).hub.ended).toBe("Stale Connection");
});

test("a standby whose login was slow waits a limited time while its peer's login stalls the hub", () => {
  const scene = logInSlowly(Scene.standby(), 6_000);
  scene.hub.answersPings = false;
  expect(scene.pass(20_000).hub.ended).toBeNull();
  expect(scene.pass(6_000).hub.ended).toBe("Stale Connection");
});
