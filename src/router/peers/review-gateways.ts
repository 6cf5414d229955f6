// Applies a reload to the open gateway connections. They get the new limits and rules, and close or log in
// again if the new options require it.

import { isDeepStrictEqual } from "node:util";
import { loginFor } from "../../access/accounts/passwords.ts";
import { configuredRules, rulesOf } from "../../access/border/rules.ts";
import { INTEREST_KEY, MEMORY_KEY } from "../../access/budgets/region-budget.ts";
import { refusalOf } from "../../connection/gateway/admission.ts";
import {
  comparesAccounts,
  type GatewayOptions,
  isRemoved,
  limitsKeyOf,
  optionsOf,
  pendingMaxOf,
  urlKey,
} from "../../connection/gateway/options.ts";
import type { PasswordChecks } from "../../connection/session/password-checks.ts";
import type { Millis } from "../../lib/clock.ts";
import { configuredFor, isOwnRegion } from "../../lib/region-name.ts";
import { GatewayInbound } from "../gateway/inbound.ts";
import { GatewayOutbound } from "../gateway/outbound.ts";
import type { GatewayRemote } from "../gateway/remotes.ts";
import { withLogin } from "../gateway/trust.ts";
import type { PeerCore } from "./core.ts";
import type { GatewayState } from "./reached-regions.ts";

type AnyGateway = GatewayInbound | GatewayOutbound;

interface OptionsChange {
  readonly before: GatewayOptions;
  readonly after: GatewayOptions;
}

/** Closes connections to removed regions, those whose login is now refused, and those that must reconnect.
 *  Flush the fast path's counters before calling this, because they refer to the old rules by index. */
export function reviewGateways(
  { sessions, logins }: Pick<PeerCore, "sessions" | "logins">,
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
    session.egress.queue?.configure(optionsOf(after.links, session.gateway));
    const isForgotten = session instanceof GatewayOutbound && remotes.remoteOf(session) === undefined;
    const isGone = isForgotten || isRemoved(before, after, session.gateway);
    const closes = isGone || reconnects(session, change);
    // A connection that is about to close gets the new rules too, because it still sends its queued messages.
    if (!isGone && hasOtherRules(session, change)) changeRules(session, after);
    if (closes) session.close("Configuration Changed");
  }
  // Log in again with the new credentials, or the region would close the resumable link as soon as it stops
  // accepting our old password.
  for (const remote of remotes.all.values()) {
    if (remote.state === "connected" && hasNewLogin(remote, change)) remotes.renew(remote, now);
  }
}

/** Closes the connection if the current options refuse its login, which the options `before` had accepted. */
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

/** Whether the reload changes the rules of this connection. Always false within our own region, where no
 *  messages cross, and for an inbound connection that has not logged in: it gets its rules at its login. */
function hasOtherRules({ gateway }: AnyGateway, { before, after }: OptionsChange): boolean {
  const isOfRegion = gateway !== "" && !isOwnRegion(after.identity.gateway, gateway);
  const [old, next] = [before, after].map(({ rules }) => configuredRules(rules, gateway));
  return isOfRegion && !isDeepStrictEqual(old, next);
}

function changeRules(session: AnyGateway, options: GatewayOptions): void {
  const { core, gateway, memory } = session;
  const rules = rulesOf(options, gateway, core);
  core.generations.moved();
  if (session instanceof GatewayOutbound) return session.rulesChanged(rules);
  session.source.isUntrustedRegion = memory.budget.isUntrusted;
  session.rulesChanged(rules);
  // A region gets no gossip while it has rules, so send the gossip now that they are gone.
  if (configuredRules(options.rules, gateway) === null) session.announceGateways();
}

/** Whether the connection must be reopened although its region stays configured. That is the case if the
 *  comparison of account identities is turned on or off, if interest that we refused would fit the new
 *  limits, or if the new rules cannot be applied to the open connection. */
export function reconnects(session: AnyGateway, change: OptionsChange): boolean {
  const { gateway } = session;
  const { before, after } = change;
  if (gateway === "" || isRemoved(before, after, gateway)) return false;
  if (comparesAccounts(before, gateway) !== comparesAccounts(after, gateway)) return true;
  if (isOwnRegion(after.identity.gateway, gateway)) return false;
  if (session instanceof GatewayOutbound && getsMoreRoom(session, change)) return true;
  return hasOtherRules(session, change) && !canChangeRules(session, change);
}

/** Whether the new rules can be applied without reconnecting, which is nearly always the case. See
 *  docs/develop/decisions/0057-rules-change-on-open-connections.md. */
function canChangeRules(session: AnyGateway, { after }: OptionsChange): boolean {
  const { gateway, memory, core } = session;
  // A connection is treated as trusted or untrusted according to its budget, and cannot change budgets while
  // it is open. So it must reconnect if the new options trust its region but not that budget, or vice versa.
  const { isUntrusted } = optionsOf(after.budgets, gateway);
  if (optionsOf(after.budgets, memory.budget.region).isUntrusted !== isUntrusted) return false;
  return !(session instanceof GatewayOutbound && session.lacksInterestFor(rulesOf(after, gateway, core)));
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

/** Whether the remote's credentials have changed and its link is resumable. Only a resumable link can log in
 *  again without losing messages. */
function hasNewLogin({ name, session, urls }: GatewayRemote, { before, after }: OptionsChange): boolean {
  if (session === null || session.resumable === null || session.closing !== null) return false;
  const url = urls.all.find((each) => urlKey(each) === urlKey(session.url)) ?? session.url;
  return !isDeepStrictEqual(loginFor(session.url, before), loginFor(withLogin(after, name, url), after));
}
