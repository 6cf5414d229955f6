// Builds the paged and filtered lists of subjects in monitoring responses, both for a client's subscriptions
// and for a peer's interest. Source: monitoring.md.

import { bytesOf, textOf } from "../../lib/bytes.ts";
import { collides } from "../../protocol/subject/match.ts";
import { isValidSubject } from "../../protocol/subject/subject.ts";
import type { ClientSession } from "../../router/client/session.ts";
import type { Subscription } from "../../router/client/subscriptions.ts";
import type { Core } from "../../server/router-core.ts";
import type { SubjectFields, SubscriptionDetail } from "../api/shapes/parts.ts";
import { declared, int, type Option, parsed, text } from "../query/options.ts";
import type { Subs } from "../query/query.ts";
import type { ListLimits } from "../query/response.ts";
import { Pace, type Sliced } from "../query/slices.ts";

export interface SubjectOptions {
  /** "" matches all subjects. */
  readonly filter: string;
  readonly offset: number;
  /** Infinity if there is no limit. */
  readonly limit: number;
}

/** Text in a plain list, an object in a detailed one. */
export type SubjectLine = string | SubscriptionDetail;

export const EVERY_SUBJECT: SubjectOptions = { filter: "", offset: 0, limit: Number.POSITIVE_INFINITY };

/** The maximum number of interest entries that a paged response visits, which bounds its CPU time. */
const PAGE_VISITS_MAX = 100_000;

/** The options for paging subjects. They exist only in URLs, not in JSON bodies. */
export const SUBJECT_OPTIONS: Option<SubjectOptions> = declared({
  limit: parsed(int("subs_limit"), (limit) => (limit <= 0 ? Number.POSITIVE_INFINITY : limit)),
  filter: text("subs_filter"),
  offset: parsed(int("subs_offset"), (offset) => Math.max(0, offset)),
});

/**
 * Takes subjects one by one and selects those on the page. A subject matches the filter if it contains the
 * filter's text, or if it overlaps the filter read as a subject pattern.
 */
export class SubjectPage {
  /** Number of subjects that match the filter, on this page or not. */
  #total = 0;
  #visits = 0;
  readonly #isWhole: boolean;
  readonly #wanted: Uint8Array | null;
  readonly #text: string;

  constructor(private readonly options: SubjectOptions) {
    const { filter, offset, limit } = options;
    this.#isWhole = filter === "" && offset === 0 && limit === Number.POSITIVE_INFINITY;
    const bytes = bytesOf(filter);
    this.#text = options.filter.toLowerCase();
    this.#wanted = isValidSubject(bytes, 0, bytes.length) ? bytes : null;
  }

  /** Counts a visited entry, and returns false beyond the limit. Without paging, only the response's own
   *  limit applies. */
  visit(): boolean {
    return this.#isWhole || this.#visits++ < PAGE_VISITS_MAX;
  }

  matches(subject: string): boolean {
    if (this.options.filter === "" || subject.toLowerCase().includes(this.#text)) return true;
    const wanted = this.#wanted;
    if (wanted === null) return false;
    const bytes = bytesOf(subject);
    return collides(wanted, 0, wanted.length, bytes, 0, bytes.length);
  }

  /** Counts a matching subject; true if it is on this page. */
  addMatch(): boolean {
    const { offset, limit } = this.options;
    const at = this.#total++;
    return at >= offset && at < offset + limit;
  }

  /** Returns the list and, with paging, the number of matching subjects that were found. */
  fields(lines: readonly SubjectLine[], subs: Subs, isTruncated: boolean): SubjectFields {
    const total = this.#isWhole ? {} : { subscriptions_total: this.#total };
    return { ...listFields(lines, subs, isTruncated), ...total };
  }
}

export function subscriptionDetail(core: Core, subscription: Subscription): SubscriptionDetail {
  const { queue, max } = subscription;
  return {
    subject: textOf(core.subscriptions.subject(subscription)),
    ...(queue === 0 ? {} : { qgroup: core.queues.text(queue) }),
    sid: subscription.name,
    msgs: subscription.delivered,
    ...(max === 0 ? {} : { max }),
    cid: subscription.session.id,
  };
}

/**
 * Yields the subscriptions of a client. Use each one before the slice ends: between slices it may be removed,
 * and its slot may be reused for another client.
 */
export function* subscriptionsIn(client: ClientSession): Generator<Subscription> {
  for (const subscription of client.subscriptions.values())
    if (subscription.session === client) yield subscription;
}

/** Returns `subscriptions_list` or `subscriptions_list_detail`, marked as truncated if it reached the
 *  response's limit. Returns no fields for a client without subscriptions. */
export function* subscriptionLists(
  core: Core,
  client: ClientSession,
  subs: Subs,
  limits: ListLimits,
): Sliced<SubjectFields> {
  const lines: SubjectLine[] = [];
  const pace = new Pace();
  let isTruncated = false;
  for (const subscription of subscriptionsIn(client)) {
    const subject = core.subscriptions.subject(subscription);
    isTruncated = !limits.line(subject.length);
    if (isTruncated) break;
    lines.push(subs === "list" ? textOf(subject) : subscriptionDetail(core, subscription));
    if (pace.isOver(subject.length)) yield;
  }
  if (lines.length === 0 && !isTruncated) return {};
  return listFields(lines, subs, isTruncated);
}

function listFields(lines: readonly SubjectLine[], subs: Subs, isTruncated: boolean): SubjectFields {
  const name: keyof SubjectFields = subs === "list" ? "subscriptions_list" : "subscriptions_list_detail";
  return { [name]: lines, ...(isTruncated ? { subscriptions_truncated: true } : {}) };
}
