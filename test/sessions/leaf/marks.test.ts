// Two appliances beside one cluster that reach the same region: which one connects the cluster to it. Clients
// of the cluster can't make either of them disconnect.

import { describe, expect, test } from "bun:test";
import { digest, hash6 } from "../../../src/lib/digest.ts";
import { MARKS_MAX } from "../../../src/lib/limits.ts";
import { SeededRandom } from "../../../src/lib/random.ts";
import { remoteState } from "../../../src/monitoring/documents/remote.ts";
import { streamField } from "../../../src/protocol/stream-field.ts";
import type { HubSession } from "../../../src/sessions/leaf/hub-session.ts";
import {
  digestOfRegions,
  type Mark,
  MarkSurvey,
  markOf,
  missingOf,
  RegionMarks,
  readMark,
  standbySignal,
} from "../../../src/sessions/leaf/marks.ts";
import type { LeafSession } from "../../../src/sessions/leaf/session.ts";
import type { Peer } from "../../support/peer.ts";
import { leafInfoOf, SERVER_ID, SERVER_NAME, TestServer, url } from "../../support/test-server.ts";

/** Servers of region B have the id "NB" here; A is the region of the appliance itself. */
const mark = (region: string, appliance: string): string =>
  markOf(region === "A" ? SERVER_ID : `N${region}`, appliance, appliance === SERVER_NAME ? HERE : ELSEWHERE);
/** A mark with a signal; with `to`, it answers the tested appliance at this hub. */
const signal = (region: string, appliance: string, text: string, to?: Peer<LeafSession>): string =>
  markOf(region === "A" ? SERVER_ID : `N${region}`, appliance, ELSEWHERE, {
    signal: text,
    nonce: `of-${appliance}`,
    answers: to === undefined ? "" : nonceOf(to),
  });
/** What other appliances answer now. */
const nonceOf = ({ session }: Peer<LeafSession>): string => (session as HubSession)["marks"].nonce;
/** What the tested appliance says to all in the marks among these lines, after `+` or `-`. */
const saidIn = (lines: readonly string[]): readonly (Mark & { readonly sign: string })[] => {
  const said = new Map<string, Mark & { readonly sign: string }>();
  for (const line of lines.filter((each) => each.startsWith("LS"))) {
    const subject = Buffer.from(line.slice(4));
    const mark = readMark(subject, 0, subject.length);
    const sign = line[2]!;
    if (mark !== null && mark.signal !== "")
      said.set([sign, mark.nonce, mark.signal].join(" "), { ...mark, sign });
  }
  return [...said.values()];
};
const HERE = { hub: "Neast", cluster: "A" };
/** Another server of the hub's cluster. */
const ELSEWHERE = { hub: "Nother", cluster: "L" };
/** Names of appliances that go before and after the tested one. */
const [FIRST, LAST] = ["a", "z"];
const WHY = "Region Already Joined";

/** An appliance that reaches region B, and a hub that has received its interest. */
function world() {
  const isthmus = new TestServer({ leaf: { remotes: [{}] } });
  const inbound = isthmus.inbound("B");
  isthmus.outbound("B");
  inbound.received();
  const hub = isthmus.rawHub();
  hub.answersPings = false;
  hub.send(leafInfoOf("east"));
  hub.received();
  hub.send(leafInfoOf("east", { connect_info: true, remote_account: "HUB" }));
  return { isthmus, hub, inbound };
}

