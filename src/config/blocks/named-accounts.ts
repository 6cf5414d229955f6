// Checks the accounts that rules, weights, traffic classes and default domains name. Such a setting has no
// effect if no message carries that name, and an account that a region's `accounts` lacks does not cross at
// all.

import { isPublicKey } from "../../access/jwt/nkey.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { nearest } from "../schema/nearest.ts";
import type { Settings } from "./config.ts";
import type { LinkSettings } from "./link.ts";
import type { OperatorConfiguration } from "./operator.ts";
import { isOperatorMode, knownAccounts, ONLY_BY_KEY, SYSTEM_ACCOUNT } from "./users.ts";

/** `operator` is null outside operator mode, and if the keys of that mode have errors. */
export function checkNamedAccounts(
  settings: Settings,
  operator: OperatorConfiguration | null,
  locations: Locations,
): void {
  const { tunnel } = settings.gateway ?? {};
  // A tunnel has no operator of its own, but its system account shows that the nats-servers have one.
  const hasOperator = isOperatorMode(locations) || isPublicKey(tunnel?.system_account ?? "", "account");
  const known = knownAccounts(settings);
  // If the operator names no system account, the server has the default one, which has no key.
  const system = tunnel?.system_account ?? operator?.trust.systemAccount ?? SYSTEM_ACCOUNT;
  for (const { account, path, on } of namedAccounts(settings)) {
    if (hasOperator) {
      if (account !== system && !isPublicKey(account, "account")) locations[on](path, ONLY_BY_KEY);
    } else if (known?.includes(account) === false) {
      const near = nearest(account, known);
      locations[on](path, `there is no account ${account}${near === null ? "" : `; did you mean ${near}?`}`);
    }
  }
}

/** Warns about each account that a tunnel's nats.conf does not define. This is not an error, because a tunnel
 *  must still start after an account has been removed from nats.conf. */
export function checkTunnelAccounts(
  settings: Settings,
  known: readonly string[],
  locations: Locations,
): void {
  for (const { account, path, on } of namedAccounts(settings)) {
    if (known.includes(account)) continue;
    const near = nearest(account, known);
    const remedy = near === null ? "correct or remove it" : `did you mean ${near}?`;
    locations[on](path, `nats.conf has no account ${account}; ${remedy}`, "warning");
  }
}

interface NamedAccount {
  readonly account: string;
  readonly path: Path;
  /** The Locations method to report with, depending on whether the name is written as a key or as a value. */
  readonly on: "onKey" | "onValue";
}

function namedAccounts({ gateway, default_js_domain: defaultDomains }: Settings): NamedAccount[] {
  const ofTable = (table: object | undefined, path: Path): NamedAccount[] =>
    Object.keys(table ?? {}).map((account) => ({ account, path: [...path, account], on: "onKey" }));
  const ofList = (list: readonly string[] | undefined, path: Path): NamedAccount[] =>
    (list ?? []).map((account, at) => ({ account, path: [...path, at], on: "onValue" }));
  const ofLink = (
    { weights, traffic_classes: trafficClasses = [] }: Partial<LinkSettings> = {},
    path: Path,
  ): NamedAccount[] => [
    ...ofTable(weights, [...path, "weights"]),
    ...trafficClasses.flatMap(({ accounts }, at) =>
      ofList(accounts, [...path, "traffic_classes", at, "accounts"]),
    ),
  ];
  return [
    ...ofTable(defaultDomains, ["default_js_domain"]),
    ...ofLink(gateway?.link, ["gateway", "link"]),
    ...(gateway?.gateways ?? []).flatMap((entry, at) => [
      ...ofTable(entry.accounts, ["gateway", "gateways", at, "accounts"]),
      ...ofLink(entry.link, ["gateway", "gateways", at, "link"]),
    ]),
  ];
}
