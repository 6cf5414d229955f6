// On a congested gateway, route or leaf node connection, each client and edge server of a box has a flow of
// its own, and each account a share. Every publisher's messages stay in order.

import { describe, expect, mock, spyOn, test } from "bun:test";
import * as fc from "fast-check";
import type { Session } from "../../../src/connection/session/session.ts";
import { Count } from "../../../src/lib/counters.ts";
import { problemsOf } from "../../../src/monitoring/status/problems/problems.ts";
import { Flow } from "../../../src/wan/queueing/backlog.ts";
import { SENDERS_MAX, SLICE_STEPS } from "../../../src/wan/queueing/constants.ts";
import { ONE_TRAFFIC_CLASS } from "../../../src/wan/queueing/options.ts";
import type { Peer } from "../../support/peer.ts";
import { complete, start, TestServer, type TestServerOptions, url } from "../../support/test-server.ts";

const BODY_BYTES = 1_000;
const [ACC, ACC2] = [
  { user: "a", pass: "a" },
  { user: "b", pass: "b" },
];
const LINKS = ["gateway", "route", "dedicated route", "leaf node"] as const;
const NEVER_MILLIS = 3_600_000;

/** A connection that publishes numbered messages under a name. */
interface Publisher {
  readonly peer: Peer<Session>;
  publish(count: number, subject?: string): void;
}

/** A box whose link takes nothing until the test lets it. The link wants all messages of ACC and, if it
 *  carries several accounts, of ACC2 and the system account. */
class Box {
  readonly server: TestServer;
  readonly link: Peer<Session>;
  readonly #counts = new Map<string, number>();
  #arrived = "";

  constructor(kind: (typeof LINKS)[number], more: TestServerOptions = {}) {
    const route = kind === "dedicated route" ? { poolSize: 3, dedicated: new Set(["ACC"]) } : {};
    const server = new TestServer({
      maxConnections: 2 * SENDERS_MAX,
      gatewayWriteDeadlineMillis: NEVER_MILLIS,
      gateway: kind === "gateway" ? { remotes: [{ name: "us", urls: [url("us")] }] } : null,
      route: { ...route, writeDeadlineMillis: NEVER_MILLIS },
      ...more,
    });
    server.core.start(server.now);
    this.server = server;
    this.link = this.#connect(kind);
    this.link.received();
    this.link.readableBytes = 0;
  }

  #connect(kind: (typeof LINKS)[number]): Peer<Session> {
    const { server } = this;
    const accounts = ["ACC", "ACC2", "$SYS"];
    if (kind === "gateway") {
      const us = server.outbound("us");
      for (const each of accounts) us.send(start("us", each), `RS+ ${each} to.>`, complete("us", each));
      return us;
    }
    if (kind === "leaf node") {
      const leaf = server.spoke("receiver", ACC);
      leaf.send("LS+ to.>");
      return leaf;
    }
    const isDedicated = kind === "dedicated route";
    const route = server.route("other", isDedicated ? { route_pool_size: 3, route_account: "ACC" } : {});
    route.send(...(isDedicated ? ["RS+ to.>"] : accounts.map((each) => `RS+ ${each} to.>`)));
    return route;
  }

  client(name: string, login = ACC): Publisher {
    return this.#publisher(name, this.server.client({ name, ...login }), "PUB");
  }

  edge(name: string, login = ACC): Publisher {
    return this.#publisher(name, this.server.spoke(name, login), "LMSG");
  }

  /** A later connection with the same name continues the numbers. */
  #publisher(name: string, peer: Peer<Session>, verb: string): Publisher {
    const publish = (count: number, subject = "to.all"): void => {
      const first = this.#counts.get(name) ?? 0;
      this.#counts.set(name, first + count);
      const bodies = Array.from({ length: count }, (_, i) =>
        `#${name} ${first + i}#`.padEnd(BODY_BYTES, "."),
      );
      peer.send(...bodies.flatMap((body) => [`${verb} ${subject} ${BODY_BYTES}`, body]));
    };
    return { peer, publish };
  }

  /** The link takes this many bytes, and then nothing again. */
  take(bytes: number): void {
    this.link.resumeReading(bytes);
    this.link.readableBytes = 0;
  }

  /** Changes the link's options, so that its backlog is sorted again. */
  reload(weight: number): void {
    this.link.session.egress.queue!.configure({
      ...ONE_TRAFFIC_CLASS,
      weights: new Map([["OTHER", weight]]),
    });
  }

  /** Lets the link take everything, and returns the publisher and the number of each message so far. */
  drain(): [name: string, number: number][] {
    this.take(Number.POSITIVE_INFINITY);
    this.#arrived += this.link.receivedRaw();
    return Array.from(this.#arrived.matchAll(/#(\S+) (\d+)#/g), ([, name, number]) => [
      name!,
      Number(number),
    ]);
  }

  /** Drains the link, checks that every message has arrived in its publisher's order, and returns the
   *  publishers' names in the order of arrival. */
  drainInOrder(): string[] {
    const arrived = this.drain();
    const byName = Map.groupBy(arrived, ([name]) => name);
    for (const [name, count] of this.#counts)
      expect([name, byName.get(name)?.map(([, number]) => number) ?? []]).toEqual([
        name,
        [...Array(count).keys()],
      ]);
    const { usedBytes, senderFlows } = this.server.core.backlogBound;
    expect([usedBytes, senderFlows.used]).toEqual([0, 0]);
    return arrived.map(([name]) => name);
  }
}

