// The results of a parser as plain values that can be compared, copied from the frame before the next line is
// parsed.

import { Arena } from "../../src/lib/arena.ts";
import { NameTable } from "../../src/lib/intern.ts";
import type { FaultName } from "../../src/protocol/fault.ts";
import { Frame } from "../../src/protocol/frame.ts";
import { LineReader } from "../../src/protocol/line-reader.ts";
import { Op } from "../../src/protocol/op.ts";
import { CLIENT, GATEWAY, LEAF, ROUTE, type Verb } from "../../src/protocol/verbs.ts";
import { latin } from "./bytes.ts";

export const SEED = 0x5eed;
export type Protocol = "client" | "gateway" | "leaf" | "route";
/** The account of connections whose lines do not name one. */
export const BOUND_ACCOUNT = 1;
const SERVER_PAYLOAD_MAX = 64 * 1024 * 1024;
const POOL_BYTES = 1024 * 1024;
/** Shared by all tests of a file: a parser must work whatever the arena contains. */
const arena = new Arena(POOL_BYTES);

/** The state that all parsers of one server share. */
export class Desk {
  readonly frame = new Frame();
  readonly accounts = new NameTable(SEED, 1_000);

  constructor(accounts: readonly string[] = ["ACC", "$G", "$SYS"]) {
    for (const name of accounts) this.accounts.intern(name);
  }

  gateway(payloadMax = SERVER_PAYLOAD_MAX): LineReader {
    return this.reader(GATEWAY, payloadMax);
  }

  route(payloadMax = SERVER_PAYLOAD_MAX): LineReader {
    return this.reader(ROUTE, payloadMax);
  }

  client(payloadMax = 1024 * 1024): LineReader {
    const reader = this.reader(CLIENT, payloadMax);
    reader.lineMax = 4096;
    reader.bind(BOUND_ACCOUNT);
    return reader;
  }

  leaf(payloadMax = SERVER_PAYLOAD_MAX): LineReader {
    const reader = this.reader(LEAF, payloadMax);
    reader.bind(BOUND_ACCOUNT);
    return reader;
  }

  reader(verbs: readonly Verb[], payloadMax = SERVER_PAYLOAD_MAX): LineReader {
    const { frame, accounts } = this;
    const reader = new LineReader(verbs, { frame, accounts, arena, seed: SEED });
    reader.payloadMax = payloadMax;
    return reader;
  }
}

const NAMES = new Map<number, string>(Object.entries(Op).map(([name, op]) => [op, name]));

export interface Message {
  op: "Message";
  account: number;
  accountText: string;
  subject: string;
  reply: string;
  queues: string;
  headerBytes: number;
  payload: string;
  hash: number;
  canonical: boolean;
  /** [subjectFrom, end): the part that may be forwarded unchanged if the frame is canonical. */
  onward: string;
  tailCanonical: boolean;
  /** [sizesFrom, end): the same for tailCanonical. */
  tail: string;
}

/** RS+, RS-, LS+ or LS-. */
export interface Interest {
  op: "Subscribe" | "Unsubscribe";
  accountText: string;
  subject: string;
  queue: string;
  weight: number;
}

export interface Line {
  op: string;
  args: string;
}

export interface Fault {
  op: "Broken";
  fault: FaultName;
  offset: number;
}

export type Reading = Message | Interest | Line | Fault;

export type Take = (op: Op, reader: LineReader) => Reading;

/** Reads lines between servers. */
export const takeServer: Take = (op, reader) => {
  const isInterest = op === Op.Subscribe || op === Op.Unsubscribe;
  return isInterest ? takeInterest(op, reader.frame) : takeClient(op, reader);
};

/** Reads client lines, with the arguments of SUB and UNSUB as words. */
export const takeClient: Take = (op, reader) => {
  const { frame, fault } = reader;
  if (op === Op.Broken) return { op: "Broken", fault, offset: reader.where("peer").offset };
  if (op === Op.Message) return takeMessage(frame);
  const { buf, tokens, tokenCount, lineFrom, lineTo } = frame;
  if (op !== Op.Subscribe && op !== Op.Unsubscribe)
    return { op: NAMES.get(op)!, args: latin(buf, lineFrom, lineTo) };
  const words = Array.from({ length: tokenCount }, (_, i) => latin(buf, tokens[i * 2], tokens[i * 2 + 1]));
  return { op: NAMES.get(op)!, args: words.join(" ") };
};

function takeMessage(frame: Frame): Message {
  const { buf } = frame;
  return {
    op: "Message",
    account: frame.account,
    accountText: latin(buf, frame.accountFrom, frame.accountTo),
    subject: latin(buf, frame.subjectFrom, frame.subjectTo),
    reply: latin(buf, frame.replyFrom, frame.replyTo),
    queues: latin(buf, frame.queuesFrom, frame.queuesTo),
    headerBytes: frame.headerBytes,
    payload: latin(buf, frame.payloadFrom, frame.payloadFrom + frame.size),
    hash: frame.hash,
    canonical: frame.canonical,
    onward: latin(buf, frame.subjectFrom, frame.end),
    tailCanonical: frame.tailCanonical,
    tail: latin(buf, frame.sizesFrom, frame.end),
  };
}

function takeInterest(op: Op, frame: Frame): Interest {
  const { buf } = frame;
  return {
    op: op === Op.Subscribe ? "Subscribe" : "Unsubscribe",
    accountText: latin(buf, frame.accountFrom, frame.accountTo),
    subject: latin(buf, frame.subjectFrom, frame.subjectTo),
    queue: latin(buf, frame.queuesFrom, frame.queuesTo),
    weight: frame.weight,
  };
}

const IN_PLACE = (): boolean => false;

/** Parses one chunk until the parser needs more data or reports a fault. Overwrites the chunk afterwards, to
 *  find references to it. `stages` decides before each frame whether the input moves to the arena. */
export function readChunk(reader: LineReader, take: Take, chunk: Uint8Array, stages = IN_PLACE): Reading[] {
  const out: Reading[] = [];
  const next = (): Op => {
    if (stages()) reader.stage();
    return reader.next();
  };
  reader.feed(chunk);
  for (let op = next(); op !== Op.Starved; op = next()) {
    out.push(take(op, reader));
    // A fault is described while its chunk is still valid.
    if (op === Op.Broken) return out;
  }
  chunk.fill(0x21);
  return out;
}

/** The results of all these chunks, up to the first fault. */
export function readAll(
  reader: LineReader,
  take: Take,
  chunks: readonly Uint8Array[],
  stages = IN_PLACE,
): Reading[] {
  const out: Reading[] = [];
  for (const chunk of chunks) {
    out.push(...readChunk(reader, take, chunk.slice(), stages));
    if (out.at(-1)?.op === "Broken") break;
  }
  return out;
}

/** Removes fields that depend on how a line was parsed and not on its content. */
export function sense(readings: readonly Reading[]): Reading[] {
  return readings.map((reading) =>
    "canonical" in reading ? { ...reading, canonical: false, tailCanonical: false } : reading,
  );
}
