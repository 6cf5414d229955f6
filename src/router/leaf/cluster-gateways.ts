// Finds out which gateway connections the cluster's own nats-servers have, from their responses to GATEWAYZ.
// Every server is asked, because a leaf node connection to one server reveals nothing about the others.

import type { Millis } from "../../lib/clock.ts";
import { REGION_URL_MAX } from "../../lib/limits.ts";
import { printableName } from "../../lib/printable.ts";
import { membersOf, readObject, text } from "../../protocol/documents.ts";

export const GATEWAYS_REQUEST = "$SYS.REQ.SERVER.PING.GATEWAYZ";

const ROUND_MILLIS: Millis = 10_000;

/** A larger response is not read. One gateway connection takes less than a kilobyte. */
const RESPONSE_BYTES_MAX = 512 * 1024;
const GATEWAYS_MAX = 16;

export class ClusterGateways {
  /** The gateway names that each server reported, in this round of requests and in the previous one. */
  #current = new Map<string, readonly string[]>();
  #previous = new Map<string, readonly string[]>();
  #roundAt: Millis = 0;

  /** The names of the gateways that each nats-server has dialed. Servers without gateways are left out. */
  get all(): Map<string, readonly string[]> {
    const latest = new Map([...this.#previous, ...this.#current]);
    return new Map([...latest].filter(([, names]) => names.length > 0));
  }

  /** Returns true if a round is due. The caller then sends the request. */
  beginsRound(now: Millis): boolean {
    if (now < this.#roundAt) return false;
    this.#roundAt = now + ROUND_MILLIS;
    this.#previous = this.#current;
    this.#current = new Map();
    return true;
  }

  /** Reads the response in buf[from, to). It is ignored if it is invalid or comes from another cluster. */
  read(buf: Uint8Array, from: number, to: number, cluster: string): void {
    if (to - from > RESPONSE_BYTES_MAX || this.#current.size >= REGION_URL_MAX) return;
    const response = readObject(buf, from, to);
    const server = membersOf(response?.get("server"));
    if (server === null || text(server, "cluster") !== cluster) return;
    const outbound = membersOf(response!.get("data"))?.get("outbound_gateways");
    const names = typeof outbound === "object" ? Object.keys(outbound ?? {}) : [];
    this.#current.set(printableName(text(server, "name")), names.slice(0, GATEWAYS_MAX).map(printableName));
  }
}
