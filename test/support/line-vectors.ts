// Lines with their expected results, for all code that reads lines: the parser, and the WebAssembly code of
// the fast path and of the interest store.

import { FAULTS } from "../../src/protocol/fault.ts";
import type { Protocol } from "./readings.ts";

export interface Vector {
  readonly protocol: Protocol;
  /** With line end and payload. */
  readonly text: string;
  /** `subject/reply/queues/header size` for a message, `Op arguments` for another line, or `fault at …` with
   *  the text from there to the end of the line. */
  readonly result: string;
}

/**
 * Message lines. MSG stands for PUB, LMSG, or RMSG with an account; HMSG is the same with headers. Unless the
 * text has a payload, it gets one of the right size. The third column is the result for clients where that
 * differs: only servers name queue groups. A fault without `at` is at the start of the line.
 */
const MESSAGES: readonly (readonly [text: string, result: string, clientResult?: string])[] = [
  ["MSG a.b 2", "a.b///-1"],
  ["MSG a.b 0", "a.b///-1"],
  ["MSG a.b 000000012", "a.b///-1"],
  ["MSG a.b my.reply 12", "a.b/my.reply//-1"],
  ["MSG _INBOX.x $JS.ACK.S.C.1.2.3.17.0@orders.new 2", "_INBOX.x/$JS.ACK.S.C.1.2.3.17.0@orders.new//-1"],
  ["HMSG a.b 12 12", "a.b///12"],
  ["HMSG a.b 12 40", "a.b///12"],
  ["HMSG a.b my.reply 12 14", "a.b/my.reply//12"],
  ["HMSG a.b 0 2", "a.b///0"],
  // Names that look like sizes.
  ["MSG 1 2", "1///-1"],
  ["MSG 1 3 2", "1/3//-1"],
  ["HMSG 1 0 2", "1///0"],
  ["HMSG 1 9 0 2", "1/9//0"],
  // Queue groups.
  ["MSG a | q1 2", "a//q1/-1", "arguments-miscounted"],
  ["MSG a | q1 q2 12", "a//q1 q2/-1", "arguments-miscounted"],
  ["MSG a + my.reply q1 2", "a/my.reply/q1/-1", "arguments-miscounted"],
  ["MSG a + my.reply q1 q2 q3 2", "a/my.reply/q1 q2 q3/-1", "arguments-miscounted"],
  ["HMSG a | q1 q2 12 14", "a//q1 q2/12", "arguments-miscounted"],
  ["HMSG a + my.reply q1 12 14", "a/my.reply/q1/12", "arguments-miscounted"],
  // A mark without groups, and a reply that looks like a mark.
  ["MSG a + my.reply 2", "a/my.reply//-1", "arguments-miscounted"],
  ["MSG a | 2", "a/|//-1"],
  ["MSG a + 2", "a/+//-1"],
  ["HMSG a + 0 2", "a/+//0"],
  // Unusual blanks, line ends and verbs.
  ["MSG  a 2", "a///-1"],
  ["MSG a  2", "a///-1"],
  ["MSG a 2 ", "a///-1"],
  ["MSG a re \t 2", "a/re//-1"],
  ["MSG\ta\tre\t2", "a/re//-1"],
  ["MSG a |  q1\tq2 2", "a//q1\tq2/-1", "arguments-miscounted"],
  ["msg a 2", "a///-1"],
  ["hMsg a 0 2", "a///0"],
  ["MSG a 2\nhi\r\n", "a///-1"],
  ["MSG a \x01\x0b 2", "a/\x01\x0b//-1"],
  // Violations.
  ["MSG", "arguments-miscounted"],
  ["MSG 2", "arguments-miscounted"],
  ["HMSG a 2", "arguments-miscounted"],
  ["MSG a q1 q2 2", "queues-unmarked at q1 q2 2", "arguments-miscounted"],
  ["MSG a || q2 2", "queues-unmarked at || q2 2", "arguments-miscounted"],
  ["MSG a q + 2", "queues-unmarked at q + 2", "arguments-miscounted"],
  ["HMSG a q1 q2 0 2", "queues-unmarked at q1 q2 0 2", "arguments-miscounted"],
  ["MSG a x", "size-unreadable at x"],
  ["MSG a -1", "size-unreadable at -1"],
  ["MSG a +1", "size-unreadable at +1"],
  ["MSG a 1x", "size-unreadable at 1x"],
  ["MSG a 0x10", "size-unreadable at 0x10"],
  ["MSG a 1.5", "size-unreadable at 1.5"],
  ["MSG a re 1x", "size-unreadable at 1x"],
  ["MSG a 1234567890", "size-unreadable at 1234567890"],
  ["MSG a 0000000002", "size-unreadable at 0000000002"],
  ["HMSG a ? 2", "size-unreadable at ? 2"],
  ["HMSG a 2 ?", "size-unreadable at 2 ?"],
  ["HMSG a 1234567890 2", "size-unreadable at 1234567890 2"],
  ["HMSG a 3 2", "header-size-wrong at 3 2"],
  ["MSG a 999999999", "payload-too-large"],
  ["MSG a 2\r\nhi!\r\n", "payload-unterminated at !"],
  ["MSG a 2\r\nhi\n\n", "payload-unterminated at "],
  ["MSG a 2\r\nhi\rx", "payload-unterminated at \rx"],
  ["MSGS a 0", "verb-unknown"],
  ["XMSG a 0", "verb-unknown"],
];

