// The load generator's process. In each account, a publisher sends to a remote subscriber as fast as
// the messages arrive. All bytes are prepared in advance, so that the generator leaves the cores to the
// servers, and the subscriber can compare everything that it receives with what it must receive.

import type { Socket } from "bun";
import { cpuMicros } from "../../test/lab/usage.ts";
import { until } from "../../test/lab/wait.ts";
import { type Content, payloadOf } from "../lib/payloads.ts";
import { answer } from "../lib/worker.ts";
import { idText, subjectEndOf } from "../sidecar/ledger.ts";

export interface Traffic {
  readonly content: Content;
  readonly payloadBytes: number;
  readonly accounts: readonly string[];
}

type ClientPorts = readonly [publisher: number, subscriber: number];

export interface RoundPlan {
  readonly traffic: Traffic;
  /** For each account. */
  readonly clientPorts: readonly ClientPorts[];
  /** The processes whose CPU time is measured. */
  readonly pids: readonly number[];
  /** The start of the round, which does not count for its rate. */
  readonly leadMillis: number;
  readonly millis: number;
}

export interface Round {
  readonly messages: number;
  readonly perSecond: number;
  /** CPU time per message, in the order of `pids`. It is measured from an empty path to an empty path. */
  readonly cpuMicros: readonly number[];
}

/** The bytes that may be under way. This fills the link at any round trip of the suite, and it is less than a
 *  nats-server holds for a slow connection. */
const WINDOW_BYTES = 22_000_000;
/** The size of a publisher's writes. Source: defaultBufSize in nats.go. */
const WRITE_BYTES = 32 * 1024;
/** The messages repeat after this many bytes, which is far more than a compressor remembers. */
const SCRIPT_BYTES = 11_000_000;
const SUBJECT_BYTES = 40;
const ARRIVAL_MILLIS = 60_000;
const [H, LF] = [0x48, 0x0a];

/** A sequence of messages of equal size, as a publisher writes them and as a subscriber reads them. */
class Script {
  readonly count: number;
  readonly published: Buffer;
  readonly delivered: Buffer;

  constructor({ content, payloadBytes }: Traffic) {
    this.count = Math.ceil(SCRIPT_BYTES / payloadBytes);
    const messages = Array.from({ length: this.count }, (_, at) => {
      const headers = `NATS/1.0\r\nMessage-Id: ${idText(at)}\r\nContent-Type: application/json\r\n\r\n`;
      const payload = payloadOf(content, payloadBytes, at, this.count);
      const subject = `orders.west.${subjectEndOf(at)}`.padEnd(SUBJECT_BYTES, "_");
      return [subject, `${headers.length} ${headers.length + payloadBytes}\r\n${headers}${payload}\r\n`];
    });
    this.published = Buffer.from(messages.map(([to, rest]) => `HPUB ${to} ${rest}`).join(""), "latin1");
    this.delivered = Buffer.from(messages.map(([to, rest]) => `HMSG ${to} 1 ${rest}`).join(""), "latin1");
  }
}

/** The publisher and the subscriber of one account. Positions are byte offsets into the endless script. */
class Account {
  failure: string | null = null;
  readonly #publishedBytes: number;
  readonly #deliveredBytes: number;
  #publisher!: Socket;
  #subscriber!: Socket;
  /** The position up to which the publisher is to write, and the position that it has reached. */
  #due: number;
  #written: number;
  #read: number;
  /** The incomplete protocol line that the subscriber is reading. */
  #line = "";
  #hasProbeArrived = false;

  constructor(
    private readonly script: Script,
    private readonly first: number,
  ) {
    this.#publishedBytes = script.published.length / script.count;
    this.#deliveredBytes = script.delivered.length / script.count;
    this.#due = this.#written = first * this.#publishedBytes;
    this.#read = first * this.#deliveredBytes;
  }

  get received(): number {
    return Math.floor(this.#read / this.#deliveredBytes) - this.first;
  }

  get bytesUnderWay(): number {
    return this.#due - (this.first + this.received) * this.#publishedBytes;
  }

  /** Returns when a message has crossed. */
  async connect(name: string, [from, to]: ClientPorts, afterRead: () => void): Promise<void> {
    const login = { user: `${name}-user`, pass: `${name}-pass`, verbose: false, headers: true };
    const open = async (port: number, data: (socket: Socket, chunk: Buffer) => void): Promise<Socket> => {
      const close = (): void => {
        this.failure ??= `a server closed a connection of ${name}`;
      };
      const handlers = { data, close, drain: () => this.#flush() };
      const socket = await Bun.connect({ hostname: "127.0.0.1", port, socket: handlers });
      socket.write(`CONNECT ${JSON.stringify(login)}\r\n`);
      return socket;
    };
    // A publisher is never silent for long enough to owe its server a PONG.
    this.#publisher = await open(from, () => {});
    this.#subscriber = await open(to, (_, chunk) => {
      this.#receive(chunk);
      afterRead();
    });
    this.#subscriber.write("SUB orders.> 1\r\n");
    const hasCrossed = (): boolean => {
      this.#publisher.write("PUB orders.probe 0\r\n\r\n");
      return this.#hasProbeArrived;
    };
    await until(`a message of ${name} crosses`, hasCrossed, ARRIVAL_MILLIS);
  }

