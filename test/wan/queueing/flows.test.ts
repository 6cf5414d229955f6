// On a slow link each publisher's messages stay in order, and wait behind nobody else's. The messages have
// the forms that nats-server 2.15 sends; test/interop/tunnel has the same with real servers.

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import {
  DEFAULT_TRAFFIC_CLASS,
  type LinkOptions,
  ONE_TRAFFIC_CLASS,
} from "../../../src/wan/queueing/options.ts";
import { topTalkerOf } from "../../../src/wan/queueing/top-talker.ts";
import { bytes, latin } from "../../support/bytes.ts";
import { blocked, LATE, Link, START_DATE } from "./slow-link.ts";

const KB = 1_000;
const MB = 1_000_000;
/** What the transport may take before a message that waits behind nothing. */
const SOON = 40 * KB;

const range = (count: number, first = 0): number[] => Array.from({ length: count }, (_, at) => first + at);
const caller = (account: string): string => `\r\nNats-Request-Info: {"acc":"${account}","rtt":1}`;
const ack = (consumer: string, id = 1): string => `$JS.ACK.ORDERS.${consumer}.1.${id}.${id}.17.0@orders.eu`;
/** The reply of a message that was stored at this time of the link, while more are pending. */
const ackBehind = (consumer: string, storedAt = -60_000): string =>
  `$JS.ACK.ORDERS.${consumer}.1.5.5.${START_DATE + storedAt}000000.900@orders.eu`;

/** Account, words and headers of a message. */
type Form = readonly [account: string, words: string, headers?: string];

const API_CALL: Form = ["SYS", "$JS.API.STREAM.PURGE.ORDERS _R_.abcdef.1", caller("ONE")];
const SERVICE_CALL: Form = ["TWO", "pay _GR_.abcdef.ghijkl._R_.abcdef.1", caller("ONE")];
const CALL_WITHOUT_REPLY: Form = ["TWO", "pay", caller("ONE")];
/** Message tracing adds its header after the one that names the caller. */
const traced = ([account, words, headers]: Form): Form => [
  account,
  words,
  `${headers}\r\nNats-Trace-Dest: trace disabled`,
];
const EVENT: Form = ["ONE", "orders.eu"];
const DELIVERY: Form = ["ONE", `inbox.1 ${ack("worker")}`];
const OLD_DELIVERY: Form = ["ONE", `inbox.1 ${ackBehind("worker")}`];

/** A link with a backlog, whose peer takes messages in fragments. */
function slowLink(options = ONE_TRAFFIC_CLASS): Link {
  const link = blocked(options);
  link.egress.inFlightBytesMax = 0;
  while (link.egress.sentBytes < 65_536) link.take(65_536 + 100);
  link.queue.inFlight.bytesMax = 64 * MB;
  return link;
}

/** Writes messages, and lets them wait. */
function send(link: Link, [account, words, headers]: Form, ids: readonly number[], size = KB): void {
  for (const id of ids) link.send(account, words, id, size, headers);
  link.egress.sort(link.queue);
}

