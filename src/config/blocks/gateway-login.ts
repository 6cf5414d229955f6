// Declares the gateways' `authorization` blocks: a login shared by all remote clusters, or one per cluster.

import type { Locations, Path } from "../schema/diagnostic.ts";
import { duration, secret, text } from "../schema/kinds.ts";
import { block, key, type UnsupportedKeys, type ValueOf } from "../schema/schema.ts";
import { UNSUPPORTED_AUTHORIZATION } from "./accounts.ts";
import { OTHER_PASSWORD, passwordsOf } from "./other-password.ts";
import { HANDSHAKE_TIME } from "./tls.ts";

const PEERS = { what: "permissions of gateways (nats-server has none either)" };

/** nats-server parses the authorization of a gateway like that of clients, and then rejects these keys. */
const UNSUPPORTED_GATEWAY_AUTHORIZATION: UnsupportedKeys = {
  ...UNSUPPORTED_AUTHORIZATION,
  permissions: PEERS,
  default_permission: PEERS,
  default_permissions: PEERS,
  token: { what: "tokens on gateways (nats-server has none either)" },
  users: { what: "several users on gateways (nats-server accepts one per cluster)" },
};

export const REMOTE_AUTHORIZATION = block(
  {
    user: key(text("a user name", "region-b"), "User name that only this remote cluster may use.", {
      aliases: ["username"],
    }),
    password: key(
      secret("a password in quotes"),
      "Password of the remote cluster, in plain text or as a bcrypt hash ($2a$...).",
      { aliases: ["pass"] },
    ),
    ...OTHER_PASSWORD,
  },
  UNSUPPORTED_GATEWAY_AUTHORIZATION,
);

export const AUTHORIZATION = block(
  {
    user: key(
      text("a user name", "gateway"),
      "User name that remote gateways must send. Also sent to remotes whose URL has no user.",
      { aliases: ["username"] },
    ),
    password: key(secret("a password in quotes"), "Password that belongs to user.", { aliases: ["pass"] }),
    ...OTHER_PASSWORD,
    timeout: key(
      duration(HANDSHAKE_TIME),
      "Time limit for a remote gateway to log in (default: 2s, or tls.timeout + 1s with TLS).",
      { later: true },
    ),
  },
  UNSUPPORTED_GATEWAY_AUTHORIZATION,
);

export interface WrittenLogin {
  readonly user?: string | undefined;
  readonly password?: string | undefined;
}

/** Checks that a login is complete. A user needs a password, unless `verify_and_map` is on (`isMapped`). */
export function checkLogin(
  { user, password }: WrittenLogin,
  path: Path,
  isMapped: boolean,
  locations: Locations,
): void {
  if (user === undefined && password !== undefined && locations.isMissing([...path, "user"])) {
    locations.onValue([...path, "user"], "a password without a user; write user: NAME");
  }
  if (
    user !== undefined &&
    password === undefined &&
    !isMapped &&
    locations.isMissing([...path, "password"])
  ) {
    locations.onValue([...path, "password"], 'a user without a password; write password: "..."');
  }
}

/**
 * `password` holds all accepted passwords, each in plain text or as a bcrypt hash. It is null with
 * verify_and_map, where the certificate authenticates the user.
 */
interface GatewayAuthorization {
  readonly user: string;
  readonly password: string | null;
}

export function loginOf(
  written: ValueOf<typeof REMOTE_AUTHORIZATION> | undefined,
): GatewayAuthorization | null {
  return written?.user === undefined ? null : { user: written.user, password: passwordsOf(written) ?? null };
}
