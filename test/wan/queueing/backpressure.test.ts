// On a congested link, messages pause their source and are not dropped.

import { describe, expect, test } from "bun:test";
import { DEFAULT_BUDGET } from "../../../src/access/budgets/region-budget.ts";
import { statusLines } from "../../../src/cli/status.ts";
import type { Session } from "../../../src/connection/session/session.ts";
import { Count } from "../../../src/lib/counters.ts";
import { INPUT_PAUSE_MILLIS } from "../../../src/lib/limits.ts";
import { statusz } from "../../../src/monitoring/endpoints/statusz.ts";
import { Incidents } from "../../../src/monitoring/status/incidents/incidents.ts";
import { problemsOf } from "../../../src/monitoring/status/problems/problems.ts";
import {
  DEFAULT_TRAFFIC_CLASS,
  ONE_TRAFFIC_CLASS,
  type TrafficClassOptions,
} from "../../../src/wan/queueing/options.ts";
import { RUNNING } from "../../monitoring/support.ts";
import type { Peer } from "../../support/peer.ts";
import { complete, start, TestServer, type TestServerOptions, url } from "../../support/test-server.ts";

const LIMIT = 2 * 1024 * 1024;
const BODY_BYTES = 10_000;
const LOGINS = { ACC: { user: "a", pass: "a" }, ACC2: { user: "b", pass: "b" } };

