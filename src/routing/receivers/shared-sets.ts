// Shares one target set among all subjects with the same receivers. With a subscription to `orders.>`, a
// million subjects need one set, and so do a million for which a region has sent interest one by one. The
// same holds for inboxes with a token for each request: a request costs only a match.

import type { Generations } from "../../interest/generation.ts";
import type { InterestStore, MatchList } from "../../interest/store.ts";
import { HASH_PRIME } from "../../lib/hash.ts";
import { InterestKind } from "../../sessions/common/kind.ts";
import type { TargetSet } from "./targets.ts";

interface SharedSet {
  /** See #sign(). */
  readonly signature: readonly number[];
  readonly version: number;
  readonly set: TargetSet;
}

const SETS_MAX = 16_384;
/** Holders whose rows name only their owner. The ids of these owners are never used again. */
const SERVERS =
  (1 << InterestKind.Gateway) |
  (1 << InterestKind.Spoke) |
  (1 << InterestKind.Hub) |
  (1 << InterestKind.Route);

export class SharedSets {
  /** By the hash of the signature. Of two signatures with one hash, the later one is kept. */
  readonly #sets = new Map<number, SharedSet>();
  /** The last signature, which is valid up to #length, and its hash. */
  readonly #signature: number[] = [];
  #length = 0;
  #hash = 0;

  constructor(
    private readonly store: InterestStore,
    private readonly generations: Generations,
  ) {}

  /** @hot Returns the set of another subject whose matches have the same receivers. */
  find(account: number, source: number, matched: MatchList): TargetSet | undefined {
    const known = this.#sign(account, source, matched) ? this.#sets.get(this.#hash) : undefined;
    if (known === undefined || known.version !== this.generations.ofAccount(account)) return undefined;
    const { signature } = known;
    if (signature.length !== this.#length) return undefined;
    for (let i = 0; i < signature.length; i++) if (signature[i] !== this.#signature[i]) return undefined;
    return known.set;
  }

  /** Stores the set for all subjects whose matches have the same receivers, if there can be others. */
  put(account: number, source: number, matched: MatchList, set: TargetSet): void {
    if (!this.#sign(account, source, matched)) return;
    if (this.#sets.size >= SETS_MAX) this.#sets.clear();
    const signature = this.#signature.slice(0, this.#length);
    this.#sets.set(this.#hash, { signature, version: this.generations.ofAccount(account), set });
    set.isShared = true;
  }

  /** @hot Describes the receivers without the subject: a wildcard by its group, because each change of it
   *  changes the version of the account, and a literal subject by the servers that want it. So no change of
   *  a literal subject outdates a set. Returns false if the subject has other literal interest, that of a
   *  client or a queue group. */
  #sign(account: number, source: number, { ids, length }: MatchList): boolean {
    const { store } = this;
    this.#length = 0;
    this.#hash = 0;
    this.#add(account);
    this.#add(source);
    for (let i = 0; i < length; i++) {
      const group = ids[i]!;
      if (store.nodeWild(store.groupNode(group))) this.#add(-group);
      else if (store.groupQueue(group) !== 0 || (SERVERS & (1 << store.groupClass(group))) === 0)
        return false;
      else
        for (let row = store.groupFirstRow(group); row !== 0; row = store.nextRow(row))
          this.#add(store.rowOwner(row));
    }
    return true;
  }

  #add(number: number): void {
    this.#signature[this.#length++] = number;
    this.#hash = Math.imul(this.#hash ^ number, HASH_PRIME);
  }
}
