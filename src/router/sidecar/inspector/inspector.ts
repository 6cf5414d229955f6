// Learns the imports of the cluster's accounts through the remote with `inspect: true`, and gives each
// connection to the cluster its import rule (src/router/leaf/import-rule.ts). It polls, because a
// nats-server sends no event when it reloads. When a request fails, the last result stays in effect.

import { isDeepStrictEqual } from "node:util";
import type { RemoteRuleOptions } from "../../../access/border/rules.ts";
import type { SharedFilters } from "../../../access/permissions/permission.ts";
import { type Millis, NEVER } from "../../../lib/clock.ts";
import type { HubSession, LeafRemote } from "../../leaf/hub-session.ts";
import { ImportRule, importsToBlock } from "../../leaf/import-rule.ts";
import type { LeafRemotes } from "../../leaf/remotes.ts";
import type { AccountDetails } from "./account-details.ts";
import { type Exposure, findExposure } from "./exposed-imports.ts";
import { InspectSession } from "./inspect-session.ts";

/** Requests are sent in rounds at this interval, so that they share one write. */
const ROUND_MILLIS: Millis = 1_000;
/** Each account is polled this often, as far as ROUND_REQUESTS_MAX allows. With 1,000 accounts, the interval
 *  grows to 100 s. */
const POLL_MILLIS: Millis = 3_000;
const ROUND_REQUESTS_MAX = 10;
/** The poll interval grows with the size of the response, which is large for a service with thousands of open
 *  requests. */
const POLL_MILLIS_PER_BYTE = 0.01;
/** After its first login, an account waits this long for its imports to be read, and then forwards anyway. */
const FIRST_RESULT_MILLIS: Millis = 3_000;
/** Replaces FIRST_RESULT_MILLIS while the request for the account's imports is pending. A nats-server answers
 *  in order, so the response may be queued behind a large response for another account. */
const PENDING_RESULT_MILLIS: Millis = 15_000;

const NO_RESPONSE = "the cluster does not respond";

/** What is known about one account of one cluster. The entry survives a reconnect. */
export interface InspectedAccount {
  /** The account's local name, and its name in the cluster. */
  readonly name: string;
  readonly clusterName: string;
  /** The connection; null while there is none. */
  session: HubSession | null;
  /** The last result; null before the first one. */
  details: AccountDetails | null;
  /** What the imports exposed under the rules at the time of the last result. */
  exposure: Exposure;
  /** Why the last request failed; null if it did not. */
  error: string | null;
  pollsAt: Millis;
  isPending: boolean;
  /** The time of the account's first login; -Infinity if there was no `inspect` remote at that time. */
  readonly waitsSince: Millis;
}

interface InspectorCore {
  readonly options: {
    readonly pairs?: { readonly dividedAccounts: ReadonlyMap<string, { readonly account: string }> };
  };
  readonly filters: SharedFilters;
  readonly gateways: {
    readonly regions: {
      reachesAny(account: string): boolean;
      withRules(): ReadonlyMap<RemoteRuleOptions, string>;
    };
  } | null;
  readonly leafs: { readonly remotes: LeafRemotes; limitPayload(session: HubSession): void } | null;
}

export class Inspector {
  /** Keyed by keyOf(), and ordered from the least to the most recently polled account. */
  readonly #accounts = new Map<string, InspectedAccount>();
  /** The list of remotes at the last round, and its entry with `inspect`. */
  #remotes: readonly LeafRemote[] = [];
  #remote: LeafRemote | null = null;
  #roundAt: Millis = 0;
  #dialedAt: Millis = Number.NEGATIVE_INFINITY;
  /** Accounts whose import rule must be rebuilt, because one of their exporters has logged in for the first
   *  time. They are collected so that each rule is rebuilt only once. */
  readonly #outdated = new Set<InspectedAccount>();
  /** Caches, by local account name, whether the rules let the account reach another region. */
  readonly #reaches = new Map<string, boolean>();

  constructor(private readonly core: InspectorCore) {}

