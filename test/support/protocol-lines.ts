// Random valid lines of each protocol with their expected results, written independently of the parser.

import * as fc from "fast-check";
import { hashBytes, hashStart } from "../../src/lib/hash.ts";
import { bytes, joined, latin } from "./bytes.ts";
import { isAccounted } from "./line-vectors.ts";
import { BOUND_ACCOUNT, type Protocol, type Reading, SEED } from "./readings.ts";

/** A line, its payload, and the expected result of parsing it. */
export interface Written {
  readonly bytes: Uint8Array;
  readonly expected: Reading;
}

/** Account names and their ids, as Desk interns them; "other" is unknown there. */
const ACCOUNTS: Record<string, number> = { "": BOUND_ACCOUNT, ACC: 1, $G: 2, $SYS: 3, other: 0 };

const VERBS = {
  client: { message: "PUB", headed: "HPUB", add: "SUB", remove: "UNSUB" },
  gateway: { message: "RMSG", headed: "HMSG", add: "RS+", remove: "RS-" },
  route: { message: "RMSG", headed: "HMSG", add: "RS+", remove: "RS-" },
  leaf: { message: "LMSG", headed: "HMSG", add: "LS+", remove: "LS-" },
} as const;

const CONTROL = {
  INFO: "Info",
  CONNECT: "Connect",
  "-ERR": "Err",
  PING: "Ping",
  PONG: "Pong",
  "+OK": "Ok",
} as const;

/** `+` and `|` alone are markers in the line and not reply subjects, so they are not generated. */
const word = fc.stringMatching(/^[a-zA-Z0-9_$*>.-]{1,24}$/);
const isPresent = (text: string): boolean => text !== "";

/** How a line is written: the text between its words, its end, and the case of its verb. */
const look = fc.record({
  gap: fc.oneof({ weight: 6, arbitrary: fc.constant(" ") }, fc.constantFrom("  ", "\t", " \t ", "\t\t")),
  end: fc.oneof({ weight: 6, arbitrary: fc.constant("\r\n") }, fc.constantFrom("\n", " \r\n", "\t\n")),
  lower: fc.oneof({ weight: 4, arbitrary: fc.constant(false) }, fc.constant(true)),
});

type Look = typeof look extends fc.Arbitrary<infer L> ? L : never;

const lineOf = (verb: string, args: readonly string[], { gap, end, lower }: Look): string =>
  [lower ? verb.toLowerCase() : verb, ...args].join(gap) + end;

/** The account that a line names, if the protocol names one. */
const accountOf = (protocol: Protocol) =>
  fc.constantFrom(...(isAccounted(protocol) ? ["ACC", "$G", "$SYS", "other"] : [""]));

function message(protocol: Protocol): fc.Arbitrary<Written> {
  return fc
    .record({
      account: accountOf(protocol),
      subject: word,
      reply: fc.option(word, { nil: "", freq: 2 }),
      queues: fc.oneof(
        { weight: 2, arbitrary: fc.constant([]) },
        fc.array(word, { maxLength: protocol === "client" ? 0 : 3 }),
      ),
      header: fc.option(fc.uint8Array({ maxLength: 40 }), { nil: null, freq: 2 }),
      body: fc.uint8Array({ maxLength: 80 }),
      look,
      zeros: fc.constantFrom("", "", "", "0", "000"),
    })
    .map(({ account, subject, reply, queues, header, body, look, zeros }) => {
      const payload = joined([header ?? new Uint8Array(0), body]);
      const mark = queues.length === 0 ? "" : reply === "" ? "|" : "+";
      const sizes = [header === null ? "" : `${header.length}`, `${zeros}${payload.length}`].filter(
        isPresent,
      );
      const { message, headed } = VERBS[protocol];
      const args = [account, subject, mark, reply, ...queues, ...sizes].filter(isPresent);
      const line = lineOf(header === null ? message : headed, args, look);
      const rest = `${look.end}${latin(payload)}\r\n`;
      const onward = [subject, mark, reply, ...queues, ...sizes].filter(isPresent).join(look.gap) + rest;
      const start = hashStart(SEED, ACCOUNTS[account]!);
      return {
        bytes: joined([bytes(line), payload, bytes("\r\n")]),
        expected: {
          op: "Message" as const,
          account: ACCOUNTS[account]!,
          accountText: account,
          subject,
          reply,
          queues: queues.join(look.gap),
          headerBytes: header?.length ?? -1,
          payload: latin(payload),
          hash: hashBytes(start, bytes(subject), 0, subject.length),
          canonical: false,
          onward,
          tailCanonical: false,
          tail: sizes.join(look.gap) + rest,
        },
      };
    });
}

