// The two sides of an orderly hand-over between appliances beside one cluster, line by line. That no message
// is lost or doubled is tested with nats-servers, in test/interop/leaf-standby.test.ts.

import { expect, test } from "bun:test";
import { digest } from "../../../src/lib/digest.ts";
import type { HubSession } from "../../../src/sessions/leaf/hub-session.ts";
import { isAwaited, JOINED, markOf, pulseSignal } from "../../../src/sessions/leaf/marks.ts";
import type { LeafSession } from "../../../src/sessions/leaf/session.ts";
import type { Peer } from "../../support/peer.ts";
import {
  complete,
  leafInfoOf,
  SERVER_ID,
  SERVER_NAME,
  start,
  TestServer,
} from "../../support/test-server.ts";

const ELSEWHERE = { hub: "Neast", cluster: "L" };
/** What the other appliance says to the one that is connected to this hub. */
const signal = (text: string, { session }: Peer<LeafSession>, by = "other"): string =>
  markOf("NB", by, ELSEWHERE, { signal: text, answers: (session as HubSession)["marks"].nonce });
const LEAVING = pulseSignal(123, SERVER_NAME);
/** The queue group of the hand-over. */
const groupOf = (leaving: string): string => `_ISTHMUS_${digest(leaving)}`;

/** Interest without that of servers. */
const interest = (lines: readonly string[]): string[] =>
  lines.filter((line) => /^[LR]S[+-] /.test(line) && !/\$LDS|_GR_|\$GR/.test(line)).sort();

/** Region B wants `there` and serves the group `jobs q`. The cluster wants `here`. */
function world() {
  const identity = {
    serverId: SERVER_ID,
    serverName: SERVER_NAME,
    version: "2.15.2",
    cluster: "A",
    maxPayload: 1_048_576,
  };
  const isthmus = new TestServer({ leaf: { identity, remotes: [{}] } });
  const region = isthmus.inbound("B");
  const remote = isthmus.outbound("B");
  remote.send(start("B", "$G"), "RS+ $G there", "RS+ $G jobs q 1", complete("B", "$G"));
  return { isthmus, region, remote };
}

test("an active appliance shares its interest with the standby, and leaves when that one has joined", () => {
  const { isthmus, region, remote } = world();
  const hub = isthmus.hub("east");
  hub.send("LS+ here", `LS+ ${signal("standby", hub)}`);
  for (const peer of [hub, region]) peer.received();
  const group = groupOf(SERVER_NAME);

  expect(isthmus.core.leafs!.standby.yieldToStandby("test")).toEqual(["$G"]);
  isthmus.settle();
  expect(interest(hub.received())).toEqual([`LS+ jobs ${group} 1`, `LS+ there ${group} 1`]);
  expect(interest(region.received())).toEqual([`RS+ $G here ${group} 1`]);
  region.send("RMSG $G here 1", "a");
  expect(hub.received()).toContain("a");

  isthmus.wait(500);
  const lines = hub.received();
  expect(interest(lines)).toEqual(["LS- jobs q", "LS- there"]);
  expect(lines.some((line) => isAwaited(line.split(".").at(-1)!, "other"))).toBeTrue();
  region.send("RMSG $G here 1", "b", `RMSG $G here | ${group} 1`, "c");
  expect(hub.received()).toEqual(["LMSG here 1", "c"]);
  hub.send("LMSG there 1", "d", `LMSG there | ${group} 1`, "e", `LMSG jobs | ${group} 1`, "f");
  expect(remote.received()).toEqual(["RMSG $G there 1", "e", "RMSG $G jobs | q 1", "f"]);
  // The other appliance is in the group too, and is no subscriber of the cluster.
  hub.send(`LS+ there ${group} 100`);
  expect(interest(region.received())).toEqual([]);

  hub.send(`LS+ ${signal(JOINED, hub)}`);
  isthmus.wait(100);
  expect(interest(hub.received())).toEqual(
    ["here", "jobs", "there"].map((subject) => `LS- ${subject} ${group}`),
  );
  expect(interest(region.received())).toEqual(["RS- $G here", `RS- $G here ${group}`]);
  expect(hub.ended).toBeNull();
  isthmus.wait(500);
  expect([hub.ended, isthmus.core.choices.size]).toEqual(["Yields To Standby", 0]);
});

test("an active appliance that hands over leaves at once if a third one is active and goes before it", () => {
  const [standby = "", third = ""] = ["a", "b", "c", "d", "e", "f", "g"].filter((name) => name < SERVER_NAME);
  for (const [name, ended] of [
    [standby, null],
    [third, "Region Already Joined"],
  ] as const) {
    const { isthmus } = world();
    const hub = isthmus.hub("east");
    hub.send(`LS+ ${signal("standby", hub, standby)}`);
    isthmus.core.leafs!.standby.yieldToStandby("test");
    isthmus.wait(1_000);
    hub.send(`LS+ ${signal("1", hub, name)}`);
    expect([name, hub.ended]).toEqual([name, ended]);
    expect(isthmus.core.choices.size).toBe(ended === null ? 1 : 0);
  }
});

