// Repeated messages with every feature that affects delivery. The third message to a subject takes another
// code path than the first, so hundreds are sent, to one and to many subjects, with and without the fast
// path: every peer must receive the same bytes, and every counter must have the same value.

import { describe, expect, test } from "bun:test";
import { FEATURES } from "../../support/repeated-features.ts";
import { type Feature, type From, type Received, RepeatedWorld } from "../../support/repeated-world.ts";

const SOURCES = ["client", "leaf", "gateway", "route"] as const;
const COUNT = 200;
/** The numbers of the subjects: one repeatedly, some in turn, many new ones, and the first one again. */
const SUBJECTS = [
  ...Array.from({ length: COUNT }, () => 1),
  ...Array.from({ length: COUNT }, (_, i) => 2 + (i % 20)),
  ...Array.from({ length: COUNT }, (_, i) => 100 + i),
  ...Array.from({ length: COUNT / 4 }, () => 1),
];
/** At a time when there are cache entries of many subjects. */
const CHANGE_AT = COUNT * 1.5;
/** Number of messages per chunk: the first ones alone, then different lengths. */
const CHUNKS = [1, 1, 1, 2, 5, 20, 1, 39, 30];

/** Sends all messages, and returns what was received after each chunk. */
function run(world: RepeatedWorld, feature: Feature): { count: number; heard: Received }[] {
  const all: { count: number; heard: Received }[] = [];
  for (let next = 0, turn = 0; next < SUBJECTS.length; turn++) {
    if (next === CHANGE_AT) feature.change?.(world);
    const chunk = SUBJECTS.slice(next, next + CHUNKS[turn % CHUNKS.length]!);
    all.push({ count: chunk.length, heard: world.publish(chunk) });
    next += chunk.length;
  }
  return all;
}

describe.each(FEATURES.map((feature) => [feature.name, feature] as const))("%s", (_, feature) => {
  test.each(SOURCES)("from a %s: each message is handled like the first one", (from: From) => {
    const [fast, slow] = [new RepeatedWorld(feature, from, true), new RepeatedWorld(feature, from, false)];
    const [heard, wanted] = [run(fast, feature), run(slow, feature)];
    expect(heard).toEqual(wanted);
    expect(fast.counts()).toEqual(slow.counts());
    expect(reachedBy(wanted)).toEqual([...reachedFrom(from, feature)].sort());
    if (feature.varies !== true) expectRepeated(wanted);
    expect(fast.server.core.forwarder.fastPath!.messages).toBeGreaterThanOrEqual(feature.fastPathMin ?? 0);
  });
});

function reachedFrom(from: From, { reaches = {} }: Feature): readonly string[] {
  if (from !== "route" || reaches.route !== undefined) return reaches[from] ?? ["here"];
  return (reaches.gateway ?? ["here"]).filter((name) => name !== "member");
}

/** Each peer that gets messages must receive the first one as many times as it was sent. */
function expectRepeated(all: readonly { count: number; heard: Received }[]): void {
  const first = Object.entries(all[0]!.heard);
  let left = COUNT;
  for (const { count, heard } of all) {
    left -= count;
    if (left < 0) return;
    expect(heard).toEqual(Object.fromEntries(first.map(([name, text]) => [name, text.repeat(count)])));
  }
}

/** The peers that received messages; other lines are interest. */
function reachedBy(all: readonly { heard: Received }[]): string[] {
  const names = all.flatMap(({ heard }) =>
    Object.entries(heard).flatMap(([name, text]) => (/^[A-Z]*MSG /m.test(text) ? [name] : [])),
  );
  return [...new Set(names)].sort();
}
