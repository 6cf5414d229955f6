// The transitions of the election and its rules, one at a time. The simulation tries them all together.

import { describe, expect, test } from "bun:test";
import { complete, leafInfoOf, start } from "../../../support/test-server.ts";
import { interestIn, presenceOf, presencesIn, Scene } from "./scene.ts";

const FENCE = "two A/2(y)";
const INTEREST = ["LS+ jobs q 1", "LS+ there"];

describe("a server that starts", () => {
  test("probes the cluster for about a second before it forwards alone", () => {
    const scene = new Scene().pass(600);
    expect([scene.role, interestIn(scene.hub.received())]).toEqual(["candidate", []]);
    expect([scene.pass(500).role, interestIn(scene.hub.received())]).toEqual(["active", INTEREST]);
    expect(scene.server.logged('"A/1" is active: no other server was')).toHaveLength(1);
  });

  test("is active at once if its peer is not, and then changes nothing at the cluster", () => {
    const scene = Scene.active().forget();
    expect([scene.role, scene.pass(5_000).hub.received(), scene.logins()]).toEqual(["active", [], []]);
  });

  test("waits three seconds at most for a peer with a smaller name", () => {
    const scene = new Scene("A/3").meet({ role: "candidate" });
    expect([scene.pass(2_500).role, scene.pass(500).role]).toEqual(["candidate", "active"]);
  });

  test("rule 4: probes before it trusts a heartbeat that has waited through its stall", () => {
    const scene = new Scene();
    scene.link = scene.server.inbound("A/2");
    const echo = scene.pass(100).heartbeat!.time;
    scene.server.now += 1_700;
    scene.says = { role: "candidate", echo };
    expect(scene.pass(50).role).toBe("candidate");
    for (let i = 0; i < 4; i++) {
      scene.says = { role: "candidate", echo: scene.server.now - 1_000 };
      scene.pass(50).server.now += 450;
    }
    expect(scene.role).toBe("active");
  });

  test("stops waiting for a forged server when it hears from its peer", () => {
    const scene = new Scene();
    scene.replies = (repliesTo) => presenceOf({ cluster: "A/9(y)", repliesTo }, "guess");
    expect([scene.pass(400).role, scene.meet({}).pass(3_000).role]).toEqual(["standby", "active"]);
  });

  test("stands by for a server that it finds only at the cluster, and warns", () => {
    const scene = new Scene();
    scene.replies = (repliesTo) => presenceOf({ repliesTo });
    expect(scene.pass(10_000).pair.status).toMatchObject({ role: "standby", active: "A/2" });
    expect(scene.server.logged('No gateway connection to "A/2"')).toHaveLength(1);
  });
});

