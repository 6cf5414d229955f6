// Shares one target set among all subjects with the same receivers. A million subjects need only one set if
// they match the same subscription to `orders.>`, or if the same region has sent literal interest in each.
// The same holds for inboxes with a new token for each request, so a response costs one match and no new set.
//
// Rules and permissions may still treat such subjects differently. Each set therefore records the checks that
// were made to build it, and is shared only by subjects for which the checks give the same results.

import { InterestKind } from "../../../connection/session/kind.ts";
import { type Generations, inboxEnd } from "../../../interest/generation.ts";
import type { InterestStore, MatchList } from "../../../interest/store.ts";
import { assert } from "../../../lib/assert.ts";
import { HASH_PRIME } from "../../../lib/hash.ts";
import { CACHED_GROUPS_MAX } from "../../../lib/limits.ts";
import { hasWildcard } from "../../../protocol/subject/subject.ts";
import { NONE, type TargetSet } from "./targets.ts";

interface SharedSet {
  /** The numbers that identify the receivers of these sets; see #sign(). */
  readonly signature: readonly number[];
  readonly version: number;
  /** The sets with this signature. They differ in the results of their checks. */
  readonly sets: TargetSet[];
}

const SIGNATURES_MAX = 16_384;
/** The maximum number of sets for one signature. With more, trying them would take longer than resolving the
 *  subject. */
const VARIANTS_MAX = 8;
/** The bit mask of the kinds of subscribers that are servers. A server's id is never reused, so that id alone
 *  can stand for its interest in a signature. */
const SERVERS =
  (1 << InterestKind.Gateway) |
  (1 << InterestKind.Spoke) |
  (1 << InterestKind.Hub) |
  (1 << InterestKind.Route);

export class SharedSets {
  /** The sets by the hash of their signature. If two signatures have the same hash, the later one replaces
   *  the earlier. */
  readonly #sets = new Map<number, SharedSet>();
  /** The signature that #sign() computed last, valid up to #length, and its hash. */
  readonly #signature: number[] = [];
  #length = 0;
  #hash = 0;
  /** The total weight (a measure of size) of the sets that were stored since `#sets` was last cleared. */
  #weight = 0;

  constructor(
    private readonly store: InterestStore,
    private readonly generations: Generations,
  ) {}

  /** @hot Returns the set of another subject with the same receivers as buf[from, to). */
  find(
    account: number,
    source: number,
    matched: MatchList,
    buf: Uint8Array,
    from: number,
    to: number,
  ): TargetSet | undefined {
    if (!this.#sign(account, source, matched, inboxEnd(buf, from, to) > from)) return undefined;
    const sets = this.#signed(account) ?? NONE;
    for (let i = 0; i < sets.length; i++) if (passesChecks(sets[i]!, buf, from, to)) return sets[i];
    return undefined;
  }

  /** @cold Stores a new set, if other subjects can share it. Call it right after find() has returned nothing
   *  for the subject, because it uses the signature that find() computed. */
  put(account: number, set: TargetSet): void {
    if (this.#length === 0) return;
    assert(this.#signature[0] === account, "a set is shared only within its own account");
    if (this.#sets.size >= SIGNATURES_MAX || this.#weight + set.weight > CACHED_GROUPS_MAX) {
      this.#sets.clear();
      this.#weight = 0;
    }
    const sets = this.#signed(account) ?? [];
    if (sets.length === 0) {
      const signature = this.#signature.slice(0, this.#length);
      this.#sets.set(this.#hash, { signature, version: this.generations.ofAccount(account), sets });
    }
    set.isShared = sets.length < VARIANTS_MAX;
    if (!set.isShared) return;
    sets.push(set);
    this.#weight += set.weight;
  }

  /** An upper bound of the total weight of the sets. */
  get weight(): number {
    return this.#weight;
  }

  /** Forgets the outdated sets. */
  releaseOutdated(): void {
    for (const [hash, { signature, version }] of this.#sets)
      if (version !== this.generations.ofAccount(signature[0]!)) this.#sets.delete(hash);
  }

  /** @hot Returns the sets for the signature that #sign() computed last, or undefined if they are missing or
   *  outdated. */
  #signed(account: number): TargetSet[] | undefined {
    const known = this.#sets.get(this.#hash);
    if (known === undefined || known.version !== this.generations.ofAccount(account)) return undefined;
    const { signature } = known;
    if (signature.length !== this.#length) return undefined;
    for (let i = 0; i < signature.length; i++) if (signature[i] !== this.#signature[i]) return undefined;
    return known.sets;
  }

  /** @hot Computes the signature: a list of numbers that identifies the matched receivers, independent of the
   *  subject. A wildcard is represented by its group id, because any change of that group changes the
   *  account's version. Plain interest of servers in a literal subject or an inbox is represented by the
   *  servers' ids, so changes of such interest never make a set outdated. Returns false, and leaves no
   *  signature, if a client or a queue group has literal interest in the subject. */
  #sign(account: number, source: number, { ids, length }: MatchList, isInbox: boolean): boolean {
    const { store } = this;
    this.#length = 0;
    this.#hash = 0;
    this.#add(account);
    this.#add(source);
    for (let i = 0; i < length; i++) {
      const group = ids[i]!;
      const isWild = store.nodeWild(store.groupNode(group));
      if ((isInbox || !isWild) && isOfServers(store, group)) {
        for (let row = store.groupFirstRow(group); row !== 0; row = store.nextRow(row))
          this.#add(store.rowOwner(row));
      } else if (isWild) this.#add(-group);
      else {
        this.#length = 0;
        return false;
      }
    }
    return true;
  }

  #add(number: number): void {
    this.#signature[this.#length++] = number;
    this.#hash = Math.imul(this.#hash ^ number, HASH_PRIME);
  }
}

/** Reports whether a change of the group, whose pattern is buf[from, to), must invalidate all cached
 *  receivers of its account. That is needed in two cases:
 *
 *    - The pattern has wildcards, and is not a server's plain interest in a single inbox.
 *    - The pattern is the source subject of a mapping. Its cache entry checks the generation counter of the
 *      mapped subject, so incrementing the source subject's counter would not invalidate it. */
export function affectsAccount(
  store: InterestStore,
  group: number,
  buf: Uint8Array,
  from: number,
  to: number,
): boolean {
  if (!store.nodeWild(store.groupNode(group))) return store.groupClass(group) === InterestKind.Service;
  const end = inboxEnd(buf, from, to);
  return end === from || hasWildcard(buf, from, end) || !isOfServers(store, group);
}

function isOfServers(store: InterestStore, group: number): boolean {
  return store.groupQueue(group) === 0 && (SERVERS & (1 << store.groupClass(group))) !== 0;
}

/** @hot */
function passesChecks({ checks }: TargetSet, buf: Uint8Array, from: number, to: number): boolean {
  for (let i = 0; i < checks.length; i++)
    if (checks[i]!.test(buf, from, to) !== checks[i]!.result) return false;
  return true;
}
