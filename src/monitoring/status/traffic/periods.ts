// Keeps the traffic of the last minute, hour and day, each as six finished buckets and the current one. A
// finished bucket is also added to the current bucket of the next longer period. Nothing is written to disk.

import type { Millis } from "../../../lib/clock.ts";
import { regionOf } from "../../../lib/region-name.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import { PERIODS, type TrafficPeriod } from "../../api/shapes/trafficz.ts";
import { GB } from "../../api/traffic.ts";
import { folded, trimmed } from "./folding.ts";
import { Interval } from "./interval.ts";
import type { Row } from "./row.ts";

const BUCKETS = 6;
const PERIOD_MILLIS = { minute: 60_000, hour: 3_600_000, day: 86_400_000 } as const;
/**
 * Tolerance for a timer that fires early. Without it, the bucket would stay open until the next call and
 * become 50 % longer.
 */
const EARLY_MILLIS: Millis = 1_000;
/**
 * Maximum number of patterns in one bucket, for allowed and for denied messages. An allowed pattern that does
 * not fit has less than a thousandth of the bucket's bytes.
 */
const PASSED_ROWS_MAX = 1_000;
const DENIED_ROWS_MAX = 200;
/** Longer example subjects are stored only for denied messages, because they would take a quarter of a
 *  bucket's memory. */
const EXAMPLE_BYTES_MAX = 64;
/** Maximum number of regions in one bucket. The limit is needed because a peer may invent region names. */
const REGIONS_MAX = 256;

/**
 * The bytes sent to a region before (`plainBytes`) and after compression, and the messages not sent for lack
 * of interest.
 */
export interface RegionSums {
  readonly region: string;
  readonly plainBytes: number;
  readonly wireBytes: number;
  /** In a tunnel: the bytes received from nats-servers without a tunnel. */
  readonly directBytes: number;
  /** The cost of the bytes sent, or null if the link has no price. */
  readonly cost: number | null;
  readonly unwantedMessages: number;
  readonly unwantedBytes: number;
}

export interface Bucket {
  readonly from: Millis;
  readonly rows: readonly Row[];
  readonly regions: readonly RegionSums[];
}

/** A bucket whose similar rows have not yet been merged into patterns with `*`; see folding.ts. */
interface RawBucket extends Omit<Bucket, "rows"> {
  readonly rows: { values(): IteratorObject<Row> };
}

const NO_SUMS = {
  plainBytes: 0,
  wireBytes: 0,
  directBytes: 0,
  cost: null,
  unwantedMessages: 0,
  unwantedBytes: 0,
} as const;

export class TrafficPeriods {
  #interval: Interval;
  /** The previous interval, until its rows have been merged into a finished bucket. */
  #previous: RawBucket | null = null;
  /** Each gateway's byte counters at the start of the interval. */
  #usage = new Map<string, { readonly plainBytes: number; readonly wireBytes: number }>();
  #directBytes = new Map<string, number>();
  /** Oldest first. */
  readonly #finished: Record<TrafficPeriod, readonly Bucket[]> = { minute: [], hour: [], day: [] };
  readonly #current: Record<"hour" | "day", Bucket>;

  /** Starts counting the core's messages. Returns null if the server has no gateways, or counting is
   *  disabled. */
  static start(core: AnyCore): TrafficPeriods | null {
    return core.regions.options === null || core.options.countsTraffic === false
      ? null
      : new TrafficPeriods(core);
  }

  private constructor(private readonly core: AnyCore) {
    const from = core.now();
    this.#interval = core.meter = new Interval(core.accounts, core.seed, from);
    this.#current = { hour: emptyBucket(from), day: emptyBucket(from) };
  }

