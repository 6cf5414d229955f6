// What a reload does to open gateway connections: they get the new limits, and close or log in again if the
// new options require it.

import { isDeepStrictEqual } from "node:util";
import { loginFor } from "../../accounts/passwords.ts";
import { INTEREST_KEY, MEMORY_KEY } from "../../border/budgets/region-budget.ts";
import type { Millis } from "../../lib/clock.ts";
import { configuredFor, isOwnRegion } from "../../lib/region-name.ts";
import { refusalOf } from "../../sessions/gateway/admission.ts";
import { GatewayInbound } from "../../sessions/gateway/inbound.ts";
import {
  comparesAccounts,
  type GatewayOptions,
  isRemoved,
  optionsOf,
  pendingMaxOf,
  urlKey,
} from "../../sessions/gateway/options.ts";
import { GatewayOutbound } from "../../sessions/gateway/outbound.ts";
import { limitsKeyOf } from "../../sessions/gateway/region-limits.ts";
import type { GatewayRemote } from "../../sessions/gateway/remotes.ts";
import { rulesFor } from "../../sessions/gateway/rules.ts";
import { withLogin } from "../../sessions/gateway/trust.ts";
import type { PasswordChecks } from "../auth/password-checks.ts";
import type { PeerContext } from "../common/context.ts";
import type { GatewayState } from "./reached-regions.ts";

interface OptionsChange {
  readonly before: GatewayOptions;
  readonly after: GatewayOptions;
}

/** Closes connections to removed regions, those whose login is now refused, and those whose subject rules
 *  have changed: only a new connection gets all interest again. */
export function reviewGateways(
  { sessions, logins }: Pick<PeerContext, "sessions" | "logins">,
  gateways: GatewayState,
  before: GatewayOptions,
  now: Millis,
): void {
  const { remotes, options: after } = gateways;
  const change = { before, after };
  remotes.reconfigure(after);
  for (const session of sessions.values()) {
    if (session instanceof GatewayInbound) reviewLogin(logins.passwords, gateways, session, before);
    else if (!(session instanceof GatewayOutbound)) continue;
    session.setLimits(pendingMaxOf(after, session.gateway), after.pingMillis, after.pingMax, now);
    session.egress.lanes?.configure(optionsOf(after.links, session.gateway));
    const isForgotten = session instanceof GatewayOutbound && remotes.remoteOf(session) === undefined;
    if (isForgotten || isRemoved(before, after, session.gateway) || reconnects(session, change))
      session.close("Configuration Changed");
  }
  // Without a new login, the region would close the resumable link as soon as it drops our old password.
  for (const remote of remotes.all.values()) {
    if (remote.state === "connected" && hasNewLogin(remote, change)) remotes.renew(remote, now);
  }
}

/** Closes the connection if the current options refuse its login. `before`: the options that accepted it. */
function reviewLogin(
  passwords: PasswordChecks,
  gateways: GatewayState,
  session: GatewayInbound,
  before: GatewayOptions,
): void {
  const { login, gateway } = session;
  if (login === null) return;
  const { password } = configuredFor(before.logins, gateway) ?? before;
  const known = before.verifyAndMap ? null : password;
  passwords.repeat(session, known, (check) => {
    const refusal = refusalOf(gateways.options, login, check);
    if (refusal === null || refusal === "waits") return;
    session.refuse(refusal.reason, `Closed after the reload: ${refusal.why}`, refusal.answer);
  });
}

/** Whether the connection's region stays, with other rules for this direction, another answer to whether the
 *  identities of accounts are compared, or more room for the interest that was refused. */
export function reconnects(
  session: GatewayInbound | GatewayOutbound,
  { before, after }: OptionsChange,
): boolean {
  const { gateway } = session;
  if (isRemoved(before, after, gateway)) return false;
  // A connection that has not sent its name yet could belong to any region.
  if (gateway === "") return !isDeepStrictEqual(before.rules, after.rules);
  if (comparesAccounts(before, gateway) !== comparesAccounts(after, gateway)) return true;
  // No messages cross between the servers of one region.
  if (isOwnRegion(after.identity.gateway, gateway)) return false;
  if (session instanceof GatewayOutbound && getsMoreRoom(session, { before, after })) return true;
  const way = session instanceof GatewayInbound ? "in" : "out";
  return !isDeepStrictEqual(rulesFor(before.rules, gateway, way), rulesFor(after.rules, gateway, way));
}

function getsMoreRoom({ gateway, memory }: GatewayOutbound, { before, after }: OptionsChange): boolean {
  const { reachedKeys } = memory;
  if (limitsKeyOf(before, gateway) !== limitsKeyOf(after, gateway)) return reachedKeys.size > 0;
  const [old, next] = [optionsOf(before.budgets, gateway), optionsOf(after.budgets, gateway)];
  return (
    (reachedKeys.has(MEMORY_KEY) && next.memoryBytes > old.memoryBytes) ||
    (reachedKeys.has(INTEREST_KEY) && next.interestBytes > old.interestBytes)
  );
}

/** Only a resumable link can log in again without losing messages. */
function hasNewLogin({ name, session, urls }: GatewayRemote, { before, after }: OptionsChange): boolean {
  if (session === null || session.resumable === null || session.closing !== null) return false;
  const url = urls.all.find((each) => urlKey(each) === urlKey(session.url)) ?? session.url;
  return !isDeepStrictEqual(loginFor(session.url, before), loginFor(withLogin(after, name, url), after));
}
