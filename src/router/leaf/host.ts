// What leaf node sessions need from the server in addition to SessionCore, and the events they report to it.

import type { LoginResult } from "../../access/accounts/login.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import type { SessionCore } from "../../connection/session/core.ts";
import type { Millis } from "../../lib/clock.ts";
import type { LeafConnect } from "../../protocol/leaf-documents.ts";
import type { ResumableOptions } from "../../wan/options.ts";
import type { LeafAccepted } from "./accepted.ts";
import type { HubSession } from "./hub-session.ts";
import type { LeafIdentity, LeafLimits } from "./options.ts";
import type { LeafRemotes } from "./remotes.ts";
import type { LeafSession } from "./session.ts";

/** What a new session gets from the server. A later reload does not change its `identity` and `limits`. */
export interface LeafContext {
  readonly core: SessionCore;
  readonly host: LeafHost;
  readonly identity: LeafIdentity;
  readonly limits: LeafLimits;
}

export interface LeafHost {
  readonly remotes: LeafRemotes;
  readonly failover: HubEvents;
  readonly inspector: InspectorEvents;
  /** The names by which our hubs know our accounts, for the accounts whose names differ. A sidecar has
   *  none. */
  readonly hubAccounts: ReadonlyMap<string, string>;
  /** The current options of resumable links. */
  readonly resumableOptions: ResumableOptions;
  /** Whether a leaf node that connects now may use a resumable link. */
  readonly offersResumable: boolean;
  /** The session's resumable link has lost its connection, or an attempt to resume it has failed. */
  leafPaused(session: LeafSession, why: string, now: Millis): void;
  /** The session's resumable link continues on a new connection. */
  leafResumed(session: LeafSession, now: Millis): void;
  /** Returns our `$LDS.` subject for the account. If a peer advertises this subject to us, there is a
   *  loop. */
  loopSubject(account: number): Uint8Array;
  /** Returns true if the login must wait because of a recent failover. The session is then resumed later. */
  delaysLogin(session: LeafAccepted): boolean;
  leafLogin(asked: LeafConnect, from: LeafAccepted): LoginResult;
  /** Closes any older connection from the same leaf node. */
  replaceDuplicate(session: LeafAccepted): void;
  /** Checks the account that the hub has named for our login. Returns a sentence that explains why it is the
   *  wrong account, or null if it is the right one. */
  checkAccount(session: HubSession): string | null;
  /** The handshake is done: the connection now sends and receives messages. */
  leafReady(session: LeafSession, now: Millis): void;
  /** The connection no longer sends or receives messages, but stays open. */
  leafWithdrawn(session: LeafSession): void;
  /** Called when the peer is about to close the connection because a message exceeded its size limit. */
  payloadRefused(session: LeafSession): void;
  /** Calls `change` repeatedly until it returns false, spread over this turn and later ones. Each call
   *  changes one row of interest. */
  inSlices(change: () => boolean): void;
  /** Schedules the removal of a closed connection's interest. */
  scheduleRemoval(session: LeafSession): void;
  leafEnded(session: LeafSession, reason: CloseReason, now: Millis): void;
}

/** The events that hub connections report to the sidecar's failover, which decides when they forward
 *  messages. Only a server with gateways uses them. */
export interface HubEvents {
  loggedIn(session: HubSession, now: Millis): void;
  /** The hub has answered the PING of check(). */
  checked(session: HubSession, now: Millis): void;
  /** The hub has added or removed a presence subscription, which is interest below PRESENCE_PREFIX. */
  onPresence(session: HubSession, subject: string, isThere: boolean): void;
  closing(session: HubSession): void;
}

/** Reads the imports that the cluster has configured for the account of each connection to a hub. */
export interface InspectorEvents {
  add(session: HubSession, now: Millis): void;
  remove(session: HubSession): void;
  /** The remote with `inspect` has logged in. */
  connected(now: Millis): void;
}
