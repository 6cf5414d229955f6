// The publishers of one nats-server, and their messages in the forms that a gateway connection has.
// Each message says whose order it is in, whatever the wire shows of that.

import { below, type Random, SeededRandom } from "../../../src/lib/random.ts";
import { pick } from "./trial.ts";

export interface Publication {
  /** The account and the subject, then the reply and the queue groups. */
  readonly words: string;
  /** What follows `NATS/1.0` in the headers, without the last empty line; absent: it has no headers. */
  readonly header?: string;
  readonly bodyBytes: number;
  /** It must arrive behind all earlier messages that have one of these names. */
  readonly orders: readonly string[];
}

type Publisher = () => Publication;

export const ACCOUNTS = ["SHOP", "PAY", "LOGS"] as const;
/** Routes a response to the server that has asked. */
const ROUTED = "_GR_.c1uStr.s3rVer.";
export const BODY_BYTES_MAX = 200_000;

export class Workload {
  /** A publisher is listed several times if it is busy. */
  readonly #publishers: Publisher[];
  #serial = 0;

  constructor(
    private readonly random: Random,
    private readonly server: string,
  ) {
    const accounts = ACCOUNTS.slice(0, 1 + below(random, ACCOUNTS.length));
    const all = [
      ...accounts.flatMap((account) => [1, 2].map((i) => this.#client(account, `client ${i} of ${account}`))),
      ...accounts.flatMap((account) => ["pull", "push"].map((kind) => this.#consumer(account, kind))),
      ...["SYS", "SHOP"].map((account) => this.#raft(account)),
      this.#catchUp(),
      this.#system(),
    ];
    this.#publishers = all.flatMap((each) => Array(pick(random, [1, 1, 3, 10])).fill(each));
  }

  next(): Publication {
    return pick(this.random, this.#publishers)();
  }

  /** Most messages are small. A few cross the link in several parts. */
  #size(): number {
    const most = below(this.random, 60) === 0 ? BODY_BYTES_MAX : pick(this.random, [100, 2_000, 10_000]);
    return below(this.random, most);
  }

  #unique(): string {
    return `${this.server}x${this.#serial++}`;
  }

  /** One client connection. Its calls of JetStream's API and of imported services leave its account. */
  #client(account: string, name: string): Publisher {
    const exporter = account === "PAY" ? "SHOP" : "PAY";
    const caller = `\r\nNats-Request-Info: {"acc":"${account}","rtt":250000}`;
    const call = (words: string) => ({ words, header: pick(this.random, ["", "\r\nA: b"]) + caller });
    const forms: (() => Pick<Publication, "words" | "header">)[] = [
      () => ({ words: `${account} orders.${below(this.random, 5)}` }),
      () => ({ words: `${account} orders.new`, header: `\r\nNats-Msg-Id: ${this.#unique()}` }),
      () => ({ words: `${account} jobs | workers` }),
      () => ({ words: `${account} jobs + _INBOX.${this.#unique()} workers` }),
      () => ({ words: `${account} price ${ROUTED}_INBOX.${this.#unique()}` }),
      () => ({ words: `${account} ${pick(this.random, ["", ROUTED])}_INBOX.${this.#unique()}` }),
      // The response of an exported service.
      () => ({ words: `${account} ${ROUTED}_R_.abcdef.${this.#unique()}` }),
      () => ({ words: `${account} $JS.ACK.JOBS.worker.1.${this.#serial++}.1.1700000000.0` }),
      () => ({ words: `${account} $JS.FC.JOBS.worker.${this.#unique()}` }),
      () => ({ words: `${account} $JS.API.CONSUMER.MSG.NEXT.JOBS.worker _INBOX.${this.#unique()}` }),
      () => call(`SYS $JS.API.STREAM.PURGE.JOBS ${ROUTED}_R_.abcdef.${this.#unique()}`),
      () => call(`${exporter} order.commit ${ROUTED}_R_.abcdef.${this.#unique()}`),
      () => call(`${exporter} order.commit`),
    ];
    return () => ({ ...pick(this.random, forms)(), bodyBytes: this.#size(), orders: [name] });
  }

  /** A status does not name its consumer, so it keeps its place among the messages to its inbox only. A pull
   *  consumer gets a new inbox after each batch. */
  #consumer(account: string, kind: string): Publisher {
    const consumer = `${kind}${this.server}`;
    let inbox = `_INBOX.${this.#unique()}`;
    let sequence = 0;
    return () => {
      const [words, orders] = [`${account} ${inbox}`, [`inbox ${inbox}`]];
      const status = (header: string, reply = "") => ({ words: words + reply, header, bodyBytes: 0, orders });
      const choice = below(this.random, 8);
      if (choice === 0) return status(` 100 Idle Heartbeat\r\nNats-Last-Consumer: ${sequence}`);
      if (choice === 1 && kind === "push")
        return status(" 100 FlowControl Request", ` $JS.FC.LOG.${consumer}.${this.#unique()}`);
      if (choice === 1) {
        inbox = `_INBOX.${this.#unique()}`;
        return status(
          pick(this.random, [" 404 No Messages", " 408 Request Timeout", " 409 Batch Completed"]),
        );
      }
      sequence++;
      return {
        words: `${words} $JS.ACK.LOG.${consumer}.1.${sequence}.${sequence}.1700000000.0@log.${choice}`,
        ...(choice === 2 ? { header: `\r\nNats-Msg-Id: ${sequence}` } : {}),
        bodyBytes: this.#size(),
        orders: [...orders, `consumer ${consumer} of ${account}`],
      };
    };
  }

  /** A server has separate queues for entries, votes and replies, and relies on no order between them. */
  #raft(account: string): Publisher {
    const forms = [
      "$NRG.AE.S-R3F-a $NRG.R.leader",
      "$NRG.AE._meta_ $NRG.R.meta",
      "$NRG.V.S-R3F-a",
      "$NRG.R.b",
    ];
    return () => {
      const words = `${account} ${pick(this.random, forms)}`;
      return { words, bodyBytes: this.#size(), orders: [`Raft ${words}`] };
    };
  }

  /** An empty message ends a catch-up. */
  #catchUp(): Publisher {
    let subject = `$JSC.R.${this.#unique()}`;
    return () => {
      const [words, orders] = [`SYS ${subject}`, [`catch-up ${subject}`]];
      if (below(this.random, 20) > 0)
        return { words: `${words} $JSC.ACK.${this.#unique()}`, bodyBytes: this.#size(), orders };
      subject = `$JSC.R.${this.#unique()}`;
      return { words, bodyBytes: 0, orders };
    };
  }

  /** The server's own events, and responses of JetStream's API, of which each stands alone. */
  #system(): Publisher {
    const events = ["$SYS.SERVER.ID.STATSZ", "$SYS.ACCOUNT.SHOP.CONNECT", "$SYS.ACCOUNT.SHOP.DISCONNECT"];
    return () =>
      below(this.random, 2) === 0
        ? { words: `SYS ${pick(this.random, events)}`, bodyBytes: this.#size(), orders: ["system events"] }
        : { words: `SYS ${ROUTED}_R_.abcdef.${this.#unique()}`, bodyBytes: this.#size(), orders: [] };
  }
}

/** Longer than the window of the compression, so that a compressed link is congested too. */
const NOISE_BYTES = 6 * 2 ** 20;
let noise: string | undefined;

/** Text that hardly compresses, and is the same for the same arguments. */
export function noiseOf(id: number, bytes: number): string {
  if (noise === undefined) {
    const random = new SeededRandom(1);
    const words = Uint32Array.from({ length: (NOISE_BYTES * 3) / 16 }, () => random.uint32());
    noise = new Uint8Array(words.buffer).toBase64();
  }
  const from = (id * 15_485_863) % (NOISE_BYTES - BODY_BYTES_MAX);
  return noise.slice(from, from + bytes);
}
