// What a tunnel sends first over a congested link, what it drops, and when it stops reading.

import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { TESTED_NATS_LINES } from "../../src/lib/version.ts";
import { Incidents } from "../../src/monitoring/status/incidents/incidents.ts";
import { problemsOf } from "../../src/monitoring/status/problems/problems.ts";
import { NATS_LINES } from "../lab/tools/nats-server.ts";
import { LOGIN, message, Tunneled } from "./tunneled.ts";

setDefaultTimeout(60_000);

/** A link of 1 MB/s without compression, on which 1,000 messages take a second. */
function congestedLink(link: object = {}, top = {}) {
  const world = new Tunneled({ gateway: { link: { compression: "off", ...link } }, top });
  const ends = world.connect();
  world.wan.rate = 1_000;
  return { world, ...ends };
}

function count(messages: readonly string[], start: string): number {
  return messages.filter((each) => each.startsWith(start)).length;
}

describe("without configuration", () => {
  test("Raft and a response of JetStream's API pass an account's backlog, and a stream that catches up", () => {
    const { world, dialer, acceptor } = congestedLink();
    dialer.send((message("APP bulk") + message("SYS $JSC.R.abc")).repeat(2_000));
    world.pass(500);
    const before = acceptor.messages.length;
    const urgent = ["SYS $NRG.AE._meta_", "SYS _GR_.abcdef.ghijkl._R_.x.y", "SYS $SYS.SERVER.ID.STATSZ"];
    dialer.send(urgent.map((words) => message(words)).join(""));
    world.pass(1_000);
    const later = acceptor.messages.slice(before);
    // Only what was on its way is ahead of them.
    expect(later.slice(0, 200)).toContainValues(urgent);
    expect(count(later.slice(200), "APP") / later.slice(200).length).toBeCloseTo(7 / 8, 1);
  });

  test("a message of 8 MB holds up no other account, and arrives whole", () => {
    const { world, dialer, acceptor } = congestedLink();
    dialer.send(message("APP large", 8_000_000));
    world.pass(500);
    dialer.send(message("PAY request reply"));
    world.pass(300);
    expect(acceptor.messages).toEqual(["PAY request"]);
    world.pass(9_000);
    expect(acceptor.lines.findLast(({ size }) => size >= 0)).toMatchObject({
      rest: "APP large 8000000",
      size: 8_000_000,
    });
  });

  test("accounts share the link in bytes, whatever the sizes of their messages", () => {
    const { world, dialer, acceptor } = congestedLink();
    dialer.send((message("LARGE a", 20_000) + message("SMALL a").repeat(10)).repeat(300));
    world.pass(3_000);
    const [large, small] = ["LARGE", "SMALL"].map((name) => count(acceptor.messages, name));
    expect((large! * 20) / small!).toBeWithin(0.9, 1.2);
  });
});

