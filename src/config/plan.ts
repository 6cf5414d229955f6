// Works out what a reload would change, by comparing two configurations key by key. The schema declares the
// effect of changing each key. A plan names keys but never values, because some values are secrets.

import { isDeepStrictEqual } from "node:util";
import { type Configuration, SETTINGS } from "./blocks/config.ts";
import type { Loaded } from "./read/read.ts";
import type { Diagnostic } from "./schema/diagnostic.ts";
import { alternativeOf, type BlockKind, defaultOf, type Key, type ValueKind } from "./schema/schema.ts";

/** When a change takes effect: immediately, for new connections only, or after a restart. */
export type Effect = "now" | "later" | "restart";

export interface Change {
  /** The key, such as `gateway.gateways[west].url`, or the name of a file. */
  readonly key: string;
  readonly what: "added" | "removed" | "changed";
  readonly effect: Effect;
  /** What the change does to open connections, such as "reconnects all routes", or "" if it does nothing. */
  readonly touches: string;
}

/** What a reload did, as the admin socket returns it. */
export interface AppliedPlan {
  readonly changes: readonly Change[];
  /** The standby that took over before the reload, if any. */
  readonly yielded_to?: string;
  /** Explains why no standby took over. It is present only if the reload therefore interrupted messages. */
  readonly warning?: string;
  /** The warnings that the previous configuration did not have. It is absent if there are none. */
  readonly new_warnings?: readonly Diagnostic[];
}

/**
 * Keys whose change needs a restart, and whose value may come from another key or from a file. A plan
 * compares their effective values, not the text in the configuration.
 */
const IN_USE: Readonly<Record<string, (configuration: Configuration) => unknown>> = {
  "cluster.name": ({ clusterName }) => clusterName ?? undefined,
  system_account: ({ accounts }) => accounts.systemAccount,
  operator: ({ accounts }) => accounts.operator?.trust.operators,
};

/**
 * Matches the keys that move, add or remove a listener for clients or leaf nodes. The servers of a cluster
 * exchange these addresses only when a route is opened, and would go on advertising the old ones.
 */
const ANNOUNCED_ON_ROUTES = /^((leafnodes|websocket)\.)?(host|port|listen)$|^(leafnodes|websocket)$/;

/** Returns the changed keys, and then the files that both configurations name and whose content differs. */
export function planOf(before: Loaded, after: Loaded): Change[] {
  const inUse = Object.entries(IN_USE).flatMap(([key, valueIn]) => {
    const [one, other] = [valueIn(before.configuration), valueIn(after.configuration)];
    return isDeepStrictEqual(one, other)
      ? []
      : [changeOf(one, other, { key, effect: "restart", touches: "" })];
  });
  const keys = compareKeys(SETTINGS, before.settings, after.settings, {
    key: "",
    effect: "now",
    touches: "",
  }).map((change): Change => {
    const isAnnounced = before.configuration.cluster !== null && ANNOUNCED_ON_ROUTES.test(change.key);
    return isAnnounced ? { ...change, effect: "restart", touches: "" } : change;
  });
  const files = [...after.files]
    .filter(([file, digest]) => before.files.has(file) && before.files.get(file) !== digest)
    .map(([file]): Change => ({ key: file, what: "changed", effect: "now", touches: "" }));
  // Without `cluster.name`, the cluster takes the gateway's name, so do not list that change twice.
  const followsGateway =
    keys.some(({ key }) => key === "gateway.name") &&
    [before, after].every(({ settings }) => settings.cluster?.name === undefined);
  return [...inUse.filter(({ key }) => key !== "cluster.name" || !followsGateway), ...keys, ...files];
}

/** Returns the warnings that are new in `after`. It compares only their messages, because a warning's path
 *  changes when a list entry moves. */
export function newWarnings(before: readonly Diagnostic[], after: Loaded): Pick<AppliedPlan, "new_warnings"> {
  const known = new Set(before.map(({ message }) => message));
  const added = after.warnings.filter(({ message }) => !known.has(message));
  return added.length === 0 ? {} : { new_warnings: added };
}

/** Throws an Error that names the keys, if a reload cannot make these changes. */
export function requireReloadable(changes: readonly Change[]): void {
  const needRestart = changes.filter(({ effect }) => effect === "restart").map(({ key }) => key);
  if (needRestart.length === 0) return;
  throw new Error(`${needRestart.join(", ")} cannot be changed by a reload; restart the server`);
}

