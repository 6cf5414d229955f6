// Servers beside one cluster whose names do not make them peers, and presence subscriptions as text.

import { expect, test } from "bun:test";
import { problemsOf } from "../../../../src/monitoring/status/problems/problems.ts";
import { hasValidMac, readPresence } from "../../../../src/router/sidecar/failover/presence.ts";
import { PRESENCE, presenceOf, presencesIn, Scene } from "./scene.ts";

test.each([
  ["east-gw-2", "east-gw-1", "east"],
  ["shop", "shop", "shop"],
  ["A/1", "C/1", "A"],
  ["A/1", "A/1", "A"],
])("%s forwards nothing beside %s, and reports which names to configure", (own, other, region) => {
  const cluster = `${other}(y)`;
  const scene = new Scene(own, [presenceOf({ cluster })]);
  const { conflicts } = scene.server.core.failover;
  scene.reply = presenceOf({ cluster });
  scene.replies = (repliesTo) => presenceOf({ cluster, repliesTo });
  expect(scene.pass(5_000).hub.session.ready).toBeFalse();
  expect(conflicts.problem).toContain(`"${region}/1" on one and "${region}/2" on the other`);
  expect(scene.server.logged("error", conflicts.problem!)).toHaveLength(1);
  scene.replies = null;
  scene.hub.send(`LS- ${scene.reply}`);
  expect([scene.pass(2_000).hub.session.ready, conflicts.problem]).toEqual([true, null]);
});

test("a server with no slash in its name forwards at once, and an unresponsive presence delays it only briefly", () => {
  expect(new Scene("shop").hub.session.ready).toBeTrue();
  expect(new Scene("shop", [presenceOf({ regions: ["others"] })]).hub.session.ready).toBeTrue();
  const scene = new Scene("shop", [presenceOf()]);
  expect([scene.hub.session.ready, scene.pass(300).hub.session.ready]).toEqual([false, true]);
  expect(scene.pass(3_000).logins()).toEqual([]);
});

test.each([
  ["east-1", 0],
  ["east-3", 1_000],
])("%s fences east-2 after %d ms if both forward", (own, millis) => {
  const cluster = "east-2(y)";
  const scene = new Scene(own).forget();
  scene.replies = (repliesTo) => presenceOf({ cluster, repliesTo });
  scene.hub.send(`LS+ ${presenceOf({ cluster })}`);
  expect(scene.pass(millis - 100).logins()).toEqual([]);
  expect([scene.pass(200).logins(), scene.hub.ended]).toEqual([[`two ${cluster}`], null]);
});

test("a conflicting server that no fence removes is listed as a loop", () => {
  const elsewhere = { cluster: "east-2(y)", hub: "of another cluster" };
  const scene = new Scene("east-1").forget();
  const loops = () => problemsOf(scene.server.core).filter(({ kind }) => kind === "loop");
  scene.replies = (repliesTo) => presenceOf({ ...elsewhere, repliesTo });
  scene.hub.send(`LS+ ${presenceOf(elsewhere)}`);
  scene.pass(1_500);
  expect(loops()).toEqual([]);
  scene.pass(1_000);
  expect(loops()).toMatchObject([{ account: "$G", about: "east-2" }]);
});

test("servers that share no region neither probe nor answer each other, however many they are", () => {
  const { hub } = new Scene("shop").forget();
  for (let i = 0; i < 40; i++) {
    const other = { cluster: `shop-${i}(y)`, regions: [`region${i}`] };
    hub.send(`LS+ ${presenceOf({ ...other, term: null })}`, `LS+ ${presenceOf(other)}`);
  }
  expect(hub.received()).toHaveLength(0);
});

test("a conflicting server that stops answering is fenced, and its presence subscription does not count after that", () => {
  const cluster = "shop(y)";
  const scene = new Scene("shop", [presenceOf({ cluster })]);
  scene.replies = (repliesTo) => presenceOf({ cluster, repliesTo });
  scene.pass(1_500).server.now += 10_000;
  expect(scene.pass(5_000).logins()).toEqual([]);
  scene.replies = null;
  expect([scene.pass(4_000).hub.session.ready, scene.logins()]).toEqual([false, [`two ${cluster}`]]);
  expect([scene.pass(600).hub.session.ready, scene.pass(3_000).logins()]).toEqual([true, []]);
});

test("a presence subscription keeps any name, and its MAC covers all of it", () => {
  for (const name of ["", "-", "a.b *>%2e", "Zürich"])
    expect(readPresence(presenceOf({ name }))).toEqual({ ...PRESENCE, name });
  const subject = presenceOf({}, "key");
  expect([
    hasValidMac(subject, "key"),
    hasValidMac(subject, "other"),
    hasValidMac(subject.replace(".1.", ".2."), "key"),
  ]).toEqual([true, false, false]);
  const wrong = [
    { hub: "" },
    { term: 1e30 },
    { nonce: "" },
    { cluster: "shop" },
    { name: "n".repeat(3_000) },
  ];
  for (const more of wrong) expect(readPresence(presenceOf(more))).toBeNull();
});

test("a gateway's regions stay distinct even if their names look like pair names", () => {
  const [presence] = presencesIn(new Scene("B@c").hub.received());
  expect(presence!.regions).toHaveLength(3);
});

test("a new pair leaves an account to a pair that needs more than a second to reply", () => {
  const cluster = "A/1(y)";
  const scene = new Scene("A@b/1", [presenceOf({ cluster })]).pass(1_200);
  scene.replies = (repliesTo) => presenceOf({ cluster, repliesTo });
  const { conflicts } = scene.pass(5_000).server.core.failover;
  expect([scene.hub.session.ready, scene.logins(), conflicts.serverIn("$G")]).toEqual([false, [], "A/1"]);
});

test("a server whose input is unread does not conclude that a conflicting server is silent", () => {
  const scene = new Scene("shop", [presenceOf()]);
  const readUntil = scene.server.now;
  scene.server.core.environment.readUntil = () => readUntil;
  expect(scene.pass(1_000).hub.session.ready).toBeFalse();
});

test("a pair that waits for its accounts is ready, unless a credentials file is unusable", () => {
  const cluster = "A/1(y)";
  const scene = new Scene("A@b/1", [presenceOf({ cluster })]);
  scene.replies = (repliesTo) => presenceOf({ cluster, repliesTo });
  const { core } = scene.pass(1_000).server;
  expect([scene.hub.session.ready, core.readiness.missing()]).toEqual([false, null]);
  const unusable = { file: "inspect.creds", account: null, fault: "it is empty", expiresAt: Infinity };
  core.reconfigure({ ...core.options, credentialsFiles: [unusable] });
  expect(core.readiness.missing()).toBe("it is empty");
});
