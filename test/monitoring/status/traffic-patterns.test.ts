// How subjects fold into patterns, and what the rows keep within their bounds.

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { Crossing } from "../../../src/access/border/traffic-meter.ts";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { SeededRandom } from "../../../src/lib/random.ts";
import { runAtOnce } from "../../../src/monitoring/query/slices.ts";
import { collides } from "../../../src/protocol/subject/match.ts";
import { retainedBytes } from "../../support/heap.ts";
import { CountingServer, wordOf } from "./traffic-support.ts";

function counted(subjects: Iterable<string>): CountingServer {
  const server = new CountingServer();
  for (const subject of subjects) server.count(subject);
  return server;
}

const many = (count: number, subjectOf: (at: number) => string) =>
  Array.from({ length: count }, (_, at) => subjectOf(at));

describe("tokens that vary fold", () => {
  test.each<[string, (at: number) => string, string]>([
    ["numbers", (at) => `orders.${at}.created`, "orders.*.created"],
    ["UUIDs", (at) => `orders.3f2a9c1e-7b4d-4e0a-9c55-${at}.created`, "orders.*.created"],
    ["words", (at) => `users.${wordOf(at)}.login`, "users.*.login"],
    ["two words", (at) => `chat.${wordOf(at)}.${wordOf(at + 7)}`, "chat.*.*"],
    ["fifty devices", (at) => `sensors.dev${at % 50}.temp`, "sensors.*.temp"],
    ["first tokens", (at) => `${wordOf(at)}.events`, "*.events"],
    ["inboxes", (at) => `_INBOX.${wordOf(at)}${at % 2 === 0 ? ".1" : ""}`, "_INBOX.>"],
    ["routed inboxes", (at) => `_GR_.abcdef.ghijkl._INBOX.${wordOf(at)}`, "_INBOX.>"],
  ])("%s", (_name, subjectOf, pattern) => {
    expect(counted(many(1_000, subjectOf)).messages()).toEqual({ [pattern]: 1_000 });
  });

  test("also if each interval has only a few of the values", () => {
    const server = new CountingServer();
    for (let at = 0; at < 300; at++) {
      server.count(`users.${wordOf(at)}.login`);
      if (at % 5 === 0) server.advance(10_000);
    }
    expect(server.messages({ period: "hour" })["users.*.login"]).toBe(300);
  });

  test("a few words, and a number that never changes, stay", () => {
    const subjects = ["orders.created", "orders.paid", "api.1.users"];
    expect(Object.keys(counted([...subjects, ...subjects]).messages())).toEqual(subjects);
  });

  test("a frequent token keeps its row, even if it appears after thousands of others", () => {
    const server = counted([
      ...many(20_000, (at) => `events.${wordOf(at)}`),
      ...many(400, () => "events.click"),
    ]);
    const { "events.click": heavy, "events.*": others } = server.messages();
    expect([heavy! >= 390, heavy! + others!]).toEqual([true, 20_400]);
  });
});

describe("JetStream counts by stream", () => {
  const byStream = (server: CountingServer) => server.messages({}, (row) => `${row.stream} ${row.pattern}`);

  test.each([
    ["$JS.ACK.ORDERS.worker.1.#.#.1700000000.0", "ORDERS $JS.ACK.ORDERS.>"],
    ["$JS.ACK.hub.ACCHASH.ORDERS.worker.1.#.#.1700000000.0", "ORDERS $JS.ACK.hub.ACCHASH.ORDERS.>"],
    ["$JS.FC.ORDERS.worker.t#", "ORDERS $JS.FC.ORDERS.>"],
    ["$JS.API.CONSUMER.MSG.NEXT.ORDERS.c#", "ORDERS $JS.API.CONSUMER.MSG.NEXT.ORDERS.>"],
    [
      "$JS.hub.API.STREAM.INFO.ORDERS_ARCHIVE_OF_2024",
      "ORDERS_ARCHIVE_OF_2024 $JS.hub.API.STREAM.INFO.ORDERS_ARCHIVE_OF_2024",
    ],
    ["$JS.API.DIRECT.GET.KV_cfg.$KV.cfg.k#", "KV_cfg $JS.API.DIRECT.GET.KV_cfg.>"],
    ["$KV.cfg.users.k#", "KV_cfg $KV.cfg.>"],
    ["$JS.hub.API.$KV.cfg.k#", "KV_cfg $JS.hub.API.$KV.cfg.>"],
    ["$O.files.C.x#", "OBJ_files $O.files.>"],
    ["$JS.API.STREAM.NAMES", "undefined $JS.API.STREAM.NAMES"],
  ])("%s", (subject, row) => {
    expect(byStream(counted(many(100, (at) => subject.replaceAll("#", `${at}`))))).toEqual({ [row]: 100 });
  });

  test("deliveries, by the stream in their reply", () => {
    const server = new CountingServer();
    server.count("_INBOX.a", { reply: "$JS.ACK.ORDERS.c.1.2.3.4.5@orders.eu.new.1" });
    server.count("_INBOX.b", { reply: "_GR_.abcdef.ghijkl.$JS.ACK.hub.HASH.ORDERS.c.1.2.3.4.5@orders" });
    server.count("_INBOX.c", { reply: "$JS.ACK.CLICKS.c.1.2.3.4.5" });
    server.count("_INBOX.d", { reply: "$JS.ACK.short" });
    expect(byStream(server)).toEqual({ "ORDERS _INBOX.>": 2, "CLICKS _INBOX.>": 1, "undefined _INBOX.>": 1 });
  });
});