const EFFECTS: Record<Effect, string> = {
  now: "this applies at once",
  later: "this applies to new connections",
  restart: "this needs a restart",
};

/** Formats a change: `changed cluster.pool_size: this applies at once and reconnects all routes`. */
export function planLine({ key, what, effect, touches }: Change): string {
  return `${what.padEnd(7)} ${key}: ${EFFECTS[effect]}${touches === "" ? "" : ` and ${touches}`}`;
}

/** Returns the notice that this sidecar handed over to the server `active` before it reloaded. */
export function yieldLine(active: string): string {
  const effect = "the changes have no effect on messages until that server has them too";
  return `Yielded to "${active}": ${effect}. If it does not, change its file and reload it`;
}

/** The key that is being compared, and what its change would do. */
type ComparedKey = Omit<Change, "what"> & { readonly entries?: Key["entries"] };

/** Returns the changes between two values of a key. An absent value is passed as undefined. */
function compare(expected: ValueKind, one: unknown, other: unknown, at: ComparedKey): Change[] {
  if (isDeepStrictEqual(one, other)) return [];
  const whole = [changeOf(one, other, at)];
  const kind = alternativeOf(expected, one ?? other);
  if (kind !== alternativeOf(expected, other ?? one)) return whole;
  const isInBoth = one !== undefined && other !== undefined;
  if (kind.is === "block") {
    const inner = compareKeys(kind, one, other, at);
    if (isInBoth) return inner;
    // An added or removed block is one change, unless one of its keys needs a restart.
    const needRestart = inner.filter(({ effect }) => effect === "restart");
    return needRestart.length > 0 ? needRestart : whole;
  }
  if (kind.is !== "table" && (kind.is !== "list" || kind.nameOf === undefined)) return whole;
  const [before, after] = [entriesOf(kind, one), entriesOf(kind, other)];
  const inner = [...new Set([...after.keys(), ...before.keys()])].flatMap((name) => {
    const what = whatOf(before.get(name), after.get(name));
    const touches = what === "changed" ? at.touches : (at.entries?.[what] ?? at.touches);
    const here = { key: at.key + name, effect: at.effect, touches };
    return compare(kind.entry, before.get(name), after.get(name), here);
  });
  // Adding or removing an empty table is a change too: `accounts: {}` lets no account cross to a region.
  return isInBoth || inner.length > 0 ? inner : whole;
}

/** Compares two blocks key by key. An absent block is treated as a block of defaults. */
function compareKeys({ keys }: BlockKind, one: unknown, other: unknown, around: ComparedKey): Change[] {
  return Object.entries(keys).flatMap(([name, key]) => {
    const path = around.key === "" ? name : `${around.key}.${name}`;
    if (key.withoutEffect !== undefined || Object.hasOwn(IN_USE, path)) return [];
    const valueIn = (block: unknown): unknown =>
      block === undefined ? defaultOf(key.kind, key.default) : (block as Record<string, unknown>)[name];
    const here = { ...(effectOf(key) ?? around), key: path, entries: key.entries };
    return compare(key.kind, valueIn(one), valueIn(other), here);
  });
}

/** Returns the effect of changing this key; null if the key inherits it from the enclosing key. */
function effectOf({ restart, later, touches }: Key): Pick<Change, "effect" | "touches"> | null {
  if (restart || later) return { effect: restart ? "restart" : "later", touches: "" };
  return touches === undefined ? null : { effect: "now", touches };
}

/**
 * Returns the entries of a table or list, keyed by the suffix that each adds to the key's path: `.ORDERS`,
 * `[west]`, `[west #2]`.
 */
function entriesOf(kind: ValueKind, value: unknown): Map<string, unknown> {
  if (kind.is !== "list") return new Map(Object.entries(value ?? {}).map(([name, one]) => [`.${name}`, one]));
  const named = Map.groupBy((value ?? []) as never[], kind.nameOf!);
  const entries = new Map<string, unknown>();
  for (const [name, all] of named) {
    for (const [at, one] of all.entries()) entries.set(at === 0 ? `[${name}]` : `[${name} #${at + 1}]`, one);
  }
  return entries;
}

function changeOf(one: unknown, other: unknown, { key, effect, touches }: ComparedKey): Change {
  return { key, what: whatOf(one, other), effect, touches };
}

function whatOf(one: unknown, other: unknown): Change["what"] {
  if (one === undefined) return "added";
  return other === undefined ? "removed" : "changed";
}