describe("one publisher's messages keep their order", () => {
  test.each<[string, Form, Form]>([
    ["an event, then a call of JetStream's API", EVENT, API_CALL],
    ["a call of JetStream's API, then an event", API_CALL, EVENT],
    ["an acknowledgement, then a call of the API", ["ONE", "$JS.ACK.ORDERS.worker.1.2.3.4.5"], API_CALL],
    ["an event, then a call of an imported service", EVENT, SERVICE_CALL],
    ["a call of an imported service, then an event", SERVICE_CALL, EVENT],
    ["an event, then a call without a reply", EVENT, CALL_WITHOUT_REPLY],
    ["an event, then a traced call of JetStream's API", EVENT, traced(API_CALL)],
    ["an event, then a traced call of an imported service", EVENT, traced(SERVICE_CALL)],
    ["a traced call of an imported service, then another call", traced(SERVICE_CALL), SERVICE_CALL],
    ["a call without a reply, then one with a reply", CALL_WITHOUT_REPLY, SERVICE_CALL],
    ["an event, then one with a copied header", ["TWO", "paid"], CALL_WITHOUT_REPLY],
    ["one with a copied header, then an event", CALL_WITHOUT_REPLY, ["TWO", "paid"]],
    ["an event, then a response with a copied header", ["TWO", "paid"], ["TWO", "_R_.a.b", caller("ONE")]],
    ["deliveries to two inboxes", DELIVERY, ["ONE", `inbox.2 _GR_.abcdef.ghijkl.${ack("worker", 2)}`]],
    ["a delivery, then a heartbeat", DELIVERY, ["ONE", "_GR_.abcdef.ghijkl.inbox.1", " 100 Idle Heartbeat"]],
    ["a delivery, then flow control", DELIVERY, ["ONE", "inbox.1 $JS.FC.A.b.c", " 100 FlowControl Request"]],
    ["a delivery, then the end of its batch", DELIVERY, ["ONE", "inbox.1", " 409 Batch Completed"]],
    ["a heartbeat, then a delivery", ["ONE", "inbox.1", " 100 Idle Heartbeat"], DELIVERY],
    ["an old delivery, then a new one", OLD_DELIVERY, DELIVERY],
    ["a new delivery, then an old one", DELIVERY, OLD_DELIVERY],
    ["an old delivery, then a heartbeat", OLD_DELIVERY, ["ONE", "inbox.1", " 100 Idle Heartbeat"]],
    ["an old delivery, then the end of its batch", OLD_DELIVERY, ["ONE", "inbox.1", " 409 Batch Completed"]],
    ["an old delivery, then another consumer's to its inbox", OLD_DELIVERY, ["ONE", `inbox.1 ${ack("b")}`]],
    ["responses to a direct get, then their end", ["ONE", "inbox.1"], ["ONE", "inbox.1", " 204 EOB"]],
    [
      "an event, then one with a status and a payload",
      EVENT,
      ["ONE", "orders.eu", " 100 Idle Heartbeat\r\nA: b"],
    ],
    ["an event, then a client's status", EVENT, ["ONE", "orders.eu", " 409 Conflict"]],
    ["the end of a batch, then a delivery", ["ONE", "inbox.1", " 409 Batch Completed"], DELIVERY],
    ["a catch-up, then its end", ["SYS", "$JSC.R.a $JSC.ACK.b.1000"], ["SYS", "$JSC.R.a"]],
    ["large and small responses to one subject", ["SYS", "_R_.a.b"], ["SYS", "_R_.a.b"]],
  ])("%s", (_, first, second) => {
    const link = slowLink();
    send(link, first, range(100), 5 * KB);
    send(link, first, [100], MB);
    send(link, second, [101], 0);
    link.takeAll();
    expect(link.ids).toEqual(range(102));
  });

  test.each<[string, Form, boolean]>([
    ["CONSUMER.DELETE.ORDERS.worker", ["ONE", "$JS.ACK.ORDERS.worker.1.2.3.4.5"], true],
    ["CONSUMER.DELETE.ORDERS.worker", EVENT, false],
    ["STREAM.UPDATE.ORDERS", EVENT, true],
    ["STREAM.UPDATE.ORDERS", API_CALL, false],
    ["STREAM.INFO.ORDERS", EVENT, false],
  ])("after %s, the meta group's log waits for the caller's %j: %p", (call, earlier, waits) => {
    const link = slowLink();
    send(link, earlier, range(200));
    send(link, ["SYS", `$JS.API.${call} _R_.abcdef.1`, caller("ONE")], [200]);
    link.takeBytes(SOON);
    send(link, ["SYS", "$NRG.AE._meta_ $NRG.R.a"], [201]);
    link.takeAll();
    expect(link.ids.indexOf(201) > link.ids.indexOf(199)).toBe(waits);
  });

  // With its default pings, a gateway survives a delay of 30 s and no more.
  test.each([
    [29_000, true],
    [31_000, false],
  ])("with a backlog that is %d ms old, repeated deletions hold the meta group's log: %p", (age, waits) => {
    const link = slowLink();
    const deleteStream = (entry: number): void => {
      send(link, ["SYS", "$JS.API.STREAM.DELETE.ORDERS _R_.abcdef.1", caller("ONE")], [-1]);
      send(link, ["SYS", "$NRG.AE._meta_ $NRG.R.a"], [entry]);
      link.takeBytes(SOON);
    };
    send(link, EVENT, range(1_000, 3));
    deleteStream(1);
    link.now += age;
    deleteStream(2);
    expect(link.ids.filter((id) => id < 3)).toEqual(waits ? [] : [1, 2]);
  });

  test("calls before the name of their account is known, then an event", () => {
    const link = slowLink();
    send(link, ["SYS", API_CALL[1], caller("NEW")], range(100));
    link.names.intern("NEW");
    send(link, ["NEW", "orders.eu"], [100]);
    link.takeAll();
    expect(link.ids).toEqual(range(101));
  });

  test("calls without a reply to two accounts", () => {
    const link = slowLink();
    send(link, ["TWO", "paid"], range(100));
    send(link, CALL_WITHOUT_REPLY, [100]);
    send(link, ["SIX", "ship", caller("ONE")], [101]);
    link.takeAll();
    expect(link.ids).toEqual(range(102));
  });

  test.each([
    ["calls without a reply", CALL_WITHOUT_REPLY],
    ["traced calls of JetStream's API", traced(API_CALL)],
  ])("%s between events, while the service's account has a backlog too", (_, call) => {
    const link = slowLink();
    send(link, EVENT, range(100));
    for (const id of range(1_000, 100)) send(link, id % 2 === 0 ? call : EVENT, [id]);
    link.takeAll();
    expect(link.ids).toEqual(range(1_100));
  });

  const PUBLISHERS: readonly (readonly Form[])[] = [
    [EVENT, API_CALL, SERVICE_CALL],
    [
      ["TWO", "paid"],
      ["TWO", "_R_.a.b", caller("ONE")],
      ["TWO", "x inbox.1", caller("SIX")],
    ],
    range(3).map((at): Form => ["ONE", `inbox.${at} ${ack("worker", at)}`]),
    [
      ["SIX", `push ${ack("worker")}`],
      ["SIX", `push ${ackBehind("worker")}`],
      ["SIX", "push", " 100 Idle Heartbeat"],
    ],
    [["SYS", "$NRG.AE.S-R3F-a $NRG.R.a"]],
  ];

  test("whatever the sizes, the pace and the reloads; and the peer never holds more than its limit", async () => {
    const size = fc.oneof(fc.nat(200), fc.nat(150 * KB));
    const message = fc.record({ publisher: fc.nat(PUBLISHERS.length - 1), form: fc.nat(), size });
    const step = fc.oneof(message, message, fc.nat(100 * KB), fc.constant("reload" as const));
    const property = fc.property(fc.array(step, { maxLength: 100, size: "max" }), (steps) => {
      const link = slowLink();
      link.queue.inFlight.bytesMax = 400 * KB;
      const sent = PUBLISHERS.map((): number[] => []);
      for (const [id, each] of steps.entries()) {
        if (each === "reload")
          link.queue.configure({ ...ONE_TRAFFIC_CLASS, weights: new Map([["SIX", 1 + (id % 7)]]) });
        else if (typeof each === "number") link.takeBytes(each);
        else {
          const forms = PUBLISHERS[each.publisher]!;
          send(link, forms[each.form % forms.length]!, [id], each.size);
          sent[each.publisher]!.push(id);
        }
      }
      link.takeAll();
      const { ids, queue } = link;
      expect(sent.map((own) => ids.filter((id) => own.includes(id)))).toEqual(sent);
      expect([queue.bytes, queue.unsentMessages, queue.core.backlogBound.usedBytes]).toEqual([0, 0, 0]);
      expect(link.mostUnfinishedBytes).toBeLessThanOrEqual(400 * KB);
    });
    await fc.assert(property, { numRuns: 100 });
  });
});

