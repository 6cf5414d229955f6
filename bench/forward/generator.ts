// The load process, with generator and sink for one system under test. They share a process, so that the
// window between them costs nothing per message, and run on other cores than the system under test.
// Controlled over IPC by measure.ts.

import type { Ports } from "../../test/lab/ports.ts";
import { until } from "../../test/lab/wait.ts";
import { histogram, type Packed, packed } from "../lib/histogram.ts";
import type { Tls } from "../lib/tls.ts";
import { answer } from "../lib/worker.ts";
import { Batch } from "./batch.ts";
import {
  arrivingText,
  copiesOf,
  interestOf,
  type LoadSpec,
  markOf,
  messagesOf,
  type Peer,
  peersOf,
  periodOf,
  sentText,
  shareOf,
  subscriptionsOf,
} from "./frames.ts";
import {
  HANDSHAKE_MILLIS,
  loginClient,
  loginGateway,
  loginLeaf,
  sendInterest,
  subscribe,
  welcomeGateway,
} from "./handshakes.ts";
import { paced } from "./pacer.ts";
import { Plan } from "./pacing.ts";
import { type Arriving, dial, listen, NOTHING_ARRIVES, type RawEnd } from "./raw-end.ts";
import { encoderOf } from "./s2-encode.ts";
import { Window } from "./window.ts";

export type Question =
  | { readonly ask: "listen"; readonly spec: LoadSpec; readonly tls: Tls | null }
  | { readonly ask: "connect"; readonly ports: Ports }
  | { readonly ask: "verify" }
  | { readonly ask: "run"; readonly millis: number; readonly decode: boolean }
  | { readonly ask: "pace"; readonly rate: number; readonly millis: number };

/** The messages sent and received in one round. */
export interface Round {
  readonly sent: number;
  readonly arrived: number;
  /** From the first message sent to the last received, in nanoseconds. */
  readonly nanos: number;
  /** For a paced round: how long after its planned time each message arrived. */
  readonly late?: Packed;
}

/** Maximum time for messages under way after the last one was sent. */
const ARRIVAL_MILLIS = 5_000;
/** How long the sink waits for duplicate messages. */
const AFTERMATH_MILLIS = 20;
const VERIFY_MESSAGES_MIN = 1_000;
/** Per connection, so that checking a million subjects takes no longer than their round. */
const VERIFY_MESSAGES_MAX = 50_000;
/** Number of simultaneous dials. */
const DIALS = 50;

/** Controlled over IPC only; created anew for each case. */
class Generator {
  readonly #spec: LoadSpec;
  readonly #from: Peer;
  readonly #to: Peer;
  readonly #listener: { port: number };
  readonly #frameBytes: number;
  readonly #arriving: Arriving;
  readonly #copies: number;
  readonly #tls: Tls | null;
  #isWelcomed = false;
  #failure: Error | null = null;
  #senders: RawEnd[] = [];
  #sinks: RawEnd[] = [];
  #shares: number[][] = [];

