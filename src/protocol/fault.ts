// Lists the protocol errors that a peer can make, each with its -ERR text and its close reason.

import { IsthmusError } from "../lib/errors.ts";
import { printable } from "../lib/printable.ts";

interface Fault {
  readonly says: string;
  /** The text inside -ERR '…', or null where the protocol closes the connection without an error. */
  readonly answer: string | null;
  readonly close:
    | "Protocol Violation"
    | "Parse Error"
    | "Maximum Message Payload Exceeded"
    | "Authentication Failure";
}

/** Sources: gateway.md §2.5, §2.6, §6; client-and-auth.md §1.4. */
export const FAULTS = {
  "verb-unknown": {
    says: "an unknown protocol operation",
    answer: "Unknown Protocol Operation",
    close: "Parse Error",
  },
  "payload-unterminated": {
    says: "a payload without CRLF",
    answer: "Unknown Protocol Operation",
    close: "Parse Error",
  },
  "arguments-miscounted": { says: "a wrong number of arguments", answer: null, close: "Protocol Violation" },
  "size-unreadable": { says: "an invalid message size", answer: null, close: "Protocol Violation" },
  "header-size-wrong": {
    says: "a header size over the message size",
    answer: null,
    close: "Protocol Violation",
  },
  "queues-unmarked": { says: "queue groups without + or |", answer: null, close: "Protocol Violation" },
  "line-too-long": {
    says: "a control line over the limit",
    answer: "maximum control line exceeded",
    close: "Protocol Violation",
  },
  "payload-too-large": {
    says: "a payload over the limit",
    answer: "Maximum Payload Violation",
    close: "Maximum Message Payload Exceeded",
  },
  "message-early": {
    says: "a message before CONNECT",
    answer: "Authorization Violation",
    close: "Authentication Failure",
  },
  "message-from-acceptor": {
    says: "a message from the accepting side",
    answer: null,
    close: "Protocol Violation",
  },
  "json-unreadable": { says: "invalid JSON", answer: null, close: "Protocol Violation" },
} as const satisfies Record<string, Fault>;

export type FaultName = keyof typeof FAULTS;

/** Returns an -ERR line. The text may quote a peer, so it is escaped: a line break in it would let the peer
 *  inject a line of its own. */
export function errorLine(text: string): string {
  return `-ERR '${printable(text)}'\r\n`;
}

/** Where an error is in a peer's stream: the byte offset since the peer connected, and the text at that
 *  offset. */
export interface Where {
  readonly peer: string;
  readonly offset: number;
  readonly near: string;
}

/** A protocol error whose message is meant for an operator. */
export class WireError extends IsthmusError {
  readonly code = "wire";

  constructor(
    readonly fault: FaultName,
    where: Where,
  ) {
    super(
      `${where.peer} sent ${FAULTS[fault].says} at byte ${where.offset}, near ${JSON.stringify(where.near)}`,
    );
  }
}
