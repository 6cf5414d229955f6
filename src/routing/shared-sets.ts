// Shares one target set among all subjects that match the same interest. With a subscription to `orders.>`, a
// million subjects need one set. The same holds for inboxes with a token for each request: a request costs
// only a match.

import type { Generations } from "../interest/generation.ts";
import type { MatchList } from "../interest/store.ts";
import type { TargetSet } from "./targets.ts";

/** The sets of one account for one kind of source, by the matched interest. */
interface SourceSets {
  version: number;
  readonly sets: Map<number, TargetSet>;
}

const SOURCE_BITS = 2;
/** Two ids below this fit into one number. */
const ID_MAX = 1 << 25;
const SETS_MAX = 4_096;
const SOURCES_MAX = 4_096;

export class SharedSets {
  readonly #bySource = new Map<number, SourceSets>();

  constructor(private readonly generations: Generations) {}

  /** Returns the set of another subject that matched the same interest. */
  find(account: number, source: number, matched: MatchList): TargetSet | undefined {
    const key = keyOf(matched);
    return key < 0 ? undefined : this.#setsOf(account, source).sets.get(key);
  }

  /** Stores the set for all subjects that match the same interest. */
  put(account: number, source: number, matched: MatchList, set: TargetSet): void {
    const key = keyOf(matched);
    if (key < 0) return;
    const { sets } = this.#setsOf(account, source);
    if (sets.size >= SETS_MAX) sets.clear();
    sets.set(key, set);
  }

  #setsOf(account: number, source: number): SourceSets {
    const name = (account << SOURCE_BITS) | source;
    // A change of any subject outdates the sets, because they may include literal subscriptions.
    const version = this.generations.ofAllSubjects(account);
    let shelf = this.#bySource.get(name);
    if (shelf === undefined) {
      if (this.#bySource.size >= SOURCES_MAX) this.#bySource.clear();
      shelf = { version, sets: new Map() };
      this.#bySource.set(name, shelf);
    } else if (shelf.version !== version) {
      shelf.sets.clear();
      shelf.version = version;
    }
    return shelf;
  }
}

/** Returns -1 for more matches than fit into a number; such subjects are rare. */
function keyOf({ ids, length }: MatchList): number {
  if (length > 2) return -1;
  const first = length > 0 ? ids[0]! : 0;
  const second = length > 1 ? ids[1]! : 0;
  return first < ID_MAX && second < ID_MAX ? first * ID_MAX + second : -1;
}