  constructor(spec: LoadSpec, tls: Tls | null) {
    this.#spec = spec;
    this.#tls = tls;
    const { from, to } = peersOf(spec.direction);
    this.#from = from;
    this.#to = to;
    this.#copies = copiesOf(spec);
    this.#frameBytes = sentText(spec, 0, 0).length;
    this.#arriving = { mark: markOf(spec), frameBytes: arrivingText(spec, 0, 0).length };
    const isSink = to === "gateway";
    this.#listener = listen(
      isSink ? this.#arriving : NOTHING_ARRIVES,
      (end) => {
        if (isSink) this.#sinks.push(end);
        this.#welcome(end, isSink ? interestOf(spec, indexes(spec.subjects)) : []);
      },
      this.#tlsOf("gateway"),
    );
  }

  get port(): number {
    return this.#listener.port;
  }

  /** Opens all connections and gives each sender its batch. The system dials our gateway by itself. */
  async connect(ports: Ports): Promise<void> {
    const hasDialed = (): boolean => this.#isWelcomed || this.#failure !== null;
    await until("the system dials our gateway", hasDialed, HANDSHAKE_MILLIS);
    if (this.#failure !== null) throw this.#failure;
    if (this.#to === "client" || this.#to === "leaf") {
      this.#sinks.push(...(await inTurns(this.#indexes(this.#to), (at) => this.#sink(at, ports))));
    }
    // Each leaf node gets all interest. Meanwhile, nats-server would let the logins of others time out.
    const dials = this.#from === "leaf" ? 1 : DIALS;
    this.#senders = await inTurns(this.#indexes(this.#from), (at) => this.#sender(at, ports), dials);
    this.#shares = this.#senders.map((_, at) => shareOf(this.#spec, at, this.#senders.length));
    for (const [at, sender] of this.#senders.entries()) {
      const messages = messagesOf(this.#spec, this.#shares[at]!);
      const level = this.#from === "leaf" ? (this.#spec.compression ?? "off") : "off";
      sender.load(
        level === "off"
          ? Batch.plain(messages, this.#frameBytes)
          : Batch.encoded(messages, this.#frameBytes, encoderOf(level)),
      );
    }
  }

  /** Sends to every subject, at least a thousand messages in total, and compares what arrives byte by
   *  byte. */
  async verify(): Promise<Round> {
    const turn = this.#shares.reduce((sum, share) => sum + share.length, 0);
    const turns = Math.ceil(VERIFY_MESSAGES_MIN / turn);
    for (const sink of this.#sinks) sink.sink.kept = [];
    const round = await this.#round((window) => {
      for (const [at, sender] of this.#senders.entries()) {
        sender.allow(Math.min(turns * this.#shares[at]!.length, VERIFY_MESSAGES_MAX));
      }
      return window.finished();
    });
    const counts = this.#senders.map((sender) => sender.sentMessages);
    const arrived = this.#sinks.flatMap((sink) => framesOf(sink.sink.kept ?? [], this.#arriving.frameBytes));
    for (const sink of this.#sinks) sink.sink.kept = null;
    const expected = this.#shares.flatMap((share, sender) => {
      const period = periodOf(this.#spec, share);
      return indexes(counts[sender]!).map((at) =>
        arrivingText(this.#spec, share[at % share.length]!, at % period),
      );
    });
    if (this.#copies > 1)
      expected.push(
        ...Array(this.#copies - 1)
          .fill(expected)
          .flat(),
      );
    // One pair of connections keeps the order; with several, only the set of messages is defined.
    if (this.#senders.length > 1 || this.#sinks.length > 1) {
      arrived.sort();
      expected.sort();
    }
    const wrong = expected.findIndex((text, at) => text !== arrived[at]);
    if (wrong !== -1 || arrived.length !== expected.length) {
      const got = JSON.stringify(arrived[wrong]?.slice(0, 80));
      const wanted = JSON.stringify(expected[wrong]?.slice(0, 80));
      throw new Error(
        `${expected.length} messages sent, ${arrived.length} arrived; number ${wrong}: ${got}, not ${wanted}`,
      );
    }
    return round;
  }

  /** Sends for `millis` at full speed, and waits until everything has arrived. */
  async run(millis: number, decode: boolean): Promise<Round> {
    for (const sink of this.#sinks) sink.counting = !decode;
    const round = await this.#round(async (window) => {
      for (const sender of this.#senders) sender.budget = Number.POSITIVE_INFINITY;
      window.open();
      await Bun.sleep(millis);
      for (const sender of this.#senders) sender.stopAtMessageEnd();
      await window.finished();
    });
    for (const sink of this.#sinks) sink.counting = false;
    return round;
  }

  /** Sends `rate` messages per second, each at its planned time, and records how late each one arrived. */
  async pace(rate: number, millis: number): Promise<Round> {
    const late = histogram();
    const round = await this.#round(async () => {
      const plan = new Plan(Bun.nanoseconds(), 1e9 / rate, Math.round((rate * millis) / 1_000));
      await paced(this.#senders[0]!, this.#sinks[0]!, plan, late);
    });
    return { ...round, late: packed(late) };
  }

  #welcome(end: RawEnd, interest: readonly string[]): void {
    welcomeGateway(end, this.#listener.port, interest).then(
      () => {
        this.#isWelcomed = true;
      },
      (error: Error) => {
        this.#failure = error;
      },
    );
  }

  /** There is always one gateway connection. */
  #indexes(peer: Peer): number[] {
    return indexes(peer === "gateway" ? 1 : this.#spec.connections);
  }

  #tlsOf(peer: Peer): Tls | null {
    return this.#spec.tls === peer ? this.#tls : null;
  }

  async #sink(at: number, ports: Ports): Promise<RawEnd> {
    const all = this.#copies > 1;
    const share = all ? indexes(this.#spec.subjects) : shareOf(this.#spec, at, this.#spec.connections);
    if (this.#to === "leaf") {
      const end = await this.#leaf("SINK", at, ports, this.#arriving, []);
      await sendInterest(end, interestOf(this.#spec, share));
      return end;
    }
    const end = await dial(ports.client, this.#arriving, this.#tlsOf("client"));
    await loginClient(end);
    await subscribe(end, subscriptionsOf(this.#spec, share));
    return end;
  }

  async #sender(at: number, ports: Ports): Promise<RawEnd> {
    const interest = interestOf(this.#spec, indexes(this.#spec.subjects));
    if (this.#from === "leaf") return this.#leaf("SENDER", at, ports, NOTHING_ARRIVES, interest);
    if (this.#from === "gateway") return this.#gateway(ports.gateway, new Set(interest));
    const end = await dial(ports.client, NOTHING_ARRIVES, this.#tlsOf("client"));
    await loginClient(end);
    return end;
  }

  async #gateway(port: number, interest: ReadonlySet<string>): Promise<RawEnd> {
    const end = await dial(port, NOTHING_ARRIVES, this.#tlsOf("gateway"));
    await loginGateway(end, this.port, interest);
    return end;
  }

  async #leaf(
    name: string,
    at: number,
    ports: Ports,
    arriving: Arriving,
    interest: readonly string[],
  ): Promise<RawEnd> {
    const end = await dial(ports.leaf, arriving);
    await loginLeaf(end, `${name}${at}`, this.#spec.compression ?? "off", new Set(interest));
    return end;
  }

  async #round(send: (window: Window) => Promise<void>): Promise<Round> {
    for (const end of [...this.#senders, ...this.#sinks]) end.begin();
    const window = new Window(this.#senders, this.#sinks, this.#frameBytes, this.#copies);
    const from = Bun.nanoseconds();
    await send(window);
    const sent = window.sentCount();
    await window.arrived(sent * this.#copies, ARRIVAL_MILLIS);
    const nanos = Bun.nanoseconds() - from;
    await Bun.sleep(AFTERMATH_MILLIS);
    window.close();
    return { sent, arrived: window.arrivedCount(), nanos };
  }
}

/** Opens a few connections at a time: a thousand at once would be refused. */
async function inTurns<T>(
  indexes: readonly number[],
  make: (at: number) => Promise<T>,
  dials = DIALS,
): Promise<T[]> {
  const made: T[] = [];
  for (let from = 0; from < indexes.length; from += dials) {
    made.push(...(await Promise.all(indexes.slice(from, from + dials).map(make))));
  }
  return made;
}

function indexes(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index);
}

function framesOf(chunks: readonly Uint8Array[], frameBytes: number): string[] {
  const text = Buffer.concat(chunks).toString("latin1");
  return Array.from({ length: Math.ceil(text.length / frameBytes) }, (_, at) =>
    text.slice(at * frameBytes, (at + 1) * frameBytes),
  );
}

let generator: Generator;

answer(async (question: Question) => {
  switch (question.ask) {
    case "listen":
      generator = new Generator(question.spec, question.tls);
      return generator.port;
    case "connect":
      return await generator.connect(question.ports);
    case "verify":
      return await generator.verify();
    case "run":
      return await generator.run(question.millis, question.decode);
    case "pace":
      return await generator.pace(question.rate, question.millis);
  }
});