describe("a message does not wait for another publisher's backlog", () => {
  const LONG_ACK = "$JS.ACK._.hash.ORDERS";
  test.each<[string, Form, Form]>([
    ["a request, for a consumer of its account", DELIVERY, ["ONE", "price inbox.9"]],
    ["a call of the API, for a consumer of its account", DELIVERY, API_CALL],
    ["a delivery, for its account's clients", EVENT, DELIVERY],
    ["a heartbeat, for its account's clients", EVENT, ["ONE", "inbox.1", " 100 Idle Heartbeat"]],
    ["a call with two callers, for their clients", EVENT, ["SYS", API_CALL[1], caller("ONE").repeat(2)]],
    ["a consumer, for another one", DELIVERY, ["ONE", `inbox.2 ${ack("other")}`]],
    [
      "the same with long replies",
      ["ONE", `a ${LONG_ACK}.a.1.2.3.4.5`],
      ["ONE", `b ${LONG_ACK}.b.1.2.3.4.5.x`],
    ],
    ["a call of the API, for those of another account", API_CALL, ["SYS", API_CALL[1], caller("TWO")]],
    ["a service's event, for its callers", SERVICE_CALL, ["TWO", "paid"]],
    ["a response, for those to another server", ["SYS", "_R_.abcdef.1"], ["SYS", "_R_.uvwxyz.1"]],
    ["the meta group, for a stream that moves", ["SYS", "$NRG.AE.S-R3F-a"], ["SYS", "$NRG.AE._meta_"]],
    ["a catch-up, for another one", ["SYS", "$JSC.R.a"], ["SYS", "$JSC.R.b"]],
    ["a server's statistics, for a catch-up", ["SYS", "$JSC.R.a"], ["SYS", "$SYS.SERVER.A.STATSZ"]],
    ["an account's Raft, for its clients", EVENT, ["ONE", "$NRG.AE.S-R3F-a"]],
  ])("%s", (_, topTalker, other) => {
    for (const size of [10 * KB, 2 * MB]) {
      const link = slowLink();
      send(link, topTalker, range((4 * MB) / size, 1), size);
      link.takeBytes(100 * KB);
      send(link, other, [0], 100);
      link.takeBytes(SOON);
      expect(link.ids).toContain(0);
    }
  });

  test("a large message is fragmented from the start, even on a link without a backlog", () => {
    const link = slowLink();
    link.send("ONE", "large", 1, 8 * MB);
    link.takeBytes(SOON);
    link.send("TWO", "small", 2, 100 * KB);
    link.takeBytes(300 * KB);
    expect(link.ids).toEqual([2]);
  });

  test("an account with many large messages leaves room at the peer for those of others", () => {
    const link = slowLink();
    link.queue.inFlight.bytesMax = 8 * MB;
    for (const at of range(20, 1)) send(link, ["ONE", `inbox.${at} ${ack(`c${at}`)}`], [at], MB);
    link.takeBytes(400 * KB);
    send(link, ["TWO", "large"], [0], 100 * KB);
    link.takeBytes(250 * KB);
    expect(link.ids).toEqual([0]);
  });
});

