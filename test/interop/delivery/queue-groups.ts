// The contract of delivery for queue groups: one member gets each message, in the nearest cluster.

import { expect, test } from "bun:test";
import {
  allReach,
  collect,
  haveTogether,
  numbers,
  publishNumbers,
  reaches,
  sortedNumbers,
  unique,
} from "../../lab/traffic/messages.ts";
import type { Crossing } from "./crossing.ts";

const COUNT = 200;
const NUMBERS = numbers(COUNT);

export function queueGroups(way: Crossing): void {
  farMembers(way);
  // Within a cluster all members are equally near.
  if (way.link.shape !== "cluster") nearMembers(way);
}

function farMembers(way: Crossing): void {
  test("the members at the remote end share the messages that match their wildcard", async () => {
    const [publisher, members] = [await way.client(way.from), await way.clients(way.to, 3)];
    const stem = unique("work");
    const crew = await Promise.all(members.map((member) => collect(member, `${stem}.*`, "crew")));
    await allReach(publisher, ...members);
    for (const number of NUMBERS) publisher.publish(`${stem}.${number}`, number);
    publisher.publish(`${stem}.a.b`, "not covered");
    await allReach(publisher, ...members);
    expect(sortedNumbers(crew)).toEqual(NUMBERS);
    for (const { count } of crew) expect(count).toBeGreaterThan(0);
    way.expectCarried(`${stem}.7`, 1, { groups: ["crew"] });
  });

  test("one line serves plain subscribers and several queue groups, and names the groups", async () => {
    const [publisher, members] = [await way.client(way.from), await way.clients(way.to, 3)];
    const subject = unique("both");
    const red = await Promise.all(members.map((member) => collect(member, subject, "red")));
    const [blue, plain] = [await collect(members[0]!, subject, "blue"), await collect(members[1]!, subject)];
    await allReach(publisher, ...members);
    for (const number of NUMBERS) publisher.publish(subject, number, { reply: "unused" });
    await allReach(publisher, ...members);
    expect([sortedNumbers(red), blue.texts, plain.texts]).toEqual([NUMBERS, NUMBERS, NUMBERS]);
    expect(new Set(blue.messages.map(({ reply }) => reply))).toEqual(new Set(["unused"]));
    for (const { count } of red) expect(count).toBeGreaterThan(0);
    way.expectCarried(subject, COUNT, { groups: ["blue", "red"] });
  });
}

function nearMembers(way: Crossing): void {
  test("the nearest place with a member gets all messages, and the next one after that member left", async () => {
    const publisher = await way.client(way.from);
    const members = await Promise.all(way.places.map((place) => way.client(place, 1)));
    const subject = unique("near");
    const crew = await Promise.all(members.map((member) => collect(member, subject, "crew")));
    const settle = () => Promise.all(members.map((member) => reaches(publisher, member)));
    for (const [i, nearest] of crew.entries()) {
      await settle();
      await publishNumbers(publisher, subject, COUNT);
      await haveTogether(crew, COUNT);
      await settle();
      expect(sortedNumbers(crew)).toEqual(NUMBERS);
      // The other regions of a mesh are equally far.
      if (i === 0 || way.link.shape === "line") expect(nearest.texts).toEqual(NUMBERS);
      if (!way.isOptimistic) way.expectCarried(subject, i * COUNT, { groups: ["crew"] });
      nearest.unsubscribe();
      for (const { messages } of crew) messages.length = 0;
    }
  });

  test.each([
    ["another group", ["blue"]],
    ["a plain subscriber", []],
  ])("a message that crosses for %s does not reach a group that was served already", async (_, groups) => {
    const [[publisher, far], home] = [await way.ends(), await way.client(way.from, 1)];
    const subject = unique("part");
    const all = [
      await collect(home, subject, "red"),
      await collect(far, subject, "red"),
      await collect(far, subject, groups[0]),
    ];
    await allReach(publisher, home, far);
    await publishNumbers(publisher, subject, COUNT);
    await allReach(publisher, home, far);
    expect(all.map(({ count }) => count)).toEqual([COUNT, 0, COUNT]);
    way.expectCarried(subject, COUNT, { groups });
  });
}
