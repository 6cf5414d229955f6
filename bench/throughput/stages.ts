// What the minimal relay does with the bytes of a connection. Each stage uses the tunnel's own code, and
// includes all stages before it.

import { constants, createZstdCompress, createZstdDecompress } from "node:zlib";
import { Crossing } from "../../src/access/border/traffic-meter.ts";
import { Arena } from "../../src/lib/arena.ts";
import { textOf } from "../../src/lib/bytes.ts";
import { NameTable } from "../../src/lib/intern.ts";
import { ACCOUNT_COUNT_MAX, LINK_CONTEXTS_MAX, SERVER_PAYLOAD_BYTES } from "../../src/lib/limits.ts";
import type { ZlibCodec } from "../../src/lib/zlib-codec.ts";
import { Interval } from "../../src/monitoring/status/traffic/interval.ts";
import { Frame } from "../../src/protocol/frame.ts";
import { LineReader } from "../../src/protocol/line-reader.ts";
import { OP_VERBS, Op } from "../../src/protocol/op.ts";
import { GATEWAY } from "../../src/protocol/verbs.ts";
import { copyLine, copyMessage } from "../../src/tunnel/lines/copy.ts";
import { EncoderPool } from "../../src/wan/compression/compression.ts";
import { FAST_LEVEL } from "../../src/wan/compression/compression-level.ts";
import { LineOwners } from "../../src/wan/compression/line-owners.ts";
import { PLAIN_BYTES_MAX } from "../../src/wan/compression/zstd.ts";
import { DirtyList, Egress } from "../../src/wan/queueing/egress.ts";
import { ChunkReader } from "../../src/wan/resumption/chunk-reader.ts";
import { ChunkWriter } from "../../src/wan/resumption/chunk-writer.ts";
import { ResumableLink } from "../../src/wan/resumption/resumable-link.ts";

export const STAGES = [
  "minimal relay",
  "parsing",
  "copying",
  "account boundaries",
  "framing",
  "resend buffer",
  "metering",
] as const;

export type Stage = (typeof STAGES)[number];

export interface PipeSettings {
  readonly stage: Stage;
  readonly compresses: boolean;
}

/** Takes bytes, which are valid only during the call. */
export type Pipe = (bytes: Uint8Array) => void;

/** Takes buf[from, to), which holds whole lines. */
type LinePipe = (buf: Uint8Array, from: number, to: number) => void;

/** The parameters of a tunnel on a link that is not congested. */
const PARAMS = { [constants.ZSTD_c_compressionLevel]: FAST_LEVEL, [constants.ZSTD_c_windowLog]: 17 };
const OUT = new Uint8Array(1 << 20);

const HOST = {
  frame: new Frame(),
  arena: new Arena(),
  accounts: new NameTable(1, ACCOUNT_COUNT_MAX),
  seed: 1,
};
const METER = new Interval(HOST.accounts, HOST.seed, 0);
const isSystem = (): boolean => false;

function includes({ stage }: PipeSettings, other: Stage): boolean {
  return STAGES.indexOf(stage) >= STAGES.indexOf(other);
}

/** Returns the pipes for the input of both sockets of one connection. */
export function pipesOf(settings: PipeSettings, toWan: Pipe, toServer: Pipe) {
  const received = parsing(settings, (buf, from, to) => toServer(buf.subarray(from, to)));
  const { send, fromWan } = (includes(settings, "resend buffer") ? resumable : plain)(
    settings,
    toWan,
    received,
  );
  return { fromServer: parsing(settings, send), fromWan };
}

