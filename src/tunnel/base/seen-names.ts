// A bounded list of unexpected names that a tunnel has seen, such as unconfigured regions or unknown INFO
// fields. Each name is logged once, and monitoring lists it as a problem.

import type { Millis } from "../../lib/clock.ts";
import { printableName } from "../../lib/printable.ts";

/** Peers choose the names, so the list must be bounded. When it is full, the least recently seen name is
 *  dropped. */
const NAMES_MAX = 32;

export interface SeenName {
  readonly name: string;
  /** Further information about the name, or "" if there is none. */
  readonly detail: string;
  readonly since: Millis;
  readonly lastAt: Millis;
}

export class SeenNames {
  readonly #all = new Map<string, SeenName>();

  /** `isNew` is called for each new name, as long as the list is not full. */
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
