// Servers beside one cluster whose names do not make them peers, and marks as text.

import { expect, test } from "bun:test";
import { isProved, readPresence } from "../../src/failover/presence.ts";
import { MARK, markOf, Scene } from "./scene.ts";

/** Written by version 0.3, with the password of the scene, for the servers of the regions B and C. */
const OLD_MARK =
  "$LDS.ISTHMUS.rVLVSs5ZUYlpCuyEvpQrSjGjaBtKpjcOW1VL0XKB040.JXVTk-kuVmfBwRCzTNjxEOch9Kck8cvrgQB-S5g58zY.Z3ctMQ.TmVhc3Q.Z3ctMQ.-.-.-";
const OLD_MARK_OF_C =
  "$LDS.ISTHMUS.Vk5x-yvEmILntu-9ThLhGy7SdzUxdba4mxXJw4utvVc.AcHLYfUsXUvfqGsobEtmExwsfkDXfITvCf2lbIJ-Pws.Z3ctMQ.TmVhc3Q.Z3ctMQ.-.-.-";

test.each([
  ["east-gw-2", "east-gw-1", "east"],
  ["shop", "shop", "shop"],
  ["A/1", "C/1", "A"],
  ["A/1", "A/1", "A"],
])("%s carries nothing beside %s, and says which names to write", (own, other, region) => {
  const cluster = `${other}(y)`;
  const scene = new Scene(own, [markOf({ cluster })]);
  const { strangers } = scene.server.core.sidecar;
  scene.answer = markOf({ cluster });
  scene.answers = (answers) => markOf({ cluster, answers });
  expect(scene.pass(5_000).hub.session.ready).toBeFalse();
  expect(strangers.problem).toContain(`"${region}/1" on one and "${region}/2" on the other`);
  expect(scene.server.logged("error", strangers.problem!)).toHaveLength(1);
  scene.answers = null;
  scene.hub.send(`LS- ${scene.answer}`);
  expect([scene.pass(2_000).hub.session.ready, strangers.problem]).toEqual([true, null]);
});

test("a server without a slash carries at once, and a mark that does not answer delays it only briefly", () => {
  expect(new Scene("shop").hub.session.ready).toBeTrue();
  expect(new Scene("shop", [markOf({ regions: ["others"] })]).hub.session.ready).toBeTrue();
  const scene = new Scene("shop", [markOf()]);
  expect([scene.hub.session.ready, scene.pass(300).hub.session.ready]).toEqual([false, true]);
  expect(scene.pass(3_000).logins()).toEqual([]);
});

test.each([
  ["east-1", 0],
  ["east-3", 1_000],
])("%s fences east-2 after %d ms if both carry", (own, millis) => {
  const cluster = "east-2(y)";
  const scene = new Scene(own).forget();
  scene.answers = (answers) => markOf({ cluster, answers });
  scene.hub.send(`LS+ ${markOf({ cluster })}`);
  expect(scene.pass(millis - 100).logins()).toEqual([]);
  expect([scene.pass(200).logins(), scene.hub.ended]).toEqual([[`two ${cluster}`], null]);
});

test("a server that starts waits for version 0.3, and a copy of its mark does nothing later", () => {
  const scene = new Scene("A/1", [OLD_MARK]).pass(5_000);
  expect([scene.role, scene.server.core.sidecar.strangers.problem]).toEqual(["candidate", null]);
  scene.hub.send(`LS- ${OLD_MARK}`);
  expect(scene.pass(1_700).hub.session.ready).toBeTrue();
  scene.hub.disconnect();
  scene.hub = scene.pass(150).accept([OLD_MARK]);
  expect(scene.pass(50).hub.session.ready).toBeTrue();
  expect(new Scene("shop", [OLD_MARK.replace("ISTHMUS.", "ISTHMUS.x")]).hub.session.ready).toBeTrue();
});

test("servers that share no region neither ask nor answer each other, however many they are", () => {
  const { hub } = new Scene("shop").forget();
  for (let i = 0; i < 40; i++) {
    const other = { cluster: `shop-${i}(y)`, regions: [`region${i}`] };
    hub.send(`LS+ ${markOf({ ...other, term: null })}`, `LS+ ${markOf(other)}`);
  }
  expect(hub.received()).toHaveLength(0);
});

test("a stranger that stops answering is fenced, and its mark does not count after that", () => {
  const cluster = "shop(y)";
  const scene = new Scene("shop", [markOf({ cluster })]);
  scene.answers = (answers) => markOf({ cluster, answers });
  scene.pass(1_500).server.now += 10_000;
  expect(scene.pass(5_000).logins()).toEqual([]);
  scene.answers = null;
  expect([scene.pass(4_000).hub.session.ready, scene.logins()]).toEqual([false, [`two ${cluster}`]]);
  expect([scene.pass(600).hub.session.ready, scene.pass(3_000).logins()]).toEqual([true, []]);
});

test("a server waits for version 0.3 only until it knows that they share no region", () => {
  const [related, unrelated] = [new Scene("shop", [OLD_MARK]), new Scene("shop", [OLD_MARK_OF_C])];
  for (const scene of [related, unrelated]) {
    expect(scene.pass(1_000).hub.session.ready).toBeFalse();
    scene.server.outbound("A/2");
    scene.pass(1_000);
  }
  expect([related.hub.session.ready, unrelated.hub.session.ready]).toEqual([false, true]);
});

test("a mark keeps any name, and its proof covers all of it", () => {
  for (const name of ["", "-", "a.b *>%2e", "Zürich"])
    expect(readPresence(markOf({ name }))).toEqual({ ...MARK, name });
  const subject = markOf({}, "key");
  expect([
    isProved(subject, "key"),
    isProved(subject, "other"),
    isProved(subject.replace(".1.", ".2."), "key"),
  ]).toEqual([true, false, false]);
  const wrong = [
    { hub: "" },
    { term: 1e30 },
    { nonce: "" },
    { cluster: "shop" },
    { name: "n".repeat(3_000) },
  ];
  for (const more of wrong) expect(readPresence(markOf(more))).toBeNull();
});