function publishUntilPaused({ peer, publish }: Publisher): void {
  peer.link.canPause = true;
  while (!peer.session.awaitsRoom) publish(10);
}

/** The link had begun to send at most this many messages when it became congested. */
const BEGUN_MAX = 80;

describe.each(LINKS.flatMap((kind) => [[kind, false] as const, [kind, true] as const]))(
  "on a congested %s, with the fast path %p,",
  (kind, fastPath) => {
    test.each(["client", "edge"] as const)("a quiet %s overtakes a burst of its own account", (role) => {
      const box = new Box(kind, { fastPath });
      const [quiet, noisy] = [box[role]("quiet"), box[role]("noisy")];
      // Both arrive before the link counts as congested.
      noisy.publish(2_000);
      quiet.publish(3);
      box.server.wait(200);
      expect(box.drainInOrder().lastIndexOf("quiet")).toBeLessThan(BEGUN_MAX);
    });

    test.each(["client", "edge"] as const)("a %s that reconnects does not overtake itself", (role) => {
      const box = new Box(kind, { fastPath });
      const quiet = box.client("quiet");
      for (const isCloseSeen of [true, false, true]) {
        const { peer, publish } = box[role]("mobile");
        publish(1);
        publish(500);
        box.server.wait(200);
        if (isCloseSeen) peer.disconnect();
      }
      quiet.publish(1);
      box.server.wait(200);
      expect(box.drainInOrder().indexOf("quiet")).toBeLessThan(BEGUN_MAX);
    });

    test("a new client stops waiting for an earlier one that goes on publishing", () => {
      const box = new Box(kind, { fastPath });
      const noisy = box.edge("noisy");
      noisy.publish(2_000);
      box.server.wait(200);
      box.client("new").publish(2);
      noisy.publish(1);
      box.server.wait(200);
      expect(box.drainInOrder().lastIndexOf("new")).toBeLessThan(BEGUN_MAX);
    });
  },
);

/** Returns the lines of a message with these headers. `verb` is HPUB or HMSG. */
function withHeaders(verb: string, words: string, headers: string, body = ""): string[] {
  const block = `NATS/1.0${headers}\r\n\r\n`;
  return [`${verb} ${words} ${block.length} ${block.length + body.length}`, block + body];
}

const numbersOf = (name: string, arrived: readonly [string, number][]): number[] =>
  arrived.flatMap(([each, number]) => (each === name ? number : []));
const range = (count: number): number[] => [...Array(count).keys()];

