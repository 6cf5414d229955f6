// A session's side of a resumable link: the request with which it asks the driver for the link, and the state
// of that link.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { Carries } from "../../wan/compression/line-owners.ts";
import type { Limits } from "../../wan/frame.ts";
import type { ResumableOptions } from "../../wan/options.ts";
import type { Session } from "./session.ts";

export class ResumableState {
  /** When the resumable link lost its connection; NEVER while it has a connection. */
  disconnectedAt: Millis = NEVER;
  /** How many sent bytes the peer has not acknowledged, and how many messages it has acknowledged. It is null
   *  until the link has begun, and after the session has ended. */
  sent: { readonly unconfirmedBytes: number; readonly confirmedMessages: number } | null = null;

  /** `request` asks the driver for the link. The driver then flushes pending bytes, starts the resumable link
   *  and calls the session's resumableBegins(). */
  constructor(public request: ResumableRequest | null = null) {}
}

/** A session that can replace its transport with another session's socket; see connection/net/handover.ts. */
export interface Successor extends Session {
  readonly takesSocket: boolean;
  tookSocket(donor: Session, now: Millis): void;
}

/** How the resumable link begins. */
export type ResumableRequest = {
  /** Returns the current options, which a reload may change. */
  readonly options: () => ResumableOptions;
  /** Says which accounts' messages the link carries; see carriedBy() in wan/compression/line-owners.ts. */
  readonly carries: Carries;
  /** Reserves the resources for receiving on a new link. Returns the resulting limits, and a `release`
   *  function that is called when the link ends. `reserve` is absent if this end receives no messages. */
  readonly reserve?: () => Limits & { release?(): void };
  /** If true, the link keeps its socket open while the peer is silent, as plain TCP does, and the session
   *  must limit the wait itself. This lets the session tell a dead peer, whose socket is reset, from a paused
   *  one.
   *  Such a link also discards its unread input if the socket was reset while this process was paused. */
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
      /** Resumable links with the same `login` share the limits for disconnected links. It defaults to
       *  `owner`. */
      readonly login?: string;
      /** Whether the login may have this many links, counting the new one. */
      readonly admits?: (links: number) => boolean;
    }
);
