// Limits each account's match cost, which is the work that its interest can cause for one message. The
// interest store counts the cost, and this file decides who may add to it.
// See docs/develop/decisions/0051-match-cost.md.

import type { Millis } from "../../lib/clock.ts";
import { Shares } from "../../lib/shares.ts";
import type { Refusals } from "./refusals.ts";

/** Match cost is charged to a payer, which is either the id of a connection to a region or one of these. */
export const Payer = {
  /** The cluster, and all clients, leaf nodes and routes of this server. */
  OwnRegion: 0,
  /** The subscriptions of all other accounts, which stream imports copy into the exporting account. */
  Importers: -1,
  /** One of those accounts. This charge only limits it: `Importers` pays for the same subscriptions, and
   *  pays only once for a shape that thousands of accounts have in common. */
  importer: (account: number): number => -1 - account,
} as const;

export interface MatchBudgetCore {
  readonly refusals: Refusals;
  readonly accounts: { text(account: number): string };
  readonly options: { readonly matchCostMax: number };
  /** The open connections to regions. */
  readonly outbounds: readonly { readonly id: number; readonly region: string | null }[];
  hasAccount(account: number): boolean;
  now(): Millis;
}

/** The match cost that one payer has been charged in one account. After a connection closes, the record
 *  remains until the last of its interest is removed. */
interface Charges {
  /** The payer's region, or null if the payer is not a region. */
  readonly region: string | null;
  /** The id under which the account's `Shares` counts this payer. All connections to one region have the same
   *  id, and so have all importers. */
  readonly owner: number;
  units: number;
}

export class MatchBudget {
  readonly #accounts = new Map<number, { readonly shares: Shares; readonly payers: Map<number, Charges> }>();
  /** The id under which `Shares` counts each region, the own region and the importers. The ids start at 1,
   *  because `Shares` would let id 0 use the whole capacity. */
  readonly #owners = new Map<string | number, number>();

  constructor(private readonly core: MatchBudgetCore) {}

  /** Returns the estimated work of matching one message against all of the account's interest. */
  of(account: number): number {
    return this.#accounts.get(account)?.shares.used ?? 0;
  }

  /** Charges a payer for `units` of matching work, or refunds them if the number is negative. A region may
   *  use at most as much of the account's budget as it leaves free. A charge beyond that is recorded as a
   *  refusal, and returns false. */
  charge(account: number, payer: number, units: number): boolean {
    const books = this.#accounts.get(account) ?? {
      shares: new Shares(0),
      payers: new Map<number, Charges>(),
    };
    const { shares, payers } = books;
    const charges = payers.get(payer) ?? this.#newCharges(payer);
    shares.capacity = this.core.options.matchCostMax;
    if (payer < Payer.Importers) {
      if (units > 0 && !hasImporterRoom(shares, charges, units)) return this.#refuse(account, charges);
    } else if (units < 0) shares.give(charges.owner, -units);
    else if (!shares.take(charges.owner, units)) return this.#refuse(account, charges);
    charges.units += units;
    if (charges.units > 0) payers.set(payer, charges);
    else payers.delete(payer);
    if (payers.size > 0) this.#accounts.set(account, books);
    else this.#accounts.delete(account);
    return true;
  }

  #newCharges(payer: number): Charges {
    const region = this.core.outbounds.find(({ id }) => id === payer)?.region ?? null;
    const key = region ?? Math.min(Math.sign(payer), Payer.OwnRegion);
    if (!this.#owners.has(key)) this.#owners.set(key, this.#owners.size + 1);
    return { region, owner: this.#owners.get(key)!, units: 0 };
  }

  #refuse(account: number, { region }: Charges): false {
    const { core } = this;
    const name = core.hasAccount(account) ? core.accounts.text(account) : "";
    const refusal = { region: region ?? "", account: name, what: "subscriptions", key: "max_match_cost" };
    core.refusals.add(refusal, core.now());
    return false;
  }
}

/** Reports whether one importer may be charged `units` more. The importers' common part is what `shares`
 *  allows one owner, and by the same rule, an importer may use as much as remains free of that part. */
function hasImporterRoom(shares: Shares, charges: Charges, units: number): boolean {
  const common = shares.of(charges.owner);
  const free = Math.floor((shares.capacity - shares.used + common) / 2) - common - units;
  return charges.units + units <= free;
}
