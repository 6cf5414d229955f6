import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { Op } from "../../src/protocol/op.ts";
import { verbTable } from "../../src/protocol/verbs.ts";
import { anyCuts, byteByByte, bytes, cutAt, everyCut, joined } from "../support/bytes.ts";
import { lineAt, PROTOCOLS, VECTORS, VERBS } from "../support/line-vectors.ts";
import { anyGarbage, anyLines } from "../support/protocol-lines.ts";
import {
  BOUND_ACCOUNT,
  Desk,
  type Message,
  type Protocol,
  type Reading,
  readAll,
  sense,
  takeClient,
  takeServer,
} from "../support/readings.ts";

/** A message of each protocol, after which a gateway's reader knows the account. */
const FIRST = {
  client: "PUB z 0\r\n\r\n",
  gateway: "RMSG ACC z 0\r\n\r\n",
  leaf: "LMSG z 0\r\n\r\n",
  route: "RMSG ACC z 0\r\n\r\n",
};

/** Parses the chunks with a new reader. */
function read(protocol: Protocol, ...chunks: (string | Uint8Array)[]): Reading[] {
  const take = protocol === "client" ? takeClient : takeServer;
  const parts = chunks.map((chunk) => (typeof chunk === "string" ? bytes(chunk) : chunk));
  return readAll(new Desk()[protocol](), take, parts);
}

/** The reading in the form of the vectors' results; `text` is the stream that was parsed. */
function resultOf(reading: Reading | undefined, text: string): string {
  if (reading === undefined) return "incomplete";
  if ("fault" in reading) return `${reading.fault} at ${lineAt(text, reading.offset)}`;
  if ("reply" in reading) {
    const { subject, reply, queues, headerBytes } = reading;
    return [subject, reply, queues, headerBytes].join("/");
  }
  if ("args" in reading) return `${reading.op} ${reading.args}`;
  const { op, subject, queue, weight } = reading;
  return `${op} ${[subject, queue, weight].join("/")}`;
}

describe.each(PROTOCOLS)("%s", (protocol) => {
  const vectors = VECTORS.filter((vector) => vector.protocol === protocol);

  test("each line gives its frame or fault, also after another line and however it is split", () => {
    for (const { text, result } of vectors) {
      const [reading, ...more] = read(protocol, text);
      expect([text, resultOf(reading, text), more]).toEqual([text, result, []]);
      const stream = FIRST[protocol] + text;
      const expected = read(protocol, stream);
      expect([text, expected.length, resultOf(expected[1], stream)]).toEqual([text, 2, result]);
      for (const chunks of [byteByByte(bytes(stream)), ...everyCut(bytes(stream))])
        expect(sense(read(protocol, ...chunks))).toEqual(sense(expected));
    }
  });

  test("a valid stream gives the frames that were written, however its bytes are split", async () => {
    const cutLinks = anyLines(protocol).chain((lines) =>
      fc.tuple(fc.constant(lines), anyCuts(lines.reduce((sum, { bytes }) => sum + bytes.length, 0))),
    );
    await fc.assert(
      fc.property(cutLinks, ([lines, cuts]) => {
        const whole = joined(lines.map(({ bytes }) => bytes));
        const expected = lines.map(({ expected }) => expected);
        for (const chunks of [[whole], cutAt(whole, cuts), byteByByte(whole)])
          expect(sense(read(protocol, ...chunks))).toEqual(expected);
      }),
      { numRuns: 300 },
    );
  });

  test("arguments are parsed the same with single and with additional blanks", async () => {
    const word = fc.oneof(
      fc.stringMatching(/^[a-zA-Z0-9_$.+|-]{1,12}$/),
      fc.constantFrom("|", "+", "0", "12"),
    );
    const verb = fc.constantFrom(...VERBS[protocol]);
    await fc.assert(
      fc.property(verb, fc.array(word, { maxLength: 6 }), (verb, words) => {
        const [plain, other] = ["", " "].map((blank) => {
          const line = `${[verb, ...words, "12"].join(" ")}${blank}\r\n`;
          return read(protocol, `${line}hello, world\r\n`).map((reading) => ({
            ...reading,
            onward: "",
            tail: "",
          }));
        });
        expect(sense(plain!)).toEqual(sense(other!));
      }),
      { numRuns: 1_000 },
    );
  });

  test("the text of a canonical frame can be forwarded unchanged", async () => {
    let [canonical, tails] = [0, 0];
    await fc.assert(
      fc.property(anyLines(protocol), (lines) => {
        for (const reading of read(protocol, joined(lines.map(({ bytes }) => bytes)))) {
          if (!("canonical" in reading)) continue;
          const { subject, reply, queues, headerBytes, payload, onward, tail } = reading;
          const isHeaded = headerBytes >= 0;
          const sizes = `${isHeaded ? `${headerBytes} ` : ""}${/(\d+)\r\n/.exec(tail)?.[1]}`;
          if (reading.tailCanonical) expect(tail).toBe(`${sizes}\r\n${payload}\r\n`);
          if (reading.canonical) expect(onward).toBe(`${subject} ${reply === "" ? "" : `${reply} `}${tail}`);
          if (reading.canonical) expect([queues, isHeaded, reading.tailCanonical]).toEqual(["", false, true]);
          canonical += reading.canonical ? 1 : 0;
          tails += reading.tailCanonical ? 1 : 0;
        }
      }),
      { numRuns: 500 },
    );
    expect(canonical).toBeGreaterThan(50);
    expect(tails).toBeGreaterThan(canonical);
  });

  test("random input never throws, uses limited memory, and gives one result however it is split", async () => {
    const take = protocol === "client" ? takeClient : takeServer;
    await fc.assert(
      fc.property(anyGarbage(protocol), anyCuts(300), (whole, cuts) => {
        const limited = () => {
          const reader = new Desk()[protocol](5_000);
          reader.lineMax = 120;
          return reader;
        };
        const expected = sense(readAll(limited(), take, [whole]));
        for (const chunks of [cutAt(whole, cuts), byteByByte(whole)]) {
          const held = limited();
          expect(sense(readAll(held, take, chunks))).toEqual(expected);
          expect(held.heldBytes).toBeLessThan(2 * (5_000 + 200));
        }
      }),
      { numRuns: 400 },
    );
  });

  test("messages that are not allowed yet are refused before their payload is received", () => {
    const reader = new Desk()[protocol]();
    reader.messageFault = "message-early";
    const line = FIRST[protocol].replace(" 0\r\n\r\n", " 999\r\n");
    expect(readAll(reader, takeServer, [bytes(line)])).toEqual([
      { op: "Broken", fault: "message-early", offset: 0 },
    ]);
  });
});

