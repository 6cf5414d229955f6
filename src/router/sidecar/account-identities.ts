// Keeps different accounts that have the same name from exchanging messages. On a gateway connection, an
// account is only a name, such as that of a credentials file. Its *identity* is the public key that the
// cluster reports at the login. Sidecars send each other their identities and compare them:
//
//   - An inbound connection from a region keeps an account closed until both identities are known and agree.
//     It sends no interest and accepts no message. The other server does the same, so nothing crosses.
//   - If the peer (the other sidecar of our region) has a different identity, we close the account's
//     connection to the cluster, unless a region confirms our identity and none confirms the peer's. Closing
//     it also protects the regions that do not compare identities.
//
// The reasons are in docs/develop/decisions/0053-account-identities.md.

import { configuredRules, SubjectRules } from "../../access/border/rules.ts";
import { comparesAccounts, type GatewayOptions } from "../../connection/gateway/options.ts";
import type { SessionCore } from "../../connection/session/core.ts";
import { NEVER } from "../../lib/clock.ts";
import { arePeers, isOwnRegion, regionOf } from "../../lib/region-name.ts";
import {
  type AccountIdentity,
  type AccountKey,
  identityLine,
  isAccountKey,
} from "../../protocol/account-identity.ts";
import type { GatewayInbound } from "../gateway/inbound.ts";
import type { GatewayOutbound } from "../gateway/outbound.ts";
import type { LeafRemote } from "../leaf/hub-session.ts";
import type { LeafRemoteOptions } from "../leaf/options.ts";
import { forwardsAsSpoke, loginOf } from "./cluster-account.ts";

/** Rules that allow nothing. They apply to an account until its identities agree. */
const UNCONFIRMED = new SubjectRules([], "account identity");

export interface IdentitiesCore extends Pick<SessionCore, "accounts" | "ownAccounts" | "hasAccount"> {
  readonly options: { readonly leaf: { readonly remotes: readonly LeafRemoteOptions[] } | null };
  readonly leafs: { readonly remotes: { readonly all: readonly LeafRemote[] } } | null;
}

interface GatewayConnections {
  readonly options: GatewayOptions;
  readonly inbounds: ReadonlySet<GatewayInbound>;
  readonly outbounds: readonly GatewayOutbound[];
}

/** The identity that another server has sent for an account. */
interface Statement {
  readonly gateway: string;
  readonly identity: AccountIdentity;
  /** The sender is a region under an allow list. Such a region is not trusted to decide which identity is
   *  right when two other servers disagree. */
  readonly isUntrusted?: boolean;
}

/** All maps in this class are keyed by account name. */
export class AccountIdentities {
  /** The remote whose login gives an account its identity: the account's first remote with credentials. */
  #remotes = new Map<string, LeafRemoteOptions>();
  readonly #own = new Map<string, AccountIdentity>();
  /** The last identity under which each account could exchange messages with regions. The entry remains after
   *  the account is removed, because the account's state on gateway connections remains too. */
  readonly #last = new Map<string, AccountIdentity>();
  /** The identities that each region has sent. They are stored only for shared accounts that we have or had,
   *  so a region cannot make the map grow. */
  readonly #regionIdentities = new WeakMap<GatewayInbound, Map<string, AccountIdentity>>();
  /** The peer's identities. They are kept after the peer has gone, so that a failover does not admit an
   *  account that was refused because of them. */
  readonly #peerIdentities = new Map<string, Statement>();

  constructor(
    private readonly core: IdentitiesCore,
    private readonly gateways: GatewayConnections,
  ) {
    this.reconfigure();
  }

  // ---- our accounts ----