describe("an appliance that connects a cluster to a region", () => {
  test("sends no interest to hub or region until it knows that no other appliance does the same", () => {
    const { hub, inbound } = world();
    expect(hub.received().filter((line) => !line.endsWith(".standby"))).toEqual(["PING"]);
    hub.send("LS+ foo", "LS+ jobs q 1", `LS+ ${mark("C", "other")}`);
    expect([hub.received(), inbound.received()]).toEqual([[], []]);
    hub.send("PONG");
    expect(hub.received()).toContain(`LS+ ${mark("B", SERVER_NAME)}`);
    expect(inbound.received()).toContain("RS+ $G foo");
    expect([hub.ended, hub.session.rows.count]).toEqual([null, 2]);
  });

  test.each(["B", "A"])("becomes standby if another appliance has marked region %s", (region) => {
    const { isthmus, hub, inbound } = world();
    hub.send("LS+ foo", `LS+ ${mark(region, "other")}`, "PONG", "LS+ bar", "PING");
    expect([hub.received().at(-1), inbound.received(), hub.session.rows.count]).toEqual(["PONG", [], 0]);
    const [remote] = isthmus.core.leafs!.remotes.all;
    // Until the other one knows, it would leave without a hand-over.
    expect(remoteState(remote!)).toBe("dialing");
    hub.send(`LS+ ${signal(region, "other", "1", hub)}`);
    expect([remoteState(remote!), remote!.reason, remote!.outage.since]).toEqual(["standby", WHY, null]);
    expect(remote!.lastError).toStartWith('"other" joins this cluster to the region');
  });

  test("leaves the regions to the active appliance if that has the same gateway name by mistake", () => {
    for (const [cluster, ended] of [
      ["A(other)", "Cluster Name Conflict"],
      ["L(other)", null],
    ] as const) {
      const { isthmus, hub, inbound } = world();
      hub.send(`LS+ ${markOf("NB", "other", { hub: "Nother", cluster })}`, "PONG");
      isthmus.wait(1_000);
      const warnings = isthmus.logged("warn", 'have the gateway.name "A": give each its own');
      expect([cluster, inbound.ended, warnings.length]).toEqual([cluster, ended, ended === null ? 0 : 1]);
    }
  });

  test("stays standby while the active appliance sends heartbeats", () => {
    const { isthmus, hub } = world();
    hub.send(`LS+ ${mark("B", "other")}`, "PONG");
    expect(saidIn(hub.received())).toMatchObject([{ sign: "+", signal: "standby", answers: "" }]);
    for (let pulse = 1; pulse <= 20; pulse++) {
      const subject = signal("B", "other", String(pulse), hub);
      hub.send(`LS+ ${subject}`, `LS- ${subject}`);
      isthmus.wait(900);
    }
    const said = saidIn(hub.received());
    expect(said).toMatchObject([{ sign: "+", signal: "standby", answers: "of-other" }, { sign: "-" }]);
    expect([hub.ended, isthmus.leafDials.length, hub.session.rows.count]).toEqual([null, 0, 0]);
  });

  test("replaces the active appliance's connection when its heartbeats stop, and takes over", () => {
    const { isthmus, hub } = world();
    const first = signal("B", "other", "7", hub);
    hub.send(`LS+ ${mark("B", "other")}`, "PONG", `LS+ ${first}`);
    const last = signal("B", "other", "8", hub);
    hub.send(`LS+ ${last}`);
    isthmus.wait(1_100);
    // Neither repeated pulses count nor those that answer nothing or are of others.
    const others = [
      first,
      last,
      signal("B", "other", "8"),
      signal("B", "third", "8", hub),
      signal("C", "other", "9", hub),
    ];
    hub.send(...others.map((subject) => `LS+ ${subject}`));
    isthmus.wait(200);
    expect(isthmus.logged("warn", '"other" does not respond')).toHaveLength(1);
    const wrong = isthmus.rawHub();
    wrong.send(leafInfoOf("east"));
    expect([wrong.received(), wrong.ended]).toEqual([[], "Client Closed"]);
    isthmus.wait(1_000);
    const right = isthmus.rawHub();
    right.send(leafInfoOf("other"));
    const [connect] = right.received();
    expect(JSON.parse(connect!.slice(8))).toMatchObject({
      name: "other",
      cluster: "L",
      remote_account: "$G",
    });
    right.send(leafInfoOf("other", { connect_info: true, remote_account: "HUB" }));
    expect([right.ended, right.received(), hub.ended]).toEqual(["Client Closed", [], null]);
    isthmus.leafDials.length = 0;
    hub.send(...[mark("B", "other"), ...others].map((subject) => `LS- ${subject}`));
    expect([hub.ended, isthmus.leafDials.length]).toEqual(["Standby Takes Over", 1]);
  });

  test("sends no heartbeats as a standby, also if there is another standby", () => {
    const { isthmus, hub } = world();
    hub.send(`LS+ ${mark("B", "other")}`, "PONG", `LS+ ${signal("B", "third", "standby")}`);
    hub.received();
    isthmus.wait(900);
    expect(hub.received()).toEqual([]);
  });

  test("stays standby if a third appliance becomes active", () => {
    const { isthmus, hub } = world();
    hub.send(`LS+ ${mark("B", "other")}`, "PONG");
    hub.received();
    hub.send(`LS+ ${mark("B", "third")}`, `LS- ${mark("B", "other")}`, `LS+ ${signal("B", "third", "1")}`);
    expect(saidIn(hub.received())).toMatchObject([{ sign: "+", signal: "standby" }, { sign: "-" }]);
    isthmus.wait(900);
    expect([hub.ended, isthmus.leafDials.length]).toEqual([null, 0]);
    expect(isthmus.core.leafs!.remotes.all[0]!.lastError).toStartWith('"third" joins');
  });

  test("takes over at once when the active appliance has removed its marks", () => {
    const { isthmus, hub } = world();
    hub.send(`LS+ ${mark("B", "other")}`, `LS+ ${mark("A", "other")}`, "PONG", `LS- ${mark("B", "other")}`);
    expect(hub.ended).toBeNull();
    hub.send(`LS- ${mark("A", "other")}`);
    expect([hub.ended, isthmus.leafDials.length]).toEqual(["Standby Takes Over", 1]);
    expect(isthmus.logged("error")).toEqual([]);
  });

  test("ends standby when it is no longer connected to a region of the active appliance", () => {
    const { isthmus, hub, inbound } = world();
    hub.send(`LS+ ${mark("B", "other")}`, "PONG");
    inbound.session.close("Client Closed");
    for (const outbound of isthmus.core.outbounds) outbound.close("Client Closed");
    isthmus.settle();
    expect(hub.ended).toBe("Standby Takes Over");
  });

  test("ignores its own marks from before a restart, and removed marks", () => {
    const { hub } = world();
    const gone = mark("B", "other");
    hub.send(`LS+ ${mark("B", SERVER_NAME)}`, `LS+ ${gone}`, `LS- ${gone}`, "PONG");
    expect([hub.ended, hub.session.ready]).toEqual([null, true]);
  });

  test("stays active if two start together and it goes first, or the other one does not answer", () => {
    for (const [other, ended] of [
      [LAST, null],
      [FIRST, WHY],
    ] as const) {
      const { hub } = world();
      hub.send("PONG");
      hub.received();
      hub.send(`LS+ ${mark("B", other)}`, `LS+ ${signal("B", other, "7")}`);
      expect([hub.ended, saidIn(hub.received()).length]).toEqual([null, ended === null ? 0 : 1]);
      hub.send(`LS+ ${signal("B", other, "8", hub)}`);
      expect([other, hub.ended]).toEqual([other, ended]);
    }
  });

  test("believes a standby that says that it reaches more regions only if it answers", () => {
    const { isthmus, hub } = world();
    isthmus.core.remotes!.learn("C", ["c:7222"], isthmus.now);
    hub.send("PONG");
    hub.send(`LS+ ${signal("B", "other", "standby")}`);
    expect(hub.session).toMatchObject({ standbys: [] });
    hub.send(`LS+ ${signal("B", "other", "standby", hub)}`);
    expect(hub.session).toMatchObject({ standbys: ["other"] });
  });
});

