// Computes the rights of a user who was signed by a scoped signing key. It expands the placeholders in the
// key's template with the names and tags of the user and the account. Source: client-and-auth.md §4.2.

import type { Permission } from "../permissions/permission.ts";
import type { AccountClaims, UserClaims } from "./claims.ts";
import { TEMPLATE_CHARACTERS_MAX, TEMPLATE_SUBJECTS_MAX } from "./limits.ts";
import { isRefusal, type JwtRefusal, quoted, refuse } from "./refusal.ts";
import type { UserRights } from "./rights.ts";
import { isSubject } from "./subject-rules.ts";

/** Expands a template. Fails if a placeholder is unknown, or if a deny entry cannot be expanded to valid
 *  subjects. */
export function expandTemplate(
  template: UserRights,
  user: UserClaims,
  account: AccountClaims,
): UserRights | JwtRefusal {
  const publish = permission(template.permissions.publish, user, account);
  if (isRefusal(publish)) return publish;
  const subscribe = permission(template.permissions.subscribe, user, account);
  if (isRefusal(subscribe)) return subscribe;
  return { ...template, permissions: { ...template.permissions, publish, subscribe } };
}

/** Expands one permission. If all entries of its allow list are dropped, everything is denied. */
function permission(
  { allow, deny }: Permission,
  user: UserClaims,
  account: AccountClaims,
): Permission | JwtRefusal {
  const allowed = allow === null ? [] : expandEntries(allow, user, account, false);
  if (isRefusal(allowed)) return allowed;
  const denied = expandEntries(deny, user, account, true);
  if (isRefusal(denied)) return denied;
  const isLost = allow !== null && allow.length > 0 && allowed.length === 0;
  return { allow: allow === null ? null : allowed, deny: isLost ? [...denied, ">"] : denied };
}

const PLACEHOLDER = /\{\{([^}]+)\}\}/g;
const hasPlaceholder = (entry: string): boolean => entry.search(PLACEHOLDER) >= 0;

/**
 * An entry that expands to an invalid subject is dropped from an allow list, but is an error in a deny list.
 */
function expandEntries(
  list: readonly string[],
  user: UserClaims,
  account: AccountClaims,
  isDeny: boolean,
): readonly string[] | JwtRefusal {
  if (!list.some(hasPlaceholder)) return list;
  const filled: string[] = [];
  let characters = 0;
  for (const entry of list) {
    const places = placeholdersOf(entry, user, account, isDeny);
    if (isRefusal(places)) return places;
    const count = places.reduce((product, { values }) => product * values.length, 1);
    if (filled.length + count > TEMPLATE_SUBJECTS_MAX) return tooMany();
    for (let number = 0; number < count; number++) {
      const subject = combination(entry, places, number);
      characters += subject.length;
      if (characters > TEMPLATE_CHARACTERS_MAX) return tooMany();
      if (isSubject(subject)) filled.push(subject);
      else if (isDeny) return refuse("template", `${quoted(entry)} expands to an invalid subject`);
    }
  }
  return filled;
}

const tooMany = (): JwtRefusal => refuse("template", "a template expands to too many subjects");

interface Placeholder {
  /** The placeholder, including its braces. */
  readonly text: string;
  readonly values: readonly string[];
}

/** Returns the entry with its placeholders replaced by the combination of values that has this index. The
 *  last placeholder varies fastest. */
function combination(entry: string, places: readonly Placeholder[], number: number): string {
  let rest = number;
  const chosen = places.map(() => "");
  for (let i = places.length - 1; i >= 0; i--) {
    const { values } = places[i]!;
    chosen[i] = values[rest % values.length]!;
    rest = Math.floor(rest / values.length);
  }
  return places.reduce((subject, { text }, i) => subject.replaceAll(text, () => chosen[i]!), entry);
}

/** A value that makes every subject invalid, so that the entry is dropped. */
const NOTHING = [" "];

function placeholdersOf(
  entry: string,
  user: UserClaims,
  account: AccountClaims,
  isDeny: boolean,
): readonly Placeholder[] | JwtRefusal {
  const places: Placeholder[] = [];
  let count = 1;
  for (const [text, inner = ""] of entry.matchAll(PLACEHOLDER)) {
    const values = valuesOf(inner.trim(), user, account);
    if (values === null) return refuse("template", `${quoted(text)} in ${quoted(entry)} is not defined`);
    if (values.length === 0 && isDeny) return refuse("template", `no tag for ${quoted(text)}`);
    const found = values.length === 0 ? NOTHING : values;
    count *= found.length;
    if (count > TEMPLATE_SUBJECTS_MAX) return tooMany();
    places.push({ text, values: found });
  }
  return places;
}

const TAG = /^(account-)?tag\((.*)\)$/i;

/** Returns null for an unknown function. */
function valuesOf(call: string, user: UserClaims, account: AccountClaims): readonly string[] | null {
  switch (call.toLowerCase()) {
    case "name()":
      return [user.name];
    case "subject()":
      return [user.subject];
    case "account-name()":
      return [account.name];
    case "account-subject()":
      return [account.subject];
  }
  const tag = TAG.exec(call);
  if (tag === null) return null;
  // nats-server knows these two functions in any case, but finds the tag only if they are in lowercase.
  if (!call.startsWith("tag(") && !call.startsWith("account-tag(")) return [];
  const prefix = `${tag[2]!.toLowerCase()}:`;
  const tags = tag[1] === undefined ? user.tags : account.tags;
  return tags.filter((each) => each.startsWith(prefix)).map((each) => each.slice(prefix.length));
}
