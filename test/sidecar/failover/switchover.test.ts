// The two sides of an orderly switchover, line by line. switchover-report.test.ts has its faults.

import { expect, test } from "bun:test";
import { hash6 } from "../../../src/lib/digest.ts";
import { switchoverGroupName } from "../../../src/sessions/common/switchover-group.ts";
import { interestIn, presenceOf, Scene } from "./scene.ts";

/** The group of a switchover whose heartbeats name "G". */
const G = switchoverGroupName("G", "$G");

/** A server that waits for its successor to join. */
function leaving(scene = Scene.active()) {
  expect(scene.forget().pair.yield("yield", scene.server.now)).toBeNull();
  return { scene, group: switchoverGroupName(scene.pass(500).heartbeat!.group, "$G") };
}

/** Plays the successor until the server has left. */
function becomeActive(scene: Scene, millis = 500): Scene {
  scene.says = { role: "joining", term: 1, step: "AwaitingOffer" };
  scene.pass(500).says = { role: "joining", term: 1, step: "AwaitingDeparture" };
  return scene.pass(millis);
}

test("the leaving server forwards only what names the group, and leaves the cluster before the regions", () => {
  const { scene, group } = leaving();
  const { hub, fromRegion, toRegion } = scene;
  const shared = ["LS+ jobs", `LS+ jobs ${group} 1`, `LS+ there ${group} 1`];
  expect(interestIn(hub.received())).toEqual([...shared, "LS- jobs q"]);
  expect(interestIn(fromRegion.received())).toEqual([`RS+ $G here ${group} 1`]);
  fromRegion.send("RMSG $G here 1", "b", `RMSG $G here | ${group} 1`, "c");
  expect(hub.received()).toEqual(["LMSG here 1", "c"]);
  hub.send("LMSG there 1", "d", `LMSG there | ${group} 1`, "e", `LMSG jobs | ${group} 1`, "f");
  expect(toRegion.received()).toEqual(["RMSG $G there 1", "e", "RMSG $G jobs | q 1", "f"]);
  hub.send(`LS+ there ${group} 100`);
  expect(fromRegion.received()).toEqual([]);

  scene.says = { role: "joining", term: 1, step: "AwaitingOffer" };
  expect(interestIn(scene.pass(100).hub.received())).toEqual([`LS- jobs ${group}`, `LS- there ${group}`]);
  expect(interestIn(scene.pass(500).hub.received())).toEqual(["LS- jobs", "LS- there"]);
  expect([scene.heartbeat?.step, interestIn(fromRegion.received())]).toEqual(["Offering", []]);
  scene.says = { role: "joining", term: 1, step: "AwaitingDeparture" };
  expect(interestIn(scene.pass(100).fromRegion.received())).toEqual([`RS- $G here ${group}`]);
  expect([scene.pass(300).role, hub.ended, toRegion.ended]).toEqual(["standby", null, null]);
  expect([scene.server.core.switchoverGroups.size, scene.pair.isSwitchingOver]).toEqual([0, true]);
  scene.says = { role: "active", term: 2, cause: "yield" };
  expect([scene.pass(100).pair.isSwitchingOver, scene.pair.status.changes]).toEqual([false, { yield: 1 }]);
});

test("a job that a region names only to this server is forwarded, unless subscribers would get it twice", () => {
  const scene = Scene.active();
  scene.hub.send("LS+ work w 1", "LS+ here w 1");
  leaving(scene).scene.forget().fromRegion.send("RMSG $G work | w 1", "a", "RMSG $G here | w 1", "b");
  expect(scene.hub.received()).toEqual(["LMSG work | w 1", "a"]);
});

test("a region that connects during the switchover gets the lines of the group", () => {
  const { scene, group } = leaving();
  const late = scene.server.inbound("B", { server_id: "Nlater" });
  scene.pass(50);
  expect(interestIn(late.received())).toContain(`RS+ $G here ${group} 1`);
});

