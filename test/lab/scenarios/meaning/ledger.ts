// What the applications of one run have sent and received. Timing can delay a message or lose it, but it
// cannot create one or change its bytes, so whatever this file finds is a bug without a replay.

import { createHash } from "node:crypto";
import type { Stage } from "./comparison.ts";

/** The messages that were sent with one payload. */
interface Sent {
  readonly stage: Stage;
  count: number;
}

/** The deliveries of these messages to one receiver. */
interface Receipt {
  readonly sent: Sent;
  copies: number;
}

/** Something that no timing can explain. */
export interface Violation {
  readonly stage: Stage;
  readonly what: string;
}

export class Ledger {
  /** The stage that is running. */
  stage: Stage = "start";
  /** The payloads that were sent, by their digest. */
  readonly #sent = new Map<string, Sent>();
  /** By the description of the receiver and the message. */
  readonly #receipts = new Map<string, Receipt>();
  readonly #damaged: Violation[] = [];

  /** Returns the payload for one message, which is `text` padded to `bytes`. No other stage may use the same
   *  text. The padding depends only on the text and never repeats, so that a misplaced fragment changes the
   *  payload. It compresses to about half. */
  payload(text: string, bytes = 0): Buffer {
    const padding = createHash("shake256", { outputLength: bytes }).update(text).digest("hex");
    const payload = Buffer.from(`${text}${padding}`.slice(0, Math.max(bytes, text.length)));
    this.#sent.getOrInsert(digestOf(payload), { stage: this.stage, count: 0 }).count++;
    return payload;
  }

  /** Verifies a stored message, which the running stage must have sent. `where` describes the receiver and
   *  the message. */
  verify(where: string, payload: Uint8Array): void {
    if (this.#sent.get(digestOf(payload))?.stage !== this.stage) this.damage(where);
  }

  damage(where: string): void {
    this.#damaged.push({ stage: this.stage, what: `a damaged or foreign payload: ${where}` });
  }

  /** Verifies a core message, and counts it. */
  receive(where: string, payload: Uint8Array): void {
    // Every chunked response ends with the same empty payload.
    const sent = payload.length === 0 ? { stage: this.stage, count: 1 } : this.#sent.get(digestOf(payload));
    if (sent === undefined) this.damage(where);
    else this.#receipts.getOrInsert(where, { sent, copies: 0 }).copies++;
  }

  /** The damaged payloads, and the core messages that have arrived here but not in the control, or more
   *  often. `failedInControl` are the stages in which the control may have missed a message. */
  violations(control: Ledger, failedInControl: ReadonlySet<Stage>): Violation[] {
    const surplus = [...this.#receipts].flatMap(([where, { sent, copies }]) => {
      const { stage } = sent;
      const expected = control.#receipts.get(where)?.copies ?? 0;
      if (failedInControl.has(stage)) return [];
      if (expected === 0) return { stage, what: `a wrong receiver or a changed message: ${where}` };
      // Imports can deliver a message twice in nats-server too.
      return copies > Math.max(expected, sent.count) ? { stage, what: `a second copy: ${where}` } : [];
    });
    return [...this.#damaged, ...surplus];
  }
}

export function digestOf(payload: Uint8Array): string {
  return createHash("sha256").update(payload).digest("hex").slice(0, 16);
}