function interest(protocol: Protocol): fc.Arbitrary<Written> {
  return fc
    .record({
      added: fc.boolean(),
      account: accountOf(protocol),
      subject: word,
      queue: fc.option(word, { nil: "" }),
      weight: fc.integer({ min: 1, max: 999_999_999 }),
      look,
    })
    .map(({ added, account, subject, queue, weight, look }) => {
      const op = added ? ("Subscribe" as const) : ("Unsubscribe" as const);
      const isWeighted = added && queue !== "";
      const last = protocol === "client" || isWeighted ? `${weight}` : "";
      const args = [account, subject, queue, last].filter(isPresent);
      // UNSUB takes at most two arguments.
      if (protocol === "client" && !added) args.length = Math.min(args.length, 2);
      const expected =
        protocol === "client"
          ? { op, args: args.join(" ") }
          : { op, accountText: account, subject, queue, weight: isWeighted ? weight : 1 };
      const { add, remove } = VERBS[protocol];
      return { bytes: bytes(lineOf(added ? add : remove, args, look)), expected };
    });
}

function control(protocol: Protocol): fc.Arbitrary<Written> {
  const verbs = protocol === "gateway" ? { ...CONTROL, "A+": "AccountAdd", "A-": "AccountRemove" } : CONTROL;
  return fc
    .record({ verb: fc.constantFrom(...Object.entries(verbs)), args: word, look })
    .map(({ verb: [verb, op], args, look }) => {
      const isBare = verb === "PING" || verb === "PONG" || verb === "+OK";
      const said = isBare ? "" : verb === "INFO" || verb === "CONNECT" ? `{"name": "${args}"}` : args;
      return { bytes: bytes(lineOf(verb, [said].filter(isPresent), look)), expected: { op, args: said } };
    });
}

/** A random valid stream of lines, most of them messages. */
export function anyLines(protocol: Protocol): fc.Arbitrary<Written[]> {
  return fc.array(
    fc.oneof(
      { weight: 4, arbitrary: message(protocol) },
      { weight: 2, arbitrary: interest(protocol) },
      { weight: 1, arbitrary: control(protocol) },
    ),
    { minLength: 1, maxLength: 8 },
  );
}

/** Characters of the protocols, which a parser accepts for longer than others. */
const alphabet = fc.constantFrom(...bytes("RLMSGHPUBINACO+-|019 \t\r\n{}\0\u00ff"));

/** Invalid input: characters of the protocols, any bytes, or valid lines with some changed bytes. */
export function anyGarbage(protocol: Protocol): fc.Arbitrary<Uint8Array> {
  const change = fc.tuple(fc.nat(2_000), fc.oneof(alphabet, fc.nat(255)));
  return fc.oneof(
    fc.uint8Array({ maxLength: 300 }),
    fc.array(alphabet, { maxLength: 300 }).map((list) => Uint8Array.from(list)),
    fc.tuple(anyLines(protocol), fc.array(change, { maxLength: 4 })).map(([lines, changes]) => {
      const whole = joined(lines.map(({ bytes }) => bytes));
      for (const [at, byte] of changes) whole[at % whole.length] = byte;
      return whole;
    }),
  );
}
