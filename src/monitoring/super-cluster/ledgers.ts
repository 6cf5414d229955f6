// A ledger holds the counts that survive a tunnel's restart: its bytes in this month, and all its losses.
// Each tunnel writes its own ledger and keeps copies of the others. Copies are merged by taking the maximum
// of each count, so a sum never decreases, even if a tunnel restarts or does not respond.

import { countOf, listOf, NAME_LENGTH_MAX, textOf } from "../../protocol/report-fields.ts";
import { LOSS_COUNTS, type LossCount } from "../api/losses.ts";

/** The maximum number of ledgers per region. Beyond it, the ledgers with the smallest counts are dropped. */
const REGION_LEDGERS_MAX = 128;
const LEDGERS_MAX = 2_048;
/** The maximum number of other regions for which one ledger has counts. */
const COUNTS_MAX = 64;

/** The ledgers take at most FILE_BYTES_MAX in the state file. The file is written soon after our own byte
 *  count has grown by SAVED_BYTES. */
const FILE_BYTES_MAX = 1024 * 1024;
const SAVED_BYTES = 1_000_000;

/** Counts keyed by the other region's name. */
export type RegionCounts = Readonly<Record<string, number>>;

const BYTE_COUNTS = ["wire", "plain", "received"] as const;

/** The counts of losses, which cover all months. */
type LossCounts = Readonly<Record<LossCount, RegionCounts>>;

export interface Ledger extends LossCounts {
  /** A random id, which changes only if the tunnel starts without its state file. */
  readonly id: string;
  readonly region: string;
  readonly server: string;
  /** The month of the bytes, in UTC: such as "2026-12". */
  readonly month: string;
  /** The bytes sent, after and before compression. */
  readonly wire: RegionCounts;
  readonly plain: RegionCounts;
  /** The bytes received from nats-servers without a tunnel, which no other ledger counts. */
  readonly received: RegionCounts;
}

export type LedgerTotals = Pick<Ledger, (typeof BYTE_COUNTS)[number] | LossCount>;

const NO_BYTES = { wire: {}, plain: {}, received: {} } as const;
export const NOTHING_COUNTED: LedgerTotals = { ...NO_BYTES, ...lossCountsBy(() => ({})) };

export class Ledgers {
  /** Keyed by region and id, so that one region cannot change another region's ledgers. */
  readonly #all = new Map<string, Ledger>();
  /** What this process had counted at the last update. */
  #counted: LedgerTotals = NOTHING_COUNTED;

  constructor(
    private ownId: string,
    private readonly region: string,
  ) {}

