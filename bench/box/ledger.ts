// Numbers the messages of a load, and checks that each one reaches each of its receivers once and unchanged.

import { histogram, type Packed, packed, record } from "../lib/histogram.ts";
import { payloadOf, variantsOf } from "../lib/payloads.ts";
import { PAYLOAD_BYTES } from "./loads.ts";

/** A message is lost if nothing at all has arrived for this long. */
const PATIENCE_MILLIS = 5_000;

/** A payload begins with `{"id":"` and eight hexadecimal digits, which the message's number replaces. */
const [ID_FROM, ID_TO] = [7, 15];
const PAYLOADS = Array.from({ length: variantsOf("json", PAYLOAD_BYTES) }, (_, at) =>
  Buffer.from(payloadOf("json", PAYLOAD_BYTES, at), "latin1"),
);

/** The result is valid until the next call. */
export function payloadFor(id: number): Buffer {
  const payload = PAYLOADS[id % PAYLOADS.length]!;
  payload.write(id.toString(16).padStart(ID_TO - ID_FROM, "0"), ID_FROM, "latin1");
  return payload;
}

export class Ledger {
  /** By message number. `receivers` has a bit for each receiver that still waits for the message. */
  readonly #underWay = new Map<number, { readonly dueMillis: number; receivers: number }>();
  readonly #latency = histogram();
  #nextId = 0;
  #lastMillis = 0;
  #faults = { lost: 0, duplicated: 0, changed: 0 };
  /** The arrivals whose latency was measured, since the start of the process. */
  arrivalCount = 0;

  get underWayCount(): number {
    return this.#underWay.size;
  }

  /** Returns the number of a new message. `dueMillis` is its planned time, as of `performance.now()`. */
  expect(dueMillis: number, receivers: number): number {
    this.#underWay.set(this.#nextId, { dueMillis, receivers });
    return this.#nextId++;
  }

  /** `bytes[from, to)` should be a result of `payloadFor`. */
  received(receiver: number, bytes: Buffer, from: number, to: number, isTimed = true): void {
    const id = Number.parseInt(bytes.toString("latin1", from + ID_FROM, from + ID_TO), 16);
    const isIntact = id >= 0 && bytes.compare(payloadFor(id), 0, PAYLOAD_BYTES, from, to) === 0;
    this.arrived(id, receiver, isIntact, isTimed);
  }

  arrived(id: number, receiver: number, isIntact: boolean, isTimed = true): void {
    this.#lastMillis = performance.now();
    const message = this.#underWay.get(id);
    if (!isIntact) this.#faults.changed++;
    if (message === undefined || (message.receivers & receiver) === 0) {
      if (isIntact) this.#faults.duplicated++;
      return;
    }
    if (isTimed) {
      record(this.#latency, 1e6 * (this.#lastMillis - message.dueMillis), 1);
      this.arrivalCount++;
    }
    message.receivers &= ~receiver;
    if (message.receivers === 0) this.#underWay.delete(id);
  }

  resetLatency(): void {
    this.#latency.reset();
  }

  /** Waits for all messages, and forgets the lost ones. `lastMillis` is the time of the last arrival. */
  async drain(): Promise<{ readonly lostCount: number; readonly lastMillis: number }> {
    const from = performance.now();
    while (this.#underWay.size > 0 && performance.now() - Math.max(from, this.#lastMillis) < PATIENCE_MILLIS)
      await Bun.sleep(5);
    const lostCount = this.#underWay.size;
    this.#underWay.clear();
    return { lostCount, lastMillis: this.#lastMillis };
  }

  /** Waits for all messages, and returns the latencies since the last call. Throws after a fault. */
  async settle(): Promise<Packed> {
    this.#faults.lost = (await this.drain()).lostCount;
    const faults = Object.entries(this.#faults).filter(([, count]) => count > 0);
    const latency = packed(this.#latency);
    this.#latency.reset();
    this.#faults = { lost: 0, duplicated: 0, changed: 0 };
    if (faults.length === 0) return latency;
    throw new Error(`messages were ${faults.map(([what, count]) => `${what} (${count})`).join(" and ")}`);
  }
}
