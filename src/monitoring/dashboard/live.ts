// Polls the monitoring endpoints while the page is visible.

import { timeOf } from "../api/format.ts";
import { type LinkSummary, linksOf, routeLinks } from "../api/links.ts";
import type { Gatewayz, OwnRegion } from "../api/shapes/gatewayz.ts";
import type { Historyz } from "../api/shapes/history.ts";
import type { Leafz } from "../api/shapes/leafz.ts";
import type { Routez } from "../api/shapes/routez.ts";
import type { Varz } from "../api/shapes/servers.ts";
import type { Statusz } from "../api/shapes/statusz.ts";
import type { Superclusterz } from "../api/shapes/superclusterz.ts";
import { fetchJson, type Params, urlOf } from "./api.ts";

export const POLL_MILLIS = 2_000;

/** The minimum time between two polls of the super-cluster. Each poll makes the tunnel query all other
 *  servers. */
export const SUPER_CLUSTER_POLL_MILLIS = 5_000;

/** A failed poll is reported only if the data is older than this, because a busy server refuses a poll now
 *  and then. */
const FRESH_MILLIS = 3 * POLL_MILLIS;

/** Maximum number of accepted leaf nodes to request. The server returns the busiest ones. */
const LEAFS_MAX = 50;

/** Maximum number of leaf node remotes requested. */
const DIALLED_MAX = 100;

export interface LiveSnapshot {
  readonly varz: Varz;
  readonly status: Statusz;
  /** The last minutes of all series. */
  readonly history: Historyz;
  readonly leafz: Leafz;
  readonly links: readonly LinkSummary[];
  readonly region: OwnRegion | undefined;
  /** The server's time in milliseconds since 1970. */
  readonly now: number;
}

export class Live {
  snapshot: LiveSnapshot | null = null;
  /** null until the first response, and always null for a router. */
  superCluster: Superclusterz | null = null;
  /** The price per GB that the user has entered; "" selects the configured price. */
  price = "";
  #snapshotError = "";
  #superClusterError = "";
  #superClusterAskedAt = Number.NEGATIVE_INFINITY;
  #isAskingSuperCluster = false;
  #readAt = Number.NEGATIVE_INFINITY;
  isPaused = false;
  readonly #listeners = new Set<() => void>();
  /** Id of the leaf node shown on the links page, which may not be among the busiest. */
  #leaf: number | null = null;
  #isReading = false;

  get isTunnel(): boolean {
    return this.snapshot?.varz.gateway.tunnel !== undefined;
  }

  /** Why there is no current data; "" if there is. */
  get error(): string {
    return this.#snapshotError || this.#superClusterError;
  }

  /** The problems and losses to show. A tunnel shows the super-cluster's, once they have been received. */
  get findings(): Superclusterz | Statusz | null {
    return this.superCluster ?? this.snapshot?.status ?? null;
  }

  /** Polls immediately and then at a fixed rate, except while the page is hidden. */
  start(): void {
    setInterval(() => this.#tick(), POLL_MILLIS);
    document.addEventListener("visibilitychange", () => this.#tick());
    this.#tick();
  }

  /** Returns a function that ends the subscription. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  pause(isPaused: boolean): void {
    this.isPaused = isPaused;
    this.#changed();
    this.#tick();
  }

  /** Includes this leaf node in the polls even if it is not among the busiest. null ends that. */
  follow(leaf: number | null): void {
    if (this.#leaf === leaf) return;
    this.#leaf = leaf;
    this.#tick();
  }

  setPrice(price: string): void {
    if (this.price === price) return;
    this.price = price;
    this.#superClusterAskedAt = Number.NEGATIVE_INFINITY;
    void this.#readSuperCluster();
  }

  #tick(): void {
    if (document.hidden || this.isPaused || this.#isReading) return;
    this.#isReading = true;
    void this.#read().finally(() => {
      this.#isReading = false;
      this.#changed();
      void this.#readSuperCluster();
    });
  }

  async #read(): Promise<void> {
    try {
      const leaf = this.#leaf;
      const leafs = (params: Params): Promise<Leafz> => fetchJson(urlOf("leafz", params));
      const [varz, status, history, gatewayz, routez, leafz, dialled, one] = await Promise.all([
        fetchJson<Varz>(urlOf("varz")),
        fetchJson<Statusz>(urlOf("statusz")),
        fetchJson<Historyz>(urlOf("historyz")),
        fetchJson<Gatewayz>(urlOf("gatewayz")),
        fetchJson<Routez>(urlOf("routez")),
        leafs({ limit: LEAFS_MAX, sort: "bytes_from", solicited: "0" }),
        leafs({ limit: DIALLED_MAX, solicited: "1" }),
        leaf === null ? null : leafs({ id: leaf, limit: 1 }),
      ]);
      const all = [...dialled.leafs, ...leafz.leafs, ...(one?.leafs ?? [])];
      const unique = [...new Map(all.map((link) => [link.id, link])).values()];
      const shown = { ...leafz, leafs: unique };
      const links = [...linksOf(gatewayz, shown, status.regions), ...routeLinks(routez, status)];
      const now = timeOf(varz.now) ?? Date.now();
      this.snapshot = { varz, status, history, links, region: gatewayz.region, leafz: shown, now };
      this.#snapshotError = "";
      this.#readAt = performance.now();
    } catch (error) {
      if (performance.now() - this.#readAt > FRESH_MILLIS) this.#snapshotError = (error as Error).message;
    }
  }

  /** Runs separately from the other polls, because it takes seconds if a server does not respond. */
  async #readSuperCluster(): Promise<void> {
    const isDue = performance.now() - this.#superClusterAskedAt >= SUPER_CLUSTER_POLL_MILLIS;
    if (!this.isTunnel || !isDue || document.hidden || this.#isAskingSuperCluster) return;
    this.#isAskingSuperCluster = true;
    this.#superClusterAskedAt = performance.now();
    try {
      this.superCluster = await fetchJson<Superclusterz>(urlOf("superclusterz", { price: this.price }));
      this.#superClusterError = "";
    } catch (error) {
      this.#superClusterError = (error as Error).message;
    }
    this.#isAskingSuperCluster = false;
    this.#changed();
  }

  #changed(): void {
    for (const listener of this.#listeners) listener();
  }
}