const bodyOf = (id: number): string => `#${id}#`.padEnd(BODY_BYTES, ".");
const idsOf = (text: string): number[] => [...text.matchAll(/#(\d+)#/g)].map(([, id]) => Number(id));
const range = (count: number): number[] => [...Array(count).keys()];
const dropped = ({ session }: Peer<Session>): number => session.counters[Count.Dropped]!;

/** As the driver does for a TCP connection. */
function pausable<P extends Peer<Session>>(peer: P): P {
  peer.session.source.canPause = () => true;
  return peer;
}

/** A server whose link to the region us takes nothing until the test lets it. */
function congestedLink(trafficClasses: readonly TrafficClassOptions[] = [], more: TestServerOptions = {}) {
  const link = { ...ONE_TRAFFIC_CLASS, trafficClasses: [...trafficClasses, DEFAULT_TRAFFIC_CLASS] };
  const links = { others: link, remotes: new Map() };
  const gateway = { remotes: [{ name: "us", urls: [url("us")] }], pendingMax: LIMIT, links, ...more.gateway };
  const server = new TestServer({
    backlogBytesMax: 4 * LIMIT,
    ...more,
    gateway,
    gatewayWriteDeadlineMillis: 600_000,
  });
  server.core.start(server.now);
  const inbound = pausable(server.inbound("us"));
  const us = server.outbound("us");
  for (const account of ["ACC", "ACC2"])
    us.send(start("us", account), `RS+ ${account} >`, complete("us", account));
  us.readableBytes = 0;
  const client = (account: keyof typeof LOGINS = "ACC") => pausable(server.client(LOGINS[account]));
  /** The link takes this many bytes each second until nothing waits. Returns the ids that arrived. */
  const drain = (bytesPerSecond: number): number[] => {
    for (; us.session.egress.pendingBytes > 0; server.wait(1_000)) us.resumeReading(bytesPerSecond);
    return idsOf(us.receivedRaw());
  };
  return { server, us, inbound, client, drain };
}

/** Sends messages with this line until the peer is paused, or `count` are sent. Returns how many it sent. */
function sendUntilPaused(peer: Peer<Session>, line: string, count: number, first = 0): number {
  let sent = 0;
  for (; sent < count && !peer.session.awaitsRoom; sent++)
    peer.send(`${line} ${BODY_BYTES}`, bodyOf(first + sent));
  return sent;
}

describe.each([false, true])("with the fast path %p", (fastPath) => {
  test.each(["PUB orders _INBOX.1", "PUB orders"])(
    "a sender of %p is read as fast as the link takes it",
    (line) => {
      const { server, us, client, drain } = congestedLink([], { fastPath });
      const sender = client();
      let most = 0;
      for (let sent = 0; sent < 1_500; server.wait(1_000)) {
        sent += sendUntilPaused(sender, line, 1_500 - sent, sent);
        most = Math.max(most, us.session.egress.pendingBytes);
        us.resumeReading(100_000);
      }
      expect(most).toBeWithin(LIMIT * 0.99, LIMIT * 1.25);
      expect(drain(100_000)).toEqual(range(1_500));
    },
  );

  test("a region is not read while its messages wait for our own cluster", () => {
    const budgets = { others: { ...DEFAULT_BUDGET, memoryBytes: 8 * LIMIT }, remotes: new Map() };
    const { server, inbound } = congestedLink([], { fastPath, gateway: { budgets }, route: {} });
    const route = server.route("other");
    route.send("RS+ ACC events");
    route.readableBytes = 0;
    const sent = sendUntilPaused(inbound, "RMSG ACC events", 1_000);
    expect(sent * BODY_BYTES).toBeWithin(LIMIT * 0.9, LIMIT * 1.1);
    route.resumeReading();
    expect([idsOf(route.receivedRaw()), inbound.session.awaitsRoom]).toEqual([range(sent), false]);
  });
});

test("events and requests of one sender arrive in their order", () => {
  const { client, drain } = congestedLink();
  const sender = client();
  for (const id of range(100)) sendUntilPaused(sender, id % 3 === 0 ? "PUB a _INBOX.1" : "PUB a", 1, id);
  expect(drain(500_000)).toEqual(range(100));
});

test("max_backlog bounds all links together, and a congested link leaves room to the others", () => {
  const limits = {
    pingMillis: 120_000,
    pingMax: 2,
    pendingMax: LIMIT,
    link: ONE_TRAFFIC_CLASS,
    maxControlLine: 65_536,
  };
  const { server, us, client, drain } = congestedLink([], { backlogBytesMax: LIMIT, leaf: { limits } });
  us.send("RS- ACC2 >");
  const leaf = server.spoke("edge", LOGINS.ACC2);
  leaf.send("LS+ edge");
  leaf.readableBytes = 0;
  const sent = sendUntilPaused(client(), "PUB upload", 1_000);
  server.wait(100);
  const toLeaf = sendUntilPaused(client("ACC2"), "PUB edge", 1_000);
  expect((sent * BODY_BYTES) / LIMIT).toBeWithin(0.75, 1);
  expect(toLeaf * BODY_BYTES).toBeWithin(LIMIT / 16, LIMIT / 2);
  expect(server.core.backlogBound.usedBytes).toBeLessThan(LIMIT * 1.1);
  expect(drain(LIMIT)).toEqual(range(sent));
  leaf.resumeReading();
  expect([idsOf(leaf.receivedRaw()), server.core.backlogBound.usedBytes]).toEqual([range(toLeaf), 0]);
});

test("another account with a small backlog is not paused, and neither is a client that stays local", () => {
  const { us, client, drain } = congestedLink();
  const [uploader, other, local] = [client(), client("ACC2"), client()];
  const sent = sendUntilPaused(uploader, "PUB upload _INBOX.1", 1_000, 1_000);
  expect(sendUntilPaused(other, "PUB pay _INBOX.1", 5)).toBe(5);
  expect(sendUntilPaused(other, "PUB paid", 5, 5)).toBe(5);
  expect([uploader, other, local].map(({ session }) => session.awaitsRoom)).toEqual([true, false, false]);
  const ids = drain(LIMIT);
  expect([ids.length, dropped(us)]).toEqual([sent + 10, 0]);
  expect(ids.indexOf(9)).toBeLessThan(30);
});

test("a route keeps one order, whatever its subjects look like", () => {
  const { server, client } = congestedLink([], { route: {} });
  const route = server.route("other");
  route.send("RS+ ACC >");
  route.readableBytes = 0;
  const sender = client();
  sendUntilPaused(sender, "PUB orders", 50);
  server.wait(100);
  sendUntilPaused(sender, "PUB $JS.ACK.ORDERS.worker.1.2.3.4.5", 1, 50);
  server.wait(100);
  route.resumeReading();
  expect(idsOf(route.receivedRaw())).toEqual(range(51));
});

test("the pause ends when the link closes", () => {
  const { us, client } = congestedLink();
  const sender = client();
  sendUntilPaused(sender, "PUB upload _INBOX.1", 1_000);
  us.disconnect();
  expect(sender.session.awaitsRoom).toBe(false);
});

test("a reload keeps the pause, and the messages in their order", () => {
  const { us, client, drain } = congestedLink();
  const sender = client();
  const sent = sendUntilPaused(sender, "PUB upload _INBOX.1", 1_000);
  us.session.egress.queue!.configure({ ...ONE_TRAFFIC_CLASS, weights: new Map([["ACC", 2]]) });
  expect(sender.session.awaitsRoom).toBe(true);
  expect(drain(LIMIT)).toEqual(range(sent));
});

test("a stalled link pauses nobody, and loses the end of an upload as a whole", () => {
  const { server, us, client, drain } = congestedLink();
  const sender = client();
  const before = sendUntilPaused(sender, "PUB upload _INBOX.1", 1_000);
  server.wait(INPUT_PAUSE_MILLIS);
  expect(sendUntilPaused(sender, "PUB upload _INBOX.1", 500, before)).toBe(500);
  us.resumeReading(100_000);
  // The metadata of an object: it would fit, and would replace the previous version.
  sender.send("PUB upload _INBOX.1 6", "#9999#");
  const ids = drain(LIMIT);
  expect(ids).toEqual(range(ids.length));
  expect([ids.length > before, ids.length + dropped(us)]).toEqual([true, before + 501]);
});

test("a link whose peer acknowledges is not stalled, although its socket takes nothing", () => {
  const { server, us, client } = congestedLink();
  const sender = client();
  sendUntilPaused(sender, "PUB upload _INBOX.1", 1_000);
  for (let seconds = 1; seconds <= 12; seconds++, server.wait(1_000))
    us.session.egress.age(server.now, 100 - seconds);
  expect(sender.session.awaitsRoom).toBe(true);
});

test("senders that each add one request and then wait do not grow the backlog without a bound", () => {
  const { us, client } = congestedLink();
  for (let i = 0; i < 60; i++) client().send("PUB upload _INBOX.1 500000", ".".repeat(500_000));
  expect(us.session.egress.pendingBytes).toBeWithin(LIMIT * 4, LIMIT * 5.25);
  expect(dropped(us)).toBeGreaterThan(0);
});

test("a region under an allow list pauses nobody, and what it does not take is dropped and counted", () => {
  const budgets = { others: { ...DEFAULT_BUDGET, isUntrusted: true }, remotes: new Map() };
  const { us, client, drain } = congestedLink([], { gateway: { budgets } });
  expect(sendUntilPaused(client(), "PUB orders _INBOX.1", 1_000)).toBe(1_000);
  expect(us.session.egress.pendingBytes).toBeLessThan(LIMIT * 1.5);
  expect(drain(50_000).length + dropped(us)).toBe(1_000);
});

describe("a congested link to a leaf node", () => {
  function fullLeaf(isUntrusted = false) {
    const budgets = { others: { ...DEFAULT_BUDGET, isUntrusted }, remotes: new Map() };
    const limits = {
      pingMillis: 120_000,
      pingMax: 2,
      pendingMax: LIMIT,
      link: ONE_TRAFFIC_CLASS,
      maxControlLine: 65_536,
    };
    const all = congestedLink([], { leaf: { limits }, gateway: { budgets } });
    const leaf = all.server.spoke("edge", LOGINS.ACC);
    leaf.send("LS+ edge", "LS+ jobs workers 1");
    leaf.readableBytes = 0;
    return { ...all, leaf };
  }

  test("does not pause a gateway, whose messages have a larger buffer instead", () => {
    const { inbound, leaf } = fullLeaf();
    expect(sendUntilPaused(inbound, "RMSG ACC edge _INBOX.1", 690)).toBe(690);
    expect(dropped(leaf)).toBe(0);
    expect(sendUntilPaused(inbound, "RMSG ACC edge _INBOX.1", 700)).toBe(700);
    expect(leaf.session.egress.pendingBytes).toBeLessThan(LIMIT * 4);
    expect(dropped(leaf)).toBeGreaterThan(500);
  });

  test.each([false, true])(
    "that a region keeps full pauses no client for long; untrusted: %p",
    (isUntrusted) => {
      const { server, inbound, leaf, client } = fullLeaf(isUntrusted);
      sendUntilPaused(inbound, "RMSG ACC edge _INBOX.1", 400);
      const local = client();
      local.send("PUB edge _INBOX.2 6", "#9999#");
      for (let seconds = 0; seconds < 2; seconds++, server.wait(1_000)) {
        leaf.resumeReading(300_000);
        sendUntilPaused(inbound, "RMSG ACC edge _INBOX.1", 40);
      }
      expect(local.session.awaitsRoom).toBe(false);
      leaf.resumeReading();
      expect(idsOf(leaf.receivedRaw())).toContain(9999);
    },
  );

  test("loses before a link with a small backlog does, when several have used up max_backlog", () => {
    const { server, inbound } = fullLeaf();
    const slowLeaf = (name: string, account: keyof typeof LOGINS) => {
      const leaf = server.spoke(name, LOGINS[account]);
      leaf.send(`LS+ ${name}`);
      leaf.readableBytes = 0;
      return leaf;
    };
    for (const name of ["a", "b", "c", "d", "e"]) {
      slowLeaf(name, "ACC");
      sendUntilPaused(inbound, `RMSG ACC ${name}`, 1_000);
    }
    const other = slowLeaf("other", "ACC2");
    sendUntilPaused(inbound, "RMSG ACC2 other", 80);
    expect(server.core.backlogBound.usedBytes).toBeLessThan(4.2 * LIMIT);
    other.resumeReading();
    expect(idsOf(other.receivedRaw())).toEqual(range(80));
  });

  test("still gets the requests for a queue group that has no other member", () => {
    const { inbound, leaf } = fullLeaf();
    sendUntilPaused(inbound, "RMSG ACC jobs + _INBOX.1 workers", 500);
    leaf.resumeReading();
    expect(idsOf(leaf.receivedRaw())).toEqual(range(500));
  });
});

describe("the keys of a traffic class apply to requests too", () => {
  const trafficClass = (keys: Partial<TrafficClassOptions>) => [
    { ...DEFAULT_TRAFFIC_CLASS, name: "calls", subjects: ["call"], ...keys },
  ];

  test("max_age, also while the link takes nothing", () => {
    const { server, us, client, drain } = congestedLink(trafficClass({ maxAgeMillis: 5_000 }));
    const sender = client();
    sender.send("PUB other 100000", ".".repeat(100_000));
    // No further message or flush follows the first one for a while.
    sender.send("PUB call _INBOX.1 3", "#0#");
    server.wait(20_000);
    expect(dropped(us)).toBe(1);
    for (let id = 1; id <= 10; id++, server.wait(1_100))
      sender.send("PUB call _INBOX.1 4", `#${id}#`.padEnd(4));
    expect(drain(LIMIT)).toEqual([7, 8, 9, 10]);
  });

  test("max_pending, so that the sender is never paused", () => {
    const { us, client } = congestedLink(trafficClass({ pendingMax: 100_000 }));
    expect(sendUntilPaused(client(), "PUB call _INBOX.1", 1_000)).toBe(1_000);
    expect(dropped(us)).toBeGreaterThan(700);
  });
});

describe("status", () => {
  test("names a link on which requests wait for long", () => {
    const { server, us, client } = congestedLink();
    sendUntilPaused(client(), "PUB upload _INBOX.1", 1_000);
    for (let seconds = 0; seconds < 12; seconds++, server.wait(1_000)) us.resumeReading(10_000);
    expect(problemsOf(server.core).filter(({ kind }) => kind === "link too slow")).toMatchObject([
      {
        reason:
          "the link to us is too slow for its traffic: messages wait for 11 s; account ACC has 100 % of the 2.0 MB queued, mostly its clients' messages",
      },
    ]);
  });

  test("still shows a loss when the link keeps up again, and after a reconnection", () => {
    const { server, us, client, drain } = congestedLink([
      { ...DEFAULT_TRAFFIC_CLASS, name: "all", pendingMax: LIMIT / 2 },
    ]);
    const incidents = new Incidents(server.core);
    sendUntilPaused(client(), "PUB events", 1_000);
    drain(LIMIT * 2);
    incidents.check();
    server.wait(600_000);
    us.disconnect();
    const found = statusz({ core: server.core, incidents: incidents.log, running: () => RUNNING });
    const lines = statusLines({ ...found, problems: [] }, { columns: 120, rows: 40 });
    const count = dropped(us).toLocaleString("en-US");
    expect(lines[0]).toStartWith(`no problems now, ${count} messages lost in the last hour`);
    const cause = "(the queue for the link was full)";
    expect(lines).toContain(`10 min ago between A and us: ${count} messages of ACC lost ${cause}`);
  });
});
