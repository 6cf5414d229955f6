// Detects that most of an account's messages have stopped crossing since a reload narrowed the rules of a
// region. It compares the rate of the forwarded messages before and after the reload. Counting denied
// messages would miss most of them: a rule also withholds the interest in its subjects, so those messages
// never reach this server.

import { configuredRules, type GatewayRuleOptions } from "../../access/border/rules.ts";
import type { Permission } from "../../access/permissions/permission.ts";
import type { Millis } from "../../lib/clock.ts";
import { regionOf } from "../../lib/region-name.ts";
import type { AnyCore } from "../../server/any-core.ts";
import type { Direction, GatewayAccount } from "../../server/statistics/region-connection.ts";

/** The rate before a reload is the median of up to this many samples, so that a burst does not raise it. */
const SAMPLES_MAX = 12;
/** The number of samples needed both before and after a reload. */
const SAMPLES_MIN = 2;
/** Series with fewer messages per second than this are not watched, because they can pause by chance. */
const RATE_MIN = 1;

/** How long stopped traffic is listed. We cannot tell a typo from an intended rule, so the entry must end by
 *  itself. This time is enough for an alert, and for a person to look. */
export const LISTED_MILLIS: Millis = 900_000;

export interface TrafficStop {
  readonly region: string;
  readonly direction: Direction;
  readonly account: string;
  /** Messages per second before the reload, and since. */
  readonly before: number;
  readonly after: number;
  readonly since: Millis;
}

/** The messages of one account to or from one region. */
interface Series extends Pick<TrafficStop, "region" | "direction" | "account"> {
  /** The gateway name under which the series' rules are looked up. */
  readonly gateway: string;
  /** Messages since the last sample. */
  messages: number;
  /** Messages per second in the last samples, oldest first. */
  rates: number[];
  /** Set when a reload narrows the series' rules: the series' rate before that reload, and the time. */
  narrowed: { readonly before: number; readonly since: Millis } | null;
}

export class StoppedTraffic {
  readonly #series = new Map<string, Series>();
  /** Each account's total of messages on one gateway connection, as of the last sample. */
  readonly #counted = new WeakMap<GatewayAccount, number>();
  /** The linkKey() of each connection that was open at the last sample. */
  #connections = new Map<object, string>();
  #rules: GatewayRuleOptions | undefined;
  #sampledAt: Millis;

  constructor(private readonly core: AnyCore) {
    this.#rules = core.regions.options?.rules;
    this.#sampledAt = core.now();
  }

