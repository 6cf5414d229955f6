// The cache of the fast path: subjects and who receives them. An entry is added when the slow path handles
// the second message to a subject, and is valid as long as its generations are unchanged. The memory of
// entries only grows; when it is full, the cache is cleared.

import type { Generations } from "../../interest/generation.ts";
import { bytesOf, copyBytes } from "../../lib/bytes.ts";
import type { Frame } from "../../protocol/frame.ts";
import type { Source } from "../../sessions/common/kind.ts";
import type { Session } from "../../sessions/common/session.ts";
import { addVolume, type TargetSet } from "../targets.ts";
import { type EntryContent, entryBytes, MARK_BYTES, writeEntry } from "./entry.ts";
import type { FastPathMemory, Layout } from "./memory.ts";
import type { OutputBuffers } from "./output-buffers.ts";
import {
  type FastPathPlan,
  type FastPathTarget,
  fastPathPlan,
  type MessageKey,
  refusalsOf,
  sharedPlan,
} from "./plan.ts";

/** What is needed to count the messages of one entry. */
interface CacheEntry {
  readonly entry: number;
  readonly set: TargetSet;
  readonly plan: FastPathPlan;
}

/** Separates a subject from the groups that a message names. */
const BAR = bytesOf(" | ");
const NO_KEY = new Uint8Array(0);
const WORD = 2;
const DOUBLE = 3;
const SLOT_ENTRY = 4;
/** Maximum number of shared entries. Each change of interest makes new ones, and the old ones are useless. */
const SHARED_MAX = 4_096;

export class CacheTable {
  readonly #layout: Layout;
  /** By address of the slot, or of the entry if it is shared and has no slot. */
  readonly #entries = new Map<number, CacheEntry>();
  /** Entries that many subjects share, by source scope and target set; 0 for sets that the fast path
   *  cannot serve. */
  readonly #shared = new Map<number, Map<TargetSet, number>>();
  #sharedCount = 0;
  /** The result of the last call of share(): most calls repeat it. */
  #lastSet: TargetSet | null = null;
  #lastScope = 0;
  #lastEntry = 0;
  #free: number;
  /** Which way of a bucket is overwritten next. */
  #turn = 0;

  constructor(
    private readonly memory: FastPathMemory,
    private readonly outputs: OutputBuffers,
    private readonly generations: Generations,
  ) {
    this.#layout = memory.layout;
    this.#free = memory.layout.HEAP;
  }

