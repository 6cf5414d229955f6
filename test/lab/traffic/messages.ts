// Functions for clients in interop tests: collect messages, and wait until interest has propagated.

import type { Msg, NatsConnection } from "@nats-io/transport-node";
import { DEADLINE_MILLIS, until } from "../wait.ts";

let serial = 0;

/** A subject or other name that no other test uses, so that interest of earlier tests has no effect. */
export function unique(stem: string): string {
  return `${stem}.${process.pid.toString(36)}x${(serial++).toString(36)}`;
}

/** Everything a subscription received, in order. */
export class Collector {
  readonly messages: Msg[] = [];
  readonly client: NatsConnection;
  readonly unsubscribe: (max?: number) => void;

  constructor(client: NatsConnection, subject: string, queue?: string) {
    this.client = client;
    const subscription = client.subscribe(subject, {
      ...(queue === undefined ? {} : { queue }),
      callback: (error, message) => {
        if (error === null || error === undefined) this.messages.push(message);
      },
    });
    this.unsubscribe = (max) => subscription.unsubscribe(max);
  }

  get texts(): string[] {
    return this.messages.map((message) => message.string());
  }

  get count(): number {
    return this.messages.length;
  }

  /** Waits for at least `count` messages. */
  async has(count: number, withinMillis = DEADLINE_MILLIS): Promise<void> {
    await until(`${count} messages come`, () => this.count >= count, withinMillis).catch((error: Error) => {
      throw new Error(`${error.message}; there are ${this.count}`);
    });
  }
}

/** Waits until the client's own server has processed all subscriptions. A client that is connecting again
 *  rejects a flush, and subscribes again by itself. */
async function subscribed(client: NatsConnection): Promise<void> {
  await until(`${client.getServer()} has processed subscriptions`, () => client.flush().then(() => true));
}

/** Subscribes, and waits until the client's own server has processed the subscription. */
export async function collect(client: NatsConnection, subject: string, queue?: string): Promise<Collector> {
  const collector = new Collector(client, subject, queue);
  await subscribed(client);
  return collector;
}

/** Waits until a message from `from` reaches `by` on a new subject that `by` subscribes to. Interest and
 *  messages keep their order on every connection between the two, so afterwards (1) all earlier subscriptions
 *  of `by` are known at the server of `from`, and (2) everything that `from` published before has arrived or
 *  never will. */
export async function reaches(
  from: NatsConnection,
  by: NatsConnection,
  withinMillis = DEADLINE_MILLIS,
): Promise<void> {
  const subject = unique("probe");
  let arrived = false;
  const subscription = by.subscribe(subject, {
    callback: () => {
      arrived = true;
    },
  });
  await subscribed(by);
  await until(
    `${by.getServer()} hears ${from.getServer()}`,
    async () => {
      from.publish(subject);
      await from.flush();
      if (!arrived) await Bun.sleep(5);
      return arrived;
    },
    withinMillis,
  );
  subscription.unsubscribe();
}

/** `reaches` for every pair of these clients, in both directions. */
export async function allReach(...clients: readonly NatsConnection[]): Promise<void> {
  const pairs = clients.flatMap((from) =>
    clients.filter((by) => by !== from).map((by) => [from, by] as const),
  );
  await Promise.all(pairs.map(([from, by]) => reaches(from, by)));
}

/** Publishes `count` numbered messages, with a flush after every 1,000. */
export async function publishNumbers(from: NatsConnection, subject: string, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    from.publish(subject, String(i));
    if (i % 1_000 === 999) await from.flush();
  }
  await from.flush();
}

/** The texts that `publishNumbers` sends. */
export function numbers(count: number): string[] {
  return Array.from({ length: count }, (_, i) => String(i));
}

/** The numbered messages of all collectors, in ascending order. */
export function sortedNumbers(collectors: readonly Collector[]): string[] {
  return collectors.flatMap(({ texts }) => texts).sort((a, b) => Number(a) - Number(b));
}

/** Waits until all collectors together have at least `count` messages. */
export async function haveTogether(collectors: readonly Collector[], count: number): Promise<void> {
  await until(
    `${count} messages come to a group`,
    () => collectors.reduce((sum, each) => sum + each.count, 0) >= count,
  );
}

/** Answers each request with `<prefix>answer to <its text>`. The result collects the reply subjects. */
export async function serve(client: NatsConnection, subject: string, prefix = ""): Promise<string[]> {
  const replies: string[] = [];
  client.subscribe(subject, {
    callback: (_, message) => {
      replies.push(message.reply ?? "");
      message.respond(`${prefix}answer to ${message.string()}`);
    },
  });
  await subscribed(client);
  return replies;
}
