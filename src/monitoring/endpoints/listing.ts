// Paging, sorting and filtering for long lists of accounts or leaf nodes. Without these parameters, a
// response is the same as nats-server's.

import { declared, int, type Option, parsed, text } from "../query/options.ts";
import { type Picked, pick, type SortKey } from "../query/pick.ts";
import { QueryError } from "../query/query.ts";
import { LIST_MAX } from "../query/response.ts";
import type { Sliced } from "../query/slices.ts";

export interface Listing<Order extends string> {
  /** "" keeps nats-server's order. */
  readonly sort: Order | "";
  /** The text to search for, in lower case; "" matches all entries. */
  readonly filter: string;
  readonly offset: number;
  /** 0 selects as many entries as a response can hold. */
  readonly limit: number;
}

/** The whole list in nats-server's order. */
export const WHOLE: Listing<never> = { sort: "", filter: "", offset: 0, limit: 0 };

/** Sort keys by order name. */
export type Orders<T, Order extends string> = Readonly<Record<Order, SortKey<T>>>;

/** The paging, sorting and filter options. They exist only in URLs, not in JSON bodies. */
export function listingOptions<Order extends string>(orders: Orders<never, Order>): Option<Listing<Order>> {
  return declared({
    sort: parsed(text("sort"), (name) => orderNamed(name, orders)),
    filter: parsed(text("filter"), (filter) => filter.toLowerCase()),
    offset: parsed(int("offset"), (offset) => Math.max(0, offset)),
    limit: parsed(int("limit"), (limit) => Math.max(0, limit)),
  });
}

/** Throws QueryError for an unknown order. */
export function orderNamed<Order extends string>(name: string, orders: Record<Order, unknown>): Order | "" {
  if (name === "" || Object.hasOwn(orders, name)) return name as Order | "";
  throw new QueryError(`invalid sorting option: ${name}`);
}

/** Whether any paging, sorting or filter parameter is set. The response then includes the total. */
export function isPaged({ sort, filter, offset, limit }: Listing<string>): boolean {
  return sort !== "" || filter !== "" || offset > 0 || limit > 0;
}

/** Picks the page that `listing` asks for. The filter searches the strings that `names` returns, and `ties`
 *  orders equal entries. `hasTotal` is true if the list is paged or cut, so the response needs the total. */
export function* pageOf<T, Order extends string>(
  all: Iterable<T>,
  listing: Listing<Order>,
  orders: Orders<T, Order>,
  names: (item: T) => readonly string[],
  ties: readonly SortKey<T>[] = [],
): Sliced<Picked<T> & { readonly hasTotal: boolean }> {
  const { sort, filter, offset, limit } = listing;
  const { items, total } = yield* pick(all, {
    wanted: (item) => filter === "" || names(item).some((name) => name.toLowerCase().includes(filter)),
    order: sort === "" ? ties : [orders[sort], ...ties],
    offset,
    limit: limit === 0 ? LIST_MAX : Math.min(limit, LIST_MAX),
  });
  return { items, total, hasTotal: isPaged(listing) || items.length < total };
}
