// What a session asks of its transport when the rest of its connection is a resumable link, and what it
// knows of that link.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { Carries } from "../../wan/compression/line-owners.ts";
import type { Limits } from "../../wan/frame.ts";
import type { ResumableOptions } from "../../wan/options.ts";
import type { Session } from "./session.ts";

/** What a session knows of its resumable link. */
export class ResumableState {
  /** Since when the resumable link is without a connection; NEVER while it has one. */
  disconnectedAt: Millis = NEVER;
  /** How many sent bytes the peer has not acknowledged, and how many messages it has acknowledged. null until
   *  the link has begun, and after the session has ended. */
  sent: { readonly unconfirmedBytes: number; readonly confirmedMessages: number } | null = null;

  /** `request` asks the driver for the link. The driver then flushes pending bytes, starts the resumable link
   *  and calls the session's resumableBegins(). */
  constructor(public request: ResumableRequest | null = null) {}
}

/** A session that can give up its transport for the socket of another one; see connection/net/moves.ts. */
export interface Successor extends Session {
  readonly takesSocket: boolean;
  tookSocket(donor: Session, now: Millis): void;
}

/** How the resumable link begins. */
export type ResumableRequest = {
  /** Returns the current options, which a reload may change. */
  readonly options: () => ResumableOptions;
  /** See carriedBy(). */
  readonly carries: Carries;
  /** Returns what this end holds for a new link; `release` is called when the link is over. Absent for an end
   *  that receives no messages. */
  readonly reserve?: () => Limits & { release?(): void };
  /** True if the link keeps a socket on which the peer is silent, as TCP does. The session can then tell a
   *  peer that has died, which resets the socket, from one that is paused. It must end the wait itself.
   *  After a pause, such a link also discards the input of a socket that was reset. */
  readonly keepsSilentSocket?: boolean;
} & (
  | {
      readonly side: "dialer";
      /** The id of a new resumable link, 32 hexadecimal digits. */
      readonly id: string;
      /** The earlier session that takes over this connection to continue its resumable link; null if a new
       *  link begins. */
      readonly earlier: Session | null;
    }
  | {
      readonly side: "acceptor";
      /** Identifies the peer's login and certificate. Only a connection with the same owner may continue the
       *  resumable link later. */
      readonly owner: string;
      /** Resumable links with the same `login` share the limits for disconnected links. Absent: the same as
       *  `owner`. */
      readonly login?: string;
      /** Whether the login may have this many links, counting the new one. */
      readonly admits?: (links: number) => boolean;
    }
);