describe("the subjects of a peer", () => {
  test("stay examples in a finished bucket only if they are short or denied", () => {
    const server = new CountingServer();
    const word = "x".repeat(100);
    for (const subject of ["short.1", `${word}.1`, word]) server.count(subject);
    server.count(`${word}.2`, { crossing: Crossing.DeniedOutbound });
    server.advance(10_000);
    expect(server.messages()).toEqual({ "short.1": 1, [`${word}.*`]: 1, [word]: 1, [`${word}.2`]: 1 });
  });

  test("are escaped and shortened, and are examples only where they are exact", () => {
    const utf8 = (text: string) => Buffer.from(text).toString("latin1");
    const long = `long.${"x".repeat(500)}`;
    const subjects = [
      "red.\x1b[31m",
      utf8("bidi.\u202e"),
      "bad.\xff",
      utf8("grüße.x"),
      long,
      "a.".repeat(40),
    ];
    const rows = counted(subjects).report().rows;
    expect(rows.map(({ pattern, example }) => [pattern, example])).toEqual([
      ["red.\\u001b[31m", undefined],
      ["bidi.\\u202e", undefined],
      ["bad.\\xff", undefined],
      ["grüße.x", "grüße.x"],
      ["long.>", undefined],
      [`${"a.".repeat(12)}>`, undefined],
    ]);
  });

  test("each is matched by a pattern, and none is counted twice or left out", async () => {
    const token = fc.oneof(
      fc.nat(60).map(wordOf),
      fc.nat(9).map(String),
      fc.constantFrom("$KV", "$O", "_INBOX"),
    );
    const subject = fc.array(token, { minLength: 1, maxLength: 14 }).map((tokens) => tokens.join("."));
    const server = new CountingServer();
    await fc.assert(
      fc.property(fc.array(subject, { maxLength: 200, size: "max" }), (subjects) => {
        server.advance(80_000);
        for (const [at, each] of subjects.entries()) {
          server.count(each);
          if (at % 70 === 0) server.advance(10_000);
        }
        const { rows, totals } = server.report();
        const patterns = rows.map(({ pattern }) => bytesOf(pattern));
        const isMatched = (bytes: Uint8Array) =>
          patterns.some((pattern) => collides(pattern, 0, pattern.length, bytes, 0, bytes.length));
        expect([totals.sent.messages, subjects.map(bytesOf).every(isMatched)]).toEqual([
          subjects.length,
          true,
        ]);
      }),
      { numRuns: 15 },
    );
  });
});

