// Limits how many gateway names, connections and URLs other regions may use. A peer chooses its own name, so
// limits apply per entry of `gateway.gateways`, not per name. Regions that are not listed share one login,
// and therefore one set of limits.

import { type GatewayOptions, limitsKeyOf } from "../../connection/gateway/options.ts";
import type { Millis } from "../../lib/clock.ts";
import { hash6 } from "../../lib/digest.ts";
import {
  GATEWAY_NAME_LENGTH_MAX,
  IMPLICIT_CONNECTIONS_MAX,
  IMPLICIT_REMOTE_MAX,
  IMPLICIT_URL_MAX,
  REGION_CONNECTIONS_MAX,
  REGION_NAMES_MAX,
  REGION_URL_MAX,
} from "../../lib/limits.ts";
import type { Log } from "../../lib/log.ts";
import { isOwnRegion } from "../../lib/region-name.ts";
import type { RegionUrls } from "./region-urls.ts";

/** The minimum time between two log lines about the same limit and entry. */
const LOG_MILLIS: Millis = 60_000;

const LISTED = { names: REGION_NAMES_MAX, connections: REGION_CONNECTIONS_MAX, urls: REGION_URL_MAX };
const UNLISTED = {
  names: IMPLICIT_REMOTE_MAX,
  connections: IMPLICIT_CONNECTIONS_MAX,
  urls: IMPLICIT_URL_MAX,
};

/** The names, connections and URLs that regions currently use. */
export interface RegionUsage {
  readonly options: GatewayOptions;
  readonly remotes: { readonly all: ReadonlyMap<string, { readonly urls: RegionUrls }> };
  /** The inbound connections. A connection's `gateway` is "" until it has logged in. */
  readonly inbounds: Iterable<{ readonly gateway: string }>;
}

/** Returns `Session.region` for a connection of this gateway. It is null for the servers of our own region:
 *  they share no time budget, so that no other region can delay their heartbeats. */
export function sharingRegionOf(options: GatewayOptions, gateway: string): string | null {
  return isOwnRegion(options.identity.gateway, gateway) ? null : limitsKeyOf(options, gateway) || "*";
}

export class RegionLimits {
  /** When a refusal was last logged, by kind of refusal and `limitsKeyOf`. */
  readonly #loggedAt = new Map<string, Millis>();

  constructor(
    private readonly usage: RegionUsage,
    private readonly log: Log,
  ) {}

  /** Whether the gateway may have another inbound connection. Logs a refusal. */
  admitsConnection(gateway: string, now: Millis): boolean {
    const { connections } = this.#limitsOf(gateway);
    if (this.#sharing(gateway, this.#inboundNames).length < connections) return this.admitsName(gateway, now);
    const why = `${this.#whose(gateway)} ${connections} connections to this server`;
    return this.refuse("connections", gateway, `${why}; ${this.#remedy(gateway)}`, now);
  }

  /** Whether a gateway may use this name. The number of names is limited because each name counts as a
   *  gateway, and is sent its own copy of a message. `leaving` is a name that the new one replaces. Logs a
   *  refusal. */
  admitsName(gateway: string, now: Millis, leaving = ""): boolean {
    const { options, remotes } = this.usage;
    const used = new Set([...remotes.all.keys(), ...this.#inboundNames]);
    if (used.has(gateway) || limitsKeyOf(options, gateway) === gateway) return true;
    if (gateway.length > GATEWAY_NAME_LENGTH_MAX) {
      const why = `its name has more than ${GATEWAY_NAME_LENGTH_MAX} characters; shorten it`;
      return this.refuse("length", gateway, why, now);
    }
    used.delete(leaving);
    const { names } = this.#limitsOf(gateway);
    if (this.#sharing(gateway, [...used]).length >= names) {
      const why = `${this.#whose(gateway)} ${names} gateway names`;
      return this.refuse("names", gateway, `${why}; ${this.#remedy(gateway)}`, now);
    }
    // Refuse a name whose hash is already in use. Responses are routed to a region by this hash, and an
    // attacker who wants another region's responses can find a colliding name within minutes.
    const hash = hash6(gateway);
    const taken = [options.identity.gateway, ...options.remotes.map(({ name }) => name), ...used];
    const other = taken.find((name) => name !== gateway && hash6(name) === hash);
    if (other === undefined) return true;
    const why = `its name has the same hash as "${other}", so it would get the responses for that gateway`;
    return this.refuse("hash", gateway, `${why}; find out who chose these names, and rename one`, now);
  }

  /** Returns how many URLs the gateway may have besides its configured ones. */
  urlsMaxOf(gateway: string): number {
    const { all } = this.usage.remotes;
    const others = this.#sharing(gateway, [...all.keys()]).filter((name) => name !== gateway);
    const used = others.reduce((sum, name) => sum + all.get(name)!.urls.learnedCount, 0);
    return Math.max(0, Math.min(REGION_URL_MAX, this.#limitsOf(gateway).urls - used));
  }

  /** Logs why a gateway is refused, unless the same kind of refusal was logged recently. Always returns
   *  false. */
  refuse(kind: string, gateway: string, why: string, now: Millis): false {
    const key = `${kind} ${limitsKeyOf(this.usage.options, gateway)}`;
    if (now - (this.#loggedAt.get(key) ?? Number.NEGATIVE_INFINITY) < LOG_MILLIS) return false;
    this.#loggedAt.set(key, now);
    const text = `Gateway "${gateway}" is not used: ${why} (logged once a minute)`;
    this.log.warn(text, { kind: "gateway", peer: gateway });
    return false;
  }

  get #inboundNames(): string[] {
    return [...this.usage.inbounds].map(({ gateway }) => gateway).filter((name) => name !== "");
  }

  /** Returns the names that count against the same limits as the gateway. */
  #sharing(gateway: string, names: readonly string[]): string[] {
    const { options } = this.usage;
    const key = limitsKeyOf(options, gateway);
    return names.filter((name) => limitsKeyOf(options, name) === key);
  }

  #limitsOf(gateway: string): typeof LISTED {
    return limitsKeyOf(this.usage.options, gateway) === "" ? UNLISTED : LISTED;
  }

  #whose(gateway: string): string {
    const key = limitsKeyOf(this.usage.options, gateway);
    return key === "" ? "the regions that are not listed already have" : `region "${key}" already has`;
  }

  #remedy(gateway: string): string {
    return limitsKeyOf(this.usage.options, gateway) === ""
      ? "list it in gateway.gateways"
      : "stop the servers that it does not need, or change its login if /gatewayz shows unknown ones";
  }
}
