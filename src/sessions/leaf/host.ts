// What leaf node sessions use of the server besides its core, and what they report to it.

import type { LoginAnswer } from "../../accounts/login.ts";
import type { Millis } from "../../lib/clock.ts";
import type { LeafConnect } from "../../protocol/leaf-documents.ts";
import type { CloseReason } from "../common/close.ts";
import type { SessionCore } from "../common/core.ts";
import type { ResumableOptions } from "../common/resumable.ts";
import type { LeafAccepted } from "./accepted.ts";
import type { HubSession } from "./hub-session.ts";
import type { LeafIdentity, LeafLimits } from "./options.ts";
import type { LeafRemotes } from "./remotes.ts";
import type { LeafSession } from "./session.ts";

/** What a new session gets from the server. Identity and limits stay as they were at that moment. */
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
  /** How resumable links are used now. */
  readonly resumableOptions: ResumableOptions;
  /** Whether a leaf node that connects now may use a resumable link. */
  readonly offersResumable: boolean;
  /** The session's resumable link lost its connection, or an attempt to continue it failed. */
  leafPaused(session: LeafSession, why: string, now: Millis): void;
  /** Its resumable link continues on a new connection. */
  leafResumed(session: LeafSession, now: Millis): void;
  /** The `$LDS.` subject that detects our own interest when it comes back. */
  loopSubject(account: number): Uint8Array;
  leafLogin(asked: LeafConnect, from: LeafAccepted): LoginAnswer;
  /** Closes an older connection of the same leaf node with an error. */
  replaceDuplicate(session: LeafAccepted): void;
  /** The hub has accepted the login, and named its account. Returns a sentence that says why that is the
   *  wrong account; null if the connection may go on. */
  checkAccount(session: HubSession): string | null;
  /** The handshake is done: the connection now sends and receives messages. */
  leafReady(session: LeafSession, now: Millis): void;
  /** It no longer does, but stays open. */
  leafWithdrawn(session: LeafSession): void;
  /** The peer closes the connection because a message was larger than it accepts. */
  payloadRefused(session: LeafSession): void;
  /** Calls `change`, which changes one row of interest, until it returns false: now and in later turns. */
  inSlices(change: () => boolean): void;
  /** Schedules the removal of a closed connection's interest. */
  scheduleRemoval(session: LeafSession): void;
  leafEnded(session: LeafSession, reason: CloseReason, now: Millis): void;
}

/** Decides when a connection to a hub forwards, on a server with gateways. */
export interface HubEvents {
  loggedIn(session: HubSession, now: Millis): void;
  /** The hub has answered the PING of check(). */
  checked(session: HubSession, now: Millis): void;
  /** The hub has added or removed interest below PRESENCE_PREFIX. */
  onPresence(session: HubSession, subject: string, isThere: boolean): void;
  closing(session: HubSession): void;
}

/** Reads the imports of the accounts of such connections. */
export interface InspectorEvents {
  add(session: HubSession, now: Millis): void;
  remove(session: HubSession): void;
  /** The remote with `inspect` has logged in. */
  connected(now: Millis): void;
}