  /** Publishes one write's worth of messages, and returns their bytes. */
  publish(): number {
    const bytes = Math.ceil(WRITE_BYTES / this.#publishedBytes) * this.#publishedBytes;
    const isBlocked = this.#written < this.#due;
    this.#due += bytes;
    if (!isBlocked) this.#flush();
    return bytes;
  }

  close(): void {
    this.#publisher.terminate();
    this.#subscriber.terminate();
  }

  #flush(): void {
    const { published } = this.script;
    while (this.#written < this.#due) {
      const from = this.#written % published.length;
      const length = Math.min(this.#due - this.#written, published.length - from);
      const taken = this.#publisher.write(published, from, length);
      this.#written += Math.max(0, taken);
      if (taken < length) return;
    }
  }

  #receive(chunk: Buffer): void {
    for (let at = 0; at < chunk.length;) {
      const isBetween = this.#read % this.#deliveredBytes === 0;
      const isLine = this.#line !== "" || (isBetween && chunk[at] !== H);
      at = isLine ? this.#readLine(chunk, at) : this.#readMessages(chunk, at);
    }
  }

  #readLine(chunk: Buffer, at: number): number {
    const end = chunk.indexOf(LF, at) + 1 || chunk.length;
    this.#line += chunk.toString("latin1", at, end);
    if (!this.#line.endsWith("\n")) return end;
    if (this.#line.startsWith("PING")) this.#subscriber.write("PONG\r\n");
    this.#hasProbeArrived ||= this.#line.startsWith("MSG orders.probe");
    this.#line = "";
    return end;
  }

  /** Compares the messages from `at` up to the next protocol line, and returns where they end. */
  #readMessages(chunk: Buffer, at: number): number {
    const { delivered } = this.script;
    const from = this.#read % delivered.length;
    let end = at + this.#deliveredBytes - (from % this.#deliveredBytes);
    while (chunk[end] === H) end += this.#deliveredBytes;
    end = Math.min(end, chunk.length, at + delivered.length - from);
    if (chunk.compare(delivered, from, from + end - at, at, end) !== 0)
      this.failure ??= "a message was lost, duplicated, reordered or changed";
    this.#read += end - at;
    return end;
  }
}

const scripts = new Map<string, Script>();

async function round({ traffic, clientPorts, pids, leadMillis, millis }: RoundPlan): Promise<Round> {
  const key = `${traffic.content} ${traffic.payloadBytes}`;
  const script = scripts.getOrInsertComputed(key, () => new Script(traffic));
  const names = traffic.accounts;
  const accounts = names.map((_, at) => new Account(script, Math.floor((at * script.count) / names.length)));
  const sum = (of: (account: Account) => number) => accounts.reduce((total, each) => total + of(each), 0);
  let [isPublishing, turn] = [false, 0];
  const fillWindow = (): void => {
    if (!isPublishing) return;
    for (let bytes = sum((each) => each.bytesUnderWay); bytes < WINDOW_BYTES;)
      bytes += accounts[turn++ % accounts.length]!.publish();
  };
  await Promise.all(accounts.map((account, at) => account.connect(names[at]!, clientPorts[at]!, fillWindow)));
  const cpuBefore = pids.map(cpuMicros);
  isPublishing = true;
  fillWindow();
  await Bun.sleep(leadMillis);
  const [since, before] = [performance.now(), sum(({ received }) => received)];
  await Bun.sleep(millis);
  const perSecond = ((sum(({ received }) => received) - before) * 1_000) / (performance.now() - since);
  isPublishing = false;
  const failure = (): string | undefined =>
    accounts.find((each) => each.failure !== null)?.failure ?? undefined;
  const hasEnded = (): boolean => failure() !== undefined || sum((each) => each.bytesUnderWay) === 0;
  await until("all messages have arrived", hasEnded, ARRIVAL_MILLIS);
  if (failure() !== undefined) throw new Error(failure());
  const messages = sum(({ received }) => received);
  const used = pids.map((pid, at) => (cpuMicros(pid) - cpuBefore[at]!) / messages);
  for (const account of accounts) account.close();
  return { messages, perSecond, cpuMicros: used };
}

answer(round);
