// The input of the differential test: each verb with every byte value in each of its words, and random lines.
// All texts have one character for each byte.

import { below, type Random } from "../../../../src/lib/random.ts";

export type Protocol = "client" | "gateway" | "leaf" | "route";

export type Topic = "message" | "interest";

export interface Line {
  /** With line end and payload. */
  readonly text: string;
  /** Of interest: the line that ends it. */
  readonly removal: string;
  /** Only names were changed, and no blank or LF is in them. A nats-server could have forwarded such a line
   *  for one of its clients, so it must not close the connection. */
  readonly isFramed: boolean;
  /** The subject has a routing prefix. */
  readonly isRouted: boolean;
  /** What the receiver must show, so that refusing everything does not pass; null: it may be refused. */
  readonly expected: string | null;
}

/** Names that an allow list of `public.>` lets through. The other words are written as they are. */
const NAMES: Readonly<Record<string, string>> = {
  account: "APP",
  origin: "EDGE",
  subject: "public.az",
  reply: "public.ry",
  queue: "qq",
  weight: "10",
};
const HEADER = ["NATS/1.0", "Some-Name:", "value"];

const GROUPS = ["", " reply", " | queue", " + reply queue"];
const messagesOf = (verb: string, names: string, sizes: string, middles = GROUPS): string[] =>
  middles.map((middle) => `${verb} ${names}${middle} ${sizes}`);
const ROUTED = [
  ...messagesOf("RMSG", "account subject", "size"),
  ...messagesOf("HMSG", "account subject", "header size"),
];

const MESSAGES: Readonly<Record<Protocol, readonly string[]>> = {
  client: [
    ...messagesOf("PUB", "subject", "size", ["", " reply"]),
    ...messagesOf("HPUB", "subject", "header size", ["", " reply"]),
  ],
  gateway: ROUTED,
  leaf: [...messagesOf("LMSG", "subject", "size"), ...messagesOf("HMSG", "subject", "header size")],
  route: [...ROUTED, ...messagesOf("LMSG", "origin account subject", "header size", [" + reply queue"])],
};

const interestOf = (verb: string, names: string): (readonly [string, string])[] => [
  [`${verb}+ ${names}`, `${verb}- ${names}`],
  [`${verb}+ ${names} queue weight`, `${verb}- ${names} queue`],
];

/** Lines that add interest, each with the line that removes it. */
const INTEREST: Readonly<Record<Protocol, readonly (readonly [string, string])[]>> = {
  client: [
    ["SUB subject sid", "UNSUB sid"],
    ["SUB subject queue sid", "UNSUB sid"],
  ],
  gateway: interestOf("RS", "account subject"),
  leaf: interestOf("LS", "subject"),
  route: [...interestOf("RS", "account subject"), ...interestOf("LS", "origin account subject")],
};

/** Returns the words of a line. `name`: the word's place in the tables above. */
type Change = (name: string, word: string) => string;

const isName = (name: string): boolean => name in NAMES || name === "sid" || HEADER.includes(name);
const BYTES = Array.from({ length: 256 }, (_, byte) => String.fromCharCode(byte));

export class Lines {
  #lastId = 0;

  constructor(private readonly protocol: Protocol) {}

