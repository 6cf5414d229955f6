// Rules for which subjects may cross to and from a remote cluster, for each account. nats-server has no such
// rules. Denied messages are counted under the rule's name; denied interest is never sent.
//
// `allow` is a boundary: besides the listed subjects, only responses pass it, by their tag (reply-tag.ts).
// `deny` is a filter of subjects.

import { allowsNamedSubjects } from "../../accounts/permissions/named-subjects.ts";
import type { Permission, SubjectFilter } from "../../accounts/permissions/permission.ts";
import { ReplyTag } from "../../border/reply-tag.ts";
import { actsOutside } from "../../border/stream-headers.ts";
import { bytesOf, rangeEquals, textOf } from "../../lib/bytes.ts";
import { PARTS_BYTES_MAX } from "../../lib/limits.ts";
import { configuredFor, isOwnRegion, regionOf } from "../../lib/region-name.ts";
import type { Frame } from "../../protocol/frame.ts";
import { collides, intersection } from "../../protocol/subject/match.ts";
import { behindPrefixes, isLoopSubject, isPrefixedSpace } from "../../protocol/subject/reserved.ts";
import type { SessionCore } from "../common/core.ts";

/** One rule of the configuration: lists of subjects, and where they are. */
export interface RuleOptions {
  /** The rule's path in the configuration: `gateway.gateways[us].accounts.EU.export`. */
  readonly name: string;
  readonly permission: Permission;
}

/** The rules of both directions. A message must pass all rules of its direction. */
export interface DirectionRules {
  /** For messages to the remote. */
  readonly out: readonly RuleOptions[];
  /** For messages from the remote. */
  readonly in: readonly RuleOptions[];
}

/** The rules of one remote, or of all remotes without their own. */
export interface RemoteRuleOptions extends DirectionRules {
  /** Additional rules for single accounts. If the map exists, accounts that it does not contain do not cross.
   *  null: the same rules for all accounts. */
  readonly accounts: ReadonlyMap<string, DirectionRules> | null;
  /** The path of the map in the configuration. */
  readonly accountsName: string;
}

export interface GatewayRuleOptions {
  /** For remotes without their own rules, including discovered ones; null: everything crosses. */
  readonly others: RemoteRuleOptions | null;
  readonly remotes: ReadonlyMap<string, RemoteRuleOptions>;
}

interface Rule {
  readonly name: string;
  readonly filter: SubjectFilter;
}

export class RuleHits {
  /** Messages by the index of the rule; null if none was denied. */
  #counts: number[] | null = null;
  #last = -1;

  constructor(private readonly rules: SubjectRules) {}

  /** Adds to the count and returns the object that holds it from now on: accounts without denied messages
   *  share `noHits` of their rules. `rule` is a result of `denyingRule`. */
  with(rule: number, messages: number): RuleHits {
    const own = this.#counts === null ? new RuleHits(this.rules) : this;
    own.#counts ??= this.rules.names.map(() => 0);
    own.#counts[rule]! += messages;
    own.#last = rule;
    return own;
  }

