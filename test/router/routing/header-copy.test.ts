// A traced message is copied once, also if several servers get it with different hop headers.

import { expect, test } from "bun:test";
import { bytesOf, textOf } from "../../../src/lib/bytes.ts";
import { Frame } from "../../../src/protocol/frame.ts";
import { newView, viewOf } from "../../../src/router/routing/delivery/message-view.ts";
import { rewrite } from "../../../src/router/routing/delivery/rewrite.ts";
import { HeaderCopy, moved } from "../../../src/router/routing/trace/header-copy.ts";

function frameOf(header: string, body: string, frame = new Frame()): Frame {
  const from = new Frame();
  from.buf = bytesOf(`${header}${body}\r\n`);
  from.headerBytes = header.length;
  from.size = header.length + body.length;
  from.end = from.buf.length;
  const as = { account: 1, subject: bytesOf("foo.bar"), reply: bytesOf("answers"), header: null };
  return rewrite(frame, from, as, 1);
}

/** The content for a receiver: subject, reply, headers and body. */
function read(frame: Frame, copy: Frame): string[] {
  const seen = moved(viewOf(newView(), frame, frame.subjectFrom), frame, copy);
  const { buf, payloadFrom, headerBytes, size, end } = copy;
  expect(textOf(buf, payloadFrom + size, end)).toBe("\r\n");
  return [
    textOf(seen.subjectBuf, seen.subjectFrom, seen.subjectTo),
    textOf(buf, seen.replyFrom, seen.replyTo),
    textOf(buf, payloadFrom, payloadFrom + headerBytes),
    textOf(buf, payloadFrom + headerBytes, payloadFrom + size),
  ];
}

test.each([
  ["NATS/1.0\r\nA: b\r\n\r\n", "NATS/1.0\r\n", "A: b\r\n\r\n"],
  ["NATS/1.0\r\nHop: 1\r\nA: b\r\nHop: 2\r\nHops: 3\r\n\r\n", "NATS/1.0\r\n", "A: b\r\nHops: 3\r\n\r\n"],
  ["NATS/1.0 503 No Responders\r\nHop: 1\r\n\r\n", "NATS/1.0 503 No Responders\r\n", "\r\n"],
  ["NATS/1.0\r\n\r\n", "NATS/1.0\r\n", "\r\n"],
])(
  "each value replaces the header's old values, and the rest stays unchanged: %j",
  (header, first, others) => {
    const copies = new HeaderCopy("Hop");
    const frame = frameOf(header, "the body");
    for (const value of ["1", "2", "1.2.3", "7".repeat(300), "8"]) {
      const wanted = ["foo.bar", "answers", `${first}Hop: ${value}\r\n${others}`, "the body"];
      expect(read(frame, copies.with(frame, value))).toEqual(wanted);
    }
  },
);

test("the next message in the same frame is copied anew", () => {
  const copies = new HeaderCopy("Hop");
  const frame = frameOf("NATS/1.0\r\nA: b\r\n\r\n", "one");
  expect(read(frame, copies.with(frame, "1"))[3]).toBe("one");
  frameOf("NATS/1.0\r\nA: b\r\n\r\n", "two", frame);
  expect(read(frame, copies.with(frame, "2"))[3]).toBe("two");
});
