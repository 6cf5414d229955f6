// What a tunnel changes in the lines that pass: addresses, and what its rules deny.

import { describe, expect, test } from "bun:test";
import { TUNNEL_CHECKS } from "../../src/monitoring/status/problems/tunnel.ts";
import { infoLine } from "../lab/raw/raw-gateway.ts";
import { message, type Peer, TUNNEL_PORT, Tunneled } from "./tunneled.ts";

function addresses(peer: Peer): unknown[] {
  return peer.got("INFO").map((text) => {
    const { gateway, gateway_urls, gateway_url } = JSON.parse(text);
    return [gateway, ...gateway_urls, ...(gateway_url === undefined ? [] : [gateway_url])].join(" ");
  });
}

function interest({ lines }: Peer): string[] {
  return lines.filter(({ verb }) => verb.startsWith("RS")).map(({ verb, rest }) => `${verb} ${rest}`);
}

describe("addresses", () => {
  const gossip = (gateway: string) => infoLine({ gateway, urls: ["around:1"] }, { gateway_cmd: 1 });
  const listing = (...names: string[]) => ({
    gateway: {
      gateways: names.map((name, at) => ({ name, url: `nats://gw.${name}:7222`, tunnel_port: 7301 + at })),
    },
  });

  test("each INFO names the tunnels of the nats-server that reads it, also a later one and gossip", () => {
    const world = new Tunneled(listing("west", "north"), listing("east", "north"));
    const { dialer, acceptor } = world.connect();
    acceptor.send(infoLine({ gateway: "west", urls: ["new:1"] }, { gateway_url: "new:1" }) + gossip("north"));
    world.pass(100);
    expect(addresses(dialer)).toEqual([
      "west gw.east:7301",
      "west gw.east:7301 gw.east:7301",
      "north gw.east:7302",
    ]);
    expect(addresses(acceptor)).toEqual(["east gw.west:7301"]);
    expect(JSON.stringify([dialer.lines, acceptor.lines])).not.toContain("isthmus");
  });

  test("gossip about a region without an entry is left out and listed, until a reload adds it", () => {
    const world = new Tunneled({}, listing("east", "north"));
    const { dialer, acceptor } = world.connect();
    acceptor.send(gossip("north"));
    world.pass(100);
    expect(addresses(dialer)).toEqual(["west gw.east:7301"]);
    expect(world.east.tunnel.directory.unlisted.all).toMatchObject([{ name: "north" }]);
    expect(world.log).toContain('Region "north" has no entry in gateway.gateways');
    world.east.reload(listing("west", "north"));
    world.pass(200);
    expect(world.east.tunnel.directory.unlisted.all).toEqual([]);
  });

  test("a port that was closed for a region that is down opens when a reload gives it to another region", () => {
    const world = new Tunneled(listing("north", "west"));
    expect(world.open("east", "gw.east", TUNNEL_PORT)).toBeNull();
    world.east.reload(listing("west", "north"));
    expect(world.open("east", "gw.east", TUNNEL_PORT + 1)).toBeNull();
    expect(world.open("east", "gw.east", TUNNEL_PORT)).not.toBeNull();
  });
});

test("an account whose name differs only in case is a problem, unless the rules leave it out", () => {
  const reasons = (theirs: string[], entry = {}) => {
    const world = new Tunneled({ entry });
    const { core } = world.east;
    core.reconfigure({ ...core.options, tunnel: { ...core.options.tunnel!, accountNames: ["App", "SYS"] } });
    const { acceptor } = world.connect();
    for (const name of theirs)
      acceptor.send(infoLine({ gateway: "west" }, { gateway_cmd: 2, gateway_cmd_payload: btoa(name) }));
    world.pass(100);
    const found = TUNNEL_CHECKS.flatMap((check) => [...check(core)]);
    return found.flatMap(({ kind, reason }) => (kind === "account name differs" ? reason : []));
  };
  expect(reasons(["APP"])).toEqual(['it is "App" here, but "APP" in west, so its messages do not cross']);
  expect(reasons(["APP", "App"])).toEqual([]);
  expect(reasons(["OTHER"])).toEqual([]);
  expect(reasons(["APP"], { accounts: {} })).toEqual([]);
});