describe("at a hub that lists no marks, because the login has permissions, an appliance", () => {
  const restricted = () => {
    const isthmus = new TestServer({ leaf: { remotes: [{}] } });
    isthmus.inbound("B");
    isthmus.outbound("B");
    const hub = isthmus.rawHub();
    hub.answersPings = false;
    hub.send(leafInfoOf("east"));
    const permissions = { import: { allow: ["orders.>"] }, export: { allow: ["orders.>"] } };
    hub.send(leafInfoOf("east", { connect_info: true, remote_account: "HUB", ...permissions }));
    hub.send("PONG");
    return { isthmus, hub };
  };

  test("becomes standby when it receives the heartbeat of another one", () => {
    const { isthmus, hub } = restricted();
    isthmus.wait(500);
    expect(hub.session.ready).toBeFalse();
    hub.send(`LS+ ${signal("B", "other", "7")}`);
    expect([hub.session.ready, hub.session.isStandby]).toEqual([false, true]);
  });

  test("becomes active after a second without a heartbeat", () => {
    const { isthmus, hub } = restricted();
    isthmus.wait(1_100);
    expect([hub.session.ready, hub.ended]).toEqual([true, null]);
  });
});

test("marks that stay after an active appliance stopped responding are ignored", () => {
  const { isthmus, hub } = world();
  hub.send(`LS+ ${mark("B", "other")}`, "PONG", `LS+ ${signal("B", "other", "7")}`);
  isthmus.wait(4_000);
  expect(hub.ended).toBe("Standby Takes Over");
  expect([...isthmus.core.leafs!.remotes.all[0]!.pair.silent]).toEqual(["other"]);
});