describe.each(LINKS)("on a congested %s, order is kept", (kind) => {
  test.each([
    ["client", "HPUB", " 404 No Messages"],
    ["client", "HPUB", " 204 EOB"],
    ["edge", "HMSG", " 204 EOB"],
  ] as const)("if the data of a %s ends with %s%s, as another's does", (role, verb, status) => {
    const box = new Box(kind);
    const [other, own] = [box[role]("other"), box[role]("own")];
    own.publish(500, "to.inbox");
    box.server.wait(200);
    other.peer.send(...withHeaders(verb, "to.inbox", status));
    own.peer.send(...withHeaders(verb, "to.inbox", `${status}\r\nNumber: #own 500#`));
    expect(numbersOf("own", box.drain())).toEqual(range(501));
  });

  test.each([" 404 No Messages", " 204 EOB"])(
    "if a client's data ends with%s before two reloads",
    (status) => {
      const box = new Box(kind);
      const own = box.client("own");
      own.publish(500, "to.inbox");
      box.edge("consumer").publish(1, "to.inbox $JS.ACK.S.c.1.1.1.1.0");
      own.peer.send(...withHeaders("HPUB", "to.inbox", `${status}\r\nNumber: #own 500#`));
      box.server.wait(200);
      for (const weight of [2, 3]) box.reload(weight);
      expect(numbersOf("own", box.drain())).toEqual(range(501));
    },
  );

  test.each([0, 200])(
    "if an old connection has a late message for another receiver after %d ms",
    (millis) => {
      const box = new Box(kind);
      const old = box.client("mobile");
      old.publish(500);
      box.server.wait(millis);
      box.client("mobile").publish(5);
      old.peer.send("PUB elsewhere 0", "");
      box.server.wait(200);
      box.drainInOrder();
    },
  );
});

