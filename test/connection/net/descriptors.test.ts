// The last file descriptors are not used for accepted connections.

import { expect, test } from "bun:test";
import { Descriptors } from "../../../src/connection/net/descriptors.ts";
import { Log } from "../../../src/lib/log.ts";

test("the last 64 file descriptors are reserved, or an eighth if there are few", () => {
  const many = new Descriptors(1_024);
  expect([many.isReserved(959), many.isReserved(960)]).toEqual([false, true]);
  const few = new Descriptors(80);
  expect([few.isReserved(69), few.isReserved(70)]).toEqual([false, true]);
  expect(new Descriptors(Number.POSITIVE_INFINITY).isReserved(1_000_000)).toBe(false);
});

test("refused connections are logged once a minute", () => {
  const lines: string[] = [];
  const log = new Log({ write: (_level, _at, line) => void lines.push(line) }, { now: () => 0 });
  const descriptors = new Descriptors(1_024);
  for (let second = 0; second < 90; second++) descriptors.logRefusal(second * 1_000, log);
  expect(lines).toHaveLength(2);
  expect(lines[0]).toContain("1024 file descriptors");
});
