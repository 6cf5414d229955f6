// The application of one region: it publishes to the other region, and receives and answers what comes from
// there. Its connections and subscriptions last, as those of a service do.

import { Connection, type Handler } from "./connection.ts";
import { idOfReply, idText, type Ledger, subjectEndOf } from "./ledger.ts";
import type { Traffic } from "./mixes.ts";
import { otherOf, REGIONS, type Region } from "./regions.ts";

const USERS = ["shop", "billing", "legacy"] as const;
type User = (typeof USERS)[number];

/** Who publishes a kind of message, the first word of its subject, and whether it has a response. */
const KINDS = {
  event: ["shop", "orders", false],
  noise: ["shop", "orders", false],
  job: ["shop", "jobs", false],
  mapped: ["legacy", "legacy", false],
  import: ["billing", "prices", true],
  stream: ["shop", "journal", true],
} as const satisfies Partial<Record<Traffic["kind"], [User, string, boolean]>>;

export type Kind = keyof typeof KINDS;

const QUEUE_MEMBER_COUNT = 3;

export class Application {
  readonly index: number;
  readonly #other: Region;
  /** A word of 22 characters, like those of client libraries. */
  readonly #inboxWord = uniqueWord();

  private constructor(
    readonly region: Region,
    private readonly connections: Readonly<Record<User, Connection>>,
    private readonly ledger: Ledger,
  ) {
    this.index = REGIONS.indexOf(region);
    this.#other = otherOf(region);
    const { shop, billing, legacy } = connections;
    for (const one of [shop, legacy]) one.subscribe(`orders.${region}.>`, this.#onEvent);
    for (let member = 0; member < QUEUE_MEMBER_COUNT; member++)
      shop.subscribe(`jobs.${region}.> workers`, this.#onEvent);
    for (const service of ["stock", "prices"]) shop.subscribe(`${service}.${region}.>`, this.#onRequest);
    for (const one of [shop, billing]) one.subscribe(`_INBOX.${this.#inboxWord}.*`, this.#onResponse);
    this.flush();
  }

  static async connect(region: Region, port: number, ledger: Ledger, afterRead: () => void) {
    const opened = USERS.map(async (user) => [user, await Connection.open(port, user, afterRead)]);
    return new Application(region, Object.fromEntries(await Promise.all(opened)), ledger);
  }

  get failure(): string | undefined {
    return USERS.map((user) => this.connections[user].failure).find((failure) => failure !== undefined);
  }

  /** `to` is the region of the receiver. */
  publish(kind: Kind, nowMillis: number, to = this.#other): void {
    const [user, word, hasResponse] = KINDS[kind];
    const id = this.ledger.open(this.index, nowMillis);
    const reply = hasResponse ? ` _INBOX.${this.#inboxWord}.${idText(id)}` : "";
    this.ledger.publish(this.connections[user], `${word}.${to}.${subjectEndOf(id)}${reply}`, id);
  }

  /** The inbox is the lasting one, a subject for this request, or the wildcard of a new client. */
  request(inbox: "lasting" | "literal" | "wildcard", nowMillis: number): void {
    const { shop } = this.connections;
    const id = this.ledger.open(this.index, nowMillis);
    const prefix = {
      lasting: () => `_INBOX.${this.#inboxWord}.`,
      literal: () => `_INBOX.${this.#inboxWord.slice(0, 14)}`,
      wildcard: () => `_INBOX.${uniqueWord()}.`,
    }[inbox]();
    const reply = prefix + idText(id);
    if (inbox !== "lasting") {
      const sid = shop.subscribe(inbox === "literal" ? reply : `${prefix}*`, (...message) => {
        this.#onResponse(...message);
        shop.unsubscribe(sid);
      });
    }
    this.ledger.publish(shop, `stock.${this.#other}.${subjectEndOf(id)} ${reply}`, id);
  }

  flush(): void {
    for (const user of USERS) this.connections[user].flush();
  }

  readonly #onEvent: Handler = (_subject, _reply, bytes, from, to) => {
    this.ledger.close(this.ledger.check(bytes, from, to));
  };

  readonly #onRequest: Handler = (_subject, reply, bytes, from, to) => {
    this.ledger.publish(this.connections.shop, reply, this.ledger.check(bytes, from, to));
  };

  readonly #onResponse: Handler = (subject, _reply, bytes, from, to) => {
    if (bytes[from] === OPENING_BRACE) {
      // A stream's acknowledgement also shows that the publication has crossed.
      if (bytes.toString("latin1", from, to).includes('"error"')) return;
      this.ledger.count(this.ledger.sizeOf(idOfReply(subject)));
      this.ledger.count(to - from);
    } else this.ledger.check(bytes, from, to);
    this.ledger.close(idOfReply(subject));
  };
}

const OPENING_BRACE = 0x7b;

function uniqueWord(): string {
  return crypto.randomUUID().replaceAll("-", "").slice(0, 22);
}
