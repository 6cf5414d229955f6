// What client sessions use of the server, and what they report to it.

import type { LoginAnswer } from "../../accounts/login.ts";
import type { Millis } from "../../lib/clock.ts";
import type { Connect } from "../../protocol/connect.ts";
import type { CloseReason } from "../common/close.ts";
import type { SessionCore, SessionFastPath } from "../common/core.ts";
import type { ClientSession } from "./session.ts";
import type { Subscription, SubscriptionTable } from "./subscriptions.ts";

interface ClientFastPath extends SessionFastPath {
  /** Call it before a subscription gets a maximum: it brings the count of its deliveries up to date. */
  onMaxMessages(subscription: Subscription): void;
}

export interface ClientHost extends SessionCore {
  /** The subscriptions of all clients. */
  readonly subscriptions: SubscriptionTable;
  readonly fastPath: ClientFastPath | null;
  login(asked: Connect, from: ClientSession): LoginAnswer;
  /** Adds a subscription to buf[from, to), which is not kept. */
  subscribed(subscription: Subscription, buf: Uint8Array, from: number, to: number, now: Millis): void;
  unsubscribed(subscription: Subscription): void;
  /** Removes all subscriptions of the client. None of them gets messages from now on. */
  unsubscribeAll(session: ClientSession): void;
  clientEnded(session: ClientSession, reason: CloseReason, now: Millis): void;
}
