// Invalid input on a leaf node connection. It is closed as specified, the log names the peer, the place and
// the error, and nothing else is affected. Sources: leafnode.md §1, §3, §4, §9.3.

import { describe, expect, test } from "bun:test";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { below, SeededRandom } from "../../../src/lib/random.ts";
import { S2Encoder } from "../../../src/protocol/s2/s2-encoder.ts";
import { BytePeer } from "../../support/leaf-peer.ts";
import { connectOf, leafInfoOf, TestServer } from "../../support/test-server.ts";

const UNKNOWN = ["-ERR 'Unknown Protocol Operation'"];

/** Lines of a logged-in leaf node, the response to them, the close reason, and the text that the log
 *  quotes. */
const FAULTS: [string, string, string[], string, string][] = [
  ["an unknown word", "FOO bar", UNKNOWN, "Parse Error", "FOO bar"],
  ["a gateway's line", "RS+ $G foo", UNKNOWN, "Parse Error", "RS+ $G foo"],
  ["a client's SUB", "SUB foo 1", UNKNOWN, "Parse Error", "SUB foo 1"],
  ["a client's PUB", "PUB foo 1\r\nx", UNKNOWN, "Parse Error", "PUB foo 1"],
  ["an empty line", "", UNKNOWN, "Parse Error", ""],
  ["LS+ without a subject", "LS+", [], "Protocol Violation", "LS+"],
  ["LS+ with two words", "LS+ foo q", [], "Protocol Violation", "LS+ foo q"],
  ["LS+ with four words", "LS+ foo q 1 2", [], "Protocol Violation", "LS+ foo q 1 2"],
  ["LS- with three words", "LS- foo q 1", [], "Protocol Violation", "LS- foo q 1"],
  ["one argument of LMSG", "LMSG 1\r\nx", [], "Protocol Violation", "LMSG 1"],
  ["two arguments of HMSG", "HMSG foo 5\r\nhello", [], "Protocol Violation", "HMSG foo 5"],
  ["queues without a mark", "LMSG foo reply q 1\r\nx", [], "Protocol Violation", "reply"],
  ["an invalid message size", "LMSG foo x1\r\nx", [], "Protocol Violation", "x1"],
  ["a negative size", "LMSG foo -1\r\nx", [], "Protocol Violation", "-1"],
  ["a size of ten digits", "LMSG foo 1000000000\r\nx", [], "Protocol Violation", "1000000000"],
  ["a header that is too large", "HMSG foo 13 12\r\nNATS/1.0\r\n\r\n", [], "Protocol Violation", "13 12"],
  ["a payload that is too long", "LMSG foo 1\r\nxy", UNKNOWN, "Parse Error", "y"],
  ["a payload that is too short", "LMSG foo 5\r\nxyz\r\nPING", UNKNOWN, "Parse Error", ""],
];

for (const [what, line, answer, reason, near] of FAULTS) {
  test(`${what} from a leaf node: ${answer.join() || "closed without -ERR"}`, () => {
    const server = new TestServer();
    const client = server.client();
    client.send("SUB > 1");
    const good = server.spoke("good");
    const bad = server.rawLeaf();
    bad.received();
    bad.send(connectOf("bad"));
    bad.received();
    const offset = `${connectOf("bad")}\r\n`.length;
    bad.send(line);
    expect(bad.received()).toEqual(answer);
    expect(bad.ended).toBe(reason as never);
    const [logged] = server.logged("10.0.0.1:", `lid:${bad.session.id}`, "sent ", "at byte ", "near ");
    expect(logged).toContain(near);
    const at = Number(/at byte (\d+)/.exec(logged!)![1]);
    expect(at).toBeGreaterThanOrEqual(offset);
    expect(at).toBeLessThanOrEqual(offset + line.length + 1);
    expect(client.received()).toEqual([]);
    good.send("LMSG foo 2\r\nok");
    expect(client.received()).toEqual(["MSG foo 1 2", "ok"]);
  });
}

