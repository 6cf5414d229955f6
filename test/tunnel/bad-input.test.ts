// Peers that flood a tunnel, or send what no nats-server does.

import { describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import * as fc from "fast-check";
import { REGION_CONNECTIONS_MAX, UNKNOWN_LINE_BYTES } from "../../src/lib/limits.ts";
import { connectLine, infoLine } from "../lab/raw/raw-gateway.ts";
import { GATEWAY_PORT } from "../simulation/server.ts";
import { CLUSTER_PORT, LOGIN, message, Peer, TUNNEL_PORT, Tunneled } from "./tunneled.ts";

setDefaultTimeout(60_000);

const EAST = { gateway: "east", ...LOGIN };

/** Each of `count` connections, by default to west's tunnel, answers the greeting with this text, and is
 *  opened again 50 ms later. */
function flood(
  world: Tunneled,
  from: string,
  count: number,
  answer: string,
  to = "gw.west",
  port = GATEWAY_PORT,
): void {
  const dial = (): void =>
    world.dial(from, to, port, (peer) => {
      peer.onLine = () => {
        if (peer.lines.length > 1 || answer === "") return;
        peer.send(answer);
        world.clock.after(50, () => peer.end.terminate());
        world.clock.after(50, dial);
      };
    });
  for (let i = 0; i < count; i++) dial();
}

/** A nats-server of east at west's tunnel, whose region has no tunnels to send it to. */
function direct(world: Tunneled, serverId = "ID") {
  return world.connect({ serverId }, "gw.west", GATEWAY_PORT);
}

describe("before the login", () => {
  const wrong = { ...EAST, pass: "guess" };
  const unchecked = { gateway: { authorization: undefined } };

  test.each([
    ["silence", "", {}],
    ["half a CONNECT", 'CONNECT {"gateway":', {}],
    ["a wrong password", connectLine(wrong), {}],
    ["a password that only the cluster checks", connectLine(wrong) + infoLine(wrong), unchecked],
    ["a request to resume", `CONNECT {"gateway":"east","isthmus_tunnel":"resume"}\r\n`, unchecked],
  ])("400 connections from a region's own addresses do not delay its login: %s", (_, answer, keys) => {
    const world = new Tunneled({}, keys);
    flood(world, "gw.east", 400, answer);
    flood(world, "east", 400, answer, "gw.east", TUNNEL_PORT);
    world.pass(300);
    const { dialer } = world.connect();
    expect(dialer.got("PING").length).toBe(1);
    dialer.send(message("APP a"));
    world.pass(100);
    expect(world.accepted.west.flatMap(({ messages }) => messages)).toEqual(["APP a"]);
  });

  test.each([
    ["gw.west", GATEWAY_PORT],
    ["gw.east", TUNNEL_PORT],
  ])("2,000 idle peers at %s are all greeted with a few dials, and time out", (to, port) => {
    const world = new Tunneled();
    const before = world.accepted.west.length;
    const peers: Peer[] = [];
    for (let millis = 0; millis < 2_000; millis += 10) {
      for (let i = 0; i < 10; i++) world.dial("attacker", to, port, (peer) => peers.push(peer));
      world.pass(10);
    }
    world.pass(3_000);
    const verbs = peers.map(({ lines, isClosed }) => `${lines.map(({ verb }) => verb)} ${isClosed}`);
    expect(verbs).toEqual(Array(2_000).fill("INFO,-ERR true"));
    const dials = world.accepted.west.slice(before);
    expect(dials.length).toBeLessThan(60);
    expect(dials.filter(({ isClosed }) => !isClosed)).toEqual([]);
    expect([world.east.tunnel.pending.size, world.west.tunnel.pending.size]).toEqual([0, 0]);
  });

  test("a dial that times out before the login does not make the cluster count as down", () => {
    const world = new Tunneled();
    let dials = 0;
    world.network.stopListening("west", CLUSTER_PORT);
    world.network.listen("west", CLUSTER_PORT, (end) => {
      const peer = new Peer(world, end);
      if (++dials > 1) peer.send(infoLine({ gateway: "west" }));
    });
    const peer = world.open("attacker", "gw.west", GATEWAY_PORT)!;
    world.pass(3_000);
    expect(peer.isClosed).toBe(true);
    expect(world.log).not.toContain("Error connecting");
    // The second dial is the probe that decides.
    expect(dials).toBe(2);
  });

  test("peers are not greeted in the name of a server that has stopped responding", () => {
    const world = new Tunneled();
    flood(world, "attacker", 100, "");
    world.pass(300);
    world.network.stopListening("west", CLUSTER_PORT);
    world.network.listen("west", CLUSTER_PORT, (end) => void new Peer(world, end));
    const late = world.open("east", "gw.west", GATEWAY_PORT)!;
    world.pass(3_000);
    expect([late.got("INFO"), late.isClosed]).toEqual([[], true]);
  });

  test("a login after a shared INFO is not passed to a server that lacks its features", () => {
    const world = new Tunneled();
    flood(world, "attacker", 100, "");
    world.pass(50);
    const peer = world.open("east", "gw.west", GATEWAY_PORT)!;
    world.pass(300);
    const older: Peer[] = [];
    world.network.stopListening("west", CLUSTER_PORT);
    world.network.listen("west", CLUSTER_PORT, (end) => {
      older.push(new Peer(world, end));
      older[0]!.send('INFO {"gateway":"west"}\r\n');
    });
    peer.send(connectLine(EAST) + infoLine(EAST));
    world.pass(300);
    expect([peer.isClosed, older[0]!.isClosed, older[0]!.lines]).toEqual([true, true, []]);
  });

  test("a login after a shared INFO is not passed on if a reload revokes it during the dial", () => {
    const world = new Tunneled();
    flood(world, "attacker", 100, "");
    world.pass(50);
    const peer = world.open("east", "gw.west", GATEWAY_PORT)!;
    world.pass(300);
    const dials: Peer[] = [];
    world.network.stopListening("west", CLUSTER_PORT);
    world.network.listen("west", CLUSTER_PORT, (end) => void dials.push(new Peer(world, end)));
    peer.send(connectLine(EAST) + infoLine(EAST));
    world.pass(100);
    world.west.reload({ gateway: { authorization: { user: LOGIN.user, password: "another" } } });
    for (const dial of dials) dial.send(infoLine({ gateway: "west" }));
    world.pass(300);
    expect([peer.isClosed, dials.flatMap((dial) => dial.got("CONNECT"))]).toEqual([true, []]);
  });

  test("silent connections that a nats-server times out say nothing about the destination", () => {
    const world = new Tunneled();
    const peer = world.open("attacker", "gw.east", TUNNEL_PORT)!;
    world.pass(300);
    world.accepted.west.at(-1)!.send("-ERR 'Authentication Timeout'\r\n");
    world.pass(300);
    expect(peer.got("-ERR")).toEqual(["'Authentication Timeout'"]);
    const destinations = [world.west.tunnel.cluster, world.east.tunnel.regions.get("west")!];
    expect(destinations.map(({ refusal }) => refusal)).toEqual([null, null]);
    expect(world.log).not.toContain("Error connecting");
  });

  test("tunnels whose cluster URLs lead to each other dial a bounded chain", () => {
    const leadingTo = (host: string) => ({
      gateway: { tunnel: { urls: [`nats://${host}:${GATEWAY_PORT}`], system_account: "SYS" } },
    });
    const world = new Tunneled(leadingTo("gw.west"), leadingTo("gw.east"));
    let most = 0;
    for (let i = 0; i < 120; i++) {
      world.pass(500);
      most = Math.max(most, world.west.tunnel.pending.size);
    }
    expect(most).toBeWithin(10, 200);
  });

  test("a flood of connections does not cause a tick for each", () => {
    const world = new Tunneled();
    const tick = spyOn(world.west.tunnel, "tick");
    flood(world, "attacker", 500, "");
    world.pass(200);
    expect(tick.mock.calls.length).toBeLessThan(10);
  });

  test.each([
    ["an endless line", `CONNECT ${"x".repeat(2 * UNKNOWN_LINE_BYTES)}`],
    ["a message", "RMSG APP a 60000000\r\n"],
    ["interest", "RS+ APP a\r\n"],
    ["an INFO", infoLine(EAST)],
    ["an error", "-ERR 'chosen by the peer'\r\n"],
    ["the CONNECT of a client", `CONNECT {"user":"gateway","pass":"${LOGIN.pass}"}\r\n`],
  ])("%s closes the connection, and no byte reaches the cluster", (_, text) => {
    const world = new Tunneled();
    const peer = world.open("attacker", "gw.west", GATEWAY_PORT)!;
    world.pass(100);
    peer.send(text);
    world.pass(100);
    const acceptor = world.accepted.west.at(-1)!;
    expect([peer.isClosed, acceptor.isClosed, acceptor.lines]).toEqual([true, true, []]);
  });
});

describe("after the login", () => {
  test.each([
    ["interest from the dialer", "dialer", "A- APP\r\n"],
    ["a second CONNECT", "dialer", connectLine({ ...EAST, gateway: "north" })],
    ["an endless INFO", "dialer", `INFO ${"x".repeat(2_000_000)}`],
    ["a size that is no number", "dialer", "RMSG APP a 99999999999999999999\r\n"],
    ["a message from the acceptor", "acceptor", message("APP a")],
    ["an endless INFO of the acceptor", "acceptor", `INFO ${"x".repeat(2_000_000)}`],
  ] as const)("%s closes only its own connection, and does not pass", (_, sender, text) => {
    const world = new Tunneled();
    const [other, ends] = [world.connect({ serverId: "other" }), world.connect()];
    const receiver = sender === "dialer" ? ends.acceptor : ends.dialer;
    const before = receiver.lines.length;
    ends[sender].send(text);
    other.dialer.send(message("APP a"));
    world.pass(500);
    expect([ends.dialer.isClosed, ends.acceptor.isClosed]).toEqual([true, true]);
    // The error keeps the local tunnel from hiding the fault by a move.
    const errors = sender === "acceptor" ? ["-ERR 'tunnel: Protocol Violation'"] : [];
    expect(receiver.lines.slice(before).map(({ verb, rest }) => `${verb} ${rest}`)).toEqual(errors);
    expect(other.acceptor.messages).toEqual(["APP a"]);
  });

  test("a message over the region's budget is skipped without being stored, and the next one passes", () => {
    const world = new Tunneled({}, { gateway: { budget: { memory: "32MB" } } });
    const { dialer, acceptor } = direct(world);
    dialer.send(message("APP large", 8_000_000) + message("APP small"));
    world.pass(1_000);
    expect(acceptor.messages).toEqual(["APP small"]);
  });

  test("invented accounts and queue groups stay within the budget, open no rule, and are freed", () => {
    const gateway = { budget: { memory: "32MB" } };
    const world = new Tunneled({}, { gateway, entry: { accounts: { APP: { deny: ["secret"] } } } });
    const { accounts } = world.west.core;
    const before = accounts.count;
    const { dialer, acceptor } = direct(world);
    const { tables, withheld } = world.west.tunnel.budgets.of("east");
    for (let i = 0; i < 20_000; i++) dialer.send(message(`INVENTED${i} a`, 1));
    for (let i = 0; i < 20_000; i++) acceptor.send(`RS+ APP jobs group${i} 1\r\n`);
    world.pass(500);
    dialer.send(message("APP secret") + message("APP public") + message("SYS a"));
    world.pass(500);
    expect(acceptor.messages).toEqual(["APP public", "SYS a"]);
    expect(dialer.got("RS+").length).toBe(20_000);
    for (const { used, max } of [tables, withheld]) expect(used).toBeWithin(max / 2, max + 1);
    expect(accounts.count).toBeLessThan(6_000);
    dialer.end.terminate();
    world.pass(500);
    expect([tables.used, withheld.used]).toEqual([0, 0]);
    // The table keeps the last name that lost its users.
    expect(accounts.count).toBeLessThanOrEqual(before + 1);
  });

  test("a region that does not read its interest is closed over its budget, and holds up no other connection", () => {
    const world = new Tunneled({}, { gateway: { budget: { memory: "32MB" } } });
    const reading = direct(world, "reading");
    const deaf = ["a", "b", "c"].map((id) => direct(world, id));
    for (const { dialer, acceptor } of deaf) {
      dialer.end.pause();
      acceptor.send(`RS+ APP ${"a".repeat(10_000)}\r\n`.repeat(1_000));
    }
    reading.dialer.send(message("APP a"));
    world.pass(1_000);
    expect(reading.acceptor.messages).toEqual(["APP a"]);
    expect(world.log).toContain("Over Budget");
    world.pass(21_000);
    expect(world.west.tunnel.connectionsOf("east", "inbound").length).toBe(1);
  });

  test("a region has a limited number of connections", () => {
    const world = new Tunneled();
    const dialers = Array.from(
      { length: REGION_CONNECTIONS_MAX + 1 },
      (_, i) => direct(world, `ID${i}`).dialer,
    );
    expect(dialers.map(({ isClosed }) => isClosed).indexOf(true)).toBe(REGION_CONNECTIONS_MAX);
  });

  test("lines in any spelling pass the traffic classes, or close their own connection", async () => {
    const world = new Tunneled({ gateway: { link: { compression: "off" } } });
    const blank = fc.constantFrom(" ", " ", " ", "  ", "\t", " \r ");
    const word = fc.constantFrom("APP", "SYS", "a.b", "$NRG.R", "_GR_.", "+", "|", "0", "2", "é", "\0", "{}");
    const line = fc
      .tuple(
        fc.constantFrom("RMSG", "rmsg", "HMSG", "hMsG", "PING", "INFO"),
        fc.array(fc.tuple(blank, word), { minLength: 1, maxLength: 6 }),
        fc.constantFrom(" 2", " 0 2", " 2 2", " 002", ` ${"0".repeat(400)}2`, " 2 "),
        fc.constantFrom("\r\n", "\n"),
      )
      .map(([verb, words, sizes, end]) => `${verb}${words.flat().join("")}${sizes}${end}xx\r\n`);
    const property = fc.property(line, (text) => {
      const { dialer, acceptor } = world.connect();
      world.wan.rate = 1_000;
      dialer.send(message("APP bulk", 10_000).repeat(20) + text + message("LAST a"));
      world.pass(500);
      world.wan.rate = 100_000;
      expect(dialer.isClosed || acceptor.messages.includes("LAST a")).toBe(true);
      expect(acceptor.messages.filter((each) => each === "APP bulk").length).toBe(20);
      dialer.end.terminate();
    });
    await fc.assert(property, { numRuns: 50 });
  });
});

describe("passwords", () => {
  /** Everything that the processes have sent to each host, and logged. */
  function tapped(world: Tunneled): Map<string, string> {
    const sent = new Map<string, string>();
    world.network.watch = (connection, { from, to }) =>
      connection.onLine.push((towards, { verb, rest }) => {
        const key = `${towards === "dialer" ? from : to} ${verb}`;
        sent.set(key, (sent.get(key) ?? "") + rest);
      });
    return sent;
  }

  test("a password is only in the CONNECT to the next server, and in no answer or log line", () => {
    const plain = { gateway: { link: { compression: "off", resume: false } } };
    const world = new Tunneled(plain, plain);
    const sent = tapped(world);
    world.connect();
    world.connect({ pass: `${LOGIN.pass}-mistyped` });
    const peers: Peer[] = [TUNNEL_PORT, GATEWAY_PORT].map((port) => world.open("east", "gw.east", port)!);
    world.pass(200);
    for (const peer of peers) peer.send(`CONNECT {"pass":"${LOGIN.pass}",}\r\n`);
    world.pass(200);
    const places = [...sent].filter(([, text]) => text.includes(LOGIN.pass)).map(([place]) => place);
    expect(places).toEqual(["gw.east CONNECT", "gw.west CONNECT", "west CONNECT"]);
    expect(world.log).not.toContain(LOGIN.pass);
  });

  test("a dedicated tunnel dials no URL that a region announces, even when the configured one is down", () => {
    const world = new Tunneled();
    let thiefDials = 0;
    world.network.listen("thief", GATEWAY_PORT, () => thiefDials++);
    const { dialer, acceptor } = world.connect();
    const announcement = { gateway: "west", urls: [`thief:${GATEWAY_PORT}`] };
    acceptor.send(infoLine(announcement) + infoLine(announcement, { gateway_cmd: 1 }));
    world.pass(200);
    world.network.stopListening("gw.west", GATEWAY_PORT);
    dialer.end.terminate();
    for (let attempt = 0; attempt < 10; attempt++) {
      world.open("east", "gw.east", TUNNEL_PORT);
      world.pass(3_000);
    }
    expect(world.log).toContain("Error connecting");
    expect(thiefDials).toBe(0);
  });

  test("the hash of a password is never sent, and the tunnels of a region still notify each other", () => {
    const hash = "$2a$04$abcdefghijklmnopqrstuu";
    const urls = (...hosts: string[]) => hosts.map((host) => `nats://${host}:${GATEWAY_PORT}`);
    const gateways = [
      { name: "west", urls: urls("gw.west", "other.west") },
      { name: "east", urls: urls("gw.east"), tunnel_port: TUNNEL_PORT },
    ];
    const authorization = { user: LOGIN.user, password: hash, other_password: LOGIN.pass };
    const world = new Tunneled({}, { gateway: { authorization, gateways } });
    world.network.listen("other.west", GATEWAY_PORT, () => {});
    const sent = tapped(world);
    world.pass(12_000);
    expect([...sent.keys()]).not.toContain("other.west CONNECT");
    const own = world.open("west", "gw.west", TUNNEL_PORT)!;
    world.pass(200);
    const second = { gateway: "west", serverId: "second", ...LOGIN };
    own.send(connectLine(second) + infoLine(second));
    world.pass(6_000);
    expect(sent.get("other.west CONNECT")).toContain(LOGIN.pass);
    expect([...sent.values()].join()).not.toContain(hash);
  });

  test("a region's own login is replaced by that of the cluster, which the region never learns", () => {
    const own = { user: "east", pass: "of-east" };
    const world = new Tunneled({}, { entry: { authorization: { user: own.user, password: own.pass } } });
    const { dialer, acceptor } = world.connect(own, "gw.west", GATEWAY_PORT);
    expect(JSON.parse(acceptor.got("CONNECT")[0]!)).toMatchObject(LOGIN);
    expect(JSON.stringify(dialer.lines)).not.toContain(LOGIN.pass);
    expect(direct(world).dialer.got("-ERR")).toEqual(["'Authorization Violation'"]);
  });

  test("the login in a URL of the cluster is not given to peers whose password nobody checks", () => {
    const tunnel = { urls: [`nats://${LOGIN.user}:${LOGIN.pass}@west:7223`] };
    const start = () => void new Tunneled({}, { gateway: { tunnel, authorization: undefined } });
    expect(start).toThrow(/gateway\.tunnel\.urls.*write gateway\.authorization/s);
  });
});