/** The stages that both the sending and the receiving tunnel have. */
function parsing(settings: PipeSettings, next: LinePipe): Pipe {
  if (!includes(settings, "parsing")) return (bytes) => next(bytes, 0, bytes.length);
  const { frame, arena, accounts } = HOST;
  const reader = new LineReader(GATEWAY, HOST);
  reader.payloadMax = SERVER_PAYLOAD_BYTES;
  const egress = new Egress(arena, new DirtyList(), Number.POSITIVE_INFINITY);
  const [copies, meters] = [includes(settings, "copying"), includes(settings, "metering")];
  return (bytes) => {
    reader.feed(bytes);
    for (let op = reader.next(); op !== Op.Starved; op = reader.next()) {
      if (op === Op.Broken) throw new Error(reader.fault);
      if (op === Op.Message) {
        frame.account ||= accounts.internBytes(frame.buf, frame.accountFrom, frame.accountTo, 0);
        if (meters) METER.count(Crossing.Written, "west", frame.account, frame, 1);
        if (copies) copyMessage(frame, egress);
      } else if (copies) copyProtocolLine(op, frame, egress);
    }
    if (!copies) return next(bytes, 0, bytes.length);
    for (let block = egress.head(); block !== null; block = egress.head()) {
      next(block.buf, block.from, block.to);
      egress.consumed(block.to - block.from);
    }
  };
}

function copyProtocolLine(op: Op, frame: Frame, egress: Egress): void {
  if (op >= Op.Subscribe) copyLine(op, frame, egress);
  else egress.text(`${`${OP_VERBS[op]} ${textOf(frame.buf, frame.lineFrom, frame.lineTo)}`.trim()}\r\n`);
}

/** Sends the bytes as they are, or as one zstd stream. */
function plain(settings: PipeSettings, toWan: Pipe, received: Pipe) {
  const { compresses } = settings;
  const encode = compresses ? coding(createZstdCompress({ params: PARAMS }), toWan) : toWan;
  const owners = compresses && includes(settings, "account boundaries") ? new LineOwners(isSystem) : null;
  const chunkBytes = includes(settings, "framing") ? PLAIN_BYTES_MAX : Number.POSITIVE_INFINITY;
  const send: LinePipe = (buf, from, to) => {
    for (let at = from, end = from; at < to; at = end) {
      end = Math.min(to, at + chunkBytes);
      if (owners !== null) end = owners.readRun(buf, at, end);
      encode(buf.subarray(at, end));
    }
  };
  return { send, fromWan: compresses ? coding(createZstdDecompress(), received) : received };
}

function coding(stream: object, next: Pipe): Pipe {
  const { _handle: handle, _writeState: state } = stream as ZlibCodec;
  return (bytes) => {
    for (let left = bytes.length, room = 0; room === 0; ) {
      handle.writeSync(constants.ZSTD_e_flush, bytes, bytes.length - left, left, OUT, 0, OUT.length);
      [room, left] = [state[0]!, state[1]!];
      if (room < OUT.length) next(OUT.subarray(0, OUT.length - room));
    }
  };
}

/** Sends the bytes over a resumable link, with a compression context for each account. */
function resumable({ compresses }: PipeSettings, toWan: Pipe, received: Pipe) {
  const link = new ResumableLink("0".repeat(32), Number.POSITIVE_INFINITY);
  const writer = new ChunkWriter(link, isSystem, new EncoderPool());
  const reader = new ChunkReader(
    { unfinishedBytesMax: 0, contextsMax: LINK_CONTEXTS_MAX },
    received,
    () => false,
  );
  writer.compression.contextsMax = LINK_CONTEXTS_MAX;
  link.accepted(0);
  const flush = (): void => {
    for (let head = link.head(); head !== null; head = link.head()) {
      toWan(head);
      link.consumed(head.length);
    }
  };
  const send: LinePipe = (buf, from, to) => {
    for (let at = from; at < to; at += PLAIN_BYTES_MAX) {
      writer.write(buf, at, Math.min(to, at + PLAIN_BYTES_MAX), compresses ? FAST_LEVEL : 0);
      flush();
    }
  };
  const fromWan: Pipe = (bytes) => {
    const ending = link.feed(bytes, (frame, body) => reader.read(frame, body));
    if (ending !== null) throw new Error(`the link has ended: ${ending}`);
    flush();
  };
  return { send, fromWan };
}