test("a system account that the nats-servers do not have is a problem", () => {
  const world = new Tunneled({ gateway: { tunnel: { urls: ["nats://east:7223"] } } });
  const kindsAt = ({ core }: typeof world.east) =>
    TUNNEL_CHECKS.flatMap((check) => [...check(core)]).map(({ kind }) => kind);
  world.connect().acceptor.send("RS+ SYS $SYS.REQ.SERVER.PING\r\n");
  world.pass(20_000);
  expect(kindsAt(world.east)).not.toContain("system account unknown");
  world.pass(20_000);
  expect(kindsAt(world.east)).toContain("system account unknown");
  expect(kindsAt(world.west)).not.toContain("system account unknown");
});

// A nats-server sends the interest of a new pull consumer, and then the response that says the consumer
// exists. The two use different connections. If the response arrives first, the client's first pull request
// gets "no responders".
test.each(["west", "east"] as const)(
  "a subscription stays ahead of a later message on another connection, although the tunnel of %s reads both at once",
  (paused) => {
    const world = new Tunneled();
    const { dialer: eastDialer, acceptor: westAcceptor } = world.connect();
    const { dialer: westDialer } = world.connect({ gateway: "west", urls: ["west:7223"] }, "gw.west");
    const eastAcceptor = world.accepted.east.findLast(({ lines }) => lines.length > 0)!;
    world.pass(1_000);
    // Without a rate limit, lines arrive in the order in which they were written, whatever their sizes.
    for (const path of [world.wan, world.path("east", "gw.east")]) path.rate = Number.POSITIVE_INFINITY;
    const arrived: string[] = [];
    for (const peer of [eastDialer, eastAcceptor])
      peer.onLine = ({ verb, args }) => void (args[0] === "APP" && arrived.push(`${verb} ${args[1]}`));

    // A process that wakes up reads its sockets in a random order, so one round is not enough.
    for (let round = 0; round < 20; round++) {
      arrived.length = 0;
      world[paused].process.freeze(50);
      westAcceptor.send(`RS+ APP next.${round}\r\n`);
      world.pass(5);
      westDialer.send(message("APP created"));
      world.pass(200);
      expect(arrived).toEqual([`RS+ next.${round}`, "RMSG created"]);
    }
  },
);

