// A switchover with a link that is silent or full, or with a server that pauses: when it waits, when it is
// refused, and what it reports.

import { expect, test } from "bun:test";
import { switchoverGroupName } from "../../../src/sessions/common/switchover-group.ts";
import type { Heartbeat } from "../../../src/sidecar/failover/heartbeat.ts";
import type { PlannedCause } from "../../../src/sidecar/failover/status.ts";
import { lossLine } from "../../../src/sidecar/failover/status.ts";
import { interestIn, presenceOf, Scene } from "./scene.ts";

const JOINING = { role: "joining", term: 1 } as const;
const BODY = "x".repeat(1_000);

function request(scene: Scene, cause: PlannedCause = "yield"): Scene {
  expect(scene.forget().pair.yield(cause, scene.server.now)).toBeNull();
  return scene;
}

/** Plays the successor from the invitation to its end. */
function succeed(scene: Scene, more: Partial<Heartbeat> = {}): Scene {
  for (const step of ["AwaitingOffer", "AwaitingDeparture"] as const)
    scene.pass(1_000).says = { ...JOINING, step };
  scene.pass(1_000).says = { role: "active", term: 2, step: "Ended", ...more };
  return scene.pass(100);
}

function resultOf({ pair, role }: Scene) {
  const { isFinal, refusal, loss } = pair.report!;
  return isFinal ? { role, refusal, loss: loss && lossLine(loss) } : "not final";
}

const CLEAN = { role: "standby", refusal: null, loss: null };

/** A megabyte of requests waits for the region. */
function withBacklog(scene = Scene.active()): Scene {
  scene.toRegion.readableBytes = 0;
  for (let i = 0; i < 1_000; i++) scene.hub.send(`LMSG there _INBOX.${i} ${BODY.length}`, BODY);
  return scene.pass(100);
}

/** The region reads this many bytes in each tenth of a second. */
function readSlowly(scene: Scene, bytes: number, millis: number): Scene {
  for (let at = 0; at < millis; at += 100) scene.pass(100).toRegion.resumeReading(bytes);
  return scene;
}

test("a switchover without a fault reports no loss, when the successor has ended too", () => {
  const scene = succeed(request(Scene.active()), { step: "AddingNormalInterest" });
  expect([resultOf(scene), scene.pair.isSwitchingOver]).toEqual(["not final", true]);
  scene.says = { role: "active", term: 2, step: "Ended" };
  expect([resultOf(scene.pass(100)), scene.pair.isSwitchingOver]).toEqual([CLEAN, false]);
});

test.each(["fromRegion", "toRegion"] as const)(
  "a yield is refused while %s is silent, and changes nothing",
  (way) => {
    const scene = Scene.active();
    scene[way].readableBytes = 0;
    const refusal = 'the link to "B" does not respond';
    expect(resultOf(request(scene).pass(5_500))).toEqual({ role: "active", refusal, loss: null });
    expect([scene.heartbeat?.term, interestIn(scene.hub.received())]).toEqual([1, []]);
  },
);

test("a yield waits for a link that is silent for a moment", () => {
  const scene = Scene.active();
  scene.toRegion.readableBytes = 0;
  expect(request(scene).pass(3_000).role).toBe("active");
  scene.toRegion.resumeReading();
  expect(resultOf(succeed(scene))).toEqual(CLEAN);
});

test("a yield begins only when the backlog of a link is gone", () => {
  const scene = readSlowly(request(withBacklog()), 15_000, 6_000);
  expect(scene.role).toBe("active");
  readSlowly(scene, 15_000, 2_000).toRegion.resumeReading();
  expect([resultOf(succeed(scene)), scene.server.dropped]).toEqual([CLEAN, 0]);
});

test("a yield is refused if the link is still full after a minute", () => {
  const scene = request(Scene.active());
  scene.fromRegion.answersPings = false;
  for (let i = 0; i < 130; i++) scene.pass(500).fromRegion.send("RMSG $G here 1", "a");
  expect(resultOf(scene)).toEqual({ role: "active", refusal: 'the link to "B" is full', loss: null });
});

test("a stop goes on in spite of a full link, and says so", () => {
  const scene = readSlowly(request(withBacklog(), "stop"), 500, 11_000);
  expect(scene.role).toBe("leaving");
  expect(scene.pair.report!.loss?.reasons).toEqual(['at "A/1", the link to "B" is full']);
});

test("messages that the successor's would overtake by seconds are dropped and reported", () => {
  const scene = request(Scene.active()).pass(500);
  const group = switchoverGroupName(scene.heartbeat!.group, "$G");
  scene.toRegion.readableBytes = 0;
  scene.hub.send(`LMSG there | ${group} 1`, "e");
  scene.says = { ...JOINING, step: "AwaitingOffer" };
  const loss = 'The switchover dropped 1 message, and may have lost more: at "A/1", the link to "B" is cut';
  expect(resultOf(succeed(scene.pass(2_000)))).toEqual({ ...CLEAN, loss });
  expect([scene.toRegion.ended, scene.server.dropped]).toEqual(["Standby", 1]);
});

test("the regions' messages switch over only when the successor reaches the regions too", () => {
  const scene = request(Scene.active()).pass(500);
  scene.says = { ...JOINING, step: "AwaitingOffer", missing: ["B"] };
  expect(scene.pass(4_000).heartbeat?.step).toBe("AwaitingResponses");
  expect(resultOf(succeed(scene))).toEqual(CLEAN);
});

test("a connection that ends meanwhile is reported, and so is what the successor reports", () => {
  const scene = Scene.active();
  const other = scene.server.inbound("B", { server_id: "Nother" });
  request(scene).pass(500);
  other.disconnect();
  const loss =
    'The switchover dropped up to 7 messages, and may have lost more: at "A/1", a connection to "B" ended ' +
    "(Client Closed); its reason";
  const result = resultOf(succeed(scene, { loss: { dropped: 7, reasons: ["its reason"] } }));
  expect(result).toEqual({ ...CLEAN, loss });
});

test("the successor reports a connection that ends in its heartbeats", () => {
  const scene = Scene.standby([presenceOf()]);
  scene.says = {
    role: "leaving",
    term: 1,
    cause: "yield",
    peer: "A/1",
    step: "AwaitingSuccessor",
    group: "G",
  };
  scene.pass(400).toRegion.disconnect();
  const reasons = ['at "A/1", a connection to "B" ended (Client Closed)'];
  expect(scene.pass(300).heartbeat?.loss).toEqual({ dropped: 0, reasons });
});

test("a switchover whose successor falls silent may have lost messages", () => {
  const scene = request(Scene.active()).pass(500);
  scene.says = { ...JOINING, step: "StoringInterest" };
  scene.pass(100).says = null;
  expect(scene.pass(2_000).role).toBe("leaving");
  expect(resultOf(scene.pass(1_500))).toEqual({
    role: "active",
    refusal: '"A/2" does not respond',
    loss: 'The switchover may have lost messages: it was given up while both servers could forward ("A/2" does not respond)',
  });
});

test("a stop reports a successor that is missing an account", () => {
  const scene = new Scene("A/1", [], ["$G", "$SYS"]);
  scene.accept();
  request(scene.meet({ accountsUp: 1, accountsDown: 1 }), "stop");
  const loss = "The switchover may have lost messages: the successor is missing an account";
  expect(resultOf(succeed(scene))).toEqual({ ...CLEAN, loss });
});
