// Defines a row of the traffic statistics, which holds the counts of one subject pattern.

import type { TrafficDirection } from "../../api/shapes/trafficz.ts";

/** One direction between this server and a region. */
export interface CountedLink {
  readonly region: string;
  readonly direction: TrafficDirection;
  /** True for messages that a tunnel receives from nats-servers without a tunnel. */
  readonly isDirect?: boolean;
  /** These fields joined into one string, and the hash of that string. */
  readonly key: string;
  readonly hash: number;
}

/** Bytes include headers and payloads. Counts are estimated from samples, so they may be fractional. */
export interface RowCounts {
  /** Includes the messages that were dropped later. */
  messages: number;
  bytes: number;
  droppedMessages: number;
  droppedBytes: number;
}

/** Subjects and stream names are stored as Latin-1 strings, with one byte per character. */
export interface Row extends Readonly<RowCounts> {
  readonly link: CountedLink;
  readonly isDenied: boolean;
  /** "" in the remainder row of a link, which covers all accounts. */
  readonly account: string;
  /** "" if the messages belong to no stream. */
  readonly stream: string;
  readonly pattern: string;
  /** One of the counted subjects; "" if none is known in full, or none is kept. */
  readonly example: string;
  /** False if the example is the only subject that the row has counted. */
  readonly varies: boolean;
}

export const NO_COUNTS: Readonly<RowCounts> = { messages: 0, bytes: 0, droppedMessages: 0, droppedBytes: 0 };

/**
 * Returns the remainder row of an account, which counts the messages that have no row of their own. With
 * `account` "", returns the remainder row of the link.
 */
export function remainderRow(link: CountedLink, isDenied: boolean, account: string, counts: RowCounts): Row {
  return {
    link,
    isDenied,
    account,
    stream: "",
    pattern: ">",
    example: "",
    varies: true,
    ...countsOf(counts),
  };
}

/** Copies the counts, without the other fields of the object that holds them. */
export function countsOf({ messages, bytes, droppedMessages, droppedBytes }: RowCounts): RowCounts {
  return { messages, bytes, droppedMessages, droppedBytes };
}

/**
 * @hot Returns how many values the token at `index` may have after the same prefix before it is folded into
 * `*`. The first token may have more, because it usually names a service, and an account has many.
 */
export function valuesMaxAt(index: number): number {
  return index === 0 ? 100 : 20;
}

/**
 * The weight decides whether a row is kept or folded. It is the row's bytes plus one for each message, so
 * that empty messages count too. A dropped message counts twice.
 */
export function weightOf({ messages, bytes, droppedMessages, droppedBytes }: RowCounts): number {
  return messages + bytes + droppedMessages + droppedBytes;
}
