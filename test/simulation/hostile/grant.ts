// What the logins and rules of a layout open to its hostile peers. The checker takes nothing else from the
// configuration.

import { CLOSED_ACCOUNT, OPEN_ACCOUNT, TENANT_ACCOUNT } from "./accounts.ts";
import { isTrustedRole, type Layout } from "./trial.ts";

export interface Grant {
  /** Whether hostile peers may send and receive messages on this subject, which has no routing prefix. */
  allows(account: string, subject: string): boolean;
  /** Whether any messages of this account may cross to the hostile region. */
  isShared(account: string): boolean;
  /** Whether imports lead from one account to the other. */
  links(one: string, other: string): boolean;
  /** Whether the hostile region is under an `allow` list. The promises about replies, hidden subjects,
   *  interest and copies hold only for such a region. */
  readonly hasAllowList: boolean;
  /** Whether a hostile peer other than a region has a login. */
  readonly hasTenant: boolean;
  /** Whether a hostile server sends in the tenant's account, and no region's `allow` list applies to it. */
  readonly hasServerInTenant: boolean;
  /** Whether the hostile peer is trusted with all traffic, as a route and the system account are. */
  readonly isTrusted: boolean;
  /** Whether a hostile region sends messages, which may name any caller. */
  readonly hasRegion: boolean;
  /** Whether the tenant chooses its own imports and mappings, and so may rename its account's messages. */
  readonly writesJwt: boolean;
}

export function grantOf({
  roles,
  deployment,
  resolver,
  hasImports,
  hasPermissions,
  allowsResponses,
  writesJwt,
}: Layout): Grant {
  const hasRegion = roles.includes("region");
  const hasAllowList = hasRegion && deployment !== "tunnels";
  const hasTenant = roles.some((role) => role !== "region");
  // As in nats-server, a user that may respond can send itself a request with any reply subject.
  const isRestricted = hasPermissions && !allowsResponses && !writesJwt && (hasAllowList || !hasRegion);
  const allows = (account: string, subject: string): boolean => {
    if (account === TENANT_ACCOUNT && (hasTenant || !hasAllowList))
      return !(isRestricted && subject.startsWith("secret."));
    // An import renames some of the subjects that it brings.
    if (account === TENANT_ACCOUNT && hasImports && subject.startsWith("orders.")) return true;
    if (!/^public\../s.test(subject)) return false;
    // In operator mode, a region's rules apply to all accounts.
    if (hasAllowList && resolver !== null) return true;
    if (account === OPEN_ACCOUNT) return hasAllowList || hasImports;
    return account === TENANT_ACCOUNT && hasImports;
  };
  const isShared = (account: string): boolean =>
    resolver === null ? account === (hasAllowList ? OPEN_ACCOUNT : TENANT_ACCOUNT) : account !== "";
  const links = (...both: string[]): boolean => hasImports && !both.includes(CLOSED_ACCOUNT);
  const hasServerInTenant = roles.includes("edge") || roles.includes("hub") || (hasRegion && !hasAllowList);
  const isTrusted = roles.some(isTrustedRole);
  return {
    allows,
    isShared,
    links,
    hasAllowList,
    hasTenant,
    hasServerInTenant,
    isTrusted,
    hasRegion,
    writesJwt,
  };
}