/** Interest lines between servers. S+ stands for LS+, or RS+ with an account. */
const INTEREST: readonly (readonly [text: string, result: string])[] = [
  ["S+ a.*", "Subscribe a.*//1"],
  ["S+ b q 7", "Subscribe b/q/7"],
  ["S- a.>", "Unsubscribe a.>//1"],
  ["S+ $LDS.39GbKz9wpQtD4HDV6ktXxF", "Subscribe $LDS.39GbKz9wpQtD4HDV6ktXxF//1"],
  ["S+  a", "Subscribe a//1"],
  ["S+ a ", "Subscribe a//1"],
  ["s+ a", "Subscribe a//1"],
  ["S- a\n", "Unsubscribe a//1"],
  ["S- b q", "Unsubscribe b/q/1"],
  // A weight that is no number above 0 counts for one member.
  ["S+ b q 0012", "Subscribe b/q/12"],
  ["S+ b q 999999999", "Subscribe b/q/999999999"],
  ["S+ b q 0", "Subscribe b/q/1"],
  ["S+ b q -3", "Subscribe b/q/1"],
  ["S+ b q 1.5", "Subscribe b/q/1"],
  ["S+ b q 1000000000", "Subscribe b/q/1"],
  ["s+ b  q \t3 \n", "Subscribe b/q/3"],
  ["S+", "arguments-miscounted"],
  ["S+ a q", "arguments-miscounted"],
  ["S+ a q 1 1", "arguments-miscounted"],
  ["S-", "arguments-miscounted"],
  ["S- a q 1", "arguments-miscounted"],
  ["S* a", "verb-unknown"],
];

/** Lines that all protocols have. */
const CONTROL: readonly (readonly [text: string, result: string])[] = [
  ["PING", "Ping "],
  ["pong", "Pong "],
  ["+Ok\n", "Ok "],
  ["-ERR 'no  way'", "Err 'no  way'"],
  ['INFO {"a": 1} ', 'Info {"a": 1}'],
  ['CoNnEcT\t{"a":  1}', 'Connect {"a":  1}'],
  ["", "verb-unknown"],
  ["\n", "verb-unknown"],
  [" PING", "verb-unknown"],
  ["PING\x0b", "verb-unknown"],
  ["constructor x", "verb-unknown"],
  ["GET / HTTP/1.1", "verb-unknown"],
];

