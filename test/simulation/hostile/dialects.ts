// How the protocols of clients, leaf nodes, gateways and routes write messages and interest. Each character
// is one byte.

import { SERVER_LINE_BYTES } from "../../../src/lib/limits.ts";
import { LIMITS } from "./settings.ts";

interface Origin {
  /** On a route, the leaf node cluster from which a message or interest comes. */
  readonly origin?: string;
}

export interface MessageFields extends Origin {
  readonly account: string;
  readonly subject: string;
  /** This and the next two are "" if the message has none. */
  readonly reply: string;
  readonly queues: string;
  readonly header: string;
  readonly body: string;
}

export interface InterestFields extends Origin {
  readonly account: string;
  readonly subject: string;
  /** "" for a plain subscription. */
  readonly queue: string;
  /** The id of a client's subscription, or the weight of a server's queue group. */
  readonly number: number;
}

export interface Dialect {
  /** The longest line that a server accepts, in bytes. */
  readonly lineBytes: number;
  /** The number of words of a received message's line up to its subject or sid. */
  readonly wordsBeforeReply: number;
  message(fields: MessageFields): string;
  subscribe(fields: InterestFields): string;
  unsubscribe(fields: InterestFields): string;
}

function line(...words: (string | number)[]): string {
  return `${words.filter((word) => word !== "").join(" ")}\r\n`;
}

function message(verbs: readonly [string, string], words: string[], { header, body }: MessageFields): string {
  const sizes = header === "" ? [body.length] : [header.length, header.length + body.length];
  return `${line(verbs[header === "" ? 0 : 1], ...words, ...sizes)}${header}${body}\r\n`;
}

function replyAndQueues({ reply, queues }: MessageFields): string[] {
  return queues === "" ? [reply] : [reply === "" ? "|" : "+", reply, queues];
}

function weightOf({ queue, number }: InterestFields): string | number {
  return queue === "" ? "" : number;
}

const GATEWAY: Dialect = {
  lineBytes: SERVER_LINE_BYTES,
  wordsBeforeReply: 2,
  message: (fields) =>
    message(["RMSG", "HMSG"], [fields.account, fields.subject, ...replyAndQueues(fields)], fields),
  subscribe: (fields) => line("RS+", fields.account, fields.subject, fields.queue, weightOf(fields)),
  unsubscribe: ({ account, subject, queue }) => line("RS-", account, subject, queue),
};

/** Turns a gateway's line into that of a route, which names the origin if there is one. */
function withOrigin(text: string, { origin = "" }: Origin): string {
  return origin === ""
    ? text
    : `L${text.slice(1, text.indexOf(" "))} ${origin}${text.slice(text.indexOf(" "))}`;
}

export const DIALECTS = {
  client: {
    lineBytes: LIMITS.controlLineBytes,
    wordsBeforeReply: 2,
    message: (fields) => message(["PUB", "HPUB"], [fields.subject, fields.reply], fields),
    subscribe: ({ subject, queue, number }) => line("SUB", subject, queue, number),
    unsubscribe: ({ queue, number }) => line("UNSUB", number, queue === "" ? "" : queue.length),
  },
  leaf: {
    lineBytes: SERVER_LINE_BYTES,
    wordsBeforeReply: 1,
    message: (fields) => message(["LMSG", "HMSG"], [fields.subject, ...replyAndQueues(fields)], fields),
    subscribe: (fields) => line("LS+", fields.subject, fields.queue, weightOf(fields)),
    unsubscribe: ({ subject, queue }) => line("LS-", subject, queue),
  },
  gateway: GATEWAY,
  route: {
    ...GATEWAY,
    // A message with an origin always has the size of its headers.
    message: (fields) => withOrigin(GATEWAY.message(fields), fields.header === "" ? {} : fields),
    subscribe: (fields) => withOrigin(GATEWAY.subscribe(fields), fields),
    unsubscribe: (fields) => withOrigin(GATEWAY.unsubscribe(fields), fields),
  },
} as const satisfies Record<string, Dialect>;

export function documentLine(verb: "INFO" | "CONNECT", fields: object): string {
  return `${verb} ${JSON.stringify(fields)}\r\n`;
}
