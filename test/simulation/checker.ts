// Checks deliveries at the end of a run. Without a fault no message may be lost or late, each queue group
// gets one delivery, and each request a reply.

import type { Millis } from "../../src/lib/clock.ts";
import { covers, type Ledger, lifeName, type Message, type SubscriptionPeriod, type User } from "./ledger.ts";
import type { Network } from "./network.ts";
import type { Topology } from "./topology.ts";

/** For this long before and after a message, its path must be intact and interest unchanged; otherwise its
 *  delivery is not required. */
export const SETTLE_MILLIS: Millis = 5_000;

/** Maximum time from publication to delivery, in addition to the delay of the network. It leaves room for
 *  bursts, which wait for each other on slow paths. */
const LATE_MILLIS: Millis = 100;
/** After a stall, what has waited goes on as a burst over other paths, and new messages wait behind it. */
const BACKLOG_MILLIS: Millis = 500;

/** The time around a message in which its path must be intact and interest unchanged. */
interface Window {
  readonly since: Millis;
  readonly until: Millis;
  /** A fault delays the message, but must not lose it. */
  readonly isDelayed: boolean;
}

/** Number of deliveries that were required: a run with few of them proves little. */
export interface RequiredDeliveries {
  plain: number;
  /** Of these, deliveries to another place. */
  crossing: number;
  /** Of these, deliveries that a fault delayed but must not prevent. */
  delayed: number;
  groups: number;
  answers: number;
}

export class Checker {
  readonly owed: RequiredDeliveries = { plain: 0, crossing: 0, delayed: 0, groups: 0, answers: 0 };

  constructor(
    private readonly ledger: Ledger,
    private readonly network: Network,
    private readonly topology: Topology,
    private readonly endedAt: Millis,
  ) {}

  check(): RequiredDeliveries {
    const { letters, lives } = this.ledger;
    const pauses = this.network.pauses;
    for (const letter of letters) {
      const window = windowOf(letter.at, pauses);
      if (letter.role === "reply" || window.until > this.endedAt) continue;
      // A request fails at once if its only receivers are disconnected.
      if (letter.role === "request" && window.isDelayed) continue;
      const wanting = lives.filter((life) => isWanting(life, letter));
      this.#allowed(letter);
      this.#plain(letter, wanting, window);
      this.#groups(letter, wanting, window);
    }
    for (const letter of letters) if (letter.role === "reply") this.#answer(letter);
    return this.owed;
  }

