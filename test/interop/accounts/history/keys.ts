// The keys of all histories. A plan writes a public key as its name in angle brackets, such as `<A>`.

import { createAccount, createOperator, createUser, type KeyPair } from "@nats-io/nkeys";
import { type SigningKey, signingKeyOf } from "../../../lab/operator.ts";

/** Sorted, because a resolver sends its accounts in that order, and a seed must always have the same one. */
function keysOf(create: () => KeyPair, names: readonly string[]): [string, SigningKey][] {
  const keys = names.map(() => signingKeyOf(create())).sort((a, b) => (a.id < b.id ? -1 : 1));
  return names.map((name, at) => [name, keys[at]!]);
}

const KEYS = new Map([
  ...keysOf(createOperator, ["operator", "operator's key", "another operator"]),
  ...keysOf(createAccount, ["A", "SYS", "B", "marker of remote", "marker of tested"]),
  ...keysOf(createAccount, ["plain key", "scoped key"]),
  ...keysOf(createUser, ["admin", "spoke", "owner", "plain", "scoped", "bearer", "late", "brief", "nkey"]),
]);

const NAMES = new Map([...KEYS].map(([name, { id }]) => [id, `<${name}>`]));

export function keyOf(name: string): SigningKey {
  const key = KEYS.get(name);
  if (key === undefined) throw new Error(`there is no key ${name}`);
  return key;
}

/** Replaces the names in a document by their public keys. */
export function withKeys<T>(document: T): T {
  return JSON.parse(JSON.stringify(document).replaceAll(/<([\w' ]+)>/g, (_, name) => keyOf(name).id)) as T;
}

/** Replaces the public keys in a text by their names. */
export function withNames(text: string): string {
  return text.replaceAll(/[OAU][A-Z2-7]{55}/g, (id) => NAMES.get(id) ?? id);
}
