// The other regions that a tunnel leads to. Beside its nats-server, it also has those that the server would
// learn by gossip, and their announced URLs. Source: gateway.md §5.2.

import type { Millis } from "../../lib/clock.ts";
import { IMPLICIT_REMOTE_MAX, KEPT_TEXT_MAX } from "../../lib/limits.ts";
import { printable } from "../../lib/printable.ts";
import { type Fields, number, text } from "../../protocol/documents.ts";
import { SeenNames } from "../common/seen-names.ts";
import { realUrlsIn } from "../lines/addresses.ts";
import { Destination, type DestinationContext } from "./destination.ts";

/** How long an unlisted region is remembered. A refused region dials again each second, but gossip names a
 *  region again only with each new connection. */
const UNLISTED_MILLIS = { refused: 30_000, gossip: 3_600_000 } as const;

interface DirectoryContext extends DestinationContext {
  connectionsOf(region: string, direction: "inbound"): readonly unknown[];
}

export class Directory {
  readonly all = new Map<string, Destination>();
  /** Regions that the tunnel does not lead to. The detail is "refused" if the region tried to connect, and ""
   *  if only gossip named it. */
  readonly unlisted: SeenNames;
  /** The regions of gossip that should exist, including those that the nats-server has given up. It only
   *  serves monitoring, and src/estate maintains it. */
  expected: ReadonlySet<string> = new Set();

  constructor(private readonly tunnel: DirectoryContext) {
    this.unlisted = new SeenNames((name) =>
      tunnel.host.world.log.warn(`Region "${name}" has no entry in gateway.gateways, and is not connected`),
    );
  }

  /** Applies the tunnel's options. An entry without a URL holds only the rules for a region of gossip. */
  configure(): void {
    const entries = this.tunnel.options.remotes.filter(({ urls }) => urls.length > 0);
    for (const region of this.all.values())
      if (region.isConfigured && !entries.some(({ name }) => name === region.name)) this.#remove(region);
    for (const { name, urls } of entries) {
      const region = this.all.getOrInsertComputed(name, () => new Destination(this.tunnel, name, "wan"));
      region.configure(urls);
      this.tunnel.updateListener(region);
    }
  }

  /** Call it for each INFO with addresses that comes from the WAN. `dialed`: the region that we have dialed
   *  on its socket; null on an accepted socket. Returns whether the INFO may go on to our cluster. */
  heard(info: Fields, dialed: Destination | null, now: Millis): boolean {
    const { hop, rejectUnknown, identity } = this.tunnel.options;
    const name = text(info, "gateway");
    if (name === identity.gateway) return false;
    if (hop !== null && name === dialed?.name)
      dialed.learn(realUrlsIn(info), number(info, "gateway_cmd") === 0);
    else if (hop !== null && (!rejectUnknown || this.all.has(name))) this.learn(name, realUrlsIn(info), now);
    else if (hop === null && !this.all.has(name)) this.unlisted.note(name, "", now);
    return this.all.has(name);
  }

  /** Adds URLs, as `host:port`, to a region, which may be new. */
  learn(name: string, urls: readonly string[], now: Millis): void {
    const { tunnel, all } = this;
    const region = all.get(name) ?? new Destination(tunnel, name, "wan");
    region.learn(urls, false);
    if (all.has(name) || region.urls.length === 0 || name === tunnel.options.identity.gateway) return;
    const isPlain = name !== "" && name.length <= KEPT_TEXT_MAX && printable(name) === name;
    const learned = [...all.values()].filter(({ isConfigured }) => !isConfigured).length;
    if (!isPlain || learned >= IMPLICIT_REMOTE_MAX) return this.unlisted.note(name, "", now);
    all.set(name, region);
    tunnel.host.world.log.info(`Discovered gateway "${name}"`);
    tunnel.updateListener(region);
  }

  /** Forgets the regions of gossip that are down, and that the nats-server has given up by its
   *  `connect_retries`. `known`: the regions that it still has. */
  forgetExcept(known: ReadonlySet<string>): void {
    for (const [name, region] of this.all) {
      const isForgotten = !region.isConfigured && region.outage.attempts > 0 && !known.has(name);
      if (isForgotten && this.tunnel.connectionsOf(name, "inbound").length === 0) this.#remove(region);
    }
  }

  tick(now: Millis): void {
    for (const region of this.all.values()) region.tick(now);
    this.unlisted.forget(({ name, detail, lastAt }) => {
      const keptMillis = UNLISTED_MILLIS[detail === "refused" ? "refused" : "gossip"];
      return this.all.has(name) || now - lastAt >= keptMillis;
    });
  }

  #remove(region: Destination): void {
    region.stop();
    this.all.delete(region.name);
    this.tunnel.updateListener(region);
  }
}
