// Counts the other servers that publish their statistics in the system account, for `active_servers` in our
// own statistics, and for the responses that the lookup of an account awaits. It also notes their
// JetStream domains.
// Source: nats-server 2.15, events.go.

import { truncatedText } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { OTHER_SERVERS_MAX } from "../../lib/limits.ts";
import { fieldsOf, parsedObject } from "../query/request-body.ts";

/** A server that sends no statistics for this long is forgotten. Source: nats-server. */
const COUNTED_MILLIS = 150_000;

interface Heard {
  readonly at: Millis;
  readonly cluster: string;
  /** Its JetStream domain, which may be "", or null if it has no JetStream. */
  readonly domain: string | null;
}

export class OtherServers {
  /** Each server's last statistics, keyed by server id, oldest first. */
  readonly #heard = new Map<string, Heard>();

  constructor(private readonly ownId: string) {}

  get count(): number {
    return this.#heard.size;
  }

  /** The domains of the servers with JetStream, by cluster. */
  get jetStreamDomains(): Map<string, Set<string>> {
    const domains = new Map<string, Set<string>>();
    for (const { cluster, domain } of this.#heard.values())
      if (domain !== null) domains.getOrInsert(cluster, new Set()).add(domain);
    return domains;
  }

  /** Records the statistics that a server has published. Returns true if the server was not known before. */
  record(payload: Uint8Array, now: Millis): boolean {
    const { id, cluster, domain, jetstream } = fieldsOf(parsedObject(payload)["server"]);
    if (typeof id !== "string" || id === "" || id === this.ownId) return false;
    const key = truncatedText(id);
    const wasKnown = this.#heard.delete(key);
    if (this.#heard.size >= OTHER_SERVERS_MAX) return false;
    this.#heard.set(key, {
      at: now,
      cluster: nameOf(cluster),
      domain: jetstream === true ? nameOf(domain) : null,
    });
    return !wasKnown;
  }

  remove(id: string): void {
    this.#heard.delete(id);
  }

  tick(now: Millis): void {
    for (const [id, { at }] of this.#heard) {
      if (now - at <= COUNTED_MILLIS) return;
      this.#heard.delete(id);
    }
  }
}

function nameOf(value: unknown): string {
  return typeof value === "string" ? truncatedText(value) : "";
}