describe.each(["gateway", "route"] as const)("on a congested %s", (kind) => {
  test.each([
    ["plain", ""],
    ["traced", "\r\nNats-Trace-Hop: 1"],
  ])("a %s API call on an edge server's system connection follows its other messages", (_, more) => {
    const { box, call } = withSystemConnection();
    box.edge("edge").publish(500);
    box.server.wait(200);
    call("#edge 500#", more);
    expect(numbersOf("edge", box.drain())).toEqual(range(501));
  });

  test.each(["", "\r\nNats-Trace-Hop: 1"])(
    "an edge server's messages follow its API call with %j",
    (more) => {
      // The sizes give different flows the next turn.
      for (const count of [400, 410, 420, 430, 440, 450]) {
        const { box, call } = withSystemConnection();
        const [edge, noisy] = [box.edge("edge"), box.edge("noisy")];
        edge.publish(1);
        noisy.publish(count);
        box.server.wait(200);
        call("#edge 1#", more);
        edge.peer.send("LMSG to.all 8", "#edge 2#");
        expect(numbersOf("edge", box.drain())).toEqual(range(3));
      }
    },
  );

  test("an API call does not make the memory grow with the square of the senders", () => {
    const { box, call } = withSystemConnection();
    const crowd = Array.from({ length: 500 }, (_, i) => box.client(`c${i}`)).reverse();
    const heldAfterRound = (): number => {
      for (const each of crowd) each.publish(1);
      box.server.wait(200);
      return box.server.core.backlogBound.usedBytes;
    };
    const before = heldAfterRound();
    call("");
    expect(heldAfterRound()).toBeLessThan(3 * before);
  });

  test("an API call visits only the senders that have published since the last one", () => {
    const { box, call } = withSystemConnection();
    const crowd = Array.from({ length: 200 }, (_, i) => box.client(`c${i}`));
    for (const each of crowd) each.publish(1);
    box.server.wait(200);
    using follow = spyOn(Flow.prototype, "follow");
    for (let round = 0; round < 50; round++) call("");
    expect(follow.mock.calls.length).toBeLessThan(2 * crowd.length);
  });

  test("a sender's message after an API call does not visit all other senders", () => {
    const { box, call } = withSystemConnection();
    const crowd = Array.from({ length: 200 }, (_, i) => box.client(`c${i}`));
    for (const each of crowd) each.publish(1);
    box.server.wait(200);
    const { senders } = box.link.session.egress.queue!.lastFlow!.backlog;
    call("");
    const get = mock(() => true);
    for (const flow of senders!.all) Object.defineProperty(flow, "isOfSenders", { get });
    for (const each of crowd) each.publish(1);
    expect(get.mock.calls.length).toBeLessThan(4 * crowd.length);
  });

  test("traced API calls do not keep the flows of senders whose messages have left", () => {
    const { box, call } = withSystemConnection();
    const crowd = Array.from({ length: 50 }, (_, i) => box.client(`c${i}`));
    box.client("other", ACC2).publish(1_000);
    box.server.wait(200);
    const { tables } = box.link.session.egress.queue!.lastFlow!.backlog;
    const sizes = range(20).map((round) => {
      for (const { peer } of crowd) peer.send("PUB to.all 0", "");
      call("", "\r\nNats-Trace-Hop: 1");
      crowd[round]!.publish(10);
      box.take(round === 0 ? 100_000 : 30_000);
      return tables.bytes;
    });
    expect(sizes.at(-1)).toBeLessThan(2 * sizes[2]!);
  });

  /** An edge server in the box's JetStream domain makes ACC's API calls in the system account. */
  function withSystemConnection() {
    const names = { serverId: "NBOX", serverName: "box", version: "2.15.2", cluster: "A" };
    const box = new Box(kind, { leaf: { identity: { ...names, maxPayload: 1_048_576, domain: "shop" } } });
    box.link.send("RS+ $SYS $JS.API.>");
    const system = box.server.spoke("edge", { user: "s", pass: "s", domain: "shop" });
    const call = (body: string, more = ""): void => {
      const headers = `\r\nNats-Request-Info: {"acc":"ACC"}${more}`;
      system.send(...withHeaders("HMSG", "$JS.API.STREAM.PURGE.ORDERS _R_.abcdef.x", headers, body));
    };
    return { box, call };
  }

  test("a service's responses stay in order if one of them names another caller", () => {
    const service = { account: "ACC2", subject: "service", to: "call", share: false };
    const services = [{ ...service, response: "stream", thresholdMillis: NEVER_MILLIS } as const];
    const box = new Box(kind, { traffic: [{ account: "ACC", streams: [], services, mappings: [] }] });
    const [caller, exporter] = [box.client("caller"), box.client("exporter", ACC2)];
    exporter.peer.send("SUB service 1");
    caller.peer.send("PUB call to.inbox 0", "");
    const reply = exporter.peer.received()[0]!.split(" ")[3]!;
    exporter.publish(500);
    box.server.wait(200);
    exporter.peer.send(...withHeaders("HPUB", reply, '\r\nNats-Request-Info: {"acc":"$G"}', "#response 0#"));
    exporter.peer.send(`PUB ${reply} 12`, "#response 1#");
    expect(numbersOf("response", box.drain())).toEqual([0, 1]);
  });

  test.each([
    ["another account", ACC2],
    ["the system account", { user: "s", pass: "s" }],
  ])("%s overtakes a burst, even from a new connection", (_, login) => {
    const box = new Box(kind);
    box.edge("noisy").publish(2_000);
    box.server.wait(200);
    box.client("other", login).publish(3);
    expect(box.drainInOrder().lastIndexOf("other")).toBeLessThan(BEGUN_MAX);
  });

  test("an account's share does not grow with its number of connections", () => {
    const box = new Box(kind);
    const crowd = Array.from({ length: 50 }, (_, i) => box.edge(`crowd-${i}`));
    const single = box.client("single", ACC2);
    for (let round = 0; round < 10; round++) for (const each of crowd) each.publish(4);
    single.publish(500);
    box.server.wait(200);
    expect(box.drainInOrder().lastIndexOf("single")).toBeWithin(1_000 - BEGUN_MAX, 1_000 + BEGUN_MAX);
  });

  test.each(["", " _INBOX.1"])("imported calls with the reply %p stay in their caller's order", (reply) => {
    const service = { account: "ACC2", subject: "to.service", to: "call", share: false };
    const services = [{ ...service, response: "single", thresholdMillis: NEVER_MILLIS } as const];
    const box = new Box(kind, { traffic: [{ account: "ACC", streams: [], services, mappings: [] }] });
    const [caller, exporter] = [box.client("caller"), box.client("exporter", ACC2)];
    for (let round = 0; round < 5; round++) {
      exporter.publish(400);
      caller.publish(40);
      caller.publish(2, `call${reply}`);
      box.server.wait(200);
    }
    expect(box.drainInOrder().lastIndexOf("caller")).toBeLessThan(2 * 210 + BEGUN_MAX);
  });

  test.each(["before", "during"])("imported calls from %s a reload stay in their caller's order", (when) => {
    const service = { account: "ACC2", subject: "to.service", to: "call", share: false };
    const services = [{ ...service, response: "single", thresholdMillis: NEVER_MILLIS } as const];
    const box = new Box(kind, { traffic: [{ account: "ACC", streams: [], services, mappings: [] }] });
    const [caller, exporter] = [box.client("caller"), box.client("exporter", ACC2)];
    const { egress } = box.link.session;
    exporter.publish(500);
    if (when === "before") caller.publish(2, "call");
    else exporter.peer.send(...range(5 * SLICE_STEPS).flatMap(() => ["PUB to.all 0", ""]));
    box.server.wait(200);
    box.reload(2);
    expect(egress.queue!.isSorting).toBe(when === "during");
    caller.publish(2, "call");
    while (egress.queue!.isSorting) egress.queue!.sortSlice();
    caller.publish(2, "call");
    box.drainInOrder();
  });

  test("a client cannot hold up another account by naming it as the caller", () => {
    const box = new Box(kind);
    const [victim, forger] = [box.client("victim", ACC2), box.client("forger")];
    forger.publish(200);
    const header = 'NATS/1.0\r\nNats-Request-Info: {"acc":"ACC2"}\r\n\r\n';
    forger.peer.send(`HPUB to.all ${header.length} ${header.length}`, header);
    box.server.wait(200);
    victim.publish(1);
    expect(box.drainInOrder().indexOf("victim")).toBeLessThan(BEGUN_MAX);
  });
});

