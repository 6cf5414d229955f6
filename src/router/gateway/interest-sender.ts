// Sends this cluster's interest to a region, as RS+ and RS- lines on the region's inbound connection. Each
// account has two snapshots: one of its queue groups, and one of its plain interest, which WebAssembly
// writes. Source: gateway.md §3.5.

import { AdvertisedParts, type AdvertisedPattern } from "../../access/border/advertised-parts.ts";
import type { SubjectRules } from "../../access/border/rules.ts";
import type { SessionCore } from "../../connection/session/core.ts";
import type { Cursor } from "../../interest/store.ts";
import { assert } from "../../lib/assert.ts";
import { latin1TextOf } from "../../lib/bytes.ts";
import { SNAPSHOT_SLICE_BYTES } from "../../lib/limits.ts";
import type { CommandWriter } from "../../protocol/gateway-writer.ts";
import type { InterestLine } from "../../protocol/interest-writer.ts";
import { hasRoutingPrefix } from "../../protocol/subject/reserved.ts";
import type { Egress } from "../../wan/queueing/egress.ts";
import type { ChangedInterest } from "../inter-server/deferred-changes.ts";
import { PacedInterestSender } from "../inter-server/paced-interest-sender.ts";
import { RECEIVERS } from "../inter-server/receivers.ts";

/** - queues: the queue groups, which are sent when a connection is registered.
 *  - plain: the interest without queue groups, which is sent between the start and complete commands.
 *  - allowed, denied: the two walks after a change of the rules; see InterestReview. */
type SnapshotContent = "queues" | "plain" | "allowed" | "denied";

interface GatewaySnapshot {
  readonly account: number;
  readonly content: SnapshotContent;
  /** The review that this snapshot is part of. If a later review replaces it, the snapshot writes nothing. */
  readonly review?: InterestReview;
}

/** A bit set of the kinds of subscribers whose interest is advertised to a region. */
const HOLDERS = RECEIVERS.region.interest;

/** A slice of a snapshot may search only a limited number of subjects. This many rows count as one subject if
 *  WebAssembly searches them. */
const ROWS_PER_SUBJECT = 8;
/** Comparing a pattern with this many entries of an allow list counts as one subject. */
const ENTRIES_PER_SUBJECT = 8;
/** A longer pattern counts once for each this many bytes, because each entry makes a copy of it. */
const PATTERN_BYTES = 32;

/** Handles the beginning or the end of the interest in subject[from, to). */
type ChangeHandler = (
  added: boolean,
  account: number,
  subject: Uint8Array,
  from: number,
  to: number,
  queue: number,
) => void;

export class GatewayInterestSender extends PacedInterestSender<GatewaySnapshot> {
  protected readonly hasWeights = false;
  protected override readonly hasBudget = true;
  /** One line object is reused, because each change of interest is written for every region. */
  readonly #line: InterestLine = { verb: "RS", origin: null, account: null, queue: null, weight: 0 };
  readonly #parts = new AdvertisedParts();
  /** The reviews in progress, by account. A review lasts from a change of the rules until all resulting
   *  changes of interest are written. */
  readonly #reviews = new Map<number, InterestReview>();

  constructor(
    core: SessionCore,
    egress: Egress,
    /** Called when the last line of a snapshot of plain interest is written. */
    private readonly onSnapshotSent: (account: number) => void,
    /** Returns the current rules for messages from the region. */
    private readonly rulesOf: (account: number) => SubjectRules,
    /** Sends a change according to the account's current rules and mode. */
    private readonly sendChange: ChangeHandler,
  ) {
    super(core, egress, HOLDERS);
  }

