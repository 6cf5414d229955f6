// What a socket asks of the parts above it, and reports to them: its connection, its dial, and its failover.

import type { RegionBudget } from "../../border/budgets/region-budget.ts";
import type { Millis } from "../../lib/clock.ts";
import type { Fields } from "../../protocol/documents.ts";
import type { Frame } from "../../protocol/frame.ts";
import type { Op } from "../../protocol/op.ts";
import type { CloseReason } from "../../sessions/common/close.ts";
import type { DialRequest } from "../../sessions/gateway-common/dial-request.ts";
import type { Side } from "../lines/addresses.ts";
import type { Notice } from "../lines/greeting.ts";
import type { TunnelLogin, TunnelRefusal } from "./admission.ts";
import type { TunnelSession } from "./session.ts";

/** The connection of either socket. TunnelConnection describes the members. */
interface SocketPair {
  readonly direction: "outbound" | "inbound";
  readonly region: string;
  readonly ready: boolean;
  readonly accepted: TunnelSession & { readonly login: TunnelLogin | null };
  readonly dialed: TunnelSession | null;
  readonly wan: TunnelSession | null;
  readonly closedBy: TunnelSession | null;
  closing(first: TunnelSession): void;
  ended(session: TunnelSession, reason: CloseReason, now: Millis): void;
}

export interface AcceptedOwner extends SocketPair {
  readonly relay: {
    readonly budget: RegionBudget;
    passMessage(frame: Frame, now: Millis): void;
    passLine(op: Op, from: TunnelSession, now: Millis): void;
    passInfo(fields: Fields, to: TunnelSession, now: Millis): void;
  } | null;
  readonly farEnd: { readonly isReturning: boolean; released(now: Millis): void } | null;
  refuse(refusal: TunnelRefusal, gateway: string, now: Millis): void;
  dialOpposite(now: Millis): void;
  dropOpposite(): void;
  admitted(): void;
  passLogin(now: Millis): void;
  identified(info: Fields, now: Millis): void;
}

export interface DialedOwner extends SocketPair {
  readonly relay: {
    readonly toAcceptor: { readonly owedSince: Millis };
    passAnswer(op: Op, now: Millis): void;
    passInfo(fields: Fields, to: TunnelSession, now: Millis): void;
  } | null;
  readonly farEnd: { readonly isReturning: boolean } | null;
  readonly failover: SocketFailover | null;
  opened(now: Millis): void;
  confirmed(now: Millis): void;
}

/** The attempt that has opened a dialed socket. */
export interface SocketDial extends DialRequest {
  readonly destination: { readonly name: string; readonly side: Side };
  /** A CONNECT that was sent before the peer's INFO; null for none. */
  readonly firstLine: string | null;
  greeted(now: Millis): void;
  closed(session: TunnelSession, now: Millis): void;
}

/** Decides whether a dialed socket on the WAN outlives its peer. TunnelFailover describes the members. */
export interface SocketFailover {
  readonly heldSince: Millis;
  readonly isDoubted: boolean;
  readonly takesSocket: boolean;
  readonly takesReturned: boolean;
  readonly sent: { returned(frame: Frame): boolean; settle(): void };
  on(event: "Silent" | "Heard" | "Cut", now: Millis, cause?: string): void;
  heardAgain(now: Millis): void;
  noticed(notice: Notice, now: Millis): void;
  notResumed(refusal: string | null, now: Millis): void;
  survives(reason: CloseReason, now: Millis): boolean;
  moved(earlier: SocketDial, now: Millis): void;
  stop(): void;
}
