// A pair at rest does no more than its regular steps.

import { expect, test } from "bun:test";
import { heartbeatLine } from "../../../../src/router/sidecar/failover/heartbeat.ts";
import { Scene } from "./scene.ts";

test("a heartbeat triggers an election step only if its content has changed", () => {
  const { pair, link, heartbeat, server } = Scene.active().pass(1_000);
  const last = pair.election.peer!.heartbeat!;
  link!.sendRaw(heartbeatLine({ ...last, time: last.time + 1, echo: heartbeat!.time }));
  expect([pair.election.peer!.heartbeat!.time, pair.deadline > server.now]).toEqual([last.time + 1, true]);
  link!.sendRaw(heartbeatLine({ ...last, time: last.time + 2, echo: heartbeat!.time, accountsDown: 1 }));
  expect(pair.deadline).toBe(server.now);
});

test("the first heartbeat after a silence triggers an election step even if its content is unchanged", () => {
  const scene = Scene.active().pass(1_000);
  const last = scene.pair.election.peer!.heartbeat!;
  scene.says = null;
  scene.pass(1_200);
  scene.link!.sendRaw(heartbeatLine({ ...last, time: last.time + 1, echo: scene.heartbeat!.time }));
  expect(scene.pair.deadline).toBe(scene.server.now);
});
