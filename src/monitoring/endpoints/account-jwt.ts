// The fields that monitoring responses add for accounts and users with a JWT. Source: monitoring.md,
// nats-server 2.15.

import { truncatedText } from "../../lib/bytes.ts";
import { dateOf } from "../../lib/clock.ts";
import { dateText } from "../../lib/go-time.ts";
import type { Core } from "../../server/router-core.ts";
import type { ShownIdentity } from "../../server/statistics/ended.ts";
import type { AccountDetail, IdentityFields } from "../api/shapes/clients.ts";
import { omitEmpty } from "../query/response.ts";

const MILLIS = 1_000;

/** The display name of an account: the name in its JWT, or the account's own name without a JWT. */
export function nameTag(core: Core, account: string): string {
  return truncatedText(core.operator?.account(account)?.claims.name ?? "") || account;
}

/** Returns the JWT fields of /accountz for one account. An account from the configuration file has none. */
export function accountFields(core: Core, account: string): Partial<AccountDetail> {
  const known = core.operator?.account(account) ?? null;
  if (known === null) return {};
  const { claims, jwt, receivedAt } = known;
  const isOver = claims.expires > 0 && claims.expires * MILLIS <= dateOf(core.environment.clock);
  const revoked = [...claims.revocations].map(([key, since]) => [key, dateText(since * MILLIS)]);
  return {
    update_time: dateText(receivedAt),
    expired: isOver,
    jwt,
    issuer_key: claims.issuer,
    ...omitEmpty({ tags: claims.tags }),
    decoded_jwt: decoded(jwt),
    ...(revoked.length === 0 ? {} : { revoked_user: Object.fromEntries(revoked) }),
  };
}

/**
 * Fields of /connz for one connection. Unlike nats-server, omits the JWT of a bearer user, because anyone
 * could log in with that JWT alone.
 */
export function identityFields(identity: ShownIdentity | null): IdentityFields {
  if (identity === null) return {};
  const { user, jwt } = identity;
  return omitEmpty({ jwt: user.bearer ? "" : jwt, issuer_key: user.issuer, tags: user.tags });
}

/** The claims as written in the JWT. */
function decoded(jwt: string): unknown {
  return JSON.parse(Buffer.from(jwt.split(".")[1] ?? "", "base64url").toString("utf8"));
}
