// The shapes of the responses about clients and their accounts: /connz, /subsz, /accountz and /accstatz.

import type { ConnectionInfo, ResponseHead, SubjectFields, SubscriptionDetail } from "./parts.ts";

export interface Connz extends ResponseHead {
  readonly num_connections: number;
  readonly total: number;
  readonly offset: number;
  readonly limit: number;
  /** As in nats-server, it is null if the request names an account that this server does not have. */
  readonly connections: readonly Client[] | null;
}

/** A client or leaf node, open or closed. */
export interface Client extends ConnectionInfo, IdentityFields, SubjectFields {
  readonly lang?: string;
  readonly version?: string;
  readonly account?: string;
  readonly name_tag?: string;
  readonly authorized_user?: string;
  /** When it was closed, and why. */
  readonly stop?: string;
  readonly reason?: string;
}

/** The fields of a user or account that has a JWT. */
export interface IdentityFields {
  readonly jwt?: string;
  readonly issuer_key?: string;
  readonly tags?: readonly string[];
}

export interface Subsz extends ResponseHead, SublistStats {
  readonly total: number;
  readonly offset: number;
  readonly limit: number;
  readonly subscriptions_list?: readonly AccountSubscription[];
}

export interface AccountSubscription extends SubscriptionDetail {
  readonly account: string;
  readonly account_tag: string;
}

export interface SublistStats {
  readonly num_subscriptions: number;
  readonly num_cache: number;
  readonly num_inserts: number;
  readonly num_removes: number;
  readonly num_matches: number;
  readonly cache_hit_rate: number;
  readonly max_fanout: number;
  readonly avg_fanout: number;
}

/** Lists the names of all accounts or, with the option `acc`, the details of one account. */
export interface Accountz extends ResponseHead {
  readonly system_account: string;
  readonly accounts?: readonly string[];
  readonly total?: number;
  readonly account_detail?: AccountDetail;
}

export interface AccountDetail extends IdentityFields {
  readonly account_name: string;
  readonly is_system?: boolean;
  readonly expired: boolean;
  readonly complete: boolean;
  readonly jetstream_enabled: boolean;
  readonly leafnode_connections: number;
  readonly client_connections: number;
  readonly subscriptions: number;
  readonly name_tag: string;
  readonly update_time?: string;
  readonly decoded_jwt?: unknown;
  readonly revoked_user?: Readonly<Record<string, string>>;
  readonly sublist_stats: SublistStats;
}

export interface Accstatz extends ResponseHead {
  readonly account_statz: readonly AccountStat[];
  readonly total?: number;
}

export interface AccountStat {
  readonly acc: string;
  readonly name: string;
  readonly conns: number;
  readonly leafnodes: number;
  readonly total_conns: number;
  readonly num_subscriptions: number;
  readonly sent: DataStatsByKind;
  readonly received: DataStatsByKind;
  readonly slow_consumers: number;
}

export interface DataStats {
  readonly msgs: number;
  readonly bytes: number;
}

/** The totals of all connections, with separate figures for gateways, routes and leaf nodes. */
export interface DataStatsByKind extends DataStats {
  readonly gateways: DataStats;
  readonly routes: DataStats;
  readonly leafs: DataStats;
}
