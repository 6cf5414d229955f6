// Measures what each region's accounts send to other regions and receive from them. nats-server has these
// counters since 2.11, but only as totals over all gateways.

import { isAtLeast } from "../../lib/version.ts";
import { type Amount, NOTHING, plus, sumOf, times, total, weightOf } from "./amount.ts";
import type { Field } from "./field.ts";
import type { ServerIdentity } from "./system-client.ts";

type Way = "sent" | "received";
type Ends = { readonly from: string; readonly to: string };
type Counts = Record<Way, Amount>;

export function countsAccounts({ version }: ServerIdentity): boolean {
  return isAtLeast(version, "2.11.0");
}

export class AccountCounters {
  /** The first response of each server, by its id. */
  readonly #first = new Map<string, { at: number; accounts: Map<string, Counts> }>();
  /** The ids of the servers that have answered twice. */
  readonly #complete = new Set<string>();
  /** The rates, keyed by region and then by account. */
  readonly #rates = new Map<string, Map<string, Counts>>();

  /** Reads the response to STATZ. Call it twice for each server. */
  read(statz: Field, { id, region }: ServerIdentity): void {
    const accounts = new Map<string, Counts>();
    for (const account of statz.at("account_statz").items) {
      const [sent, received] = [account.at("sent", "gateways"), account.at("received", "gateways")];
      if (sent.exists)
        accounts.set(account.at("acc").name, { sent: amountOf(sent), received: amountOf(received) });
    }
    if (accounts.size === 0) return;
    const at = statz.at("now").time;
    const first = this.#first.getOrInsert(id, { at, accounts });
    if (at <= first.at) return;
    this.#complete.add(id);
    for (const [name, counts] of accounts) {
      for (const way of ["sent", "received"] as const) {
        const step = plus(counts[way], first.accounts.get(name)?.[way] ?? NOTHING, -1);
        this.add(region, name, way, step, 1 / (at - first.at));
      }
    }
  }

  /** Adds `factor` × `amount` to a rate. */
  add(region: string, account: string, way: Way, amount: Amount, factor: number): void {
    const rates = this.#rates.getOrInsert(region, new Map());
    const rate = rates.getOrInsert(account, { sent: NOTHING, received: NOTHING });
    rate[way] = plus(rate[way], amount, factor);
  }

  /** Discards the rates of each region in which one of these servers has not responded twice, because the
   *  region's sums would be too low. */
  dropIncomplete(servers: readonly Pick<ServerIdentity, "id" | "region">[]): void {
    for (const { id, region } of servers) if (!this.#complete.has(id)) this.#rates.delete(region);
  }

  knows(region: string): boolean {
    return this.#rates.has(region);
  }

  /** Divides each link's rate among the accounts. If neither end has account counters, the whole rate goes to
   *  the account "". With more than two regions the result is an estimate, which assumes that an account's
   *  sent traffic is split in proportion to what the other regions receive. */
  divide<Link extends Ends>(
    rates: ReadonlyMap<Link, Amount>,
  ): { link: Link; account: string; rate: Amount }[] {
    const left = structuredClone(this.#rates);
    const endsOf = ([{ from, to }]: [Link, Amount]): number =>
      Number(this.knows(from)) + Number(this.knows(to));
    // Handle the links with account counters at both ends first. The other links then share the remaining
    // traffic.
    return [...rates]
      .sort((a, b) => endsOf(b) - endsOf(a))
      .flatMap(([link, rate]) => {
        const [senders, receivers] = [left.get(link.from), left.get(link.to)];
        const weights = [...(senders ?? receivers ?? [])]
          .map(([account, { sent, received }]) => {
            const weight = senders && receivers ? this.#sentOn(link, account) : senders ? sent : received;
            return { account, ...weight };
          })
          .filter(({ messages }) => messages > 0);
        const sum = total(weights);
        // If the accounts' counters explain at most half of the rate, assign it to no account. This happens
        // while a link drains a backlog that the counters had recorded before the survey began.
        if (weightOf(sum) <= weightOf(rate) / 2) return { link, account: "", rate };
        return weights.map(({ account, messages, bytes }) => {
          const part = {
            messages: (rate.messages * messages) / sum.messages,
            bytes: (rate.bytes * bytes) / (sum.bytes || 1),
          };
          const [sender, receiver] = [senders?.get(account), receivers?.get(account)];
          if (sender) sender.sent = plus(sender.sent, part, -1);
          if (receiver) receiver.received = plus(receiver.received, part, -1);
          return { link, account, rate: part };
        });
      });
  }

  #sentOn({ from, to }: Ends, account: string): Amount {
    // Add 1, so that the weight is never 0. A region may receive only routed replies, which it does not count
    // for any account.
    const gotIn = (region: string): number =>
      1 + weightOf(this.#rates.get(region)!.get(account)?.received ?? NOTHING);
    const receivers = [...this.#rates.keys()].filter((region) => region !== from);
    const { sent } = this.#rates.get(from)!.get(account)!;
    return times(sent, gotIn(to) / sumOf(receivers, gotIn));
  }
}

function amountOf(counts: Field): Amount {
  return { messages: counts.at("msgs").number, bytes: counts.at("bytes").number };
}
