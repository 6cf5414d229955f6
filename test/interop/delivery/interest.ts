// The contract of delivery for interest: messages cross a link only while the remote end has a subscriber.

import { expect, test } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import { allReach, collect, numbers, publishNumbers, reaches, unique } from "../../lab/traffic/messages.ts";
import { until } from "../../lab/wait.ts";
import type { Crossing } from "./crossing.ts";

export function interest(way: Crossing): void {
  test("messages cross from the first subscription to the end of the last one, again and again", async () => {
    const [publisher, subscriber] = await way.ends();
    const subject = unique("season");
    const publish = async (): Promise<void> => {
      await reaches(publisher, subscriber);
      await publishNumbers(publisher, subject, 10);
      await reaches(publisher, subscriber);
    };
    await collect(subscriber, `${subject}.other`);
    await expectNoneCrosses(way, publisher, subscriber, subject);
    for (let round = 1; round <= 2; round++) {
      const [first, second] = [await collect(subscriber, subject), await collect(subscriber, subject)];
      await publish();
      first.unsubscribe();
      await publish();
      expect([first.count, second.count]).toEqual([10, 20]);
      second.unsubscribe();
      await expectNoneCrosses(way, publisher, subscriber, subject);
    }
    await expectLeafInterest(way, subject, ["LS+", "LS-", "LS+", "LS-"]);
  });

  test("interest ends when a subscription reaches its maximum", async () => {
    const [publisher, subscriber] = await way.ends();
    const subject = unique("five");
    const received = await collect(subscriber, subject);
    received.unsubscribe(5);
    await reaches(publisher, subscriber);
    await publishNumbers(publisher, subject, 20);
    await reaches(publisher, subscriber);
    expect(received.texts).toEqual(numbers(5));
    await expectLeafInterest(way, subject, ["LS+", "LS-"]);
    await expectNoneCrosses(way, publisher, subscriber, subject);
  });

  test("interest ends when the last client with it disconnects", async () => {
    const [[publisher, one], other] = [await way.ends(), await way.client(way.to, 2)];
    const subject = unique("gone");
    for (const client of [one, other]) await collect(client, subject);
    await allReach(publisher, one, other);
    for (const client of [one, other]) await client.close();
    await until("a request has no responders", () =>
      publisher.request(subject, "", { timeout: 50 }).catch((error) => /no responders/i.test(`${error}`)),
    );
    await expectLeafInterest(way, subject, ["LS+", "LS-"]);
  });

  if (way.link.wire?.protocol === "leaf") groupInterest(way);
}

function groupInterest(way: Crossing): void {
  test("the interest of a queue group begins with its first member and ends with its last one", async () => {
    const [publisher, subscriber] = await way.ends();
    const subject = unique("named");
    const first = await collect(subscriber, subject, "crew");
    await reaches(publisher, subscriber);
    expect(way.leafInterest(subject)[0]).toBe(`LS+ ${subject} crew 1`);
    const second = await collect(subscriber, subject, "crew");
    first.unsubscribe();
    await reaches(publisher, subscriber);
    await publishNumbers(publisher, subject, 20);
    await second.has(20);
    second.unsubscribe();
    await until("the interest ends", () => way.leafInterest(subject).at(-1) === `LS- ${subject} crew`);
  });
}

/** If the link has a tap: once the remote end's interest is known, no message to this subject crosses. */
async function expectNoneCrosses(
  way: Crossing,
  near: NatsConnection,
  far: NatsConnection,
  subject: string,
): Promise<void> {
  if (way.link.wire === undefined) return;
  const crossed = async (): Promise<number> => {
    await reaches(near, far);
    const before = way.carried(subject).length;
    await publishNumbers(near, subject, 100);
    await reaches(near, far);
    return way.carried(subject).length - before;
  };
  if (way.isOptimistic) await until('"no interest" has arrived', async () => (await crossed()) === 0);
  expect(await crossed()).toBe(0);
}

/** If a tap reads leaf node connections: each one received exactly these lines for the subject. */
async function expectLeafInterest(way: Crossing, subject: string, verbs: readonly string[]): Promise<void> {
  if (way.link.wire?.protocol !== "leaf") return;
  const expected = way.onEachConnection(...verbs.map((verb) => `${verb} ${subject}`));
  await until("the interest has arrived", () => way.leafInterest(subject).length >= expected.length);
  expect(way.leafInterest(subject)).toEqual(expected);
}