  get all(): Ledger[] {
    return [...this.#all.values()];
  }

  /** Increases when the state file should be written: with each loss, and with every SAVED_BYTES in our own
   *  ledger. */
  get version(): number {
    const { wire = {}, received = {} } = this.own ?? {};
    const losses = this.all.reduce((sum, ledger) => sum + sumOfLosses(ledger), 0);
    return losses + Math.floor((sumOfCounts(wire) + sumOfCounts(received)) / SAVED_BYTES);
  }

  get ownLosses(): number {
    return sumOfLosses(this.own ?? NOTHING_COUNTED);
  }

  get own(): Ledger | undefined {
    return this.#all.get(keyOf({ region: this.region, id: this.ownId }));
  }

  /** The value for the state file. Our own region comes first, because the file may not have room for all
   *  ledgers. */
  get saved(): object {
    const all = this.all.sort((a, b) => Number(b.region === this.region) - Number(a.region === this.region));
    let bytes = 0;
    const fits = (ledger: Ledger): boolean => {
      bytes += Buffer.byteLength(JSON.stringify(ledger));
      return bytes <= FILE_BYTES_MAX;
    };
    return { ownId: this.ownId, all: all.filter(fits) };
  }

  /** Restores a value of `saved`. Call it before the first update(). */
  restore(saved: unknown, month: string): void {
    const { ownId, all } = Object(saved);
    this.ownId = nameOf(ownId) || this.ownId;
    this.learn(readLedgers(all), month);
  }

  /** Adds what this process has counted since the last call to our own ledger. */
  update(server: string, month: string, counted: LedgerTotals): void {
    const { ownId: id, region } = this;
    const empty = { id, region, server, month, ...NOTHING_COUNTED };
    const own = merged(this.own ?? empty, empty);
    const sumOf = (name: keyof LedgerTotals): RegionCounts => {
      const more = combined(counted[name], this.#counted[name], (now, before) => now - before);
      return combined(own[name], more, (sum, added) => sum + added);
    };
    const bytes = { wire: sumOf("wire"), plain: sumOf("plain"), received: sumOf("received") };
    this.#keep({ ...own, server, ...bytes, ...lossCountsBy(sumOf) });
    this.#counted = counted;
  }

  /** Merges the ledgers from a response or from the state file. `month` is the current month. A ledger from a
   *  later month was written with a wrong clock, and would override all correct byte counts until then. So
   *  its month is corrected, and its byte counts are discarded. */
  learn(ledgers: readonly Ledger[], month: string): void {
    for (const given of ledgers) {
      const ledger = given.month > month ? { ...given, month, ...NO_BYTES } : given;
      const known = this.#all.get(keyOf(ledger));
      if (known !== undefined || this.#all.size < LEDGERS_MAX) this.#keep(merged(known ?? ledger, ledger));
    }
    for (const all of Map.groupBy(this.#all.values(), ({ region }) => region).values()) {
      if (all.length <= REGION_LEDGERS_MAX) continue;
      const others = all.filter(({ id }) => id !== this.ownId).sort(mostFirst);
      for (const ledger of others.slice(REGION_LEDGERS_MAX - 1)) this.#all.delete(keyOf(ledger));
    }
  }

  /** Returns all ledgers as they would be after learn(), without changing this object. */
  with(ledgers: readonly Ledger[], month: string): Ledger[] {
    const copy = new Ledgers(this.ownId, this.region);
    copy.learn([...this.all, ...ledgers], month);
    return copy.all;
  }

  #keep(ledger: Ledger): void {
    this.#all.set(keyOf(ledger), ledger);
  }
}

function keyOf({ region, id }: Pick<Ledger, "region" | "id">): string {
  return `${region}\n${id}`;
}

function mostFirst(one: Ledger, other: Ledger): number {
  const byLosses = sumOfLosses(other) - sumOfLosses(one);
  return byLosses || other.month.localeCompare(one.month) || sumOfCounts(other.wire) - sumOfCounts(one.wire);
}

/** Takes the maximum of each count. If the months differ, only the later month's bytes are used. */
function merged(known: Ledger, next: Ledger): Ledger {
  const month = [known.month, next.month].sort()[1]!;
  const [one, other] = [known, next].map((each) => (each.month === month ? each : NO_BYTES));
  const bytes = BYTE_COUNTS.map((name) => [name, combined(one![name], other![name], Math.max)]);
  const losses = lossCountsBy((name) => combined(known[name], next[name], Math.max));
  return { ...next, month, ...Object.fromEntries(bytes), ...losses };
}

export function lossCountsBy(countsOf: (name: LossCount) => RegionCounts): LossCounts {
  return Object.fromEntries(LOSS_COUNTS.map((name) => [name, countsOf(name)])) as LossCounts;
}

function sumOfLosses(counts: LossCounts): number {
  return LOSS_COUNTS.reduce((sum, name) => sum + sumOfCounts(counts[name]), 0);
}

function combined(
  one: RegionCounts,
  other: RegionCounts,
  combine: (one: number, other: number) => number,
): RegionCounts {
  const names = [...new Set([...Object.keys(one), ...Object.keys(other)])].slice(0, COUNTS_MAX);
  return Object.fromEntries(names.map((name) => [name, combine(countAt(one, name), countAt(other, name))]));
}

/** Returns a region's count, or 0. Peers choose the names, so inherited properties such as "constructor" must
 *  not match. */
export function countAt(counts: RegionCounts, name: string): number {
  return Object.hasOwn(counts, name) ? counts[name]! : 0;
}

/** Lists the bytes that a tunnel in `region` has sent, and then those that it has received from servers
 *  without a tunnel. */
export function bytesByLink({ wire, plain, received }: LedgerTotals, region: string) {
  const sent = Object.entries(wire).map(([to, bytes]) => {
    return { from: region, to, isSent: true, wire: bytes, plain: countAt(plain, to) };
  });
  const direct = Object.entries(received).map(([from, bytes]) => {
    return { from, to: region, isSent: false, wire: bytes, plain: bytes };
  });
  return [...sent, ...direct];
}

function sumOfCounts(counts: RegionCounts): number {
  return Object.values(counts).reduce((sum, count) => sum + count, 0);
}

/** Reads an untrusted list of ledgers, truncating it and making its texts printable. Never throws. */
export function readLedgers(value: unknown, max = LEDGERS_MAX): Ledger[] {
  return listOf(value)
    .slice(0, max)
    .map((each): Ledger => {
      const { id, region, server, month, wire, plain, received, ...losses } = Object(each);
      const names = { id: nameOf(id), region: nameOf(region), server: nameOf(server), month: nameOf(month) };
      const bytes = { wire: readCounts(wire), plain: readCounts(plain), received: readCounts(received) };
      return { ...names, ...bytes, ...lossCountsBy((name) => readCounts(losses[name])) };
    })
    .filter(({ id, month }) => id !== "" && /^\d{4}-\d\d$/.test(month));
}

export function readCounts(value: unknown): RegionCounts {
  const entries =
    typeof value === "object" && !Array.isArray(value)
      ? Object.entries(value ?? {}).slice(0, COUNTS_MAX)
      : [];
  return Object.fromEntries(entries.map(([name, count]) => [nameOf(name), countOf(count)]));
}

export function nameOf(value: unknown): string {
  return textOf(value, NAME_LENGTH_MAX);
}