describe("with traffic classes of the user that drop everything early", () => {
  const trafficClasses = [
    { name: "votes", subjects: ["$NRG.V.>"], priority: 1_000, max_age: "100ms" },
    { name: "all", priority: -5, max_age: "100ms", max_pending: "64KB" },
  ];

  test.each(["SYS", "OWNER"])("a Raft group of %s loses nothing", (account) => {
    const { world, dialer, acceptor } = congestedLink({ traffic_classes: trafficClasses });
    const subjects = ["$NRG.AE.G", "$NRG.V.G", "$NRG.R.x", "_GR_.abcdef.ghijkl.$NRG.CR.x", "$NRG.P.G"];
    const sent = Array.from({ length: 1_500 }, (_, i) => `${account} ${subjects[i % 5]}`);
    dialer.send(sent.map((words) => message(words) + message("APP event")).join(""));
    world.pass(200);
    world.east.reload({
      gateway: { link: { compression: "off", traffic_classes: trafficClasses.slice(1) } },
    });
    world.pass(4_000);
    expect(acceptor.messages.filter((each) => each.startsWith(account)).sort()).toEqual(sent.sort());
    expect(count(acceptor.messages, "APP")).toBeLessThan(1_000);
  });

  test("the system account loses nothing, also over the traffic class's max_pending and in an outage of 20 s", () => {
    const { world, dialer, acceptor } = congestedLink({ traffic_classes: trafficClasses });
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
    ["events", "APP event"],
    ["requests", "APP service reply"],
    ["deliveries of JetStream", "APP deliver $JS.ACK.S.C.1.1.1.1.0@orders"],
  ])("%s pause the connection at four fifths of max_backlog, and none is dropped", (_, words) => {
    const { world, dialer, acceptor } = congestedLink({}, { max_backlog: "4MB" });
    dialer.send(message(words).repeat(8_000));
    world.pass(1_000);
    expect(pendingBytes(world) / 2 ** 20).toBeWithin(2.8, 3.5);
    world.pass(9_000);
    expect(acceptor.messages.length).toBe(8_000);
  });

  /** For 12 s, FLOOD sends twice what the link carries, and PAY ten messages per second. */
  function flooded(top: object, link: object = {}) {
    const ends = congestedLink(link, { max_backlog: "8MB", ...top });
    ends.dialer.onLine = ({ verb }) => {
      if (verb === "PING") ends.dialer.send("PONG\r\n");
    };
    ends.dialer.send("PONG\r\n".repeat(ends.dialer.got("PING").length));
    for (let step = 0; step < 120; step++) {
      ends.dialer.send(message(`FLOOD logs.${step}`, 10_000).repeat(20) + message("PAY price"));
      ends.world.pass(100);
    }
    const { losses } = ends.world.east.tunnel.connectionsOf("west", "outbound")[0]!.dialed!.egress.queue!
      .drops;
    return { ...ends, losses };
  }

  test("on a link too slow for the write deadline, only the account that fills max_backlog loses, and nobody is paused", () => {
    const { world, acceptor, losses } = flooded({ write_deadline: "2s" });
    expect(count(acceptor.messages, "PAY")).toBeGreaterThanOrEqual(119);
    expect(pendingBytes(world)).toBeLessThan(0.8 * 8 * 2 ** 20);
    expect(problemsOf(world.east.core).map(({ reason }) => reason)).toContainValues([
      expect.stringMatching(/\d+ messages for west were dropped; account FLOOD/),
      expect.stringContaining('busiest subject, add {name: bulk, accounts: ["FLOOD"], subjects: ["logs.>"]}'),
    ]);
    world.pass(10_000);
    const lost = 2_400 - count(acceptor.messages, "FLOOD");
    expect([...losses.counts()]).toMatchObject([{ account: "FLOOD", cause: "max_pending", messages: lost }]);
  });

  test("the account whose tiny messages take most of the memory loses, although another one has more bytes waiting", () => {
    const { world, dialer, acceptor } = congestedLink({}, { max_backlog: "8MB", write_deadline: "1s" });
    world.wan.rate = 100;
    dialer.send(message("PAY report", 10_000).repeat(220));
    world.pass(4_000);
    dialer.send(message("FLOOD a", 0).repeat(105_000));
    world.pass(1_000);
    world.wan.rate = 10_000;
    world.pass(2_000);
    expect(count(acceptor.messages, "PAY")).toBe(220);
    expect(count(acceptor.messages, "FLOOD")).toBeLessThan(105_000);
  });

  test("a link that sends its backlog within the write deadline pauses the server, and drops nothing", () => {
    const { world, acceptor } = flooded({});
    world.pass(15_000);
    expect(acceptor.messages.length).toBe(2_520);
  });

  test("an outage does not make a fast link drop messages", () => {
    const { world, dialer, acceptor } = congestedLink({}, { max_backlog: "4MB", write_deadline: "5s" });
    dialer.send(message("APP event", 10_000).repeat(1_200));
    world.pass(5_000);
    world.network.partition(world.wan, 12_000);
    world.pass(30_000);
    expect(acceptor.messages.length).toBe(1_200);
  });

  test("the traffic class that status prints lets the account's other messages pass its backlog", () => {
    const { world, dialer, acceptor } = congestedLink();
    dialer.send(message("APP logs.a", 10_000).repeat(600) + message("APP price"));
    world.pass(2_000);
    const { reason } = problemsOf(world.east.core).find(({ kind }) => kind === "link congested")!;
    const trafficClass = Bun.YAML.parse(/\{.*\}/.exec(reason)![0]);
    expect(trafficClass).toMatchObject({ subjects: ["logs.a"] });
    world.east.reload({ gateway: { link: { compression: "off", traffic_classes: [trafficClass] } } });
    world.pass(500);
    expect(acceptor.messages).toContain("APP price");
  });

  test("status warns when the backlog is half of max_backlog, and names the account and its flow", () => {
    const { world, dialer } = congestedLink({}, { max_backlog: "16MB" });
    const delivery = message("APP $JS.M.a $JS.ACK.ORDERS.mirror-a.1.1.1.1.0@orders");
    const warnings = () => problemsOf(world.east.core).filter(({ kind }) => kind === "backlog high");
    dialer.send(delivery.repeat(4_000));
    world.pass(200);
    expect(warnings()).toEqual([]);
    dialer.send(delivery.repeat(4_000));
    world.pass(200);
    expect(warnings().map(({ reason }) => reason)).toEqual([
      expect.stringMatching(
        /^waiting .* 5\d % .* link to west; account APP has 100 % .* a mirror of stream ORDERS$/,
      ),
    ]);
  });

  test.each([
    ["its password", LOGIN.pass, true],
    ["another password", "guessed", false],
  ])("a new dial of the same server with %s ends the paused connection: %p", (_, pass, isEnded) => {
    const world = new Tunneled(
      { gateway: { authorization: undefined, link: { compression: "off" } }, top: { max_backlog: "4MB" } },
      { gateway: { authorization: undefined } },
    );
    const earlier = world.connect({ serverId: "ONE" });
    world.wan.rate = 1_000;
    earlier.dialer.send(message("APP old").repeat(8_000));
    world.pass(1_000);
    world.connect({ serverId: "ONE", pass });
    const arrived = earlier.acceptor.messages.length;
    world.pass(2_000);
    expect([earlier.acceptor.isClosed, earlier.acceptor.messages.length === arrived]).toEqual([
      isEnded,
      isEnded,
    ]);
  });

  test.each([
    ["stays away", null, 2_000],
    ["comes back with its name", "east-1", 400],
  ])("the backlog of a nats-server that stops and %s is soon discarded", (_, serverName, millis) => {
    const world = new Tunneled({ gateway: { link: { compression: "off" } } });
    const { dialer, acceptor } = world.connect({ serverId: "ONE", serverName: "east-1" });
    world.wan.rate = 1_000;
    dialer.send(message("APP old").repeat(8_000));
    world.pass(500);
    dialer.end.end();
    if (serverName === null) world.pass(millis);
    else world.connect({ serverId: "TWO", serverName });
    world.pass(500);
    const arrived = acceptor.messages.length;
    world.pass(2_000);
    expect(acceptor.messages.length).toBe(arrived);
    expect(arrived).toBeWithin(millis, millis + 1_000);
  });

  test("a cluster that does not read pauses the link, and the backlog waits where Raft can overtake it", () => {
    const { world, dialer, acceptor } = congestedLink();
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
    const { world, dialer, acceptor } = congestedLink();
    world.wan.rate = 100_000;
    world.network.partition(world.wan, 5_000);
    acceptor.send(`RS+ APP ${"a".repeat(1_000)}\r\n`.repeat(8_000));
    world.pass(2_000);
    expect(acceptor.end.connection.isIdle).toBe(true);
    world.pass(10_000);
    expect(dialer.got("RS+").length).toBe(8_000);
  });
});