describe("under more patterns than fit", () => {
  /** Three levels of 60 words each, in 50 accounts. */
  function noise(server: CountingServer, count: number, each: (at: number) => void = () => {}): void {
    const random = new SeededRandom(7);
    const word = () => wordOf(random.uint32() % 60);
    for (let at = 0; at < count; at++) {
      server.count(`${word()}.${word()}.${word()}`, { account: `A${at % 50}` });
      each(at);
    }
  }

  test("a pattern with 1 % of the bytes is estimated to within 10 %, even if it appears last", () => {
    const server = new CountingServer();
    noise(server, 98_000, (at) => at % 98 === 0 && server.count(`steady.${wordOf(at)}.x`));
    for (let at = 0; at < 1_000; at++) server.count(`late.${wordOf(at)}.x`);
    server.advance(10_000);
    const found = server.messages({ account: "ACC" });
    expect([found["steady.*.x"]! > 900, found["late.*.x"]! > 900]).toEqual([true, true]);
    expect(server.report().totals.sent.messages).toBe(100_000);
  });

  test("a single denied message shows up with its subject", () => {
    const server = new CountingServer();
    noise(server, 50_000);
    server.count("customers.17.changed", { crossing: Crossing.DeniedOutbound, size: 0 });
    server.advance(3_000_000, 300_000);
    expect(server.messages({ period: "day", verdict: "denied" })).toEqual({ "customers.17.changed": 1 });
  });

  test("a region that fills the tree and the denied rows hides no subject of another region", () => {
    const server = new CountingServer();
    for (let at = 0, total = 0; at < 3_000; at++) {
      // Each new subject is just heavy enough to get its twelve nodes.
      const weight = Math.ceil(total / 1_000) + 1;
      for (const size of [weight, 0])
        server.count(`${wordOf(at)}.a.b.c.d.e.f.g.h.i.j.k`, { size, region: "C" });
      server.count("x", { crossing: Crossing.DeniedInbound, region: "C", account: `A${at % 300}` });
      total += weight + 2;
    }
    server.count("orders.new");
    server.count("customers.changed", { crossing: Crossing.DeniedOutbound, size: 0 });
    server.advance(10_000);
    expect(server.messages({ region: "B" })).toEqual({ "orders.new": 1, "customers.changed": 1 });
  });

  test("each account keeps its sum, and a bucket has a bounded number of rows", () => {
    const server = new CountingServer();
    for (let at = 0; at < 3_000; at++)
      server.count(`${wordOf(at % 6)}.x`, { account: `A${Math.floor(at / 6)}` });
    server.advance(10_000);
    const { rows } = server.report();
    expect(rows.length).toBeLessThanOrEqual(1_500);
    expect(server.messages({ account: "A499" })).toEqual({ ">": 6 });
  });

  test("also if a peer takes a new region name for each connection", () => {
    const server = new CountingServer();
    server.count("secret", { crossing: Crossing.DeniedInbound });
    for (let at = 0; at < 1_500; at++)
      server.count("secret", { crossing: Crossing.DeniedInbound, region: wordOf(at), size: 1 });
    server.advance(10_000);
    const { links } = server.report({ period: "day" });
    expect(links.length).toBeLessThanOrEqual(600);
    expect(links.map(({ region }) => region)).toContain("B");
  });

  test("full buckets and trees of the longest subjects and stream names take less than 16 MiB", () => {
    const server = new CountingServer();
    let sent = 0;
    const send = (messages: number): void => {
      for (const end = sent + messages; sent < end; sent++) {
        server.count(`${wordOf(sent).padEnd(125, "x")}.1`, {
          reply: `$JS.ACK.${wordOf(sent).padEnd(160, "s")}.c.1.2.3.4.5`,
          crossing: sent % 5 === 0 ? Crossing.DeniedInbound : Crossing.Received,
          account: `A${sent % 1_000}`,
        });
      }
    };
    const bytes = retainedBytes(() => {
      // The day, the hour and the minute each have seven buckets of this length.
      for (const millis of [14_400_000, 600_000, 10_000]) {
        for (let bucket = 0; bucket < 7; bucket++) {
          send(3_000);
          server.advance(millis, millis);
        }
      }
      send(60_000);
    });
    expect(bytes).toBeLessThan(16 * 2 ** 20);
    expect(server.report({ period: "day" }).rows.length).toBeGreaterThan(1_000);
  }, 30_000);
});

describe("periods", () => {
  const totals = (server: CountingServer) =>
    (["minute", "hour", "day"] as const).map((period) => server.report({ period }).totals.sent.messages);

  test("count a message for at least their nominal length, and at most a sixth longer", () => {
    const server = counted(["orders"]);
    const after = (millis: number, stepMillis: number) => {
      server.advance(millis - (server.now - server.core.startedAt), stepMillis);
      return totals(server);
    };
    expect(after(60_000, 5_000)).toEqual([1, 1, 1]);
    expect(after(70_000, 5_000)).toEqual([0, 1, 1]);
    expect(after(3_600_000, 10_000)).toEqual([0, 1, 1]);
    expect(after(4_200_000, 10_000)).toEqual([0, 0, 1]);
    expect(after(86_400_000, 300_000)).toEqual([0, 0, 1]);
    expect(after(100_800_000, 300_000)).toEqual([0, 0, 0]);
  });

  test("count each message once while an interval is being folded", () => {
    const server = counted(many(500, (at) => `${wordOf(at % 50)}.${wordOf(at % 11)}`));
    server.now += 600_000;
    const advancing = server.advancing();
    for (let steps = 0; steps < 10; steps++) {
      expect(advancing.next().done).toBe(false);
      expect(totals(server)).toEqual([500, 500, 500]);
    }
    runAtOnce(advancing);
    expect(totals(server)).toEqual([500, 500, 500]);
  });
});
