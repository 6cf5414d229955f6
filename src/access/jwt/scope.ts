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

/** The end is optional, so that a long run of opening braces is read once and not again from each brace. A
 *  match without it is no placeholder. */
const PLACEHOLDER = /\{\{([^}]+)(\}\})?/g;

/** Splits an entry into literal texts, at even indexes, and the contents of its placeholders. */
function piecesOf(entry: string): string[] {
  const pieces: string[] = [];
  let from = 0;
  for (const { 0: text, 1: inner, 2: end, index } of entry.matchAll(PLACEHOLDER)) {
    if (end === undefined) continue;
    pieces.push(entry.slice(from, index), inner!);
    from = index + text.length;
  }
  return [...pieces, entry.slice(from)];
}

/** The characters that the expansion of one list may still read and write. */
interface Budget {
  characters: number;
}

/**
 * An entry that expands to an invalid subject is dropped from an allow list, but is an error in a deny list.
 */
function expandEntries(
  list: readonly string[],
  user: UserClaims,
  account: AccountClaims,
  isDeny: boolean,
): readonly string[] | JwtRefusal {
  if (list.every((entry) => piecesOf(entry).length === 1)) return list;
  const filled: string[] = [];
  const budget: Budget = { characters: TEMPLATE_CHARACTERS_MAX };
  for (const entry of list) {
    const pieces = piecesOf(entry);
    const places = placeholdersOf(entry, pieces, user, account, isDeny, budget);
    if (isRefusal(places)) return places;
    const count = places.reduce((product, { values }) => product * values.length, 1);
    if (filled.length + count > TEMPLATE_SUBJECTS_MAX) return tooMany();
    for (let number = 0; number < count; number++) {
      const parts = combination(pieces, places, number);
      // Count before joining, because the result may be gigabytes long. Empty parts take time too.
      for (const part of parts) budget.characters -= Math.max(1, part.length);
      if (budget.characters < 0) return tooMany();
      const subject = parts.join("");
      if (isSubject(subject)) filled.push(subject);
      else if (isDeny) return refuse("template", `${quoted(entry)} expands to an invalid subject`);
    }
  }
  return filled;
}

const tooMany = (): JwtRefusal => refuse("template", "a template expands to too many subjects");

interface Placeholder {
  /** The text between the braces. */
  readonly call: string;
  readonly values: readonly string[];
}

/** Returns an entry's pieces with the placeholders replaced by the combination of values that has this index.
 *  The last placeholder varies fastest, and one that is repeated keeps its first value. A value is never
 *  expanded again, or a name that contains its own placeholder could double with each repetition. */
function combination(pieces: readonly string[], places: readonly Placeholder[], number: number): string[] {
  let rest = number;
  const chosen = new Map<string, string>();
  for (const { call, values } of places.toReversed()) {
    chosen.set(call, values[rest % values.length]!);
    rest = Math.floor(rest / values.length);
  }
  return pieces.map((piece, at) => (at % 2 === 0 ? piece : chosen.get(piece)!));
}

/** A value that makes every subject invalid, so that the entry is dropped. */
const NOTHING = [" "];

function placeholdersOf(
  entry: string,
  pieces: readonly string[],
  user: UserClaims,
  account: AccountClaims,
  isDeny: boolean,
  budget: Budget,
): readonly Placeholder[] | JwtRefusal {
  const places: Placeholder[] = [];
  let count = 1;
  for (const call of pieces.filter((_, at) => at % 2 === 1)) {
    const text = `{{${call}}}`;
    const values = valuesOf(call.trim(), user, account, budget);
    if (values === null) return refuse("template", `${quoted(text)} in ${quoted(entry)} is not defined`);
    if (values.length === 0 && isDeny) return refuse("template", `no tag for ${quoted(text)}`);
    const found = values.length === 0 ? NOTHING : values;
    count *= found.length;
    if (count > TEMPLATE_SUBJECTS_MAX || budget.characters < 0) return tooMany();
    places.push({ call, values: found });
  }
  return places;
}

const TAG = /^(account-)?tag\((.*)\)$/i;

/** Returns null for an unknown function. */
function valuesOf(
  call: string,
  user: UserClaims,
  account: AccountClaims,
  budget: Budget,
): readonly string[] | null {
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
  budget.characters -= tags.length;
  return tags.filter((each) => each.startsWith(prefix)).map((each) => each.slice(prefix.length));
}
