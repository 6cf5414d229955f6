// A payload carries a checksum of all its bytes, its index and its subject, so that a receiver can tell a
// damaged or misdelivered message from its own.

import { seededBytes } from "../../seed.ts";
import type { PlannedApplication } from "./plan.ts";

const CHECKSUM_AT = 0;
const INDEX_AT = 4;
const SUBJECT_AT = 8;
const HEADER_BYTES = 12;
const TEXT = '{"order":4711,"status":"shipped","region":"eu-west"}';

type Content = Pick<PlannedApplication, "payloadBytes" | "isCompressible">;

/** Without `content`, the payload has only its 12 bytes of header. */
export function seal(subject: string, index: number, content?: Content): Buffer {
  const { payloadBytes = HEADER_BYTES, isCompressible = true } = content ?? {};
  const payload = isCompressible ? Buffer.alloc(payloadBytes, TEXT) : seededBytes(payloadBytes);
  payload.writeInt32LE(index, INDEX_AT);
  payload.writeUInt32LE(Bun.hash.crc32(subject), SUBJECT_AT);
  payload.writeUInt32LE(Bun.hash.crc32(payload.subarray(INDEX_AT)), CHECKSUM_AT);
  return payload;
}

/** Returns the index with which the payload was sealed for this subject, or else what is wrong. */
export function open(subject: string, bytes: Uint8Array): number | "a damaged payload" | "a wrong receiver" {
  const payload = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (payload.length < HEADER_BYTES) return "a damaged payload";
  if (payload.readUInt32LE(CHECKSUM_AT) !== Bun.hash.crc32(payload.subarray(INDEX_AT)))
    return "a damaged payload";
  if (payload.readUInt32LE(SUBJECT_AT) !== Bun.hash.crc32(subject)) return "a wrong receiver";
  return payload.readInt32LE(INDEX_AT);
}
