// Rule 14: a server that stands down keeps the connections to its cluster that it can.

import { expect, spyOn, test } from "bun:test";
import { hash6 } from "../../../../src/lib/digest.ts";
import { LeafSession } from "../../../../src/router/leaf/session.ts";
import { complete, start } from "../../../support/test-server.ts";
import { interestIn, presenceOf, Scene } from "./scene.ts";

const LATER_TERM = { role: "active", term: 2 } as const;

/** The interest that a hub has after these lines. */
function interestAfter(lines: readonly string[]): string[] {
  const interest = new Set<string>();
  for (const [verb, ...rest] of lines.map((line) => line.split(" "))) {
    if (verb === "LS+") interest.add(rest.slice(0, 2).join(" "));
    if (verb === "LS-") interest.delete(rest.join(" "));
  }
  return [...interest];
}

function supersede(scene: Scene): Scene {
  scene.says = LATER_TERM;
  return scene.pass(100);
}

/** The peer resigns, and region B has been dialed again. */
function takeOver(scene: Scene): Scene {
  scene.server.wait(100);
  scene.server.outbound("B").send(start("B", "$G"), "RS+ $G there", complete("B", "$G"));
  scene.says = { role: "candidate", term: 2, accountsUp: 0 };
  scene.hub.send(`LS+ ${presenceOf()}`, `LS- ${presenceOf()}`);
  return scene.pass(200);
}

test("a server that stands down withdraws all its interest, and its presence subscription last", () => {
  const scene = Scene.active();
  scene.toRegion.send("RS+ $G $LDS.west");
  scene.fromRegion.send(`RMSG $G here _GR_.${hash6("B")}.abcdef.reply 1`, "?");
  const lines = supersede(scene).pass(5_000).hub.received();
  expect([scene.role, scene.hub.ended, scene.logins()]).toEqual(["standby", null, []]);
  expect(lines).toEqual(expect.arrayContaining(["LS+ reply", "LS+ $LDS.west"]));
  expect(interestAfter(lines)).toEqual([]);
  expect(lines.at(-1)).toStartWith("LS- $LDS.REGION.");
  expect(scene.heartbeat?.accountsUp).toBe(1);
});

test("a server that stands down forwards nothing, and advertises the hub's current interest when it is active again", () => {
  const scene = Scene.active();
  scene.hub.send("LS+ gone", "LS+ work w 2");
  supersede(scene.forget());
  expect(interestIn(scene.fromRegion.received())).toEqual(["RS- $G gone", "RS- $G here", "RS- $G work w"]);
  scene.forget().fromRegion.send("RMSG $G here 1", "a");
  scene.hub.send("LS- gone", "LS+ new");
  expect([scene.hub.received(), interestIn(scene.fromRegion.received())]).toEqual([[], []]);
  expect([takeOver(scene).role, scene.logins()]).toEqual(["active", []]);
  expect(interestIn(scene.fromRegion.received())).toEqual(["RS+ $G here", "RS+ $G new", "RS+ $G work w 1"]);
  expect(interestIn(scene.hub.received())).toEqual(["LS+ there"]);
  expect(scene.server.core.leafs!.remotes.all[0]!.reconnects).toBe(0);
});

test("a server that stood down does not forward until the hub confirms, because old messages may be in flight", () => {
  const scene = Scene.active();
  scene.hub.answersPings = false;
  expect([takeOver(supersede(scene)).role, scene.hub.session.ready]).toEqual(["standby", false]);
});

test("a server that stands down resets a connection on which the hub does not confirm", () => {
  const scene = Scene.active();
  scene.hub.answersPings = false;
  const { hub } = supersede(scene).pass(1_000);
  expect([hub.ended, hub.session.abort]).toEqual(["Stale Connection", true]);
});

test("a server that stands down resets a connection that has queued messages, and logs in again", () => {
  const scene = Scene.active();
  scene.hub.readableBytes = 0;
  scene.fromRegion.send("RMSG $G here 1", "a");
  const { hub } = supersede(scene);
  expect([hub.ended, hub.session.abort, scene.logins()]).toEqual(["Standby", true, ["one A/1(x)"]]);
});

test("a server that stands down keeps a connection whose withdrawal takes longer than a usual slice", () => {
  const scene = Scene.active();
  scene.toRegion.send(...Array.from({ length: 100 }, (_, i) => `RS+ $G subject.${i}`));
  using _ = spyOn(LeafSession.prototype, "maySendInterest").mockImplementation(() => {
    scene.server.now += 0.1;
    return true;
  });
  expect([supersede(scene).role, scene.hub.ended, scene.logins()]).toEqual(["standby", null, []]);
});

test("a server that stands down closes a connection whose interest it cannot withdraw at once", () => {
  const scene = Scene.active();
  scene.toRegion.send(...Array.from({ length: 2_000 }, (_, i) => `RS+ $G subject.${i}`));
  expect([supersede(scene).hub.ended, scene.logins()]).toEqual(["Standby", ["one A/1(x)"]]);
});

test("the active server yields to a standby with more connected accounts only when its own logins stall", () => {
  const scene = new Scene("A/1", [], ["$G", ...Array.from({ length: 60 }, () => "$SYS")]).meet({});
  scene.says = { accountsUp: 61 };
  for (let i = 0; i < 20; i++) scene.pass(200).accept();
  expect([scene.role, scene.pass(4_500).role]).toEqual(["active", "standby"]);
});
