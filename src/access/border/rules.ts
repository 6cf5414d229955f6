// Evaluates the rules for which subjects may cross to and from a remote region, per account. nats-server has
// no such rules. Denied messages are counted under the rule's name, and denied interest is never sent.
//
// `allow` is a security boundary. It passes only the listed subjects, and responses with a valid tag (see
// reply-tag.ts). `deny` only filters out the listed subjects. An account's rules do not cover the copies of
// its messages in accounts that import them.

import { bytesOf, rangeEquals, textOf } from "../../lib/bytes.ts";
import type { NameTable } from "../../lib/intern.ts";
import { PARTS_BYTES_MAX } from "../../lib/limits.ts";
import { configuredFor, isOwnRegion, regionOf } from "../../lib/region-name.ts";
import type { Frame } from "../../protocol/frame.ts";
import { collides, intersection } from "../../protocol/subject/match.ts";
import { afterPrefixes, hasRoutingPrefix, isLoopSubject } from "../../protocol/subject/reserved.ts";
import { allowsNamedSubjects } from "../permissions/named-subjects.ts";
import type { Permission, SharedFilters, SubjectFilter } from "../permissions/permission.ts";
import type { ReplyKeys } from "./reply-keys.ts";
import { ReplyTag } from "./reply-tag.ts";
import { actsOutside } from "./stream-headers.ts";

/** One rule of the configuration: its lists of subjects, and its location in the file. */
export interface RuleOptions {
  /** The rule's path in the configuration: `gateway.gateways[us].accounts.EU.export`. */
  readonly name: string;
  readonly permission: Permission;
}

/** The rules of both directions. A message must pass all rules of its direction. */
export interface DirectionRules {
  /** The rules for messages to the remote. */
  readonly out: readonly RuleOptions[];
  /** The rules for messages from the remote. */
  readonly in: readonly RuleOptions[];
}

/** The rules for one remote, or for all remotes that have no rules of their own. */
export interface RemoteRuleOptions extends DirectionRules {
  /** Additional rules for individual accounts. Accounts that are missing from the map do not cross at all. If
   *  it is null, all accounts have the same rules. */
  readonly accounts: ReadonlyMap<string, DirectionRules> | null;
  /** The path of the map in the configuration. */
  readonly accountsName: string;
}

export interface GatewayRuleOptions {
  /** The rules for remotes that have none of their own, including discovered remotes. If it is null,
   *  everything crosses. */
  readonly others: RemoteRuleOptions | null;
  readonly remotes: ReadonlyMap<string, RemoteRuleOptions>;
}

interface Rule {
  readonly name: string;
  readonly filter: SubjectFilter;
}

export class RuleHits {
  /** The number of denied messages by rule index, or null if none was denied. */
  #counts: number[] | null = null;
  /** The number of messages denied before the last reload, by rule name. */
  #earlier: ReadonlyMap<string, number> | null = null;
  /** The name of the rule that most recently denied a message, or "" if none has. */
  last = "";

  constructor(private readonly rules: SubjectRules) {}

  /** Counts messages that a rule denied. `rule` is a result of denyingRule(). The caller must use the
   *  returned object from now on: accounts without denied messages share one empty RuleHits, so the first
   *  denial creates a new object. */
  with(rule: number, messages: number): RuleHits {
    // Allocates only for the first denial.
    const own = this.#counts === null ? new RuleHits(this.rules) : this;
    // Allocates only for the first denial.
    own.#counts ??= this.rules.names.map(() => 0);
    own.#counts[rule]! += messages;
    own.last = this.rules.names[rule]!;
    return own;
  }