  /** Appends a snapshot to the queue. Call pump() afterwards. */
  add(account: number, content: "queues" | "plain"): void {
    if (content === "plain" && this.#writeWhole(account)) this.onSnapshotSent(account);
    else this.enqueue({ account, content });
  }

  /** Starts to update the region's view of our interest, after the account's rules have changed from
   *  `before`. `hasPlain` says whether the region has received plain interest as well as queue groups. */
  review(account: number, before: SubjectRules, hasPlain: boolean): void {
    const review = new InterestReview(before, this.rulesOf(account), hasPlain, this.#reviews.get(account));
    this.#reviews.set(account, review);
    for (const content of ["allowed", "denied"] as const) this.enqueue({ account, content, review });
    this.continueSlice();
  }

  protected writeChange(
    account: number,
    subject: Uint8Array,
    from: number,
    to: number,
    queue: number,
    _origin: string | null,
    weight: number,
  ): void {
    this.sendChange(weight > 0, account, subject, from, to, queue);
  }

  protected override costOf(account: number, { pattern }: ChangedInterest): number {
    return 1 + narrowingCost(this.#reviews.get(account) ?? this.rulesOf(account), pattern.length);
  }

  /** Passes a change of interest to the account's review, if one is in progress. Call it for every change,
   *  even one that the current rules deny. */
  reviewChange(added: boolean, account: number, buf: Uint8Array, from: number, to: number, queue: number) {
    const review = this.#reviews.size === 0 ? undefined : this.#reviews.get(account);
    if (review === undefined) return;
    const pattern = latin1TextOf(buf, from, to);
    this.#withdraw({ account, queue, pattern }, review.changed(added, pattern, queue));
  }

  #reviewGroup({ account, content }: GatewaySnapshot, review: InterestReview, queue: number): void {
    if (review !== this.#reviews.get(account)) return;
    const pattern = latin1TextOf(this.subject, 0, this.subjectLength);
    if (content === "allowed")
      this.#advertise({ account, queue, pattern }, review.toAdvertise(pattern, queue));
    else this.#withdraw({ account, queue, pattern }, review.toWithdraw(pattern, queue));
  }

  override close(): void {
    super.close();
    this.#reviews.clear();
  }

  /** Writes all plain interest of a small account at once, without a snapshot object and a cursor. That
   *  matters because a region that connects may get thousands of accounts. Returns false if the account is
   *  too large, has rules, or must wait for earlier output. */
  #writeWhole(account: number): boolean {
    const { egress, core } = this;
    const room = SNAPSHOT_SLICE_BYTES - egress.pendingBytes;
    if (!this.isIdle || !this.rulesOf(account).isOpen || room <= 0 || this.slice.isOver) return false;
    this.#countSearch(account);
    const lines = core.store.writeWholeSnapshot(account, core.accounts.bytes(account), HOLDERS, room);
    if (lines === null) return false;
    if (lines.length > 0) egress.bytes(lines);
    return true;
  }

  protected override writeNext(snapshot: GatewaySnapshot, cursor: Cursor): boolean {
    // Checking a whole batch of subjects against rules could take too long.
    if (snapshot.content !== "plain" || !this.rulesOf(snapshot.account).isOpen)
      return super.writeNext(snapshot, cursor);
    this.#writePlain(snapshot, cursor);
    return false;
  }

  /** Writes as many lines of plain interest as fit into the slice. One call searches thousands of
   *  subjects. */
  #writePlain({ account }: GatewaySnapshot, cursor: Cursor): void {
    const { egress, core } = this;
    const room = SNAPSHOT_SLICE_BYTES - egress.pendingBytes;
    this.#countSearch(account);
    egress.bytes(core.store.writeSnapshot(cursor, core.accounts.bytes(account), HOLDERS, room));
  }

  /** Charges the search of an account to the current slice, even if none of its interest is sent. This limits
   *  how many small accounts one slice handles. */
  #countSearch(account: number): void {
    this.slice.spend(this.core.store.rows(account) / ROWS_PER_SUBJECT);
  }

  protected writeGroup(snapshot: GatewaySnapshot, node: number, queue: number): void {
    const { account, content, review } = snapshot;
    const rules = this.rulesOf(account);
    if (this.core.store.nodeWild(node)) this.slice.spend(narrowingCost(review ?? rules, this.subjectLength));
    if (review !== undefined) return this.#reviewGroup(snapshot, review, queue);
    if ((queue === 0) !== (content === "plain")) return;
    const { subject, subjectLength: length } = this;
    if (!hasRoutingPrefix(subject, 0, length) && rules.allowsInterest(subject, 0, length))
      this.write(true, account, subject, 0, length, queue);
  }