describe("invalid input from a hub", () => {
  test.each([
    ["CONNECT {}", "Unknown Protocol Operation", "Parse Error"],
    ["LS+ foo q", null, "Protocol Violation"],
    ["INFO {", null, "Protocol Violation"],
    ["RMSG $G foo 1\r\nx", "Unknown Protocol Operation", "Parse Error"],
  ])("%s closes the connection", (line, answer, reason) => {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    const hub = server.hub("east");
    hub.send(line);
    expect(hub.received()).toEqual(answer === null ? [] : [`-ERR '${answer}'`]);
    expect(hub.ended).toBe(reason as never);
    server.wait(1_200);
    expect(server.leafDials).toHaveLength(1);
  });

  test.each(["PING", "LS+ foo", "LMSG foo 1\r\nx", "CONNECT {}", "garbage", "INFO {", "INFO []"])(
    "%s before INFO closes the connection",
    (line) => {
      const server = new TestServer({ leaf: { remotes: [{}] } });
      const hub = server.rawHub();
      hub.send(line);
      expect(hub.ended).not.toBeNull();
      expect(server.core.leafs!.all.size).toBe(0);
    },
  );
});

describe("subjects", () => {
  test.each(["a..b", ".a", "a.", "a.>.b", ">.a"])("LS+ %s gets -ERR and has no effect", (subject) => {
    const server = new TestServer();
    const leaf = server.spoke("one");
    leaf.send(`LS+ ${subject}`, `LS+ ${subject} q 1`, "PING");
    const invalid = "-ERR 'Invalid Subscription'";
    expect([leaf.received(), leaf.ended]).toEqual([[invalid, invalid, "PONG"], null]);
    expect(server.core.store.rows()).toBe(0);
  });

  test("LS- without a matching LS+ is ignored, also if only the queue group differs", () => {
    const server = new TestServer();
    const leaf = server.spoke("one");
    leaf.send("LS+ a q 1", "LS+ b", "LS- a", "LS- b q", "LS- c", "LS- c q", "LS- b never-heard-of", "PING");
    expect([leaf.received(), leaf.session.rows.count, server.core.store.rows()]).toEqual([["PONG"], 2, 2]);
  });

  test("repeated LS+ lines need only one LS-", () => {
    const server = new TestServer();
    const leaf = server.spoke("one");
    leaf.send("LS+ a", "LS+ a", "LS+ a q 1", "LS+ a q 3", "LS- a", "LS- a q");
    expect([leaf.session.rows.count, server.core.store.rows(), server.core.store.nodes]).toEqual([0, 0, 0]);
  });
});

describe("sizes", () => {
  test("a leaf node without CONNECT uses at most one line of memory", () => {
    const server = new TestServer();
    for (let each = 0; each < 20; each++) {
      const leaf = server.rawLeaf();
      for (let i = 0; i < 16; i++) leaf.sendRaw("C".repeat(1_000));
      expect(leaf.ended).toBeNull();
      leaf.sendRaw("C".repeat(2_000));
      expect(leaf.ended).toBe("Protocol Violation");
      expect(leaf.received().at(-1)).toBe("-ERR 'maximum control line exceeded'");
    }
  });

  test("a leaf node that sends PING and never reads is closed at the pending limit", () => {
    const limits = { pendingMax: 512 * 1024 };
    const server = new TestServer({ leaf: { limits } });
    const leaf = server.spoke("one");
    leaf.readableBytes = 0;
    leaf.answersPings = false;
    const burst = "PING\r\n".repeat(20_000);
    for (let i = 0; i < 40 && leaf.ended === null; i++) leaf.sendRaw(burst);
    expect(leaf.ended).toBe("Slow Consumer (Pending Bytes)");
    expect(server.core.past.slowConsumers.leafs).toBe(1);
  });
});

