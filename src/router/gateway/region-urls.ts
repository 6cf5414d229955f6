// Stores one region's URLs, grouped by who announced them. Source: gateway.md §5.2.
//
// Regions pass on to each other all URLs that they know. A URL from a third party must therefore expire, or
// it would outlive the configuration that listed it.

import type { ServerUrl } from "../../connection/dialing/server-url.ts";
import { isAddress } from "../../connection/dialing/tls-name.ts";
import { parseGatewayUrl, urlKey } from "../../connection/gateway/options.ts";

/** Who announced a URL: one of the region's own servers ("region"), or any other server ("gossip"). Gossip
 *  about a listed region is ignored. */
export type UrlSource = "region" | "gossip";

export class RegionUrls {
  configured: readonly ServerUrl[] = [];
  readonly #learned: Record<UrlSource, ServerUrl[]> = { region: [], gossip: [] };
  /** The first host name among the URLs. It is kept after its URL is gone, because regions often announce
   *  only IP addresses while their certificates are for the host name. */
  #hostName: string | null = null;

  /** All URLs without duplicates, starting with the configured URLs. */
  get all(): ServerUrl[] {
    return distinct([...this.configured, ...this.#learned.region, ...this.#learned.gossip]);
  }

  get learnedCount(): number {
    return this.#learned.region.length + this.#learned.gossip.length;
  }

  /** Adds the URLs that a peer has announced, and ignores any that cannot be parsed. At most `max` learned
   *  URLs are stored. At that limit, gossiped URLs give way to those that the region announced itself. */
  add(source: UrlSource, texts: readonly string[], max: number): void {
    const learned = this.#learned;
    const known = new Set(learned[source].map(urlKey));
    const fresh = texts.slice(0, max).filter((text) => !known.has(text));
    if (fresh.length === 0) return;
    const parsed = fresh.map(parseGatewayUrl).filter((url) => url !== null);
    learned[source] = distinct([...learned[source], ...parsed]).slice(0, max);
    learned.gossip = learned.gossip.slice(0, Math.max(0, max - learned.region.length));
  }

  /** The server at `dialed` sent the region's whole list, which replaces all learned URLs. If `dialed` came
   *  from gossip, that URL is kept too: a region may not know its own public address, and so leave it out of
   *  the list. */
  replace(texts: readonly string[], dialed: ServerUrl, max: number): void {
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

  /** Forgets a URL that is known only from gossip, unless it is the region's last URL. */
  forgetGossip(failed: ServerUrl): void {
    if (this.all.length === 1) return;
    this.#learned.gossip = this.#learned.gossip.filter((url) => urlKey(url) !== urlKey(failed));
  }

  /** Returns the server name for a TLS handshake with this URL. For an IP address, that is the region's host
   *  name if one is known. `listed` has all URLs of the region's entry in `gateways`, for all its servers. */
  tlsNameOf({ host }: ServerUrl, listed: readonly ServerUrl[]): string {
    this.#hostName = [...this.all, ...listed].find((url) => !isAddress(url.host))?.host ?? this.#hostName;
    return isAddress(host) ? (this.#hostName ?? host) : host;
  }
}

/** Keeps the first URL with each host and port. */
function distinct(urls: readonly ServerUrl[]): ServerUrl[] {
  return [...Map.groupBy(urls, urlKey).values()].map(([first]) => first!);
}