  /** Returns a RuleHits for the new `rules` that includes the counts so far. */
  under(rules: SubjectRules): RuleHits {
    if (this.#counts === null) return rules.noHits;
    const next = new RuleHits(rules);
    next.#counts = rules.names.map(() => 0);
    next.#earlier = new Map([...this.byRule()].filter(([, count]) => count > 0));
    next.last = this.last;
    return next;
  }

  get total(): number {
    let sum = 0;
    for (const count of this.#counts ?? []) sum += count;
    for (const count of this.#earlier?.values() ?? []) sum += count;
    return sum;
  }

  /** Returns the count of each rule by its name, including zeros. */
  byRule(): Map<string, number> {
    const counts = new Map(this.#earlier);
    for (const [i, name] of this.rules.names.entries())
      counts.set(name, (counts.get(name) ?? 0) + (this.#counts?.[i] ?? 0));
    return counts;
  }
}

/** The compiled rules for one account in one direction. */
export class SubjectRules {
  /** Whether nothing is denied or tagged, so that callers can skip the check. */
  readonly isOpen: boolean;
  readonly hasAllowList: boolean;
  /** The number of entries in all allow lists. allowedParts() compares a pattern with each of them. */
  readonly allowEntries: number;
  /** The rules of the other direction. */
  opposite: SubjectRules = this;
  /** The rules' names, by index. */
  readonly names: readonly string[];
  /** The empty counts of denied messages, which all accounts share until a rule denies one of their
   *  messages. */
  readonly noHits = new RuleHits(this);

  /** Whether the whole account is denied. */
  get isClosed(): boolean {
    return this.closed !== null;
  }

  /** `closed` is the name of the rule that denies the whole account, or null if there is none. `tag` is the
   *  reply tag for responses in this direction. It is null unless at least one direction has an allow
   *  list. */
  constructor(
    private readonly rules: readonly Rule[],
    private readonly closed: string | null,
    readonly tag: ReplyTag | null = null,
  ) {
    this.hasAllowList = hasAllowList(rules);
    this.allowEntries = rules.reduce(
      (sum, { filter }) => sum + (filter.toPermission().allow?.length ?? 0),
      0,
    );
    this.isOpen = closed === null && tag === null && rules.every(({ filter }) => filter.isOpen);
    this.names = closed === null ? rules.map(({ name }) => name) : [closed];
  }

  /** Whether these rules and `other` let the same messages and interest cross. Rule names are ignored. */
  isLike(other: SubjectRules): boolean {
    if (this.isOpen || this.isClosed) return this.isOpen ? other.isOpen : other.isClosed;
    const [own, others] = [this, other].map(({ rules }) => rules.map(({ filter }) => filter.toPermission()));
    return (this.tag === null) === (other.tag === null) && JSON.stringify(own) === JSON.stringify(others);
  }

  /** @hot Reports whether a message with this literal subject may cross. It is called for every message
   *  before it is sent to a gateway or accepted from one. A routing prefix is skipped, and the rest of the
   *  subject is checked. Otherwise a client could publish across the border to a denied subject, by naming
   *  that subject as the reply of a request. */
  passes(buf: Uint8Array, from: number, to: number): boolean {
    return this.isOpen || this.denyingRule(buf, from, to) < 0;
  }

  /** @hot Reports whether the subject has a valid reply tag for this direction. */
  hasTag(buf: Uint8Array, from: number, to: number): boolean {
    return this.tag !== null && this.tag.remove(buf, from, to) !== null;
  }

  /** Reports whether interest in this pattern may be sent. It may if at least one matching subject can
   *  cross. */
  allowsInterest(buf: Uint8Array, from: number, to: number): boolean {
    if (this.isOpen) return true;
    if (this.closed !== null) return false;
    if (!this.hasAllowList && (isLoopSubject(buf, from, to) || hasRoutingPrefix(buf, from, to))) return true;
    return this.rules.every(({ filter }) => filter.allowsInterest(buf, from, to));
  }

  /** Returns the intersections of a pattern with the allow lists, or null if the lists allow the whole
   *  pattern. If the intersections would exceed PARTS_BYTES_MAX, it returns the list entries that overlap the
   *  pattern instead. */
  allowedParts(buf: Uint8Array, from: number, to: number): string[] | null {
    if (this.#allowsAll(buf, from, to)) return null;
    const lists = this.rules.map(({ filter }) =>
      (filter.hasAllowList ? filter.toPermission().allow! : [">"]).filter((entry) => {
        const bytes = bytesOf(entry);
        return collides(bytes, 0, bytes.length, buf, from, to);
      }),
    );
    const isLong = lists.some((entries) => entries.length * (to - from) > PARTS_BYTES_MAX);
    return [...new Set(intersections(isLong ? ">" : textOf(buf, from, to), lists))];
  }

  #allowsAll(buf: Uint8Array, from: number, to: number): boolean {
    return this.rules.every(({ filter }) => filter.allowsAll(buf, from, to));
  }

  #isResponsePattern(buf: Uint8Array, from: number, to: number): boolean {
    return this.responsePatterns.some((own) => rangeEquals(buf, from, to, own));
  }

  /** Returns the patterns to advertise to the remote in place of this pattern, or null to advertise it
   *  unchanged. */
  advertisedParts(buf: Uint8Array, from: number, to: number): Uint8Array[] | null {
    const parts = this.hasAllowList ? this.allowedParts(buf, from, to) : null;
    if (parts === null || this.#isResponsePattern(buf, from, to)) return null;
    return parts.map(bytesOf).filter((part) => this.allowsInterest(part, 0, part.length));
  }

  /** Reports whether the remote gets `part` for a subscription to this pattern. Only entries that cover the
   *  part can produce it, so the others are not compared. Returns null if the answer depends on whether the
   *  pattern's parts exceed PARTS_BYTES_MAX, which only advertisedParts() can tell. */
  advertisesPart(pattern: Uint8Array, part: Uint8Array): boolean | null {
    const { length } = pattern;
    if (!this.allowsInterest(part, 0, part.length)) return false;
    if (this.#allowsAll(pattern, 0, length) || this.#isResponsePattern(pattern, 0, length))
      return rangeEquals(pattern, 0, length, part);
    const lists = this.rules.map(({ filter }) => filter.entriesCovering(part));
    const leadsToPart = (start: string): boolean => intersections(start, lists).includes(textOf(part));
    const isPart = leadsToPart(textOf(pattern));
    return this.allowEntries * length <= PARTS_BYTES_MAX || isPart === leadsToPart(">") ? isPart : null;
  }

  /** @hot Returns the index of the rule that denies a subject in the message's reply or headers, or -1 if
   *  none does. */
  ruleAgainstNamed(frame: Frame): number {
    if (this.isOpen || this.closed !== null) return -1;
    const isEntering = this.tag?.way === "in";
    // Run actsOutside first: it refuses oversized headers, so the later checks need not parse them.
    for (let i = 0; isEntering && i < this.rules.length; i++) {
      const { filter } = this.rules[i]!;
      if (!filter.hasAllowList) continue;
      if (actsOutside(filter, frame)) return i;
      // Deny traced messages: a trace would reveal accounts, clients and subscriptions behind the boundary.
      if (frame.headerBytes > 0 && frame.subjectHeaders().traceBits !== 0) return i;
    }
    for (let i = 0; i < this.rules.length; i++)
      if (!allowsNamedSubjects(this.rules[i]!.filter, frame, !isEntering)) return i;
    return -1;
  }

  /** @hot Returns the index of the rule that denies the subject, or -1 if none does. A response with a valid
   *  tag needs no entry in the allow list, but the deny list still applies to it. */
  denyingRule(buf: Uint8Array, from: number, to: number): number {
    if (this.closed !== null) return 0;
    const start = afterPrefixes(buf, from, to);
    const inbox = this.tag === null ? null : this.tag.remove(buf, start, to);
    for (let i = 0; i < this.rules.length; i++) {
      const { filter } = this.rules[i]!;
      if (inbox === null ? !filter.allows(buf, start, to) : filter.denies(inbox, 0, inbox.length)) return i;
    }
    return -1;
  }

  /** Like denyingRule(), but for a response whose tag has already been verified and removed. */
  ruleAgainstResponse(buf: Uint8Array, from: number, to: number): number {
    const start = afterPrefixes(buf, from, to);
    return this.isClosed ? 0 : this.rules.findIndex(({ filter }) => filter.denies(buf, start, to));
  }

  /** Returns an outgoing request's reply subject with the tag that its response will need. Returns null if
   *  the reply needs no tag or is not an inbox. Call it on the rules for messages to the remote. */
  tagLeaving(buf: Uint8Array, from: number, to: number): Uint8Array | null {
    const back = this.opposite;
    return !back.hasAllowList || back.passes(buf, from, to) ? null : (back.tag?.add(buf, from, to) ?? null);
  }

  /** Like tagLeaving(), but for an incoming request. Call it on the rules for messages from the remote. The
   *  reply is also tagged if the remote may not publish to it. Otherwise the remote could name one of our
   *  clients' inboxes as its reply, and have the response delivered there. */
  tagEntering(buf: Uint8Array, from: number, to: number): Uint8Array | null {
    const back = this.opposite;
    if (back.tag === null || (this.passes(buf, from, to) && back.passes(buf, from, to))) return null;
    return back.tag.add(buf, from, to);
  }

  /** The patterns of tagged responses, which we advertise in place of our interest in inboxes. Read it from
   *  the rules for messages from the remote. */
  get responsePatterns(): readonly Uint8Array[] {
    return this.hasAllowList ? (this.tag?.patterns ?? []) : [];
  }
}

/** Returns the intersections of a pattern with one entry of each list. */
function intersections(pattern: string, lists: readonly (readonly string[])[]): string[] {
  let parts = [pattern];
  for (const entries of lists)
    parts = parts.flatMap((part) => entries.flatMap((entry) => intersection(part, entry) ?? []));
  return parts;
}

function hasAllowList(rules: readonly Rule[]): boolean {
  return rules.some(({ filter }) => filter.hasAllowList);
}

export const OPEN_RULES = new SubjectRules([], null);

/** The rules of one remote, compiled for each account on first use. */
export class RemoteRules {
  /** The compiled rules for messages to the remote, by account. */
  readonly #known = new Map<number, SubjectRules>();
  #isRestricted: boolean | undefined;

  constructor(
    private readonly options: RemoteRuleOptions | null,
    private readonly core: RulesCore,
    private readonly regions: { readonly ownRegion: string; readonly region: string },
  ) {}

  /** Whether the remote has no rules at all. */
  get isEmpty(): boolean {
    return this.options === null;
  }

  /** Whether the remote is limited to a list of accounts, or has an allow list in any account. */
  get isRestricted(): boolean {
    const { options } = this;
    this.#isRestricted ??= options !== null && (options.accounts !== null || hasAnyAllowList(options));
    return this.#isRestricted;
  }

  /** Returns the rules for messages to the remote. */
  out(account: number): SubjectRules {
    if (this.options === null) return OPEN_RULES;
    let compiled = this.#known.get(account);
    if (compiled === undefined) {
      compiled = this.#compile(this.options, this.core.accounts.text(account));
      this.#known.set(account, compiled);
    }
    return compiled;
  }

  /** Whether the rules deny the whole account named buf[from, to). Unlike out(), it caches nothing. */
  closes(buf: Uint8Array, from: number, to: number): boolean {
    // Allocates only under a region's rules.
    return this.options?.accounts?.has(textOf(buf, from, to)) === false;
  }

  /** Returns the rules for messages from the remote. */
  in(account: number): SubjectRules {
    return this.out(account).opposite;
  }

  /** @cold */
  #compile(options: RemoteRuleOptions, account: string): SubjectRules {
    const own = options.accounts === null ? { in: [], out: [] } : options.accounts.get(account);
    if (own === undefined) return new SubjectRules([], options.accountsName);
    const listOf = (way: "in" | "out"): Rule[] =>
      [...options[way], ...own[way]].map(({ name, permission }) => ({
        name,
        filter: this.core.filters.of(permission),
      }));
    const lists = { in: listOf("in"), out: listOf("out") };
    const hasTags = hasAllowList(lists.in) || hasAllowList(lists.out);
    const compile = (way: "in" | "out"): SubjectRules => {
      const tag = hasTags ? new ReplyTag(this.core.replyKeys, { account, ...this.regions, way }) : null;
      return new SubjectRules(lists[way], null, tag);
    };
    const out = compile("out");
    out.opposite = compile("in");
    out.opposite.opposite = out;
    return out;
  }
}

interface RulesCore {
  readonly accounts: NameTable;
  readonly replyKeys: ReplyKeys;
  readonly filters: SharedFilters;
}

/** Returns the configured rules for another region's gateway, or null if everything crosses. */
export function configuredRules({ others, remotes }: GatewayRuleOptions, gateway: string) {
  return configuredFor(remotes, gateway) ?? others;
}

/** Reports whether these rules have an allow list, in any account and direction. */
export function hasAnyAllowList(options: RemoteRuleOptions | null): boolean {
  const all = options === null ? [] : [options, ...(options.accounts?.values() ?? [])];
  return all.some((each) => [...each.in, ...each.out].some(({ permission }) => permission.allow !== null));
}

/** The rules between the two sidecars of one region. They let no account cross, because both sidecars are
 *  connected to the same cluster, which already has the messages. */
const OWN_REGION: RemoteRuleOptions = { in: [], out: [], accounts: new Map(), accountsName: "gateway.name" };

/** Returns the rules of the remote with this name. */
export function rulesOf(
  {
    rules,
    identity,
  }: { readonly rules: GatewayRuleOptions; readonly identity: { readonly gateway: string } },
  gateway: string,
  core: RulesCore,
): RemoteRules {
  const regions = { ownRegion: regionOf(identity.gateway), region: regionOf(gateway) };
  if (isOwnRegion(identity.gateway, gateway)) return new RemoteRules(OWN_REGION, core, regions);
  return new RemoteRules(configuredRules(rules, gateway), core, regions);
}
