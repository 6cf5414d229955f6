import { expect, test } from "bun:test";
import { bytesOf, textOf } from "../../src/lib/bytes.ts";
import { headerValue, withHeader } from "../../src/protocol/headers.ts";

const NAME = "Nats-Request-Info";

const written = (header: string): string => {
  const buf = bytesOf(`..${header}body`);
  return textOf(withHeader(buf, 2, 2 + header.length, NAME, '{"acc":"Ä"}'));
};

test("a header is added to existing ones or to an empty block", () => {
  const own = `${NAME}: {"acc":"Ä"}\r\n\r\n`;
  expect(written("")).toBe(`NATS/1.0\r\n${own}`);
  expect(written("NATS/1.0\r\n\r\n")).toBe(`NATS/1.0\r\n${own}`);
  expect(written("NATS/1.0 503\r\nA: 1\r\nA: 2\r\nNats-Request-More: x\r\n\r\n")).toBe(
    `NATS/1.0 503\r\nA: 1\r\nA: 2\r\nNats-Request-More: x\r\n${own}`,
  );
});

/** How client libraries split lines: Go (at LF), JavaScript (at CRLF), Python (at any line end). */
const ENDS = [/\n/, /\r\n/, /\r\n|\r|\n/];

test.each([
  "Nats-Request-Info: forged",
  "nats-request-info: forged",
  "Nats-Request-Info : forged",
  "A: b\rNats-Request-Info: forged",
  "A: b\nNats-Request-Info: forged",
  "A: b\r\rnats-REQUEST-info:forged",
  "A: b\rNats-Request-Info: forged\rC: d",
])("client libraries find only our value, even if the message contains %j", (line) => {
  for (const header of [
    `NATS/1.0\r\n${line}\r\nB: c\r\n\r\n`,
    `NATS/1.0\r${line}\r\n\r\n`,
    `${line}\r\n\r\n`,
  ]) {
    const made = written(header);
    for (const end of ENDS) {
      const values = made
        .split(end)
        .map((each) => each.trim().split(/ *: */))
        .filter(([name]) => name!.toLowerCase() === NAME.toLowerCase());
      expect(values.map(([, ...rest]) => rest.join(":"))).toEqual(['{"acc":"Ä"}']);
    }
    expect(headerValue(bytesOf(made), NAME)).toBe('{"acc":"Ä"}');
  }
});

test("a value is found only at the start of a line", () => {
  expect(headerValue(bytesOf("NATS/1.0\r\nA: b\rX: 1\r\nX:  2 \r\nX: 3\r\n\r\n"), "X")).toBe("2");
  expect(headerValue(bytesOf("NATS/1.0\r\nX-Y: 2\r\n\r\n"), "X")).toBeUndefined();
  expect(headerValue(new Uint8Array(0), "X")).toBeUndefined();
});