test("an appliance that replaced a silent one asks for its pulse, and notices when it comes back", () => {
  const { isthmus, hub: standby } = world();
  standby.send(`LS+ ${mark("B", FIRST)}`, "PONG", `LS+ ${signal("B", FIRST, "7")}`);
  isthmus.wait(4_000);
  // The first ones only replace the connection of the silent appliance.
  isthmus.leafDials.splice(0, isthmus.leafDials.length - 1);
  const hub = isthmus.rawHub();
  hub.answersPings = false;
  hub.send(leafInfoOf("east"));
  hub.send(leafInfoOf("east", { connect_info: true, remote_account: "HUB" }));
  hub.send(`LS+ ${mark("B", FIRST)}`, "PONG");
  isthmus.wait(1_100);
  expect(hub.session.ready).toBeTrue();
  const asked = saidIn(hub.received()).filter(({ nonce }) => nonce === nonceOf(hub));
  expect(asked).toMatchObject([{ sign: "+", signal: "standby" }]);
  hub.send(`LS+ ${signal("B", FIRST, "8")}`);
  expect(hub.ended).toBeNull();
  hub.send(`LS+ ${signal("B", FIRST, "1", hub)}`);
  expect(hub.ended).toBe(WHY);
});

test("marks that are made with all server ids, but without the login, are ignored", () => {
  const url = {
    scheme: "nats",
    host: "hub",
    port: 7422,
    path: "",
    user: "leaf",
    password: "secret",
  } as const;
  const isthmus = new TestServer({ leaf: { remotes: [{ urls: [url] }] } });
  const hub = isthmus.hub("east");
  isthmus.outbound("B");
  isthmus.inbound("B");
  const said = { signal: "1", answers: nonceOf(hub) };
  hub.send(`LS+ ${signal("B", FIRST, "1", hub)}`, `LS+ ${markOf("NB", FIRST, ELSEWHERE, said, "secret")}`);
  expect(hub.ended).toBeNull();
  hub.send(`LS+ ${markOf("NB", FIRST, ELSEWHERE, said, digest("isthmus mark", "secret"))}`);
  expect(hub.ended).toBe(WHY);
});

test("the active appliance sends heartbeats while there is a standby, and detects a silent hub", () => {
  const { isthmus, hub } = world();
  hub.send("PONG");
  hub.received();
  isthmus.wait(5_000);
  expect(hub.received().filter((line) => line.startsWith("LS"))).toEqual([]);
  hub.send(`LS+ ${signal("C", "other", "standby")}`);
  isthmus.wait(500);
  expect(hub.received().filter((line) => line.startsWith("LS"))).toEqual([]);
  hub.send(`LS+ ${signal("B", "other", "standby")}`);
  isthmus.wait(1_000);
  const pulses = hub.received().filter((line) => line.startsWith("LS"));
  const added = pulses.filter((line) => line.startsWith("LS+")).map((line) => line.slice(4));
  expect([added.length, new Set(added).size]).toEqual([6, 6]);
  expect(pulses.filter((line) => line.startsWith("LS-")).map((line) => line.slice(4))).toEqual(
    added.slice(0, -1),
  );
  expect(saidIn(pulses)[0]).toMatchObject({ nonce: nonceOf(hub), answers: "of-other" });
  hub.send(`LS- ${signal("B", "other", "standby")}`);
  isthmus.wait(1_000);
  expect(hub.received().filter((line) => line.startsWith("LS"))).toEqual([`LS- ${added.at(-1)}`]);
  hub.send(`LS+ ${signal("B", "other", "standby")}`);
  isthmus.wait(2_500);
  expect(hub.ended).toBe("Stale Connection");
});

