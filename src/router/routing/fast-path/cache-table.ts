// Maintains the fast path's cache. Each subject has an entry, which points to a plan of its receivers, and
// subjects with the same target set share one plan. An entry is added at the second message to a subject, and
// is valid as long as its generation counters are unchanged. Entries and plans are never freed individually;
// their memory is reclaimed when the whole cache is cleared.

import type { Generations } from "../../../interest/generation.ts";
import { bytesOf, copyBytes, latin1TextOf } from "../../../lib/bytes.ts";
import type { Millis } from "../../../lib/clock.ts";
import type { Frame } from "../../../protocol/frame.ts";
import type { Subscription } from "../../client/subscriptions.ts";
import type { TargetSet } from "../receivers/targets.ts";
import type { FastPathMemory, Layout } from "./memory.ts";
import type { OutputBuffers } from "./output-buffers.ts";
import { allTargets, type FastPathPlan, fastPathPlan, type PlanUse } from "./plan.ts";
import { flushPlan, onlySubscriptionOf, planBytes, writePlan } from "./plan-record.ts";

/** One account's plans in WebAssembly memory. They are outdated once the account's version differs from
 *  `version`. */
interface AccountPlans {
  readonly version: number;
  readonly byAddress: Map<number, FastPathPlan>;
  /** Plans with a single subscription, by address. Only the subscription is kept, because the plan's objects
   *  would double the memory per subject. */
  readonly subscriptions: Map<number, Subscription>;
}

/** The separator in a cache key between the subject and the queue groups that the message names. */
export const BAR = bytesOf(" | ");
/** These shifts turn a byte address into an index of `words` or `floats`. */
const WORD_SHIFT = 2;
const FLOAT_SHIFT = 3;
const CACHE_LINE_BYTES = 64;
/** The number of plans that a generator processes before it yields. */
const PLANS_AT_ONCE = 256;
/** The cache counts as full when fewer bytes than this are free. It then accepts no new subjects, and uses
 *  this reserve to update its existing entries. */
const RESERVE_BYTES = 8 << 20;
/** The minimum time between two clearings of a full cache, unless the reserve runs out. With more subjects
 *  than fit, the cache would otherwise be cleared and refilled constantly, and no entry would be reused. */
const CLEAR_MILLIS = 60_000;
/** The extra bytes charged to the cache for a shared plan whose messages name queue groups. Such a plan also
 *  holds a key and objects on the JavaScript heap, and a peer can create one with every message by varying
 *  the names. The charge makes the cache's size limit bound that memory too. */
const NAMED_PLAN_BYTES = 1024;

export class CacheTable {
  readonly #layout: Layout;
  readonly #plans = new Map<number, AccountPlans>();
  /** The addresses of the plans of each target set that several subjects share. The inner key is the sender's
   *  scope, followed by any queue groups that the messages name. */
  #shared = new WeakMap<TargetSet, Map<number | string, number>>();
  /** The earliest time at which a full cache may be cleared. */
  #clearAt: Millis;
  #isFull = false;

  constructor(
    private readonly memory: FastPathMemory,
    private readonly outputs: OutputBuffers,
    private readonly generations: Generations,
    private readonly now: () => Millis,
  ) {
    this.#layout = memory.layout;
    this.#clearAt = now() + CLEAR_MILLIS;
  }

