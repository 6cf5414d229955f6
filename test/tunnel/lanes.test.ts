// What a tunnel sends first over a full link, what it drops, and when it stops reading.

import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { Incidents } from "../../src/status/incidents/incidents.ts";
import { message, Tunneled } from "./tunneled.ts";

setDefaultTimeout(60_000);

/** A link of 1 MB/s without compression, on which 1,000 messages take a second. */
function fullLink(link: object = {}, gateway: object = {}) {
  const world = new Tunneled({ gateway: { link: { compression: "off", ...link }, ...gateway } });
  const ends = world.connect();
  world.wan.rate = 1_000;
  return { world, ...ends };
}

function count(messages: readonly string[], start: string): number {
  return messages.filter((each) => each.startsWith(start)).length;
}

describe("without configuration", () => {
  test("Raft goes first, then JetStream's API, and a stream that catches up has an equal share", () => {
    const { world, dialer, acceptor } = fullLink();
    dialer.send((message("APP bulk") + message("SYS $JSC.R.abc")).repeat(2_000));
    world.pass(500);
    const before = acceptor.messages.length;
    const api = ["SYS $JS.API.STREAM.INFO.A", "SYS _GR_.abcdef.ghijkl._R_.x.y"];
    const raft = ["SYS $NRG.AE._meta_", "SYS $NRG.R.abc"];
    dialer.send([...api, ...raft].map((words) => message(words).repeat(10)).join(""));
    world.pass(1_000);
    const later = acceptor.messages.slice(before);
    const first = later.indexOf(raft[0]!);
    // Only what was on its way is ahead of them.
    expect(first).toBeLessThan(200);
    expect(later.slice(first, first + 40)).toEqual([...raft, ...api].flatMap((each) => Array(10).fill(each)));
    const rest = later.slice(first + 40);
    expect(count(rest, "APP") / rest.length).toBeCloseTo(0.5, 1);
  });

  test.each([
    ["reads its stream through the API", "SYS _R_.x.y"],
    ["writes to a stream that moves", "SYS $NRG.AE.S-R1F-x"],
  ])("an account that %s leaves half of the link to the others", (_, words) => {
    const { world, dialer, acceptor } = fullLink();
    dialer.send((message(words) + message("PAY bulk")).repeat(4_000));
    world.pass(500);
    const before = acceptor.messages.length;
    world.pass(2_000);
    const later = acceptor.messages.slice(before);
    expect(count(later, "PAY") / later.length).toBeCloseTo(0.5, 1);
    world.pass(7_000);
    expect(acceptor.messages.length).toBe(8_000);
  });

  test("the servers' heartbeats and requests do not wait behind a stream that catches up", () => {
    const { world, dialer, acceptor } = fullLink();
    dialer.send(message("SYS $JSC.R.abc").repeat(4_000));
    world.pass(500);
    dialer.send(message("SYS $SYS.SERVER.ID.STATSZ") + message("SYS $SYS.REQ.SERVER.PING"));
    world.pass(300);
    expect(count(acceptor.messages, "SYS $SYS.")).toBe(2);
  });

  test("the Raft of an account has only that account's share, but does not wait behind its other messages", () => {
    const { world, dialer, acceptor } = fullLink();
    dialer.send((message("OWNER bulk") + message("APP bulk")).repeat(2_000));
    world.pass(500);
    const before = acceptor.messages.length;
    dialer.send(message("OWNER $NRG.AE.S-R3F-x").repeat(2_000));
    world.pass(2_000);
    const later = acceptor.messages.slice(before);
    expect(count(later, "APP") / later.length).toBeCloseTo(0.5, 1);
    expect(count(later, "OWNER $NRG") / later.length).toBeCloseTo(0.25, 1);
  });

  test("accounts share the link in bytes, whatever the sizes of their messages", () => {
    const { world, dialer, acceptor } = fullLink();
    dialer.send((message("LARGE a", 20_000) + message("SMALL a").repeat(10)).repeat(300));
    world.pass(3_000);
    const [large, small] = ["LARGE", "SMALL"].map((name) => count(acceptor.messages, name));
    expect((large! * 20) / small!).toBeWithin(0.9, 1.2);
  });
});

