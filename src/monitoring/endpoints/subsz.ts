// /subsz lists the clients' subscriptions. As in nats-server, the subscriptions of leaf nodes are only
// counted, and the interest of remote clusters is not included (gateway.md §9.2).

import { bytesOf } from "../../lib/bytes.ts";
import { matches } from "../../protocol/subject/match.ts";
import { isPublishable } from "../../protocol/subject/subject.ts";
import type { Subscription } from "../../router/client/subscriptions.ts";
import type { Core } from "../../server/router-core.ts";
import type { AccountSubscription, SublistStats, Subsz } from "../api/shapes/clients.ts";
import { declared, flag, int, type OptionValue, parsed, text } from "../query/options.ts";
import { QueryError } from "../query/query.ts";
import { head, page } from "../query/response.ts";
import { Pace, type Sliced } from "../query/slices.ts";
import type { RouterSource } from "../query/source.ts";
import { inAccount, linkedLeafs } from "./connection.ts";
import { subscriptionDetail, subscriptionsIn } from "./subject-list.ts";

/** Includes nats-server's other index statistics as 0, because exporters read them. */
export function sublistStats(subscriptions: number): SublistStats {
  return {
    num_subscriptions: subscriptions,
    num_cache: 0,
    num_inserts: 0,
    num_removes: 0,
    num_matches: 0,
    cache_hit_rate: 0,
    max_fanout: 0,
    avg_fanout: 0,
  };
}

export const SUBSZ_OPTIONS = declared(
  {
    subs: flag("subs", "subscriptions"),
    offset: int("offset", "offset"),
    limit: int("limit", "limit"),
    /** "" selects all accounts. */
    account: text("acc", "account"),
    /** A literal subject that the listed subscriptions must match. "" selects all subscriptions. */
    test: parsed(text("test", "test"), (subject) => {
      const bytes = bytesOf(subject);
      if (subject === "" || isPublishable(bytes, 0, bytes.length)) return subject;
      throw new QueryError(`invalid test subject, must be valid publish subject: ${subject}`);
    }),
  },
  "Subsz",
);

type SubszOptions = OptionValue<typeof SUBSZ_OPTIONS>;

export function* subsz(source: RouterSource, options: SubszOptions): Sliced<Subsz> {
  const { core } = source;
  const { offset, limit } = page(options.offset, options.limit);
  const fields = {
    ...head(source),
    ...sublistStats(countSubscriptions(core, options.account)),
    total: 0,
    offset,
    limit,
  };
  if (!options.subs) return fields;
  yield* core.forwarder.flushDeliveries();
  const list: AccountSubscription[] = [];
  const test = options.test === "" ? null : bytesOf(options.test);
  let total = 0;
  const isOfAccount = inAccount(core, options.account);
  const pace = new Pace();
  for (const client of core.clients.all) {
    if (pace.isOver()) yield;
    if (!isOfAccount(client)) continue;
    for (const subscription of subscriptionsIn(client)) {
      const isMatch = test === null || delivers(core, subscription, test);
      const isListed = isMatch && total >= offset && list.length < limit;
      if (isListed) list.push(accountDetail(core, subscription));
      if (isMatch) total++;
      if (pace.isOver(isListed ? list.at(-1)!.subject.length : 0)) yield;
    }
  }
  return { ...fields, total, ...(list.length === 0 ? {} : { subscriptions_list: list }) };
}

/** Counts the subscriptions of clients and leaf nodes in one account, or in all accounts if it is "". */
export function countSubscriptions(core: Core, account: string): number {
  const isOfAccount = inAccount(core, account);
  let count = 0;
  for (const client of core.clients.all) if (isOfAccount(client)) count += client.subscriptions.size;
  for (const leaf of linkedLeafs(core)) if (isOfAccount(leaf)) count += leaf.rows.count;
  return count;
}

function delivers(core: Core, subscription: Subscription, test: Uint8Array): boolean {
  const subject = core.subscriptions.subject(subscription);
  return matches(subject, 0, subject.length, test, 0, test.length);
}

function accountDetail(core: Core, subscription: Subscription): AccountSubscription {
  const account = core.accounts.text(subscription.session.account);
  return { account, account_tag: account, ...subscriptionDetail(core, subscription) };
}
