// Reduces the traffic rows of any number of intervals to a few rows: adds up equal patterns, replaces tokens
// that vary by `*`, and merges the smallest rows into remainder rows. The generators yield so that other work
// can run.

import { type Row, remainderRow, valuesMaxAt, weightOf } from "./row.ts";

/**
 * A token value with at least this share of its link's traffic keeps its own row, even if the token varies.
 */
const OWN_ROW_SHARE = 1 / 200;
/** The number of extra rows for sums of a whole link's small patterns. It is limited because a peer may
 *  invent region names. */
const LINKS_MAX = 200;
const ROWS_AT_ONCE = 128;

type Sliced<T> = Generator<void, T>;

/** Replaces tokens that vary by `*`, and returns one row for each resulting pattern. */
export function* folded(all: Iterable<Row>): Sliced<Row[]> {
  const rows = yield* summed(all);
  const totals = totalsByLink(rows);
  const groups = new Map<string, Entry[]>();
  for (const [index, row] of rows.entries()) {
    const entry = { row, tokens: row.pattern.split(".") };
    const key = `${groupKeyOf(row)}\n${entry.tokens.length}`;
    groups.getOrInsert(key, []).push(entry);
    if (index % ROWS_AT_ONCE === 0) yield;
  }
  for (const entries of groups.values())
    yield* foldTokens(entries, 0, totals.get(linkKeyOf(entries[0]!.row))! * OWN_ROW_SHARE);
  return yield* summed(groups.values().flatMap((entries) => entries.values().map(rowOf)));
}

function rowOf({ row, tokens }: Entry): Row {
  const pattern = tokens.join(".");
  return pattern === row.pattern ? row : { ...row, pattern };
}

interface Entry {
  readonly row: Row;
  readonly tokens: string[];
}

/** Folds the tokens from `index` on. The entries have the same number of tokens, and agree before `index`. */
function* foldTokens(entries: readonly Entry[], index: number, ownRowWeight: number): Sliced<void> {
  if (entries.length === 1 || index === entries[0]!.tokens.length) return;
  yield;
  const byValue = () => Map.groupBy(entries, ({ tokens }) => tokens[index]!);
  const values = byValue();
  const restOf = ({ tokens }: Entry): string => tokens.slice(index + 1).join(".");
  const foldedRests = new Set(values.get("*")?.map(restOf));
  const varies = values.size > valuesMaxAt(index);
  for (const [value, same] of values) {
    // Also fold a value that fits an existing `*` pattern: a token that was folded in an earlier interval may
    // have only a few new values in this one.
    if (value === ">" || !(varies || same.every((entry) => foldedRests.has(restOf(entry))))) continue;
    // A value with a digit, such as `device17`, is taken for an identifier and folded whatever its weight.
    const isIdentifier = index > 0 && /\d/.test(value);
    if (!isIdentifier && same.reduce((sum, { row }) => sum + weightOf(row), 0) >= ownRowWeight) continue;
    for (const { tokens } of same) tokens[index] = "*";
  }
  for (const same of byValue().values()) yield* foldTokens(same, index + 1, ownRowWeight);
}

/**
 * Limits the rows to twice `rowsMax`, plus LINKS_MAX. Patterns beyond the `rowsMax` largest are merged into
 * their account's remainder row. Account remainders beyond the `rowsMax` largest are merged into their link's
 * remainder row. If that leaves too many remainders, the smallest are left out.
 */
export function* trimmed(rows: readonly Row[], rowsMax: number): Sliced<Row[]> {
  if (rows.length <= rowsMax) return [...rows];
  const { patterns = [], remainders = [] } = Object.groupBy(rows, ({ pattern }) =>
    pattern === ">" ? "remainders" : "patterns",
  );
  // Denied patterns are ranked by their share of their own link, so that a busy region's patterns cannot
  // displace those of a quiet region.
  const totals = rows[0]!.isDenied ? totalsByLink(patterns) : null;
  const rankOf = (row: Row): number => weightOf(row) / (totals?.get(linkKeyOf(row)) ?? 1);
  const small = patterns.sort((one, other) => rankOf(other) - rankOf(one)).splice(rowsMax);
  const ofAccounts = small.map((row) => remainderRow(row.link, row.isDenied, row.account, row));
  const accounts = (yield* summed([...remainders, ...ofAccounts])).sort(heaviestFirst);
  const ofLinks = accounts.splice(rowsMax).map((row) => remainderRow(row.link, row.isDenied, "", row));
  const rest = (yield* summed([...accounts, ...ofLinks])).sort(heaviestFirst);
  return [...patterns, ...rest.slice(0, rowsMax + LINKS_MAX)];
}

function totalsByLink(rows: readonly Row[]): Map<string, number> {
  const totals = new Map<string, number>();
  for (const row of rows) totals.set(linkKeyOf(row), (totals.get(linkKeyOf(row)) ?? 0) + weightOf(row));
  return totals;
}

function heaviestFirst(one: Row, other: Row): number {
  return weightOf(other) - weightOf(one);
}

/** Adds up the rows that have the same group and pattern. */
function* summed(rows: Iterable<Row>): Sliced<Row[]> {
  const sums = new Map<string, Row>();
  let count = 0;
  for (const row of rows) {
    const key = `${groupKeyOf(row)}\n${row.pattern}`;
    const sum = sums.get(key);
    sums.set(key, sum === undefined ? row : sumOf(sum, row));
    if (++count % ROWS_AT_ONCE === 0) yield;
  }
  return [...sums.values()];
}

function sumOf(one: Row, other: Row): Row {
  return {
    ...one,
    example: one.example || other.example,
    varies: one.varies || other.varies || one.example !== other.example,
    messages: one.messages + other.messages,
    bytes: one.bytes + other.bytes,
    droppedMessages: one.droppedMessages + other.droppedMessages,
    droppedBytes: one.droppedBytes + other.droppedBytes,
  };
}

/** Returns the key of the row's link. Denied messages get a separate key, so that their patterns are not
 *  merged away for being small compared with the allowed traffic. */
function linkKeyOf({ link, isDenied }: Row): string {
  return `${link.key}\n${isDenied}`;
}

/** A newline is a safe separator, because the names come from control lines, which cannot contain one. */
function groupKeyOf(row: Row): string {
  return `${linkKeyOf(row)}\n${row.account}\n${row.stream}`;
}