test("the successor joins the group, and forwards everything when the other server has left", () => {
  const scene = Scene.standby([presenceOf(), "there", `there ${G} 1`]).forget();
  const { hub, fromRegion } = scene;
  const leaver = { role: "leaving", term: 1, cause: "stop", peer: "A/1" } as const;
  scene.says = { ...leaver, step: "AwaitingSuccessor", group: "G" };
  expect(scene.pass(400).heartbeat).toMatchObject({ role: "joining", step: "AwaitingOffer" });
  expect(interestIn(hub.received())).toEqual([
    `LS+ jobs ${G} 1`,
    `LS+ jobs ${G} 100`,
    `LS+ there ${G} 1`,
    `LS+ there ${G} 100`,
  ]);
  expect(interestIn(fromRegion.received())).toEqual([]);
  hub.send(`LS- there ${G}`, "LS- there");
  scene.forget().says = { ...leaver, step: "Offering" };
  expect(scene.pass(400).heartbeat?.step).toBe("AwaitingDeparture");
  expect(interestIn(fromRegion.received())).toEqual(["RS+ $G here", `RS+ $G here ${G} 1`]);
  scene.says = { role: "standby", term: 1, cause: "stop" };
  hub.send(`LS- ${presenceOf()}`);
  expect(scene.pass(600).heartbeat).toMatchObject({ role: "active", term: 2, cause: "stop" });
  expect(interestIn(hub.received())).toEqual(expect.arrayContaining(["LS+ there", `LS- there ${G}`]));
  expect([scene.server.core.switchoverGroups.size, scene.logins()]).toEqual([0, []]);

  const { group } = leaving(scene);
  expect(interestIn(hub.received()).filter((line) => line.includes("there"))).toEqual([
    `LS+ there ${group} 1`,
  ]);
});

test("the successor restores the regions' queue groups while the other server waits for responses", () => {
  const scene = Scene.standby([presenceOf(), "both q 1"]);
  scene.toRegion.send("RS+ $G both q 1");
  const leaver = { role: "leaving", term: 1, cause: "stop", peer: "A/1" } as const;
  scene.says = { ...leaver, step: "AwaitingSuccessor", group: "G" };
  scene.pass(400).forget().says = { ...leaver, step: "LeavingGroup" };
  expect(interestIn(scene.pass(400).hub.received())).toEqual([]);
  scene.says = { ...leaver, step: "AwaitingResponses" };
  expect(interestIn(scene.pass(400).hub.received())).toEqual(["LS+ jobs q 1"]);
  scene.hub.send(`LMSG jobs | q ${G} 1`, "a");
  expect(scene.toRegion.received()).toEqual(["RMSG $G jobs | q 1", "a"]);
});

test("the leaving server does not send those groups back to the regions, unless it stays", () => {
  const scene = Scene.active();
  scene.hub.send("LS+ _INBOX.1", "LMSG there _INBOX.1 1", "?");
  const { group } = leaving(scene);
  scene.says = { role: "joining", term: 1, step: "AwaitingOffer" };
  expect(scene.pass(600).heartbeat?.step).toBe("AwaitingResponses");
  scene.forget().hub.send("LS+ jobs q 1", "LS+ new q 1");
  expect(interestIn(scene.fromRegion.received())).toEqual([`RS+ $G new ${group} 1`, "RS+ $G new q 1"]);
  scene.says = null;
  scene.link!.disconnect();
  scene.pass(100).logins();
  // The cluster may still have the group from the successor. A region's jobs would then be lost here.
  expect(interestIn(scene.pass(500).fromRegion.received())).not.toContain("RS+ $G jobs q 1");
  expect(interestIn(scene.pass(1_500).fromRegion.received())).toContain("RS+ $G jobs q 1");
});

test("a successor whose peer fails before the regions were offered tells them all interest", () => {
  const scene = Scene.standby().forget();
  scene.says = {
    role: "leaving",
    term: 1,
    cause: "stop",
    peer: "A/1",
    step: "AwaitingSuccessor",
    group: "G",
  };
  scene.pass(400).says = null;
  expect(scene.pass(4_000).role).toBe("active");
  expect(interestIn(scene.fromRegion.received())).toEqual([
    "RS+ $G here",
    `RS+ $G here ${G} 1`,
    `RS- $G here ${G}`,
  ]);
});

