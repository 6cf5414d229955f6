// The URLs of one region, by who named them. Source: gateway.md §5.2.
//
// Regions pass on to each other all URLs that they know. A URL from a third party must therefore expire, or
// it would outlive the configuration that listed it.

import type { ServerUrl } from "../dialing/server-url.ts";
import { isAddress } from "../dialing/tls-name.ts";
import { parseGatewayUrl, urlKey } from "./options.ts";

/** region: one of the region's own servers. gossip: any other server; never for a listed region. */
export type UrlSource = "region" | "gossip";

export class RegionUrls {
  configured: readonly ServerUrl[] = [];
  readonly #learned: Record<UrlSource, ServerUrl[]> = { region: [], gossip: [] };
  /** The first host name among the URLs. It outlasts its URL: regions often announce only IP addresses, and
   *  have certificates for the name. */
  #hostName: string | null = null;

  /** Configured URLs first, without duplicates. */
  get all(): ServerUrl[] {
    return distinct([...this.configured, ...this.#learned.region, ...this.#learned.gossip]);
  }

  get learnedCount(): number {
    return this.#learned.region.length + this.#learned.gossip.length;
  }

  /** Adds URLs as a peer sent them, up to `max` learned ones. Ignores unreadable ones. Gossip makes room for
   *  the region's own word. */
  add(source: UrlSource, texts: readonly string[], max: number): void {
    const learned = this.#learned;
    const known = new Set(learned[source].map(urlKey));
    const fresh = texts.slice(0, max).filter((text) => !known.has(text));
    if (fresh.length === 0) return;
    const parsed = fresh.map(parseGatewayUrl).filter((url) => url !== null);
    learned[source] = distinct([...learned[source], ...parsed]).slice(0, max);
    learned.gossip = learned.gossip.slice(0, Math.max(0, max - learned.region.length));
  }

  /** The server at `dialed` sent the region's whole list, which replaces all learned URLs. `dialed` stays,
   *  because a region may not know its public address. */
  replace(texts: readonly string[], dialed: ServerUrl, max: number): void {
    if (texts.length === 0) return;
    this.#learned.region = [];
    this.#learned.gossip = this.#learned.gossip.filter((url) => urlKey(url) === urlKey(dialed));
    this.add("region", texts, max);
  }

  /** Forgets all but the configured URLs. */
  forgetLearned(): void {
    this.#learned.region = [];
    this.#learned.gossip = [];
    this.#hostName = null;
  }

  /** Forgets the URL if only gossip has named it. The last URL stays as long as the region is known. */
  forgetGossip(failed: ServerUrl): void {
    if (this.all.length === 1) return;
    this.#learned.gossip = this.#learned.gossip.filter((url) => urlKey(url) !== urlKey(failed));
  }

  /** Returns the name for the TLS handshake with this URL, like `tlsNameOf`. `listed`: all URLs of the
   *  entry, also those of the region's other servers. */
  tlsNameOf({ host }: ServerUrl, listed: readonly ServerUrl[]): string {
    this.#hostName = [...this.all, ...listed].find((url) => !isAddress(url.host))?.host ?? this.#hostName;
    return isAddress(host) ? (this.#hostName ?? host) : host;
  }
}

/** Keeps the first URL with each host and port. */
function distinct(urls: readonly ServerUrl[]): ServerUrl[] {
  return [...Map.groupBy(urls, urlKey).values()].map(([first]) => first!);
}