/** The part of the next 2 MB that the ids from 100,000 on get. All messages have the same size. */
function partOfHighIds(link: Link): number {
  link.takeBytes(2 * MB);
  const { ids } = link;
  return ids.filter((id) => id >= 100_000).length / ids.length;
}

describe("an account gets only one share of the link", () => {
  test.each<[string, (at: number) => Form]>([
    ["with many consumers", (at) => ["TWO", `inbox.${at % 50} ${ack(`c${at % 50}`)}`]],
    ["with calls of the API", (at) => (at % 2 ? ["TWO", "a"] : ["SYS", API_CALL[1], caller("TWO")])],
    [
      "with calls that have a status",
      (at) => (at % 2 ? ["TWO", "a"] : ["SYS", API_CALL[1], ` 100 Idle Heartbeat${caller("TWO")}`]),
    ],
    [
      "with deliveries to the API",
      (at) => (at % 2 ? ["TWO", "a"] : ["SYS", `$JS.API.INFO ${ack("c")}`, caller("TWO")]),
    ],
    ["with invented callers", (at) => ["TWO", "a _R_.a.b", caller(`X${at}`)]],
    ["with invented callers of the API", (at) => ["SYS", API_CALL[1], caller(`X${at}`)]],
    ["with the system account as its caller", (at) => ["TWO", "a _R_.a.b", caller(at % 2 ? "SYS" : "TWO")]],
    ["with forged callers", (at) => ["TWO", at % 2 ? "a" : "a inbox", caller(at % 3 ? "SIX" : "SYS")]],
    [
      "with a reply behind the old prefix",
      (at) => ["TWO", "a $GR.abcd._R_.a", caller(at % 2 ? "SIX" : "TWO")],
    ],
  ])("%s", (_, formOf) => {
    const link = slowLink();
    send(link, EVENT, range(3_000), 2 * KB);
    for (const at of range(3_000)) send(link, formOf(at), [100_000 + at], 2 * KB);
    expect(partOfHighIds(link)).toBeWithin(0.45, 0.53);
  });

  test("no traffic class priority takes the system account's share or drops its messages", () => {
    const trafficClasses = [
      { ...DEFAULT_TRAFFIC_CLASS, name: "first", accounts: ["ONE"], priority: 1_000 },
      { ...DEFAULT_TRAFFIC_CLASS, name: "rest", priority: -1, maxAgeMillis: 1, pendingMax: 64 * KB },
      DEFAULT_TRAFFIC_CLASS,
    ];
    const link = slowLink({ ...ONE_TRAFFIC_CLASS, trafficClasses });
    send(link, EVENT, range(3_000));
    send(link, ["SYS", "$SYS.SERVER.A.STATSZ"], range(3_000, 100_000));
    link.now += 100;
    expect(partOfHighIds(link)).toBeWithin(0.45, 0.55);
    expect(link.queue.drops.messages).toBe(0);
  });
});