test("the leaving server wants the replies of the regions' requests until it has forwarded the last one", () => {
  const { scene, group } = leaving();
  scene.says = { role: "joining", term: 1, step: "AwaitingOffer" };
  scene
    .pass(600)
    .forget()
    .fromRegion.send(`RMSG $G here + _GR_.${hash6("B")}.abcdef.reply ${group} 1`, "?");
  expect(interestIn(scene.hub.received())).toEqual([`LS+ reply ${group} 1`]);
  expect(interestIn(becomeActive(scene, 100).hub.received())).toEqual([]);
  expect(interestIn(scene.pass(200).hub.received())).toContain(`LS- reply ${group}`);
});

test("the successor does not forward what the other server has forwarded, although it reads that after the last heartbeat", () => {
  const scene = Scene.standby([presenceOf(), `there ${G} 1`]);
  scene.says = { role: "leaving", term: 1, cause: "yield", peer: "A/1", group: "G", step: "Offering" };
  scene.pass(600).says = { role: "standby", term: 1, cause: "yield" };
  expect(scene.pass(50).forget().role).toBe("active");
  scene.fromRegion.send("RMSG $G here 1", "a", `RMSG $G here | ${G} 1`, "b");
  expect(scene.hub.received()).toEqual(["LMSG here 1", "b"]);
});

test("without its successor, the server is active again in a later term, and the next group has another name", () => {
  const { scene, group } = leaving();
  expect(scene.forget().pass(5_500).heartbeat).toMatchObject({ role: "active", term: 2 });
  const lines = ["LS+ jobs q 1", "LS- jobs", `LS- jobs ${group}`, `LS- there ${group}`];
  expect(interestIn(scene.hub.received())).toEqual(lines);
  expect(scene.logins()).toEqual(["two A/2(y)"]);
  expect([group, switchoverGroupName("", "$G")]).not.toContain(leaving(scene).group);
});

test("the leaving server waits for a successor that is still joining, but not without end", () => {
  const { scene } = leaving();
  scene.says = { role: "joining", term: 1 };
  expect([scene.pass(20_000).role, scene.pass(16_000).role]).toEqual(["leaving", "active"]);
});

test("a region that reads a long list slowly gets all of it before the next step", () => {
  const scene = Scene.active();
  scene.hub.send(...Array.from({ length: 4_000 }, (_, i) => `LS+ ${"long".repeat(30)}.${i}`));
  scene.forget().fromRegion.readableBytes = 0;
  scene.pair.yield("yield", scene.server.now);
  for (let i = 0; i < 8; i++) scene.pass(1_000).fromRegion.resumeReading(1_000);
  expect(scene.heartbeat).toMatchObject({ role: "leaving", group: "" });
  scene.fromRegion.resumeReading();
  expect(scene.pass(500).heartbeat?.group).toStartWith("_ISTHMUS_");
});

/** The interest that a peer has after these lines. */
function stateAfter(lines: readonly string[]): string[] {
  const state = new Set<string>();
  for (const line of lines.filter((each) => each.includes("long"))) {
    const key = line.slice("LS+ ".length).replace(/ \d+$/, "");
    if (line[2] === "+") state.add(key);
    else state.delete(key);
  }
  return [...state];
}

const LONG_SUBJECTS = Array.from({ length: 2_000 }, (_, i) => `${"long".repeat(30)}.${i}`);

test("a hub that was still reading its first list has all of it after a switchover that failed", () => {
  const scene = new Scene().pass(200);
  scene.toRegion.send(...LONG_SUBJECTS.map((subject) => `RS+ $G ${subject}`));
  scene.hub.readableBytes = 0;
  expect(scene.meet({}).pair.yield("yield", scene.server.now)).toBeNull();
  scene.hub.resumeReading();
  expect(scene.pass(7_000).role).toBe("active");
  expect(stateAfter(scene.hub.received()).length).toBe(LONG_SUBJECTS.length);
});

