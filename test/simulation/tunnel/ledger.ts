// Every message that a nats-server has written to a gateway connection, and what became of it.

import { type Line, messageLine } from "../frames.ts";
import type { World } from "../world.ts";
import { noiseOf, type Publication } from "./workload.ts";

/** One outbound gateway connection, as its nats-server knows it. */
export interface Outbound {
  readonly server: string;
  readonly tunnel: string;
  /** The nats-server has closed it, so the end of what it has written may be lost. */
  isGivenUp: boolean;
  /** Bytes that its socket has taken, and whose messages have not arrived. */
  underWayBytes: number;
}

interface Entry extends Publication {
  readonly id: number;
  readonly outbound: Outbound;
  hasArrived: boolean;
}

export class Ledger {
  /** Messages that have arrived before an earlier one of their nats-server, by any publisher. */
  overtakenCount = 0;
  readonly #entries: Entry[] = [];
  /** By order, and by nats-server: the newest message that has arrived. */
  readonly #newest = new Map<string, Entry>();

  constructor(private readonly world: World) {}

  /** Records a message, and returns its bytes. */
  published(publication: Publication, outbound: Outbound): string {
    // The order within one account on the wire has no exception.
    const account = publication.words.split(" ")[0];
    const orders = publication.orders.flatMap((order) =>
      ["", ` in ${account}`].map((scope) => `${order}${scope} at ${outbound.server}`),
    );
    const entry = { ...publication, orders, id: this.#entries.length, outbound, hasArrived: false };
    this.#entries.push(entry);
    return messageLine("RMSG", "HMSG", entry.words, ...contentOf(entry));
  }

  /** `mayBeLate`: it is in no order with the others. */
  arrived({ args, header, body, wireBytes }: Line, mayBeLate = false): void {
    const { world } = this;
    const entry = this.#entries[Number(/#(\d+) /.exec(header + body.slice(0, 12))?.[1])];
    const words = args.slice(0, header === "" ? -1 : -2).join(" ");
    if (entry === undefined) return world.fail(`changed: nobody has published ${words}`);
    world.trace.add(`arrived ${nameOf(entry)}`);
    if (entry.hasArrived) return world.fail(`duplicated: ${nameOf(entry)}`);
    const [ownHeader, ownBody] = contentOf(entry);
    if (words !== entry.words || header !== ownHeader || body !== ownBody)
      world.fail(`changed: ${nameOf(entry)}`);
    entry.hasArrived = true;
    entry.outbound.underWayBytes -= wireBytes;
    if (this.#newerThan(entry, entry.outbound.server) !== null) this.overtakenCount++;
    for (const order of entry.orders) {
      const newer = this.#newerThan(entry, order);
      if (newer === null || mayBeLate || mayPass(newer, entry)) continue;
      world.fail(`${disorderOf(entry, newer)}: ${order}: ${nameOf(entry)} arrived behind ${nameOf(newer)}`);
    }
  }

  /** Notes the arrival, and returns a newer message with this key that has arrived before. */
  #newerThan(entry: Entry, key: string): Entry | null {
    const newest = this.#newest.get(key);
    if (newest !== undefined && newest.id > entry.id) return newest;
    this.#newest.set(key, entry);
    return null;
  }

  get arrivedCount(): number {
    return this.#entries.filter(({ hasArrived }) => hasArrived).length;
  }

  /** The first message that must still arrive. */
  get owed(): Entry | undefined {
    return this.#entries.find(isOwed);
  }

  /** Call it when nothing arrives any more. A connection that was given up loses each publisher's last
   *  messages, as a socket does, and none before one that has arrived. Only `droppedCount` further messages
   *  may be missing: those that the tunnels say they have dropped at `max_backlog`. */
  checkLosses(droppedCount: number): void {
    const missing = new Map<Entry, string>();
    for (const entry of this.#entries) if (isOwed(entry)) missing.set(entry, `lost: ${nameOf(entry)}`);
    const lost = new Map<string, Entry>();
    for (const entry of this.#entries)
      for (const order of entry.orders) {
        const gap = lost.get(order);
        if (!entry.hasArrived)
          lost.set(order, gap?.outbound === entry.outbound && !isCallWithoutReply(gap) ? gap : entry);
        else if (gap?.outbound === entry.outbound && !mayPass(entry, gap))
          missing.set(gap, `gap: ${order}: ${nameOf(gap)} is lost, but ${nameOf(entry)} has arrived`);
      }
    if (missing.size > droppedCount) for (const violation of missing.values()) this.world.fail(violation);
  }
}

function isOwed({ hasArrived, outbound }: Entry): boolean {
  return !hasArrived && !outbound.isGivenUp;
}

/** The kinds have different causes, so a search must not let one hide another. */
function disorderOf(late: Entry, newer: Entry): string {
  return late.outbound === newer.outbound ? "reordered" : "reordered by a new dial";
}

/** The one exception, of docs/explanation/congested-links.md: a call without a reply looks like a forged one,
 *  so it cannot always hold up what its caller sends in other accounts. */
function mayPass(newer: Entry, older: Entry): boolean {
  const accountOf = ({ words }: Entry) => words.split(" ")[0];
  return (
    isCallWithoutReply(older) && newer.outbound === older.outbound && accountOf(newer) !== accountOf(older)
  );
}

function isCallWithoutReply({ words, header = "" }: Entry): boolean {
  return header.includes("Nats-Request-Info") && words.split(" ").length === 2;
}

/** The id is in the body, or in the headers of a status, which has no body. */
function contentOf({ id, header, bodyBytes }: Entry): [header: string, body: string] {
  if (header?.startsWith(" ")) return [`NATS/1.0${header}\r\nId: #${id} .\r\n\r\n`, ""];
  return [header === undefined ? "" : `NATS/1.0${header}\r\n\r\n`, `#${id} ${noiseOf(id, bodyBytes)}`];
}

function nameOf({ id, words, header, bodyBytes, outbound }: Entry): string {
  const status = header?.startsWith(" ") ? `status${header.slice(0, 4)}` : `${bodyBytes} bytes`;
  return `#${id} (${words}, ${status}, through ${outbound.tunnel})`;
}
