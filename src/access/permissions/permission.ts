// Allow and deny lists of subjects, compiled once and checked for every message and subscription. Source:
// leafnode.md §8.

import { bytesOf } from "../../lib/bytes.ts";
import { hasWildcard, isValidSubject } from "../../protocol/subject/subject.ts";
import { SubjectList } from "./subject-list.ts";
import type { SubscribeLists } from "./subscribe-filter.ts";

/** Each entry is a subject, possibly with wildcards. In subscribe permissions it may also be `subject
 *  queue`. */
export interface Permission {
  /** If it is null, everything that is not denied is allowed. */
  readonly allow: readonly string[] | null;
  readonly deny: readonly string[];
}

export class SubjectFilter {
  /** Allows everything. */
  static readonly ALL = new SubjectFilter({ allow: null, deny: [] });

  /** Whether nothing is restricted, so that callers can skip the check. */
  readonly isOpen: boolean;
  /** The compiled allow list, or null if everything is allowed. */
  readonly #allow: SubjectList | null;
  /** The compiled deny list, or null if nothing is denied. */
  readonly #deny: SubjectList | null;

  /** Ignores entries that are not valid subjects, like nats-server. */
  constructor(private readonly permission: Permission) {
    this.#allow = permission.allow === null ? null : allowed(permission.allow);
    this.#deny = denied(permission.deny);
    this.isOpen = this.#allow === null && this.#deny === null;
  }

  get hasAllowList(): boolean {
    return this.#allow !== null;
  }

  /** @hot Reports whether a message with this literal subject is allowed. */
  allows(buf: Uint8Array, from: number, to: number): boolean {
    if (this.#allow !== null && !this.#allow.has(buf, from, to)) return false;
    return this.#deny === null || !this.#deny.has(buf, from, to);
  }

  /**
   * Reports whether interest in this subject may be sent. A literal subject is checked like a message. A
   * pattern is sent if it matches any allowed subject, unless one deny entry covers all of it; each message
   * is checked again later. nats-server sends slightly less: it misses some allow entries with a `*`, and
   * treats a denied `a.*` as if it covered `a.>`. Receivers accept any pattern.
   */
  allowsInterest(buf: Uint8Array, from: number, to: number): boolean {
    if (!hasWildcard(buf, from, to)) return this.allows(buf, from, to);
    if (this.#allow !== null && !this.#allow.overlaps(buf, from, to)) return false;
    return this.#deny === null || !this.#deny.covers(buf, from, to);
  }

  /** Reports whether a client may subscribe to this subject. A pattern must be allowed entirely, and must not
   *  be denied entirely. Messages on denied subjects within the pattern are filtered individually. */
  allowsSubscription(buf: Uint8Array, from: number, to: number): boolean {
    return this.allowsAll(buf, from, to) && !this.deniesAll(buf, from, to);
  }

  /** Reports whether one allow entry covers everything that this pattern matches. It ignores the deny
   *  list. */
  allowsAll(buf: Uint8Array, from: number, to: number): boolean {
    return this.#allow === null || this.#allow.covers(buf, from, to);
  }

  /** Returns the allow entries that cover this pattern, or `>` if everything is allowed. */
  entriesCovering(pattern: Uint8Array): string[] {
    return this.#allow?.covering(pattern) ?? [">"];
  }

  /** Reports whether one deny entry covers everything that this pattern matches. */
  deniesAll(buf: Uint8Array, from: number, to: number): boolean {
    return this.#deny?.covers(buf, from, to) ?? false;
  }

  /** Reports whether a deny entry and this subject or pattern have a subject in common. */
  deniesAny(buf: Uint8Array, from: number, to: number): boolean {
    if (this.#deny === null) return false;
    return hasWildcard(buf, from, to) ? this.#deny.overlaps(buf, from, to) : this.#deny.has(buf, from, to);
  }

  /** Reports whether the literal subject is denied. It ignores the allow list. */
  denies(buf: Uint8Array, from: number, to: number): boolean {
    return this.#deny?.has(buf, from, to) ?? false;
  }

  /** Returns a filter that also denies these subjects. */
  alsoDenying(more: { readonly deny: readonly string[] }): SubjectFilter {
    if (more.deny.length === 0) return this;
    const { allow, deny } = this.permission;
    return new SubjectFilter({ allow, deny: [...deny, ...more.deny] });
  }

  /** Returns the permission as given to the constructor. */
  toPermission(): Permission {
    return this.permission;
  }
}

/** Caches one compiled filter for each permission. Without the cache, a region's allow and deny lists would
 *  be compiled again for every account, each time the region connects. Likewise, a new account JWT would
 *  compile its default permissions for each of the account's connections, all in one step. */
export class SharedFilters {
  readonly subscribeLists = new WeakMap<Permission, SubscribeLists>();
  readonly #known = new WeakMap<Permission, SubjectFilter>();

  of(permission: Permission): SubjectFilter {
    if (!this.#known.has(permission)) this.#known.set(permission, new SubjectFilter(permission));
    return this.#known.get(permission)!;
  }
}

/** Ignores allow entries with a queue group, because links between servers subscribe without naming the
 *  group. */
function allowed(entries: readonly string[]): SubjectList | null {
  const subjects = entries
    .map(subjectAndQueue)
    .filter((words) => words.length === 1)
    .map(([subject]) => subject!);
  return subjects.includes(">") ? null : new SubjectList(subjects);
}

/** A deny entry with a queue group denies its whole subject, which is stricter than necessary but safe. */
function denied(entries: readonly string[]): SubjectList | null {
  const subjects = entries
    .map(subjectAndQueue)
    .filter((words) => words.length > 0)
    .map(([subject]) => subject!);
  return subjects.length === 0 ? null : new SubjectList(subjects);
}

/** Splits an entry into its subject and optional queue group. Returns an empty list if the entry is
 *  invalid. */
export function subjectAndQueue(entry: string): readonly string[] {
  const words = entry.trim().split(/\s+/);
  if (words.length > 2) return [];
  const isValid = words.every((word) => {
    const bytes = bytesOf(word);
    return isValidSubject(bytes, 0, bytes.length);
  });
  return isValid ? words : [];
}