test("an active appliance warns once of a standby that is configured for other regions", () => {
  const remotes = ["B", "C", "other"].map((name) => ({ name, urls: [url(name)] }));
  const isthmus = new TestServer({ gateway: { remotes }, leaf: { remotes: [{}] } });
  isthmus.outbound("B");
  isthmus.inbound("B");
  const hub = isthmus.hub("east");
  const warnings = (...regions: string[]): number => {
    const said = { signal: standbySignal(1, digestOfRegions(regions)), answers: nonceOf(hub) };
    hub.send(`LS+ ${markOf("NB", "isthmus-2", { hub: "Nother", cluster: "other" }, said)}`);
    return isthmus.logged("warn", "other regions in gateway.gateways").length;
  };
  // The two are regions of each other, or not.
  expect([warnings("C", "B", "A"), warnings("B", "C"), warnings()]).toEqual([0, 0, 0]);
  expect([warnings("B"), warnings("B")]).toEqual([1, 1]);
  expect(missingOf(standbySignal(2, digestOfRegions(["B"])))).toBe(2);
});

test("a standby reports how many regions it lacks after a reload adds or removes one", () => {
  const { isthmus, hub } = world();
  hub.send(`LS+ ${mark("B", "other")}`, "PONG");
  hub.received();
  const missingWith = (...names: string[]): number[] => {
    const { options } = isthmus.core;
    const remotes = names.map((name) => ({ name, urls: [url(name)] }));
    isthmus.core.reconfigure({ ...options, gateway: { ...options.gateway!, remotes } });
    isthmus.settle();
    const added = saidIn(hub.received()).filter(({ sign }) => sign === "+");
    return added.map((each) => missingOf(each.signal));
  };
  expect([missingWith("B", "C"), missingWith("B")]).toEqual([[1], [0]]);
});

test("an active appliance answers PINGs of regions late, so that its standby seems nearer", () => {
  const { isthmus, hub, inbound } = world();
  hub.answersPings = true;
  hub.send("PONG");
  /** After how many milliseconds a PING is answered. */
  const answer = (region = inbound): number => {
    region.received();
    region.send("PING");
    const from = isthmus.now;
    while (!region.received().includes("PONG")) isthmus.wait(1);
    return isthmus.now - from;
  };
  expect(answer()).toBe(0);
  hub.send(`LS+ ${signal("B", "other", "standby")}`);
  expect(answer()).toBe(20);
  const appliance = isthmus.rawInbound();
  appliance.send(`CONNECT ${JSON.stringify({ gateway: "C", ...streamField(true) })}`);
  expect(answer(appliance)).toBe(2);
  // Each PING is answered.
  inbound.send("PING", "PING");
  isthmus.wait(20);
  expect(inbound.received().filter((line) => line === "PONG")).toHaveLength(2);

  isthmus.core.gateways!.takeovers.closeSilent("silent", isthmus.now);
  expect(answer()).toBe(0);
  isthmus.wait(60_000);
  expect(answer()).toBe(20);
});

test("an appliance that reaches a region later becomes standby if the region is marked", () => {
  const isthmus = new TestServer({ leaf: { remotes: [{}] } });
  const hub = isthmus.hub("east");
  hub.send(`LS+ ${mark("B", LAST)}`);
  isthmus.outbound("C");
  expect([hub.ended, hub.received()]).toEqual([null, [`LS+ ${mark("C", SERVER_NAME)}`]]);
  isthmus.outbound("B");
  expect(hub.ended).toBe(WHY);
});