test("interest on a congested route is not overtaken by its account's later messages", () => {
  const box = new Box("route");
  const [quiet, noisy] = [box.client("quiet"), box.client("noisy")];
  noisy.publish(2_000);
  box.server.wait(200);
  quiet.peer.send("SUB _INBOX.quiet 1");
  quiet.publish(1, "to.all _INBOX.quiet");
  box.take(Number.POSITIVE_INFINITY);
  const lines = box.link.received().filter((line) => line.includes("_INBOX.quiet"));
  expect(lines).toEqual(["RS+ ACC _INBOX.quiet", `RMSG ACC to.all _INBOX.quiet ${BODY_BYTES}`]);
});

test("senders that find the table full share a flow, and nothing is reordered or dropped", () => {
  const box = new Box("gateway");
  const all = Array.from({ length: SENDERS_MAX + 50 }, (_, i) => box.client(`c${i}`)).reverse();
  for (let round = 0; round < 3; round++) {
    for (const each of all) each.publish(1);
    box.server.wait(200);
    if (round === 0) expect(box.link.session.egress.queue!.lastFlow!.sender).toBeNull();
    box.take(1_000_000);
  }
  box.drainInOrder();
});

test("senders that take turns in the shared flow search for their earlier connections only once", () => {
  const box = new Box("gateway", { backlogBytesMax: 8_000_000 });
  const crowd = Array.from({ length: 200 }, (_, i) => box.client(`c${i}`));
  for (const each of crowd) each.publish(1);
  box.server.wait(200);
  for (const each of crowd) each.publish(1);
  const late = [box.client("late-1"), box.client("late-2")];
  using follow = spyOn(Flow.prototype, "follow");
  for (let round = 0; round < 50; round++) for (const each of late) each.publish(1);
  expect(box.link.session.egress.queue!.lastFlow!.sender).toBeNull();
  expect(follow.mock.calls.length).toBeLessThan(4 * crowd.length);
  box.drainInOrder();
});

test("after the table was briefly full, only senders that may have used the shared flow wait for it", () => {
  const box = new Box("gateway", { backlogBytesMax: 8_000_000 });
  const [quiet, noisy] = [box.edge("quiet"), box.edge("noisy")];
  const { queue } = box.link.session.egress;
  noisy.publish(2_000);
  box.server.wait(200);
  const crowd = range(170).map((at) => box.client(`c${at}`));
  for (const each of crowd) each.publish(1);
  expect(queue!.lastFlow!.sender).toBeNull();
  noisy.publish(1);
  box.take(600_000);
  for (const each of [quiet, crowd[168]!, box.client("c169")]) {
    noisy.publish(1);
    each.publish(1);
    expect(queue!.lastFlow!.sender).not.toBeNull();
  }
  noisy.publish(1);
  expect(box.drainInOrder().indexOf("quiet")).toBeLessThan(600 + 2 * BEGUN_MAX);
});

