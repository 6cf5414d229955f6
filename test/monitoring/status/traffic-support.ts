// A server that counts its traffic, and subjects for it to count.

import { Crossing, MessageRanges } from "../../../src/access/border/traffic-meter.ts";
import type { TrafficRow } from "../../../src/monitoring/api/shapes/trafficz.ts";
import { runAtOnce } from "../../../src/monitoring/query/slices.ts";
import { TrafficPeriods } from "../../../src/monitoring/status/traffic/periods.ts";
import {
  type TrafficQuery,
  type TrafficReport,
  trafficOf,
} from "../../../src/monitoring/status/traffic/report.ts";
import { TestServer } from "../../support/test-server.ts";

interface Counted {
  readonly size?: number;
  readonly reply?: string;
  readonly crossing?: Crossing;
  readonly account?: string;
  readonly region?: string;
}

export class CountingServer extends TestServer {
  readonly #periods = TrafficPeriods.start(this.core)!;
  readonly #message = new MessageRanges();

  /** Reports one message to the meter. The subject has one character for each byte. */
  count(
    subject: string,
    { size = 100, reply = "", crossing = Crossing.Written, account = "ACC", region = "B" }: Counted = {},
  ) {
    const message = this.#message;
    message.buf = Buffer.from(`${subject} ${reply}`, "latin1");
    message.subjectTo = subject.length;
    message.replyFrom = subject.length + 1;
    message.replyTo = message.buf.length;
    message.size = size;
    this.core.meter!.count(crossing, region, this.core.accounts.intern(account), message, 1);
  }

  /** Lets time pass for the counts alone, with a call of the timer after each step. */
  advance(millis: number, stepMillis = 5_000): void {
    for (const until = this.now + millis; this.now < until;) {
      this.now += stepMillis;
      runAtOnce(this.advancing());
    }
  }

  advancing(): Generator<void, void> {
    return this.#periods.advance();
  }

  report(query: Partial<TrafficQuery> = {}): TrafficReport {
    return runAtOnce(trafficOf(this.core, this.#periods, { period: "minute", ...query }));
  }

  /** The messages of each row, by `textOf`; by default its pattern. */
  messages(
    query: Partial<TrafficQuery> = {},
    textOf = (row: TrafficRow) => row.pattern,
  ): Record<string, number> {
    return Object.fromEntries(this.report(query).rows.map((row) => [textOf(row), row.messages]));
  }
}

/** Returns a different word of letters for each number. */
export function wordOf(number: number): string {
  return [...number.toString(26)]
    .map((digit) => String.fromCharCode(97 + Number.parseInt(digit, 26)))
    .join("");
}