  get all(): TrafficStop[] {
    return [...this.#series.values()].flatMap(({ region, direction, account, rates, narrowed }) => {
      if (narrowed === null || rates.length < SAMPLES_MIN) return [];
      return {
        region,
        direction,
        account,
        before: narrowed.before,
        after: medianOf(rates),
        since: narrowed.since,
      };
    });
  }

  /** Call it every five seconds. */
  sample(): void {
    const { core } = this;
    const [now, rules, rulesBefore] = [core.now(), core.regions.options?.rules, this.#rules];
    if (rules === undefined || rulesBefore === undefined || now === this.#sampledAt) return;
    const connectionsBefore = this.#connections;
    this.#count();
    const interrupted = new Set<string>();
    for (const [connection, link] of connectionsBefore)
      if (!this.#connections.has(connection)) interrupted.add(link);
    const regions = core.regions.states();
    for (const [key, series] of this.#series) {
      const rate = (1_000 * series.messages) / (now - this.#sampledAt);
      series.messages = 0;
      const [old, next] =
        rules === rulesBefore ? [[], []] : [listsOf(rulesBefore, series), listsOf(rules, series)];
      // A sample during which the rules changed counts neither as before nor as after the reload.
      if (isNarrower(next, old)) narrow(series, now);
      else if (series.narrowed !== null && isNarrower(old, next)) series.rates = [];
      else series.rates = [...series.rates.slice(1 - SAMPLES_MAX), rate];
      // Discard the rates if the link was interrupted or is down. The rate then falls because messages wait
      // for the link or take another server, not because of a rule.
      const isInterrupted = interrupted.has(linkKey(series));
      if (isInterrupted || regions.get(series.region)?.state !== "up") series.rates = [];
      // Forget a series that may have moved to another server. A sidecar's series move when it stops
      // forwarding. In a tunnel, a nats-server whose connection has closed may have reconnected through
      // another tunnel.
      const hasMoved = core.isTunnel ? isInterrupted : core.pair?.isForwarding === false;
      if (hasMoved || isOver(series, now)) this.#series.delete(key);
    }
    this.#rules = rules;
    this.#sampledAt = now;
  }

  #count(): void {
    const { core } = this;
    core.regions.updateCounts();
    this.#connections = new Map();
    for (const { gateway, direction, accounts, senders, session, tunneled } of core.regions.connections) {
      const region = regionOf(gateway);
      const link = linkKey({ region, direction });
      this.#connections.set(tunneled ?? session, link);
      for (const id of (direction === "outbound" ? senders : accounts).keys()) {
        const state = accounts.get(id)!;
        const messages = state.messages === 0 ? 0 : state.messages - (this.#counted.get(state) ?? 0);
        if (messages === 0) continue;
        this.#counted.set(state, state.messages);
        const account = core.accounts.text(id);
        if (account === core.regions.exemptAccount) continue;
        const series = { region, direction, account, gateway, messages: 0, rates: [], narrowed: null };
        this.#series.getOrInsert(`${link} ${account}`, series).messages += messages;
      }
    }
  }
}

/** Whether the series can be discarded because it is idle, has recovered, or has been listed for long
 *  enough. */
function isOver({ narrowed, rates }: Series, now: Millis): boolean {
  if (narrowed === null) return rates.every((rate) => rate === 0);
  const hasRecovered = rates.length >= SAMPLES_MIN && medianOf(rates) >= narrowed.before / 2;
  return hasRecovered || now - narrowed.since >= LISTED_MILLIS;
}

function narrow(series: Series, now: Millis): void {
  const before = series.narrowed?.before ?? (series.rates.length < SAMPLES_MIN ? 0 : medianOf(series.rates));
  if (before < RATE_MIN) return;
  series.narrowed = { before, since: now };
  series.rates = [];
}

function linkKey({ region, direction }: Pick<Series, "region" | "direction">): string {
  return `${direction} ${region}`;
}

/** Returns the permissions that apply to the series. A message must pass all of them. */
function listsOf(rules: GatewayRuleOptions, { gateway, direction, account }: Series): Permission[] {
  const ofRegion = configuredRules(rules, gateway);
  if (ofRegion === null) return [];
  const own = ofRegion.accounts?.get(account);
  if (ofRegion.accounts !== null && own === undefined) return [{ allow: [], deny: [] }];
  const way = direction === "outbound" ? "out" : "in";
  return [...ofRegion[way], ...(own?.[way] ?? [])].map(({ permission }) => permission);
}

/** Whether `next` may deny a subject that `old` allows. Patterns are compared as texts. */
function isNarrower(next: readonly Permission[], old: readonly Permission[]): boolean {
  const denied = new Set(old.flatMap(({ deny }) => deny));
  const allowed = old.flatMap(({ allow }) => (allow === null ? [] : new Set(allow)));
  return next.some(({ allow, deny }) => {
    const patterns = allow && new Set(allow);
    const allowsLess = patterns !== null && !allowed.some((list) => list.isSubsetOf(patterns));
    return allowsLess || deny.some((pattern) => !denied.has(pattern));
  });
}

/** Returns the median. For an even number of rates, it is the lower of the two middle ones. */
function medianOf(rates: readonly number[]): number {
  return rates.toSorted((a, b) => a - b)[(rates.length - 1) >> 1]!;
}
