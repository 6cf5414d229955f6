// The layers that can lie between a hostile peer's lines and its socket: S2, WebSocket frames, and the frames
// of a resumable link.

import { constants, deflateRawSync, inflateRawSync } from "node:zlib";
import { LINK_CONTEXTS_MAX, S2_BLOCK_BYTES_MAX } from "../../../src/lib/limits.ts";
import { S2Decoder } from "../../../src/protocol/s2/s2-decoder.ts";
import { S2Encoder } from "../../../src/protocol/s2/s2-encoder.ts";
import { PLAIN_BYTES_MAX, ZstdEncoder } from "../../../src/wan/compression/zstd.ts";
import {
  acknowledgeFrame,
  CHUNK_HEAD_BYTES,
  endFrame,
  FrameType,
  HEAD_BYTES,
  limitsBody,
  openFrame,
} from "../../../src/wan/frame.ts";
import { ChunkReader } from "../../../src/wan/resumption/chunk-reader.ts";
import { S2_IDENTIFIER, s2Bomb, s2Chunk } from "../../lab/raw/s2.ts";
import type { Extremes } from "./extremes.ts";

/** The peer, as its codec sees it. */
export interface CodecHost {
  /** Sends bytes as they are. */
  write(bytes: Uint8Array): void;
  /** Takes decoded bytes. */
  read(plain: Uint8Array): void;
}

export interface Codec {
  readonly name: string;
  send(plain: Uint8Array): void;
  receive(chunk: Uint8Array): void;
  /** Returns a frame of this layer with extreme values, which may be invalid. */
  extremeFrame(extremes: Extremes): Uint8Array;
}

function* piecesOf(bytes: Uint8Array, size: number): Generator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

export class S2Codec implements Codec {
  readonly name = "S2";
  readonly #encoder = new S2Encoder("s2_fast");
  readonly #decoder = new S2Decoder(S2_BLOCK_BYTES_MAX);
  /** A server that refuses the connection before it begins to compress sends a plain -ERR. */
  #isRefused: boolean | undefined;

  constructor(private readonly host: CodecHost) {}