  get total(): number {
    let sum = 0;
    for (const count of this.#counts ?? []) sum += count;
    return sum;
  }

  /** The name of the rule that denied the last message; "" if there is none. */
  get last(): string {
    return this.rules.names[this.#last] ?? "";
  }

  /** Returns the count of each rule by its name, including zeros. */
  byRule(): Map<string, number> {
    return new Map(this.rules.names.map((name, i) => [name, this.#counts?.[i] ?? 0]));
  }
}

/** The compiled rules for one account in one direction. */
export class SubjectRules {
  /** True if nothing is denied or tagged: callers can skip the check. */
  readonly isOpen: boolean;
  readonly hasAllowList: boolean;
  /** The rules of the other direction. */
  opposite: SubjectRules = this;
  /** Names of the rules, by index. */
  readonly names: readonly string[];
  /** Shared by accounts without denied messages. */
  readonly noHits = new RuleHits(this);

  /** True if nothing of the account crosses. */
  get isClosed(): boolean {
    return this.closed !== null;
  }

  /** `closed` is the name of the rule that denies the whole account; null if there is none. `tag` is that of
   *  responses in this direction; null unless either direction has an allow list. */
  constructor(
    private readonly rules: readonly Rule[],
    private readonly closed: string | null,
    readonly tag: ReplyTag | null = null,
  ) {
    this.hasAllowList = hasAllowList(rules);
    this.isOpen = closed === null && tag === null && rules.every(({ filter }) => filter.isOpen);
    this.names = closed === null ? rules.map(({ name }) => name) : [closed];
  }

  /** @hot Reports whether a message with this literal subject may cross. It is called for every message
   *  before it is sent to a gateway or accepted from one. For a routed reply, the subject after the prefix
   *  counts, because any client can name a protected subject as its reply. */
  passes(buf: Uint8Array, from: number, to: number): boolean {
    return this.isOpen || this.denyingRule(buf, from, to) < 0;
  }

  /** @hot Reports whether the subject is that of a response with the tag of this direction. */
  hasTag(buf: Uint8Array, from: number, to: number): boolean {
    return this.tag !== null && this.tag.remove(buf, from, to) !== null;
  }

  /** Reports whether interest in this pattern may be sent: yes if any message that it matches might cross. */
  allowsInterest(buf: Uint8Array, from: number, to: number): boolean {
    if (this.isOpen) return true;
    if (this.closed !== null) return false;
    if (!this.hasAllowList && (isLoopSubject(buf, from, to) || isPrefixedSpace(buf, from, to))) return true;
    return this.rules.every(({ filter }) => filter.allowsInterest(buf, from, to));
  }

  /** Returns the parts of a pattern that the allow lists contain; null if they contain all of it. If the
   *  parts would exceed PARTS_BYTES_MAX, the entries that the pattern overlaps take their place. */
  allowedParts(buf: Uint8Array, from: number, to: number): string[] | null {
    if (this.rules.every(({ filter }) => filter.allowsAll(buf, from, to))) return null;
    const lists = this.rules.map(({ filter }) =>
      (filter.toPermission().allow ?? [">"]).filter((entry) => {
        const bytes = bytesOf(entry);
        return collides(bytes, 0, bytes.length, buf, from, to);
      }),
    );
    const isLong = lists.some((entries) => entries.length * (to - from) > PARTS_BYTES_MAX);
    let parts = [isLong ? ">" : textOf(buf, from, to)];
    for (const entries of lists)
      parts = parts.flatMap((part) => entries.flatMap((entry) => intersection(part, entry) ?? []));
    return [...new Set(parts)];
  }

  /** Returns what the remote learns in place of our interest in a pattern; null: the pattern itself. */
  advertisedParts(buf: Uint8Array, from: number, to: number): Uint8Array[] | null {
    const parts = this.hasAllowList ? this.allowedParts(buf, from, to) : null;
    if (parts === null || this.responsePatterns.some((own) => rangeEquals(buf, from, to, own))) return null;
    return parts.map(bytesOf).filter((part) => this.allowsInterest(part, 0, part.length));
  }

  /** @hot Returns the index of the rule that denies another subject in the message; -1 if none does. */
  ruleAgainstNamed(frame: Frame): number {
    if (this.isOpen || this.closed !== null) return -1;
    const isEntering = this.tag?.way === "in";
    // First, because it refuses headers that are too large for the other checks.
    for (let i = 0; isEntering && i < this.rules.length; i++) {
      const { filter } = this.rules[i]!;
      if (!filter.hasAllowList) continue;
      if (actsOutside(filter, frame)) return i;
      // The report of a trace names accounts, clients and subscriptions that are behind the boundary.
      if (frame.headerBytes > 0 && frame.subjectHeaders().traceBits !== 0) return i;
    }
    for (let i = 0; i < this.rules.length; i++)
      if (!allowsNamedSubjects(this.rules[i]!.filter, frame, !isEntering)) return i;
    return -1;
  }

  /** @hot Returns the index of the rule that denies the subject; -1 if none does. A response with its tag
   *  needs no entry in allow, but deny applies to it. */
  denyingRule(buf: Uint8Array, from: number, to: number): number {
    if (this.closed !== null) return 0;
    const start = behindPrefixes(buf, from, to);
    const inbox = this.tag === null ? null : this.tag.remove(buf, start, to);
    for (let i = 0; i < this.rules.length; i++) {
      const { filter } = this.rules[i]!;
      if (inbox === null ? !filter.allows(buf, start, to) : filter.denies(inbox, 0, inbox.length)) return i;
    }
    return -1;
  }

  /** Of the rules for messages to the remote: returns a request's reply with the tag that its response needs;
   *  null if it needs none, or is no inbox. */
  tagLeaving(buf: Uint8Array, from: number, to: number): Uint8Array | null {
    const back = this.opposite;
    return !back.hasAllowList || back.passes(buf, from, to) ? null : (back.tag?.add(buf, from, to) ?? null);
  }

  /** The same for messages from the remote. Here the tag also keeps a response from the inboxes of our own
   *  clients, to which the remote may not publish. */
  tagEntering(buf: Uint8Array, from: number, to: number): Uint8Array | null {
    const back = this.opposite;
    if (back.tag === null || (this.passes(buf, from, to) && back.passes(buf, from, to))) return null;
    return back.tag.add(buf, from, to);
  }

  /** Of the rules for messages from the remote: our interest in responses, in place of that in inboxes. */
  get responsePatterns(): readonly Uint8Array[] {
    return this.hasAllowList ? (this.tag?.patterns ?? []) : [];
  }
}

function hasAllowList(rules: readonly Rule[]): boolean {
  return rules.some(({ filter }) => filter.hasAllowList);
}

export const OPEN_RULES = new SubjectRules([], null);

/** The rules of one remote, compiled for each account on first use. */
export class RemoteRules {
  /** Those for messages to the remote. */
  readonly #known = new Map<number, SubjectRules>();

  constructor(
    private readonly options: RemoteRuleOptions | null,
    private readonly core: RulesCore,
    private readonly regions: { readonly ownRegion: string; readonly region: string },
  ) {}

  /** Whether the remote has no rules at all. */
  get isEmpty(): boolean {
    return this.options === null;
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

  /** Whether nothing of the account with the name buf[from, to) crosses. Unlike out(), it stores nothing. */
  closes(buf: Uint8Array, from: number, to: number): boolean {
    return this.options?.accounts?.has(textOf(buf, from, to)) === false;
  }

  /** Returns the rules for messages from the remote. */
  in(account: number): SubjectRules {
    return this.out(account).opposite;
  }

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

type RulesCore = Pick<SessionCore, "accounts" | "replyKeys" | "filters">;

/** Returns the rules for a gateway of another region; null if everything crosses. */
export function configuredRules({ others, remotes }: GatewayRuleOptions, gateway: string) {
  return configuredFor(remotes, gateway) ?? others;
}

/** Reports whether these rules have an allow list, in any account and direction. */
export function hasAnyAllowList(options: RemoteRuleOptions | null): boolean {
  const all = options === null ? [] : [options, ...(options.accounts?.values() ?? [])];
  return all.some((each) => [...each.in, ...each.out].some(({ permission }) => permission.allow !== null));
}

/** Returns the configured rules on which one direction of a remote depends, for comparison. With an allow
 *  list, these are the rules of both directions. */
export function rulesFor(rules: GatewayRuleOptions, gateway: string, way: "in" | "out"): object {
  const options = configuredRules(rules, gateway);
  const accounts = options?.accounts ?? null;
  const ways = hasAnyAllowList(options) ? (["in", "out"] as const) : [way];
  return ways.map((each) => ({
    all: options?.[each] ?? [],
    accounts: accounts && new Map([...accounts].map(([name, own]) => [name, own[each]])),
  }));
}

/** Rule 10: no account crosses between the servers of one region. Both are connected to the same cluster. */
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