describe("at max_backlog", () => {
  const dropped = ({ link }: Box): number => link.session.counters[Count.Dropped]!;

  test("a smaller sender does not cut the middle out of an upload that can be paused", () => {
    const box = new Box("gateway", { backlogBytesMax: 8_000_000 });
    const [feed, upload] = [box.client("feed"), box.client("upload")];
    [feed.peer.link.canPause, upload.peer.link.canPause] = [false, true];
    upload.publish(5_800);
    box.server.wait(100);
    feed.publish(1_000);
    box.take(3_000_000);
    upload.publish(100);
    expect([dropped(box) > 0, numbersOf("upload", box.drain())]).toEqual([true, range(5_900)]);
  });

  test("a new connection does not overtake a backlog because a paused socket had a message left", () => {
    const box = new Box("gateway", { backlogBytesMax: 8_000_000 });
    const old = box.client("old");
    publishUntilPaused(old);
    box.client("new").publish(1);
    box.take(100_000);
    old.publish(1);
    expect(box.drainInOrder().slice(-2)).toContain("new");
  });

  test("a new connection stops waiting for a paused one that has sent more than its sockets hold", () => {
    const box = new Box("gateway", { backlogBytesMax: 8_000_000 });
    box.link.answersPings = false;
    const noisy = box.client("noisy");
    const fill = (): void => {
      while (!noisy.peer.session.awaitsRoom) noisy.peer.send("PUB to.all 50000", ".".repeat(50_000));
    };
    publishUntilPaused(noisy);
    const late = box.client("late");
    late.publish(1);
    for (let megabytes = 0; megabytes < 22; megabytes++, fill()) box.take(1_000_000);
    late.publish(1);
    box.take(200_000);
    expect(box.link.receivedRaw().includes("#late 1#")).toBe(true);
  });

  test("the end of a refused upload does not slip through while the link is over its limit", () => {
    const box = new Box("gateway", { backlogBytesMax: 8_000_000 });
    const [upload, large] = [box.client("upload"), box.client("large")];
    [upload.peer.link.canPause, large.peer.link.canPause] = [false, true];
    while (!large.peer.session.awaitsRoom) large.publish(10);
    large.publish(100);
    box.server.wait(100);
    upload.peer.send("PUB to.all 500000", "#upload 0#".padEnd(500_000, "."));
    box.take(30_000);
    upload.peer.send("PUB to.all 10", "#upload 1#");
    expect([dropped(box), numbersOf("upload", box.drain())]).toEqual([2, []]);
  });

  test.each(["paused", "idle"])("a shrinking share spares small senders while the largest is %s", (state) => {
    const box = new Box("gateway", { backlogBytesMax: 8_000_000 });
    box.link.answersPings = false;
    const [quiet, pausable, other] = [box.edge("quiet"), box.edge("pausable"), box.client("other", ACC2)];
    pausable.peer.link.canPause = true;
    if (state === "paused") publishUntilPaused(box.edge("noisy"));
    else box.edge("noisy").publish(5_900);
    const slow = box.server.spoke("slow", ACC);
    slow.send("LS+ feed");
    slow.readableBytes = 0;
    box.client("feed").publish(1_000, "feed");
    box.server.wait(100);
    quiet.publish(10);
    pausable.publish(10);
    other.publish(200);
    expect([pausable.peer.session.awaitsRoom, dropped(box)]).toEqual([false, 0]);
  });

  test("a dedicated route has a share of its own beside its account's slow edge servers", () => {
    const box = new Box("dedicated route", { backlogBytesMax: 8_000_000 });
    for (let i = 0; i < 25; i++) {
      const leaf = box.server.spoke(`slow-${i}`, ACC);
      leaf.send("LS+ feed");
      leaf.readableBytes = 0;
    }
    const [feed, other] = [box.client("feed"), box.client("other")];
    feed.peer.link.canPause = other.peer.link.canPause = false;
    for (let i = 0; i < 30; i++, box.server.wait(50)) feed.publish(10, "feed");
    for (let i = 0; i < 30; i++, box.server.wait(50)) other.publish(50);
    expect(numbersOf("other", box.drain())).toEqual(range(1_500));
  });

  test("the flows of one tenant's many connections cost another tenant no messages", () => {
    const box = new Box("gateway", { backlogBytesMax: 8_000_000 });
    for (const name of ["slow-1", "slow-2", "slow-3"]) {
      const leaf = box.server.spoke(name, ACC);
      leaf.send("LS+ feed");
      leaf.readableBytes = 0;
    }
    const crowd = Array.from({ length: 2_000 }, (_, i) => box.client(`c${i}`));
    crowd[0]!.publish(100, "feed");
    box.server.wait(200);
    for (const { peer } of crowd) peer.send("PUB feed 0", "");
    const other = box.client("other", ACC2);
    other.peer.link.canPause = false;
    other.publish(2_000);
    expect(numbersOf("other", box.drain())).toEqual(range(2_000));
  });

  /** The noisy edge sends 12 MB, and the quiet one a message for each 100 kB of that. */
  function flood(kind: (typeof LINKS)[number], canPause: boolean) {
    const box = new Box(kind, { backlogBytesMax: 8_000_000 });
    const [noisy, quiet] = [box.edge("noisy"), box.edge("quiet")];
    noisy.peer.link.canPause = quiet.peer.link.canPause = canPause;
    const paused = new Set<string>();
    for (let round = 0; round < 120; round++, box.server.wait(100)) {
      if (noisy.peer.session.awaitsRoom) paused.add("noisy");
      else noisy.publish(100);
      quiet.publish(1);
      if (quiet.peer.session.awaitsRoom) paused.add("quiet");
      box.take(10_000);
    }
    return { box, paused: [...paused] };
  }

  test.each(LINKS)("only the largest sender on a %s is paused, and the status names it", (link) => {
    const { box, paused } = flood(link, true);
    expect([paused, dropped(box)]).toEqual([["noisy"], 0]);
    const { reason } = problemsOf(box.server.core).find(({ kind }) => kind === "backlog high")!;
    expect(reason).toContain('mostly the messages of the edge server "noisy" at 10.0.0.1:');
    box.drainInOrder();
  });

  test.each(LINKS)("only the largest sender on a %s loses messages, and each is counted", (link) => {
    const { box } = flood(link, false);
    const { quiet = [], noisy = [] } = Object.groupBy(box.drain(), ([name]) => name);
    expect(quiet.map(([, number]) => number)).toEqual(range(120));
    expect([dropped(box) > 0, noisy.length + dropped(box)]).toEqual([true, 12_000]);
  });
});

