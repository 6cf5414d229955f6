// Options of monitoring requests. An endpoint declares each of its options once: its type, its name in a URL,
// and its name in the JSON body of a request in the system account. Source: nats-server 2.15, monitor.go.

import { Query, type Subs } from "./query.ts";
import type { BodyMembers, BodyShape, BodyValues, GoType } from "./request-body.ts";

/** A request's options, from either a URL query or a JSON body. The unused field is empty. */
export interface GivenOptions {
  readonly query: Query;
  readonly body: BodyValues;
}

export function inUrl(query: string): GivenOptions {
  return { query: new Query(new URLSearchParams(query)), body: new Map() };
}

export function inBody(body: BodyValues): GivenOptions {
  return { ...inUrl(""), body };
}

export interface Option<T> {
  /** The members of a JSON body that this option reads. */
  readonly members: BodyMembers;
  /** Returns "", false or 0 for an option that is absent. Throws QueryError for an invalid one. */
  read(given: GivenOptions): T;
}

export type OptionValue<Declared> = Declared extends Option<infer T> ? T : never;

/**
 * Constructors for options. Each takes the option's name in a URL, and optionally its name in a JSON body.
 */
export const text = ofType("string", (query, name) => query.text(name));
export const flag = ofType("bool", (query, name) => query.flag(name));
export const int = ofType("int", (query, name) => query.int(name));
export const uint = ofType("uint64", (query, name) => query.uint(name));

function ofType<T>(type: GoType, fromUrl: (query: Query, name: string) => T) {
  return (name: string, member = ""): Option<T> => ({
    members: member === "" ? {} : { [member]: type },
    read: ({ query, body }) => (body.get(member) as T | undefined) ?? fromUrl(query, name),
  });
}

/** An option with a list of strings. It exists only in JSON bodies, not in URLs. */
export function texts(member: string): Option<readonly string[]> {
  return { members: { [member]: "[]string" }, read: ({ body }) => (body.get(member) ?? []) as string[] };
}

/** How subscriptions are listed. A URL has one parameter for this, and a JSON body has two members. */
export const SUBS: Option<Subs> = {
  members: { subscriptions: "bool", subscriptions_detail: "bool" },
  read({ query, body }) {
    if (body.get("subscriptions_detail") === true) return "detail";
    return body.get("subscriptions") === true ? "list" : query.subs();
  },
};

/** Returns an option whose value is converted by `parse`, which may throw QueryError. */
export function parsed<From, To>({ members, read }: Option<From>, parse: (value: From) => To): Option<To> {
  return { members, read: (given) => parse(read(given)) };
}

/**
 * Combines several options into one object. They are read in the given order, so the first invalid one is
 * reported. `go` is the prefix of nats-server's Go type names for the body, such as "Connz", which appear in
 * error texts.
 */
export function declared<T>(
  options: { readonly [Name in keyof T]: Option<T[Name]> },
  go = "",
): Option<Readonly<T>> & BodyShape {
  const all = Object.entries<Option<unknown>>(options);
  return {
    outer: go === "" ? "EventFilterOptions" : `${go}EventOptions`,
    inner: `${go}Options`,
    members: Object.fromEntries(all.flatMap(([, { members }]) => Object.entries(members))),
    read: (given) => Object.fromEntries(all.map(([name, { read }]) => [name, read(given)])) as T,
  };
}

export const NO_OPTIONS = declared({});
