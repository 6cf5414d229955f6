// The messages of the sidecar suite, and the record of each: when it left, and whether it arrived once and
// unchanged. A message carries its number in a header, and the number selects its subject and payload.

import { seeded } from "../../test/corpus/s2/generate/traffic.ts";
import { histogram, type Packed, packed, record } from "../lib/histogram.ts";
import { payloadOf } from "../lib/payloads.ts";
import type { Connection } from "./connection.ts";

const SUBJECT_COUNT = 10_000;
/** A prime, so that a subject gets different payloads. Together 11 MB, far more than a compressor sees. */
const PAYLOAD_COUNT = 10_007;
const [JSON_BYTES_MIN, JSON_BYTES_MAX] = [200, 2_000];
const [NOISE_COUNT, NOISE_BYTES] = [61, 64 << 10];

const ID_DIGITS = 8;
const BEFORE_ID = "NATS/1.0\r\nMessage-Id: ";
const AFTER_ID = "\r\nContent-Type: application/json\r\n\r\n";
const HEADER_BYTES = BEFORE_ID.length + ID_DIGITS + AFTER_ID.length;
const CRLF_BYTES = 2;

/** More than can be under way. A power of two. */
const SLOT_COUNT = 1 << 20;
const NONE = -1;

const next = seeded(1);
const bodyOf = (payload: string): Buffer => Buffer.from(`${AFTER_ID}${payload}\r\n`, "latin1");
/** What follows the number, up to the end of the operation. */
const JSON_BODIES = Array.from({ length: PAYLOAD_COUNT }, (_, at) =>
  bodyOf(payloadOf("json", JSON_BYTES_MIN + (next() % (JSON_BYTES_MAX - JSON_BYTES_MIN + 1)), at)),
);
const NOISE_BODIES = Array.from({ length: NOISE_COUNT }, (_, at) =>
  bodyOf(payloadOf("random", NOISE_BYTES, at)),
);
const SUBJECT_ENDS = Array.from(
  { length: SUBJECT_COUNT },
  (_, at) => `shop${at % 100}.${100_000 + 89 * at}.updated`,
);

/** The last three words of the subject of a message: all 10,000 in turn, in an order without locality. */
export function subjectEndOf(id: number): string {
  return SUBJECT_ENDS[(id * 7_919) % SUBJECT_COUNT]!;
}

export function idText(id: number): string {
  return id.toString(16).padStart(ID_DIGITS, "0");
}

/** The number at the end of a reply subject. */
export function idOfReply(subject: string): number {
  return Number.parseInt(subject.slice(-ID_DIGITS), 16);
}

export class Ledger {
  isNoise = false;
  /** Publications that have neither arrived nor been answered, by the index of their region. */
  readonly underWay = [0, 0];
  /** Messages that have crossed, requests and responses alike, and their bytes of headers and payload. */
  crossedCount = 0;
  crossedBytes = 0;
  closedCount = 0;
  duplicatedCount = 0;
  changedCount = 0;
  #nextId = 0;
  /** Messages before this one were counted as lost, or belong to an earlier round. */
  #firstId = 0;
  readonly #sentMillis = new Float64Array(SLOT_COUNT);
  readonly #origin = new Int8Array(SLOT_COUNT).fill(NONE);
  readonly #latency = histogram();

  /** Returns the number of a new publication. */
  open(origin: number, nowMillis: number): number {
    const id = this.#nextId++;
    this.#sentMillis[id % SLOT_COUNT] = nowMillis;
    this.#origin[id % SLOT_COUNT] = origin;
    this.underWay[origin]!++;
    return id;
  }

  /** `address` is the subject, and the reply subject after a space if there is one. */
  publish(connection: Connection, address: string, id: number): void {
    const line = `HPUB ${address} ${HEADER_BYTES} ${this.sizeOf(id)}\r\n`;
    connection.write(`${line}${BEFORE_ID}${idText(id)}`, this.#bodyOf(id));
  }

  /** Bytes of headers and payload. */
  sizeOf(id: number): number {
    return BEFORE_ID.length + ID_DIGITS + this.#bodyOf(id).length - CRLF_BYTES;
  }

  /** Counts a message that has crossed, and compares its payload. Returns its number. */
  check(bytes: Buffer, from: number, to: number): number {
    this.count(to - from);
    const idAt = from + BEFORE_ID.length;
    const id = Number.parseInt(bytes.toString("latin1", idAt, idAt + ID_DIGITS), 16);
    if (id < this.#firstId) return id;
    const body = this.#bodyOf(id || 0);
    // A service import adds a header, so the payload is found from the end.
    const payloadBytes = body.length - AFTER_ID.length - CRLF_BYTES;
    const payloadAt = Math.max(from, to - payloadBytes);
    if (bytes.compare(body, AFTER_ID.length, body.length - CRLF_BYTES, payloadAt, to) !== 0)
      this.changedCount++;
    return id;
  }

  count(bytes: number): void {
    this.crossedCount++;
    this.crossedBytes += bytes;
  }

  /** The event has arrived, or the request has its response. */
  close(id: number): void {
    if (!(id >= this.#firstId)) return;
    const slot = id % SLOT_COUNT;
    const origin = this.#origin[slot]!;
    if (origin === NONE) {
      this.duplicatedCount++;
      return;
    }
    this.#origin[slot] = NONE;
    this.underWay[origin]!--;
    this.closedCount++;
    record(this.#latency, (performance.now() - this.#sentMillis[slot]!) * 1e6, 1);
  }

  /** The latencies since the last call. */
  takeLatency(): Packed {
    const taken = packed(this.#latency);
    this.#latency.reset();
    return taken;
  }

  /** Ends a round: what is still under way is lost. */
  settle(): Faults {
    const lost = this.underWay[0]! + this.underWay[1]!;
    const faults = { lost, duplicated: this.duplicatedCount, changed: this.changedCount };
    this.underWay.fill(0);
    this.duplicatedCount = this.changedCount = 0;
    this.#firstId = this.#nextId;
    return faults;
  }

  #bodyOf(id: number): Buffer {
    return this.isNoise ? NOISE_BODIES[id % NOISE_COUNT]! : JSON_BODIES[id % PAYLOAD_COUNT]!;
  }
}

/** Numbers of messages. */
export interface Faults {
  readonly lost: number;
  readonly duplicated: number;
  readonly changed: number;
}
