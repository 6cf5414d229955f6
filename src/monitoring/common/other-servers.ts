// The other servers in the system account, as each describes itself. Those of regions send their statistics
// every ten seconds. Those behind leaf nodes only answer, so this server asks them only when the
// list is requested. All texts are those of peers. Source: nats-server 2.15, events.go.

import { keptText } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { OTHER_SERVERS_MAX } from "../../lib/limits.ts";
import { fieldsOf, parsedObject } from "./request-body.ts";

/** A server that sends no statistics for this long is not counted any more. Source: nats-server. */
const COUNTED_MILLIS = 150_000;
/** It is listed longer, so that people see what they have lost. */
const LISTED_MILLIS = 3_600_000;
/** Three missing statistics. */
const SILENT_MILLIS = 35_000;
/** Minimum time between two questions to all servers, and the number without an answer that means silence. */
const ASK_MILLIS = 10_000;
const UNANSWERED_MAX = 3;

export interface OtherServer {
  readonly id: string;
  readonly name: string;
  readonly cluster: string;
  /** The version of nats-server that it is, or says to be compatible with. */
  readonly version: string;
  /** Name and version of another product; "" for a nats-server. */
  readonly product: string;
  readonly productVersion: string;
  /** A time as text, if the server is honest. */
  readonly start: string;
  readonly connections: number;
  readonly heardAt: Millis;
  /** It sends its statistics without being asked. */
  readonly sends: boolean;
  /** How many questions had been sent when it was heard. */
  readonly asks: number;
  /** It has announced that it will stop. */
  readonly isLame: boolean;
}

export class OtherServers {
  /** Sends a question to all servers; set by the system account's service. */
  ask: () => void = () => {};
  /** In the order in which they were heard last. */
  readonly #byId = new Map<string, OtherServer>();
  #askedAt: Millis = Number.NEGATIVE_INFINITY;
  #asks = 0;

  constructor(private readonly own: string) {}

  get all(): Iterable<OtherServer> {
    return this.#byId.values();
  }

  /** Notes that the list was requested. */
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

  /** Records the statistics of a server, which it sent to all; true if it is new, or was lost. */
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

  /** Makes room for another server; false if all are there. */
  #dropLost(now: Millis): boolean {
    const [oldest] = this.all;
    return now - oldest!.heardAt > COUNTED_MILLIS && this.#byId.delete(oldest!.id);
  }

  /** The server will stop. */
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
