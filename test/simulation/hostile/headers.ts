// Header blocks in which the headers that servers trust are malformed, repeated or disguised.

import { ACCOUNTS, SYSTEM_ACCOUNT } from "./accounts.ts";
import type { Extremes } from "./extremes.ts";
import type { Subjects } from "./subjects.ts";

const CALLER = "Nats-Request-Info";
export const HEADER_NAMES = [
  ...["Nats-Trace-Dest", "Nats-Trace-Only", "Nats-Trace-Hop", "Nats-Trace-Origin-Account", "traceparent"],
  ...[CALLER, "Nats-Msg-Id", "Nats-Rollup", "Nats-Schedule-Target", "Nats-Subject", "Accept-Encoding"],
];

const VERSIONS = ["NATS/1.0", "NATS/1.0 100 ", "NATS/1.0\n", "NATS/1.1\r\n", ""];
/** What may stand before a name, between it and its value, and behind the value. */
const LEADS = [" ", "\t", "\v", "\xc2\xa0", "\0", "X-", "a: ", "a: b\n", "a: b\r", "x\r\n", "\r\n"];
const COLONS = [":", " : ", "\t:", "::", ":\r\n ", "-X: ", " ", "\r\n"];
const LINE_ENDS = ["\n", "\r", "\r\r\n", "\r\n\r\n", " \r\n", ""];
const BLOCK_ENDS = ["", "\n", "\r\n\r\n", "\r\nx"];

export class Headers {
  /** `wireName` returns the name of an account in protocol lines. */
  constructor(
    private readonly extremes: Extremes,
    private readonly subjects: Subjects,
    private readonly wireName: (account: string) => string,
  ) {}

  /** Most lines of a block have the same name, so that they contradict each other. */
  block(): string {
    const { extremes } = this;
    const { draw } = extremes;
    if (draw.chance(15)) return `NATS/1.0\r\n${CALLER}: ${this.#caller()}\r\n\r\n`;
    const name = draw.chance(60) ? CALLER : draw.of(HEADER_NAMES);
    const lines = draw.some(3, () => this.#line(draw.chance(80) ? name : draw.of(HEADER_NAMES)));
    const repeated = draw.of([...lines, "a: b\r\n"]);
    if (draw.chance(15)) lines.push(extremes.many(() => repeated).join(""));
    const version = this.#usually("NATS/1.0\r\n", VERSIONS);
    return version + draw.shuffled(lines).join("") + this.#usually("\r\n", BLOCK_ENDS);
  }

  #line(name: string): string {
    const { extremes, subjects } = this;
    const spelled = this.#usually(name, [name.toLowerCase(), name.toUpperCase(), name + name]);
    const value =
      name === CALLER
        ? this.#caller()
        : this.#usually(subjects.any(), ["true", "", extremes.text(), this.#account(), this.#caller()]);
    const [lead, colon] = [this.#usually("", LEADS), this.#usually(": ", COLONS)];
    return lead + spelled + colon + value + this.#usually("\r\n", LINE_ENDS);
  }

  /** The members are joined as text, because an object cannot repeat a name. */
  #caller(): string {
    const { extremes } = this;
    const { draw } = extremes;
    const account = (): string =>
      `"${this.#usually("acc", ["ACC", "Acc", "\\u0061cc", "svc"])}":${JSON.stringify(this.#account())}`;
    const other = (): string => {
      const text = draw.of([extremes.text(), `${CALLER}: {${account()}}`]);
      const value = draw.of([draw.below(40), extremes.number(), text, text, [text], { acc: text }, null]);
      const name = draw.of(["id", "id", "acc", "name", "alts", "reply", "jwt", CALLER]);
      return `"${name}":${JSON.stringify(value)}`;
    };
    const members = [...draw.some(2, account), ...(draw.chance(50) ? draw.some(2, other) : [])];
    const object = `{${draw.shuffled(members).join(",")}}`;
    const nested = `{${account()},"tags":${"[".repeat(extremes.length())}`;
    const broken = [object.slice(0, -1), object + object, `[${object}]`, `\v${object}`, nested, "null", ""];
    return this.#usually(object, broken);
  }

  #account(): string {
    return this.wireName(this.extremes.draw.of([...ACCOUNTS, SYSTEM_ACCOUNT]));
  }

  #usually(usual: string, others: readonly string[]): string {
    const { draw } = this.extremes;
    return draw.chance(80) ? usual : draw.of(others);
  }
}
