// Permissions to subscribe, including entries for single queue groups. Source: client-and-auth.md §2,
// nats-server 2.15.

import { bytesOf } from "../../lib/bytes.ts";
import { collides, covers, matches } from "../../protocol/subject/match.ts";
import { hasWildcard } from "../../protocol/subject/subject.ts";
import { type Permission, type SharedFilters, SubjectFilter, subjectAndQueue } from "./permission.ts";

/** An entry with a queue group, such as `orders.> workers`; both may have wildcards. */
interface QueueEntry {
  readonly subject: Uint8Array;
  readonly queue: Uint8Array;
  readonly queueHasWildcard: boolean;
}

/** The compiled lists of a permission, which hold no state of a connection. */
export type SubscribeLists = ReturnType<typeof compile>;

export class SubscribeFilter {
  /** Allows everything. */
  static readonly ALL = new SubscribeFilter({ allow: null, deny: [] });

  /** Whether nothing is restricted, so that callers can skip the check. */
  readonly isOpen: boolean;
  /** The entries without a queue group, which apply to subscriptions without one. */
  readonly plain: SubjectFilter;
  readonly #allow: readonly QueueEntry[];
  readonly #deny: readonly QueueEntry[];
  /** Whether any wildcard or queue subscription so far has overlapped a deny entry. */
  #hasOverlap = false;
  /** Whether the client may still have subscriptions that only its earlier permissions allowed. */
  hasUncheckedSubscriptions = false;

  constructor(
    private readonly permission: Permission,
    shared?: SharedFilters,
  ) {
    const { plain, allow, deny } =
      shared?.subscribeLists.getOrInsertComputed(permission, compile) ?? compile(permission);
    this.plain = plain;
    this.#allow = allow;
    this.#deny = deny;
    this.isOpen = this.plain.isOpen && this.#allow.length === 0 && this.#deny.length === 0;
  }

  /**
   * Reports whether a client may subscribe to the subject, with or without a queue group. If allow entries
   * with groups cover the subject, one of them must name the group, even if a plain entry allows the subject.
   */
  allowsSubscription(buf: Uint8Array, from: number, to: number, queue: Uint8Array | null): boolean {
    const allowing = queue === null ? [] : this.#allow.filter(covering(buf, from, to));
    const allowed = allowing.length > 0 ? named(allowing, queue!) : this.plain.allowsAll(buf, from, to);
    if (!allowed || this.plain.deniesAll(buf, from, to)) return false;
    return queue === null || !named(this.#deny.filter(covering(buf, from, to)), queue);
  }

  /** Whether any entry names a queue group. If none does, all groups get the same answers. */
  get namesQueues(): boolean {
    return this.#allow.length + this.#deny.length > 0;
  }

  /** Reports whether an entry with a queue group covers the subject. If none does, allowsSubscription()
   *  gives the same answer for every group as without one. */
  dependsOnQueue(buf: Uint8Array, from: number, to: number): boolean {
    if (!this.namesQueues) return false;
    const coversSubject = covering(buf, from, to);
    return this.#allow.some(coversSubject) || this.#deny.some(coversSubject);
  }

  /** Reports whether a permitted subscription may receive a message with this literal subject. */
  allowsMessage(buf: Uint8Array, from: number, to: number, queue: Uint8Array | null): boolean {
    if (this.isOpen) return true;
    return !this.plain.denies(buf, from, to) && (queue === null || !this.deniesGroup(buf, from, to, queue));
  }

  /** Call it for each permitted subscription. */
  subscribed(buf: Uint8Array, from: number, to: number, hasQueue: boolean): void {
    if (!hasQueue && !hasWildcard(buf, from, to)) return;
    this.#hasOverlap ||=
      this.plain.deniesAny(buf, from, to) ||
      this.#deny.some(({ subject }) => collides(subject, 0, subject.length, buf, from, to));
  }

  /** Reports whether a consumer may deliver a message that was stored on this subject. As in nats-server, the
   *  deny list applies only once a wildcard or queue subscription has overlapped it. Source: rewrites.md
   *  §5. */
  allowsStored(buf: Uint8Array, from: number, to: number, queue: Uint8Array | null): boolean {
    return !(this.#hasOverlap || this.hasUncheckedSubscriptions) || this.allowsMessage(buf, from, to, queue);
  }

  /** Returns the permission as given to the constructor. */
  toPermission(): Permission {
    return this.permission;
  }

  /** Reports whether an entry denies this literal subject to this queue group. */
  deniesGroup(buf: Uint8Array, from: number, to: number, queue: Uint8Array): boolean {
    if (this.#deny.length === 0) return false;
    // Allocates only with permissions that deny a subject to a queue group.
    return this.#deny.some(
      (entry) => matches(entry.subject, 0, entry.subject.length, buf, from, to) && names(entry, queue),
    );
  }
}

function compile({ allow, deny }: Permission) {
  const plain = new SubjectFilter({ allow: allow === null ? null : plainOf(allow), deny: plainOf(deny) });
  return { plain, allow: queuedOf(allow ?? []), deny: queuedOf(deny) };
}

function plainOf(entries: readonly string[]): string[] {
  return entries.filter((entry) => subjectAndQueue(entry).length === 1);
}

function queuedOf(entries: readonly string[]): QueueEntry[] {
  return entries
    .map(subjectAndQueue)
    .filter((words) => words.length === 2)
    .map((words) => {
      const [subject, queue] = words.map(bytesOf) as [Uint8Array, Uint8Array];
      return { subject, queue, queueHasWildcard: hasWildcard(queue, 0, queue.length) };
    });
}

function covering(buf: Uint8Array, from: number, to: number): (entry: QueueEntry) => boolean {
  return ({ subject }) => covers(subject, 0, subject.length, buf, from, to);
}

function named(entries: readonly QueueEntry[], queue: Uint8Array): boolean {
  return entries.some((entry) => names(entry, queue));
}

/** Reports whether the entry matches the queue group. A group's name may itself contain wildcard characters,
 *  so an identical entry always matches. */
function names({ queue: wanted, queueHasWildcard }: QueueEntry, queue: Uint8Array): boolean {
  if (Buffer.compare(wanted, queue) === 0) return true;
  return queueHasWildcard && covers(wanted, 0, wanted.length, queue, 0, queue.length);
}