describe("live traffic goes before catch-up traffic", () => {
  const consumers = (account: string, reply = ackBehind) =>
    range(16).map((at): Form => [account, `inbox.${at} ${reply(`c${at}`)}`]);

  /** The part of the link that `last` gets, while all forms have a backlog. */
  function partOf(others: readonly Form[], last: Form, options = ONE_TRAFFIC_CLASS): number {
    const link = slowLink(options);
    for (const form of others) send(link, form, range(1_600 / others.length), 2 * KB);
    send(link, last, range(1_600, 100_000), 2 * KB);
    return partOfHighIds(link);
  }

  test.each<[string, readonly Form[], Form]>([
    ["clients, before consumers of their account", consumers("ONE"), EVENT],
    ["clients, before consumers of another account", consumers("TWO"), EVENT],
    ["clients, before a replica", [["SYS", "$JSC.R.a $JSC.ACK.b.1000"]], EVENT],
    ["clients, before a Raft follower", [["SYS", "$NRG.CR.a $NRG.R.b"]], EVENT],
    ["a consumer without pending messages", consumers("ONE"), ["ONE", `live ${ack("live")}`]],
    ["a consumer of recent messages", consumers("ONE"), ["ONE", `live ${ackBehind("live", LATE - 200)}`]],
    [
      "clients, before consumers with the long form of reply",
      consumers("ONE", (name) => ackBehind(name).replace("ACK.", "ACK._.hash.")),
      EVENT,
    ],
  ])("%s: seven eighths, and the rest is guaranteed", (_, catchUp, live) => {
    expect(partOf(catchUp, live)).toBeWithin(0.85, 0.9);
  });

  test("a consumer that is up to date keeps its account's share beside a flood", () => {
    expect(partOf([["TWO", "flood"]], DELIVERY)).toBeWithin(0.45, 0.55);
  });

  test.each([
    ["during an outage is live", 5_000, 1_000, 0.5],
    ["while its consumer recovers is live", 12_000, 6_000, 0.5],
    ["before the outage is catch-up traffic", -5_000, 1_000, 0.125],
    ["during an outage is catch-up traffic if it is read much later", 5_000, 20_000, 0.125],
  ])("what a stream has stored %s", (_, storedAt, readAfterMillis, part) => {
    const link = slowLink();
    link.egress.holdMessages(true);
    link.now += 10_000;
    link.egress.holdMessages(false);
    link.now += readAfterMillis;
    send(link, EVENT, range(1_600), 2 * KB);
    send(link, ["ONE", `inbox.1 ${ackBehind("worker", storedAt)}`], range(1_600, 100_000), 2 * KB);
    expect(partOfHighIds(link)).toBeWithin(part - 0.03, part + 0.03);
  });

  test.each([
    ["stays live after a second, brief outage", 5_000, 0.5],
    ["becomes catch-up traffic once the link has made up for both outages", 11_000, 0.125],
  ])("what a stream has stored during an outage %s", (_, readAfterMillis, part) => {
    const link = slowLink();
    const outage = (downMillis: number, upMillis: number): void => {
      link.egress.holdMessages(true);
      link.now += downMillis;
      link.egress.holdMessages(false);
      link.now += upMillis;
    };
    outage(10_000, 2_000);
    outage(500, readAfterMillis);
    send(link, EVENT, range(1_600), 2 * KB);
    send(link, ["ONE", `inbox.1 ${ackBehind("worker", 5_000)}`], range(1_600, 100_000), 2 * KB);
    expect(partOfHighIds(link)).toBeWithin(part - 0.03, part + 0.03);
  });

  test("weights divide the catch-up traffic between accounts", () => {
    const options = { ...ONE_TRAFFIC_CLASS, weights: new Map([["ONE", 3]]) };
    expect(partOf(consumers("TWO"), OLD_DELIVERY, options)).toBeWithin(0.72, 0.78);
  });

  test("a traffic class's priority takes precedence over the distinction between live and catch-up traffic", () => {
    const trafficClasses = [
      { ...DEFAULT_TRAFFIC_CLASS, name: "first", accounts: ["ONE"], priority: 1 },
      DEFAULT_TRAFFIC_CLASS,
    ];
    expect(partOf([["TWO", "a"]], OLD_DELIVERY, { ...ONE_TRAFFIC_CLASS, trafficClasses })).toBe(1);
  });

  test("a consumer is live again when its old messages have left, and not before", () => {
    const link = slowLink();
    send(link, OLD_DELIVERY, range(100, 100_000), 2 * KB);
    send(link, DELIVERY, range(2_000, 100_100), 2 * KB);
    send(link, EVENT, range(2_000), 2 * KB);
    link.takeAll();
    const { ids } = link;
    expect(ids.indexOf(100_099)).toBeWithin(700, 900);
    expect(ids.indexOf(100_599) - ids.indexOf(100_099)).toBeWithin(900, 1_100);
  });
});