describe("a standby", () => {
  test("passes on neither interest nor messages, and refuses clients and leaf nodes", () => {
    const { hub, fromRegion, toRegion, server } = Scene.standby();
    expect(interestIn([...hub.received(), ...fromRegion.received()])).toEqual([]);
    fromRegion.send("RMSG $G here 1", "a");
    hub.send("LMSG there 1", "b");
    expect([hub.received(), toRegion.received()]).toEqual([[], []]);
    for (const peer of [server.rawClient(), server.rawLeaf()])
      expect(peer.received().at(-1)).toBe(`-ERR 'Standby: "A/2" is active'`);
  });

  test("takes over with the current interest, and without a login, when link and presence are gone", () => {
    const scene = Scene.standby([presenceOf(), "old", "work g 2"]);
    scene.hub.send("LS- old", "LS+ new", `LS- ${presenceOf()}`);
    expect(scene.pass(500).role).toBe("standby");
    scene.link!.disconnect();
    scene.server.wait(1);
    expect([interestIn(scene.hub.received()), scene.logins()]).toEqual([INTEREST, []]);
    expect(interestIn(scene.fromRegion.received())).toEqual(["RS+ $G here", "RS+ $G new", "RS+ $G work g 1"]);
    expect(scene.pair.status.changes).toEqual({ gone: 1 });
  });

  test.each([
    ["shows", [presenceOf()]],
    ["hides", []],
  ])(
    "rules 1 and 7: fences after 2 s of silence, and then forwards, if the hub %s presence subscriptions",
    (_, listed) => {
      const scene = Scene.standby(listed);
      scene.says = null;
      expect([scene.pass(1_750).role, scene.pass(350).role]).toEqual(["standby", "active"]);
      expect([interestIn(scene.hub.received()), scene.logins()]).toEqual([[], [FENCE]]);
      expect(interestIn(scene.pass(50).hub.received())).toEqual(INTEREST);
      // If the presence subscription stays, a client holds it.
      expect(scene.pass(5_000).logins()).toEqual([]);
      expect(scene.server.logged('"A/1" is active, no longer "A/2": it does not respond')).toHaveLength(1);
    },
  );

  test.each([
    ["standby", undefined],
    ["active", "another key"],
  ])("rules 2 and 8: without heartbeats, only an authentic reply keeps it waiting (%s)", (role, key) => {
    const scene = Scene.standby();
    scene.link!.disconnect();
    scene.replies = (repliesTo) => presenceOf({ repliesTo }, key);
    expect(scene.pass(5_000).role).toBe(role);
  });

  test("rule 4: waits the whole failover timeout after it was stalled", () => {
    const scene = Scene.standby();
    scene.says = null;
    scene.server.now += 5_000;
    expect([scene.pass(1_400).role, scene.pass(600).role]).toEqual(["standby", "active"]);
  });

  test.each([
    ["has restarted and is active", "standby", [`LS+ ${presenceOf({ nonce: "m" }, "new key")}`]],
    ["is still gone", "active", []],
  ])("rule 4: after a stall, checks whether a peer that has crashed %s", (_, role, rest) => {
    const scene = Scene.standby();
    scene.server.now += 5_000;
    scene.link!.disconnect();
    scene.hub.send(`LS- ${presenceOf()}`);
    expect(scene.pass(50).role).toBe("standby");
    scene.hub.send(...rest);
    expect(scene.pass(400).role).toBe(role);
  });

  test("rule 4: does not believe the end of a presence subscription that comes from an old backlog", () => {
    const scene = Scene.standby();
    scene.says = null;
    scene.pass(1_400).says = { role: "active", term: 1 };
    scene.pass(1_000).hub.readableBytes = 0;
    scene.says = null;
    scene.link!.disconnect();
    for (let i = 0; i < 50; i++) scene.pass(100).hub.send(`LS+ backlog.${i}`);
    scene.hub.send(`LS- ${presenceOf()}`);
    expect(scene.pass(50).role).toBe("standby");
  });

  test("rule 4: replaces a crashed peer within a few steps, even if each of them is late", () => {
    const { server, pair, link, hub } = Scene.standby();
    server.now += 1_400;
    link!.disconnect();
    hub.send(`LS- ${presenceOf()}`);
    for (let i = 0; i < 4; i++) {
      server.wait(0);
      server.now += 700;
    }
    expect(pair.status.changes).toEqual({ gone: 1 });
  });

  test("rule 4: eventually takes over even if each of its steps is late", () => {
    const { server, pair } = Scene.standby();
    for (let i = 0; i < 40; i++) {
      server.now += 400;
      server.wait(0);
    }
    expect(pair.status.role).toBe("active");
  });

  test("takes over from a server whose resignation always arrives more than a second late", () => {
    const scene = Scene.standby();
    scene.says = null;
    scene.pass(1_200);
    for (let i = 0; i < 20; i++) {
      scene.says = { role: "candidate", cause: "degraded", accountsUp: 0, echo: scene.server.now - 1_200 };
      scene.pass(100);
    }
    expect(scene.role).toBe("active");
  });

  test("rule 5: waits the whole failover timeout after the cluster did not answer", () => {
    const scene = Scene.standby();
    scene.says = null;
    scene.hub.readableBytes = 0;
    scene.pass(4_000).hub.resumeReading();
    expect([scene.pass(1_600).role, scene.pass(800).role]).toEqual(["standby", "active"]);
  });

  test("rule 11: advertises other domains to regions a second after it takes over, but never loop subjects", () => {
    const scene = Scene.standby([
      presenceOf(),
      "$LDS.a",
      "$JS.edge.API.INFO",
      "$JS.west.API.INFO",
      "$JS.east.API.INFO",
    ]);
    scene.forget().hub.send(`LS- ${presenceOf()}`);
    scene.link!.disconnect();
    expect(scene.pass(900).fromRegion.received()).toEqual(["RS+ $G here", "RS+ $G $JS.east.API.INFO"]);
    scene.hub.send("LS- $JS.west.API.INFO");
    expect(scene.pass(300).fromRegion.received()).toEqual(["RS+ $G $JS.edge.API.INFO"]);
  });

  test("rule 11: does not send regions the queue groups that the cluster may have from the old server", () => {
    const scene = Scene.standby([presenceOf(), "jobs q 1", "own q 1"]);
    scene.forget().hub.send(`LS- ${presenceOf()}`);
    scene.link!.disconnect();
    expect(interestIn(scene.pass(900).fromRegion.received())).toEqual(["RS+ $G here", "RS+ $G own q 1"]);
    expect(scene.pass(300).fromRegion.received()).toEqual(["RS+ $G jobs q 1"]);
  });

  test("claims a region that the active server is missing only when that region has answered it", () => {
    const scene = Scene.standby().pass(3_000);
    scene.toRegion.readableBytes = 0;
    scene.says = { role: "active", term: 1, reaches: [], missing: ["B"] };
    expect(scene.pass(200).heartbeat).toMatchObject({ reaches: [], missing: [] });
    scene.toRegion.resumeReading();
    expect(scene.pass(200).heartbeat?.reaches).toEqual(["B"]);
  });

  test("gives the active server three seconds to reconnect to a region that both had lost", () => {
    const scene = Scene.standby();
    scene.says = { role: "active", term: 1, reaches: [], missing: ["B"] };
    scene.fromRegion.disconnect();
    scene.pass(5_000).server.inbound("B");
    expect([scene.pass(2_800).heartbeat?.reaches, scene.pass(400).heartbeat?.reaches]).toEqual([[], ["B"]]);
  });

  test("keeps the permissions of its login when the hub announces URLs", () => {
    const scene = Scene.standby();
    scene.hub.send(
      leafInfoOf("east", { import: { deny: ["there"] } }),
      leafInfoOf("east"),
      `LS- ${presenceOf()}`,
    );
    scene.link!.disconnect();
    expect(interestIn(scene.pass(50).hub.received())).toEqual(["LS+ jobs q 1"]);
  });

  test("warns if the cluster hides the presence subscriptions, or has lost them", () => {
    const [hidden, lost] = [Scene.standby([]), Scene.standby()];
    lost.hub.send(`LS- ${presenceOf()}`);
    expect(hidden.pass(4_000).pair.status).toMatchObject({ role: "standby", presence: "hidden" });
    expect(lost.pass(4_000).pair.status).toMatchObject({ role: "standby", presence: "lost" });
    expect(hidden.server.logged("warn", "isolate_leafnode_interest")).toHaveLength(1);
  });
});

