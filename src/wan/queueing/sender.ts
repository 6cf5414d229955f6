// Records which client or edge server has published the messages in an output, so that the fair queue can
// give each of them a flow of its own. The messages themselves do not name their sender.

/** A client or an accepted leaf node connection of a tenant. Its queued messages may outlive the connection,
 *  so it does not refer to the session. */
export class FlowSender {
  /** The number of its first delivery, in one sequence for the whole server. */
  #firstDelivery = Number.POSITIVE_INFINITY;
  /** The last delivery in the run of its messages that is being added to a queue. SenderRuns sets it. */
  queuedDelivery = 0;
  /** The delivery after which it was last paused. */
  pausedDelivery = Number.NEGATIVE_INFINITY;

  /** `connection` is the connection's id, which is higher for a later connection. `words` name it for an
   *  operator, such as `the edge server "store-7" at 10.0.0.7:51234`. */
  constructor(
    readonly connection: number,
    readonly isClient: boolean,
    readonly account: string,
    readonly words: string,
  ) {}

  /** @hot */
  delivered(number: number): void {
    if (number < this.#firstDelivery) this.#firstDelivery = number;
  }

  beganAfter(delivery: number): boolean {
    return delivery < this.#firstDelivery;
  }

  /** Whether this may be a new connection of the publisher that made the `delivery` on `earlier`. A name or
   *  an address cannot tell, because both may change with a reconnect. So it is true unless this one was
   *  connected first, or had already begun to publish. The messages of the two are then interleaved, and
   *  nats-server would not have kept them in one order either. */
  mayContinue(earlier: Pick<FlowSender, "connection">, delivery: number): boolean {
    return earlier.connection < this.connection && this.beganAfter(delivery);
  }
}

/** Stands for the senders of the messages that were sorted again after a reload. Every connection may
 *  continue it, so no sender overtakes those messages. */
export const FORMER_SENDERS = new FlowSender(-1, false, "", "its clients and edge servers");

/** Divides the bytes of one output into runs that have the same sender. Positions count all bytes that were
 *  ever written. The sender is null for the messages of the server itself, and of any other connection. */
export class SenderRuns {
  /** The completed runs, oldest first. */
  readonly #ends: number[] = [];
  readonly #senders: (FlowSender | null)[] = [];
  readonly #deliveries: number[] = [];
  /** The newest run. */
  #delivery = 0;
  #end = 0;
  #sender: FlowSender | null = null;

  /** @hot Records that `sender` has written the bytes up to `end` in this delivery. */
  note(sender: FlowSender | null, end: number, delivery: number): void {
    if (end === this.#end) return;
    if (sender !== this.#sender) {
      this.#ends.push(this.#end);
      this.#senders.push(this.#sender);
      this.#deliveries.push(this.#delivery);
      this.#sender = sender;
    }
    this.#delivery = delivery;
    this.#end = end;
  }

  /** @hot Forgets the runs that end at or before `position`. */
  forget(position: number): void {
    const ends = this.#ends;
    let count = 0;
    while (count < ends.length && ends[count]! <= position) count++;
    if (count === 0) return;
    ends.copyWithin(0, count).length -= count;
    this.#senders.copyWithin(0, count).length -= count;
    this.#deliveries.copyWithin(0, count).length -= count;
  }

  /** Calls `visit` for each run within the positions [from, to), and forgets the runs up to there. */
  take(from: number, to: number, visit: (sender: FlowSender | null, from: number, to: number) => void): void {
    for (let [index, at] = [0, from]; at < to; index++) {
      const end = Math.min(this.#ends[index] ?? to, to);
      if (end <= at) continue;
      const sender = index < this.#ends.length ? this.#senders[index]! : this.#sender;
      if (sender !== null) sender.queuedDelivery = this.#deliveries[index] ?? this.#delivery;
      visit(sender, at, end);
      at = end;
    }
    this.forget(to);
  }
}
