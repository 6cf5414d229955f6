// Recent history of a link's statistics: rates and gauges of each poll.

import type { LinkCounts } from "../monitoring-api/links.ts";

/** Ten minutes at one poll every two seconds. */
const LENGTH_MAX = 300;

/** One sample of counters and gauges. */
export interface Reading {
  readonly out: LinkCounts;
  readonly in: LinkCounts;
  readonly rttMillis: number | null;
  readonly pendingBytes: number;
}

/** All columns have the same length; null marks a gap. */
export interface Columns {
  /** Seconds since 1970, as required by uPlot. */
  readonly at: readonly number[];
  readonly outMessages: readonly (number | null)[];
  readonly inMessages: readonly (number | null)[];
  readonly outBytes: readonly (number | null)[];
  readonly inBytes: readonly (number | null)[];
  readonly rttMillis: readonly (number | null)[];
  readonly pendingBytes: readonly (number | null)[];
}

export interface Rates {
  readonly outMessages: number | null;
  readonly inMessages: number | null;
  readonly outBytes: number | null;
  readonly inBytes: number | null;
}

type Column = (number | null)[];
type RateColumns = Readonly<Record<keyof Rates, readonly (number | null)[]>>;

export class Series {
  readonly #columns = {
    at: [] as number[],
    outMessages: [] as Column,
    inMessages: [] as Column,
    outBytes: [] as Column,
    inBytes: [] as Column,
    rttMillis: [] as Column,
    pendingBytes: [] as Column,
  };
  #last: Reading | null = null;
  #lastAt = 0;

  get columns(): Columns {
    return this.#columns;
  }

  /** The rates of the latest sample. */
  get rates(): Rates {
    return latest(this.#columns);
  }

  /** `now` is the server's time in milliseconds. Ignores a sample that is not newer than the last one. */
  add(now: number, reading: Reading): void {
    const seconds = (now - this.#lastAt) / 1_000;
    if (seconds <= 0) return;
    const last = this.#last;
    const rate = (side: "out" | "in", what: keyof LinkCounts): number | null =>
      last === null ? null : rateOf(last[side][what], reading[side][what], seconds);
    const columns = this.#columns;
    columns.at.push(now / 1_000);
    columns.outMessages.push(rate("out", "messages"));
    columns.inMessages.push(rate("in", "messages"));
    columns.outBytes.push(rate("out", "bytes"));
    columns.inBytes.push(rate("in", "bytes"));
    columns.rttMillis.push(reading.rttMillis);
    columns.pendingBytes.push(reading.pendingBytes);
    if (columns.at.length > LENGTH_MAX) for (const column of Object.values(columns)) column.shift();
    this.#last = reading;
    this.#lastAt = now;
  }
}

/** Returns the rates of the latest sample. */
export function latest({ outMessages, inMessages, outBytes, inBytes }: RateColumns): Rates {
  return {
    outMessages: outMessages.at(-1) ?? null,
    inMessages: inMessages.at(-1) ?? null,
    outBytes: outBytes.at(-1) ?? null,
    inBytes: inBytes.at(-1) ?? null,
  };
}

/** The last message and byte rates of several links together, sample by sample: all have one of each poll. */
export function sumOf(all: readonly Series[], samples: number): RateColumns {
  const sum = (name: keyof Rates): Column => {
    const columns = all.map(({ columns }) => columns[name].slice(-samples));
    const length = Math.max(0, ...columns.map((column) => column.length));
    return Array.from({ length }, (_, i) => {
      const values = columns.flatMap((column) => column.at(i - length) ?? []);
      return values.length === 0 ? null : values.reduce((a, b) => a + b, 0);
    });
  };
  return {
    outMessages: sum("outMessages"),
    inMessages: sum("inMessages"),
    outBytes: sum("outBytes"),
    inBytes: sum("inBytes"),
  };
}

/** Returns null if the counter has decreased, because a new connection starts at 0. */
function rateOf(before: number, after: number, seconds: number): number | null {
  return after < before ? null : (after - before) / seconds;
}
