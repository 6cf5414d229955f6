// Passes the messages that the fast path reports to the traffic meter. Under heavy traffic these are a
// sample; see `meter` in fast-path.as.

import { Crossing, MessageRanges, type TrafficMeter } from "../../../access/border/traffic-meter.ts";
import { Kind } from "../../../connection/session/kind.ts";
import type { Sender } from "../receivers/sender.ts";
import { meterWithheld } from "../receivers/targets.ts";
import type { CacheTable } from "./cache-table.ts";
import type { FastPathMemory } from "./memory.ts";

/** These shifts turn a byte address into an index of `words` or `floats`. */
const WORD_SHIFT = 2;
const FLOAT_SHIFT = 3;

export class Metering {
  readonly #message = new MessageRanges();
  /** The meter and the account of the current run (one call of the WebAssembly code). `#gateway` is the
   *  gateway that sent the run's messages, or "" for other senders. */
  #meter: TrafficMeter | null = null;
  #account = 0;
  #gateway = "";
  /** The estimated bytes that the current run has forwarded. Each sampled message adds its size, times the
   *  number of messages that it stands for. */
  #bytes = 0;

  constructor(
    private readonly memory: FastPathMemory,
    private readonly table: CacheTable,
  ) {
    memory.metered = (plan, line, reply, replyBytes, weight) => {
      if (this.#meter === null) return;
      this.#read(line, reply, replyBytes);
      this.#count(plan, weight);
    };
  }

  /** @hot Call it before each run of the fast path. */
  begin(meter: TrafficMeter | null, from: Sender, account: number): void {
    const { floats, layout } = this.memory;
    this.#meter = meter;
    this.#account = account;
    this.#gateway = from.kind === Kind.GatewayInbound ? from.gateway : "";
    floats[layout.SAMPLES_PER_BYTE >> FLOAT_SHIFT] = meter?.samplesPerByte(account) ?? 0;
  }

  /** @hot Call it after each run. */
  end(): void {
    if (this.#bytes > 0) this.#meter!.sampled(this.#account, this.#bytes);
    this.#bytes = 0;
  }

  /** @hot Reads a message from its line's record. `replyBytes` includes the space after the reply. */
  #read(line: number, reply: number, replyBytes: number): void {
    const { words, bytes, layout } = this.memory;
    const message = this.#message;
    message.buf = bytes;
    message.subjectFrom = words[(line + layout.LINE_SUBJECT) >> WORD_SHIFT]!;
    message.subjectTo = message.subjectFrom + words[(line + layout.LINE_SUBJECT_BYTES) >> WORD_SHIFT]!;
    message.replyFrom = reply;
    message.replyTo = reply + Math.max(0, replyBytes - 1);
    message.size = words[(line + layout.LINE_SIZE) >> WORD_SHIFT]!;
  }

  /** @hot Counts a message from a region as received. Any other message is counted for each region that it
   *  was sent to or withheld from, according to the plan at `address`. */
  #count(address: number, weight: number): void {
    const meter = this.#meter!;
    const message = this.#message;
    const account = this.#account;
    this.#bytes += weight * (message.size + message.subjectTo - message.subjectFrom);
    if (this.#gateway !== "") return meter.count(Crossing.Received, this.#gateway, account, message, weight);
    const plan = this.table.planAt(account, address);
    if (plan === undefined) return;
    const { regions, omitted, mapped } = plan;
    if (mapped !== null) {
      message.buf = mapped;
      message.subjectFrom = message.replyFrom = message.replyTo = 0;
      message.subjectTo = mapped.length;
    }
    for (let i = 0; i < regions.length; i++)
      meter.count(Crossing.Written, regions[i]!, account, message, weight);
    if (omitted !== null) meterWithheld(meter, omitted, account, message, weight);
  }
}
