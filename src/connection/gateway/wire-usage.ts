// Counts the bytes sent to each remote cluster, by account, day and month, for comparison with a provider's
// bill. Bytes are counted both as they were on the wire and before compression.

import { dayText, type Millis } from "../../lib/clock.ts";
import type { Session } from "../session/session.ts";

/** The number of days and months that are remembered, including the current day and month. */
const DAYS_MAX = 31;
const MONTHS_MAX = 13;
/** Each period records at most this many remote clusters, and this many accounts across all clusters. The
 *  bytes of further accounts count only towards their cluster's total. */
const CLUSTERS_MAX = 1_024;
const ACCOUNTS_MAX = 10_000;

const DAY_MILLIS: Millis = 86_400_000;
const MONTH_LENGTH = "2026-12".length;

export interface Usage {
  /** The bytes after compression, including the overhead of TLS records. */
  wireBytes: number;
  plainBytes: number;
}

export interface ClusterUsage {
  /** The cluster's total, including interest, keepalives and other control lines. */
  readonly all: Usage;
  /** The bytes of messages, including their control lines, by account name. */
  readonly accounts: Map<string, Usage>;
}

/** One account's bytes in one day or month, rounded to integers. `account` is "" for the cluster's total. */
export type UsageRow = readonly [
  period: string,
  cluster: string,
  account: string,
  wireBytes: number,
  plainBytes: number,
];

/** The usage during one day or month, by remote cluster. */
export class Period {
  readonly clusters = new Map<string, ClusterUsage>();
  #accounts = 0;

  /** `name` is a date in UTC, such as 2026-12-31 or 2026-12. */
  constructor(readonly name: string) {}

  /** Adds bytes to an account, or to the cluster's total if `account` is "". */
  add(cluster: string, account: string, wireBytes: number, plainBytes: number): void {
    const usage = this.#usage(cluster, account);
    if (usage === null) return;
    usage.wireBytes += wireBytes;
    usage.plainBytes += plainBytes;
  }

  #usage(name: string, account: string): Usage | null {
    let cluster = this.clusters.get(name);
    if (cluster === undefined) {
      if (this.clusters.size >= CLUSTERS_MAX) return null;
      cluster = { all: { wireBytes: 0, plainBytes: 0 }, accounts: new Map() };
      this.clusters.set(name, cluster);
    }
    if (account === "") return cluster.all;
    let usage = cluster.accounts.get(account);
    if (usage === undefined) {
      if (this.#accounts >= ACCOUNTS_MAX) return null;
      this.#accounts++;
      usage = { wireBytes: 0, plainBytes: 0 };
      cluster.accounts.set(account, usage);
    }
    return usage;
  }
}

/** A gateway connection of a router or a tunnel. */
export interface SendingConnection {
  /** The gateway name of the other end. */
  readonly gateway: string;
  /** The socket to the other region. */
  readonly session: Session;
  /** The accounts that may have sent messages, by id; empty for an inbound connection. */
  readonly senders: ReadonlyMap<number, { readonly account: number; readonly wireBytes: number }>;
}

/** The bytes of a connection that have already been counted. */
interface Counted {
  plainBytes: number;
  wireBytes: number;
  /** Plain bytes by account id. */
  readonly accounts: Map<number, number>;
}

export class WireUsage {
  /** The usage since the process started. */
  readonly total = new Period("");
  /** The usage by day and by month, oldest first. */
  readonly days: Period[] = [];
  readonly months: Period[] = [];
  readonly #counted = new WeakMap<Session, Counted>();
  #day = 0;

  /** `accountName` returns the name of an account id. `date` is in milliseconds since 1970. */
  constructor(
    private readonly accountName: (account: number) => string,
    date: Millis,
  ) {
    this.#begin(date);
  }

  /** Returns the rows to save across a restart, the most important first: the sums of all months and days,
   *  then the accounts of this month, the month before, and today. */
  *rows(): Iterable<UsageRow> {
    const { days, months } = this;
    for (const { name, clusters } of [...months.toReversed(), ...days.toReversed()])
      for (const [cluster, { all }] of clusters) yield rowOf(name, cluster, "", all);
    for (const { name, clusters } of [...months.slice(-2).reverse(), days.at(-1)!])
      for (const [cluster, { accounts }] of clusters)
        for (const [account, usage] of accounts) yield rowOf(name, cluster, account, usage);
  }

