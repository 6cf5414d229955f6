// Rules for which subjects may cross to and from a remote cluster, for each account. nats-server has no such
// rules. Denied messages are counted under the rule's name; denied interest is never sent.

import { allowsNamedSubjects } from "../../accounts/named-subjects.ts";
import { type Permission, SubjectFilter } from "../../accounts/permission.ts";
import { bytesOf } from "../../lib/bytes.ts";
import type { NameTable } from "../../lib/intern.ts";
import { configuredFor, isOwnRegion } from "../../lib/region-name.ts";
import type { Frame } from "../../protocol/frame.ts";
import {
  behindPrefixes,
  isLoopSubject,
  isPrefixedSpace,
  isServiceReply,
} from "../../protocol/subject/reserved.ts";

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

const INBOXES = bytesOf("_INBOX.");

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
  /** True if nothing is denied: callers can skip the check. */
  readonly isOpen: boolean;
  /** Names of the rules, by index. */
  readonly names: readonly string[];
  /** Shared by accounts without denied messages. */
  readonly noHits = new RuleHits(this);

  /** True if nothing of the account crosses. */
  get isClosed(): boolean {
    return this.closed !== null;
  }

  /** `closed` is the name of the rule that denies the whole account; null if there is none. */
  constructor(
    private readonly rules: readonly Rule[],
    private readonly closed: string | null,
  ) {
    this.isOpen = closed === null && rules.every(({ filter }) => filter.isOpen);
    this.names = closed === null ? rules.map(({ name }) => name) : [closed];
  }

  /** @hot Reports whether a message with this literal subject may cross. It is called for every message
   *  before it is sent to a gateway or accepted from one. For a routed reply, the subject after the prefix
   *  counts, because any client can name a protected subject as its reply. */
  passes(buf: Uint8Array, from: number, to: number): boolean {
    if (this.isOpen) return true;
    if (this.closed !== null) return false;
    const start = behindPrefixes(buf, from, to);
    for (let i = 0; i < this.rules.length; i++)
      if (!passes(this.rules[i]!.filter, buf, start, to)) return false;
    return true;
  }

  /** Reports whether interest in this pattern may be sent: yes if any message that it matches might cross. */
  allowsInterest(buf: Uint8Array, from: number, to: number): boolean {
    if (this.isOpen) return true;
    if (this.closed !== null) return false;
    if (isLoopSubject(buf, from, to) || isPrefixedSpace(buf, from, to)) return true;
    return this.rules.every(({ filter }) => isAnswer(buf, from, to) || filter.allowsInterest(buf, from, to));
  }

  /** @hot Returns the index of the rule that denies another subject in the message; -1 if none does. */
  ruleAgainstNamed(frame: Frame): number {
    if (this.isOpen || this.closed !== null) return -1;
    for (let i = 0; i < this.rules.length; i++)
      if (!allowsNamedSubjects(this.rules[i]!.filter, frame)) return i;
    return -1;
  }

  /** Returns the index of the rule that denies the subject; -1 if none does. */
  denyingRule(buf: Uint8Array, from: number, to: number): number {
    if (this.closed !== null) return 0;
    const start = behindPrefixes(buf, from, to);
    return this.rules.findIndex(({ filter }) => !passes(filter, buf, start, to));
  }
}

/** Responses may cross wherever their requests do: inboxes need no entry in allow, but deny applies to
 *  them. */
function passes(filter: SubjectFilter, buf: Uint8Array, from: number, to: number): boolean {
  if (filter.allows(buf, from, to)) return true;
  return isAnswer(buf, from, to) && !filter.denies(buf, from, to);
}

function isAnswer(buf: Uint8Array, from: number, to: number): boolean {
  if (isServiceReply(buf, from, to)) return true;
  return to - from > INBOXES.length && INBOXES.every((byte, i) => buf[from + i] === byte);
}

const OPEN = new SubjectRules([], null);

/** The rules of one remote, compiled for each account on first use. */
export class RemoteRules {
  readonly #out = new Map<number, SubjectRules>();
  readonly #in = new Map<number, SubjectRules>();

  constructor(
    private readonly options: RemoteRuleOptions | null,
    private readonly accounts: NameTable,
  ) {}

  /** Returns the rules for messages to the remote. */
  out(account: number): SubjectRules {
    return this.#compiled(this.#out, account, "out");
  }

  /** Returns the rules for messages from the remote. */
  in(account: number): SubjectRules {
    return this.#compiled(this.#in, account, "in");
  }

  #compiled(known: Map<number, SubjectRules>, account: number, way: "in" | "out"): SubjectRules {
    const { options } = this;
    if (options === null) return OPEN;
    let compiled = known.get(account);
    if (compiled === undefined) {
      const name = this.accounts.text(account);
      const own = options.accounts === null ? { in: [], out: [] } : options.accounts.get(name);
      const rules = [...options[way], ...(own?.[way] ?? [])].map(({ name, permission }) => ({
        name,
        filter: new SubjectFilter(permission),
      }));
      compiled = new SubjectRules(rules, own === undefined ? options.accountsName : null);
      known.set(account, compiled);
    }
    return compiled;
  }
}

/** Returns the configured rules for one direction of a remote, for comparison. */
export function rulesFor(
  { others, remotes }: GatewayRuleOptions,
  gateway: string,
  way: "in" | "out",
): object {
  const options = configuredFor(remotes, gateway) ?? others;
  const accounts = options?.accounts ?? null;
  return {
    all: options?.[way] ?? [],
    accounts: accounts && new Map([...accounts].map(([name, own]) => [name, own[way]])),
  };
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
  accounts: NameTable,
): RemoteRules {
  if (isOwnRegion(identity.gateway, gateway)) return new RemoteRules(OWN_REGION, accounts);
  return new RemoteRules(configuredFor(rules.remotes, gateway) ?? rules.others, accounts);
}
