// Predicts the effect of new rules on the counted traffic, for `isthmus plan`. A row records a pattern and
// not its subjects, so a prediction is certain only if the change affects the whole pattern.

import { isDeepStrictEqual } from "node:util";
import {
  configuredRules,
  type GatewayRuleOptions,
  type RemoteRuleOptions,
  type RuleOptions,
} from "../../../access/border/rules.ts";
import type { Permission, SharedFilters } from "../../../access/permissions/permission.ts";
import { type GatewayOptions, isRemoved } from "../../../connection/gateway/options.ts";
import { isOwnRegion, regionOf } from "../../../lib/region-name.ts";
import { INBOX_PREFIXES } from "../../../protocol/subject/reserved.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import type { RuleTrial, TriedRow, Uncertainty } from "../../api/shapes/rule-trial.ts";
import {
  type CountingServer,
  DIRECTIONS,
  type TrafficDirection,
  type TrafficRow,
  type Trafficz,
} from "../../api/shapes/trafficz.ts";
import { subjectKeyOf, sumOfVolumes } from "../../api/traffic.ts";
import { countingServerOf } from "./report.ts";
import {
  anyStricterRule,
  denyLists,
  passesAll,
  passingParts,
  type Rule,
  type Rules,
  stricterRule,
} from "./rule-comparison.ts";

export interface RuleChange {
  readonly before: GatewayRuleOptions;
  readonly after: GatewayRuleOptions;
  /** The gateway names by region: each server of a region can have rules of its own. */
  readonly gateways: ReadonlyMap<string, readonly string[]>;
  /** A tunnel's system account, to which no rule applies. It is null for a router. */
  readonly exemptAccount: string | null;
  readonly filters: SharedFilters;
}

export type TrialResult = Pick<RuleTrial, "tightens" | "loosens" | "stopped" | "allowed">;

/** The rules of one gateway, direction and account. */
interface ChangedRules {
  readonly before: Rules;
  readonly after: Rules;
}

type Effect = Pick<TriedRow, "rule" | "unsure" | "example">;

/** The rule for an account that a region's `accounts` does not list: everything is denied. */
const CLOSED: Permission = { allow: null, deny: [">"] };

/** The counted traffic of the last hour. */
type CountedHour = Omit<CountingServer, "server_name"> &
  Pick<Trafficz, "enabled" | "seconds" | "totals" | "rows">;

type NextRules = Pick<GatewayOptions, "rules" | "remotes">;

export function changesRules({ regions: { options } }: AnyCore, next: NextRules | null): next is NextRules {
  return options !== null && next !== null && !isDeepStrictEqual(options.rules, next.rules);
}

/** Tries the rules of a new `gateway` block. Yields after each short step, so that the caller can forward
 *  messages in between. */
export function* ruleTrialOf(core: AnyCore, hour: CountedHour, next: NextRules): Generator<void, RuleTrial> {
  const present = core.regions.options!;
  const { enabled, seconds, totals, rows, tunnels, missing = [], without_tunnel = [] } = hour;
  // Include regions that have counted traffic, even if the server does not dial them now.
  const dialed = Map.groupBy(core.regions.remotes.keys(), regionOf);
  const regions = [...new Set([...dialed.keys(), ...rows.map(({ region }) => region)])].filter(
    (region) => !isOwnRegion(present.identity.gateway, region) && !isRemoved(present, next, region),
  );
  const gateways = new Map(regions.map((region) => [region, dialed.get(region) ?? [region]]));
  const result = yield* tryRules(rows, changeTo(core, next.rules, gateways));
  const { messages } = sumOfVolumes(Object.values(totals));
  const ofRegion = tunnels === undefined ? {} : { tunnels, missing, without_tunnel };
  return { ...countingServerOf(core), ...ofRegion, enabled, seconds, messages, ...result };
}

/** Whether a gateway of `region` could subscribe to all of the row's subjects. It is always false for a
 *  gateway that claims to belong to our own region. */
export function isVisibleTo(
  core: AnyCore,
  region: string,
  { region: other, direction, account, pattern, verdict }: TrafficRow,
): boolean {
  const { options, own } = core.regions;
  // Gateways never forward the messages of a third region.
  if (verdict === "denied" || region === own || (direction === "inbound" && other !== region)) return false;
  const change = changeTo(core, options!.rules, new Map([[region, [region]]]));
  return passesAll(pattern, rulesFor({ region, direction: "outbound", account }, change)[0]!.before);
}

function changeTo(core: AnyCore, after: GatewayRuleOptions, gateways: RuleChange["gateways"]): RuleChange {
  const { options, exemptAccount } = core.regions;
  return { before: options!.rules, after, gateways, exemptAccount, filters: core.filters };
}

/** Predicts which rows the change would stop, and which denied rows it would allow. */
export function* tryRules(rows: readonly TrafficRow[], change: RuleChange): Generator<void, TrialResult> {
  const tried = { stopped: new Map<string, TriedRow>(), allowed: new Map<string, TriedRow>() };
  let [tightens, loosens] = [false, false];
  for (const region of change.gateways.keys()) {
    for (const direction of DIRECTIONS) {
      const link = yield* changeOfLink(change, region, direction);
      tightens ||= link.tightened !== undefined;
      loosens ||= link.loosened !== undefined;
      if (link.tightened === undefined && link.loosened === undefined) continue;
      for (const row of rows.filter((each) => each.region === region && each.direction === direction)) {
        const isDenied = row.verdict === "denied";
        const effect =
          row.account === ""
            ? uncertain(isDenied ? link.loosened : link.tightened, "remainder")
            : effectAtRegion(row, change);
        if (effect !== null) add(isDenied ? tried.allowed : tried.stopped, row, effect);
        yield;
      }
    }
  }
  return { tightens, loosens, stopped: sorted(tried.stopped), allowed: sorted(tried.allowed) };
}

