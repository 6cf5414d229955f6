// What leaf node sessions use of the server besides its core, and what they report to it.

import type { LoginAnswer } from "../../accounts/login.ts";
import type { Millis } from "../../lib/clock.ts";
import type { LeafConnect } from "../../protocol/leaf-documents.ts";
import type { RegionLink } from "../common/choice.ts";
import type { CloseReason } from "../common/close.ts";
import type { SessionCore } from "../common/core.ts";
import type { StreamOptions } from "../common/stream.ts";
import type { LeafAccepted } from "./accepted.ts";
import type { Mark, RegionServers } from "./marks.ts";
import type { LeafIdentity, LeafLimits } from "./options.ts";
import type { LeafRemotes } from "./remotes.ts";
import type { LeafSession } from "./session.ts";

/** The server that is active while a connection is its standby. */
export interface StandbyOf {
  readonly active: string;
  /** For people. */
  readonly why: string;
  /** It is connected to the same hub. */
  readonly isBeside: boolean;
}

/** What a new session gets from the server. Identity and limits stay as they were at that moment. */
export interface LeafContext {
  readonly core: SessionCore;
  readonly host: LeafHost;
  readonly identity: LeafIdentity;
  readonly limits: LeafLimits;
}

export interface LeafHost {
  readonly remotes: LeafRemotes;
  readonly standby: StandbyHost;
  /** How streams are used now. */
  readonly streamOptions: StreamOptions;
  /** Whether a leaf node that connects now may use a stream. */
  readonly offersStream: boolean;
  /** The session's stream lost its connection, or an attempt to continue it failed. */
  leafPaused(session: LeafSession, why: string, now: Millis): void;
  /** Its stream continues on a new connection. */
  leafResumed(session: LeafSession, now: Millis): void;
  /** The `$LDS.` subject that detects our own interest when it comes back. */
  loopSubject(account: number): Uint8Array;
  leafLogin(asked: LeafConnect, from: LeafAccepted): LoginAnswer;
  /** Closes an older connection of the same leaf node with an error. */
  replaceDuplicate(session: LeafAccepted): void;
  /** The handshake is done: the connection now sends and receives messages. */
  leafReady(session: LeafSession, now: Millis): void;
  /** The peer closes the connection because a message was larger than it accepts. */
  payloadRefused(session: LeafSession): void;
  /** Schedules the removal of a closed connection's interest. */
  scheduleRemoval(session: LeafSession): void;
  leafEnded(session: LeafSession, reason: CloseReason, now: Millis): void;
}

/** For the choice between an active server and its standby. */
export interface StandbyHost {
  /** Cluster names by server id: this server first, then the servers of regions that
   *  exchange messages of the account. Empty if there are none. */
  regionServers(account: number): RegionServers;
  /** How many of the configured regions lack a connection, in one direction or both. */
  missingRegions(): number;
  /** The configured regions, see digestOfRegions(). */
  readonly configuredRegions: string;
  /** Warns if a standby beside the same cluster has other regions. */
  compareRegions(standby: Mark): void;
  /** Whether messages of the account only pass between hubs and regions, so that another server can take
   *  over without a gap. `heir`: the server name of that one, which must not have subscribers of its own. */
  mayHandOver(account: number, heir?: string): boolean;
  /** The connections by which regions get interest. */
  readonly inbounds: Iterable<RegionLink>;
  /** The next connection of this standby takes over from the active server, which waits for it. */
  joins(session: LeafSession, active: Mark): void;
  /** The number of configured connections to hubs, in all accounts. */
  readonly hubConnections: number;
  /** This server is about to join the hub's cluster in place of this other server. */
  takesOver(active: Mark): void;
  /** Makes the hub close the connection of another server that is silent. */
  replaceSilent(session: LeafSession, active: Mark): void;
}