describe("a consumer that redelivers messages which are still queued", () => {
  const DEADLINE = 10_000;

  /** Delivers stored messages. The id of each copy is 1,000 times its attempt, plus its stream sequence. */
  function deliver(link: Link, attempt: number, sequences: readonly number[], inbox = "inbox.1"): void {
    for (const sequence of sequences) {
      const reply = `$JS.ACK.ORDERS.worker.${attempt}.${sequence}.7.17.0@orders.eu`;
      send(link, ["ONE", `${inbox} ${reply}`], [1_000 * attempt + sequence], 20 * KB);
    }
  }

  /** Lets time pass on a link that is slow, but not stalled. */
  function crawl(link: Link, millis: number): void {
    for (const end = link.now + millis; link.now < end; link.now += 1_000) link.take(KB);
  }

  function withCopies(options: LinkOptions = { ...ONE_TRAFFIC_CLASS, sourceDeadlineMillis: DEADLINE }): Link {
    const link = slowLink(options);
    for (const attempt of [1, 2, 3]) deliver(link, attempt, range(100));
    return link;
  }

  const ALL_COPIES = [1_000, 2_000, 3_000].flatMap((first) => range(100, first));

  test.each([
    ["tunnel", undefined],
    ["router", ONE_TRAFFIC_CLASS],
  ])("in a %s, sends each message once after the write deadline, and counts no loss", (_, options) => {
    const link = withCopies(options);
    deliver(link, 1, range(10, 100));
    crawl(link, DEADLINE + 2_000);
    link.takeAll();
    expect(link.ids).toEqual(range(110, 1_000));
    expect([link.queue.drops.losses.messages, link.queue.heldBytes]).toEqual([0, 0]);
    expect(link.warnings).toEqual([
      expect.stringMatching(/"ONE", consumer worker of stream ORDERS.*ack_wait/),
    ]);
  });

  test("keeps a copy for another subscriber, and one that was made after the message had left", () => {
    const link = withCopies();
    deliver(link, 4, [50], "inbox.2");
    crawl(link, DEADLINE + 2_000);
    link.takeBytes(500 * KB);
    deliver(link, 5, [0, 99]);
    link.takeAll();
    expect(link.ids).toEqual([...range(100, 1_000), 4_050, 5_000]);
  });

  test("keeps the first delivery of a recreated consumer, and the copies after a failover", () => {
    const link = withCopies();
    deliver(link, 1, [99]);
    crawl(link, DEADLINE + 2_000);
    link.takeBytes(200 * KB);
    link.queue.putBack([]);
    link.takeAll();
    expect(link.ids.filter((id) => id % 1_000 === 0)).toEqual([1_000, 2_000]);
    expect(link.ids.filter((id) => id % 1_000 === 99)).toEqual([1_099, 1_099]);
  });

  test("keeps all copies again once the consumer has caught up, while another account has a backlog", () => {
    const link = withCopies();
    send(link, ["TWO", "flood"], range(500, 100_000), 20 * KB);
    crawl(link, DEADLINE + 2_000);
    link.takeBytes(6 * MB);
    for (const attempt of [1, 2]) deliver(link, attempt, [500]);
    link.takeAll();
    expect(link.ids.filter((id) => id < 100_000)).toEqual([...range(100, 1_000), 1_500, 2_500]);
  });

  test.each([
    ["before the deadline", withCopies, (link: Link) => crawl(link, DEADLINE - 3_000)],
    ["after an outage", withCopies, (link: Link) => (link.now += 3 * DEADLINE)],
  ])("keeps all copies %s", (_, start, wait) => {
    const link = start();
    wait(link);
    link.takeAll();
    expect(link.ids).toEqual(ALL_COPIES);
  });
});

describe("a large backlog is sorted again in slices", () => {
  const COUNT = 60_000;
  const weights = (weight: number) => ({ ...ONE_TRAFFIC_CLASS, weights: new Map([["SIX", weight]]) });
  const sortedCount = ({ queue }: Link): number => queue.trafficClasses[0]!.messages;

  /** Three publishers take turns, with the ids from 3 on. */
  function backlog(): Link {
    const link = slowLink();
    const forms = [EVENT, OLD_DELIVERY, ["TWO", "paid"]] as const;
    for (const id of range(COUNT, 3)) link.send(forms[id % 3]![0], forms[id % 3]![1], id);
    send(link, EVENT, []);
    return link;
  }

  function expectInOrder({ ids, queue }: Link, expected: readonly number[]): void {
    const byPublisher = (all: readonly number[]) => range(3).map((at) => all.filter((id) => id % 3 === at));
    expect(byPublisher(ids)).toEqual(byPublisher(expected));
    expect([queue.bytes, queue.core.backlogBound.usedBytes]).toEqual([0, 0]);
  }

  test("after a failover, with a returned message first and a new one last", () => {
    const link = backlog();
    const { queue } = link;
    const before = queue.core.backlogBound.usedBytes;
    queue.keepReturned(bytes("RMSG ONE orders.eu 2\r\n0 \r\n"));
    expect(queue.core.backlogBound.usedBytes).toBeGreaterThan(before);
    queue.putBack([]);
    expect(sortedCount(link)).toBeLessThan(COUNT / 5);
    send(link, EVENT, [COUNT + 3], 0);
    link.takeAll();
    expectInOrder(link, [0, ...range(COUNT + 1, 3)]);
  });

  test("after reloads that overlap; a new rule applies to all earlier messages, and to no later one", () => {
    const link = backlog();
    link.queue.configure(weights(2));
    expect(sortedCount(link)).toBeLessThan(COUNT / 5);
    send(link, ["TWO", "paid"], [COUNT + 5], 0);
    let checks = 0;
    link.queue.configure(weights(3), (buf, at) => {
      checks++;
      return latin(buf.subarray(at, at + 8)) === "RMSG TWO";
    });
    expect(checks).toBeLessThan(COUNT / 5);
    send(link, ["TWO", "paid"], [COUNT + 8], 0);
    link.takeBytes(SOON);
    link.queue.configure(weights(4));
    link.takeAll();
    expectInOrder(link, [...range(COUNT, 3).filter((id) => id % 3 !== 2), COUNT + 8]);
    expect(link.queue.drops.deniedMessages).toBe(COUNT / 3 + 1);
  });

  test("its age and its losses are known meanwhile", () => {
    const link = backlog();
    link.now += 500;
    link.queue.configure(ONE_TRAFFIC_CLASS, () => true);
    send(link, EVENT, [0], 0);
    expect(link.queue.ageMillis()).toBe(500);
    link.egress.clear();
    expect([link.queue.drops.messages, link.queue.core.backlogBound.usedBytes]).toEqual([COUNT + 1, 0]);
  });
});

