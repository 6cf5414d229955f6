// The contract of delivery for plain subscriptions: each message arrives once, in order and unchanged.

import { expect, test } from "bun:test";
import { headers } from "@nats-io/transport-node";
import { seededBytes } from "../../lab/seed.ts";
import { allReach, collect, numbers, publishNumbers, reaches, unique } from "../../lab/traffic/messages.ts";
import type { Crossing } from "./crossing.ts";

const MANY = 10_000;
const PAYLOAD_MAX = 1_048_576;
/** One letter among random bytes, so that compressors find literals and copies. */
const BYTES = seededBytes(PAYLOAD_MAX).fill("x", 500, 60_000).fill("y", 100_000, 990_000);
const BODIES = [0, 1, 2, 127, 128, 1_000, 32_767, 65_536, 262_144, 1_000_000, PAYLOAD_MAX].map((size) =>
  BYTES.subarray(0, size),
);

export function messages(way: Crossing): void {
  receivers(way);
  contents(way);
}

function receivers(way: Crossing): void {
  test("ten thousand messages arrive once and in order", async () => {
    const [publisher, subscriber] = await way.ends();
    const subject = unique("order");
    const received = await collect(subscriber, subject);
    await reaches(publisher, subscriber);
    await publishNumbers(publisher, subject, MANY);
    await reaches(publisher, subscriber);
    expect(received.texts).toEqual(numbers(MANY));
  });

  test("a message crosses once for all subscribers, and does not come back to its publisher", async () => {
    const publisher = await way.client(way.from);
    const clients = [publisher, ...(await way.clients(way.to, 3))];
    const stem = unique("fan");
    const subject = `${stem}.x`;
    const all = await Promise.all(
      clients.flatMap((client) => [collect(client, subject), collect(client, `${stem}.>`)]),
    );
    await allReach(...clients);
    await publishNumbers(publisher, subject, 200);
    for (const collector of all) await collector.has(200);
    await allReach(...clients);
    for (const { texts } of all) expect(texts).toEqual(numbers(200));
    way.expectCarried(subject, 200);
    if (way.link.wire !== undefined) expect(way.carried(subject, way.to)).toEqual([]);
  });

  test("wildcard subscriptions receive exactly the matching messages", async () => {
    const [publisher, subscriber] = await way.ends();
    const stem = unique("wild");
    const tails = ["a", "b", "a.z", "b.z", "a.b.z", "a.y"];
    const matching = {
      "*": ["a", "b"],
      ">": tails,
      "*.z": ["a.z", "b.z"],
      a: ["a"],
      "a.>": ["a.z", "a.b.z", "a.y"],
    };
    const all = await Promise.all(
      Object.keys(matching).map((tail) => collect(subscriber, `${stem}.${tail}`)),
    );
    await reaches(publisher, subscriber);
    for (const tail of tails) publisher.publish(`${stem}.${tail}`, tail);
    publisher.publish(stem, "the stem itself");
    await reaches(publisher, subscriber);
    expect(all.map(({ texts }) => texts)).toEqual(Object.values(matching));
  });
}

function contents(way: Crossing): void {
  test("payloads from 0 bytes to 1 MiB arrive unchanged, with and without headers and reply subject", async () => {
    const [publisher, subscriber] = await way.ends();
    const subject = unique("size");
    const received = await collect(subscriber, subject);
    await reaches(publisher, subscriber);
    const given = headers();
    given.append("X-Region", "north");
    given.append("X-Region", "south");
    given.append("x-region", "lower case is another key");
    // Headers count as payload, so the largest body has no room for them.
    const sent = [
      ...BODIES.map((body) => ({ body, hasHeaders: false, reply: "" })),
      ...BODIES.slice(0, -1).map((body, i) => ({
        body,
        hasHeaders: true,
        reply: i % 2 ? "answer.here" : "",
      })),
    ];
    for (const { body, hasHeaders, reply } of sent)
      publisher.publish(subject, body, { reply, ...(hasHeaders ? { headers: given } : {}) });
    await received.has(sent.length);
    for (const [i, { body, hasHeaders, reply }] of sent.entries()) {
      const message = received.messages[i]!;
      expect([message.data.length, body.equals(message.data)]).toEqual([body.length, true]);
      expect(message.headers?.toString()).toBe(hasHeaders ? given.toString() : undefined);
      expect(message.reply ?? "").toBe(reply);
    }
  });
}