describe.each(["sending", "receiving"])("rules at the %s tunnel", (side) => {
  function filtered(entry: Record<string, unknown>) {
    const world = side === "sending" ? new Tunneled({ entry }) : new Tunneled({}, { entry });
    return { world, tunnel: side === "sending" ? world.east : world.west, ...world.connect() };
  }

  test("deny and accounts drop messages, also behind a routing prefix, but none of the system account", () => {
    const { world, dialer, acceptor } = filtered({ deny: ["secret.>"], accounts: { APP: {} } });
    const denied = ["APP secret.a", "APP _GR_.abcdef.ghijkl.secret.a", "OTHER public"];
    dialer.send([...denied, "APP public", "SYS secret.a"].map((words) => message(words)).join(""));
    world.pass(100);
    expect(acceptor.messages).toEqual(["APP public", "SYS secret.a"]);
  });

  test("denied interest is withheld, and a queue message that a wider queue group attracts is counted", () => {
    const { world, tunnel, dialer, acceptor } = filtered({ deny: ["secret.>"] });
    acceptor.send(
      "RS+ APP secret.a\r\nRS+ APP secret.* workers 1\r\nRS+ APP *.a workers 1\r\nRS- APP secret.a\r\n",
    );
    dialer.send(message("APP secret.a | workers"));
    world.pass(100);
    expect(interest(dialer)).toEqual(["RS+ APP *.a workers 1"]);
    const [connection] = tunnel.tunnel.connections;
    const counts = [...connection!.relay!.accounts.all.values()];
    expect(counts).toMatchObject([{ deniedQueueMessages: 1 }]);
  });

  test("a reload withdraws the queue groups of one subject in slices, while they change", () => {
    const { world, tunnel, dialer, acceptor } = filtered({ deny: ["old.>"] });
    const lines = (count: number, line: (at: number) => string) =>
      Array.from({ length: count }, (_, at) => line(at)).join("");
    acceptor.send(lines(10_000, (at) => `RS+ APP new.a q${at} 1\r\n`));
    world.pass(100);
    const [connection] = tunnel.tunnel.connections;
    const { egress } = connection!.accepted;
    const before = egress.position;
    tunnel.reload({ entry: { deny: ["new.>"] } });
    expect(egress.position - before).toBeWithin(1, 5_000 * "RS- APP new.a q1000\r\n".length);
    acceptor.send(lines(5_000, (at) => `RS- APP new.a q${2 * at}\r\nRS+ APP other r${at} 1\r\n`));
    world.pass(100);
    const withdrawn = dialer.got("RS-");
    expect([withdrawn.length, new Set(withdrawn).size]).toEqual([10_000, 10_000]);
    expect(withdrawn.filter((line) => !line.startsWith("APP new.a "))).toEqual([]);
  });

  test("a reload sends the interest that is allowed now, and withdraws the queue groups that are not", () => {
    const { world, tunnel, dialer, acceptor } = filtered({ deny: ["old.>"] });
    acceptor.send(
      "RS+ APP old.a\r\nRS+ APP old.b q 1\r\nRS+ APP old.c\r\nRS- APP old.c\r\nRS+ APP new.a q 1\r\n",
    );
    world.pass(100);
    tunnel.reload({ entry: { deny: ["new.>"] } });
    acceptor.send("RS- APP new.a q\r\nRS- APP old.a\r\n");
    dialer.send(message("APP old.a") + message("APP new.a"));
    world.pass(100);
    expect(interest(dialer)).toEqual([
      "RS+ APP new.a q 1",
      "RS+ APP old.a",
      "RS+ APP old.b q 1",
      "RS- APP new.a q",
      "RS- APP old.a",
    ]);
    expect(acceptor.messages).toEqual(["APP old.a"]);
  });

  test("interest that exceeded the budget closes the connection only if its account's rules change", () => {
    const budget = { memory: "16MB" };
    const { world, tunnel, dialer, acceptor } = filtered({ budget, accounts: { APP: { deny: ["old.>"] } } });
    acceptor.send(
      Array.from({ length: 1_000 }, (_, i) => `RS+ APP old.${"x".repeat(1_000)}${i}\r\n`).join(""),
    );
    world.pass(1_000);
    tunnel.reload({ entry: { budget, accounts: { APP: { deny: ["old.>"] }, OTHER: {} } } });
    world.pass(100);
    expect(acceptor.isClosed).toBe(false);
    tunnel.reload({ entry: { budget } });
    world.pass(1_000);
    // If the remote tunnel closes, the local one logs in again, and so gets all interest anew.
    expect([acceptor.isClosed, dialer.isClosed]).toEqual([true, side === "sending"]);
  });
});

test.each(["slow", "cut"])(
  "a new rule denies what waits for a %s link, and the rest arrives once",
  (fault) => {
    const gateway = { link: { compression: "off" } };
    const world = new Tunneled({ gateway });
    const { dialer, acceptor } = world.connect();
    if (fault === "slow") world.wan.rate = 1_000;
    else world.network.partition(world.wan, 2_000);
    world.pass(50);
    dialer.send((message("APP secret") + message("APP public") + message("SYS secret")).repeat(500));
    world.pass(200);
    const before = acceptor.messages.length;
    const [connection] = world.east.tunnel.connections;
    world.east.reload({ gateway, entry: { deny: ["secret"] } });
    world.pass(8_000);
    const count = (words: string, from = 0) =>
      acceptor.messages.slice(from).filter((each) => each === words).length;
    const app = connection!.relay!.accounts.named(Buffer.from("APP"));
    expect([...app.denied!.values()]).toEqual([500 - count("APP secret")]);
    // At most what the window of the path and one block hold.
    expect(count("APP secret", before)).toBeLessThan(fault === "slow" ? 100 : 50);
    expect([count("APP public"), count("SYS secret")]).toEqual([500, 500]);
    expect([connection!.dialed!.egress.queue!.drops.losses.messages, dialer.isClosed]).toEqual([0, false]);
  },
);
