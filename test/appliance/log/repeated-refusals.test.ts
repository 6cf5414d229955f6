// A peer that is refused again and again makes few lines.

import { expect, test } from "bun:test";
import { RepeatedRefusalsSink } from "../../../src/appliance/log/repeated-refusals.ts";
import type { Level, LogFields } from "../../../src/lib/log.ts";

const REFUSED: LogFields = { kind: "leaf", reason: "Authentication Failure" };

function makeSink() {
  const lines: string[] = [];
  const sink = new RepeatedRefusalsSink({
    write: (_level, at, text) => void lines.push(`${at / 1_000} ${text}`),
  });
  let id = 0;
  const say = (second: number, text: string, fields = REFUSED, level: Level = "error", ip = "10.0.0.2") =>
    sink.write(level, second * 1_000, `${ip}:${50_000 + ++id} - lid:${id} - ${text}`, fields);
  return { sink, lines, say };
}

const texts = (lines: string[]) => lines.map((line) => line.replace(/ \S+ - lid:\d+ -/, ""));

test("a rejection that repeats each second is written at growing intervals, with its count", () => {
  const { lines, say } = makeSink();
  for (let second = 0; second < 600; second++) say(second, "authentication error");
  expect(texts(lines)).toEqual([
    "0 authentication error",
    "60 authentication error (repeated 59 times)",
    "180 authentication error (repeated 119 times)",
    "420 authentication error (repeated 239 times)",
  ]);
});

test("another reason or address, and the first rejection after an accepted connection, are written", () => {
  const { lines, say } = makeSink();
  say(0, "closed: Authentication Failure");
  say(1, "closed: Authentication Failure");
  say(2, "closed: Wrong Gateway");
  say(3, "closed: Authentication Failure", REFUSED, "error", "10.0.0.3");
  say(4, "registered", { kind: "leaf" }, "info");
  say(5, "closed: Authentication Failure");
  expect(lines.map((line) => Number(line.split(" ")[0]))).toEqual([0, 2, 3, 4, 5]);
});

test("several connections that close together have a line each", () => {
  const { lines, say } = makeSink();
  for (const second of [0, 0, 0.1, 1.2]) say(second, "closed: Configuration Changed");
  expect(lines).toHaveLength(3);
});

test("lines of clients, debug lines and lines without a connection are never held back", () => {
  const { sink, lines, say } = makeSink();
  for (let second = 0; second < 3; second++) {
    say(second, "authentication error", { ...REFUSED, kind: "client" });
    say(second, "authentication error", REFUSED, "debug");
    sink.write("error", second * 1_000, "Error connecting to gateway", { ...REFUSED, kind: "gateway" });
  }
  expect(lines).toHaveLength(9);
});

test("a rejection is written again after a long time, and after the clock was set back", () => {
  const { lines, say } = makeSink();
  for (const second of [1_000, 1_001, 2_000, 1_500]) say(second, "authentication error");
  expect(texts(lines)).toEqual([1_000, 2_000, 1_500].map((second) => `${second} authentication error`));
});

test("over the number of stored rejections lines are written immediately", () => {
  const { lines, say } = makeSink();
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < 1_000; i++)
      say(round, "authentication error", REFUSED, "error", `10.0.${i >> 8}.${i & 255}`);
  }
  expect(lines).toHaveLength(2_000 - 256);
});

test("a flood of errors from many addresses is counted, and does not hide the errors about a region", () => {
  const { sink, lines } = makeSink();
  for (let i = 0; i < 10_000; i++) {
    const ip = `10.0.${i >> 8}.${i & 0xff}`;
    const text = i % 2 === 0 ? `${ip} - TLS gateway handshake error` : `${ip}:1 - gid:${i} - refused`;
    sink.write("error", i / 10, text, { kind: "gateway", peer: `${ip}:1` });
  }
  sink.write("error", 2_000, "west is down", { kind: "gateway", peer: "west" });
  sink.write("info", 60_000, "later");
  expect(lines.slice(100)).toEqual([
    "2 west is down",
    "60 Omitted 9900 more errors of gateway connections",
    "60 later",
  ]);
});

test("a flood at one kind of port is counted too, and does not hide the errors at another", () => {
  const { sink, lines } = makeSink();
  for (let i = 0; i < 1_000; i++)
    sink.write("error", i, `10.0.0.1:${i} - refused`, { kind: "client", peer: `10.0.0.1:${i}` });
  sink.write("error", 2_000, "10.0.0.2:1 - refused", { kind: "route", peer: "10.0.0.2:1" });
  sink.write("info", 60_000, "later");
  expect(lines.slice(100)).toEqual([
    "2 10.0.0.2:1 - refused",
    "60 Omitted 900 more errors of client connections",
    "60 later",
  ]);
});