  /** No message reaches a place where it must not go. */
  #allowed(letter: Message): void {
    const { region, account } = letter.from;
    for (const life of letter.deliveries) {
      if (!this.topology.passes(region, life.party.region, account))
        this.ledger.fail(`where it must not go: ${letterName(letter)} to ${lifeName(life)}`);
    }
  }

  #owes(letter: Message, { region }: User): boolean {
    return this.topology.owes(letter.from.region, region, letter.from.account);
  }

  #plain(letter: Message, wanting: readonly SubscriptionPeriod[], window: Window): void {
    for (const life of wanting) {
      if (life.queue !== null || !isSettled(life, window) || !this.#owes(letter, life.party)) continue;
      if (!this.#isWhole(letter.from, window, [life.party.region])) continue;
      this.owed.plain++;
      if (life.party.region !== letter.from.region) {
        this.owed.crossing++;
        if (window.isDelayed) this.owed.delayed++;
      }
      const index = letter.deliveries.indexOf(life);
      if (index < 0) this.ledger.fail(`lost: ${letterName(letter)} to ${lifeName(life)}`);
      else if (!window.isDelayed) this.#inTime(letter, life, letter.deliveredAt[index]! - letter.at);
    }
  }

  /** Without faults, nothing but the network delays a message. */
  #inTime(letter: Message, life: SubscriptionPeriod, millis: Millis): void {
    const route = this.topology.route(letter.from.region, life.party.region, letter.from.account)!;
    let millisMax = LATE_MILLIS;
    for (let i = 1; i < route.length; i++) {
      const { delayMillis, jitterMillis } = this.network.path(route[i - 1]!, route[i]!);
      millisMax += delayMillis + jitterMillis;
    }
    const isBehind = ([, ended]: [Millis, Millis]) =>
      ended <= letter.at && letter.at < ended + BACKLOG_MILLIS;
    if (millis > millisMax && !this.network.paths.some(({ troubles }) => troubles.some(isBehind)))
      this.ledger.fail(`late, after ${millis.toFixed(1)} ms: ${letterName(letter)} to ${lifeName(life)}`);
  }

  #groups(letter: Message, wanting: readonly SubscriptionPeriod[], window: Window): void {
    const groups = new Set(wanting.map(({ queue }) => queue).filter((queue) => queue !== null));
    for (const queue of groups) {
      const members = wanting.filter((life) => life.queue === queue);
      if (!members.every((life) => isSettled(life, window))) continue;
      if (!members.some(({ party }) => this.#owes(letter, party))) continue;
      if (!this.#isWhole(letter.from, window, this.topology.names)) continue;
      this.owed.groups++;
      const got = letter.deliveries.filter((life) => life.queue === queue).length;
      if (got !== 1) {
        const who = members.map(lifeName).join(", ");
        const own = this.ledger.lives.some(
          (life) =>
            life.party === letter.from && life.queue === queue && covers(life.subject, letter.subject),
        );
        const besides = own && !letter.from.echo ? " (and the publisher, who wants no echo)" : "";
        this.ledger.fail(`${got} instead of one member got ${letterName(letter)}: ${who}${besides}`);
      }
    }
  }

  /** The first reply to a request reaches the requester. */
  #answer(letter: Message): void {
    const question = letter.answers;
    const inbox = question?.inbox;
    if (!question || !inbox || letter.at + SETTLE_MILLIS > this.endedAt) return;
    const asker = inbox.party;
    const until = letter.at + SETTLE_MILLIS;
    if (asker.drops.some((at) => at >= question.at && at <= until)) return;
    if (!hears(asker, question.at - SETTLE_MILLIS, until)) return;
    if (inbox.got === 0 && inbox.to <= letter.at + SETTLE_MILLIS) return; // Unsubscribed.
    if (!this.#owes(letter, asker)) return;
    // The way back of a reply is remembered for a few seconds only.
    const window = { since: question.at - SETTLE_MILLIS, until, isDelayed: false };
    if (this.network.pauses.some((pause) => touches(pause, window))) return;
    if (!this.#isWhole(letter.from, window, [asker.region])) return;
    this.owed.answers++;
    if (inbox.got === 0) this.ledger.fail(`no answer: ${letterName(letter)} to ${letterName(question)}`);
  }

  /** Whether the path from the publisher to these regions was intact for long enough before and after. */
  #isWhole(from: User, { since, until }: Window, regions: readonly string[]): boolean {
    const [began, ended] = [since + SETTLE_MILLIS, until - SETTLE_MILLIS];
    if (from.drops.some((at) => at >= began && at <= ended)) return false;
    // A client that does not read may be disconnected at any time, and what it publishes may then be lost.
    if (!hears(from, since, until)) return false;
    return [...regions, from.region].every((region) => {
      const route = this.topology.route(from.region, region, from.account);
      if (route === null) return true;
      return (
        this.network.isWhole(region, region, since, until) &&
        route.every((place, i) => i === 0 || this.network.isWhole(route[i - 1]!, place, since, until))
      );
    });
  }
}

/** Whether the party read without a pause in this period. */
function hears({ notReading }: User, since: Millis, until: Millis): boolean {
  return notReading.every(([began, ended]) => ended < since || began > until);
}

/** Whether the subscription may receive the message, including subscriptions made or removed at about the
 *  same time. */
function isWanting(life: SubscriptionPeriod, letter: Message): boolean {
  const { party } = life;
  if (party.account !== letter.from.account || (party === letter.from && !party.echo)) return false;
  if (life.from > letter.at + SETTLE_MILLIS || life.to < letter.at - SETTLE_MILLIS) return false;
  return covers(life.subject, letter.subject);
}

function touches([began, ended]: readonly [Millis, Millis], { since, until }: Window): boolean {
  return began <= until && ended >= since;
}

/** A fault that only delays messages extends the window, as do others that follow soon. */
function windowOf(at: Millis, pauses: readonly (readonly [Millis, Millis])[]): Window {
  let window: Window = { since: at - SETTLE_MILLIS, until: at + SETTLE_MILLIS, isDelayed: false };
  for (let left = [...pauses], isOver = false; !isOver;) {
    const near = left.filter((pause) => touches(pause, window));
    left = left.filter((pause) => !near.includes(pause));
    isOver = near.length === 0;
    const since = Math.min(window.since, ...near.map(([began]) => began - SETTLE_MILLIS));
    const until = Math.max(window.until, ...near.map(([, ended]) => ended + SETTLE_MILLIS));
    window = { since, until, isDelayed: window.isDelayed || !isOver };
  }
  return window;
}

/** A subscription with a maximum is never settled, since its end cannot be predicted. */
function isSettled(life: SubscriptionPeriod, { since, until }: Window): boolean {
  return life.max === 0 && life.from <= since && life.to >= until && hears(life.party, since, until);
}

function letterName({ id, from, subject, role, at }: Message): string {
  return `${role} #${id} of ${from.name} (${from.account} ${subject}, published at ${at.toFixed(1)})`;
}