  /** The remote with `inspect: true`; null if none is configured. */
  get remote(): LeafRemote | null {
    const all = this.core.leafs?.remotes.all;
    if (all === undefined || all === this.#remotes) return this.#remote;
    this.#remotes = all;
    this.#remote = all.find(({ options }) => options.inspect === true && !options.disabled) ?? null;
    const names = new Set(
      all.filter(({ options }) => !options.disabled).map(({ options }) => options.account),
    );
    for (const [key, account] of this.#accounts) {
      if (this.#remote === null) account.details = account.exposure = account.error = null;
      if (!names.has(account.name)) this.#accounts.delete(key);
    }
    this.review();
    return this.#remote;
  }

  get isConnected(): boolean {
    return this.#link !== null;
  }

  /** For each nats-server of the cluster, the gateways to which it is connected. */
  get clusterGateways(): ReadonlyMap<string, readonly string[]> {
    return this.#link?.clusterGateways.all ?? new Map();
  }

  /** Whether the route between two nats-servers seems broken: the account's server has responded before but
   *  no longer does, and the `inspect` remote is connected to a different server. */
  isCutOff({ session, details, error }: InspectedAccount): boolean {
    const isOtherServer = this.#link !== null && this.#link.peer.serverId !== session?.peer.serverId;
    return error === NO_RESPONSE && details !== null && isOtherServer;
  }

  get accounts(): Iterable<InspectedAccount> {
    return this.#accounts.values();
  }

  /** The last result for the connection's account; null if there is none. */
  detailsOf(session: HubSession): AccountDetails | null {
    return this.#accounts.get(keyOf(session))?.details ?? null;
  }

  /** Returns the imports of the local account `name` that block messages on this literal subject from
   *  crossing to other regions. */
  blockingImports(name: string, subject: Uint8Array) {
    const { session = null } = this.#accounts.values().find((account) => account.name === name) ?? {};
    return (session?.rule.matching(subject) ?? []).map(({ type, subject, exporter }) => ({
      type,
      subject,
      account: this.#localNameOf(exporter, session!.peer.cluster) ?? exporter,
    }));
  }

  /** Call it when a connection to the cluster has logged in. */
  add(session: HubSession, now: Millis): void {
    const isInspected = this.remote !== null;
    const name = session.options.account;
    const clusterName = session.peer.remoteAccount || name;
    const known = this.#accounts.get(keyOf(session));
    const { details = null, exposure = null } = known ?? {};
    const state = { details, exposure, error: null, pollsAt: now, isPending: false };
    const waitsSince = known?.waitsSince ?? (isInspected ? now : Number.NEGATIVE_INFINITY);
    const account = { name, clusterName, session, waitsSince, ...state };
    this.#accounts.set(keyOf(session), account);
    this.#apply(account);
    if (known === undefined) this.#added(account, now);
    if (isInspected) this.#poll(account, now);
  }

  #added({ name, clusterName }: InspectedAccount, now: Millis): void {
    // The cluster may have just come up, so redial the `inspect` remote now rather than after its pause.
    if (this.#remote?.state === "waiting" && now - this.#dialedAt >= ROUND_MILLIS)
      this.#remote.nextAt = this.#dialedAt = now;
    for (const [key, other] of this.#accounts) {
      // Remove a stale entry from when this remote led to another cluster or account.
      if (other.name === name && other.session === null) this.#accounts.delete(key);
      if (other.details?.imports.some(({ exporter }) => exporter === clusterName)) this.#outdated.add(other);
    }
  }

  /** Call it when the regions that an account reaches may have changed. */
  review(): void {
    this.#reaches.clear();
    for (const account of this.#accounts.values()) this.#apply(account);
  }

  remove(session: HubSession): void {
    const account = this.#accounts.get(keyOf(session));
    if (account?.session !== session) return;
    account.session = null;
    this.#link?.forget(String(session.id));
  }

  /** Call it before a connection begins to forward. Returns true if it must wait, because its account's
   *  imports have not been read yet. */
  isAwaited(session: HubSession, now: Millis): boolean {
    const account = this.#accounts.get(keyOf(session));
    if (account?.details === null) {
      const { isPending, error, waitsSince } = account;
      const millis = isPending && this.isConnected ? PENDING_RESULT_MILLIS : FIRST_RESULT_MILLIS;
      if ((error === null || isPending) && now < waitsSince + millis) return true;
    }
    // This account may be an exporter. Update its importers' rules first: the importers must stop forwarding
    // their imported copies before this account begins to forward the original messages.
    this.#applyOutdated();
    return false;
  }

  #applyOutdated(): void {
    for (const account of this.#outdated) this.#apply(account);
    this.#outdated.clear();
  }

  /** Call it when the `inspect` remote has logged in. */
  connected(now: Millis): void {
    for (const account of [...this.#accounts.values()]) {
      account.isPending = false;
      if (account.details === null) this.#poll(account, now);
    }
  }

  get deadline(): Millis {
    return this.remote === null ? NEVER : this.#roundAt + ROUND_MILLIS;
  }

  tick(now: Millis): void {
    if (now < this.deadline) return;
    this.#roundAt = now;
    this.#link?.checkLiveness(now);
    this.#link?.askForGateways(now);
    this.#applyOutdated();
    const isDue = ({ session, pollsAt }: InspectedAccount): boolean => session !== null && now >= pollsAt;
    const due = this.#accounts.values().filter(isDue).take(ROUND_REQUESTS_MAX).toArray();
    for (const account of due) {
      // Apply the rule again, in case an earlier change had to be postponed.
      this.#apply(account);
      this.#poll(account, now);
    }
  }

  get #link(): InspectSession | null {
    const session = this.remote?.session;
    return session instanceof InspectSession && session.isStandby && session.closing === null
      ? session
      : null;
  }

  #poll(account: InspectedAccount, now: Millis): void {
    const { session } = account;
    const link = this.#link;
    if (session === null) return;
    this.#accounts.delete(keyOf(session));
    this.#accounts.set(keyOf(session), account);
    if (account.isPending && link !== null) account.error = NO_RESPONSE;
    account.pollsAt = now + POLL_MILLIS;
    account.isPending = link !== null;
    const done = (result: AccountDetails | string, bytes = 0): void => {
      account.pollsAt = now + Math.max(POLL_MILLIS, bytes * POLL_MILLIS_PER_BYTE);
      account.isPending = false;
      account.error = typeof result === "string" ? result : null;
      if (typeof result === "string") return;
      const hasNewLimit = result.payloadMax !== account.details?.payloadMax;
      account.details = result;
      account.exposure = this.#exposureOf(account.name, result, session.peer.cluster);
      this.#apply(account);
      if (hasNewLimit) this.core.leafs?.limitPayload(session);
    };
    link?.inspect(String(session.id), { server: session.peer.serverId, account: account.clusterName, done });
  }

  #apply({ session, details }: InspectedAccount): void {
    if (session === null) return;
    const imports = importsToBlock(details?.imports ?? [], (exporter) =>
      this.#crosses(exporter, session.peer.cluster),
    );
    if (!isDeepStrictEqual(imports, session.rule.imports)) session.follow(new ImportRule(imports));
  }

  /** An exporter need not have logged in: its name then follows from its remote's configuration. */
  #exposureOf(name: string, { imports }: AccountDetails, cluster: string): Exposure {
    if (imports.length === 0 || this.core.gateways === null) return null;
    const configured = new Map(
      this.#remotes.map(({ options: { account, remoteAccount, credentials } }) => [
        remoteAccount ?? (credentials?.clusterAccount || account),
        account,
      ]),
    );
    const named = imports.map(({ exporter, ...rest }) => ({
      ...rest,
      exporter: this.#localNameOf(exporter, cluster) ?? configured.get(exporter) ?? exporter,
    }));
    return findExposure(name, named, this.core.gateways.regions.withRules(), this.core.filters);
  }

  /** Returns the local name of an account that has had a connection to the cluster, or that belongs to one of
   *  several pairs. We cannot see another pair's logins, and that pair may still forward an account that is
   *  moving to ours, so the configuration alone decides for these accounts. */
  #localNameOf(clusterName: string, cluster: string): string | undefined {
    const connected = this.#accounts.get(`${cluster} ${clusterName}`);
    return connected?.name ?? this.core.options.pairs?.dividedAccounts.get(clusterName)?.account;
  }

  /** Whether any pair forwards the account, and the rules let it reach another region. */
  #crosses(clusterName: string, cluster: string): boolean {
    const name = this.#localNameOf(clusterName, cluster);
    if (name === undefined) return false;
    const reaches = this.#reaches.get(name) ?? this.core.gateways!.regions.reachesAny(name);
    this.#reaches.set(name, reaches);
    return reaches;
  }
}

function keyOf({ peer, options }: HubSession): string {
  return `${peer.cluster} ${peer.remoteAccount || options.account}`;
}
