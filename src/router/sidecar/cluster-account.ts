// Checks that a login at the cluster belongs to the account that the configuration names. This check needs no
// other sidecar, but it cannot tell whether a name such as SHOP stands for the right public key.
// account-identities.ts compares public keys.

import { printable } from "../../lib/printable.ts";
import { isAccountKey } from "../../protocol/account-identity.ts";
import type { LeafRemoteOptions } from "../leaf/options.ts";

const GLOBAL_ACCOUNT = "$G";

type Remote = Pick<LeafRemoteOptions, "account" | "remoteAccount" | "credentialsFile" | "hub" | "inspect">;

/** Returns a sentence that says why the remote must not forward; null if it may. `actual` is the account in
 *  which the cluster has placed our login, or "" if that is unknown. A server without gateways checks only
 *  `remote_account`: as in nats-server, its local account names need not match the cluster's. */
export function wrongAccount(remote: Remote, actual: string, hasGateways: boolean): string | null {
  const { account, remoteAccount = null } = remote;
  const expected = remoteAccount ?? account;
  if (actual === "" || actual === expected) return null;
  const fact = `${loginOf(remote)} belongs to account ${printable(actual)} of the cluster, not to ${expected}`;
  if (remoteAccount !== null) return fact;
  const isComparable = account !== GLOBAL_ACCOUNT && isAccountKey(account) === isAccountKey(actual);
  return hasGateways && forwardsAsSpoke(remote) && isComparable
    ? `${fact}; if that is intended, set remote_account: ${JSON.stringify(actual)} in its remote`
    : null;
}

export function forwardsAsSpoke({ hub, inspect }: Pick<Remote, "hub" | "inspect">): boolean {
  return !hub && inspect !== true;
}

export function loginOf({ account, credentialsFile }: Remote): string {
  return credentialsFile ?? `the login for ${account}`;
}