/** A leaf node connection that has agreed on S2, before or after its CONNECT. */
function compressed(isKnown: boolean) {
  const compression = { mode: "s2_best", rttThresholdsMillis: [10, 50, 100] } as const;
  const server = new TestServer({ leaf: { listen: { compression } } });
  const leaf = server.rawLeaf();
  leaf.received();
  const end = new BytePeer(leaf, "s2_best");
  leaf.send('INFO {"compression":"s2_best"}');
  end.received();
  if (isKnown) {
    end.send(connectOf("one"));
    end.received();
  }
  return { server, leaf, end };
}

describe("S2 input", () => {
  test("with a wrong checksum, a broken block or an unknown type closes the connection without -ERR", () => {
    const { end: model } = compressed(true);
    const first = model.encoded(bytesOf(`LS+ ${"abcdefgh".repeat(10)}\r\n`));
    const whole = Buffer.concat([Uint8Array.of(0xff, 6, 0, 0), bytesOf("S2sTwO"), first]);
    for (const at of [10, 14, 17, whole.length - 1]) {
      const { server, leaf, end } = compressed(true);
      const bad = Uint8Array.from(whole);
      bad[at]! ^= at === 10 ? 0x7e : 0x55;
      leaf.sendRaw(bad);
      expect([at, end.takeBytes().length, leaf.ended]).toEqual([at, 0, "Parse Error"]);
      expect(server.logged(`lid:${leaf.session.id}`, "compression")).toHaveLength(1);
      expect(server.core.store.rows()).toBe(0);
    }
    const { leaf, end } = compressed(true);
    leaf.sendRaw(whole);
    expect([end.takeBytes().length, leaf.ended, leaf.session.rows.count]).toEqual([0, null, 1]);
  });

  /** Blocks of `size` bytes that repeat `line`. */
  const blocks = (line: string, size: number, count: number): Uint8Array => {
    const plain = bytesOf(line.repeat(Math.ceil(size / line.length)));
    const encoder = new S2Encoder("s2_best");
    const out = new Uint8Array(encoder.maxBytes(plain.length));
    const parts = Array.from({ length: count }, () =>
      out.slice(0, encoder.encode(plain, 0, plain.length, out, 0)),
    );
    return Buffer.concat(parts);
  };

  test("of a leaf node before login may not decompress to more than one control line", () => {
    const { leaf } = compressed(false);
    leaf.sendRaw(blocks("\0", 40_000, 1));
    expect(leaf.ended).toBe("Parse Error");
    expect(leaf.session.decoder!.outBytes).toBeLessThan(1_000);
    const known = compressed(true);
    known.leaf.sendRaw(blocks("LS+ a\r\n", 1_000_000, 1));
    expect([known.leaf.ended, known.leaf.session.rows.count]).toEqual([null, 1]);
  });

  test.each([
    ["garbage", "\0"],
    ["PINGs", "PING\r\n"],
    ["+OK lines", "+OK\r\n"],
    ["-ERR lines", "-ERR 'x'\r\n"],
    ["INFOs", 'INFO {"compression":"off"}\r\n'],
  ])("before login that decompresses to endless %s is decoded for one block at most", (_what, line) => {
    const { server, leaf } = compressed(false);
    const before = leaf.session.decoder!.outBytes;
    const lines = server.log.length;
    leaf.sendRaw(blocks(line, 16_000, 2_000));
    expect(leaf.session.closing).not.toBeNull();
    expect(leaf.session.decoder!.outBytes - before).toBeLessThan(40_000);
    expect(server.log.length - lines).toBeLessThan(10);
  });

  test("is not decoded further once an invalid line has closed the connection", () => {
    const { leaf } = compressed(true);
    const before = leaf.session.decoder!.outBytes;
    leaf.sendRaw(blocks("FOO\r\n", 100_000, 500));
    expect(leaf.session.closing).toBe("Parse Error");
    expect(leaf.session.decoder!.outBytes - before).toBeLessThan(110_000);
  });

  test("that ends in the middle of a chunk buffers no more than that chunk", () => {
    const { leaf } = compressed(false);
    leaf.sendRaw(Uint8Array.of(0xff, 6, 0, 0, ...bytesOf("S2sTwO"), 0x01, 0x04, 0x40, 0x00, 1, 2, 3));
    expect(leaf.ended).toBeNull();
    expect(leaf.session.decoder!.heldBytes).toBeLessThanOrEqual(4_096);
    leaf.sendRaw(new Uint8Array(5_000));
    expect(leaf.session.decoder!.heldBytes).toBeLessThanOrEqual(16_384);
    leaf.disconnect();
    expect(leaf.session.decoder!.heldBytes).toBe(0);
  });

  test("of a hub is limited in the same way until CONNECT is sent", () => {
    const compression = { mode: "s2_fast", rttThresholdsMillis: [10, 50, 100] } as const;
    const server = new TestServer({ leaf: { remotes: [{ compression }] } });
    const hub = server.rawHub();
    const end = new BytePeer(hub);
    hub.send(leafInfoOf("east", { compression: "s2_fast" }));
    end.takeBytes();
    hub.sendRaw(blocks(" ", 40_000, 1));
    expect([hub.ended, hub.session.decoder!.outBytes]).toEqual(["Parse Error", 0]);
  });
});