  /** The number of messages that the last run forwarded. */
  get runMessages(): number {
    return this.memory.words[this.#layout.RUN_MESSAGES >> WORD_SHIFT]!;
  }
  get runPayloadBytes(): number {
    return this.memory.floats[this.#layout.RUN_PAYLOAD_BYTES >> FLOAT_SHIFT]!;
  }
  /** True if the last run wrote so much that it should be flushed before more is written. */
  get needsFlush(): boolean {
    return this.memory.words[this.#layout.RUN_NEEDS_FLUSH >> WORD_SHIFT] === 1;
  }

  /** The number of cached plans. */
  get size(): number {
    return this.#plans
      .values()
      .reduce((sum, plans) => sum + plans.byAddress.size + plans.subscriptions.size, 0);
  }

  /** @hot Writes the frame's cache key (its subject and queue groups) to KEY. Returns the key's length, or 0
   *  if it is too long. */
  writeKey({ buf, subjectFrom, subjectTo, queuesFrom, queuesTo }: Frame): number {
    const { KEY, KEY_BYTES_MAX } = this.#layout;
    const { bytes } = this.memory;
    const namesBytes = queuesTo > queuesFrom ? BAR.length + queuesTo - queuesFrom : 0;
    const length = subjectTo - subjectFrom + namesBytes;
    if (length > KEY_BYTES_MAX) return 0;
    const at = copyBytes(buf, subjectFrom, subjectTo, bytes, KEY);
    if (namesBytes > 0) copyBytes(buf, queuesFrom, queuesTo, bytes, copyBytes(BAR, 0, BAR.length, bytes, at));
    return length;
  }

  /** @hot Reports whether an entry may be stored in this slot. A full cache only updates the entries that it
   *  has. */
  admits(slot: number): boolean {
    return !this.#isFull || this.memory.words[(slot + this.#layout.SLOT_ENTRY) >> WORD_SHIFT] !== 0;
  }

  /** @hot Writes the entry for the key at the address `key`, and puts it in the key's slot. `counter` is
   *  the subject's generation counter. Returns false if there is no room. */
  insert(
    slot: number,
    scope: number,
    account: number,
    counter: number,
    key: number,
    keyBytes: number,
    plan: number,
  ): boolean {
    const { generations } = this;
    const { words, bytes } = this.memory;
    const layout = this.#layout;
    if (account >= layout.GENERATION_COUNT) return false;
    // An outdated entry is overwritten, so that changes of interest use up no memory.
    const old = words[(slot + layout.SLOT_ENTRY) >> WORD_SHIFT]!;
    const fits = old !== 0 && words[(old + layout.ENTRY_LENGTH) >> WORD_SHIFT] === keyBytes;
    const entry = fits ? old : this.#allocate(layout.ENTRY_KEY + keyBytes);
    if (entry === 0) return false;
    const subjectCounter = layout.SUBJECT_GENERATIONS + (counter << WORD_SHIFT);
    words[(entry + layout.ENTRY_SCOPE) >> WORD_SHIFT] = scope;
    words[(entry + layout.ENTRY_PLAN) >> WORD_SHIFT] = plan;
    words[(entry + layout.ENTRY_ACCOUNT_COUNTER) >> WORD_SHIFT] =
      layout.GENERATIONS + (account << WORD_SHIFT);
    words[(entry + layout.ENTRY_SUBJECT_COUNTER) >> WORD_SHIFT] = subjectCounter;
    words[(entry + layout.ENTRY_VERSION) >> WORD_SHIFT] = generations.ofSubject(account, counter);
    words[(entry + layout.ENTRY_LENGTH) >> WORD_SHIFT] = keyBytes;
    copyBytes(bytes, key, key + keyBytes, bytes, entry + layout.ENTRY_KEY);
    words[(slot + layout.SLOT_ENTRY) >> WORD_SHIFT] = entry;
    return true;
  }

  /** @cold Returns the address of the plan for messages of this scope that name the queue groups in
   *  `use.list`. Creates the plan if needed. Returns 0 if the fast path cannot serve these messages. */
  planFor(scope: number, set: TargetSet, use: PlanUse): number {
    const { buf, queuesFrom, queuesTo } = use.list;
    const isShared = set.isShared && use.mapped === null;
    const isNamed = queuesTo > queuesFrom;
    const key = isNamed ? `${scope} ${latin1TextOf(buf, queuesFrom, queuesTo)}` : scope;
    const ofSet = isShared ? this.#shared.get(set) : undefined;
    const known = ofSet?.get(key);
    if (known !== undefined) return known;
    const plan = fastPathPlan(set, use);
    const moreBytes = isShared && isNamed ? NAMED_PLAN_BYTES : 0;
    const address = plan === null ? 0 : this.#store(plan, use.account, isNamed, moreBytes);
    if (address !== 0 && isShared) this.#shared.set(set, (ofSet ?? new Map()).set(key, address));
    return address;
  }

  /** @hot Returns the plan at this address, which a message of the account has just used. */
  planAt(account: number, address: number): FastPathPlan | undefined {
    return this.#plans.get(account)?.byAddress.get(address);
  }

  /** Writes the plan to memory and returns its address. Returns 0 if there is no room, or if a target has no
   *  output buffer record. */
  #store(plan: FastPathPlan, account: number, isNamed: boolean, moreBytes: number): number {
    const { memory, outputs } = this;
    if (allTargets(plan).some(({ session }) => outputs.addressOf(session) === 0)) return 0;
    const address = this.#allocate(planBytes(this.#layout, plan) + moreBytes);
    if (address === 0) return 0;
    writePlan(memory, outputs, address, plan, isNamed);
    this.releaseOutdated(account);
    const version = this.generations.ofAccount(account);
    const plans = this.#plans.get(account) ?? { version, byAddress: new Map(), subscriptions: new Map() };
    const subscription = onlySubscriptionOf(plan);
    if (subscription === null) plans.byAddress.set(address, plan);
    else plans.subscriptions.set(address, subscription);
    this.#plans.set(account, plans);
    return address;
  }

  /** Returns the address of zeroed memory that is aligned to a CPU cache line, or 0 if the heap is
   *  exhausted. */
  #allocate(bytes: number): number {
    const { HEAP, HEAP_BYTES, HEAP_USED } = this.#layout;
    const from = this.memory.words[HEAP_USED >> WORD_SHIFT]!;
    const to = from + Math.ceil(bytes / CACHE_LINE_BYTES) * CACHE_LINE_BYTES;
    this.#isFull ||= to > HEAP_BYTES - RESERVE_BYTES;
    if (to > HEAP_BYTES) {
      // Do not clear the cache now, because the caller may still hold the address of a plan. The next call of
      // clearIfDue() clears it.
      this.#clearAt = Number.NEGATIVE_INFINITY;
      return 0;
    }
    this.memory.words[HEAP_USED >> WORD_SHIFT] = to;
    this.memory.bytes.fill(0, HEAP + from, HEAP + to);
    return HEAP + from;
  }

  /** Brings the counters of accounts and of other servers up to date, without yielding. */
  flushCounters(): void {
    for (const { byAddress } of this.#plans.values()) this.#flush(byAddress);
  }

  /** Like flushCounters(), but also updates the delivery counts of all subscriptions. It yields regularly to
   *  let other work run. */
  *flushDeliveries(): Generator<void, void> {
    this.flushCounters();
    let count = 0;
    for (const { subscriptions } of this.#plans.values()) {
      for (const [address, subscription] of subscriptions) {
        flushPlan(this.memory, address, subscription);
        if (++count % PLANS_AT_ONCE === 0) yield;
      }
    }
  }

  /** If the account's plans are outdated, flushes their counters and drops the references to their sessions
   *  and subscriptions. */
  releaseOutdated(account: number): void {
    const plans = this.#plans.get(account);
    if (plans === undefined || plans.version === this.generations.ofAccount(account)) return;
    this.#release(account, plans);
  }

  /** Drops the plans that have a closed receiver. Releasing outdated plans is not enough, because a closing
   *  client invalidates only its subjects' entries, and not its account's plans. It yields regularly to let
   *  other work run. */
  *releaseClosed(): Generator<void, void> {
    let count = 0;
    for (const account of this.#plans.keys()) this.releaseOutdated(account);
    for (const { byAddress, subscriptions } of this.#plans.values()) {
      for (const plans of [byAddress, subscriptions]) {
        for (const [address, plan] of plans) {
          if (
            "session" in plan ? plan.session.ended : allTargets(plan).some(({ session }) => session.ended)
          ) {
            flushPlan(this.memory, address, plan);
            plans.delete(address);
          }
          if (++count % PLANS_AT_ONCE === 0) yield;
        }
      }
    }
  }

  #release(account: number, { byAddress, subscriptions }: AccountPlans): void {
    this.#flush(byAddress);
    this.#flush(subscriptions);
    // Clearing the maps also stops a suspended flushDeliveries() or releaseClosed() from using these
    // addresses, which may soon belong to other plans.
    byAddress.clear();
    subscriptions.clear();
    this.#plans.delete(account);
  }

  #flush(plans: ReadonlyMap<number, FastPathPlan | Subscription>): void {
    for (const [address, plan] of plans) flushPlan(this.memory, address, plan);
  }

  /** @hot Clears a full cache, unless it was cleared recently. Returns true if the cache was cleared now. */
  clearIfDue(): boolean {
    if (!this.#isFull || this.now() < this.#clearAt) return false;
    this.clear();
    return true;
  }

  /** @cold Removes all entries and plans, after flushing their counters. */
  clear(): void {
    for (const [account, plans] of this.#plans) this.#release(account, plans);
    this.#shared = new WeakMap();
    const { TABLE, TABLE_SLOTS, SLOT_BYTES, HEAP_USED } = this.#layout;
    this.memory.bytes.fill(0, TABLE, TABLE + TABLE_SLOTS * SLOT_BYTES);
    this.memory.words[HEAP_USED >> WORD_SHIFT] = 0;
    this.#isFull = false;
    this.#clearAt = this.now() + CLEAR_MILLIS;
    this.outputs.reuseClosed();
  }
}
