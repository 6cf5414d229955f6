// Remembers which gateway answers at each configured URL. An entry `west` does not say whether its URLs lead
// to one cluster `west` or to the servers `west/1` and `west/2`. A URL belongs to the entry's name until a
// server answers there with a name of its own.

import type { ServerUrl } from "../../connection/dialing/server-url.ts";
import { type GatewayOptions, urlKey } from "../../connection/gateway/options.ts";
import { regionOf } from "../../lib/region-name.ts";

export class UrlOwners {
  /** The gateway name for each configured URL, keyed by keyOf(). */
  #owners = new Map<string, string>();

  set(url: ServerUrl, gateway: string): void {
    this.#owners.set(keyOf(regionOf(gateway), url), gateway);
  }

  /** Returns the configured URLs by gateway name, without those of this server. Forgets removed URLs. */
  group({ remotes, identity }: GatewayOptions): Map<string, ServerUrl[]> {
    const before = this.#owners;
    this.#owners = new Map();
    const groups = new Map<string, ServerUrl[]>();
    for (const { name, urls } of remotes) {
      for (const url of urls) {
        // Skip our own URL without dialing it: behind NAT, a server may be unable to reach the address that
        // it advertises.
        if (name === regionOf(identity.gateway) && urlKey(url) === identity.url) continue;
        const owner = before.get(keyOf(name, url)) ?? name;
        this.#owners.set(keyOf(name, url), owner);
        groups.set(owner, [...(groups.get(owner) ?? []), url]);
      }
    }
    groups.delete(identity.gateway);
    return groups;
  }
}

function keyOf(entry: string, url: ServerUrl): string {
  return `${entry} ${urlKey(url)}`;
}
