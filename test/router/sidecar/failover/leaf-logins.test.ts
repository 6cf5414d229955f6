// Rule 16: after a failover, leaf nodes log in when the cluster has removed the old server's interest.

import { expect, test } from "bun:test";
import { NEVER } from "../../../../src/lib/clock.ts";
import { connectOf } from "../../../support/test-server.ts";
import { interestIn, presenceOf, Scene } from "./scene.ts";

/** A server that has just taken over, while the cluster still has `count` subjects of the old server.
 *  `earlyLogins` leaf nodes have logged in since. */
function afterFailover(count: number, earlyLogins = 32) {
  const old = Array.from({ length: count }, (_, i) => `old.${i}`);
  const scene = Scene.standby([presenceOf(), ...old]);
  scene.says = null;
  scene.link!.disconnect();
  scene.hub.send(`LS- ${presenceOf()}`);
  expect(scene.pass(100).role).toBe("active");
  const remove = (some: number) => scene.hub.send(...old.splice(0, some).map((each) => `LS- ${each}`));
  const logIn = (name = "edge", login = {}) => {
    const leaf = scene.server.rawLeaf();
    leaf.send(connectOf(name, { isolate: true, ...login }), `LS+ ${name}`);
    return leaf;
  };
  for (let i = 0; i < earlyLogins; i++)
    scene.server.rawLeaf().send(connectOf(`early${i}`, { isolate: true }));
  return { scene, remove, logIn };
}

test("the first 32 leaf node logins after a takeover are not delayed", () => {
  const { logIn } = afterFailover(1_000, 0);
  const leafs = Array.from({ length: 33 }, (_, i) => logIn(`edge${i}`));
  expect(leafs.findIndex(({ session }) => !session.ready)).toBe(32);
});

test("a leaf node gets none of the old server's interest, even if its removal outlasts the login timeout", () => {
  const { scene, remove, logIn } = afterFailover(1_000);
  const leaf = logIn();
  for (let i = 0; i < 5; i++) {
    scene.pass(600);
    remove(200);
  }
  scene.forget().pass(100);
  expect(interestIn(leaf.received())).toEqual(["LS+ here", "LS+ jobs q 1", "LS+ there"]);
  expect(interestIn(scene.hub.received())).toEqual(["LS+ edge"]);
  expect(logIn("later").session.ready).toBe(true);
});

test("clients and the cluster's messages are not delayed while leaf node logins are", () => {
  const { scene, logIn } = afterFailover(1_000);
  const leaf = logIn();
  scene.forget().hub.send("LMSG there 1", "a");
  scene.server.client().send("PUB there 1", "b");
  expect(scene.toRegion.received()).toEqual(["RMSG $G there 1", "a", "RMSG $G there 1", "b"]);
  expect(leaf.session.ready).toBe(false);
});

test("a leaf node does not wait if the cluster has few subscriptions", () => {
  expect(afterFailover(50).logIn().session.ready).toBe(true);
});

test("a leaf node does not wait if no other server was active", () => {
  const own = Array.from({ length: 1_000 }, (_, i) => `own.${i}`);
  const scene = new Scene("A/1", own).meet({});
  expect([scene.role, scene.server.spoke("edge").session.ready]).toEqual(["active", true]);
});

test("a leaf node waits for a second if the cluster's interest hardly shrinks, and then gets all of it", () => {
  const { scene, remove, logIn } = afterFailover(1_000);
  const leaf = logIn();
  scene.pass(800);
  remove(10);
  expect(leaf.session.ready).toBe(false);
  scene.pass(300);
  expect(leaf.received().filter((line) => line.startsWith("LS+ old."))).toHaveLength(990);
});

test.each(["shrinks", "is unread"])("a leaf node waits at most 5 s while the interest %s", (what) => {
  const { scene, remove, logIn } = afterFailover(2_000);
  const leaf = logIn();
  for (let i = 0; i < 10; i++) {
    expect(leaf.session.ready).toBe(false);
    if (what === "shrinks") remove(100);
    else scene.hub.link.deferredAt = NEVER;
    scene.pass(500);
  }
  expect(leaf.session.ready).toBe(true);
});

test("delayed logins continue a hundred at a time, and their credentials are checked", () => {
  const { scene, remove, logIn } = afterFailover(200);
  const leafs = Array.from({ length: 150 }, (_, i) => logIn(`edge${i}`));
  const intruder = logIn("intruder", { user: "a", pass: "wrong" });
  remove(200);
  const readyAfterTick = (): number => {
    scene.pass(50);
    return leafs.filter(({ session }) => session.ready).length;
  };
  expect([readyAfterTick(), readyAfterTick()]).toEqual([100, 150]);
  expect(intruder.ended).toBe("Authentication Failure");
});

test("leaf nodes that have given up do not delay those that still wait", () => {
  const { scene, remove, logIn } = afterFailover(200);
  for (let i = 0; i < 150; i++) logIn(`gone${i}`).disconnect();
  const leaf = logIn();
  remove(200);
  scene.pass(50);
  expect(leaf.session.ready).toBe(true);
});