test("an active appliance leaves at once if it has clients of its own in the account", () => {
  const { isthmus } = world();
  const hub = isthmus.hub("east");
  isthmus.client();
  hub.send(`LS+ ${signal("standby", hub)}`);
  isthmus.core.leafs!.standby.yieldToStandby("test");
  isthmus.settle();
  expect(hub.ended).toBe("Yields To Standby");
});

test("an active appliance leaves after a while if the standby does not come", () => {
  const { isthmus } = world();
  const hub = isthmus.hub("east");
  hub.send(`LS+ ${signal("standby", hub)}`);
  isthmus.core.leafs!.standby.yieldToStandby("test");
  isthmus.wait(2_000);
  expect(hub.ended).toBeNull();
  isthmus.wait(3_000);
  expect(hub.ended).toBe("Yields To Standby");
});

/** A standby that joins an appliance, which waits for it at the same hub. */
function joining(isthmus: TestServer) {
  const active = markOf("NB", "other", ELSEWHERE);
  const connect = (hub: ReturnType<TestServer["rawHub"]>, name: string, ...list: string[]) => {
    hub.answersPings = false;
    hub.send(leafInfoOf(name));
    hub.send(leafInfoOf(name, { connect_info: true, remote_account: "HUB" }));
    hub.send(...list, "PONG");
    hub.answersPings = true;
  };
  const standby = isthmus.rawHub();
  connect(standby, "west", `LS+ ${active}`);
  standby.send(`LS+ ${signal(LEAVING, standby)}`);
  isthmus.settle();
  expect(standby.ended).toBe("Standby Takes Over");

  const hub = isthmus.rawHub();
  const marks = [active, signal(LEAVING, hub)];
  connect(hub, "east", "LS+ here", ...marks.map((mark) => `LS+ ${mark}`));
  return { hub, marks };
}

test("a standby joins the appliance that waits for it at the same hub, and replaces it when it is gone", () => {
  const { isthmus, region } = world();
  const group = groupOf("other");
  region.received();
  const { hub, marks } = joining(isthmus);
  expect(interest(hub.received())).toEqual([`LS+ jobs ${group} 100`, `LS+ there ${group} 100`]);
  expect(interest(region.received())).toEqual(["RS+ $G here", `RS+ $G here ${group} 1`]);
  isthmus.wait(500);
  expect(hub.received().filter((line) => line.endsWith(`.${JOINED}`))).not.toEqual([]);
  region.send("RMSG $G here 1", "a", `RMSG $G here | ${group} 1`, "b");
  expect(hub.received().filter((line) => /^(LMSG|.$)/.test(line))).toEqual(["LMSG here 1", "b"]);

  hub.send(...marks.map((mark) => `LS- ${mark}`));
  isthmus.wait(1_500);
  expect(interest(hub.received())).toEqual([
    "LS+ jobs q 1",
    "LS+ there",
    ...["here", "jobs", "there"].map((subject) => `LS- ${subject} ${group}`),
  ]);
  expect(interest(region.received())).toEqual([`RS- $G here ${group}`]);
  region.send("RMSG $G here 1", "c");
  expect(hub.received()).toContain("c");
  expect([hub.ended, isthmus.core.choices.size]).toEqual([null, 0]);
});

test("a hub that reads slowly has all interest after a hand-over, and none of it in the group", () => {
  const { isthmus, remote } = world();
  remote.send(...Array.from({ length: 5_000 }, (_, i) => `RS+ $G ${"long".repeat(25)}.${i}`));
  const { hub, marks } = joining(isthmus);
  hub.send(...marks.map((mark) => `LS- ${mark}`));
  let heard = "";
  // A list takes longer than a hand-over waits for regions.
  for (let i = 0; i < 1_000 && (isthmus.core.choices.size > 0 || !hub.session.isListed); i++) {
    hub.resumeReading(10_000);
    hub.readableBytes = 0;
    isthmus.wait(100);
    heard += hub.receivedRaw();
  }
  hub.resumeReading();
  heard += hub.receivedRaw();
  const known = new Set<string>();
  for (const [, sign, name] of heard.matchAll(/^LS([+-]) (long\S*(?: _ISTHMUS_\S+)?)/gm)) {
    if (sign === "+") known.add(name!);
    else known.delete(name!);
  }
  const inGroup = [...known].filter((name) => name.includes(" "));
  expect([known.size, inGroup.length]).toEqual([5_000, 0]);
  expect([hub.ended, isthmus.core.choices.size]).toEqual([null, 0]);
});
