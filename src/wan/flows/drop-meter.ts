// Reports to the traffic meter, with its subject, each message that is dropped from the lanes of a link to
// another region.

import {
  Crossing,
  MessageRanges,
  type MeteredMessage,
  type TrafficMeter,
} from "../../border/traffic-meter.ts";
import type { WaitingMessages } from "./waiting-messages.ts";
import { WrittenLine } from "./written-line.ts";

/** When a whole queue is dropped, at most this many evenly spaced messages are reported, as a sample. */
const SAMPLES_MAX = 8_192;

export class DropMeter {
  /** The gateway to which the link leads; "" for a link to a leaf node or a route, which is not reported. */
  gateway = "";
  readonly #line = new WrittenLine();
  readonly #message = new MessageRanges();

  constructor(private readonly host: { readonly meter: TrafficMeter | null }) {}

  /** Call it before the message is dropped. */
  one(account: number, messages: WaitingMessages, which: "oldest" | "newest"): void {
    const { buf, at } = messages.locate(which);
    this.#report(account, buf, at, 1);
  }

  /** Call it before the messages are dropped. */
  all(account: number, messages: WaitingMessages): void {
    const distance = Math.ceil(messages.count / SAMPLES_MAX);
    messages.forEvery(distance, (buf, at, index) =>
      this.#report(account, buf, at, Math.min(distance, messages.count - index)),
    );
  }

  /** Reports a waiting message that a new rule denies. The meter has already counted it as written, so that
   *  count is reversed. */
  denied(account: number, message: MeteredMessage): void {
    this.host.meter?.count(Crossing.Written, this.gateway, account, message, -1);
    this.host.meter?.count(Crossing.DeniedOutbound, this.gateway, account, message, 1);
  }

  /** Reports messages whose accounts, subjects and sizes are no longer known. */
  unknown(count: number): void {
    if (this.gateway !== "") this.host.meter?.count(Crossing.Dropped, this.gateway, 0, UNKNOWN, count);
  }

  #report(account: number, buf: Uint8Array, at: number, weight: number): void {
    const { meter } = this.host;
    if (meter === null || this.gateway === "") return;
    const line = this.#line;
    const message = this.#message;
    line.read(buf, at, true);
    message.buf = buf;
    message.subjectFrom = line.subjectFrom;
    message.subjectTo = line.subjectTo;
    message.replyFrom = line.replyFrom;
    message.replyTo = line.replyEnd(buf);
    message.size = line.size;
    meter.count(Crossing.Dropped, this.gateway, account, message, weight);
  }
}

const UNKNOWN = new MessageRanges();
