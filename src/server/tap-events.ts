// Converts the frames that a tapped connection reads, and the lines that it writes, into the events that a
// tap shows.

import { Kind } from "../connection/session/kind.ts";
import type { Session } from "../connection/session/session.ts";
import { bytesOf, textOf } from "../lib/bytes.ts";
import type { Frame } from "../protocol/frame.ts";
import { OP_VERBS, Op } from "../protocol/op.ts";

export interface TapEvent {
  readonly dir: "in" | "out";
  readonly verb: string;
  /** Account of a message or of interest; "" if there is none. */
  readonly account: string;
  readonly subject: string;
  /** Arguments of a control line; hidden if they contain credentials. */
  readonly args?: string;
  readonly reply?: string;
  readonly queues?: readonly string[];
  /** Bytes of headers and payload together, and of the headers alone. */
  readonly size?: number;
  readonly header_bytes?: number;
  /** Headers and payload; valid only during the call that receives the event. */
  readonly payload?: Uint8Array;
}

const MESSAGES: Record<Kind, readonly [plain: string, headers: string]> = {
  [Kind.Client]: ["PUB", "HPUB"],
  [Kind.GatewayInbound]: ["RMSG", "HMSG"],
  [Kind.GatewayOutbound]: ["RMSG", "HMSG"],
  [Kind.Leaf]: ["LMSG", "HMSG"],
  [Kind.Route]: ["RMSG", "HMSG"],
};

const INTEREST: Record<Kind, readonly [wanted: string, unwanted: string]> = {
  [Kind.Client]: ["SUB", "UNSUB"],
  [Kind.GatewayInbound]: ["RS+", "RS-"],
  [Kind.GatewayOutbound]: ["RS+", "RS-"],
  [Kind.Leaf]: ["LS+", "LS-"],
  [Kind.Route]: ["RS+", "RS-"],
};

const HIDDEN = "…";

/** Returns the event for a message or control line that was read; null if the input is incomplete or
 *  invalid. */
export function readEvent(session: Session, op: Op, frame: Frame, ownAccount: string): TapEvent | null {
  if (op === Op.Message) return readMessage(session, frame, ownAccount);
  if (op === Op.Starved || op === Op.Broken) return null;
  const { buf, lineFrom, lineTo } = frame;
  const [wanted, unwanted] = INTEREST[session.kind];
  const verb = op === Op.Subscribe ? wanted : op === Op.Unsubscribe ? unwanted : OP_VERBS[op];
  return control("in", verb, textOf(buf, lineFrom, lineTo), ownAccount);
}

function readMessage({ kind }: Session, frame: Frame, ownAccount: string): TapEvent {
  const { buf, accountFrom, accountTo, subjectFrom, subjectTo, replyFrom, replyTo } = frame;
  const { queuesFrom, queuesTo, headerBytes, size, payloadFrom } = frame;
  const isGateway = kind === Kind.GatewayInbound;
  return {
    dir: "in",
    verb: MESSAGES[kind][headerBytes >= 0 ? 1 : 0],
    account: isGateway ? textOf(buf, accountFrom, accountTo) : ownAccount,
    subject: textOf(buf, subjectFrom, subjectTo),
    ...(replyTo > replyFrom ? { reply: textOf(buf, replyFrom, replyTo) } : {}),
    ...(queuesTo > queuesFrom ? { queues: textOf(buf, queuesFrom, queuesTo).split(" ") } : {}),
    size,
    ...(headerBytes > 0 ? { header_bytes: headerBytes } : {}),
    payload: buf.subarray(payloadFrom, payloadFrom + size),
  };
}

const LINE_END = bytesOf("\r\n");

/** Yields an event for each line in `chunk`, which must contain only whole lines. `ownAccount` is the
 *  connection's account, or "" if it has none. */
export function* writtenEvents(
  { kind }: Session,
  chunk: Uint8Array,
  ownAccount: string,
): Generator<TapEvent> {
  const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
  for (let at = 0; at < bytes.length;) {
    const end = bytes.indexOf(LINE_END, at);
    if (end < 0) return;
    const words = textOf(bytes, at, end).trimEnd().split(" ");
    const verb = words[0]!;
    at = end + LINE_END.length;
    if (!/^[RLH]?MSG$/.test(verb)) {
      yield control("out", verb, words.slice(1).join(" "), ownAccount);
      continue;
    }
    const hasHeaders = verb === "HMSG";
    const size = Number(words.at(-1));
    const rest = words.slice(1, hasHeaders ? -2 : -1);
    const account = kind === Kind.GatewayOutbound ? rest.shift()! : ownAccount;
    yield {
      dir: "out",
      verb,
      account,
      subject: rest[0]!,
      ...receivers(kind, rest.slice(1)),
      size,
      ...(hasHeaders ? { header_bytes: Number(words.at(-2)) } : {}),
      payload: bytes.subarray(at, at + size),
    };
    at += size + LINE_END.length;
  }
}

/** Parses the words between the subject and the sizes. To a client they are `sid [reply]`. To a server they
 *  are `[reply]`, `+ reply queues` or `| queues`. */
function receivers(kind: Kind, words: readonly string[]): Partial<TapEvent> {
  if (kind === Kind.Client) return words.length > 1 ? { reply: words[1]! } : {};
  if (words[0] === "|") return { queues: words.slice(1) };
  if (words[0] === "+") return { reply: words[1]!, queues: words.slice(2) };
  return words.length > 0 ? { reply: words[0]! } : {};
}

function control(dir: "in" | "out", verb: string, args: string, ownAccount: string): TapEvent {
  const words = args.split(" ");
  const isInterest = /^(?:SUB|[RL]S[+-])$/.test(verb);
  const named = verb.startsWith("RS") || verb.startsWith("A");
  return {
    dir,
    verb,
    account: named ? words[0]! : ownAccount,
    subject: isInterest ? (words[named ? 1 : 0] ?? "") : "",
    args: verb === "CONNECT" ? HIDDEN : args,
  };
}
