// Keys that an import must not omit, because Isthmus would then allow more than the nats-server did.

import type { Path } from "../schema/diagnostic.ts";

/** Unsupported keys that restrict who may connect, or what may be read or sent. */
const GUARDS: ReadonlySet<string> = new Set([
  ...["auth_callout", "auth_hook", "proxy_required", "authorization", "authentication"],
  ...["user", "username", "password", "pass", "token"],
  ...[
    "permissions",
    "default_permission",
    "default_permissions",
    "allow_responses",
    "publish_allow_responses",
  ],
  ...["min_version", "cipher_suites", "curve_preferences", "ocsp_peer", "pinned_certs"],
  ...["verify_and_map", "verify_cert_and_check_known_urls"],
  // With ocsp, a nats-server also refuses routes and gateways whose certificate is revoked.
  ...["account_token_position", "ocsp"],
]);

/** Blocks that restrict access, so that any of their keys may do so. */
const GUARDED: ReadonlySet<string | number> = new Set([
  ...["authorization", "users", "permissions", "default_permissions", "publish", "subscribe", "tls"],
  "exports",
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
