// Copies a parsed message or control line to the output of the other socket. Input in nats-server's own
// format is copied unchanged. Anything else is normalized to an upper-case verb and single spaces, because
// the WAN queue parses the output again and expects that format.

import { CR, LF, SP } from "../../lib/ascii.ts";
import { bytesOf, copyBytes } from "../../lib/bytes.ts";
import type { Frame } from "../../protocol/frame.ts";
import { Op } from "../../protocol/op.ts";
import type { Egress } from "../../wan/queueing/egress.ts";
import { WrittenLine } from "../../wan/queueing/written-line.ts";

const RMSG = bytesOf("RMSG");
const HMSG = bytesOf("HMSG");
/** Room for the space after the verb and for two CRLFs. */
const SEPARATOR_BYTES = 5;

const VERBS: Readonly<Partial<Record<Op, Uint8Array>>> = {
  [Op.Ok]: bytesOf("+OK"),
  [Op.Subscribe]: bytesOf("RS+"),
  [Op.Unsubscribe]: bytesOf("RS-"),
  [Op.AccountAdd]: bytesOf("A+"),
  [Op.AccountRemove]: bytesOf("A-"),
};

/** @hot Appends the message in `frame` to `egress`, and returns the number of bytes written. */
export function copyMessage(frame: Frame, egress: Egress): number {
  const from = egress.reserve(messageBytesMax(frame));
  const to = writeMessage(frame, egress.buf, from);
  egress.to = to;
  egress.mark();
  return to - from;
}

/** Returns a copy of the message in `frame`, in a new buffer. */
export function copyOfMessage(frame: Frame): Uint8Array {
  const copy = Buffer.allocUnsafe(messageBytesMax(frame));
  return copy.subarray(0, writeMessage(frame, copy, 0));
}

/** @hot */
function messageBytesMax({ lineFrom, end }: Frame): number {
  return RMSG.length + SEPARATOR_BYTES + end - lineFrom;
}

/** @hot Writes the message in `frame` to `target` at offset `from`, and returns the offset of its end. */
function writeMessage(frame: Frame, target: Uint8Array, from: number): number {
  const { buf, lineFrom, end, tokens, tokenCount } = frame;
  const verb = frame.headerBytes < 0 ? RMSG : HMSG;
  let at = copyBytes(verb, 0, verb.length, target, from);
  if (frame.tailCanonical) return copyBytes(buf, lineFrom - 1, end, target, at);
  for (let i = 0; i < tokenCount; i++) {
    target[at++] = SP;
    at = copyBytes(buf, tokens[2 * i]!, tokens[2 * i + 1]!, target, at);
  }
  return copyBytes(buf, frame.payloadFrom, end, target, endLine(target, at));
}

/** Removes the pending output that is not in the WAN queue. Returns the messages in it that have not been
 *  sent even in part. */
export function takeUnsentMessages(egress: Egress): Uint8Array[] {
  const { lines, inFlightBytes } = egress.takeUnsorted();
  const messages: Uint8Array[] = [];
  const line = new WrittenLine();
  for (let at = 0; at < lines.length; at = line.end) {
    line.read(lines, at, true);
    if (line.isMessage && at >= inFlightBytes) messages.push(lines.subarray(at, line.end));
  }
  return messages;
}

/** @hot Appends the control line in `frame` to `egress`. `op` must be +OK, RS+, RS-, A+ or A-. */
export function copyLine(op: Op, { buf, lineFrom, lineTo }: Frame, egress: Egress): void {
  const verb = VERBS[op]!;
  const from = egress.reserve(verb.length + SEPARATOR_BYTES + lineTo - lineFrom);
  const target = egress.buf;
  let at = copyBytes(verb, 0, verb.length, target, from);
  if (lineTo > lineFrom) {
    target[at] = SP;
    at = copyBytes(buf, lineFrom, lineTo, target, at + 1);
  }
  egress.commitLines(endLine(target, at));
}

/** @hot */
function endLine(target: Uint8Array, at: number): number {
  target[at] = CR;
  target[at + 1] = LF;
  return at + 2;
}
