// What a session asks of its transport when the rest of its connection is a resumable link: one that
// compresses, and that goes on over the next connection when this one breaks. Only between two Isthmus
// servers.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { Session } from "./session.ts";

/** `auto` follows the link; a number is the level of zstd, 1 to 19. */
export type LinkCompression = "auto" | "off" | number;

/** How resumable links are used. A reload changes this for open ones too. */
export interface ResumableOptions {
  /** Time for which a resumable link waits for its next connection; 0: it ends with its connection. */
  readonly resumeMillisMax: Millis;
  /** Maximum bytes that were sent and not acknowledged. */
  readonly keptBytesMax: number;
  readonly compression: LinkCompression;
  /** The bytes of the link have a price. */
  readonly isMetered: boolean;
}

/** After this time without a connection, nobody waits for answers of the peer. */
export const UNREACHABLE_MILLIS: Millis = 1_000;

/** Connections are plain, as with every other server. */
export const PLAIN_LINK: ResumableOptions = {
  resumeMillisMax: 0,
  keptBytesMax: 0,
  compression: "off",
  isMetered: false,
};

export function isPlain({ resumeMillisMax, compression }: ResumableOptions): boolean {
  return resumeMillisMax === 0 && compression === "off";
}

/** What a session knows of its resumable link. */
export class ResumableState {
  /** Since when the resumable link is without a connection; NEVER while it has one. */
  disconnectedAt: Millis = NEVER;
  /** The bytes that may not have arrived, and the messages that have. Set while the link exists. */
  sent: { readonly unconfirmedBytes: number; readonly confirmedMessages: number } | null = null;

  /** While there is a `request`, the driver flushes pending bytes, starts the resumable link and calls the
   *  session's resumableBegins(). */
  constructor(public request: ResumableRequest | null = null) {}
}

/** How the resumable link begins. `options` returns them as they are now. */
export type ResumableRequest = { readonly options: () => ResumableOptions } & (
  | {
      readonly side: "dialer";
      /** The id of a new resumable link, 32 hexadecimal digits. */
      readonly id: string;
      /** This session takes over the connection and continues its resumable link; null: a new link begins. */
      readonly earlier: Session | null;
    }
  | {
      readonly side: "acceptor";
      /** The login or certificate. Only the same one may continue the resumable link later. */
      readonly owner: string;
      /** Resumable links of one login share the limits of links that are disconnected. Absent: the same as
       *  `owner`. */
      readonly login?: string;
      /** Whether the login may have this many links, with the new one. */
      readonly admits?: (links: number) => boolean;
    }
);