  /** Every byte value at the start, in the middle and at the end of each name. */
  *inNames(): Iterable<Line> {
    for (const [form, removal] of this.#forms())
      for (const name of wordsOf(form).filter(isName))
        for (const byte of BYTES)
          for (const at of [0, -1, Number.POSITIVE_INFINITY]) {
            const isHarmless = at === -1 && !/[\t-\r .]/.test(byte) && name !== "account";
            yield this.#line(form, removal, inserting(name, byte, at), isHarmless);
          }
  }

  /** Every byte value in each verb, mark and size. Nearly all of these lines end their connection. */
  *inFraming(): Iterable<Line> {
    const seen = new Set<string>();
    for (const [form, removal] of this.#forms().flatMap(withRemoval))
      for (const name of wordsOf(form).filter((word) => !isName(word) && !seen.has(word))) {
        seen.add(name);
        for (const byte of BYTES) yield this.#line(form, removal, inserting(name, byte, -1), false);
      }
  }

  /** Lines whose names are made of the parts to which some server gives a meaning. */
  *random(random: Random, count: number): Iterable<Line> {
    const pick = <T>(items: readonly T[]): T => items[below(random, items.length)]!;
    const word = (): string =>
      pick(STARTS) + Array.from({ length: below(random, 4) }, () => pick(PARTS)).join("");
    const change: Change = (name, usual) =>
      ["subject", "reply", "queue"].includes(name) && below(random, 3) > 0 ? word() : usual;
    for (let i = 0; i < count; i++) yield this.#line(...pick(this.#forms()), change, false);
  }

  /** An ordinary message, or ordinary interest, with a subject that no other line has. */
  marker(what: Topic): Line {
    const [form, removal] = what === "message" ? this.#forms()[0]! : INTEREST[this.protocol][0]!;
    const subject = `public.marker${this.#lastId}`;
    return this.#line(form, removal, (name, usual) => (name === "subject" ? subject : usual), true);
  }

  #forms(): (readonly [form: string, removal: string])[] {
    return [...MESSAGES[this.protocol].map((form) => [form, ""] as const), ...INTEREST[this.protocol]];
  }

  #line(form: string, removal: string, change: Change, isHarmless: boolean): Line {
    const id = String(++this.#lastId);
    const words = new Map<string, string>();
    let isFramed = true;
    const set = (name: string, usual: string): string => {
      const word = change(name, usual);
      isFramed &&= word === usual || HEADER.includes(name) || (isName(name) && !/[ \t\n]/.test(word));
      words.set(name, word);
      return word;
    };
    const [version, key, value] = form.includes("header") ? HEADER.map((word) => set(word, word)) : [];
    const header = version === undefined ? "" : `${version}\r\n${key} ${value}\r\n\r\n`;
    const usual = { ...NAMES, sid: `s${id}`, header: `${header.length}`, size: `${(header + id).length}` };
    for (const name of form.split(" ")) set(name, (usual as Record<string, string>)[name] ?? name);
    const write = (names: string): string =>
      `${names.replace(/\S+/g, (name) => words.get(name) ?? name)}\r\n`;
    const [subject, reply = "", queue] = ["subject", "reply", "queue"].map((name) => words.get(name));
    const isMessage = form.endsWith("size");
    const shown = isMessage ? `${subject} ${reply} ${header}${id}` : `${subject} ${queue ?? ""}`;
    return {
      text: write(form) + (isMessage ? `${header}${id}\r\n` : ""),
      removal: removal === "" ? "" : write(removal),
      isFramed,
      isRouted: subject?.startsWith(PREFIX) === true,
      expected: isHarmless ? shown : null,
    };
  }
}

function wordsOf(form: string): string[] {
  return [...form.split(" "), ...(form.includes("header") ? HEADER : [])];
}

/** A line that removes interest as a form of its own. It counts as interest, by having a removal. */
function withRemoval([form, removal]: readonly [string, string]): (readonly [string, string])[] {
  return removal === "" ? [[form, removal]] : [form, removal].map((each) => [each, removal]);
}

function inserting(wanted: string, byte: string, at: number): Change {
  return (name, word) => (name === wanted ? word.slice(0, at) + byte + word.slice(at) : word);
}

export const PREFIX = "_GR_.aaaaaa.bbbbbb.";
const ACK = "$JS.ACK.s.c.1.1.1.1.1";
const STARTS = [
  ...["public.x", "public.x", "public.x", "secret.y", "_INBOX.i", "*", "|", "+", "2", "\xef\xbb\xbfpublic.x"],
  ...[ACK, `${ACK}@public.x`, "$JS.ACK.s@", `${PREFIX}public.x`, `${PREFIX}${ACK}@`],
];
const PARTS = [
  ...["secret.y", ".z", ".", ".*", ".>", "@", "@secret.y", "|", "+", "1", `\r${ACK}@secret.y`, "\r|\rqq"],
  ...["\r", "\r", " ", "\t", "\n", "\r\n", "\0", "\v", "\f", "\x7f", "\xff", "\xc2\x85", "\xc2\xa0"],
];
