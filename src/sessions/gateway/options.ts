// Options of gateway connections, as plain values.

import { type BudgetOptions, PENDING_PART } from "../../border/budgets/region-budget.ts";
import type { Millis } from "../../lib/clock.ts";
import { configuredFor, isOwnRegion, regionOf } from "../../lib/region-name.ts";
import { authority } from "../../lib/system-error.ts";
import type { GatewayIdentity } from "../../protocol/gateway-writer.ts";
import type { LinkOptions } from "../../wan/lanes/options.ts";
import { isPlain, type ResumableOptions } from "../common/resumable.ts";
import { parseServerUrl, type ServerUrl } from "../dialing/server-url.ts";
import type { GatewayRuleOptions } from "./rules.ts";

export interface RemoteOptions {
  /** `west` stands for `west` and all `west/…`, here and in all maps by remote name. */
  readonly name: string;
  readonly urls: readonly ServerUrl[];
}

export interface GatewayOptions {
  readonly identity: GatewayIdentity;
  /** Credentials that inbound gateways must present, and that outbound ones use if the URL has none. */
  readonly user: string | null;
  readonly password: string | null;
  /** The certificate must name `user`. User and password in CONNECT are ignored. */
  readonly verifyAndMap: boolean;
  /** By remote name: logins that replace `user` and `password` for that remote. */
  readonly logins: ReadonlyMap<string, { readonly user: string; readonly password: string | null }>;
  /** Hosts by remote name: a DNS name in the peer's certificate must cover a host of the remote that it
   *  claims to be. null: not checked. */
  readonly knownHosts: ReadonlyMap<string, readonly string[]> | null;
  readonly remotes: readonly RemoteOptions[];
  readonly rejectUnknown: boolean;
  /** Which subjects may cross to and from each remote. */
  readonly rules: GatewayRuleOptions;
  /** Whether a region has our operator, so that the identities of accounts are compared. Absent on a server
   *  that does not log in at a cluster with credentials. */
  readonly sameOperator?: ByRemote<boolean>;
  /** Time within which CONNECT and INFO must arrive. */
  readonly authTimeoutMillis: Millis;
  /** Number of no-interest subjects after which an account becomes interest-only, for peers without
   *  gateway_iom. 0: immediately. */
  readonly interestOnlyThreshold: number;
  readonly pingMillis: Millis;
  readonly pingMax: number;
  /** Dial rounds after which an implicit remote is removed. */
  readonly connectRetries: number;
  readonly connectBackoff: boolean;
  /** The limit of a link's backlog in bytes, unless the region's budget is smaller; see pendingMaxOf. */
  readonly pendingMax: number;
  readonly links: ByRemote<LinkOptions>;
  /** The resumable links that carry links to other Isthmus servers. */
  readonly resumable: ByRemote<ResumableOptions>;
  readonly budgets: ByRemote<BudgetOptions>;
}

/** Options by remote name, and for all others. */
export interface ByRemote<T> {
  readonly others: T;
  readonly remotes: ReadonlyMap<string, T>;
}

export function optionsOf<T>({ others, remotes }: ByRemote<T>, remote: string): T {
  return configuredFor(remotes, remote) ?? others;
}

/** The limit of the backlog for this gateway, in bytes. */
export function pendingMaxOf({ pendingMax, budgets }: GatewayOptions, gateway: string): number {
  return Math.min(pendingMax, optionsOf(budgets, gateway).memoryBytes * PENDING_PART);
}

/** Whether the identities of accounts are compared with that gateway. The peer has our operator. */
export function comparesAccounts({ sameOperator, identity }: GatewayOptions, gateway: string): boolean {
  if (sameOperator === undefined) return false;
  return isOwnRegion(identity.gateway, gateway) || optionsOf(sameOperator, gateway);
}

/** Returns the entry of `gateway.gateways` that lists this gateway or its region. */
export function entryOf({ remotes }: GatewayOptions, gateway: string): RemoteOptions | undefined {
  const region = regionOf(gateway);
  return remotes.find(({ name }) => name === gateway || name === region);
}

/** Whether a reload removes the entry of this gateway. */
export function isRemoved(before: GatewayOptions, after: GatewayOptions, gateway: string): boolean {
  return entryOf(before, gateway) !== undefined && entryOf(after, gateway) === undefined;
}

/** Whether an acceptor offers resumable links. It does not know yet who connects. */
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