  /**
   * Finishes the buckets whose time is over. Call it every few seconds; calls must not overlap. Yields so
   * that other work can run.
   */
  *advance(): Generator<void, void> {
    const { core } = this;
    const now = core.now();
    if (!isOver("minute", this.#interval, now)) return;
    this.#previous = this.#intervalSoFar();
    this.#usage = new Map(
      [...core.regions.usage.total.clusters].map(([name, { all }]) => [name, { ...all }]),
    );
    this.#directBytes = new Map(core.regions.directBytes);
    this.#interval = core.meter = new Interval(core.accounts, core.seed, now, this.#interval);
    const minute = yield* bounded([this.#previous]);
    const hour = yield* bounded([this.#current.hour, minute]);
    const isHourOver = isOver("hour", hour, now);
    const day = isHourOver ? yield* bounded([this.#current.day, hour]) : this.#current.day;
    // All changes are made in one step, so that a request in between counts each message once.
    this.#previous = null;
    this.#finish("minute", minute);
    this.#current.hour = isHourOver ? this.#finish("hour", hour, now) : hour;
    this.#current.day = isHourOver && isOver("day", day, now) ? this.#finish("day", day, now) : day;
  }

  /** Stores a finished bucket, and returns a new empty one that begins at `now`. */
  #finish(period: TrafficPeriod, bucket: Bucket, now = 0): Bucket {
    this.#finished[period] = [...this.#finished[period], bucket].slice(-BUCKETS);
    return emptyBucket(now);
  }

  /** Returns the traffic of the period, which may be up to a sixth longer than its name says. */
  *read(period: TrafficPeriod): Generator<void, Bucket> {
    const current = [this.#current.hour, this.#current.day].slice(0, PERIODS.indexOf(period));
    const previous = this.#previous === null ? [] : [this.#previous];
    return yield* merged([...this.#finished[period], ...current, ...previous, this.#intervalSoFar()]);
  }

  #intervalSoFar(): RawBucket {
    const { core } = this;
    const interval = this.#interval;
    core.regions.updateCounts();
    const sent = [...core.regions.usage.total.clusters].map(([gateway, { all }]): RegionSums => {
      const before = this.#usage.get(gateway) ?? NO_SUMS;
      const wireBytes = all.wireBytes - before.wireBytes;
      const { pricePerGb } = core.regions.linkOptions(gateway);
      const cost = pricePerGb === 0 ? null : (wireBytes * pricePerGb) / GB;
      const plainBytes = all.plainBytes - before.plainBytes;
      return { ...NO_SUMS, region: regionOf(gateway), plainBytes, wireBytes, cost };
    });
    const unwanted = interval.unwanted().map(({ region, messages, bytes }) => ({
      ...NO_SUMS,
      region,
      unwantedMessages: messages,
      unwantedBytes: bytes,
    }));
    const direct = Array.from(core.regions.directBytes, ([region, bytes]) => {
      return { ...NO_SUMS, region, directBytes: bytes - (this.#directBytes.get(region) ?? 0) };
    });
    // Leave out our own region: the heartbeats between the servers of a pair are not cross-region traffic.
    const own = core.regions.own;
    const regions = [
      ...sent.filter(({ region, plainBytes }) => region !== own && plainBytes > 0),
      ...unwanted,
      ...direct.filter(({ directBytes }) => directBytes > 0),
    ];
    return { from: interval.from, rows: { values: () => interval.rows() }, regions };
  }
}

function emptyBucket(from: Millis): Bucket {
  return { from, rows: [], regions: [] };
}

function isOver(period: TrafficPeriod, { from }: Pick<Bucket, "from">, now: Millis): boolean {
  return now - from >= PERIOD_MILLIS[period] / BUCKETS - EARLY_MILLIS;
}

function* merged(buckets: readonly RawBucket[]): Generator<void, Bucket> {
  const byRegion = Map.groupBy(
    buckets.flatMap(({ regions }) => regions),
    ({ region }) => region,
  );
  return {
    from: Math.min(...buckets.map(({ from }) => from)),
    rows: yield* folded(buckets.values().flatMap(({ rows }) => rows.values())),
    regions: Array.from(byRegion.values(), (all) => all.reduce(sumOf)),
  };
}

function* bounded(buckets: readonly RawBucket[]): Generator<void, Bucket> {
  const { from, rows, regions } = yield* merged(buckets);
  const { passed = [], denied = [] } = Object.groupBy(rows, (row) => (row.isDenied ? "denied" : "passed"));
  const largest = regions.toSorted((one, other) => other.wireBytes - one.wireBytes).slice(0, REGIONS_MAX);
  const keptPassed = (yield* trimmed(passed, PASSED_ROWS_MAX)).map(withoutLongExample);
  return { from, rows: [...keptPassed, ...(yield* trimmed(denied, DENIED_ROWS_MAX))], regions: largest };
}

function withoutLongExample(row: Row): Row {
  return row.example.length > EXAMPLE_BYTES_MAX ? { ...row, example: "", varies: true } : row;
}

function sumOf(one: RegionSums, other: RegionSums): RegionSums {
  return {
    region: one.region,
    plainBytes: one.plainBytes + other.plainBytes,
    wireBytes: one.wireBytes + other.wireBytes,
    directBytes: one.directBytes + other.directBytes,
    cost: one.cost === null ? other.cost : one.cost + (other.cost ?? 0),
    unwantedMessages: one.unwantedMessages + other.unwantedMessages,
    unwantedBytes: one.unwantedBytes + other.unwantedBytes,
  };
}