test("an unknown account has id 0 and its name as text", () => {
  expect(read("gateway", "RMSG nobody a 2\r\nhi\r\nRMSG nobody a 2\r\nhi\r\n")).toMatchObject([
    { account: 0, accountText: "nobody" },
    { account: 0, accountText: "nobody" },
  ]);
});

test("an account with a common prefix is a different account", () => {
  const names = ["ACC", "ACCX", "AC", "ACC"];
  const readings = read("gateway", names.map((name) => `RMSG ${name} a 0\r\n\r\n`).join("")) as Message[];
  expect(readings.map(({ account }) => account)).toEqual([1, 0, 0, 1]);
});

test("after a change of the connection's account, messages are parsed for the new one", () => {
  const reader = new Desk().leaf();
  const chunk = bytes("LMSG a 2\r\nhi\r\nHMSG a 0 2\r\nhi\r\n");
  const before = readAll(reader, takeServer, [chunk]) as Message[];
  reader.bind(9);
  const after = readAll(reader, takeServer, [chunk]) as Message[];
  expect([...before, ...after].map(({ account }) => account)).toEqual([BOUND_ACCOUNT, BOUND_ACCOUNT, 9, 9]);
  expect(after[0]!.hash).toBe(after[1]!.hash);
  expect(after[0]!.hash).not.toBe(before[0]!.hash);
});

test("the reader can parse another protocol with another table of verbs", () => {
  // The lines of routes that name the origin cluster of a leaf node. Source: route.md §3, §4.
  const routes = verbTable({
    LMSG: { op: Op.Message, names: ["origin", "account", "subject"], queues: true, sizes: 2 },
    "LS+": { op: Op.Subscribe, names: ["origin", "account", "subject"], counts: [3, 5] },
  });
  const text = "LMSG SPC ACC a + re q1 q2 0 2\r\nhi\r\nLS+ SPC ACC a q 3\r\n";
  expect(readAll(new Desk().reader(routes), takeServer, [bytes(text)])).toMatchObject([
    { accountText: "ACC", subject: "a", reply: "re", queues: "q1 q2", headerBytes: 0, payload: "hi" },
    { accountText: "ACC", subject: "a", queue: "q", weight: 3 },
  ]);
});

test("a truncated message has the start of its payload, and the rest is never read as lines", () => {
  const stream = bytes("LMSG a 14\r\n0123\r\nPING\r\n45\r\nHMSG b 6 6\r\nheader\r\nLMSG c 4\r\nlast\r\n");
  for (const chunks of [byteByByte(stream), ...everyCut(stream)]) {
    const reader = new Desk().leaf(4);
    const sizes: number[] = [];
    reader.onTruncated = (size) => void sizes.push(size);
    expect(readAll(reader, takeServer, chunks)).toMatchObject([
      { subject: "a", payload: "0123" },
      { subject: "b", payload: "head", headerBytes: 4 },
      { subject: "c", payload: "last" },
    ]);
    expect(sizes).toEqual([14, 6]);
  }
});