const OWN: readonly (readonly [Protocol, text: string, result: string])[] = [
  ["client", "SUB a.* 1", "Subscribe a.* 1"],
  ["client", "sub a.*  q\t1\n", "Subscribe a.* q 1"],
  ["client", "UNSUB 1", "Unsubscribe 1"],
  ["client", "UnSub 1 5", "Unsubscribe 1 5"],
  ["client", "SUB a", "arguments-miscounted"],
  ["client", "SUB a q 1 2", "arguments-miscounted"],
  ["client", "UNSUB", "arguments-miscounted"],
  ["client", "UNSUB 1 2 3", "arguments-miscounted"],
  ["gateway", "A+ ACC", "AccountAdd ACC"],
  ["gateway", "A- ACC", "AccountRemove ACC"],
  ["route", "LMSG E ACC a 0 2", "a///0"],
  ["route", "LMSG E ACC a my.reply 12 14", "a/my.reply//12"],
  ["route", "LMSG E ACC a + my.reply q1 q2 0 2", "a/my.reply/q1 q2/0"],
  ["route", "LMSG ACC a 0 2", "arguments-miscounted"],
  ["route", "LS+ E ACC a.*", "Subscribe a.*//1"],
  ["route", "LS+ E ACC a q 3", "Subscribe a/q/3"],
  ["route", "LS- E ACC a q", "Unsubscribe a/q/1"],
  ["route", "LS+ ACC a", "arguments-miscounted"],
  ["route", "A+ ACC", "Ok ACC"],
  // Verbs of other protocols.
  ["client", "RMSG ACC a 0", "verb-unknown"],
  ["client", "LS+ a", "verb-unknown"],
  ["gateway", "LMSG a 0", "verb-unknown"],
  ["gateway", "PUB a 0", "verb-unknown"],
  ["gateway", "LS+ a", "verb-unknown"],
  ["leaf", "RMSG ACC a 0", "verb-unknown"],
  ["leaf", "HPUB a 0 0", "verb-unknown"],
  ["leaf", "SUB a 1", "verb-unknown"],
  ["leaf", "RS- ACC a", "verb-unknown"],
  ["leaf", "A+ ACC", "verb-unknown"],
];

export const PROTOCOLS: readonly Protocol[] = ["client", "gateway", "leaf", "route"];
/** Looks like lines of the protocols. */
const PAYLOAD = "NATS/1.0\r\n\r\nx\r\nRMSG ACC a 5\r\n-ERR\0\n".repeat(10);

/** The text from `offset` to the end of its line. */
export function lineAt(text: string, offset: number): string {
  return text.slice(offset).split(/\r?\n/, 1)[0]!;
}

/** Adds the payload and the line end where the text has none. */
function completed(text: string, isMessage: boolean): string {
  if (text.endsWith("\n") || text.includes("\r\n")) return text;
  const size = isMessage ? / (\d{1,9})\s*$/.exec(text.replaceAll("\t", " ")) : null;
  return size === null ? `${text}\r\n` : `${text}\r\n${PAYLOAD.slice(0, Number(size[1]))}\r\n`;
}

function vector(protocol: Protocol, text: string, result: string, isMessage = false): Vector {
  const whole = completed(text, isMessage);
  return { protocol, text: whole, result: result in FAULTS ? `${result} at ${lineAt(whole, 0)}` : result };
}

/** The verbs of messages without and with headers. */
export const VERBS: Readonly<Record<Protocol, readonly [string, string]>> = {
  client: ["PUB", "HPUB"],
  gateway: ["RMSG", "HMSG"],
  leaf: ["LMSG", "HMSG"],
  route: ["RMSG", "HMSG"],
};

/** Whether lines name the account. */
export function isAccounted(protocol: Protocol): boolean {
  return protocol === "gateway" || protocol === "route";
}

function messageOf(protocol: Protocol, text: string): string {
  const verbs = VERBS[protocol];
  return text.replace(/^(h?)msg(\s+|$)/i, (_all, h: string, gap: string) => {
    const verb = verbs[h === "" ? 0 : 1]!;
    return (
      (text.startsWith("M") || text.startsWith("H") ? verb : verb.toLowerCase()) + accounted(protocol, gap)
    );
  });
}

function accounted(protocol: Protocol, gap: string): string {
  return isAccounted(protocol) ? `${gap || " "}ACC${gap}` : gap;
}

function interestOf(protocol: Protocol, text: string): string {
  const letter = isAccounted(protocol) ? "R" : "L";
  return text.replace(/^(s.)(\s+|$)/i, (_all, verb: string, gap: string) => {
    return letter + verb + accounted(protocol, gap);
  });
}

export const VECTORS: readonly Vector[] = PROTOCOLS.flatMap((protocol) => [
  ...MESSAGES.map(([text, result, clientResult]) =>
    vector(protocol, messageOf(protocol, text), (protocol === "client" && clientResult) || result, true),
  ),
  ...(protocol === "client" ? [] : INTEREST).map(([text, result]) =>
    vector(protocol, interestOf(protocol, text), result),
  ),
  ...CONTROL.map(([text, result]) => vector(protocol, text, result)),
  ...OWN.filter(([whose]) => whose === protocol).map(([, text, result]) =>
    vector(protocol, text, result, text.startsWith("LMSG E")),
  ),
]);
