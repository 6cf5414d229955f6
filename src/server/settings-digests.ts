// Computes a digest of each part of the configuration that must be the same on all servers of a region. The
// servers compare them, and report the parts that differ. Decision 42 has the reasons.

import type { Permission } from "../access/permissions/permission.ts";
import { digest } from "../lib/digest.ts";
import type { SettingsDigests } from "../protocol/report.ts";
import { digestOfRules } from "../router/peers/rules-digest.ts";
import type { CoreOptions } from "./options.ts";

/** Removes the secrets from a type. Anyone who has a digest can test guesses against it, so the code below
 *  must be unable to read them. */
export type Public<T> = T extends readonly (infer Element)[]
  ? readonly Public<Element>[]
  : T extends ReadonlyMap<unknown, unknown>
    ? T
    : { readonly [Key in keyof T as Exclude<Key, "password" | "token">]: Public<T[Key]> };

/** Leaves out the options of dialed connections, whose URLs and credentials are secret too. */
interface Settings extends Public<Pick<CoreOptions, "accounts" | "traffic">> {
  readonly leaf: Public<Pick<NonNullable<CoreOptions["leaf"]>, "listen">> | null;
  readonly route?: { readonly dedicated: ReadonlySet<string> } | null;
}

/** An object is not a value, because at run time it would still have its secret fields. */
export type Value = string | number | boolean | null | undefined | readonly Value[];

export class Digests {
  readonly #computed = new WeakMap<CoreOptions, SettingsDigests>();

  /** Returns the digests, which are computed once per configuration. A part that does not apply to this
   *  server, such as the rules of a server without gateways, has none. */
  of(options: CoreOptions): SettingsDigests {
    return this.#computed.getOrInsertComputed(options, ({ gateway }) => {
      const parts = Object.entries(partsOf(options)).map(([part, all]) => [part, digest(sorted(all).join())]);
      return { ...(gateway && { rules: digestOfRules(gateway) }), ...Object.fromEntries(parts) };
    });
  }
}

function partsOf(settings: Settings): { [part in keyof SettingsDigests]?: readonly Value[] } {
  const { accounts, traffic = [], leaf, route } = settings;
  const { operator, systemAccount } = accounts;
  const special = [systemAccount, sorted([...(route?.dedicated ?? [])])];
  // In operator mode the JWTs define all other parts, and each server loads an account only on first use.
  if (operator != null) {
    const { operators, pinnedAccounts } = operator.trust;
    const keys = operators.map(({ subject, signingKeys }) => [subject, sorted(signingKeys)]);
    // A directory gets its accounts from other servers, so there the preloaded JWTs are only a start.
    const jwts = operator.directory ? [] : operator.preload;
    return { accounts: [...keys, ...jwts, special, ["pinned", sorted(pinnedAccounts ?? [])]] };
  }
  return {
    // The limits of an account are left out, because they apply to each server separately.
    accounts: [...accounts.names, special],
    users: usersOf(accounts),
    ...(leaf?.listen && { "leaf node users": leafUsersOf(leaf.listen.authorization) }),
    "imports and exports": traffic.flatMap(({ account: importer, streams, services }) => [
      ...streams.map(({ account, subject, to }) => [importer, account, subject, to]),
      ...services.map(({ account, subject, to, response, thresholdMillis, share }) => {
        return [importer, account, subject, to, response, thresholdMillis, share];
      }),
    ]),
    mappings: traffic.flatMap(({ account, mappings }) =>
      mappings.flatMap(({ source, destinations }) =>
        destinations.map(({ destination, weight, cluster }) => [
          account,
          source,
          destination,
          weight,
          cluster,
        ]),
      ),
    ),
  };
}

function usersOf({ users, noAuthUser }: Settings["accounts"]): Value[] {
  const lists = (permission?: Permission): Value => {
    return [sorted(permission?.allow ?? [">"]), sorted(permission?.deny ?? [])];
  };
  const all = users.map(({ user, nkey, account, connectionTypes = [], permissions }) => {
    const { publish, subscribe, responses } = permissions ?? {};
    const rights = [lists(publish), lists(subscribe), responses?.max, responses?.expiresMillis];
    return [user, nkey, account, sorted(connectionTypes), rights];
  });
  return [...all, noAuthUser];
}

function leafUsersOf(authorization: NonNullable<NonNullable<Settings["leaf"]>["listen"]>["authorization"]) {
  const { users = [], nkey, account: shared } = authorization ?? {};
  return [...users.map(({ user, account }) => [user, account ?? shared]), ["", nkey, shared]];
}

/** Returns the values as texts, in an order that does not depend on the file. */
function sorted(values: readonly Value[]): string[] {
  return [...new Set(values.map((value) => JSON.stringify(value ?? null)))].sort();
}
