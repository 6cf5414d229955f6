// Keys that an import must not omit, because Isthmus would then allow more than the nats-server did.

import type { Path } from "../finding.ts";

/** Keys that restrict who may connect, or what may be read or sent. */
const GUARDS: ReadonlySet<string> = new Set([
  ...["tls", "operator", "operators", "root", "roots", "root_operator", "root_operators", "trusted"],
  ...["trusted_keys", "resolver", "account_resolver", "accounts_resolver", "resolver_pinned_accounts"],
  ...[
    "auth_callout",
    "auth_hook",
    "proxy_required",
    "allowed_connection_types",
    "connection_types",
    "clients",
  ],
  ...["allow_responses", "publish_allow_responses", "authorization", "authentication", "user", "username"],
  ...["password", "pass", "token", "min_version", "cipher_suites", "curve_preferences", "ocsp_peer"],
  ...["verify_cert_and_check_known_urls", "pinned_certs"],
]);

/** Blocks that restrict access, so that any of their keys may do so. */
const GUARDED: ReadonlySet<string | number> = new Set([
  ...["authorization", "users", "permissions", "default_permissions", "publish", "subscribe", "tls"],
]);

/**
 * Reports whether omitting this key might allow more than nats-server does. An unknown key counts if its
 * block restricts access.
 */
export function restrictsAccess(key: string, block: Path, isUnknown: boolean): boolean {
  if (block[0] === "resolver") return true;
  const around = block.findLast((step) => typeof step === "string") ?? "";
  return isUnknown ? GUARDED.has(around) : GUARDS.has(key.toLowerCase());
}
