// Random input for raw clients: all that a nats-server lets a client put on a gateway connection. The texts
// have a character for each byte.

import { seededBytes, seededInteger } from "../../../lab/seed.ts";

/** Words that mean something in a line or a subject, UTF-8, bytes that are not, and other blanks. A carriage
 *  return is missing: a tunnel leaves such a line out, because nats-servers read it in two ways. */
export const WORDS = [
  ...[
    "a",
    "orders",
    "0",
    "12",
    "+",
    "|",
    "@",
    "a@b",
    "a*",
    ">a",
    "'",
    '"',
    "\\",
    "{}",
    "RMSG",
    "$G",
    "_INBOX",
  ],
  ...[
    "\xc3\xbc",
    "\xff\xfe",
    "\x00",
    "\x01",
    "\x0b",
    "\x0c",
    "\x7f",
    "\x85",
    "\xa0",
    "x".repeat(255),
    "y".repeat(600),
  ],
];

/** Nothing checks these in a publication. */
export const INVALID_SUBJECTS = ["a..b", ".a", "a.", "*", ">", "a.*.b", "a.>.b"];

const HEADERS = [
  "NATS/1.0\r\n\r\n",
  "NATS/1.0 503\r\n\r\n",
  "NATS/1.0 204 EOB\r\nNats-Num-Pending: 1\r\n\r\n",
  "NATS/1.0\r\nA: 1\r\nA: 2\r\nb:\t \xff\r\nEmpty:\r\n\r\n",
  "NATS/1.0\r\nNats-Msg-Id: 1\r\nNats-Rollup: all\r\nNats-Schedule-Target: a\r\n\r\n",
  `NATS/1.0\r\nLong: ${"h".repeat(80_000)}\r\n\r\n`,
  "not a header",
];

const BODIES = [
  "",
  "\r\n",
  "\n",
  "PING\r\n",
  "RMSG SYS a 1\r\nx\r\n",
  'INFO {"gateway_urls":["a:1"]}\r\n',
  "{}",
];

/** Around the sizes of a TLS record, of the tunnel's output blocks, and of its receive window. */
export const LARGE_SIZES = [4_096, 16_384, 65_536, 524_288, 1_048_576].flatMap((n) => [n - 30, n, n + 1]);

/** No subscription of `oddOperations` matches it. A raw client is too slow to read large messages. */
export const BULK = "bulk.bulk.bulk";

/** Subscriptions that come and go, among `count` messages. */
export function oddOperations(count: number): string {
  const lines = Array.from({ length: count }, () => {
    const sid = 1_000 + seededInteger(40);
    const change = pick([
      `UNSUB ${sid}\r\n`,
      `SUB ${pattern()} ${pick(["", pick(WORDS)])} ${sid}\r\n`,
      "",
      "",
    ]);
    return (
      change + publication(pick([pick(BODIES), noise(seededInteger(300)), "tea ".repeat(seededInteger(300))]))
    );
  });
  return lines.join("");
}

/** A message with this body, and by chance a reply and headers. */
export function publication(
  body: string,
  target = pick([subject(), subject(), pick(INVALID_SUBJECTS)]),
): string {
  const headers = pick(["", pick(HEADERS.filter(({ length }) => length < 1_000 || seededInteger(20) === 0))]);
  const words = [target, ...pick([[], [subject()]]), ...(headers === "" ? [] : [headers.length])];
  // A nats-server passes a size on as the client wrote it.
  const size = `${pick(["", "", "", "0"])}${headers.length + body.length}`;
  return `${headers === "" ? "PUB" : "HPUB"} ${words.join(" ")} ${size}\r\n${headers}${body}\r\n`;
}

export function noise(bytes: number): string {
  return seededBytes(bytes).toString("latin1");
}

function subject(): string {
  return Array.from({ length: 1 + seededInteger(3) }, () => pick(WORDS)).join(".");
}

function pattern(): string {
  return pick([subject(), `*.${subject()}`, `${subject()}.>`, "*", "*.*"]);
}

function pick<T>(choices: readonly T[]): T {
  return choices[seededInteger(choices.length)]!;
}
