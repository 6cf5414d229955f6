// The list of remote regions that a tunnel can reach. On a dedicated host, these are the configured regions.
// A co-located tunnel also discovers regions and URLs by gossip, just as its nats-server would. Source:
// gateway.md §5.2.

import type { Millis } from "../../lib/clock.ts";
import { IMPLICIT_REMOTE_MAX, KEPT_TEXT_MAX } from "../../lib/limits.ts";
import { printable } from "../../lib/printable.ts";
import { type Fields, number, text } from "../../protocol/documents.ts";
import { SeenNames } from "../base/seen-names.ts";
import { realUrlsIn } from "../lines/addresses.ts";
import { Destination, type DestinationCore } from "./destination.ts";

/** How long to remember a region that the tunnel does not serve, depending on how we heard of it. A refused
 *  region redials every second, but gossip mentions a region again only when a new connection is made. */
const UNLISTED_MILLIS = { refused: 30_000, gossip: 3_600_000 } as const;

interface DirectoryCore extends DestinationCore {
  connectionsOf(region: string, direction: "inbound"): readonly unknown[];
}

export class Directory {
  readonly all = new Map<string, Destination>();
  /** Regions that the tunnel has heard of but does not serve. The detail is "refused" if the region tried to
   *  connect, and "" if it only appeared in gossip. */
  readonly unlisted: SeenNames;
  /** The discovered regions that should exist, including any that the nats-server has given up on. Monitoring
   *  maintains this set and is its only user. */
  expected: ReadonlySet<string> = new Set();

  constructor(private readonly tunnel: DirectoryCore) {
    this.unlisted = new SeenNames((name) =>
      tunnel.core.environment.log.warn(
        `Region "${name}" has no entry in gateway.gateways, and is not connected`,
      ),
    );
  }

  /** Applies the tunnel's current options. An entry without URLs is skipped, because it only supplies rules
   *  for a discovered region. */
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

  /** Learns from an INFO with addresses that arrived from the WAN. `dialed` is the region that we dialed on
   *  that socket, or null if the socket was accepted. Returns whether the INFO may be forwarded to the local
   *  cluster. */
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

  /** Adds URLs, given as `host:port`, to a region, and creates the region if it is new. */
  learn(name: string, urls: readonly string[], now: Millis): void {
    const { tunnel, all } = this;
    const region = all.get(name) ?? new Destination(tunnel, name, "wan");
    region.learn(urls, false);
    if (all.has(name) || region.urls.length === 0 || name === tunnel.options.identity.gateway) return;
    const isPlain = name !== "" && name.length <= KEPT_TEXT_MAX && printable(name) === name;
    const learned = [...all.values()].filter(({ isConfigured }) => !isConfigured).length;
    if (!isPlain || learned >= IMPLICIT_REMOTE_MAX) return this.unlisted.note(name, "", now);
    all.set(name, region);
    tunnel.core.environment.log.info(`Discovered gateway "${name}"`);
    tunnel.updateListener(region);
  }

  /** Removes the discovered regions that are down and that the nats-server has dropped after its
   *  `connect_retries`. `known` lists the regions that the server still has. */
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
