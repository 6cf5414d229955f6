// What routing needs from the server in addition to SessionCore: connections, subscriptions and imports.

import type { MatchBudget, MatchBudgetCore } from "../../../access/budgets/match-budget.ts";
import type { SessionCore } from "../../../connection/session/core.ts";
import type { SubscriptionTable } from "../../client/subscriptions.ts";
import type { GatewayInbound } from "../../gateway/inbound.ts";
import type { GatewayOutbound } from "../../gateway/outbound.ts";
import type { LeafHost, LeafSession } from "../../leaf/session.ts";
import type { ImportTable } from "../imports/import-table.ts";
import type { Clashes } from "./clashes.ts";
import type { ReplyWindow } from "./reply-window.ts";
import type { SystemSubscriptions } from "./system-subscriptions.ts";
import type { RouteTable } from "./targets.ts";

export interface RoutingCore extends SessionCore {
  readonly options: MatchBudgetCore["options"] & {
    readonly client: { readonly serverName: string };
  };
  readonly interest: SessionCore["interest"] & { readonly matchBudget: MatchBudget };
  readonly subscriptions: SubscriptionTable;
  readonly inbounds: Iterable<GatewayInbound>;
  /** Outbound gateways, nearest first. */
  readonly outbounds: readonly GatewayOutbound[];
  readonly traffic: ImportTable;
  /** The server's leaf node connections, or null if none are configured. */
  readonly leafs: Pick<LeafHost, "hubAccounts"> | null;
  readonly system: SystemSubscriptions;
  readonly clashes: Clashes;
  readonly environment: {
    /** Flushes the output of peers with at least this many pending bytes. */
    flushLarge?(leastBytes: number): void;
  };
  /** The active leaf node connections of an account. */
  leafsOf(account: number): ReadonlySet<LeafSession>;
  /** The account's active leaf node connections that may receive interest from this kind of subscriber. */
  leafsFor(account: number, holder: number): ReadonlySet<LeafSession>;
  /** Returns the leaf node connection with this id, even an inactive one, as long as it has interest rows. */
  leaf(id: number): LeafSession | undefined;
  readonly routes: RouteTable;
  /** The recent subscriptions. A reply that matches one of them needs a routing prefix. */
  readonly replyWindow: ReplyWindow;
}
