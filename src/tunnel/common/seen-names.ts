// Unexpected names that a tunnel has seen, such as regions without an entry. They are kept for the list of
// problems.

import type { Millis } from "../../lib/clock.ts";
import { printableName } from "../../lib/printable.ts";

/** Peers choose the names. Beyond this number, the oldest is forgotten. */
const NAMES_MAX = 32;

export interface SeenName {
  readonly name: string;
  /** Further information about the name; "" for none. */
  readonly detail: string;
  readonly since: Millis;
  readonly lastAt: Millis;
}

export class SeenNames {
  readonly #all = new Map<string, SeenName>();

  /** `isNew` is called for each name that is not in the list. */
  constructor(private readonly isNew: (name: string, detail: string) => void) {}

  note(text: string, detail: string, now: Millis): void {
    const name = printableName(text);
    const since = this.#all.get(name)?.since;
    this.#all.delete(name);
    this.#all.set(name, { name, detail, since: since ?? now, lastAt: now });
    if (this.#all.size > NAMES_MAX) this.#all.delete(this.#all.keys().next().value!);
    else if (since === undefined) this.isNew(name, detail);
  }

  forget(isOver: (entry: SeenName) => boolean): void {
    for (const entry of this.#all.values()) if (isOver(entry)) this.#all.delete(entry.name);
  }

  get all(): SeenName[] {
    return [...this.#all.values()];
  }
}
