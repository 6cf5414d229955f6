// Shares a link between accounts: each account in turn sends a number of bytes that depends on its weight.
// Source: deficit round robin, Shreedhar and Varghese 1995.

import type { Backlog } from "./backlog.ts";
import type { LaneOptions } from "./options.ts";

/** Bytes that an account of weight 1 sends in one turn. */
const TURN_BYTES = 4 * 1024;

/** Bytes by which a priority with `leavesHalf` may get ahead of the lower ones. */
const BURST_BYTES = 64 * 1024;

/** One account's place in the round robin of one priority. */
export class LaneSender {
  /** Bytes that the account may still send in its turn. Negative after a message that was larger than the
   *  allowance. */
  allowance = 0;
  /** The round in which the account's last waiting message was sent. */
  leftIn = 0;
  /** The account's non-empty backlogs, one for each lane. They take turns message by message. */
  readonly #backlogs: Backlog[] = [];

  constructor(
    readonly account: string,
    readonly weight: number,
    readonly turns: Turns,
  ) {}

  get next(): Backlog {
    return this.#backlogs[0]!;
  }

  /** Call it when an empty backlog gets a message. */
  begin(backlog: Backlog): void {
    if (this.#backlogs.length === 0) this.turns.join(this);
    this.#backlogs.push(backlog);
  }

  /** Call it after a message of the backlog `next` was sent. */
  sent(bytes: number): void {
    this.allowance -= bytes;
    if (this.#backlogs.length > 1) this.#backlogs.push(this.#backlogs.shift()!);
  }

  /** Call it when the backlog has become empty. */
  end(backlog: Backlog): void {
    this.#backlogs.splice(this.#backlogs.indexOf(backlog), 1);
    if (this.#backlogs.length === 0) this.turns.leave(this);
  }
}

/** All accounts with waiting messages of one priority. */
export class Turns {
  readonly #senders: LaneSender[] = [];
  #at = 0;
  /** Number of completed rounds. */
  #round = 0;

  /** How many more bytes this priority has sent than the lower ones, counted while those have messages
   *  waiting. Always 0 without `leavesHalf`. */
  aheadBytes = 0;

  constructor(
    readonly priority: number,
    readonly leavesHalf: boolean,
  ) {}

  get isEmpty(): boolean {
    return this.#senders.length === 0;
  }

  /** The account whose turn it is. There must be one. */
  get current(): LaneSender {
    for (;;) {
      if (this.#at >= this.#senders.length) {
        this.#at = 0;
        this.#round++;
      }
      const sender = this.#senders[this.#at]!;
      if (sender.allowance > 0) return sender;
      sender.allowance += TURN_BYTES * sender.weight;
      this.#at++;
    }
  }

  /** Adds an account to the round robin. Its deficit from earlier turns still counts. Otherwise an account
   *  that sends large messages one at a time, and never has two waiting, would get nearly the whole link. */
  join(sender: LaneSender): void {
    const earned = (this.#round - sender.leftIn) * TURN_BYTES * sender.weight;
    sender.allowance = Math.min(0, sender.allowance + earned);
    this.#senders.push(sender);
  }

  leave(sender: LaneSender): void {
    sender.leftIn = this.#round;
    const at = this.#senders.indexOf(sender);
    this.#senders.splice(at, 1);
    if (at < this.#at) this.#at--;
  }
}

/** Chooses the priority that sends the next message. */
export class Priorities {
  /** Highest first. */
  readonly #all: readonly Turns[];

  constructor(lanes: readonly LaneOptions[]) {
    this.#all = [...Map.groupBy(lanes, ({ priority }) => priority)]
      .sort(([a], [b]) => b - a)
      .map(([priority, own]) => new Turns(priority, own[0]!.leavesHalf === true));
  }

  of(priority: number): Turns {
    return this.#all.find((turns) => turns.priority === priority)!;
  }

  /** The priority that sends next; null if no message waits. */
  get next(): Turns | null {
    let ahead: Turns | null = null;
    for (const turns of this.#all) {
      if (turns.isEmpty) continue;
      if (turns.aheadBytes <= BURST_BYTES) return turns;
      ahead ??= turns;
    }
    return ahead;
  }

  /** Call it for each message, before it leaves its backlog. */
  sent(sender: Turns, bytes: number): void {
    let isLowerWaiting = false;
    for (const turns of this.#all) {
      if (turns.priority > sender.priority) turns.aheadBytes = Math.max(0, turns.aheadBytes - bytes);
      else if (turns !== sender && !turns.isEmpty) isLowerWaiting = true;
    }
    if (sender.leavesHalf) sender.aheadBytes = isLowerWaiting ? sender.aheadBytes + bytes : 0;
  }
}