describe("the active server", () => {
  test("answers a probe before it removes its earlier presence subscription", () => {
    const { hub } = Scene.active().forget();
    hub.send(`LS+ ${presenceOf({ term: null, nonce: "asked" })}`);
    const lines = hub.received();
    expect([lines.map((line) => line.slice(0, 3)), presencesIn(lines)[0]?.repliesTo]).toEqual([
      ["LS+", "LS-"],
      "asked",
    ]);
  });

  test("stands down when it sees a later term, and drops and counts the messages queued for a region", () => {
    const scene = Scene.active();
    const client = scene.server.client();
    scene.says = { role: "active", term: 1 };
    expect(scene.pass(200).role).toBe("active");
    scene.toRegion.readableBytes = 0;
    scene.hub.send("LMSG there 1", "a");
    scene.says = { role: "active", term: 2 };
    expect([scene.pass(100).role, scene.server.dropped]).toEqual(["standby", 1]);
    expect([scene.hub.ended, scene.toRegion.ended, client.ended]).toEqual([null, "Standby", "Standby"]);
  });

  test("stops forwarding when it resumes after a freeze, unless it is alone", () => {
    const scenes = [Scene.active(), new Scene().pass(1_200)];
    for (const { server } of scenes) {
      server.now += 1_700;
      server.wait(0);
    }
    expect(scenes.map(({ hub }) => hub.session.ready)).toEqual([false, true]);
  });

  test("stops forwarding without a network before its standby takes over", () => {
    const scene = Scene.active();
    scene.says = null;
    scene.hub.readableBytes = 0;
    expect([scene.pass(1_400).role, scene.pass(300).role]).toEqual(["active", "candidate"]);
  });

  test("keeps its role while a slow cluster reads the interest ahead of its PING, and stands down if that stops", () => {
    const scene = Scene.active();
    scene.hub.readableBytes = 0;
    scene.toRegion.send(...Array.from({ length: 4_000 }, (_, i) => `RS+ $G subject.${i}`));
    for (let i = 0; i < 50; i++) scene.pass(100).hub.resumeReading(1_000);
    expect([scene.role, scene.pass(11_000).role]).toEqual(["active", "candidate"]);
  });

  test("delays its PONGs to a nats-server once the silent server that it replaced becomes its standby", () => {
    const scene = Scene.standby();
    const answersAtOnce = (): boolean => {
      scene.forget().fromRegion.send("PING");
      return scene.fromRegion.received().includes("PONG");
    };
    scene.says = null;
    expect([scene.pass(2_500).role, answersAtOnce()]).toEqual(["active", true]);
    scene.says = { role: "standby", term: 1 };
    expect([scene.pass(1_500).role, answersAtOnce()]).toEqual(["active", false]);
  });

  test("rule 3: ignores a heartbeat that was in transit for seconds", () => {
    const scene = Scene.active();
    const echo = scene.heartbeat!.time;
    scene.says = null;
    scene.pass(3_000).says = { role: "active", term: 2, echo };
    expect(scene.pass(200).role).toBe("active");
  });

  test.each([
    [0, true],
    [1_200, false],
    [9_000, true],
  ])("rule 6: after %d ms without a heartbeat, a new connection forwards at once: %p", (millis, forwards) => {
    const scene = Scene.active();
    scene.says = null;
    scene.pass(millis).hub.disconnect();
    const { session } = scene.pass(150).accept();
    scene.pass(100);
    expect(session.ready).toBe(forwards);
  });

  test("rule 8: fences the sender of a reply without a MAC, and keeps its role", () => {
    const scene = new Scene().pass(1_200).forget();
    scene.replies = (repliesTo) => presenceOf({ term: 9, repliesTo });
    scene.hub.send(`LS+ ${presenceOf({ term: 9 })}`);
    expect([scene.pass(100).role, scene.logins()]).toEqual(["active", [FENCE]]);
  });

  test("stores only a few of the presence subscriptions that a client forges, and does not fence its standby", () => {
    const scene = Scene.active().forget();
    for (let i = 0; i < 200; i++) scene.hub.send(`LS+ ${presenceOf({ term: 9, nonce: `n${i}` }, "guess")}`);
    expect([scene.pass(3_000).role, scene.logins(), scene.fromRegion.received()]).toEqual(["active", [], []]);
    expect([...scene.server.core.failover.hubs.values()][0]!.claims).toHaveLength(32);
  });

  test("does not log in with the names in presence subscriptions that never answer", () => {
    const scene = Scene.active();
    for (let i = 0; i < 20; i++) scene.hub.send(`LS+ ${presenceOf({ cluster: `A/x${i}(y)` }, "guess")}`);
    expect(scene.pass(3_000).logins()).toEqual([]);
    expect(scene.forget().pass(3_000).hub.received().length).toBeLessThanOrEqual(6);
  });

  test("rule 9: keeps its role if only its standby has configured a region or an account", () => {
    const scene = Scene.active();
    scene.says = { reaches: ["B", "C"], accountsUp: 2 };
    expect(scene.pass(2_000).role).toBe("active");
  });

  test("stops after a second if only its standby reaches the last region", () => {
    const scene = Scene.active();
    scene.fromRegion.disconnect();
    expect([scene.pass(900).role, scene.pass(300).role, scene.heartbeat?.cause]).toEqual([
      "active",
      "candidate",
      "degraded",
    ]);
  });

  test("counts a region as missing if it reaches only that region's standby", () => {
    const scene = Scene.active();
    scene.server.inbound("B/2");
    const other = scene.server.outbound("B/2");
    other.send(start("B/2", "$G"), complete("B/2", "$G"));
    scene.fromRegion.disconnect();
    expect(scene.pass(100).heartbeat?.missing).toEqual(["B"]);
    other.send("RS+ $G there");
    expect(scene.pass(100).heartbeat?.missing).toEqual([]);
  });

  test("rule 10: exchanges neither interest nor messages with its peer", () => {
    const { link, hub } = Scene.active().forget();
    hub.send("LS+ more");
    link!.send("RMSG $G here 1", "a");
    expect([interestIn(link!.received()), hub.received()]).toEqual([[], []]);
  });

  test("closes a peer's connection for an invalid heartbeat, and ignores heartbeats of other regions", () => {
    const scene = Scene.active();
    scene.says = { term: -1 };
    expect(scene.pass(50).link!.ended).toBe("Protocol Violation");
    expect(scene.server.logged('the heartbeat of "A/2" has an invalid "term"')).toHaveLength(1);
    scene.link = scene.fromRegion;
    scene.says = { role: "active", term: 9 };
    expect([scene.pass(200).role, scene.link.ended]).toEqual(["active", null]);
  });
});
