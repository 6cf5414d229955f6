// What gateway sessions need from the server in addition to SessionCore, and the events they report to it.

import type { SubjectRules } from "../../access/border/rules.ts";
import type { RegionBudget } from "../../access/budgets/region-budget.ts";
import type { GatewayLogin, GatewayRefusal } from "../../connection/gateway/admission.ts";
import type { GatewayOptions } from "../../connection/gateway/options.ts";
import type { CloseReason } from "../../connection/session/close.ts";
import type { Millis } from "../../lib/clock.ts";
import type { AccountIdentity } from "../../protocol/account-identity.ts";
import type { GatewayInfo } from "../../protocol/documents.ts";
import type { CommandWriter } from "../../protocol/gateway-writer.ts";
import type { ResumableOptions } from "../../wan/options.ts";
import type { GatewayInbound } from "./inbound.ts";
import type { GatewayOutbound } from "./outbound.ts";

/** This server's INFO lines, which list the gateway URLs of every server in this cluster. */
export interface OwnInfo {
  /** The first line of an accepted connection, which may offer a resumable link. */
  readonly greeting: Uint8Array;
  readonly plain: Uint8Array;
  /** The first INFO of an outbound connection on which we will send the identities of our accounts. */
  readonly withIdentities: Uint8Array;
}

interface GatewayHost {
  /** The current options. A session keeps the options with which it began. */
  readonly options: GatewayOptions;
  readonly info: OwnInfo;
  readonly budgets: { of(gateway: string): RegionBudget };
  /** Returns the current options for the resumable link to this cluster. */
  resumableOptions(cluster: string): ResumableOptions;
  /** Another server of our region sent an INFO with this value in its heartbeat field. */
  heartbeatReceived(session: GatewayInbound | GatewayOutbound, heartbeat: unknown, now: Millis): void;
}

export interface InboundHost extends GatewayHost {
  /** The writers of the commands that start and complete an interest snapshot. All connections share them. */
  readonly startWriter: CommandWriter;
  readonly completeWriter: CommandWriter;
  /** Decides whether an account's name means the same account at both ends of a connection. */
  readonly identities: {
    received(session: GatewayInbound, account: string, identity: AccountIdentity): void;
    /** Returns the initial rules of an account: the session's rules, or rules that deny everything until the
     *  identities at both ends agree. */
    rulesOf(session: GatewayInbound, account: number): SubjectRules;
  };
  /** Returns why a gateway may not connect, or null if it may. "waits" means that the password check is still
   *  running, and that `from` is resumed when it finishes. */
  refusalOf(login: GatewayLogin, from: GatewayInbound): GatewayRefusal | "waits" | null;
  /** The peer has identified itself; interest is sent next. */
  inboundReady(session: GatewayInbound, info: GatewayInfo, now: Millis): void;
  /** The session's resumable link continues on a new connection. */
  inboundResumed(session: GatewayInbound, now: Millis): void;
  /** Whether this server should receive responses from regions. A standby does so only in the system
   *  account. */
  takesResponses(account: number): boolean;
  /** Returns the other gateways and their URLs, as they may be gossiped to the gateway `to`. */
  gossip(to: string): { serverId: string; name: string; urls: readonly string[] }[];
  /** Answers the remote's PING, either immediately or after a short delay. */
  inboundPinged(session: GatewayInbound, now: Millis): void;
  inboundEnded(session: GatewayInbound, reason: CloseReason, now: Millis): void;
}

export interface OutboundHost extends GatewayHost {
  readonly identities: {
    /** Sends the identities of our accounts, if our first INFO on this connection announced them. */
    sendAll(session: GatewayOutbound): void;
  };
  /** See GatewayRemotes in remotes.ts. */
  readonly remotes: {
    answered(session: GatewayOutbound, info: GatewayInfo, now: Millis): void;
    earlierSession(
      session: GatewayOutbound,
      isResumable: boolean,
      now: Millis,
    ): GatewayOutbound | "elsewhere" | null;
    refused(session: GatewayOutbound, why: string, now: Millis): void;
  };
  /** The system account's name, which is the same in all regions. */
  readonly systemAccount: string;
  /** Returns the accounts that have leaf nodes. Each region is asked to make these accounts interest-only,
   *  because a leaf node sends only messages for which it has been sent interest. */
  accountsWithLeafs(): Iterable<number>;
  /** Whether the other server of our region could take over from this one. If so, outbound connections are
   *  closed with a TCP reset, which discards the data in the socket buffer. Otherwise that data could arrive
   *  after newer messages from the other server. */
  readonly mayBeReplaced: boolean;
  /** Registers a connection whose CONNECT is written. Returns false if the cluster already has one. */
  outboundReady(session: GatewayOutbound, info: GatewayInfo): boolean;
  /** The session's resumable link has lost its connection, or an attempt to resume it has failed. */
  outboundPaused(session: GatewayOutbound, why: string, now: Millis): void;
  /** The session's resumable link continues on a new connection. */
  outboundResumed(session: GatewayOutbound, now: Millis): void;
  /** A session's `isUnreachable` has changed. */
  reachabilityChanged(): void;
  /** The remote has accepted the connection. */
  outboundConfirmed(session: GatewayOutbound, now: Millis): void;
  /** The remote sent the URLs of `gateway`, which is either the remote itself or a third cluster. */
  urlsReceived(session: GatewayOutbound, gateway: string, urls: readonly string[], now: Millis): void;
  /** A round-trip time was measured, or a session's `isResponsive` may have changed. */
  distanceMeasured(): void;
  outboundEnded(session: GatewayOutbound, reason: CloseReason, now: Millis): void;
}