  send(plain: Uint8Array): void {
    const out = Buffer.allocUnsafe(this.#encoder.maxBytes(plain.length));
    this.host.write(Buffer.from(out.subarray(0, this.#encoder.encode(plain, 0, plain.length, out, 0))));
  }

  receive(chunk: Uint8Array): void {
    this.#isRefused ??= chunk[0] === "-".charCodeAt(0);
    if (this.#isRefused) return;
    const fault = this.#decoder.feed(chunk, (plain) => this.host.read(plain));
    if (fault !== null) throw new Error(`a server sent invalid S2: ${fault}`);
  }

  extremeFrame(extremes: Extremes): Uint8Array {
    const { draw } = extremes;
    return draw.of([
      () => S2_IDENTIFIER,
      () => s2Chunk(0x80 + draw.below(0x7f), Buffer.alloc(extremes.length())),
      () => s2Chunk(draw.below(3), Buffer.alloc(draw.below(8))),
      () => s2Bomb(16 + extremes.length(draw.chance(5) ? S2_BLOCK_BYTES_MAX : undefined), draw.of([10, 32])),
    ])();
  }
}

const [CONTINUATION, BINARY, CLOSE, PING, PONG] = [0, 2, 8, 9, 10];
const [FINAL, DEFLATED, MASKED] = [0x80, 0x40, 0x80];
const SYNC = { finishFlush: constants.Z_SYNC_FLUSH, level: 1 };
const SYNC_TAIL = Buffer.of(0, 0, 0xff, 0xff);

/** The dialer's side of a WebSocket. Source: RFC 6455 and RFC 7692. */
export class WebSocketCodec implements Codec {
  readonly name = "WebSocket";
  #input: Buffer = Buffer.alloc(0);
  #isUpgraded = false;
  #deflated: Buffer[] | null = null;

  constructor(
    private readonly host: CodecHost,
    path: string,
    private readonly deflates: boolean,
  ) {
    const extension = deflates ? "Sec-WebSocket-Extensions: permessage-deflate\r\n" : "";
    const upgrade = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n";
    const key = `Sec-WebSocket-Key: ${btoa("sixteen bytes...")}\r\n`;
    host.write(Buffer.from(`GET ${path} HTTP/1.1\r\nHost: east\r\n${upgrade}${key}${extension}\r\n`));
  }

  send(plain: Uint8Array): void {
    const body = this.deflates ? deflateRawSync(plain, SYNC).subarray(0, -SYNC_TAIL.length) : plain;
    this.host.write(webSocketFrame(FINAL | BINARY | (this.deflates ? DEFLATED : 0), body));
  }

  receive(chunk: Uint8Array): void {
    this.#input = Buffer.concat([this.#input, chunk]);
    if (!this.#isUpgraded) {
      const end = this.#input.indexOf("\r\n\r\n");
      if (end < 0) return;
      this.#isUpgraded = true;
      this.#input = this.#input.subarray(end + 4);
    }
    while (this.#readFrame());
  }

  #readFrame(): boolean {
    const input = this.#input;
    const [first = 0, short = 0] = input;
    const from = short < 126 ? 2 : short === 126 ? 4 : 10;
    if (input.length < from) return false;
    const to = from + (short < 126 ? short : short === 126 ? input.readUInt16BE(2) : input.readUInt32BE(6));
    if (input.length < to) return false;
    this.#input = input.subarray(to);
    if ((first & 0x0f) >= CLOSE) return true;
    if (first & DEFLATED) this.#deflated = [];
    if (this.#deflated === null) this.host.read(input.subarray(from, to));
    else this.#deflated.push(input.subarray(from, to));
    if (this.#deflated === null || !(first & FINAL)) return true;
    this.host.read(inflateRawSync(Buffer.concat([...this.#deflated, SYNC_TAIL]), SYNC));
    this.#deflated = null;
    return true;
  }

  extremeFrame(extremes: Extremes): Uint8Array {
    const { draw } = extremes;
    const control = Buffer.alloc(draw.of([0, 1, 125, 125, 126]));
    const empty = Buffer.alloc(0);
    return draw.of([
      () => webSocketFrame(FINAL | draw.of([PING, PING, PONG]), control),
      () => Buffer.concat([webSocketFrame(BINARY, empty), webSocketFrame(FINAL | CONTINUATION, empty)]),
      () => webSocketFrame(draw.below(256), Buffer.from(extremes.text(), "latin1")),
    ])();
  }
}

/** The mask is all zeros, which leaves the body as it is. */
function webSocketFrame(first: number, body: Uint8Array): Buffer {
  const { length } = body;
  const head = Buffer.alloc(length < 126 ? 6 : length < 65_536 ? 8 : 14);
  head.set([first, MASKED | (length < 126 ? length : length < 65_536 ? 126 : 127)]);
  if (length >= 65_536) head.writeUInt32BE(length, 6);
  else if (length >= 126) head.writeUInt16BE(length, 2);
  return Buffer.concat([head, body]);
}

/** One end of a resumable link. Source: resumable-link.md. */
export class ResumableCodec implements Codec {
  readonly name = "a resumable link";
  readonly #limits = { contextsMax: 4, unfinishedBytesMax: 4 * 1024 * 1024 };
  readonly #reader = new ChunkReader(
    this.#limits,
    (plain) => this.host.read(plain),
    () => false,
  );
  readonly #encoder: ZstdEncoder | null;
  #input: Buffer = Buffer.alloc(0);
  #receivedBytes = 0;
  #isRefused = false;

  /** `id` is null for the acceptor. */
  constructor(
    private readonly host: CodecHost,
    private readonly id: string | null,
    compresses: boolean,
  ) {
    this.#encoder = compresses ? new ZstdEncoder(1) : null;
    host.write(id === null ? acknowledgeFrame(0) : openFrame({ id, exists: false, received: 0 }));
    host.write(linkFrame(FrameType.Limits, limitsBody(this.#limits)));
  }

  send(plain: Uint8Array): void {
    const type = this.#encoder === null ? FrameType.Plain : FrameType.Compressed;
    for (const piece of piecesOf(plain, PLAIN_BYTES_MAX))
      this.host.write(linkFrame(type, this.#encoder?.encode(piece) ?? piece));
  }

  receive(chunk: Uint8Array): void {
    const before = this.#receivedBytes;
    this.#input = Buffer.concat([this.#input, chunk]);
    // A server that refuses the login sends plain lines.
    this.#isRefused ||= before === 0 && HEAD_BYTES[this.#input[0]!] === undefined;
    while (!this.#isRefused && this.#readFrame());
    if (this.#receivedBytes > before) this.host.write(acknowledgeFrame(this.#receivedBytes));
  }

  #readFrame(): boolean {
    const input = this.#input;
    if (input.length === 0) return false;
    const headBytes = HEAD_BYTES[input[0]!];
    if (headBytes === undefined) throw new Error(`a server sent a frame of type ${input[0]}`);
    if (input.length < headBytes) return false;
    const hasBody = headBytes === CHUNK_HEAD_BYTES;
    const to = headBytes + (hasBody ? input.readUInt16BE(1) : 0);
    if (input.length < to) return false;
    this.#input = input.subarray(to);
    if (!hasBody) return true;
    this.#receivedBytes += to;
    const fault = this.#reader.read(input[0]!, input.subarray(headBytes, to));
    if (fault !== null) throw new Error(`a server sent an invalid ${fault} on a resumable link`);
    return true;
  }

  extremeFrame(extremes: Extremes): Uint8Array {
    const { draw } = extremes;
    const number = Math.abs(extremes.number());
    const text = (): Buffer => Buffer.from(extremes.text(PLAIN_BYTES_MAX), "latin1");
    const fragment = (size: number): Buffer => {
      const body = limitsBody({ contextsMax: draw.below(256), unfinishedBytesMax: size });
      return linkFrame(FrameType.Fragment, draw.chance(80) ? body : body.subarray(0, 1));
    };
    const ping = linkFrame(FrameType.Plain, Buffer.from("PING\r\n"));
    return draw.of([
      () => Buffer.concat([fragment(draw.of([6, 6, number])), ping]),
      () => linkFrame(FrameType.Plain, Buffer.alloc(0)),
      () => linkFrame(FrameType.Compressed + draw.below(LINK_CONTEXTS_MAX), Bun.zstdCompressSync("PING\r\n")),
      () => linkFrame(draw.of([FrameType.Compressed, FrameType.Limits, draw.below(256)]), text()),
      () => acknowledgeFrame(draw.of([this.#receivedBytes, number])),
      () => openFrame({ id: this.id ?? "", exists: draw.chance(50), received: number }),
      () => endFrame(draw.below(4)),
    ])();
  }
}

function linkFrame(type: number, body: Uint8Array): Buffer {
  return Buffer.concat([Buffer.of(type, body.length >> 8, body.length & 0xff), body]);
}