  protected override finished({ account, content, review }: GatewaySnapshot): void {
    if (content === "allowed") review!.hasAdvertised = true;
    if (content === "denied" && review === this.#reviews.get(account)) {
      assert(review!.hasAdvertised, "a review advertises the new interest before it withdraws the old");
      this.#reviews.delete(account);
    }
    if (content === "plain") this.onSnapshotSent(account);
  }

  /** Writes the start or complete command that encloses an account's snapshot. */
  command(writer: CommandWriter, account: number): void {
    const { egress } = this;
    const name = this.core.accounts.bytes(account);
    const at = egress.reserve(writer.lineBytes(name));
    egress.commitLines(writer.write(name, egress.buf, at));
  }

  /** Writes a change of interest in a pattern. Under an allow list, it writes only the parts of the pattern
   *  that the list allows. */
  write(added: boolean, account: number, subject: Uint8Array, from: number, to: number, queue: number): void {
    const parts = this.rulesOf(account).advertisedParts(subject, from, to);
    if (parts === null && this.#parts.isEmpty)
      return this.writeLine(added, account, subject, from, to, queue);
    const pattern = latin1TextOf(subject, from, to);
    const texts = parts?.map((part) => latin1TextOf(part, 0, part.length)) ?? [pattern];
    if (added) this.#advertise({ account, queue, pattern }, texts);
    else this.#withdraw({ account, queue, pattern }, texts);
  }

  /** Writes RS+ for the parts that are advertised in place of a pattern. */
  #advertise(interest: AdvertisedPattern, parts: readonly string[]): void {
    for (const part of parts) {
      this.#parts.add(interest, part);
      this.writeLine(true, interest.account, Buffer.from(part, "latin1"), 0, part.length, interest.queue);
    }
  }

  /** Writes RS- for those parts of a pattern that no other subscription needs. */
  #withdraw(interest: AdvertisedPattern, parts: readonly string[]): void {
    const { account, queue } = interest;
    const known = new Map<string, ReadonlySet<string>>();
    for (const part of parts) {
      const needsPart = (pattern: string): boolean => this.#needs({ account, queue, pattern }, part, known);
      if (this.#parts.remove(interest, part, needsPart))
        this.writeLine(false, account, Buffer.from(part, "latin1"), 0, part.length, queue);
    }
  }

  /** Reports whether a pattern has a subscription for which the region must keep the part. The parts under
   *  earlier rules are needed until a review has advertised the new ones. `known` caches all parts of a
   *  pattern if they had to be computed, because it can share thousands with the pattern that ends. */
  #needs(other: AdvertisedPattern, part: string, known: Map<string, ReadonlySet<string>>): boolean {
    const { account, queue, pattern } = other;
    const parts = known.get(pattern);
    if (parts !== undefined) return parts.has(part);
    const bytes = Buffer.from(pattern, "latin1");
    const node = this.core.store.node(account, bytes, 0, bytes.length);
    const exists =
      this.existsForPeer(account, { pattern, queue, origin: null }) ??
      (node !== 0 && this.isSubscribed(node, queue));
    if (!exists || hasRoutingPrefix(bytes, 0, bytes.length)) return false;
    const rules = this.rulesOf(account);
    const review = this.#reviews.get(account);
    const isNeeded = rules.advertisesPart(bytes, Buffer.from(part, "latin1"));
    const hasEarlier = review?.hasAdvertised === false;
    if (isNeeded === true || (isNeeded === false && !hasEarlier)) return isNeeded;
    const all = new Set([
      ...linesOf(rules, pattern),
      ...(hasEarlier ? review.toWithdraw(pattern, queue) : []),
    ]);
    known.set(pattern, all);
    return all.has(part);
  }

  /** In optimistic mode, sends RS+ for a pattern, which cancels the RS- of the subjects that it covers. No
   *  RS- is sent when this interest ends, so the pattern's allowed parts need not be recorded. */
  restore(account: number, subject: Uint8Array, from: number, to: number): void {
    const parts = this.rulesOf(account).advertisedParts(subject, from, to) ?? [subject.subarray(from, to)];
    for (const part of parts) this.writeLine(true, account, part, 0, part.length, 0);
  }

  /** Writes one RS+ or RS-. For a queue group, we always advertise a weight of 1. */
  writeLine(
    added: boolean,
    account: number,
    subject: Uint8Array,
    from: number,
    to: number,
    queue: number,
  ): void {
    const line = this.#line;
    line.account = this.core.accounts.bytes(account);
    line.queue = this.queueName(queue);
    line.weight = added ? 1 : 0;
    this.line(line, subject, from, to);
  }
}

