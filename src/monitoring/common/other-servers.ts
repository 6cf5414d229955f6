// The other servers in the system account, as each describes itself. Servers in other regions publish their
// statistics every ten seconds. Servers behind leaf nodes only reply to requests, which this server sends
// when the list is requested. All strings are untrusted peer input. Source: nats-server 2.15, events.go.

import { keptText } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { OTHER_SERVERS_MAX } from "../../lib/limits.ts";
import { fieldsOf, parsedObject } from "./request-body.ts";

/** A server that sends no statistics for this long is not counted any more. Source: nats-server. */
const COUNTED_MILLIS = 150_000;
/** A silent server stays in the list for this long, so that operators can see which servers are gone. */
const LISTED_MILLIS = 3_600_000;
/** A server counts as silent after it has missed three of its periodic statistics messages. */
const SILENT_MILLIS = 35_000;
/**
 * Minimum time between two requests to all servers. A server counts as silent after more than UNANSWERED_MAX
 * unanswered requests.
 */
const ASK_MILLIS = 10_000;
const UNANSWERED_MAX = 3;

export interface OtherServer {
  readonly id: string;
  readonly name: string;
  readonly cluster: string;
  /** Its nats-server version, or the version that it claims to be compatible with. */
  readonly version: string;
  /** Name and version of another product; "" for a nats-server. */
  readonly product: string;
  readonly productVersion: string;
  /** The start time as the server reported it; not validated. */
  readonly start: string;
  readonly connections: number;
  readonly heardAt: Millis;
  /** True if the server publishes its statistics without being asked. */
  readonly sends: boolean;
  /** The number of requests that we had sent when this server was last heard from. */
  readonly asks: number;
  /** True if the server has announced lame duck mode. */
  readonly isLame: boolean;
}

export class OtherServers {
  /** Sends a request to all servers; set by the system account's service. */
  ask: () => void = () => {};
  /** The servers by id, ordered from the least to the most recently heard. */
  readonly #byId = new Map<string, OtherServer>();
  #askedAt: Millis = Number.NEGATIVE_INFINITY;
  #asks = 0;

  constructor(private readonly own: string) {}

  get all(): Iterable<OtherServer> {
    return this.#byId.values();
  }

  /** Call it when the list is requested. Polls all servers, at most once every ASK_MILLIS. */
  look(now: Millis): void {
    if (now - this.#askedAt < ASK_MILLIS) return;
    this.#askedAt = now;
    this.#asks++;
    this.ask();
  }

  isSilent({ sends, heardAt, asks }: OtherServer, now: Millis): boolean {
    return sends ? now - heardAt > SILENT_MILLIS : this.#asks - asks > UNANSWERED_MAX;
  }

  /** Number of servers that send statistics, without this one. */
  countAt(now: Millis): number {
    let count = 0;
    for (const { sends, heardAt } of this.all) if (sends && now - heardAt <= COUNTED_MILLIS) count++;
    return count;
  }

  /**
   * Records the statistics that a server has broadcast. Returns true if this is its first broadcast, or if it
   * had been silent for longer than COUNTED_MILLIS.
   */
  sent(payload: Uint8Array, now: Millis): boolean {
    return this.#record(payload, true, now);
  }

  /** Records the answer of a server. */
  answered(payload: Uint8Array, now: Millis): void {
    this.#record(payload, false, now);
  }

  #record(payload: Uint8Array, sends: boolean, now: Millis): boolean {
    const document = parsedObject(payload);
    const [server, statsz] = [fieldsOf(document["server"]), fieldsOf(document["statsz"])];
    const metadata = fieldsOf(server["metadata"]);
    const id = textOf(server["id"]);
    if (id === "" || id === this.own) return false;
    const before = this.#byId.get(id);
    if (before === undefined && this.#byId.size >= OTHER_SERVERS_MAX && !this.#dropLost(now)) return false;
    this.#byId.delete(id);
    this.#byId.set(id, {
      id,
      name: textOf(server["name"]),
      cluster: textOf(server["cluster"]),
      version: textOf(server["ver"]),
      product: textOf(metadata["product"]),
      productVersion: textOf(metadata["product_version"]),
      start: textOf(statsz["start"]),
      connections: numberOf(statsz["connections"]),
      heardAt: now,
      sends: sends || before?.sends === true,
      asks: this.#asks,
      isLame: before?.isLame === true,
    });
    return before?.sends !== true || now - before.heardAt > COUNTED_MILLIS;
  }

  /** Evicts the server that was heard from least recently, if it has timed out. Returns false otherwise. */
  #dropLost(now: Millis): boolean {
    const [oldest] = this.all;
    return now - oldest!.heardAt > COUNTED_MILLIS && this.#byId.delete(oldest!.id);
  }

  /** Records that the server has entered lame duck mode. */
  leaves(id: string): void {
    const server = this.#byId.get(id);
    if (server !== undefined) this.#byId.set(id, { ...server, isLame: true });
  }

  remove(id: string): void {
    this.#byId.delete(id);
  }

  tick(now: Millis): void {
    for (const { id, heardAt } of this.all) {
      if (now - heardAt <= LISTED_MILLIS) return;
      this.#byId.delete(id);
    }
  }
}

function textOf(value: unknown): string {
  return typeof value === "string" ? keptText(value) : "";
}

function numberOf(value: unknown): number {
  return typeof value === "number" ? value : 0;
}
