// The contract of delivery for requests: each reply finds its inbox once, and a request without a service
// fails at once.

import { expect, test } from "bun:test";
import { errors, headers, type NatsConnection } from "@nats-io/transport-node";
import {
  allReach,
  collect,
  numbers,
  publishNumbers,
  reaches,
  serve,
  unique,
} from "../../lab/traffic/messages.ts";
import type { Crossing } from "./crossing.ts";

/** All regions know a subscription that is older than 2 s, so replies to it need no prefix. Source:
 *  gateway.md §4.3. */
const MAPPING_MILLIS = 2_300;
const PATIENT = { timeout: 5_000 };

export function requests(way: Crossing): void {
  singleReplies(way);
  severalReplies(way);
  noResponders(way);
}

function singleReplies(way: Crossing): void {
  test("a request directly after the subscription of its inbox is answered there", async () => {
    const [service, askers] = [await way.client(way.to), await way.clients(way.from, 3)];
    const subject = unique("svc");
    const seen = await serve(service, subject);
    await Promise.all(askers.map((asker) => reaches(asker, service)));
    const inboxes = numbers(20).map(() => unique("in"));
    for (const [i, reply] of inboxes.entries()) {
      const answer = await askers[i % 3]!.request(subject, `q${i}`, { ...PATIENT, noMux: true, reply });
      expect([answer.subject, answer.string()]).toEqual([reply, `answer to q${i}`]);
    }
    expect(seen).toEqual(inboxes);
    const onWire = way.link.wire?.protocol === "gateway" ? /^_GR_\./ : /^in\./;
    way.expectCarried(subject, 20, { reply: expect.stringMatching(onWire) });
  });

  test.each(["", "crew"])(
    "concurrent requests each get their own reply, with queue group %p",
    async (queue) => {
      const service = await way.client(way.to, 2);
      const subject = unique("crowd");
      service.subscribe(subject, { queue, callback: (_, message) => void message.respond(message.data) });
      for (const asker of await way.clients(way.from)) {
        await reaches(asker, service);
        const answers = await Promise.all(numbers(300).map((text) => asker.request(subject, text, PATIENT)));
        expect(answers.map((answer) => answer.string())).toEqual(numbers(300));
      }
    },
  );

  test("a service can send a request before it replies, with headers and an empty body in all four messages", async () => {
    const [asker, service] = await way.ends();
    const [outer, inner] = [unique("outer"), unique("inner")];
    asker.subscribe(inner, {
      callback: (_, message) => void message.respond("", { headers: message.headers! }),
    });
    service.subscribe(outer, {
      callback: (_, message) => {
        const asked = service.request(inner, "", { ...PATIENT, headers: message.headers! });
        void asked.then((answer) => message.respond(answer.data, { headers: answer.headers! }));
      },
    });
    await allReach(asker, service);
    const given = headers();
    given.set("X-Trace", "42");
    const answer = await asker.request(outer, "", { ...PATIENT, headers: given });
    expect([answer.headers?.get("X-Trace"), answer.data.length]).toEqual(["42", 0]);
  });
}

function severalReplies(way: Crossing): void {
  test("the replies of services at both ends arrive once each, and in no other inbox", async () => {
    const asker = await way.client(way.from);
    const services = [...(await way.clients(way.to, 3)), await way.client(way.from)];
    const [subject, reply] = [unique("poll"), unique("inbox")];
    for (const [i, service] of services.entries()) await serve(service, subject, `${i}: `);
    await Promise.all(services.map((service) => reaches(asker, service)));
    const [other, answers] = [await collect(asker, unique("inbox")), await collect(asker, reply)];
    asker.publish(subject, "q", { reply });
    await answers.has(services.length);
    await Promise.all(services.map((service) => reaches(service, asker)));
    expect(answers.texts.sort()).toEqual(services.map((_, i) => `${i}: answer to q`));
    expect(other.count).toBe(0);
  });

  test("many replies to one request arrive once and in order, also at a subscriber beside the service", async () => {
    const [asker, service, watcher] = [
      await way.client(way.from),
      await way.client(way.to),
      await way.client(way.to),
    ];
    const [subject, reply] = [unique("svc"), unique("watched")];
    const [asked, watched] = [await collect(service, subject), await collect(watcher, reply)];
    await allReach(asker, service, watcher);
    const answers = await collect(asker, reply);
    asker.publish(subject, "q", { reply });
    await asked.has(1);
    await publishNumbers(service, asked.messages[0]!.reply!, 100);
    for (const collector of [answers, watched]) await collector.has(100);
    await allReach(asker, service, watcher);
    expect([answers.texts, watched.texts]).toEqual([numbers(100), numbers(100)]);
  });
}

function noResponders(way: Crossing): void {
  test("a request has no responders before its service subscribes, and after it unsubscribes", async () => {
    const [asker, service] = await way.ends();
    const subject = unique("none");
    const ask = async (): Promise<string> => {
      await reaches(asker, service);
      if (way.isOptimistic) await outcome(asker, subject, 300);
      return outcome(asker, subject, PATIENT.timeout);
    };
    expect(await ask()).toBe("no responders");
    const subscription = service.subscribe(subject, {
      callback: (_, message) => void message.respond("served"),
    });
    expect(await ask()).toBe("served");
    subscription.unsubscribe();
    expect(await ask()).toBe("no responders");
  });
}

/** For gateways. Both directions share one test, because it has to wait. */
export function oldInboxes(ways: readonly Crossing[]): void {
  const askTwice = async (way: Crossing): Promise<void> => {
    const [asker, service] = await way.ends();
    const subject = unique("late");
    await serve(service, subject);
    await reaches(asker, service);
    expect((await asker.request(subject, "q1", PATIENT)).string()).toBe("answer to q1");
    await Bun.sleep(MAPPING_MILLIS);
    expect((await asker.request(subject, "q2", PATIENT)).string()).toBe("answer to q2");
    expect(way.carried(subject).map(({ reply }) => reply?.split(".")[0])).toEqual(["_GR_", "_INBOX"]);
  };
  test("the reply to an old inbox follows its interest, without a prefix", async () => {
    await Promise.all(ways.map(askTwice));
  });
}

/** The text of the reply, or why there is none. */
function outcome(asker: NatsConnection, subject: string, timeout: number): Promise<string> {
  return asker.request(subject, "", { timeout }).then(
    (answer) => answer.string(),
    (error) =>
      error instanceof errors.RequestError && error.isNoResponders() ? "no responders" : `${error}`,
  );
}
