// What client sessions need from the server in addition to SessionCore, and the events they report to it.

import type { LoginResult } from "../../access/accounts/login.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import type { Millis } from "../../lib/clock.ts";
import type { Connect } from "../../protocol/connect.ts";
import type { ClientSession } from "./session.ts";
import type { Subscription, SubscriptionTable } from "./subscriptions.ts";

export interface ClientHost {
  /** The subscriptions of all clients. */
  readonly subscriptions: SubscriptionTable;
  login(asked: Connect, from: ClientSession): LoginResult;
  /** Adds a subscription to the subject buf[from, to). The buffer is not kept. Returns false if the
   *  subscription is refused because the account's interest would become too costly to match. */
  subscribed(subscription: Subscription, buf: Uint8Array, from: number, to: number, now: Millis): boolean;
  unsubscribed(subscription: Subscription): void;
  /** Removes all subscriptions of the client. None of them gets messages from now on. */
  unsubscribeAll(session: ClientSession): void;
  clientEnded(session: ClientSession, reason: CloseReason, now: Millis): void;
}
