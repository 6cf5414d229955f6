// The output of a link to another region, with a transport that takes as much as a test tells it.

import { expect } from "bun:test";
import { Arena } from "../../../src/lib/arena.ts";
import type { Millis } from "../../../src/lib/clock.ts";
import { NameTable } from "../../../src/lib/intern.ts";
import { BacklogBound } from "../../../src/wan/queueing/backlog-bound.ts";
import { DirtyList, Egress, OFFERED_BYTES_MAX } from "../../../src/wan/queueing/egress.ts";
import { FlowQueue } from "../../../src/wan/queueing/flow-queue.ts";
import type { Fragment } from "../../../src/wan/queueing/fragment.ts";
import { type LinkOptions, ONE_TRAFFIC_CLASS } from "../../../src/wan/queueing/options.ts";
import { bytes, joined, latin } from "../../support/bytes.ts";

const POOL_BYTES = 4 * 1024 * 1024;
export const ACCOUNTS = ["ONE", "TWO", "SIX"] as const;
/** Longer than messages wait before they are sorted. */
export const LATE = 1_000;

/** The date at which the time of a link is 0. */
export const START_DATE = Date.UTC(2026, 0);

/** An output buffer with a queue, and a transport that takes as much as it is told. As TLS requires, the
 *  transport checks that bytes which it was offered and did not take are offered again. */
export class Link {
  now: Millis = 0;
  readonly arena = new Arena(POOL_BYTES);
  readonly names = new NameTable(1, 1_000);
  readonly queue: FlowQueue;
  readonly egress: Egress;
  readonly warnings: string[] = [];
  /** The sizes of the messages of which parts have arrived, by channel, and the most that they have been. */
  readonly #unfinished = new Map<number, number>();
  mostUnfinishedBytes = 0;
  readonly #taken: Uint8Array[] = [];
  #offered: Uint8Array = new Uint8Array(0);

  constructor(options: LinkOptions, pendingMax = 1e9) {
    const { names } = this;
    for (const name of ["SYS", ...ACCOUNTS]) names.intern(name);
    const core = {
      accounts: names,
      backlogBound: new BacklogBound({ options: {} }),
      meter: null,
      isSystem: (id: number) => names.text(id) === "SYS",
      now: () => this.now,
      cpuMillis: () => this.now,
      dateOf: (at: Millis) => START_DATE + at,
    };
    this.queue = new FlowQueue(core, options, true);
    this.queue.warn = (text) => this.warnings.push(text);
    this.egress = new Egress(this.arena, new DirtyList(), pendingMax, this.queue);
  }

  /** Writes a message as for a gateway, with the number `id` before the payload. Returns its length.
   *  `words`: the subject, and the reply if there is one. `headers` follow `NATS/1.0`. */
  send(account: string, words: string, id: number, size = 0, headers = ""): number {
    // A bare status has no payload, so its number is in a header.
    const isStatus = /^ [^\r]*$/.test(headers);
    const payload = isStatus ? "" : `${id} ${"\n".repeat(size)}`;
    const head = headers === "" ? "" : `NATS/1.0${headers}${isStatus ? `\r\nId: ${id}` : ""}\r\n\r\n`;
    const headBytes = bytes(head).length;
    const [verb, sizes] =
      head === "" ? ["RMSG", payload.length] : ["HMSG", `${headBytes} ${headBytes + payload.length}`];
    const whole = bytes(`${verb} ${account} ${words} ${sizes}\r\n${head}${payload}\r\n`);
    const { egress } = this;
    const at = egress.reserve(whole.length);
    egress.buf.set(whole, at);
    egress.to = at + whole.length;
    egress.mark();
    return whole.length;
  }

  /** Returns false if there is nothing to write. */
  take(most: number): boolean {
    const head = this.egress.head();
    if (head === null) return this.egress.sendFragment(this);
    const offer = head.buf.slice(head.from, Math.min(head.to, head.from + OFFERED_BYTES_MAX));
    const again = this.#offered.subarray(0, this.egress.inFlightBytesMax);
    expect(Buffer.compare(offer.subarray(0, again.length), again)).toBe(0);
    const count = Math.min(most, offer.length);
    this.#taken.push(offer.subarray(0, count));
    this.#offered = offer.subarray(count);
    this.egress.consumed(count);
    return true;
  }

  /** As the peer does, it adds a message to the stream when its last fragment has arrived. */
  writeFragment({ channel, message, from, to }: Fragment): void {
    expect(this.#unfinished.has(channel)).toBe(from > 0);
    this.#unfinished.set(channel, message.length);
    const sum = this.#unfinished.values().reduce((all, size) => all + size, 0);
    this.mostUnfinishedBytes = Math.max(this.mostUnfinishedBytes, sum);
    if (to < message.length) return;
    this.#unfinished.delete(channel);
    this.#taken.push(message.slice());
  }

  /** Lets the transport take about this many bytes. */
  takeBytes(count: number): void {
    for (const end = this.egress.sentBytes + count; this.egress.sentBytes < end && this.take(100_000););
  }

  /** The ids of the messages that have arrived, without that of blocked(). */
  get ids(): number[] {
    return cameOf(latin(this.stream)).messages.flatMap(({ id }) => (id < 0 ? [] : id));
  }

  takeAll(): void {
    while (this.take(100_000));
  }

  /** What the transport took until now. */
  get stream(): Uint8Array {
    return joined(this.#taken);
  }
}

interface Came {
  readonly account: string;
  readonly subject: string;
  readonly id: number;
}

/** Splits a stream into messages and protocol lines; fails if one is cut. */
export function cameOf(stream: string): { messages: Came[]; lines: string[] } {
  const messages: Came[] = [];
  const lines: string[] = [];
  for (let at = 0; at < stream.length;) {
    const end = stream.indexOf("\r\n", at);
    expect(end).toBeGreaterThan(0);
    const line = stream.slice(at, end);
    at = end + 2;
    const [verb, account = "", subject = "", ...rest] = line.split(" ");
    if (verb !== "RMSG" && verb !== "HMSG") {
      lines.push(line);
      continue;
    }
    const payloadAt = at + (verb === "HMSG" ? Number(rest.at(-2)) : 0);
    const id = /Id: (\d+)/.exec(stream.slice(at, payloadAt))?.[1] ?? stream.slice(payloadAt, payloadAt + 12);
    messages.push({ account, subject, id: Number.parseInt(id, 10) });
    at += Number(rest.at(-1)) + 2;
    expect(stream.slice(at - 2, at)).toBe("\r\n");
  }
  return { messages, lines };
}

/** A link whose transport has taken a part of a large message and nothing more, so that further ones are
 *  sorted. */
export function blocked(options: LinkOptions = ONE_TRAFFIC_CLASS, pendingMax?: number): Link {
  const link = new Link(options, pendingMax);
  link.send("ONE", "first", -1, OFFERED_BYTES_MAX);
  link.take(1);
  link.now += LATE;
  return link;
}
