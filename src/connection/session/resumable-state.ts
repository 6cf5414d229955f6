// A session's side of a resumable link: the request with which it asks the driver for the link, and the state
// of that link.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { Carries } from "../../wan/compression/line-owners.ts";
import type { Limits } from "../../wan/frame.ts";
import type { ResumableOptions } from "../../wan/options.ts";

/** How many sent bytes the peer has not acknowledged, and how many messages it has acknowledged. */
interface Sent {
  readonly unconfirmedBytes: number;
  readonly confirmedMessages: number;
}

export class ResumableState {
  #request: ResumableRequest | null;
  #sent: Sent | null = null;
  #disconnectedAt: Millis = NEVER;

  constructor(request: ResumableRequest | null) {
    this.#request = request;
  }

  /** The request for the link; null once the driver has taken it. */
  get request(): ResumableRequest | null {
    return this.#request;
  }

  /** It is null until the link has begun, and after the session has ended. */
  get sent(): Sent | null {
    return this.#sent;
  }

  /** When the link lost its connection; NEVER while it has a connection. */
  get disconnectedAt(): Millis {
    return this.#disconnectedAt;
  }

  takeRequest(): ResumableRequest | null {
    const request = this.#request;
    this.#request = null;
    return request;
  }

  began(sent: Sent): void {
    this.#sent = sent;
  }

  paused(now: Millis): void {
    this.#disconnectedAt = Math.min(this.#disconnectedAt, now);
  }

  resumed(): void {
    this.#disconnectedAt = NEVER;
  }

  ended(): void {
    this.#sent = null;
  }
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
      readonly earlier: { readonly id: number } | null;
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