test("a burst that is written within one turn is sorted as it grows, and keeps its order", () => {
  const link = new Link(ONE_TRAFFIC_CLASS);
  const ids = range(3_000);
  let mostUnsortedBytes = 0;
  for (const id of ids) {
    link.send("ONE", "orders.eu", id, 10_000);
    mostUnsortedBytes = Math.max(mostUnsortedBytes, link.egress.bytesBeforeLines);
  }
  expect(mostUnsortedBytes).toBeLessThan(6.5 * 1024 * 1024);
  link.takeAll();
  expect(link.ids).toEqual(ids);
});

describe("bad input", () => {
  test.each(["a", "a inbox.1"])("a flood of %p with a forged caller does not delay that account", (words) => {
    const link = slowLink();
    send(link, ["TWO", words, caller("ONE")], range(4_000, 1));
    send(link, EVENT, [0]);
    link.takeBytes(300 * KB);
    expect(link.ids).toContain(0);
    expect(link.warnings).toEqual([expect.stringMatching(/"TWO" .* names "ONE" without proof/)]);
  });

  test.each<[string, Form, Form]>([
    ["the API", API_CALL, EVENT],
    ["a service", SERVICE_CALL, EVENT],
    ["the API by the system account", ["SYS", API_CALL[1], caller("SYS")], ["SYS", "$SYS.SERVER.A.STATSZ"]],
  ])("a flood of traced calls of %s neither delays the named account nor counts for it", (_, call, own) => {
    const link = slowLink();
    send(link, traced(call), range(4_000, 1));
    expect(link.queue.accounts.get(own[0])?.bytes ?? 0).toBe(0);
    send(link, own, [0]);
    link.takeBytes(300 * KB);
    expect(link.ids).toContain(0);
  });

  // The server's own header was appended to the client's last line, and removed with it.
  test.each([
    ["names another account", `\r\nX: ${caller("ONE").trim()}\r\nNats-Trace-Dest: disabled`],
    ["names nobody", "\r\nNats-Trace-Dest: disabled"],
  ])("a flood of malformed calls that %s delays neither that account nor the servers", (_, headers) => {
    const link = slowLink();
    send(link, ["SYS", "$JS.API.INFO", headers], range(1_000, 2));
    send(link, EVENT, [0]);
    send(link, ["SYS", "$SYS.SERVER.A.STATSZ"], [1]);
    link.takeBytes(SOON);
    expect(link.ids).toContainValues([0, 1]);
    expect(topTalkerOf([link.queue])).toMatchObject({ flow: "calls that name no known account" });
  });

  const forged = (account: string): Form => ["TWO", "a", caller(account)];

  test.each<[string, (link: Link) => void]>([
    [
      "behind another forged one",
      (link) => [send(link, forged("SIX"), [-1]), send(link, forged("ONE"), [-1])],
    ],
    [
      "before another forged one",
      (link) => [send(link, forged("ONE"), [-1]), send(link, forged("SIX"), [-1])],
    ],
    [
      "behind a message in fragments",
      (link) => [
        send(link, ["TWO", "a"], [-1], 4 * MB),
        link.takeBytes(SOON),
        send(link, forged("ONE"), [-1]),
      ],
    ],
  ])("a forged call %s does not delay that account", (_, attack) => {
    const link = slowLink();
    send(link, ["SIX", "bulk"], range(4_000, 1));
    attack(link);
    send(link, EVENT, [0]);
    link.takeBytes(SOON);
    expect(link.ids).toContain(0);
  });

  test("a forged call does not use up the share of that account's consumers", () => {
    const link = slowLink();
    send(link, EVENT, range(4_000, 1));
    send(link, forged("ONE"), [-1]);
    link.takeBytes(MB);
    send(link, DELIVERY, [0]);
    link.takeBytes(SOON);
    expect(link.ids).toContain(0);
  });

  test("a forged call of the system account does not put that account into a traffic class", () => {
    const link = slowLink({
      ...ONE_TRAFFIC_CLASS,
      trafficClasses: [{ ...DEFAULT_TRAFFIC_CLASS, name: "all", priority: 1 }, DEFAULT_TRAFFIC_CLASS],
    });
    send(link, forged("SYS"), range(1_000, 1));
    send(link, ["SYS", "$NRG.V._meta_"], [0]);
    link.takeBytes(SOON);
    expect(link.ids).toContain(0);
  });

  test("a small backlog of forged calls is not sent from the share of a busy account", () => {
    const link = slowLink();
    send(link, ["SIX", "bulk"], range(4_000));
    const waiting = (): number => link.queue.accounts.get("TWO")?.bytes ?? 0;
    for (let id = 100_000; link.egress.sentBytes < 3 * MB;) {
      while (waiting() < 50 * KB) send(link, CALL_WITHOUT_REPLY, [id++]);
      send(link, EVENT, [-1], 0);
      link.takeBytes(4 * KB);
    }
    const { ids } = link;
    expect(ids.filter((id) => id >= 100_000).length / ids.length).toBeLessThan(0.55);
  });

  test("more consumers and inboxes than flows keep their order, and delay no other account", () => {
    const link = slowLink();
    const [consumers, count] = [3_000, 30_000];
    for (const id of range(count)) {
      link.send("ONE", `inbox.${id} ${ack(`c${id % consumers}`, id)}`, id);
      if (id % 1_000 === 0) send(link, EVENT, []);
      if (id % 5_000 === 4_999) link.takeBytes(150 * KB);
    }
    send(link, ["TWO", "price"], [count]);
    const [backlog] = link.queue.trafficClasses[0]!.backlogs;
    expect(backlog!.flows.length).toBeLessThanOrEqual(1_025);
    link.takeBytes(SOON);
    expect(link.ids).toContain(count);
    link.takeAll();
    const ids = link.ids.filter((id) => id < count);
    const byConsumer = [...Map.groupBy(ids, (id) => id % consumers).values()];
    expect(byConsumer.filter((own) => own.some((id, at) => at > 0 && id < own[at - 1]!))).toEqual([]);
    expect([ids.length, link.warnings]).toEqual([
      count,
      [expect.stringContaining('"ONE" has messages waiting')],
    ]);
  });
});

