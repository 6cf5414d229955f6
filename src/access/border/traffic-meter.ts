// The interface through which the data path reports each message that crosses between regions, or fails to
// cross. src/monitoring/status/traffic implements it.

/** What has happened to a message. */
export enum Crossing {
  /** The message was written for the region. It may still be dropped while it waits for the link. */
  Written,
  /** The message was counted as Written, but was later dropped. */
  Dropped,
  /** A rule denies sending the message to the region. */
  DeniedOutbound,
  /** The message was not written, because the region has no interest in it. */
  Unwanted,
  Received,
  /** A tunnel received the message from a nats-server that has no tunnel, so it was not counted before. */
  ReceivedDirect,
  DeniedInbound,
}

/** The fields of a message that the meter reads. A Frame provides them. Positions are offsets in `buf`. */
export interface MeteredMessage {
  readonly buf: Uint8Array;
  readonly subjectFrom: number;
  readonly subjectTo: number;
  readonly replyFrom: number;
  readonly replyTo: number;
  /** The combined size of the headers and the payload in bytes. */
  readonly size: number;
}

/** A MeteredMessage that is reused for every message, to avoid allocating. */
export class MessageRanges implements MeteredMessage {
  buf: Uint8Array = new Uint8Array(0);
  subjectFrom = 0;
  subjectTo = 0;
  replyFrom = 0;
  replyTo = 0;
  size = 0;
}

export interface TrafficMeter {
  /** Counts a message to or from a gateway of another region. An empty subject stands for an unknown one.
   *  `weight` is the number of messages to count: normally 1, more for a sample that stands for several
   *  messages, and -1 to undo a count. */
  count(crossing: Crossing, gateway: string, account: number, message: MeteredMessage, weight: number): void;
  /** Counts one message like count(). Under heavy traffic in its account, it counts only a sample. */
  sample(crossing: Crossing, gateway: string, account: number, message: MeteredMessage): void;
  /** Returns the current sampling rate for the account: samples per byte of subjects and payloads. */
  samplesPerByte(account: number): number;
  /** Records that the caller has counted a sample that represents this many bytes. */
  sampled(account: number, bytes: number): void;
}