/** Compares the link's current and new rules in all accounts. Finds a new rule that denies a subject which is
 *  allowed now, and a current rule that denies a subject which would be allowed. */
function* changeOfLink(change: RuleChange, region: string, direction: TrafficDirection) {
  const named = change.gateways
    .get(region)!
    .flatMap((gateway) => [change.before, change.after].map((rules) => configuredRules(rules, gateway)))
    .flatMap((remote) => [...(remote?.accounts?.keys() ?? [])]);
  let tightened: Rule | undefined;
  let loosened: Rule | undefined;
  // "" stands for the accounts that no rule names.
  for (const account of new Set(["", ...named])) {
    for (const { before, after } of rulesFor({ region, direction, account }, change)) {
      if (isDeepStrictEqual(before, after)) continue;
      tightened ??= anyStricterRule(before, after);
      loosened ??= anyStricterRule(after, before);
    }
    yield;
  }
  return { tightened, loosened };
}

/** Returns the rules of each gateway of the region. */
function rulesFor(
  { region, direction, account }: Pick<TrafficRow, "region" | "direction" | "account">,
  { before, after, gateways, exemptAccount, filters }: RuleChange,
): ChangedRules[] {
  const way = direction === "outbound" ? "out" : "in";
  const listOf = (remote: RemoteRuleOptions | null): readonly RuleOptions[] => {
    if (remote === null || account === exemptAccount) return [];
    if (remote.accounts === null) return remote[way];
    const own = remote.accounts.get(account);
    return own ? [...remote[way], ...own[way]] : [{ name: remote.accountsName, permission: CLOSED }];
  };
  const compiled = (rules: GatewayRuleOptions, gateway: string): Rules =>
    listOf(configuredRules(rules, gateway)).map(({ name, permission }) => ({
      name,
      ...permission,
      filter: filters.of(permission),
    }));
  return gateways
    .get(region)!
    .map((gateway) => ({ before: compiled(before, gateway), after: compiled(after, gateway) }));
}

/** Returns how the new rules would affect the row. A row does not say which of the region's gateways it
 *  crossed, so the effect is certain only if it is certain for all of them. */
function effectAtRegion(row: TrafficRow, change: RuleChange): Effect | null {
  const effectOn = row.verdict === "denied" ? effectOnDenied : effectOnSent;
  const effects = rulesFor(row, change).map((rules) => effectOn(row, rules));
  const first = effects.find((effect) => effect !== null) ?? null;
  if (first === null || effects.every((effect) => effect !== null && effect.unsure === undefined))
    return first;
  return { unsure: "pattern", ...first };
}

/** Returns how the new rules would stop the row; null if they would not. */
function effectOnSent(row: TrafficRow, { before, after }: ChangedRules): Effect | null {
  const { pattern } = row;
  // A response to a request that has crossed is exempt from allow lists. So only a deny list is certain to
  // stop messages to an inbox.
  const [wide, narrow] = isInbox(row) ? [denyLists(before), denyLists(after)] : [before, after];
  const rule = stricterRule(pattern, wide, narrow);
  if (rule === undefined)
    return isInbox(row) ? uncertain(stricterRule(pattern, before, after), "inbox") : null;
  const isAll = passingParts(pattern, [...wide, ...narrow]).length === 0;
  return isAll ? { rule: rule.name } : partly(row, rule, wide, narrow);
}

/** Returns how the new rules would let the row through; null if they would not. */
function effectOnDenied(row: TrafficRow, { before, after }: ChangedRules): Effect | null {
  const { pattern } = row;
  const rule = stricterRule(pattern, after, before);
  if (rule !== undefined)
    return passesAll(pattern, after) ? { rule: rule.name } : partly(row, rule, after, before);
  if (passesAll(pattern, [...before, ...after])) return uncertain(anyStricterRule(after, before), "named");
  return isInbox(row) ? uncertain(stricterRule(pattern, denyLists(after), denyLists(before)), "inbox") : null;
}

function uncertain(rule: Rule | undefined, unsure: Uncertainty): Effect | null {
  return rule === undefined ? null : { rule: rule.name, unsure };
}

function partly({ example }: TrafficRow, { name }: Rule, wide: Rules, narrow: Rules): Effect {
  const isAffected = example !== undefined && stricterRule(example, wide, narrow) !== undefined;
  return { rule: name, unsure: "pattern", ...(isAffected ? { example } : {}) };
}

function isInbox({ pattern }: TrafficRow): boolean {
  return INBOX_PREFIXES.some((prefix) => pattern.startsWith(prefix));
}

/** Adds a row to `tried`, and merges the sent and the dropped messages of one pattern. */
function add(tried: Map<string, TriedRow>, row: TrafficRow, effect: Effect): void {
  const { verdict, share, cost, example, ...counted } = row;
  const known = tried.get(subjectKeyOf(row));
  const [messages, bytes] = [row.messages + (known?.messages ?? 0), row.bytes + (known?.bytes ?? 0)];
  tried.set(subjectKeyOf(row), { ...known, ...counted, ...effect, messages, bytes });
}

function sorted(tried: Map<string, TriedRow>): TriedRow[] {
  const doubt = ({ unsure }: TriedRow): number => (unsure === undefined ? 0 : 1);
  return [...tried.values()].sort((a, b) => doubt(a) - doubt(b) || b.messages - a.messages);
}