/** Computes how the interest that we advertise to a region must change after the rules have changed. The
 *  sender walks the account twice: first to advertise what the new rules allow, then to withdraw what they no
 *  longer allow. In this order, a subject that stays allowed is covered at all times.
 *
 *  Patterns are Latin-1 strings, with one character per byte. `queue` is 0 for plain interest. */
class InterestReview {
  /** Whether the first walk is complete. */
  hasAdvertised = false;
  /** The number of allow entries in the current and the earlier rules together. */
  readonly allowEntries: number;
  /** The earlier rules; the region may still have interest that we advertised under any of them. There are
   *  several if a reload interrupts a review. */
  readonly #earlier: readonly SubjectRules[];
  /** Subscriptions that began during the review, as `queue pattern`, with the number of earlier rules that
   *  had already ended. They were never advertised under those rules, so withdrawing them under those rules
   *  would reveal their subjects. */
  readonly #newer: Map<string, number>;

  /** `hasPlain` says whether the region has received plain interest as well as queue groups. */
  constructor(
    before: SubjectRules,
    private readonly current: SubjectRules,
    private readonly hasPlain: boolean,
    interrupted: InterestReview | undefined,
  ) {
    this.#earlier = interrupted === undefined ? [before] : [...interrupted.#earlier, before];
    this.#newer = interrupted === undefined ? new Map() : interrupted.#newer;
    this.allowEntries = this.#earlier.reduce((sum, rules) => sum + rules.allowEntries, current.allowEntries);
  }

  /** Returns the patterns that the region must learn for this subscription. */
  toAdvertise(pattern: string, queue: number): string[] {
    const earlier = this.#earlierRulesOf(pattern, queue).map((rules) => new Set(linesOf(rules, pattern)));
    return linesOf(this.current, pattern).filter((line) => !earlier.every((lines) => lines.has(line)));
  }

  /** Returns the patterns that earlier rules advertise for this subscription, but the current rules do
   *  not. */
  toWithdraw(pattern: string, queue: number): string[] {
    const current = new Set(linesOf(this.current, pattern));
    const earlier = new Set(this.#earlierRulesOf(pattern, queue).flatMap((rules) => linesOf(rules, pattern)));
    return [...earlier].filter((line) => !current.has(line));
  }

  /** Call it when a subscription begins or ends. For a subscription that ends, returns the patterns to
   *  withdraw at once, because the walk will no longer find that subscription. */
  changed(added: boolean, pattern: string, queue: number): string[] {
    const withdrawn = added ? [] : this.toWithdraw(pattern, queue);
    if (added) this.#newer.set(`${queue} ${pattern}`, this.#earlier.length);
    else this.#newer.delete(`${queue} ${pattern}`);
    return withdrawn;
  }

  /** Returns the earlier rules under which the region may have learned of this subscription. */
  #earlierRulesOf(pattern: string, queue: number): readonly SubjectRules[] {
    if (queue === 0 && !this.hasPlain) return [];
    return this.#earlier.slice(this.#newer.get(`${queue} ${pattern}`) ?? 0);
  }
}

/** Returns the work of comparing a pattern with an allow list, in subjects of a slice. */
function narrowingCost({ allowEntries }: { readonly allowEntries: number }, patternBytes: number): number {
  return (allowEntries * Math.ceil(patternBytes / PATTERN_BYTES)) / ENTRIES_PER_SUBJECT;
}

/** Returns the patterns that a region gets for a subscription under these rules. */
function linesOf(rules: SubjectRules, pattern: string): string[] {
  const bytes = Buffer.from(pattern, "latin1");
  if (hasRoutingPrefix(bytes, 0, bytes.length) || !rules.allowsInterest(bytes, 0, bytes.length)) return [];
  const parts = rules.advertisedParts(bytes, 0, bytes.length);
  return parts?.map((part) => latin1TextOf(part, 0, part.length)) ?? [pattern];
}
