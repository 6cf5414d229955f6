// The planned time of each message. Latency is measured from this time and not from the actual sending, so
// that a pause counts for all messages that waited.

export class Plan {
  /** `startNanos` is the time of the first of `count` messages, `intervalNanos` the time between two. */
  constructor(
    readonly startNanos: number,
    readonly intervalNanos: number,
    readonly count: number,
  ) {}

  /** Number of messages due by `nanos`. */
  dueAt(nanos: number): number {
    if (nanos < this.startNanos) return 0;
    return Math.min(this.count, Math.floor((nanos - this.startNanos) / this.intervalNanos) + 1);
  }

  /** The planned time of message number `index`, from 0. */
  timeOf(index: number): number {
    return this.startNanos + index * this.intervalNanos;
  }
}

/** Maximum number of values recorded for one chunk; beyond that, a value also stands for its neighbours. */
const RECORDED_MAX = 256;

/** Reports how late the messages [from, to) were, which arrived together at `nanos`. With many messages only
 *  every n-th is reported, with the number of messages that it stands for; it is the latest of them. */
export function lateness(
  plan: Plan,
  from: number,
  to: number,
  nanos: number,
  record: (nanos: number, count: number) => void,
): void {
  const stride = Math.ceil((to - from) / RECORDED_MAX);
  for (let at = from; at < to; at += stride) record(nanos - plan.timeOf(at), Math.min(stride, to - at));
}