test("any sequence of bursts, reconnects, reloads and partial writes keeps each publisher's order", async () => {
  const step = fc.oneof(
    { weight: 6, arbitrary: fc.record({ publisher: fc.nat(3), count: fc.constantFrom(1, 2, 30, 300) }) },
    { weight: 2, arbitrary: fc.record({ reconnect: fc.nat(3), isCloseSeen: fc.boolean() }) },
    { weight: 3, arbitrary: fc.record({ take: fc.constantFrom(1, 1_500, 20_000, 400_000) }) },
    { weight: 2, arbitrary: fc.record({ wait: fc.constantFrom(1, 30, 200) }) },
    { weight: 1, arbitrary: fc.record({ weight: fc.integer({ min: 1, max: 3 }) }) },
  );
  const steps = fc.array(step, { minLength: 20, maxLength: 50 });
  const property = fc.property(fc.constantFrom(...LINKS), fc.boolean(), steps, (kind, fastPath, all) => {
    const box = new Box(kind, { fastPath });
    const connect = (at: number) => (at < 2 ? box.client(`p${at}`) : box.edge(`p${at}`));
    const publishers = [0, 1, 2, 3].map(connect);
    const { egress } = box.link.session;
    for (const each of all) {
      if ("publisher" in each) publishers[each.publisher]!.publish(each.count);
      else if ("take" in each) box.take(each.take);
      else if ("wait" in each) box.server.wait(each.wait);
      else if ("weight" in each)
        egress.queue!.configure({ ...ONE_TRAFFIC_CLASS, weights: new Map([["ACC", each.weight]]) });
      else {
        if (each.isCloseSeen) publishers[each.reconnect]!.peer.disconnect();
        publishers[each.reconnect] = connect(each.reconnect);
      }
      egress.age(box.server.now, 0);
    }
    box.drainInOrder();
  });
  await fc.assert(property, { numRuns: 60 });
});
