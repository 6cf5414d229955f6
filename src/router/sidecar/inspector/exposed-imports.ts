// Finds imports through which a region can reach a subject that the exporting account's rules block. An
// imported message belongs to the importing account, so only that account's rules apply to it.
// See docs/develop/decisions/0029-imports-of-the-cluster.md.

import type { DirectionRules, RemoteRuleOptions, RuleOptions } from "../../../access/border/rules.ts";
import type { SharedFilters } from "../../../access/permissions/permission.ts";
import { bytesOf } from "../../../lib/bytes.ts";
import { intersection } from "../../../protocol/subject/match.ts";
import type { InspectedImport } from "./account-details.ts";

/** The maximum number of comparisons for the imports of one account, which tenants may write themselves.
 *  No message is forwarded meanwhile, so the search gives up beyond this number. */
const COMPARISONS_MAX = 50_000;
/** A longer pattern counts as several comparisons. */
const CHARACTERS_PER_COMPARISON = 64;

export interface ExposedImport {
  readonly region: string;
  /** The import, with the local name of its exporter. */
  readonly entry: InspectedImport;
  /** A pattern in the exporting account that matches exposed subjects. */
  readonly exposed: string;
}

/** "unchecked" means that the search has reached COMPARISONS_MAX. */
export type Exposure = ExposedImport | "unchecked" | null;

/** Returns the first of the account's imports that exposes a subject. `regions` names a region for each set
 *  of rules. The account and the imports' exporters must have their local names. */
export function findExposure(
  account: string,
  imports: readonly InspectedImport[],
  regions: ReadonlyMap<RemoteRuleOptions, string>,
  filters: SharedFilters,
): Exposure {
  const search = new Search(filters);
  for (const [rules, region] of regions) {
    const importer = rulesOfAccount(rules, account);
    if (importer === null) continue;
    for (const entry of imports) {
      const exposed = search.exposedBy(entry, rulesOfAccount(rules, entry.exporter) ?? CLOSED, importer);
      if (search.isExhausted) return "unchecked";
      if (exposed !== null) return { region, entry, exposed };
    }
  }
  return null;
}

const NOTHING: RuleOptions = { name: "", permission: { allow: [], deny: [] } };
/** The equivalent of leaving an account out of `accounts`. */
const CLOSED: DirectionRules = { in: [NOTHING], out: [NOTHING] };

/** Returns null if the account does not cross to the region. */
function rulesOfAccount(rules: RemoteRuleOptions, account: string): DirectionRules | null {
  if (rules.accounts === null) return rules;
  const own = rules.accounts.get(account);
  return own === undefined ? null : { in: [...rules.in, ...own.in], out: [...rules.out, ...own.out] };
}

class Search {
  #comparisons = 0;

  constructor(private readonly filters: SharedFilters) {}

  /** Once this is true, the results of exposedBy() are incomplete. */
  get isExhausted(): boolean {
    return this.#comparisons > COMPARISONS_MAX;
  }

  /** Returns a pattern with subjects that the exporter's rules block and the importer's admit, or null if
   *  there are none. The importer must match the exporter's kind of rule: a `deny` list is enough for what
   *  the exporter only filters, but not for what lies outside the exporter's boundary. */
  exposedBy(entry: InspectedImport, exporter: DirectionRules, importer: DirectionRules): string | null {
    const { type, subject, source } = entry;
    // A stream's messages leave for the region, and a service's requests arrive from it.
    const way = type === "stream" ? "out" : "in";
    if (!this.#spend(subject.length + source.length, 1)) return null;
    const isProtected = this.#isBoundary(exporter);
    if (isProtected && !this.#isBoundary(importer) && !this.#allowsAll(exporter[way], source)) return source;
    for (const admitted of this.#allowedParts(importer[way], subject)) {
      const original = renamed(admitted, subject, source);
      const isFiltered = !isProtected && this.#deniesAll(importer[way], admitted);
      if (!isFiltered && !this.#allowsAll(exporter[way], original)) return original;
      const denied = exporter[way].flatMap(({ permission }) => this.#partsOf(original, permission.deny));
      const missed = denied.find((part) => !this.#deniesAll(importer[way], renamed(part, source, subject)));
      if (missed !== undefined) return missed;
      if (this.isExhausted) break;
    }
    return null;
  }

  /** Both directions need an allow list. With an open direction, a region can either send requests to the
   *  account's JetStream, or subscribe to its inboxes. */
  #isBoundary(rules: DirectionRules): boolean {
    return [rules.in, rules.out].every((way) =>
      way.some(({ permission }) => this.filters.of(permission).hasAllowList),
    );
  }

  #allowsAll(rules: readonly RuleOptions[], pattern: string): boolean {
    const bytes = bytesOf(pattern);
    this.#spend(pattern.length, 1);
    return rules.every(({ permission }) => this.filters.of(permission).allowsAll(bytes, 0, bytes.length));
  }

  #deniesAll(rules: readonly RuleOptions[], pattern: string): boolean {
    const bytes = bytesOf(pattern);
    this.#spend(pattern.length, 1);
    return rules.some(({ permission }) => this.filters.of(permission).deniesAll(bytes, 0, bytes.length));
  }

  #allowedParts(rules: readonly RuleOptions[], pattern: string): string[] {
    let parts = [pattern];
    for (const { permission } of rules)
      parts = parts.flatMap((part) => this.#partsOf(part, permission.allow ?? [">"]));
    return parts;
  }

  #partsOf(pattern: string, entries: readonly string[]): string[] {
    if (!this.#spend(pattern.length, entries.length)) return [];
    return entries.flatMap((entry) => intersection(pattern, entry) ?? []);
  }

  /** Counts comparisons with a pattern of this length. Returns false if they exceed the limit. */
  #spend(characters: number, comparisons: number): boolean {
    this.#comparisons += comparisons * Math.ceil(characters / CHARACTERS_PER_COMPARISON);
    return !this.isExhausted;
  }
}

/** Translates `part`, a pattern within `from`, to the other side of an import that renames `from` to `to` or
 *  back. An import may reorder its `*` tokens, and nats-server does not report their order. If there are
 *  several, the result therefore keeps them as wildcards, and may be wider than the true one. */
function renamed(part: string, from: string, to: string): string {
  if (from === to) return part;
  const [tokens, places] = [part.split("."), from.split(".")];
  const stars = tokens.filter((_, at) => places[at] === "*");
  const star = stars.length === 1 ? stars[0]! : "*";
  const tail = places.at(-1) === ">" ? tokens.slice(places.length - 1).join(".") : ">";
  return to
    .split(".")
    .map((token) => (token === "*" ? star : token === ">" ? tail : token))
    .join(".");
}
