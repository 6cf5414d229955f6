// The options of gateway connections, and functions that look up the values for a given remote.

import type { GatewayRuleOptions } from "../../access/border/rules.ts";
import { type BudgetOptions, PENDING_SHARE } from "../../access/budgets/region-budget.ts";
import type { Millis } from "../../lib/clock.ts";
import { configuredFor, isOwnRegion, regionOf } from "../../lib/region-name.ts";
import { authority } from "../../lib/system-error.ts";
import type { GatewayIdentity } from "../../protocol/gateway-writer.ts";
import { isPlain, type ResumableOptions } from "../../wan/options.ts";
import type { LinkOptions } from "../../wan/queueing/options.ts";
import { parseServerUrl, type ServerUrl } from "../dialing/server-url.ts";

export interface RemoteOptions {
  /** The remote's gateway name. The name `west` also matches every gateway named `west/…`, both here and in
   *  the options that are keyed by remote name. */
  readonly name: string;
  readonly urls: readonly ServerUrl[];
}

export interface GatewayOptions {
  readonly identity: GatewayIdentity;
  /** Credentials that inbound gateways must present, and that outbound connections use if the URL has
   *  none. */
  readonly user: string | null;
  readonly password: string | null;
  /** If true, the peer's certificate must name `user`, and the user and password in CONNECT are ignored. */
  readonly verifyAndMap: boolean;
  /** The logins that replace `user` and `password` for particular remotes, by remote name. */
  readonly logins: ReadonlyMap<string, { readonly user: string; readonly password: string | null }>;
  /** The hosts of each remote, by its name. A peer that claims to be a remote must have a certificate for one
   *  of that remote's hosts. It is null if certificates are not checked against hosts. */
  readonly knownHosts: ReadonlyMap<string, readonly string[]> | null;
  readonly remotes: readonly RemoteOptions[];
  readonly rejectUnknown: boolean;
  /** Which subjects may cross to and from each remote. */
  readonly rules: GatewayRuleOptions;
  /** Whether a region has the same operator as we do, in which case we compare the identities of our accounts
   *  with it. The option is present only if this server logs in to a cluster with credentials. */
  readonly sameOperator?: ByRemote<boolean>;
  /** The time limit for the peer's CONNECT and INFO. */
  readonly authTimeoutMillis: Millis;
  /** For peers without gateway_iom, an account switches to interest-only mode after this many subjects
   *  without interest. With 0 it switches immediately. */
  readonly interestOnlyThreshold: number;
  readonly pingMillis: Millis;
  readonly pingMax: number;
  /** An implicit remote is removed after this many failed rounds of dials. */
  readonly connectRetries: number;
  readonly connectBackoff: boolean;
  /** The top-level `max_pending` in bytes; see pendingMaxOf. */
  readonly pendingMax: number;
  readonly links: ByRemote<LinkOptions>;
  /** The options of resumable links to other Isthmus servers. */
  readonly resumable: ByRemote<ResumableOptions>;
  readonly budgets: ByRemote<BudgetOptions>;
}

/** Options by remote name, with a default for all other remotes. */
export interface ByRemote<T> {
  readonly others: T;
  readonly remotes: ReadonlyMap<string, T>;
}

export function optionsOf<T>({ others, remotes }: ByRemote<T>, remote: string): T {
  return configuredFor(remotes, remote) ?? others;
}

/** Returns the number of pending bytes at which a connection to this gateway counts as full. It limits the
 *  control lines, and under an allow list the messages too. */
export function pendingMaxOf({ pendingMax, budgets }: GatewayOptions, gateway: string): number {
  return Math.min(pendingMax, optionsOf(budgets, gateway).memoryBytes * PENDING_SHARE);
}

/** Whether we compare our accounts' identities with the gateway's. A server of our own region always counts
 *  as having the same operator. */
export function comparesAccounts({ sameOperator, identity }: GatewayOptions, gateway: string): boolean {
  if (sameOperator === undefined) return false;
  return isOwnRegion(identity.gateway, gateway) || optionsOf(sameOperator, gateway);
}

type Listed = Pick<GatewayOptions, "remotes">;

/** Returns the entry of `gateway.gateways` that lists this gateway or its region. */
export function entryOf({ remotes }: Listed, gateway: string): RemoteOptions | undefined {
  const region = regionOf(gateway);
  return remotes.find(({ name }) => name === gateway || name === region);
}

/** Returns the name of the entry whose limits apply to a gateway; "" if it is not listed. */
export function limitsKeyOf(options: GatewayOptions, gateway: string): string {
  return entryOf(options, gateway)?.name ?? "";
}

/** Whether a reload removes the entry of this gateway. */
export function isRemoved(before: Listed, after: Listed, gateway: string): boolean {
  return entryOf(before, gateway) !== undefined && entryOf(after, gateway) === undefined;
}

/** Whether the listener offers resumable links. It does if any remote may use one, because the offer is sent
 *  before the peer has identified itself. */
export function offersResumable({ others, remotes }: ByRemote<ResumableOptions>): boolean {
  return [others, ...remotes.values()].some((options) => !isPlain(options));
}

/** Parses `host:port`, as in gateway_urls, or a nats:// or tls:// URL. Returns null for anything else. */
export function parseGatewayUrl(text: string): ServerUrl | null {
  return parseServerUrl(text.includes("://") ? text : `nats://${text}`, 7222);
}

/** Returns the same key for all URLs with the same host and port, whatever their credentials. */
export function urlKey(url: Pick<ServerUrl, "host" | "port">): string {
  return authority(url.host, url.port);
}
