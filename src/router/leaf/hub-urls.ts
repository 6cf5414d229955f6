// Keeps the URLs at which a hub can be dialed.

import type { LeafUrl } from "../../connection/dialing/targets.ts";
import { REMOTE_URL_MAX } from "../../lib/limits.ts";
import { type Random, shuffled } from "../../lib/random.ts";
import { leafUrlKey, parseLeafUrl, schemeOf } from "./leaf-url.ts";
import type { LeafRemoteOptions } from "./options.ts";

/** A hub's configured and announced URLs, in dial order. Source: leafnode.md §10, §17. */
export class HubUrls {
  /** The URLs that the hub announced last. */
  discovered: readonly LeafUrl[] = [];
  /** The number of URLs that the hub announced, including configured and ignored ones. The hub announces at
   *  most one URL for each server of its cluster. */
  announcedCount = 0;
  /** All URLs, in dial order. The next attempt dials the first URL, or the second URL if the first is
   *  `current`. */
  order: readonly LeafUrl[];
  /** The URL of the last attempt. */
  current: LeafUrl | null = null;

  constructor(
    private readonly options: LeafRemoteOptions,
    private readonly random: Random,
  ) {
    this.order = this.#shuffled(options.urls);
  }

  /** Makes the next URL current. The previous one goes to the end of the order. */
  advance(): void {
    if (this.current === this.order[0]) this.#sortCurrent("last");
    this.current = this.order[0] ?? null;
  }

  /** Begins a round at the current URL, if it is still known. */
  repeat(): void {
    this.#sortCurrent("first");
    this.current = this.order[0] ?? null;
  }

  /** Replaces the announced URLs, which have the form `host:port`. Ignores any that cannot be parsed or
   *  exceed REMOTE_URL_MAX. Returns whether anything changed. */
  announced(texts: readonly string[]): boolean {
    const { options } = this;
    this.announcedCount = texts.length;
    if (options.ignoreDiscovered) return false;
    const known = new Map(this.discovered.map((url) => [leafUrlKey(url), url]));
    const configured = new Set(options.urls.map(leafUrlKey));
    const found = new Map<string, LeafUrl>();
    const scheme = schemeOf(options);
    for (const text of texts) {
      if (found.size >= REMOTE_URL_MAX) break;
      const url = /[/@]/.test(text) ? null : parseLeafUrl(`${scheme}://${text}`);
      if (url === null) continue;
      const key = leafUrlKey(url);
      if (!configured.has(key)) found.set(key, known.get(key) ?? url);
    }
    if (found.size === known.size && [...found.keys()].every((key) => known.has(key))) return false;
    this.discovered = [...found.values()];
    const own = this.order.filter((url) => options.urls.includes(url));
    this.order = [...this.#shuffled(this.discovered), ...own];
    this.#sortCurrent("last");
    return true;
  }

  #sortCurrent(where: "first" | "last"): void {
    const current = this.order.filter((url) => url === this.current);
    const others = this.order.filter((url) => url !== this.current);
    this.order = where === "first" ? [...current, ...others] : [...others, ...current];
  }

  #shuffled(urls: readonly LeafUrl[]): readonly LeafUrl[] {
    return this.options.noRandomize ? urls : shuffled(this.random, urls);
  }
}
