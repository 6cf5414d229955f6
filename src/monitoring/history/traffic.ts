// Records the last hour's traffic for the whole server, for each gateway and route, and for each cluster
// behind leaf node connections. All connections to one peer share a series, so memory use does not grow with
// the number of connections.

import type { Session } from "../../connection/session/session.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import type { LeafSession } from "../../router/leaf/session.ts";
import type { AnyCore } from "../../server/any-core.ts";
import { SERIES_COLUMNS, type Series } from "../api/shapes/history.ts";
import { pick } from "../query/pick.ts";
import { forEachInSlices, type Sliced } from "../query/slices.ts";

/** Number of samples kept: one hour, at one sample every five seconds. */
export const SAMPLES_MAX = 720;

/** The maximum number of series, each of which takes 17 kB. At the limit, a new series replaces the leaf node
 *  series that has gone longest without a sample. */
export const SERIES_MAX = 128;

/** A cluster of accepted leaf nodes gets a series only if one of its connections is among this many busiest
 *  connections, ranked by bytes received. */
const BUSIEST_LEAFS = 50;

/** A peer with a longer name gets no series. */
const KEY_LENGTH_MAX = 300;

/** The counters that fill the first columns of a sample. */
const RATES = [Count.OutMessages, Count.InMessages, Count.OutBytes, Count.InBytes] as const;
const RTT = SERIES_COLUMNS.indexOf("rtt_ms");
const PENDING = SERIES_COLUMNS.indexOf("pending");
const WIDTH = SERIES_COLUMNS.length;

class Recording {
  /** A ring buffer with one row for each sample; NaN means that there was no connection. */
  readonly rows = new Float32Array(SAMPLES_MAX * WIDTH).fill(Number.NaN);
  /** The next row, in which the current sample is accumulated. */
  readonly next = new Float64Array(WIDTH).fill(Number.NaN);
  /** The number of the latest sample in which this series was recorded. */
  chosenAt = 0;

  /** Adds the increase since `before`, the counters at the previous sample. If they are unknown (null),
   *  nothing is added. */
  add(counters: Float64Array, before: Float64Array | null): void {
    const { next } = this;
    if (before === null) return;
    for (const [column, count] of RATES.entries())
      next[column] = (next[column] || 0) + counters[count]! - before[count]!;
  }

  addGauges({ keepalive: { rttMillis }, egress }: Session): void {
    const { next } = this;
    if (rttMillis > 0) next[RTT] = Math.max(next[RTT] || 0, rttMillis);
    next[PENDING] = (next[PENDING] || 0) + egress.pendingBytes;
  }
}

export class TrafficHistory {
  readonly #recordings = new Map<string, Recording>();
  readonly #times = new Float64Array(SAMPLES_MAX);
  /** Number of samples ever taken. */
  #count = 0;
  #lastAt: Millis;
  #lastTotals: Float64Array;
  /** The counters of the recorded connections at the previous sample. */
  #last = new WeakMap<Session, Float64Array>();

  constructor(private readonly core: AnyCore) {
    this.#lastAt = core.now();
    this.#lastTotals = core.totals().all;
  }

  /** Takes one sample. A connection's traffic between its last sample and its close counts only in
   *  `total`. */
  *sample(): Sliced<void> {
    const { core } = this;
    const now = core.now();
    if (now <= this.#lastAt) return;
    const totals = core.totals().all;
    this.#choose("total")?.add(totals, this.#lastTotals);
    this.#lastTotals = totals;
    yield;
    const last = new WeakMap<Session, Float64Array>();
    const record = (session: Session, ...recordings: (Recording | undefined)[]): void => {
      if (session.disconnectedAt !== NEVER) return;
      const { counters, startedAt } = session;
      const isNew = startedAt >= this.#lastAt;
      const before = this.#last.get(session) ?? (isNew ? new Float64Array(counters.length) : null);
      for (const recording of recordings) {
        recording?.add(counters, before);
        recording?.addGauges(session);
      }
      before?.set(counters);
      last.set(session, before ?? counters.slice());
    };
    for (const { session, gateway } of core.regions.connections)
      record(session, this.#choose("regions"), this.#choose(`gateway:${gateway}`));
    for (const session of core.routes?.ready ?? [])
      record(session, this.#choose(`route:${session.peer.serverName}`));
    const leafs = core.leafs?.all ?? [];
    const busiest = yield* pick(leafs, {
      wanted: ({ ready, solicited }) => ready && !solicited,
      order: [({ counters }) => counters[Count.InBytes]!],
      limit: BUSIEST_LEAFS,
    });
    for (const leaf of busiest.items) this.#choose(keyOf(leaf));
    yield* forEachInSlices(leafs, (leaf) => {
      if (!leaf.ready) return;
      const recording = leaf.solicited ? this.#choose(keyOf(leaf)) : this.#recordings.get(keyOf(leaf));
      if (recording !== undefined) record(leaf, recording);
    });
    this.#last = last;
    this.#store(now);
  }

  /** Returns the last samples of the series `key`, or of all series if `key` is "". */
  read(key: string, samples: number): { times: Millis[]; series: Record<string, Series> } {
    const length = Math.min(samples, this.#count, SAMPLES_MAX);
    const rows = Array.from({ length }, (_, i) => (this.#count - length + i) % SAMPLES_MAX);
    const series: Record<string, Series> = {};
    for (const [name, { rows: values }] of this.#recordings) {
      if (key !== "" && key !== name) continue;
      const column = (at: number) => rows.map((row) => rounded(values[row * WIDTH + at]!));
      series[name] = Object.fromEntries(SERIES_COLUMNS.map((title, at) => [title, column(at)])) as never;
    }
    return { times: rows.map((row) => this.#times[row]!), series };
  }

  /** Returns the recording of a series, creating it if needed; undefined if there is no room for it. */
  #choose(key: string): Recording | undefined {
    let recording = this.#recordings.get(key);
    if (recording === undefined) {
      if (key.length > KEY_LENGTH_MAX || !this.#makeRoom()) return undefined;
      recording = new Recording();
      this.#recordings.set(key, recording);
    }
    recording.chosenAt = this.#count;
    return recording;
  }

  #makeRoom(): boolean {
    if (this.#recordings.size < SERIES_MAX) return true;
    let [oldest, oldestAt] = ["", this.#count];
    for (const [key, { chosenAt }] of this.#recordings)
      if (key.startsWith("spoke:") && chosenAt < oldestAt) [oldest, oldestAt] = [key, chosenAt];
    return this.#recordings.delete(oldest);
  }

  #store(now: Millis): void {
    const seconds = (now - this.#lastAt) / 1_000;
    const row = this.#count % SAMPLES_MAX;
    for (const [key, { rows, next, chosenAt }] of this.#recordings) {
      for (let column = 0; column < RATES.length; column++) next[column]! /= seconds;
      rows.set(next, row * WIDTH);
      next.fill(Number.NaN);
      if (this.#count - chosenAt >= SAMPLES_MAX) this.#recordings.delete(key);
    }
    this.#times[row] = this.#lastAt = now;
    this.#count++;
  }
}

function keyOf({ peer, displayCluster }: LeafSession): string {
  return `${peer.isSpoke ? "spoke" : "hub"}:${displayCluster}`;
}

function rounded(value: number): number | null {
  return Number.isNaN(value) ? null : Math.round(value * 100) / 100;
}
