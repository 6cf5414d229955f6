// Encodes and decodes the frames of a resumable link. Specification: docs/develop/protocol/resumable-link.md.

import { LINK_CONTEXTS_MAX } from "../lib/limits.ts";
import type { Fragment } from "./queueing/fragment.ts";

export const FrameType = {
  /** An uncompressed chunk: a two-byte length, followed by that many bytes. */
  Plain: 1,
  /** Announces that the next chunk is a fragment of a message. It has a two-byte length, and then the
   *  message's channel number. Before a message's first fragment, it also has the message's size. */
  Fragment: 2,
  /** The sender's Limits, preceded by a two-byte length. */
  Limits: 3,
  /** The total number of bytes of chunk frames received so far, in eight bytes. */
  Acknowledge: 4,
  /** The dialer's first frame on a connection. It says whether the link already exists, and has the link's id
   *  and the number of bytes that the dialer has received on it. */
  Open: 5,
  /** Ends the link. One byte gives the reason. */
  End: 6,
  /** Like Plain, but compressed in context 0. Context n has the type Compressed + n. */
  Compressed: 128,
} as const;

/** The type of any frame that has a length. Only these frames are retained and sent again after an outage. */
export type ChunkFrame = number;

/** The reason codes of an End frame. */
export const End = {
  /** The sender's session is closed. */
  Closed: 0,
  /** The acceptor does not have this link, or it belongs to somebody else. */
  Unknown: 1,
  /** The peer sent something that the protocol does not allow. */
  Violation: 2,
} as const;

const ID_BYTES = 16;
export const CHUNK_HEAD_BYTES = 3;
/** Maximum bytes of a chunk in its frame. */
export const CHUNK_BYTES_MAX = 65_535;
const ACKNOWLEDGE_BYTES = 9;
export const OPEN_BYTES = 2 + ID_BYTES + 8;

/** The length of each frame's head, indexed by frame type. It is undefined for an invalid type. */
export const HEAD_BYTES: readonly (number | undefined)[] = [
  undefined,
  CHUNK_HEAD_BYTES,
  CHUNK_HEAD_BYTES,
  CHUNK_HEAD_BYTES,
  ACKNOWLEDGE_BYTES,
  OPEN_BYTES,
  2,
  ...Array<undefined>(FrameType.Compressed - FrameType.End - 1),
  ...Array<number>(LINK_CONTEXTS_MAX).fill(CHUNK_HEAD_BYTES),
];

/** How much state one end of a link is willing to hold for its peer. */
export interface Limits {
  /** The maximum total size of the messages that have arrived only in part. */
  readonly unfinishedBytesMax: number;
  /** The maximum number of compression contexts, which is at least 1. */
  readonly contextsMax: number;
}

/** The limits that apply until the peer announces its own. Every implementation supports them. */
export const INITIAL_LIMITS: Limits = { unfinishedBytesMax: 0, contextsMax: 1 };

/** The limits of a leaf node connection that accepts payloads of up to `payloadMax` bytes. All its lines
 *  belong to one account, so one context is enough. */
export function leafLimits(payloadMax: number): Limits {
  return { unfinishedBytesMax: 2 * payloadMax, contextsMax: 1 };
}

/** The body size of a Limits frame, and of a message's first Fragment frame. Both consist of one byte and an
 *  eight-byte count. */
const BODY_BYTES = 9;

export function limitsBody({ contextsMax, unfinishedBytesMax }: Limits): Uint8Array {
  return byteAndCount(contextsMax, unfinishedBytesMax);
}

/** Returns null if the body is invalid. */
export function readLimits(body: Uint8Array): Limits | null {
  if (body.length !== BODY_BYTES || body[0] === 0 || body[0]! > LINK_CONTEXTS_MAX) return null;
  return { contextsMax: body[0]!, unfinishedBytesMax: readCount(body, 1) };
}

export function fragmentBody({ channel, message, from }: Fragment): Uint8Array {
  return from === 0 ? byteAndCount(channel, message.length) : Uint8Array.of(channel);
}

/** `size` is 0 except before a first fragment. Returns null if the body is invalid. */
export function readFragment(body: Uint8Array): { readonly channel: number; readonly size: number } | null {
  if (body.length !== 1 && body.length !== BODY_BYTES) return null;
  return { channel: body[0]!, size: body.length === 1 ? 0 : readCount(body, 1) };
}

/** The content of an Open frame. */
export interface Opening {
  /** 32 hexadecimal digits. */
  readonly id: string;
  readonly exists: boolean;
  readonly received: number;
}

export function openFrame({ id, exists, received }: Opening): Uint8Array {
  const frame = Buffer.alloc(OPEN_BYTES);
  frame[0] = FrameType.Open;
  frame[1] = exists ? 1 : 0;
  frame.write(id, 2, "hex");
  writeCount(frame, 2 + ID_BYTES, received);
  return frame;
}

/** Reads a complete Open frame. Returns null for anything else. */
export function readOpening(frame: Uint8Array): Opening | null {
  if (frame[0] !== FrameType.Open || frame.length < OPEN_BYTES) return null;
  const id = Buffer.from(frame.subarray(2, 2 + ID_BYTES)).toString("hex");
  return { id, exists: frame[1] === 1, received: readCount(frame, 2 + ID_BYTES) };
}

export function acknowledgeFrame(received: number): Uint8Array {
  return byteAndCount(FrameType.Acknowledge, received);
}

export function endFrame(reason: number): Uint8Array {
  return Uint8Array.of(FrameType.End, reason);
}

function byteAndCount(byte: number, count: number): Uint8Array {
  const bytes = new Uint8Array(BODY_BYTES);
  bytes[0] = byte;
  writeCount(bytes, 1, count);
  return bytes;
}

/** Writes a count of eight bytes, big-endian. */
function writeCount(target: Uint8Array, at: number, count: number): void {
  for (let i = 7, left = count; i >= 0; i--, left = Math.floor(left / 256)) target[at + i] = left % 256;
}

/** Reads a big-endian count of eight bytes. Values above 2^53 lose precision, but no link sends that much, so
 *  they are refused as invalid anyway. */
export function readCount(buf: Uint8Array, at: number): number {
  let count = 0;
  for (let i = 0; i < 8; i++) count = count * 256 + buf[at + i]!;
  return count;
}
