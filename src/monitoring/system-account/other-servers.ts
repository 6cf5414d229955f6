// Counts the other servers that publish their statistics in the system account, for `active_servers` in our
// own statistics, and for the responses that the lookup of an account awaits.
// Source: nats-server 2.15, events.go.

import { truncatedText } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { OTHER_SERVERS_MAX } from "../../lib/limits.ts";
import { fieldsOf, parsedObject } from "../query/request-body.ts";

/** A server that sends no statistics for this long is forgotten. Source: nats-server. */
const COUNTED_MILLIS = 150_000;

export class OtherServers {
  /** The time of each server's last statistics, keyed by server id, oldest first. */
  readonly #heardAt = new Map<string, Millis>();

  constructor(private readonly ownId: string) {}

  get count(): number {
    return this.#heardAt.size;
  }

  /** Records the statistics that a server has published. Returns true if the server was not known before. */
  record(payload: Uint8Array, now: Millis): boolean {
    const { id } = fieldsOf(parsedObject(payload)["server"]);
    if (typeof id !== "string" || id === "" || id === this.ownId) return false;
    const key = truncatedText(id);
    const wasKnown = this.#heardAt.delete(key);
    if (this.#heardAt.size >= OTHER_SERVERS_MAX) return false;
    this.#heardAt.set(key, now);
    return !wasKnown;
  }

  remove(id: string): void {
    this.#heardAt.delete(id);
  }

  tick(now: Millis): void {
    for (const [id, heardAt] of this.#heardAt) {
      if (now - heardAt <= COUNTED_MILLIS) return;
      this.#heardAt.delete(id);
    }
  }
}