test("random input closes only the leaf node that sent it and never throws", () => {
  const random = new SeededRandom(7);
  const server = new TestServer({ leaf: { remotes: [{}] } });
  const client = server.client();
  client.send("SUB foo 1");
  const good = server.spoke("good");
  const chunks = [
    "LMSG",
    "HMSG",
    "LS+",
    "LS-",
    "INFO",
    "CONNECT",
    " ",
    "\r\n",
    "{",
    "}",
    "9",
    "foo",
    "|",
    "+",
  ];
  for (let round = 0; round < 400; round++) {
    const bad = [
      () => server.rawLeaf(),
      () => server.spoke("bad"),
      () => server.rawHub(),
      () => server.hub("east"),
    ][round % 4]!();
    for (let i = 0; i < 20 && bad.ended === null; i++) {
      const bytes: number[] = [];
      for (let j = below(random, 30); j >= 0; j--) {
        const chunk = chunks[below(random, chunks.length * 2)];
        bytes.push(...(chunk === undefined ? [below(random, 256)] : Buffer.from(chunk)));
      }
      bad.sendRaw(Uint8Array.from(bytes));
    }
    if (bad.ended === null) bad.disconnect();
    server.wait(32_000);
  }
  client.received();
  good.send("LMSG foo 2\r\nok");
  expect(client.received()).toEqual(["MSG foo 1 2", "ok"]);
});

test("pending bytes of a lost connection are logged and counted", () => {
  const server = new TestServer();
  const spoke = server.spoke("edge");
  spoke.send("LS+ x");
  spoke.readableBytes = 0;
  server.client().send("PUB x 5", "12345");
  spoke.disconnect();
  expect(server.logged("pending bytes on close")).toHaveLength(1);
  expect(server.core.past.lostBytes).toBe("LMSG x 5\r\n12345\r\n".length);
});

test("a subject over the fixed length limit is refused even if max_control_line allows it", () => {
  const limits = { pendingMax: 1e6, maxControlLine: 1_000_000 };
  const server = new TestServer({ leaf: { limits } });
  const spoke = server.spoke("edge");
  spoke.send(`LS+ ${"x".repeat(200_000)}`, "PING");
  expect(spoke.received()).toEqual(["-ERR 'Invalid Subscription'", "PONG"]);
  spoke.send(`LS- ${"x".repeat(200_000)}`, "PING");
  expect(spoke.received()).toEqual(["PONG"]);
});
