// Logins to configured accounts, and their account limits. After a reload, every connection's login is
// checked again with its original credentials and certificate.

import { isDeepStrictEqual } from "node:util";
import type { EffectivePermissions } from "../../accounts/jwt/rights.ts";
import {
  type AccountBounds,
  type Credentials,
  type Login,
  type LoginAnswer,
  NO_BOUNDS,
} from "../../accounts/login.ts";
import { Kind } from "../../sessions/common/kind.ts";
import { LeafAccepted } from "../../sessions/leaf/accepted.ts";
import type { Core } from "../core.ts";
import type { AccountMember, Admission } from "./account-connections.ts";
import type { AccountsOptions } from "./configured-users.ts";
import type { AskPassword } from "./password-checks.ts";

type Ask = (matches: AskPassword) => LoginAnswer;

/** The result of `ask`, with the limits of its account. */
export function admitted(core: Core, from: AccountMember, said: Credentials, ask: Ask): LoginAnswer {
  const { login, proof } = asked(ask, core.passwords.checkFor(from));
  if (login === null || login === "waits") return login;
  const account = core.accounts.text(login.account);
  const limits = boundsOf(core.options.accounts, account);
  return { ...login, limits, isFull: !core.connections.admit(from, account, limits, { said, login, proof }) };
}

/** The result, and the configured password that matched; "": none was needed. */
function asked(ask: Ask, matches: AskPassword): { login: LoginAnswer; proof: string } {
  let proof = "";
  const login = ask((given, wanted) => {
    const isRight = matches(given, wanted);
    if (isRight === true) proof = wanted;
    return isRight;
  });
  return { login, proof };
}

/** Closes each connection whose login the new options would refuse or put into another account. The others
 *  get the permissions and limits of the new options. */
export function reviewLogins(core: Core, before: AccountsOptions): void {
  if (core.operator === null) {
    for (const [member, admission] of core.connections.admissions()) checkAgain(core, member, admission);
    reviewBounds(core, before);
  } else {
    // In operator mode the accounts' JWTs decide about users. Only connections without a JWT of their own
    // depend on the configuration: they use the sentinel.
    const sentinel = core.options.accounts.operator?.sentinel ?? null;
    for (const [member, { said }] of core.connections.admissions()) {
      if (said.jwt === "" && member.identity?.jwt !== sentinel)
        closeMember(member, "default_sentinel has changed");
    }
  }
  for (const link of core.leafs?.all ?? []) {
    const isOurs = link.account === 0 || core.hasAccount(link.account);
    if (!(link instanceof LeafAccepted) && !isOurs) link.close("Configuration Changed");
  }
}

/** A password that already matched is not hashed again. For another one, the connection stays open until the
 *  check is done. */
function checkAgain(core: Core, member: AccountMember, { said, login, proof }: Admission): void {
  const { nonce, webSocket, kind, certificate } = member;
  const from = { nonce, webSocket, kind, certificate, signedBy: login.signedBy };
  core.passwords.repeat(member, (check) => {
    const { users, leafs } = core;
    const matches: AskPassword = (given, wanted) =>
      (proof !== "" && wanted === proof) || check(given, wanted);
    const again = asked(
      (ask) => (member.kind === Kind.Leaf ? leafs!.login(said, from, ask) : users.login(said, from, ask)),
      matches,
    );
    if (again.login !== "waits") decided(core, member, { said, login, proof }, again.login, again.proof);
  });
}

function decided(
  core: Core,
  member: AccountMember,
  { said, login }: Admission,
  again: Login | null,
  proof: string,
): void {
  if (again === null) return closeMember(member, "its login is no longer valid");
  if (again.account !== login.account) {
    return closeMember(member, `its user now belongs to account "${core.accounts.text(again.account)}"`);
  }
  core.connections.updateAdmission(member, { said, login: again, proof });
  member.user = again.user;
  const rights = rightsOf(again);
  if (isDeepStrictEqual(rightsOf(login), rights)) return;
  // Wider permissions cannot be sent to a connected leaf node, so it must reconnect.
  if (member.kind === Kind.Leaf) return member.close("Configuration Changed", null);
  member.changePermissions(boundsOf(core.options.accounts, core.accounts.text(again.account)), rights);
  core.stale(again.account);
}

function closeMember(member: AccountMember, why: string): void {
  member.refuse("Authentication Failure", `Closed after the reload: ${why}`, "Authorization Violation");
}

function rightsOf({ publish, subscribe, responses }: Admission["login"]): EffectivePermissions {
  return { publish, subscribe, allowResponses: responses ?? null };
}

function reviewBounds(core: Core, before: AccountsOptions): void {
  const { accounts } = core.options;
  for (const name of accounts.names) {
    const [old, bounds] = [boundsOf(before, name), boundsOf(accounts, name)];
    if (isDeepStrictEqual(old, bounds)) continue;
    core.connections.review(
      name,
      bounds,
      () => true,
      (member) => member.changePermissions(bounds, null),
    );
  }
}

export function boundsOf({ bounds }: AccountsOptions, account: string): AccountBounds {
  return bounds?.get(account) ?? NO_BOUNDS;
}
