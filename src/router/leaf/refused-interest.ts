// Finds out which interest a hub has refused for its max_subscriptions, and sends it again when there may be
// room. Source: leafnode.md §3; docs/develop/decisions/0030-limits-of-peers.md has the reasons.
//
// The hub's error does not name the subject. So we keep the sent lines in batches, each until the PONG that
// follows it. A full hub refuses every LS+ until it reads an LS-. So if the hub answers a batch with n
// errors, and the batch has no LS- between its LS+ lines, the hub has refused the last n lines of the batch.

import type { ProtocolSession } from "../../connection/session/protocol-session.ts";
import { LF } from "../../lib/ascii.ts";
import { copyBytes, latin1TextOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { grown } from "../../lib/grown.ts";
import { REFUSED_INTEREST_BYTES_MAX } from "../../lib/limits.ts";

/** A PING ends a batch after this many bytes of lines. If a batch has an LS- between its LS+ lines, we cannot
 *  tell which of them were refused, so small batches limit how many lines must be sent again. */
const BATCH_BYTES = 4_096;
/** Maximum number of lines that are sent again at a time. */
const RETRIED_MAX = 1_024;
/** One refused line is retried at this interval, because the hub's limit may have been raised. */
const RETRY_MILLIS: Millis = 1_000;
/** Estimated memory of a refused line in bytes, excluding its text. */
const ENTRY_BYTES = 128;

interface Batch {
  readonly lines: Uint8Array;
  /** The sequence number of the PING that follows the batch. */
  readonly ping: number;
}

export class RefusedInterest {
  /** The lines since the last PING are #open[0, #openBytes). */
  #open = new Uint8Array(0);
  #openBytes = 0;
  #openPing = 0;
  #unconfirmed: Batch[] = [];
  #unconfirmedBytes = 0;
  /** The number of errors since the last PONG. */
  #errors = 0;
  /** The refused lines, by subject and queue group. `#urgent` holds those below `$LDS.`, which are sent again
   *  first because the election of the active sidecar depends on them. */
  readonly #urgent = new Map<string, string>();
  readonly #others = new Map<string, string>();
  #refusedBytes = 0;
  /** Whether we have discarded refused lines for lack of room. */
  #hasForgotten = false;
  /** The number of lines for which the hub may have room. */
  #room = 0;
  #retry: Batch | null = null;
  #retryAt: Millis = 0;

  constructor(private readonly session: ProtocolSession) {}

  /** The number of lines that the hub lacks, or may lack. */
  get count(): number {
    return this.#urgent.size + this.#others.size;
  }

  get deadline(): Millis {
    return this.count > 0 && this.#retry === null ? this.#retryAt : NEVER;
  }

  /** Call it for each LS+ and LS-, right after it was written to buf[from, to). */
  written(buf: Uint8Array, from: number, to: number): void {
    this.#sealAfterPing();
    const end = this.#openBytes + (to - from);
    if (end > this.#open.length) this.#open = grown(this.#open, end);
    this.#openBytes = copyBytes(buf, from, to, this.#open, this.#openBytes);
    this.#openPing = this.session.keepalive.pings + 1;
    if (end >= BATCH_BYTES) this.#confirm();
  }

  /** Call it when the hub reports that it has refused a line. */
  refused(): void {
    this.#errors++;
    this.#sealAfterPing();
    if (this.#unconfirmed.length === 0) this.#confirm();
  }

  /** Call it after each flush. While there are refused lines, each change is followed by a PING immediately,
   *  so that we learn early whether the hub has room. */
  flushed(): void {
    if (this.count > 0 && this.#unconfirmed.length === 0) this.#confirm();
  }

  /** Call it after each PONG. */
  answered(now: Millis): void {
    this.#sealAfterPing();
    while ((this.#unconfirmed[0]?.ping ?? Infinity) <= this.session.keepalive.pongs)
      this.#settle(this.#unconfirmed.shift()!, now);
    this.#errors = 0;
    this.#sendAgain();
    this.flushed();
  }

  tick(now: Millis): void {
    if (now < this.deadline) return;
    this.#room = 1;
    this.#sendAgain();
  }

  clear(): void {
    this.#unconfirmed = [];
    this.#urgent.clear();
    this.#others.clear();
    this.#openBytes = this.#unconfirmedBytes = this.#refusedBytes = 0;
    this.#hasForgotten = false;
  }

  #confirm(): void {
    this.#sealAfterPing();
    if (this.#openBytes === 0) return;
    this.session.ping();
    this.#sealAfterPing();
  }

  /** Any PING of the connection ends a batch. */
  #sealAfterPing(): void {
    if (this.#openBytes === 0 || this.session.keepalive.pings < this.#openPing) return;
    const lines = this.#open.slice(0, this.#openBytes);
    this.#openBytes = 0;
    this.#await({ lines, ping: this.#openPing });
  }

  #await(batch: Batch): void {
    const { session } = this;
    this.#unconfirmed.push(batch);
    this.#unconfirmedBytes += batch.lines.length;
    if (this.#unconfirmedBytes > session.egress.pendingMax + REFUSED_INTEREST_BYTES_MAX)
      session.close("Slow Consumer (Pending Bytes)", null, true);
  }

  #settle(batch: Batch, now: Millis): void {
    const errors = this.#errors;
    const isRetry = batch === this.#retry;
    this.#errors = 0;
    this.#unconfirmedBytes -= batch.lines.length;
    if (isRetry) this.#retry = null;
    if (errors === 0 && this.count === 0) return;
    if (isRetry || this.count === 0) this.#retryAt = now + RETRY_MILLIS;
    const lines = linesOf(batch.lines);
    const isExact = lines.findLastIndex(isRemoval) < lines.findIndex((line) => !isRemoval(line));
    const acceptedCount = errors === 0 || isExact ? lines.length - errors : 0;
    for (const [at, line] of lines.entries()) {
      this.#forget(line);
      if (isRemoval(line)) this.#room++;
      else if (at >= acceptedCount) this.#keep(line);
    }
    if (isRetry) this.#room = errors === 0 ? this.#room + 2 * lines.length : 0;
  }

  #sendAgain(): void {
    const { session } = this;
    if (this.#retry !== null || this.#room === 0) return;
    this.#confirm();
    // A later line about the same interest replaces the refused one.
    for (const batch of this.#unconfirmed) for (const line of linesOf(batch.lines)) this.#forget(line);
    const count = Math.min(this.#room, RETRIED_MAX);
    const lines = [...this.#urgent.values().take(count), ...this.#others.values().take(count)].slice(
      0,
      count,
    );
    this.#room = lines.length === 0 ? 0 : this.#room - lines.length;
    // Some refused lines were not kept, so reconnect: only a new connection sends all interest again.
    if (lines.length === 0 && this.#hasForgotten) session.close("Maximum Subscriptions Exceeded");
    if (lines.length === 0) return;
    // Send LS- before each plain LS+: the hub may have accepted the original LS+ after all, and would then
    // count the interest twice. The hub ignores an LS- for a line that it refused.
    const removals = lines.filter(isPlain).map((line) => `LS- ${keyOf(line)}\r\n`);
    const additions = Buffer.from(lines.map((line) => `${line}\r\n`).join(""), "latin1");
    session.egress.bytes(Buffer.concat([Buffer.from(removals.join(""), "latin1"), additions]));
    session.ping();
    this.#retry = { lines: additions, ping: session.keepalive.pings };
    this.#await(this.#retry);
  }

  #keep(line: string): void {
    if (this.#refusedBytes >= REFUSED_INTEREST_BYTES_MAX) this.#hasForgotten = true;
    else {
      this.#linesLike(line).set(keyOf(line), line);
      this.#refusedBytes += line.length + ENTRY_BYTES;
    }
  }

  #forget(line: string): void {
    const lines = this.#linesLike(line);
    const kept = lines.get(keyOf(line));
    if (kept === undefined) return;
    lines.delete(keyOf(line));
    this.#refusedBytes -= kept.length + ENTRY_BYTES;
  }

  #linesLike(line: string): Map<string, string> {
    return line.startsWith("$LDS.", "LS+ ".length) ? this.#urgent : this.#others;
  }
}

/** Returns the lines without their CRLF. Each is a copy, so keeping a line does not keep its whole batch in
 *  memory. */
function linesOf(bytes: Uint8Array): string[] {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length;) {
    const end = bytes.indexOf(LF, at);
    if (end < 0) break;
    lines.push(latin1TextOf(bytes, at, end - 1));
    at = end + 1;
  }
  return lines;
}

function isRemoval(line: string): boolean {
  return line.startsWith("LS-");
}

function isPlain(line: string): boolean {
  return !keyOf(line).includes(" ");
}

/** Returns `subject` or `subject queue`. */
function keyOf(line: string): string {
  return line.split(" ", 3).slice(1).join(" ");
}
