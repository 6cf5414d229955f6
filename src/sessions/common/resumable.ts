// What a session asks of its transport when the rest of its connection is a stream: one that compresses, and
// that goes on over the next connection when this one breaks. Only between two Isthmus servers.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { Session } from "./session.ts";

/** `auto` follows the link; a number is the level of zstd, 1 to 19. */
export type StreamCompression = "auto" | "off" | number;

/** How streams are used. A reload changes this for open ones too. */
export interface StreamOptions {
  /** Time for which a stream waits for its next connection; 0: it ends with its connection. */
  readonly awayMillisMax: Millis;
  /** Maximum bytes that were sent and not acknowledged. */
  readonly keptBytesMax: number;
  readonly compression: StreamCompression;
  /** The bytes of the link have a price. */
  readonly isMetered: boolean;
}

/** After this time without a connection, nobody waits for answers of the peer. */
export const UNREACHABLE_MILLIS: Millis = 1_000;

/** Connections are plain, as with every other server. */
export const NO_STREAM: StreamOptions = {
  awayMillisMax: 0,
  keptBytesMax: 0,
  compression: "off",
  isMetered: false,
};

export function isPlain({ awayMillisMax, compression }: StreamOptions): boolean {
  return awayMillisMax === 0 && compression === "off";
}

/** What a session knows of its stream. */
export class SessionStream {
  /** Since when the stream is without a connection; NEVER while it has one. */
  awaySince: Millis = NEVER;
  /** Bytes that may not have arrived when the stream was over. */
  unconfirmedBytes = 0;

  /** While there is a `request`, the driver flushes pending bytes, starts the stream and calls the session's
   *  streamBegins(). */
  constructor(public request: StreamRequest | null = null) {}
}

/** How the stream begins. `options` returns them as they are now, and `version` is what both ends know. */
export type StreamRequest = { readonly options: () => StreamOptions; readonly version: number } & (
  | {
      readonly side: "dialer";
      /** The id of a new stream, 32 hexadecimal digits. */
      readonly id: string;
      /** This session takes over the connection and continues its stream; null: a new stream begins. */
      readonly earlier: Session | null;
    }
  | {
      readonly side: "acceptor";
      /** The login or certificate. Only the same one may continue the stream later. */
      readonly owner: string;
      /** Streams of one login share the limits of streams that are away. Absent: the same as `owner`. */
      readonly login?: string;
    }
);
