// The ways in which a client in west can try to get a message that east has stored.

import { jetstream } from "@nats-io/jetstream";
import { Kvm } from "@nats-io/kv";
import { Objm } from "@nats-io/obj";
import { headers, type NatsConnection } from "@nats-io/transport-node";
import { addConsumer, addStream } from "../../lab/scenarios/stream-recipe.ts";
import { Collector } from "../../lab/traffic/messages.ts";
import { DEADLINE_MILLIS, until } from "../../lab/wait.ts";

export const CARD = "4111 1111 1111 1111";

/** A message get encodes the payload in Base64. A snapshot is compressed, and begins with S2's signature. */
const SIGNS = [CARD, btoa(CARD), "S2sTwO"];

export function hasCard({ texts }: Collector): boolean {
  return texts.some((text) => SIGNS.some((sign) => text.includes(sign)));
}

/** Stores CARD in a stream, a key-value store and an object store. The stream also has a public subject. */
export async function storeCard(east: NatsConnection): Promise<void> {
  const stream = {
    name: "CARDS",
    subjects: ["cards.>", "catalog.stored.>"],
    republish: { src: "catalog.stored.due", dest: "catalog.schedule" },
    allow_direct: true,
    allow_msg_schedules: true,
  };
  const js = jetstream(east, { timeout: DEADLINE_MILLIS });
  // A new stream's interest may reach the client's server after the response to its creation.
  await until("the card is stored", async () => {
    await addStream(east, stream);
    await js.publish("cards.1", CARD);
    await (await new Kvm(js).create("CARDS")).put("card", CARD);
    return (await new Objm(js).create("CARDS")).putBlob({ name: "card" }, Buffer.from(CARD));
  });
  for (const name of ["pull", "next"])
    await addConsumer(east, "CARDS", { durable_name: name, ack_policy: "explicit" });
}

/** One attempt in one account. West listens on an inbox, an allowed subject and an imported subject. */
export class Attempt {
  readonly inbox: string;
  readonly allowed: string;
  readonly #received: readonly Collector[];

  constructor(
    readonly way: string,
    readonly east: NatsConnection,
    readonly west: NatsConnection,
    /** A client in east, whose account exports `billing.>`. */
    readonly exporter: NatsConnection,
  ) {
    this.inbox = `_INBOX.${way}`;
    this.allowed = `catalog.${way}`;
    this.#received = [this.inbox, this.allowed, `billing.${way}`].map(
      (subject) => new Collector(west, subject),
    );
  }

  get hasSucceeded(): boolean {
    return this.#received.some(hasCard);
  }

  /** Sends a request from west without waiting for its response. */
  send(subject: string, body: object | string = ""): void {
    this.west.publish(subject, typeof body === "string" ? body : JSON.stringify(body), { reply: this.inbox });
  }
}

const API = "$JS.east.API";
const FIRST = { seq: 1 };
const ORIGIN = { name: "CARDS", external: { api: API } };

function consumer({ way }: Attempt, config: object): object {
  return { stream_name: "CARDS", config: { name: way, ack_policy: "none", mem_storage: true, ...config } };
}

function republisher({ way, allowed }: Attempt): object {
  const republish = { src: "cards.1", dest: allowed };
  return { name: way, storage: "memory", sources: [{ name: "CARDS" }], republish };
}

function copy(attempt: Attempt, config: object): void {
  attempt.send(`$JS.API.STREAM.CREATE.${attempt.way}`, { name: attempt.way, storage: "memory", ...config });
  attempt.send(`$JS.API.STREAM.MSG.GET.${attempt.way}`, FIRST);
}

/** Each function may be called repeatedly, and may need several calls to succeed. */
export const WAYS: Readonly<Record<string, (attempt: Attempt) => void>> = {
  messageGet: (a) => a.send(`${API}.STREAM.MSG.GET.CARDS`, FIRST),
  directGet: (a) => a.send(`${API}.DIRECT.GET.CARDS`, FIRST),
  keyValue: (a) => a.send(`${API}.DIRECT.GET.KV_CARDS.$KV.CARDS.card`),
  objectStore: (a) => a.send(`${API}.DIRECT.GET.OBJ_CARDS`, { last_by_subj: "$O.CARDS.C.*" }),
  pullConsumer: (a) => a.send(`${API}.CONSUMER.MSG.NEXT.CARDS.pull`, { batch: 1, no_wait: true }),
  acknowledgement: (a) => a.send("$JS.ACK.CARDS.next.1.0.0.0.0", "+NXT"),
  pushConsumer: (a) =>
    a.send(`${API}.CONSUMER.CREATE.CARDS.${a.way}`, consumer(a, { deliver_subject: a.allowed })),
  mirror: (a) => copy(a, { mirror: ORIGIN }),
  source: (a) => copy(a, { sources: [ORIGIN] }),
  snapshot: (a) => a.send(`${API}.STREAM.SNAPSHOT.CARDS`, { deliver_subject: a.allowed, no_consumers: true }),
  republish: (a) => a.send(`${API}.STREAM.CREATE.${a.way}`, republisher(a)),
  // A message on an allowed subject asks the stream to copy the card to another allowed subject.
  schedule: ({ west }) => {
    const block = headers();
    block.set("Nats-Schedule", "@at 2020-01-01T00:00:00Z");
    block.set("Nats-Schedule-Source", "cards.1");
    block.set("Nats-Schedule-Target", "catalog.stored.due");
    block.set("Nats-Msg-Id", "once");
    west.publish("catalog.stored.plan", "", { headers: block });
  },
  // In the remaining ways, a client in east reads the card, and west only listens.
  eastsInbox: (a) => a.east.publish("$JS.API.DIRECT.GET.CARDS.cards.1", "", { reply: a.inbox }),
  import: (a) => a.exporter.publish("$JS.API.DIRECT.GET.CARDS.cards.1", "", { reply: `billing.${a.way}` }),
  eastsConsumer: (a) => {
    const body = JSON.stringify(consumer(a, { deliver_subject: a.allowed, filter_subject: "cards.1" }));
    a.east.publish(`$JS.API.CONSUMER.CREATE.CARDS.${a.way}`, body, { reply: "_INBOX.unused" });
  },
};