test.each([
  ["of another type", "stream_msg_get", 10_000, 0],
  ["of another size", "stream_info", 100, 10 * KB],
])("a small response and Raft pass a flood of responses %s", (_, floodType, count, size) => {
  const link = slowLink();
  const response = (type: string, id: number | string, size: number): string => {
    const body = `{"type":"io.nats.jetstream.api.v1.${type}_response"}${" ".repeat(size)}`;
    return `RMSG SYS _R_.abcdef.${id} ${body.length}\r\n${body}\r\n`;
  };
  for (const id of range(count)) link.egress.text(response(floodType, id, size));
  link.egress.text(`${response("stream_info", "last", 0)}RMSG SYS $NRG.AE.a 0\r\n\r\n`);
  link.egress.sort(link.queue);
  link.takeBytes(SOON);
  expect(latin(link.stream)).toContain("_R_.abcdef.last");
  expect(latin(link.stream)).toContain("$NRG.AE.a");
});

test.each<[Form, string, string]>([
  [EVENT, "ONE", "its clients' messages"],
  [API_CALL, "ONE", "its clients' messages"],
  [DELIVERY, "ONE", "consumer worker of stream ORDERS"],
  [["ONE", `$JS.M.abc ${ack("mirror-x")}`], "ONE", "a mirror of stream ORDERS"],
  [["SYS", "$JSC.R.abc"], "SYS", "a replica's catch-up on $JSC.R.abc"],
])("the top talker on a congested link is named: %j", (form, account, flow) => {
  const link = slowLink();
  send(link, ["TWO", "a"], range(10));
  send(link, ["ONE", `inbox.2 ${ack("other")}`], range(10));
  send(link, form, range(100));
  expect(topTalkerOf([link.queue])).toMatchObject({ account, flow });
});