describe("with lanes of the user that drop everything early", () => {
  const lanes = [
    { name: "votes", subjects: ["$NRG.V.>"], priority: 1_000, max_age: "100ms" },
    { name: "all", priority: -5, max_age: "100ms", max_pending: "64KB" },
  ];

  test.each(["SYS", "OWNER"])("a Raft group of %s keeps its order and loses nothing", (account) => {
    const { world, dialer, acceptor } = fullLink({ lanes });
    const subjects = ["$NRG.AE.G", "$NRG.V.G", "$NRG.R.x", "_GR_.abcdef.ghijkl.$NRG.CR.x", "$NRG.P.G"];
    const sent = Array.from({ length: 1_500 }, (_, i) => `${account} ${subjects[i % 5]}${i}`);
    dialer.send(sent.map((words) => message(words) + message("APP event")).join(""));
    world.pass(200);
    world.east.reload({ gateway: { link: { compression: "off", lanes: lanes.slice(1) } } });
    world.pass(4_000);
    expect(acceptor.messages.filter((each) => each.startsWith(account))).toEqual(sent);
    expect(count(acceptor.messages, "APP")).toBeLessThan(1_000);
  });

  test("the system account loses nothing, also over max_pending and in an outage of 20 s", () => {
    const { world, dialer, acceptor } = fullLink({ lanes }, { max_pending: "1MB" });
    dialer.send(message("SYS any.event").repeat(8_000));
    world.pass(500);
    world.network.partition(world.wan, 20_000);
    world.pass(35_000);
    expect(acceptor.messages.length).toBe(8_000);
  });
});

describe("backpressure", () => {
  const pendingBytes = ({ east }: Tunneled) =>
    east.tunnel.connectionsOf("west", "outbound")[0]!.dialed!.egress.pendingBytes;

  test.each([
    ["requests", "APP service reply"],
    ["responses", "APP _INBOX.a.b"],
    ["deliveries of JetStream", "APP deliver $JS.ACK.S.C.1.1.1.1.0@orders"],
  ])("%s pause the connection at three times max_pending, and none is dropped", (_, words) => {
    const { world, dialer, acceptor } = fullLink({ max_age: "1s" }, { max_pending: "1MB" });
    dialer.send(message(words).repeat(8_000));
    world.pass(1_000);
    expect(pendingBytes(world) / 2 ** 20).toBeWithin(2.8, 3.5);
    world.pass(9_000);
    expect(acceptor.messages.length).toBe(8_000);
  });

  test("events age, and pause nobody", () => {
    const { world, dialer, acceptor } = fullLink({ max_age: "1s" });
    dialer.send(message("APP event").repeat(8_000) + message("PAY request reply"));
    world.pass(400);
    expect(acceptor.messages).toContain("PAY request");
    world.pass(9_000);
    expect(count(acceptor.messages, "APP")).toBeWithin(900, 1_500);
  });

  test("with max_age 0, events pause the connection too, and none is dropped", () => {
    const { world, dialer, acceptor } = fullLink({ max_age: 0 }, { max_pending: "1MB" });
    dialer.send(message("APP event").repeat(8_000));
    world.pass(1_000);
    expect(pendingBytes(world) / 2 ** 20).toBeWithin(2.8, 3.5);
    world.pass(9_000);
    expect(acceptor.messages.length).toBe(8_000);
  });

  test("a cluster that does not read pauses the link, and the backlog waits where Raft can overtake it", () => {
    const { world, dialer, acceptor } = fullLink();
    world.wan.rate = 100_000;
    world.wan.window = 1 << 20;
    acceptor.end.pause();
    dialer.send(message("APP service reply", 10_000).repeat(1_500));
    world.pass(2_000);
    dialer.send(message("SYS $NRG.AE._meta_"));
    world.pass(100);
    acceptor.end.resume();
    world.pass(2_000);
    expect(acceptor.messages.length).toBe(1_501);
    expect(acceptor.messages.indexOf("SYS $NRG.AE._meta_")).toBeLessThan(750);
  });

  test("interest that waits for a broken link does not block the nats-server that sends it", () => {
    const { world, dialer, acceptor } = fullLink();
    world.wan.rate = 100_000;
    world.network.partition(world.wan, 5_000);
    acceptor.send(`RS+ APP ${"a".repeat(1_000)}\r\n`.repeat(8_000));
    world.pass(2_000);
    expect(acceptor.end.connection.isIdle).toBe(true);
    world.pass(10_000);
    expect(dialer.got("RS+").length).toBe(8_000);
  });
});

test("messages that wait for a nats-server which does not read count as lost when it is closed", () => {
  const world = new Tunneled();
  const { log } = new Incidents(world.west.core);
  const { dialer, acceptor } = world.connect();
  dialer.send(message("APP first").repeat(500));
  world.pass(1_000);
  world.path("west", "gw.west").rate = 0.001;
  dialer.send(message("APP second").repeat(1_000));
  world.pass(15_000);
  const [loss, ...others] = log.all.filter(({ messages }) => messages > 0);
  const missing = 1_500 - acceptor.messages.length;
  expect([loss?.about, others, missing > 900]).toEqual(["east", [], true]);
  // The socket has taken some, which nobody counts.
  expect(loss!.messages).toBeWithin(missing - 100, missing + 1);
});
