// The contract of delivery with clients at all servers at once.

import { expect, test } from "bun:test";
import {
  allReach,
  collect,
  haveTogether,
  numbers,
  publishNumbers,
  serve,
  sortedNumbers,
  unique,
} from "../../lab/traffic/messages.ts";
import type { Crossing } from "./crossing.ts";

const COUNT = 200;

export function everywhere(way: Crossing): void {
  const atEachServer = async () => (await Promise.all(way.places.map((place) => way.clients(place)))).flat();

  test("all servers publish at once, and each one gets all messages once and in order", async () => {
    const clients = await atEachServer();
    const stem = unique("cross");
    const collectors = await Promise.all(clients.map((client) => collect(client, `${stem}.*`)));
    await allReach(...clients);
    await Promise.all(clients.map((client, i) => publishNumbers(client, `${stem}.${i}`, 1_000)));
    await allReach(...clients);
    for (const { messages } of collectors) {
      for (const i of clients.keys()) {
        const ofOne = messages.filter(({ subject }) => subject === `${stem}.${i}`);
        expect(ofOne.map((message) => message.string())).toEqual(numbers(1_000));
      }
    }
  });

  test("a service at any server answers a client at any server", async () => {
    const clients = await atEachServer();
    const stem = unique("svc");
    for (const [i, client] of clients.entries()) await serve(client, `${stem}.${i}`, `${i}: `);
    await allReach(...clients);
    for (const asker of clients) {
      for (const i of clients.keys())
        expect((await asker.request(`${stem}.${i}`, "q", { timeout: 5_000 })).string()).toBe(
          `${i}: answer to q`,
        );
    }
  });

  test("a queue group with a member in each place gets each message once, in the publisher's cluster", async () => {
    const clients = await Promise.all(way.places.map((place) => way.client(place)));
    const subject = unique("group");
    const crew = await Promise.all(clients.map((client) => collect(client, subject, "crew")));
    await allReach(...clients);
    for (const [i, publisher] of clients.entries()) {
      await publishNumbers(publisher, subject, COUNT);
      await haveTogether(crew, COUNT);
      await allReach(...clients);
      expect(sortedNumbers(crew)).toEqual(numbers(COUNT));
      if (way.link.shape !== "cluster") expect(crew[i]!.count).toBe(COUNT);
      for (const { messages } of crew) messages.length = 0;
    }
  });
}