  /** Call it when the accounts or remotes of the core's options have changed. */
  reconfigure(): void {
    const { accounts, ownAccounts, options } = this.core;
    const all = options.leaf?.remotes ?? [];
    const keyed = all.filter((each) => each.credentials !== null && !each.disabled && forwardsAsSpoke(each));
    this.#remotes = new Map(keyed.toReversed().map((each) => [each.account, each]));
    for (const name of this.#own.keys()) if (!this.#has(name)) this.#set(name, "removed");
    for (const account of ownAccounts) this.accountAdded(accounts.text(account));
  }

  accountAdded(name: string): void {
    if (!this.#remotes.has(name)) this.#set(name, "none");
    else if (this.keyOf(name) === null) this.#set(name, "unknown");
  }

  /** Call it when the cluster has accepted a remote's login into the account `actual`. Returns a sentence
   *  that says why the connection must be closed; null if it may stay open. */
  loggedIn(remote: LeafRemoteOptions, actual: string): string | null {
    const { account, credentials, credentialsFile } = remote;
    const first = this.#remotes.get(account);
    if (first === undefined || credentials === null || !forwardsAsSpoke(remote)) return null;
    // Compare the file names first: a login uses the newest content of its file, so the credentials in the
    // options may be out of date.
    const isSameFile = credentialsFile === first.credentialsFile;
    if (!isSameFile && credentials.clusterAccount !== first.credentials!.clusterAccount) return null;
    this.#set(account, isAccountKey(actual) ? actual : "none");
    return this.#disputeWithPeer(account);
  }

  keyOf(name: string): AccountKey | null {
    const identity = this.#own.get(name) ?? "";
    return isAccountKey(identity) ? identity : null;
  }

  #has(name: string): boolean {
    return this.core.hasAccount(this.core.accounts.idOf(name));
  }

  #set(name: string, identity: AccountIdentity): void {
    if (this.#own.get(name) === identity) return;
    if (identity === "removed") this.#own.delete(name);
    else this.#own.set(name, identity);
    const isChanged = isAccountKey(identity) && (this.#last.get(name) ?? identity) !== identity;
    if (isKnown(identity)) this.#last.set(name, identity);
    for (const session of [...this.gateways.outbounds]) {
      if (isChanged && this.#hasForeignInterest(session, name)) closeForChange(session, name);
      else this.#send(session, name);
    }
    for (const session of [...this.gateways.inbounds]) this.#review(session, name, isChanged);
  }

  /** Whether the region may have sent interest that was meant for the account's previous identity. Messages
   *  of the new identity must not follow that interest. A disconnected link always counts, because such
   *  interest may still be in transit on it. */
  #hasForeignInterest(session: GatewayOutbound, name: string): boolean {
    if (session.isRegionPeer || !this.#sends(session, name)) return false;
    const inbound = this.gateways.inbounds.values().find(({ gateway }) => gateway === session.gateway);
    if (inbound?.ready === true && this.#admits(inbound, name)) return false;
    const { plainRows = 0, queueRows = 0 } = session.accounts.get(this.core.accounts.idOf(name)) ?? {};
    return plainRows + queueRows > 0 || session.disconnectedAt !== NEVER;
  }

  // ---- outbound connections ----

  sendAll(session: GatewayOutbound): void {
    for (const name of this.#own.keys()) this.#send(session, name);
  }

  #send(session: GatewayOutbound, name: string): void {
    if (session.closing !== null || !this.#sends(session, name)) return;
    session.egress.text(identityLine(name, this.#own.get(name) ?? "removed"));
  }

  #sends({ sendsIdentities, gateway }: GatewayOutbound, name: string): boolean {
    return sendsIdentities && this.#shares(gateway, name);
  }

  /** Call it after a reload, which may change the accounts that are shared with a region. Sends the identity
   *  of each newly shared account. An account that is no longer shared is reported as "removed", so that both
   *  sides send their identities again if it is shared later. */
  rulesChanged(before: GatewayOptions): void {
    for (const session of this.gateways.outbounds) {
      if (!session.sendsIdentities || session.closing !== null) continue;
      for (const [name, identity] of this.#own) {
        const isShared = this.#shares(session.gateway, name);
        if (isShared !== this.#shares(session.gateway, name, before))
          session.egress.text(identityLine(name, isShared ? identity : "removed"));
      }
    }
    for (const session of this.gateways.inbounds) {
      const known = this.#regionIdentities.get(session);
      for (const name of known?.keys() ?? []) if (!this.#shares(session.gateway, name)) known!.delete(name);
    }
  }

  #shares(gateway: string, name: string, { identity, rules } = this.gateways.options): boolean {
    return (
      isOwnRegion(identity.gateway, gateway) || configuredRules(rules, gateway)?.accounts?.has(name) !== false
    );
  }

  // ---- inbound connections ----

  rulesOf(session: GatewayInbound, account: number): SubjectRules {
    const rules = session.rules.in(account);
    return rules.isClosed || this.#admits(session, this.core.accounts.text(account)) ? rules : UNCONFIRMED;
  }

  #admits(session: GatewayInbound, name: string): boolean {
    if (!this.#compares(session)) return true;
    const [own, theirs] = [this.#own.get(name), this.#regionIdentities.get(session)?.get(name)];
    return isKnown(own) && isKnown(theirs) && !differ(own, theirs);
  }

  received(session: GatewayInbound, name: string, identity: AccountIdentity): void {
    const { gateway } = session;
    if (!this.#compares(session)) return;
    if (arePeers(this.gateways.options.identity.gateway, gateway)) {
      if (identity === "removed") this.#peerIdentities.delete(name);
      else if (identity !== "unknown") this.#peerIdentities.set(name, { gateway, identity });
    } else this.#receivedFromRegion(session, name, identity);
    const dispute = this.#disputeWithPeer(name);
    if (dispute === null) return;
    for (const { options, session: hub } of this.core.leafs?.remotes.all ?? [])
      if (options.account === name && hub?.closing === null) hub.fail("Account Mismatch", dispute);
  }

  #receivedFromRegion(session: GatewayInbound, name: string, identity: AccountIdentity): void {
    const known = this.#regionIdentities.get(session) ?? new Map<string, AccountIdentity>();
    this.#regionIdentities.set(session, known);
    if (identity === "removed") return void known.delete(name);
    const isNew = !known.has(name);
    // Keep identities of removed accounts too: such an account stays open on this connection, and may be
    // added again before the region repeats its identity.
    const isOurs = this.#own.has(name) || this.#last.has(name);
    if (isNew && !(isOurs && this.#shares(session.gateway, name))) return;
    known.set(name, identity);
    // Send our identity again: the remote server ignored it if it did not have the account at the time.
    const back = isNew
      ? this.gateways.outbounds.find(({ gateway }) => gateway === session.gateway)
      : undefined;
    if (back !== undefined) this.#send(back, name);
    back?.enforcePendingMax();
    this.#review(session, name);
  }

  #compares({ peer, gateway }: GatewayInbound): boolean {
    return peer.hasIdentities && comparesAccounts(this.gateways.options, gateway);
  }

  /** Opens or closes the account on this connection. The gateway protocol cannot revoke an open account, so
   *  closing it takes a reconnect. `isChanged` means that our identity has changed, so that an open account
   *  needs a new agreement. */
  #review(session: GatewayInbound, name: string, isChanged = false): void {
    if (session.closing !== null || !this.#compares(session) || !this.#own.has(name)) return;
    const theirs = this.#regionIdentities.get(session)?.get(name);
    const account = this.core.accounts.idOf(name);
    const state = session.accounts.state(account);
    const mustClose = isChanged ? !this.#admits(session, name) : differ(this.#own.get(name), theirs);
    if (mustClose && !state.in.isClosed) return closeForChange(session, name);
    const opens = state.in === UNCONFIRMED && this.#admits(session, name);
    if (opens) session.changeAccountRules(account, session.rules.in(account), "account-added");
    // Does nothing if the account is closed, or if we have already sent the snapshot of its interest.
    session.switchAccount(account, "account-added");
  }

  // ---- what the other servers say ----

  /** Whether the named remote gateway has sent an identity for the account, and so has that account. It may
   *  not have sent the account's interest yet. */
  isAt(gateway: string, name: string): boolean {
    return this.#regionStatements(name).some((each) => each.gateway === gateway);
  }

  /** Whether the named remote gateway has a different identity for the account. */
  differsAt(gateway: string, name: string): boolean {
    return this.#regionStatements(name).some(
      (each) => each.gateway === gateway && differ(this.#own.get(name), each.identity),
    );
  }

  /** Whether other servers suggest that the account's identity should be `key`: the peer or a region has
   *  `key`, and no region has our current identity. An untrusted region can support the change, but cannot
   *  veto it by sending our current identity. */
  isExpected(name: string, key: string): boolean {
    return [this.#trustedStatements(name), this.#regionStatements(name)].some((regions) => {
      const isUsed = regions.some(({ identity }) => identity === this.keyOf(name));
      return !isUsed && [this.#peerIdentities.get(name), ...regions].some((each) => each?.identity === key);
    });
  }

  /** Yields, for each account, the first region that disagrees with our identity: one of its servers has a
   *  different identity, and none of them has ours. */
  *mismatches(): Iterable<{ readonly account: string; readonly about: string; readonly reason: string }> {
    for (const [account, own] of this.#own) {
      if (!isAccountKey(own)) continue;
      const all = this.#regionStatements(account);
      const agreeing = all.filter(({ identity }) => identity === own).map(({ gateway }) => regionOf(gateway));
      const other = all.find(
        (each) => differ(own, each.identity) && !agreeing.includes(regionOf(each.gateway)),
      );
      if (other !== undefined)
        yield { account, about: regionOf(other.gateway), reason: this.#describe(account, other) };
    }
  }

  #disputeWithPeer(name: string): string | null {
    const [own, peer] = [this.#own.get(name), this.#peerIdentities.get(name)];
    if (peer === undefined || !differ(own, peer.identity)) return null;
    const stated = this.#trustedStatements(name).map(({ identity }) => identity);
    return stated.includes(own!) && !stated.includes(peer.identity) ? null : this.#describe(name, peer);
  }

  /** Describes a mismatch. A third region, if there is one, decides which credentials file is wrong. The peer
   *  does not count as a third party, because it usually has a copy of our files. */
  #describe(name: string, other: Statement): string {
    const own = this.#own.get(name);
    const file = loginOf(this.#remotes.get(name)!);
    const thirds = this.#trustedStatements(name).filter(
      ({ gateway }) => regionOf(gateway) !== regionOf(other.gateway),
    );
    const [withUs, withOther] = [own, other.identity].map((key) =>
      thirds.find((each) => each.identity === key),
    );
    const facts = `${file} belongs to account ${own}, but ${name} is ${other.identity} at ${other.gateway}`;
    if (withOther !== undefined && withUs === undefined)
      return `${facts} and ${withOther.gateway}, so this file is wrong`;
    return withUs !== undefined && withOther === undefined
      ? `${facts}; ${withUs.gateway} agrees with this server, so the file of ${other.gateway} is wrong`
      : facts;
  }

  #trustedStatements(name: string): Statement[] {
    return this.#regionStatements(name).filter(({ isUntrusted }) => !isUntrusted);
  }

  #regionStatements(name: string): Statement[] {
    const found: Statement[] = [];
    for (const session of this.gateways.inbounds) {
      const identity = this.#regionIdentities.get(session)?.get(name);
      if (identity === undefined) continue;
      const { tag } = session.rules.in(this.core.accounts.idOf(name));
      found.push({ gateway: session.gateway, identity, isUntrusted: tag !== null });
    }
    return found;
  }
}

function isKnown(identity: AccountIdentity | undefined): boolean {
  return identity !== undefined && identity !== "unknown" && identity !== "removed";
}

function differ(one: AccountIdentity | undefined, other: AccountIdentity | undefined): boolean {
  return one !== other && isAccountKey(one ?? "") && isAccountKey(other ?? "");
}

function closeForChange(session: GatewayInbound | GatewayOutbound, name: string): void {
  const why = `Reconnecting "${session.gateway}": account "${name}" was in use under a different identity`;
  session.refuse("Account Mismatch", why, null);
}