test("giving up on a nats-server that does not read is an unknown loss, even if the dialer has left", () => {
  const world = new Tunneled();
  const { log } = new Incidents(world.west.core);
  // The dialer has no tunnel, so the messages cannot be returned.
  const { dialer, acceptor } = world.connect({}, "gw.west", 7222);
  world.path("west", "gw.west").rate = 0.001;
  dialer.send(message("APP x").repeat(1_000));
  world.pass(100);
  dialer.end.end();
  world.pass(25_000);
  expect(acceptor.messages.length).toBeLessThan(100);
  expect(log.all).toMatchObject([{ about: "east", lost: 0, isUncounted: true }]);
});

describe("the version of the nats-server", () => {
  test("counts as tested if the tests run with it", () => {
    expect(TESTED_NATS_LINES).toEqual(Object.keys(NATS_LINES));
  });

  test.each([
    ["2.15.99", undefined, true, false],
    ["2.16.0", undefined, false, true],
    ["2.150.0", undefined, false, true],
    ["2.16.0", true, true, false],
    ["2.15.4", false, false, false],
  ])("%s with fair_queue: %p has a fair queue: %p", (version, fair_queue, isFair, isReported) => {
    const trafficClasses = [{ name: "short", accounts: ["APP"], max_age: "500ms" }];
    const link = { compression: "off", traffic_classes: trafficClasses, fair_queue };
    const world = new Tunneled({ gateway: { link }, top: { max_backlog: "1MB", write_deadline: "500ms" } });
    const { dialer, acceptor } = world.connect({ version });
    world.wan.rate = 1_000;
    const sent = Array.from({ length: 600 }, (_, at) => `${at % 10 === 9 ? "PAY" : "APP"} event.${at}`);
    dialer.send(sent.map((words) => message(words, 10_000)).join(""));
    world.pass(8_000);
    expect(Bun.deepEquals(acceptor.messages, sent)).toBe(!isFair);
    expect(problemsOf(world.east.core).some(({ kind }) => kind === "untested nats-server")).toBe(isReported);
  });
});