  /** Messages of the last run, and bytes of their payloads. */
  get runMessages(): number {
    return this.memory.words[this.#layout.RUN_MESSAGES >> WORD]!;
  }
  get runPayloadBytes(): number {
    return this.memory.floats[this.#layout.RUN_PAYLOAD_BYTES >> DOUBLE]!;
  }
  /** True if the last run wrote so much that it should be flushed before more is written. */
  get needsFlush(): boolean {
    return this.memory.words[this.#layout.RUN_NEEDS_FLUSH >> WORD] === 1;
  }

  /** The number of valid entries. */
  get size(): number {
    return this.#entries.size;
  }

  /** Adds an entry for messages like this frame from this source scope, if the fast path can serve them. */
  insert(scope: number, source: Source, frame: Frame, set: TargetSet, from: Session): void {
    const { memory } = this;
    const layout = this.#layout;
    const keyBytes = this.#key(frame);
    if (keyBytes > layout.KEY_BYTES_MAX || frame.account >= layout.GENERATION_COUNT) return;
    // The subject may be cached already although its messages take the slow path.
    if (memory.code.has(scope, layout.KEY, keyBytes) !== 0) return;
    const plan = fastPathPlan(set, source, frame, from);
    if (plan === null) return;
    const key = memory.bytes.subarray(layout.KEY, layout.KEY + keyBytes);
    const entry = this.#enter(scope, key, frame.subjectTo - frame.subjectFrom, plan);
    if (entry === 0) return;
    const slot = this.#slot(scope, keyBytes);
    this.#setVersion(entry, frame);
    memory.words[(slot + SLOT_ENTRY) >> WORD] = entry;
    this.#entries.set(slot, { entry, set, plan });
  }

  /** @hot Returns the entry for all subjects of a set, and makes it from this message if needed; 0 if the
   *  fast path cannot serve the set. */
  insertShared(scope: number, source: Source, message: MessageKey, set: TargetSet, from: Session): number {
    if (set === this.#lastSet && scope === this.#lastScope) return this.#lastEntry;
    let entry = this.#shared.get(scope)?.get(set);
    if (entry === undefined) {
      if (this.#sharedCount >= SHARED_MAX) this.#forgetShared();
      entry = this.#makeShared(scope, source, message, set, from);
      // Look it up again: the cache may have been cleared to make room.
      // Allocates once for each scope.
      const ofScope = this.#shared.get(scope) ?? new Map<TargetSet, number>();
      this.#shared.set(scope, ofScope.set(set, entry));
      this.#sharedCount++;
    }
    this.#lastSet = set;
    this.#lastScope = scope;
    this.#lastEntry = entry;
    return entry;
  }

  #makeShared(scope: number, source: Source, message: MessageKey, set: TargetSet, from: Session): number {
    const own = fastPathPlan(set, source, message, from);
    const plan = own && sharedPlan(own, message.subjectTo - message.subjectFrom);
    if (plan === null) return 0;
    const entry = this.#enter(scope, NO_KEY, 0, plan);
    if (entry !== 0) this.#entries.set(entry, { entry, set, plan });
    return entry;
  }

  /** Writes an entry and returns its address; 0 if the entry is too large or a target has no output buffer
   *  record. */
  #enter(scope: number, key: Uint8Array, subjectBytes: number, plan: FastPathPlan): number {
    const { memory, outputs } = this;
    const layout = this.#layout;
    const refusals = refusalsOf(plan);
    const outputOf = ({ session }: FastPathTarget): number => outputs.addressOf(session);
    const content: EntryContent = { scope, key, subjectBytes, plan, refusals, outputOf };
    const bytes = entryBytes(layout, content);
    if (bytes > layout.HEAP_BYTES) return 0;
    if (this.#free + bytes > layout.HEAP + layout.HEAP_BYTES) this.forget();
    if ([...plan.targets, ...plan.groups.flat()].some((target) => outputOf(target) === 0)) return 0;
    const entry = this.#free;
    this.#free += bytes;
    memory.bytes.fill(0, entry, entry + bytes);
    writeEntry(memory, entry, content);
    return entry;
  }

  /** Writes the key of messages like the frame at KEY, where the fast path looks for it. Returns its
   *  length. */
  #key({ buf, subjectFrom, subjectTo, queuesFrom, queuesTo }: Frame): number {
    const { KEY, KEY_BYTES_MAX } = this.#layout;
    const { bytes } = this.memory;
    const namesBytes = queuesTo > queuesFrom ? BAR.length + queuesTo - queuesFrom : 0;
    const length = subjectTo - subjectFrom + namesBytes;
    if (length > KEY_BYTES_MAX) return length;
    const at = copyBytes(buf, subjectFrom, subjectTo, bytes, KEY);
    if (namesBytes > 0) copyBytes(buf, queuesFrom, queuesTo, bytes, copyBytes(BAR, 0, BAR.length, bytes, at));
    return length;
  }

  /** Adds the counts of all entries to their accounts and subscriptions. */
  flushCounters(): void {
    for (const cached of this.#entries.values()) this.#flushEntry(cached);
  }

  #flushEntry({ entry, set, plan }: CacheEntry): void {
    const { floats } = this.memory;
    const layout = this.#layout;
    const at = entry >> DOUBLE;
    const hits = floats[at + (layout.ENTRY_MESSAGES >> DOUBLE)]!;
    if (hits === 0) return;
    const payload = floats[at + (layout.ENTRY_PAYLOAD_BYTES >> DOUBLE)]!;
    const tails = floats[at + (layout.ENTRY_TAIL_BYTES >> DOUBLE)]!;
    floats.fill(0, at + (layout.ENTRY_MESSAGES >> DOUBLE), at + (layout.ENTRY_BYTES >> DOUBLE));
    set.messages += hits;
    set.flushCounters();
    for (const { subscription, state, sent, prefix, names } of plan.targets) {
      if (subscription !== null) subscription.delivered += hits;
      if (sent !== null) addVolume(sent, hits, payload);
      if (state === null) continue;
      state.messages += hits;
      state.bytes += payload;
      state.wireBytes += hits * (prefix.length + (names.length > 0 ? names.length + MARK_BYTES : 0)) + tails;
    }
    this.#flushGroups(entry, plan, payload / hits);
  }

  /** Adds the deliveries of each group member, whose messages have the mean size of all. */
  #flushGroups(entry: number, { targets, groups }: FastPathPlan, meanBytes: number): void {
    const { floats } = this.memory;
    const { ENTRY_BYTES, GROUP_BYTES, TARGET_SIZE, TARGET_MESSAGES } = this.#layout;
    let at = entry + ENTRY_BYTES + targets.length * TARGET_SIZE;
    for (const group of groups) {
      at += GROUP_BYTES;
      for (const { subscription, sent } of group) {
        const chosen = (at + TARGET_MESSAGES) >> DOUBLE;
        const hits = floats[chosen]!;
        if (subscription !== null) subscription.delivered += hits;
        if (sent !== null) addVolume(sent, hits, Math.round(hits * meanBytes));
        floats[chosen] = 0;
        at += TARGET_SIZE;
      }
    }
  }

  /** Returns the slot for a new entry with the key at KEY. The counts of a replaced entry are added first. */
  #slot(scope: number, keyBytes: number): number {
    const { memory } = this;
    const layout = this.#layout;
    memory.code.findSlots(scope, layout.KEY, keyBytes);
    const first = memory.words[layout.FOUND_SLOTS >> WORD]!;
    const tag = memory.words[layout.FOUND_TAG >> WORD]!;
    let chosen = 0;
    for (let way = 0; way < layout.WAYS; way++) {
      const slot = first + way * layout.SLOT_BYTES;
      const cached = this.#entries.get(slot);
      if (cached !== undefined && memory.words[slot >> WORD] === tag) chosen = slot;
      else if (chosen === 0 && (cached === undefined || !memory.code.isCurrent(cached.entry))) chosen = slot;
    }
    if (chosen === 0) {
      this.#turn = (this.#turn + 1) % layout.WAYS;
      chosen = first + this.#turn * layout.SLOT_BYTES;
    }
    const old = this.#entries.get(chosen);
    if (old !== undefined) this.#flushEntry(old);
    memory.words[chosen >> WORD] = tag;
    memory.words[(chosen + SLOT_ENTRY) >> WORD] = 0;
    return chosen;
  }

  /** Stores the version of the entry and the counters on which it depends: it is outdated when interest in
   *  its subject changes. */
  #setVersion(entry: number, { account, hash }: Frame): void {
    const { memory, generations } = this;
    const layout = this.#layout;
    const subjectCounter = layout.SUBJECT_GENERATIONS + (generations.counterOf(hash) << WORD);
    memory.words[(entry + layout.ENTRY_ACCOUNT_COUNTER) >> WORD] = layout.GENERATIONS + (account << WORD);
    memory.words[(entry + layout.ENTRY_SUBJECT_COUNTER) >> WORD] = subjectCounter;
    memory.words[(entry + layout.ENTRY_VERSION) >> WORD] = generations.ofSubject(account, hash);
  }

  /** Removes all shared entries, after their counts are added. */
  #forgetShared(): void {
    for (const entry of [...this.#shared.values()].flatMap((ofScope) => [...ofScope.values()])) {
      const cached = this.#entries.get(entry);
      if (cached !== undefined) this.#flushEntry(cached);
      this.#entries.delete(entry);
    }
    this.#shared.clear();
    this.#sharedCount = 0;
    this.#lastSet = null;
  }

  /** Removes all entries, after their counts are added. */
  forget(): void {
    this.flushCounters();
    this.#entries.clear();
    this.#forgetShared();
    const { TABLE, TABLE_SLOTS, SLOT_BYTES, HEAP } = this.#layout;
    this.memory.bytes.fill(0, TABLE, TABLE + TABLE_SLOTS * SLOT_BYTES);
    this.#free = HEAP;
    this.outputs.reuseClosed();
  }
}