test("a switchover that fails in the middle of a list leaves nothing behind at the hub", () => {
  const scene = Scene.active();
  scene.toRegion.send(...LONG_SUBJECTS.map((subject) => `RS+ $G ${subject} q 1`));
  scene.pair.yield("yield", scene.server.now);
  scene.pass(500).says = { role: "joining", term: 1, step: "AwaitingOffer" };
  scene.pass(100).hub.readableBytes = 0;
  expect(scene.pass(200).heartbeat?.step).toBe("RemovingCover");
  scene.says = null;
  scene.link!.disconnect();
  scene.pass(50).hub.resumeReading();
  expect(scene.pass(1_000).role).toBe("active");
  const state = stateAfter(scene.hub.received());
  expect([state.length, state.every((key) => key.endsWith(" q"))]).toEqual([LONG_SUBJECTS.length, true]);
});

test("a region that stalls from one failed switchover into the next keeps nothing of their groups", () => {
  const scene = Scene.active();
  scene.hub.send(...LONG_SUBJECTS.map((subject) => `LS+ ${subject}`));
  scene.forget().pair.yield("yield", scene.server.now);
  // The region answers the check before the switchover, and then reads no more than a few lines.
  scene.fromRegion.resumeReading(100);
  expect(scene.pass(6_000).heartbeat).toMatchObject({ role: "active", step: "Ended" });
  expect([scene.pair.report?.refusal, scene.pair.report?.loss]).toEqual([
    'the link to "B" does not respond',
    null,
  ]);
  // One more byte keeps the write deadline off.
  scene.fromRegion.resumeReading(1);
  scene.pair.yield("reload", scene.server.now);
  for (let i = 0; i < 200 && scene.role === "active"; i++) scene.pass(50);
  scene.fromRegion.resumeReading();
  expect(scene.pass(7_000).heartbeat).toMatchObject({ role: "active", term: 3, step: "Ended" });
  expect(stateAfter(scene.fromRegion.received()).length).toBe(0);
});

test.each([
  ["degraded", 4_000],
  ["yield", 9_000],
])("a hub that freezes in one account does not keep the standby out (%s)", (cause, millis) => {
  const scene = new Scene("A/1", [], ["$G", "$SYS", "$SYS"]);
  const [frozen, lost] = [scene.accept(), scene.accept()];
  scene.meet({ accountsUp: 3 });
  if (cause === "yield") scene.pair.yield("yield", scene.server.now);
  else {
    lost.disconnect();
    scene.pass(700);
  }
  frozen.readableBytes = 0;
  expect(scene.pass(millis).heartbeat).toMatchObject({
    role: "leaving",
    cause: "degraded",
    step: "AwaitingSuccessor",
  });
});

test("the leaving server waits for responses, and a later one still reaches the cluster", () => {
  const scene = Scene.active().forget();
  scene.hub.send("LS+ _INBOX.1", "LMSG there _INBOX.1 1", "?");
  const reply = scene.toRegion.received()[0]!.split(" ")[3]!;
  expect(becomeActive(leaving(scene).scene, 2_500).heartbeat?.step).toBe("AwaitingResponses");
  scene.pass(1_100).forget().fromRegion.send(`RMSG $G ${reply} 1`, "!");
  expect([scene.role, scene.hub.received()]).toEqual(["standby", ["LMSG _INBOX.1 1", "!"]]);
});

test("a server that switches over in order to stop does not dial the cluster again", () => {
  const scene = Scene.active();
  scene.pair.yield("stop", scene.server.now);
  expect([becomeActive(scene.pass(500)).role, scene.logins()]).toEqual(["standby", []]);
});

test("a server says why it cannot yield", () => {
  const scenes = [
    Scene.standby(),
    new Scene().pass(1_200),
    new Scene().meet({ reaches: [], missing: ["B"] }),
  ];
  expect(scenes.map(({ pair, server }) => pair.yield("yield", server.now))).toEqual([
    'this server is not active but a standby; "A/2" is active',
    "there is no standby that is connected to this server and to the cluster",
    'the standby "A/2" does not reach "B"',
  ]);
});
