// A congested link queues messages up to its share of `max_backlog`. Beyond that, it pauses a source if the
// pause delays no other receiver or is short, and otherwise drops the newest messages.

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

/** The links' `max_pending`. `max_backlog` is four times as much, and a single link's share is 80% of
 *  that. */
const LIMIT = 2 * 1024 * 1024;
const SHARE = 3.2 * LIMIT;
const BODY_BYTES = 10_000;
const LOGINS = { ACC: { user: "a", pass: "a" }, ACC2: { user: "b", pass: "b" } };

const bodyOf = (id: number): string => `#${id}#`.padEnd(BODY_BYTES, ".");
const idsOf = (text: string): number[] => [...text.matchAll(/#(\d+)#/g)].map(([, id]) => Number(id));
const range = (count: number): number[] => [...Array(count).keys()];
const dropped = ({ session }: Peer<Session>): number => session.counters[Count.Dropped]!;

/** As the driver does for a TCP connection. */
function pausable<P extends Peer<Session>>(peer: P): P {
  peer.link.canPause = true;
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
      for (let sent = 0; sent < 800; server.wait(1_000)) {
        sent += sendUntilPaused(sender, line, 800 - sent, sent);
        most = Math.max(most, us.session.egress.pendingBytes);
        us.resumeReading(100_000);
      }
      expect(most).toBeWithin(SHARE * 0.98, SHARE * 1.02);
      expect(drain(1_000_000)).toEqual(range(800));
    },
  );

  /** Sends 1 MB in each of 20 seconds, of which the congested link takes a tenth. Returns the number of
   *  messages that could be sent without a pause. */
  function flood(
    { server, us }: ReturnType<typeof congestedLink>,
    sender: Peer<Session>,
    also = (): void => {},
  ) {
    let sent = 0;
    for (let seconds = 0; seconds < 20; seconds++, server.wait(1_000)) {
      sent += sendUntilPaused(sender, "PUB feed", 100, sent);
      also();
      us.resumeReading(100_000);
    }
    return sent;
  }

  test.each(["client", "leaf node"])("a %s gets all of a feed that a slow region cannot take", (kind) => {
    const link = congestedLink([], { fastPath, leaf: {} });
    const { server, us, client, drain } = link;
    const healthy = kind === "client" ? client() : server.spoke("edge", LOGINS.ACC);
    // Searching megabytes of input for PINGs after each message would take minutes.
    healthy.answersPings = false;
    healthy.send(kind === "client" ? "SUB feed 1" : "LS+ feed");
    expect(flood(link, client())).toBe(2_000);
    expect(idsOf(healthy.receivedRaw())).toEqual(range(2_000));
    expect(server.core.backlogBound.usedBytes).toBeWithin(SHARE * 0.95, 4 * LIMIT);
    const ids = drain(LIMIT);
    expect(ids).toEqual(ids.toSorted((a, b) => a - b));
    expect([ids.length + dropped(us), dropped(us) > 1_000]).toEqual([2_000, true]);
  });

  test("a sender that floods a slow region is not paused if it has a few messages for others", () => {
    const link = congestedLink([], { fastPath });
    const [sender, service] = [link.client(), link.client()];
    link.us.send("RS+ ACC feed", "RS- ACC >");
    service.send("SUB service 1");
    expect(flood(link, sender, () => sender.send("PUB service 3", "#1#"))).toBe(2_000);
    expect(idsOf(service.receivedRaw()).length).toBe(20);
  });

  test("an upload loses nothing if its sender had messages for other receivers only before the backlog began", () => {
    const link = congestedLink([], { fastPath });
    const [sender, service] = [link.client(), link.client()];
    link.us.send("RS+ ACC feed", "RS- ACC >");
    service.send("SUB service 1");
    sender.send("PUB service 3", "#1#");
    link.server.wait(1_000);
    const sent = flood(link, sender);
    expect([sent < 1_000, link.drain(LIMIT)]).toEqual([true, range(sent)]);
  });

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

describe("a sender that also has messages for others", () => {
  /** The sender sends as fast as it is read, for 3 s in steps of 100 ms. In each step, the link takes as many
   *  bytes as `bytesAt` returns. Returns the longest time for which the sender could send nothing. */
  function longestPause(bytesAt: (step: number) => number) {
    const link = congestedLink([], { backlogBytesMax: LIMIT });
    const [sender, other] = [link.client(), link.client()];
    other.answersPings = link.us.answersPings = false;
    other.send("SUB feed 1");
    let [sent, pausedMillis, longest] = [0, 0, 0];
    for (let step = 0; step < 30; step++, link.server.wait(100)) {
      const count = sendUntilPaused(sender, "PUB feed", step === 0 ? 300 : 100, sent);
      sent += count;
      pausedMillis = count === 0 ? pausedMillis + 100 : 0;
      longest = Math.max(longest, pausedMillis);
      link.us.resumeReading(bytesAt(step));
    }
    return { ...link, sender, sent, longest };
  }

  test("is paused for a link of 8 MB per second, which loses nothing", () => {
    const { drain, sent, longest } = longestPause(() => 800_000);
    expect([longest, sent < 3_000]).toEqual([0, true]);
    expect(drain(4 * LIMIT)).toEqual(range(sent));
  });

  test("is not paused repeatedly by a link that empties its small share once a second", () => {
    const { sent } = longestPause((step) => (step % 10 === 9 ? 4 * LIMIT : 0));
    expect(sent).toBeGreaterThan(2_000);
  });

  test("is paused again once a link that has lost messages becomes fast", () => {
    const { server, us, client } = congestedLink();
    const [sender, other] = [client(), client()];
    other.answersPings = us.answersPings = false;
    other.send("SUB feed 1");
    const run = (steps: number, bytes: number): number => {
      for (let step = 0; step < steps; step++, server.wait(100)) {
        sendUntilPaused(sender, "PUB feed", 200);
        us.resumeReading(bytes);
        for (const peer of [us, other]) peer.receivedRaw();
      }
      return dropped(us);
    };
    expect(run(20, 500_000)).toBeGreaterThan(0);
    const lost = run(20, 1_000_000);
    expect(run(20, 1_000_000)).toBe(lost);
  });

  test.each<[string, (step: number) => number]>([
    ["takes nothing", () => 0],
    ["takes 4 MB per second", () => 400_000],
    ["takes 1 MB at once, and then nothing for a second", (step) => (step % 10 === 0 ? 1_000_000 : 0)],
  ])("is held up for at most a second by a link that %s", (_, bytesAt) => {
    const { us, sender, longest } = longestPause(bytesAt);
    expect(longest).toBeLessThanOrEqual(1_000);
    expect([sender.session.awaitsRoom, dropped(us) > 500]).toEqual([false, true]);
  });
});

test("a receiver that reads very slowly cannot keep a sender's later messages from other receivers", () => {
  const { server, us, client } = congestedLink();
  const [sender, service] = [client(), client()];
  us.send("RS+ ACC feed", "RS- ACC >");
  service.send("SUB service 1");
  // The sender's socket holds 20 MB for the slow link, and then one message for the service.
  let [sent, seconds] = [0, 0];
  for (; sent < 2_000 && seconds < 60; seconds++, server.wait(1_000)) {
    sent += sendUntilPaused(sender, "PUB feed", 2_000 - sent, sent);
    us.resumeReading(1_000);
  }
  sendUntilPaused(sender, "PUB service", 1);
  expect(idsOf(service.receivedRaw())).toEqual([0]);
  expect(seconds).toBeLessThanOrEqual(10);
});

test("an upload on a compressed link loses nothing if its backlog leaves within six minutes", () => {
  const { server, us, client } = congestedLink();
  us.answersPings = false;
  const maxBytes = (length: number): number => Math.ceil(length / 10);
  us.session.egress.encodeWith({
    chunkBytes: 65_536,
    maxBytes,
    encode: (_buf, from, to, _target, at) => at + maxBytes(to - from),
  });
  const sender = client();
  for (let seconds = 0; seconds < 30; seconds++, server.wait(1_000)) {
    sendUntilPaused(sender, "PUB upload", 1_000);
    expect(dropped(us)).toBe(0);
    us.resumeReading(5_000);
  }
});

test("an upload on a slow link loses nothing in a stall of five seconds", () => {
  const { server, us, client } = congestedLink();
  us.answersPings = false;
  const sender = client();
  for (let seconds = 0; seconds < 20; seconds++, server.wait(1_000)) {
    sendUntilPaused(sender, "PUB upload", 1_000);
    expect(dropped(us)).toBe(0);
    // At this rate, the backlog takes less than four minutes.
    if (seconds < 9 || seconds >= 13) us.resumeReading(30_000);
  }
});

test("a sender's first message does not pause it for a slow link if a healthy one gets that message too", () => {
  const server = new TestServer({ backlogBytesMax: LIMIT, leaf: {} });
  const [slow, healthy] = [server.spoke("slow", LOGINS.ACC), server.spoke("healthy", LOGINS.ACC)];
  slow.send("LS+ feed", "LS+ upload");
  healthy.send("LS+ feed");
  slow.readableBytes = 0;
  sendUntilPaused(pausable(server.client(LOGINS.ACC)), "PUB upload", 1_000);
  server.wait(2_000);
  expect(sendUntilPaused(pausable(server.client(LOGINS.ACC)), "PUB feed", 5)).toBe(5);
  expect(idsOf(healthy.receivedRaw())).toEqual(range(5));
});

test("a thousand slow leaf nodes do not hold up a healthy one, and exceed max_backlog by at most a message each", () => {
  const backlogBytesMax = 64 * 1024 * 1024;
  const server = new TestServer({ backlogBytesMax, leaf: {} });
  const [healthy, ...slow] = range(1_001).map((at) => server.spoke(`edge${at}`, LOGINS.ACC));
  healthy!.send("LS+ feed");
  for (const leaf of slow) {
    leaf.send("LS+ feed");
    leaf.readableBytes = 0;
  }
  const sender = pausable(server.client(LOGINS.ACC));
  let [sent, mostBytes] = [0, 0];
  for (let step = 0; step < 10; step++, server.wait(400)) {
    sent += sendUntilPaused(sender, "PUB feed", 2, sent);
    mostBytes = Math.max(mostBytes, server.core.backlogBound.usedBytes);
  }
  expect(idsOf(healthy!.receivedRaw())).toEqual(range(20));
  expect(mostBytes).toBeWithin(0.9 * backlogBytesMax, backlogBytesMax + slow.length * (BODY_BYTES + 100));
  expect(slow.every((leaf) => dropped(leaf) > 0)).toBe(true);
});

test("a trusted region's backlog is limited by max_backlog, and not by the region's budget", () => {
  const budgets = { others: { ...DEFAULT_BUDGET, memoryBytes: 4 * LIMIT }, remotes: new Map() };
  const { server, us, client, drain } = congestedLink([], { gateway: { budgets } });
  const sent = sendUntilPaused(client(), "PUB upload", 1_000);
  server.wait(1_000);
  expect([us.session.closing, sent * BODY_BYTES > 3 * LIMIT]).toEqual([null, true]);
  expect(drain(LIMIT)).toEqual(range(sent));
});

test("events and requests of one sender arrive in their order", () => {
  const { client, drain } = congestedLink();
  const sender = client();
  for (const id of range(100)) sendUntilPaused(sender, id % 3 === 0 ? "PUB a _INBOX.1" : "PUB a", 1, id);
  expect(drain(500_000)).toEqual(range(100));
});

test("max_backlog bounds all links together, and a congested link leaves room to the others", () => {
  const limits = { pendingMax: LIMIT };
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

test("a route keeps all messages in order, whatever their subjects", () => {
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

test("a paused upload loses nothing to make room for another account's flood", () => {
  const { server, us, client, drain } = congestedLink([], { leaf: {} });
  us.send("RS- ACC2 >");
  const [uploader, flooder, healthy] = [client(), client("ACC2"), client("ACC2")];
  const slow = server.spoke("edge", LOGINS.ACC2);
  slow.send("LS+ feed");
  slow.readableBytes = 0;
  healthy.answersPings = false;
  healthy.send("SUB feed 1");
  const sent = sendUntilPaused(uploader, "PUB upload", 1_000);
  for (let seconds = 0; seconds < 5; seconds++, server.wait(1_000)) {
    expect(uploader.session.awaitsRoom).toBe(true);
    sendUntilPaused(flooder, "PUB feed", 100);
    us.resumeReading(10_000);
  }
  expect([dropped(slow) > 0, server.core.backlogBound.usedBytes < 4 * LIMIT]).toEqual([true, true]);
  expect(drain(LIMIT)).toEqual(range(sent));
});

// The other account needs an eighth of max_backlog, which it would also find beside a single upload.
test("paused uploads to several slow leaf nodes cannot take all room from another account's link", () => {
  const { server, us, client, drain } = congestedLink([], { leaf: {} });
  const uploaders = range(3).map((at) => {
    const leaf = server.spoke(`edge${at}`, LOGINS.ACC2);
    leaf.send(`LS+ upload${at}`);
    leaf.readableBytes = 0;
    return client("ACC2");
  });
  us.send("RS- ACC2 >");
  for (const [at, uploader] of uploaders.entries()) sendUntilPaused(uploader, `PUB upload${at}`, 1_000);
  const [sender, local] = [client(), client()];
  local.send("SUB feed 1");
  for (let seconds = 0; seconds < 4; seconds++, server.wait(1_000)) {
    expect(uploaders[0]!.session.awaitsRoom).toBe(true);
    sendUntilPaused(sender, "PUB feed", 25, 25 * seconds);
  }
  expect(drain(LIMIT)).toEqual(range(100));
});

describe("beside a paused upload, room is made", () => {
  function withSlowLeafs() {
    const link = congestedLink([], { leaf: {} });
    link.us.send("RS- ACC >", "RS- ACC2 >", "RS+ ACC us", "RS+ ACC2 us");
    const slowLeaf = (name: string, account: keyof typeof LOGINS = "ACC") => {
      const leaf = link.server.spoke(name, LOGINS[account]);
      leaf.send(`LS+ ${name}`);
      leaf.readableBytes = 0;
      leaf.answersPings = false;
      return leaf;
    };
    /** A gateway is never paused for a leaf node or another region. */
    const flood = (account: keyof typeof LOGINS, subject: string, count: number): void => {
      sendUntilPaused(link.inbound, `RMSG ${account} ${subject}`, count);
      link.server.wait(100);
    };
    return { ...link, slowLeaf, flood };
  }

  test.each([
    [1, 18],
    [4, 84],
  ])("at the expense of its account's %d other leaf nodes with %d messages each", (count, messages) => {
    const { client, slowLeaf, flood } = withSlowLeafs();
    const [edge, other] = [slowLeaf("edge"), slowLeaf("other", "ACC2")];
    for (const at of range(count)) {
      slowLeaf(`slow${at}`);
      flood("ACC", `slow${at}`, messages);
    }
    sendUntilPaused(client(), "PUB edge", 1_000);
    flood("ACC2", "other", 300);
    expect([dropped(edge), dropped(other) > 0]).toEqual([0, true]);
  });

  test.each(["ACC", "ACC2"] as const)("for a link of %s at the expense of a smaller flood", (account) => {
    const { client, slowLeaf, flood } = withSlowLeafs();
    const [edge, hog, victim] = [slowLeaf("edge"), slowLeaf("hog"), slowLeaf("victim", account)];
    flood("ACC", "hog", 330);
    sendUntilPaused(client(), account === "ACC" ? "PUB edge" : "PUB us", 1_000);
    flood(account, "victim", 110);
    expect([dropped(edge), dropped(hog) > 0, dropped(victim)]).toEqual([0, true, 0]);
  });
});

test("the account with the flood loses messages to make room for another account's burst", () => {
  const { server, us, client, drain } = congestedLink();
  const [flooder, other] = [client(), client("ACC2")];
  for (const local of [client(), client("ACC2")]) {
    local.answersPings = false;
    local.send("SUB feed 1");
  }
  sendUntilPaused(flooder, "PUB feed", 100);
  server.wait(2_000);
  expect(sendUntilPaused(flooder, "PUB feed", 900, 100)).toBe(900);
  expect(sendUntilPaused(other, "PUB feed", 150, 5_000)).toBe(150);
  expect(server.core.backlogBound.usedBytes).toBeLessThan(SHARE * 1.05);
  const ids = drain(LIMIT);
  expect(ids.filter((id) => id >= 5_000)).toEqual(range(150).map((id) => id + 5_000));
  expect(ids.filter((id) => id < 5_000)).toEqual(range(1_000 - dropped(us)));
});

test("a sender's pause ends when the link closes", () => {
  const { us, client } = congestedLink();
  const sender = client();
  sendUntilPaused(sender, "PUB upload _INBOX.1", 1_000);
  us.disconnect();
  expect(sender.session.awaitsRoom).toBe(false);
});

test("a reload keeps a sender paused and its messages in order", () => {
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

test("an upload is paused again when a stalled link recovers", () => {
  const { server, us, client } = congestedLink();
  const sender = client();
  sendUntilPaused(sender, "PUB upload", 1_000);
  server.wait(INPUT_PAUSE_MILLIS);
  expect(sendUntilPaused(sender, "PUB upload", 100)).toBe(100);
  const lost = dropped(us);
  us.resumeReading(LIMIT / 2);
  expect([sendUntilPaused(sender, "PUB upload", 500) < 500, dropped(us)]).toEqual([true, lost]);
});

test("an upload is paused again after an earlier flood has ended, although its backlog is not gone", () => {
  const { server, us, client } = congestedLink();
  const [flooder, other] = [client(), client()];
  other.answersPings = us.answersPings = false;
  other.send("SUB feed 1");
  for (let seconds = 0; seconds < 8; seconds++, server.wait(1_000)) {
    sendUntilPaused(flooder, "PUB feed", 100);
    us.resumeReading(10_000);
  }
  us.resumeReading(LIMIT);
  const lost = dropped(us);
  expect([lost > 0, us.session.egress.pendingBytes > LIMIT]).toEqual([true, true]);
  expect([sendUntilPaused(client(), "PUB upload", 500) < 500, dropped(us)]).toEqual([true, lost]);
});

test.each([
  [50_000, true],
  [1, false],
])("a full socket whose peer acknowledges %d bytes per second pauses a sender: %p", (rate, isPaused) => {
  const { server, us, client } = congestedLink();
  const sender = client();
  sendUntilPaused(sender, "PUB upload _INBOX.1", 1_000);
  for (let seconds = 1; seconds <= 12; seconds++, server.wait(1_000))
    us.session.egress.age(server.now, (100 - seconds) * rate);
  expect(sender.session.awaitsRoom).toBe(isPaused);
});

test("senders that each add one request and then wait do not grow the backlog without a bound", () => {
  const { us, client } = congestedLink();
  for (let i = 0; i < 60; i++) client().send("PUB upload _INBOX.1 500000", ".".repeat(500_000));
  expect(us.session.egress.pendingBytes).toBeWithin(LIMIT * 4, LIMIT * 5.25);
  expect(dropped(us)).toBeGreaterThan(0);
});

test("a region under an allow list pauses no sender, and its excess messages are dropped and counted", () => {
  const budgets = { others: { ...DEFAULT_BUDGET, isUntrusted: true }, remotes: new Map() };
  const { us, client, drain } = congestedLink([], { gateway: { budgets } });
  expect(sendUntilPaused(client(), "PUB orders _INBOX.1", 1_000)).toBe(1_000);
  expect(us.session.egress.pendingBytes).toBeLessThan(LIMIT * 1.5);
  expect(drain(50_000).length + dropped(us)).toBe(1_000);
});

describe("a congested link to a leaf node", () => {
  function fullLeaf(isUntrusted = false) {
    const budgets = { others: { ...DEFAULT_BUDGET, isUntrusted }, remotes: new Map() };
    const limits = { pendingMax: LIMIT };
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
    "pauses no client for long, even if a region keeps it full; untrusted: %p",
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

  test("drops messages before a link with a small backlog does, when several have used up max_backlog", () => {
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

  describe.each([25, 100])("beside %d slow leaf nodes of another account", (count) => {
    const backlogBytesMax = 8 * LIMIT;

    function crowded() {
      const { server, inbound } = congestedLink([], { backlogBytesMax, leaf: {} });
      const slowLeaf = (name: string, account: keyof typeof LOGINS, subject: string) => {
        const leaf = server.spoke(name, LOGINS[account]);
        leaf.send(`LS+ ${subject}`);
        leaf.readableBytes = 0;
        leaf.answersPings = false;
        return leaf;
      };
      const slow = range(count).map((at) => slowLeaf(`edge${at}`, "ACC", "feed"));
      const send = (line: string, messages: number, first = 0): void => {
        sendUntilPaused(inbound, line, messages, first);
        server.wait(100);
      };
      const sent = 2_500 / count;
      for (let i = 0; i < sent; i++) send("RMSG ACC feed", 1);
      return { server, slow, sent, send, other: slowLeaf("other", "ACC2", "other") };
    }

    test("finds room that they have left free", () => {
      const { server, send, other } = crowded();
      const lost = server.dropped;
      send("RMSG ACC2 other", 80);
      expect([lost > 0, server.dropped, other.session.egress.full]).toEqual([true, lost, false]);
    });

    test("gets a quarter of max_backlog at their expense, and their losses are counted", () => {
      const { server, slow, sent, send, other } = crowded();
      for (let id = 0; id < 400; id += 40, send("RMSG ACC feed", 1)) send("RMSG ACC2 other", 40, id);
      expect(server.core.backlogBound.usedBytes).toBeLessThan(backlogBytesMax);
      for (const leaf of [other, ...slow]) leaf.resumeReading();
      expect(idsOf(other.receivedRaw())).toEqual(range(400));
      for (const leaf of slow) expect(idsOf(leaf.receivedRaw()).length + dropped(leaf)).toBe(sent + 10);
      expect(server.core.backlogBound.usedBytes).toBe(0);
    });
  });

  test("still gets the requests for a queue group that has no other member", () => {
    const { inbound, leaf } = fullLeaf();
    sendUntilPaused(inbound, "RMSG ACC jobs + _INBOX.1 workers", 500);
    leaf.resumeReading();
    expect(idsOf(leaf.receivedRaw())).toEqual(range(500));
  });
});

describe("the settings of a traffic class apply to requests too", () => {
  const trafficClass = (keys: Partial<TrafficClassOptions>) => [
    { ...DEFAULT_TRAFFIC_CLASS, name: "calls", subjects: ["call"], ...keys },
  ];

  test("max_age drops requests, even while the link is stalled", () => {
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

  test("max_pending drops requests, so that the sender is never paused", () => {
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
          "the link to us is too slow for its traffic: messages wait for 11 s; account ACC has 100 % of the 6.6 MB queued, mostly the messages of the client at 10.0.0.1:40003",
      },
    ]);
  });

  test("names the leaf nodes that have lost messages, even after they have disconnected", () => {
    const server = new TestServer({ backlogBytesMax: LIMIT, leaf: {} });
    const incidents = new Incidents(server.core);
    const [healthy, ...slow] = ["healthy", "shop-1", "shop-7"].map((name) => server.spoke(name, LOGINS.ACC));
    healthy!.answersPings = false;
    for (const leaf of [healthy!, ...slow]) leaf.send("LS+ feed");
    for (const leaf of slow) leaf.readableBytes = 0;
    sendUntilPaused(server.client(LOGINS.ACC), "PUB feed", 200);
    for (const leaf of slow) leaf.resumeReading();
    const missing = 400 - slow.flatMap((leaf) => idsOf(leaf.receivedRaw())).length;
    for (const leaf of slow) leaf.disconnect();
    const found = statusz({ core: server.core, incidents: incidents.log, running: () => RUNNING });
    expect(statusLines(found, { columns: 160, rows: 40 }).join("\n")).toContain(
      `between A and leaf nodes (shop-1, shop-7): ${missing} messages of ACC lost`,
    );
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
    expect(lines[0]).toStartWith("no problems, as seen by");
    expect(lines[1]).toStartWith(`${count} messages lost in the last hour`);
    const cause = "(the queue for the link was full)";
    expect(lines).toContain(`10 min ago between A and us: ${count} messages of ACC lost ${cause}`);
  });
});

test("quiet edge servers do not pay for their account's paused uploads", () => {
  const link = congestedLink([], { leaf: {} });
  link.us.send("RS- ACC >", "RS- ACC2 >");
  const [quiet] = (["ACC", "ACC", "ACC", "ACC2"] as const).map((account, at) => {
    const leaf = link.server.spoke(`edge${at}`, LOGINS[account]);
    leaf.send(`LS+ edge${at}`);
    leaf.readableBytes = 0;
    leaf.answersPings = false;
    return leaf;
  });
  const client = link.client();
  for (const id of range(3)) {
    sendUntilPaused(client, "PUB edge0", 1, id);
    link.server.wait(100);
  }
  for (const subject of ["edge1", "edge2"]) sendUntilPaused(link.client(), `PUB ${subject}`, 1_000);
  link.server.wait(100);
  sendUntilPaused(link.inbound, "RMSG ACC2 edge3", 200);
  expect(quiet!.session.egress.queue!.bytes).toBeGreaterThan(0);
  expect(dropped(quiet!)).toBe(0);
});
