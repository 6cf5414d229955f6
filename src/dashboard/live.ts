// Polls the monitoring endpoints while the page is visible, and keeps the recent history of each link.

import { timeOf } from "../monitoring-api/format.ts";
import { type LinkSummary, linksOf } from "../monitoring-api/links.ts";
import { routeLinks } from "../monitoring-api/routes.ts";
import type { Gatewayz, OwnRegion } from "../monitoring-api/shapes/gatewayz.ts";
import type { Leafz } from "../monitoring-api/shapes/leafz.ts";
import type { Routez } from "../monitoring-api/shapes/routez.ts";
import type { Varz } from "../monitoring-api/shapes/servers.ts";
import { ask, type Params, urlOf } from "./api.ts";
import { Series } from "./series.ts";

export const POLL_MILLIS = 2_000;

/** A failed poll is reported when the data is older than this: a busy server misses one now and then. */
const FRESH_MILLIS = 3 * POLL_MILLIS;

/** Maximum number of accepted leaf nodes requested, the busiest ones. */
const LEAFS_MAX = 50;

/** Maximum number of leaf node remotes requested. */
const DIALLED_MAX = 100;

export interface Picture {
  readonly varz: Varz;
  readonly leafz: Leafz;
  readonly links: readonly LinkSummary[];
  readonly region: OwnRegion | undefined;
  /** The server's time in milliseconds since 1970. */
  readonly now: number;
}

export class Live {
  picture: Picture | null = null;
  /** Why there is no current data; "" if there is. */
  error = "";
  #readAt = Number.NEGATIVE_INFINITY;
  isPaused = false;
  /** Totals of the server. */
  readonly total = new Series();
  readonly #series = new Map<string, Series>();
  readonly #listeners = new Set<() => void>();
  /** Id of the leaf node shown on the links page, which may not be among the busiest. */
  #leaf: number | null = null;
  #isReading = false;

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

  series(key: string): Series {
    const known = this.#series.get(key);
    if (known !== undefined) return known;
    const series = new Series();
    this.#series.set(key, series);
    return series;
  }

  /** Also polls this leaf node; null: only the busiest. */
  follow(leaf: number | null): void {
    if (this.#leaf === leaf) return;
    this.#leaf = leaf;
    this.#tick();
  }

  #tick(): void {
    if (document.hidden || this.isPaused || this.#isReading) return;
    this.#isReading = true;
    void this.#read().finally(() => {
      this.#isReading = false;
      this.#changed();
    });
  }

  async #read(): Promise<void> {
    try {
      const leaf = this.#leaf;
      const leafs = (params: Params): Promise<Leafz> => ask(urlOf("leafz", params));
      const [varz, gatewayz, routez, leafz, dialled, one] = await Promise.all([
        ask<Varz>(urlOf("varz")),
        ask<Gatewayz>(urlOf("gatewayz")),
        ask<Routez>(urlOf("routez")),
        leafs({ limit: LEAFS_MAX, sort: "bytes_from", solicited: "0" }),
        leafs({ limit: DIALLED_MAX, solicited: "1" }),
        leaf === null ? null : leafs({ id: leaf, limit: 1 }),
      ]);
      const all = [...dialled.leafs, ...leafz.leafs, ...(one?.leafs ?? [])];
      const unique = [...new Map(all.map((link) => [link.id, link])).values()];
      const shown = { ...leafz, leafs: unique };
      const links = [...linksOf(gatewayz, shown), ...routeLinks(routez)];
      this.#show({ varz, links, region: gatewayz.region, leafz: shown });
      this.error = "";
      this.#readAt = performance.now();
    } catch (error) {
      if (performance.now() - this.#readAt > FRESH_MILLIS) this.error = (error as Error).message;
    }
  }

  #show(picture: Omit<Picture, "now">): void {
    const { varz, links } = picture;
    const now = timeOf(varz.now) ?? Date.now();
    const known = new Set(links.map(({ key }) => key));
    for (const key of this.#series.keys()) if (!known.has(key)) this.#series.delete(key);
    for (const link of links) this.series(link.key).add(now, link);
    this.total.add(now, {
      out: { messages: varz.out_msgs, bytes: varz.out_bytes },
      in: { messages: varz.in_msgs, bytes: varz.in_bytes },
      rttMillis: null,
      pendingBytes: links.reduce((sum, { pendingBytes }) => sum + pendingBytes, 0),
    });
    this.picture = { ...picture, now };
  }

  #changed(): void {
    for (const listener of this.#listeners) listener();
  }
}
