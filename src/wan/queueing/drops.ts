// Removes messages from a link's queue without sending them, and counts them in three places: the link's
// losses, the connection's counters and, for a link to another region, the traffic meter.

import { Crossing, MessageRanges, type MeteredMessage } from "../../access/border/traffic-meter.ts";
import { Count, makeCounters } from "../../lib/counters.ts";
import type { Backlog } from "./backlog.ts";
import { Flow, type InFlightMessage } from "./backlog.ts";
import type { FlowCore } from "./core.ts";
import { type LossCause, Losses, LossPeriod } from "./losses.ts";
import type { WaitingMessages } from "./waiting-messages.ts";
import { WrittenLine } from "./written-line.ts";

/** When a whole flow is dropped, at most this many evenly spaced messages are metered, as a sample. */
const SAMPLES_MAX = 8_192;

export class Drops {
  readonly losses = new Losses();
  readonly lossPeriod = new LossPeriod(this.losses);
  /** Waiting messages that were removed because a new rule denies them. They do not count as losses. */
  deniedMessages = 0;
  /** Redundant redeliveries and expired pull requests. Nobody needs them, so they are not losses either. */
  obsoleteMessages = 0;
  /** How many of the lost messages were sent and may have arrived. They are left out of the connection's
   *  count of dropped messages. */
  unconfirmedMessages = 0;
  /** The connection's counters. */
  counters = makeCounters();
  /** The name of the remote gateway. It is "" for a leaf node or route connection, which is not metered. */
  gateway = "";
  readonly #line = new WrittenLine();
  readonly #message = new MessageRanges();

  constructor(private readonly core: FlowCore) {}

  /** Messages that were lost, denied or obsolete. */
  get messages(): number {
    return this.losses.messages + this.deniedMessages + this.obsoleteMessages;
  }

  /** Drops the flow's oldest or newest message, and returns its size in bytes. */
  one(flow: Flow, which: "oldest" | "newest", cause: LossCause): number {
    const { buf, at } = flow.locate(which);
    const bytes = which === "oldest" ? flow.nextBytes : flow.newestBytes;
    this.#meter(buf, at, 1);
    this.#count(flow.backlog, cause, 1, bytes);
    if (which === "oldest") flow.dropOldest();
    else flow.dropNewest();
    return bytes;
  }

  /** Drops all messages of the list, because the connection has closed. */
  all(list: WaitingMessages): void {
    const { count, bytes } = list;
    const distance = Math.ceil(count / SAMPLES_MAX);
    list.forEvery(distance, (buf, at, index) => this.#meter(buf, at, Math.min(distance, count - index)));
    this.#count(list instanceof Flow ? list.backlog : null, "closed", count, bytes);
    list.dropAll();
  }

  /** Counts a message whose last fragment was not sent when the connection closed. */
  inFlight({ flow, message, sentBytes }: InFlightMessage): void {
    this.#meter(message, 0, 1);
    this.#count(flow.backlog, "closed", 1, message.length - sentBytes);
  }

  /** Counts messages that were sent but still unacknowledged when we gave up on the peer. Their traffic
   *  classes, accounts and sizes are no longer known. */
  unconfirmed(messages: number): void {
    if (messages <= 0) return;
    this.losses.add(this.losses.of("", "", "unconfirmed"), messages, 0, this.core.now());
    this.unconfirmedMessages += messages;
  }

  /** Records in the traffic meter that a new rule denies a queued message. The meter has already counted the
   *  message as written, so that count is reversed. */
  denied(account: number, message: MeteredMessage): void {
    this.core.meter?.count(Crossing.Written, this.gateway, account, message, -1);
    this.core.meter?.count(Crossing.DeniedOutbound, this.gateway, account, message, 1);
  }

  /** Counts lost messages. `backlog` is null if they had not been assigned to an account and a traffic class
   *  yet. */
  #count(backlog: Backlog | null, cause: LossCause, messages: number, bytes: number): void {
    if (backlog !== null && backlog.loss?.cause !== cause)
      backlog.loss = this.losses.of(backlog.trafficClass.options.name, backlog.account.name, cause);
    this.losses.add(backlog?.loss ?? this.losses.of("", "", cause), messages, bytes, this.core.now());
    this.counters[Count.Dropped]! += messages;
  }

  #meter(buf: Uint8Array, at: number, weight: number): void {
    const { meter, accounts } = this.core;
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
    const account = accounts.find(buf, line.accountFrom, line.accountTo);
    meter.count(Crossing.Dropped, this.gateway, account, message, weight);
  }
}
