// Rule 15: a nats-server that only pauses causes no failover, but a server that is cut off still stands down.

import { expect, test } from "bun:test";
import { Scene } from "./scene.ts";

/** An active server with two accounts, whose standby has both. The first is `scene.hub`. */
function withTwoAccounts() {
  const scene = new Scene("A/1", [], ["$G", "$SYS"]);
  const second = scene.accept();
  return { scene: scene.meet({ accountsUp: 2 }), second };
}

test.each([
  ["responds", 1],
  ["has paused too", 0],
])("the active server loses nothing if its hub pauses for 9 s, and the standby's hub %s", (_, accountsUp) => {
  const scene = Scene.active();
  scene.says = { accountsUp, accountsDown: 1 - accountsUp };
  scene.hub.readableBytes = 0;
  scene.fromRegion.send("RMSG $G here 1", "a");
  expect(scene.pass(9_000).heartbeat).toMatchObject({ role: "active", accountsUp: 0 });
  scene.hub.resumeReading();
  expect(scene.pass(3_000).heartbeat).toMatchObject({ role: "active", term: 1, accountsUp: 1 });
  expect(scene.hub.received()).toContain("a");
});

test("the active server yields after 10 s if the hub of one account stays silent", () => {
  const { scene } = withTwoAccounts();
  scene.hub.readableBytes = 0;
  expect([scene.pass(9_800).role, scene.pass(600).role]).toEqual(["active", "standby"]);
});

test("the active server yields after a second if a connection closes, although another hub has only paused", () => {
  const { scene, second } = withTwoAccounts();
  scene.hub.readableBytes = 0;
  scene.pass(3_000);
  second.disconnect();
  expect([scene.pass(800).role, scene.pass(400).role]).toEqual(["active", "standby"]);
});

test.each<[string, (scene: Scene) => Scene["says"], number]>([
  ["stop", () => null, 1_700],
  ["show that it no longer hears ours", ({ heartbeat }) => ({ echo: heartbeat!.time }), 2_100],
])("the active server stands down during a hub's pause if its peer's heartbeats %s", (_, says, millis) => {
  const scene = Scene.active();
  scene.hub.readableBytes = 0;
  expect(scene.pass(3_000).role).toBe("active");
  scene.says = says(scene);
  expect(scene.pass(millis).role).toBe("candidate");
});