test("an appliance marks each server of a region while it is connected", () => {
  const isthmus = new TestServer({ leaf: { remotes: [{}] } });
  const hub = isthmus.hub("east");
  const line = (sign: string, id: string) => `LS${sign} ${markOf(id, SERVER_NAME, HERE)}`;
  const first = isthmus.inbound("B", { server_id: "N1", server_name: "b1" });
  expect(hub.received()).toEqual([line("+", "N1")]);
  isthmus.inbound("B", { server_id: "N2", server_name: "b2" });
  expect(hub.received()).toEqual([line("+", "N2")]);
  first.session.close("Client Closed");
  isthmus.settle();
  expect(hub.received()).toEqual([line("-", "N1")]);
  hub.send(`LS+ ${markOf("N1", FIRST, ELSEWHERE)}`);
  expect(hub.ended).toBeNull();
  isthmus.inbound("B", { server_id: "N1", server_name: "b1" });
  expect(hub.ended).toBe(WHY);
});

test("marks without the id of a server in the region are ignored", () => {
  const names = [FIRST, SERVER_NAME, "server-of-B", "other"];
  const [server, proof, name, ...place] = mark("B", "other").split(".").slice(2);
  const forged = [
    ...names.flatMap((by) =>
      ["A", "B", "NA", "server-of-B", hash6("B"), hash6("NB")].map((id) => markOf(id, by, ELSEWHERE)),
    ),
    ...["A", "B"].map(
      (region) => `$LDS.ISTHMUS.${hash6(region)}.${Buffer.from(FIRST).toString("base64url")}`,
    ),
    // A loop detection subject seen before, with a name that would take precedence.
    ["$LDS.ISTHMUS", server, proof, Buffer.from(FIRST).toString("base64url"), ...place].join("."),
    ["$LDS.ISTHMUS", server, server, name, ...place].join("."),
    ["$LDS.ISTHMUS.*.*", name, ...place].join("."),
    "$LDS.ISTHMUS.>",
  ];
  const { isthmus, hub } = world();
  hub.send(...forged.map((subject) => `LS+ ${subject}`), "PONG");
  expect([hub.ended, hub.session.ready]).toEqual([null, true]);
  hub.send(...forged.flatMap((subject) => [`LS- ${subject}`, `LS+ ${subject}`]));
  isthmus.inbound("C");
  expect(hub.ended).toBeNull();
});

test("of thousands of repeated marks only the last ones are kept", () => {
  const known = new RegionMarks(SERVER_NAME, new SeededRandom(1), "secret");
  const names = Array.from({ length: 3_000 }, (_, i) => `server-${i}`);
  for (const name of names) {
    const subject = markOf("NB", name, ELSEWHERE, { signal: "1" }, "secret");
    known.add(subject, readMark(Buffer.from(subject), 0, subject.length)!);
  }
  expect(names.filter((name) => known.hears(name))).toEqual(names.slice(-MARKS_MAX));
});

test("marks are found however the interest list is split, and other subjects are ignored", () => {
  const list = Buffer.from(`LS+ a\r\nLS+ ${mark("B", "isthmus one")}\r\nLS+ $LDS.x\r\nPONG\r\n`);
  const known = new RegionMarks(SERVER_NAME, new SeededRandom(1));
  known.learn(
    new Map([
      [SERVER_ID, "A"],
      ["NB", "B"],
    ]),
  );
  for (let at = 0; at < list.length; at++) {
    const survey = new MarkSurvey(1_000, known);
    expect(survey.read(list.subarray(0, at))).toBeFalse();
    expect(survey.read(list.subarray(at))).toBeTrue();
    expect([...survey.marks.values()].map(({ appliance }) => appliance)).toEqual(["isthmus one"]);
  }
  const subject = Buffer.from(mark("B", "isthmus one"));
  expect(readMark(subject, 0, subject.length)?.appliance).toBe("isthmus one");
  expect(readMark(Buffer.from("$LDS.abc"), 0, 8)).toBeNull();
});