  /** Adds the rows that an earlier process saved. If there are too many periods, those that come first in
   *  `rows` are kept. */
  restore(rows: Iterable<UsageRow>): void {
    for (const [name, ...counts] of rows) {
      const [periods, max] = name.length === MONTH_LENGTH ? [this.months, MONTHS_MAX] : [this.days, DAYS_MAX];
      if (periods.length < max && !periods.some((period) => period.name === name))
        periods.unshift(new Period(name));
      periods.find((period) => period.name === name)?.add(...counts);
    }
  }

  /** Whether `date` falls on a different day (UTC) than the current period. */
  isOver(date: Millis): boolean {
    return Math.floor(date / DAY_MILLIS) !== this.#day;
  }

  /** Begins a new day, and a new month if necessary. All earlier traffic must already be counted. */
  #begin(date: Millis): void {
    this.#day = Math.floor(date / DAY_MILLIS);
    const day = dayText(date);
    beginPeriod(this.days, day, DAYS_MAX);
    beginPeriod(this.months, day.slice(0, MONTH_LENGTH), MONTHS_MAX);
  }

  /** Counts what the open connections have sent, and then begins a new day if the date has changed. */
  countAll(open: Iterable<SendingConnection>, date: Millis): void {
    for (const connection of open) this.count(connection);
    if (this.isOver(date)) this.#begin(date);
  }

  /** Counts what the connection sent since the last call. The wire bytes are split between the accounts in
   *  proportion to their plain bytes. Bytes that still wait in the output buffer are counted by a later
   *  call. */
  count({ session, gateway, senders }: SendingConnection): void {
    const { egress } = session;
    const counted = this.#countedOf(session);
    const plainBytes = egress.sentBytes - counted.plainBytes;
    const wireBytes = egress.wireBytes - counted.wireBytes;
    if (plainBytes === 0 || gateway === "") return;
    const written = egress.position - counted.plainBytes;
    counted.plainBytes += plainBytes;
    counted.wireBytes += wireBytes;
    this.#add(gateway, "", wireBytes, plainBytes);
    const lost = lostBytes(session);
    const open: [account: number, bytes: number][] = [];
    for (const { account, wireBytes: bytes } of senders.values()) {
      // A tunnel counts an account under id 0 if the region's budget has no room for it. The bytes of such
      // accounts count only towards the cluster's total.
      if (account === 0) continue;
      const more = bytes - (counted.accounts.get(account) ?? 0) - (lost.get(this.accountName(account)) ?? 0);
      if (more > 0) open.push([account, more]);
    }
    // The accounts' sum can exceed `written`. With very many accounts, some dropped messages are not
    // attributed to an account, so their bytes were not subtracted above.
    const all = Math.max(
      written,
      open.reduce((sum, [, bytes]) => sum + bytes, 0),
    );
    for (const [account, bytes] of open) {
      const share = bytes / all;
      counted.accounts.set(account, (counted.accounts.get(account) ?? 0) + share * plainBytes);
      this.#add(gateway, this.accountName(account), share * wireBytes, share * plainBytes);
    }
  }

  #add(cluster: string, account: string, wireBytes: number, plainBytes: number): void {
    for (const period of [this.total, this.days.at(-1), this.months.at(-1)]) {
      period?.add(cluster, account, wireBytes, plainBytes);
    }
  }

  #countedOf(session: Session): Counted {
    let counted = this.#counted.get(session);
    if (counted === undefined) {
      counted = { plainBytes: 0, wireBytes: 0, accounts: new Map() };
      this.#counted.set(session, counted);
    }
    return counted;
  }
}

function rowOf(period: string, cluster: string, account: string, usage: Usage): UsageRow {
  return [period, cluster, account, Math.round(usage.wireBytes), Math.round(usage.plainBytes)];
}

/** Returns the bytes of the messages that were dropped from the queue, by account name. */
function lostBytes({ egress }: Session): Map<string, number> {
  const lost = new Map<string, number>();
  for (const { account, bytes } of egress.queue?.drops.losses.counts() ?? []) {
    lost.set(account, (lost.get(account) ?? 0) + bytes);
  }
  return lost;
}

/** Makes the period with this name the current one. If the clock was set back, an earlier period is
 *  reused. */
function beginPeriod(periods: Period[], name: string, max: number): void {
  if (periods.at(-1)?.name === name) return;
  const known = periods.findIndex((period) => period.name === name);
  periods.push(known < 0 ? new Period(name) : periods.splice(known, 1)[0]!);
  if (periods.length > max) periods.shift();
}
