// How a standby notices that the active server has frozen or lost its network. The hub would keep that
// connection for minutes, and with it the marks for which the standby waits.
//
// A standby marks itself in the cluster. The active server then adds and removes another mark a few times
// a second, its pulse. If the pulse stops, the standby replaces the connection of the active server at the
// hub, which removes the marks. So no message can cross twice, even if the alarm was false.

import { bytesOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { Comparison, isBetter, Patience, type Standby } from "../common/standbys.ts";
import { type HubLogin, type Mark, type MarkChange, markOf, pulseOf, pulseSignal } from "./marks.ts";

const PULSE_MILLIS = 200;
/** A server that is connected to hubs in many accounts has pulses less often: each of them is read by all
 *  servers of the cluster. */
const PULSES_PER_SECOND_MAX = 1_000;
/** Time without any byte from the hub after which an active server with a standby closes the connection,
 *  in intervals. */
const HUB_SILENCE = 10;
/** How often the connection of a silent server is replaced. */
const REPLACEMENTS = 2;
/** Maximum number of standbys that get a pulse. */
const STANDBYS_MAX = 8;

interface MarkedStandby extends Standby {
  /** What a pulse must answer, so that the standby believes it. */
  readonly nonce: string;
  /** Whether it has answered us. If not, it has just connected, or a client repeats an old mark. */
  readonly isPresent: boolean;
  /** Id of the server with which it proves itself. */
  readonly server: string;
}

/** The interval between two pulses in an account. */
export const pulseMillis = (hubConnections: number): Millis =>
  Math.max(PULSE_MILLIS, (hubConnections * 1_000) / PULSES_PER_SECOND_MAX);

/** The active side. */
export class Pulse {
  /** By the subject of their marks. */
  readonly #standbys = new Map<string, MarkedStandby>();
  readonly #comparison = new Comparison();
  /** The subjects of the last pulse. */
  #last: readonly string[] = [];
  deadline: Millis = NEVER;

  constructor(private readonly intervalMillis: Millis) {}

  get hasStandby(): boolean {
    return this.#standbys.size > 0;
  }

  get #present(): readonly Standby[] {
    return [...this.#standbys.values()].filter(({ isPresent }) => isPresent);
  }

  /** The standbys in the order in which they take over: first those that lack fewer regions. */
  get heirs(): readonly Standby[] {
    const byName = new Map(this.#present.map((each) => [each.appliance, each]));
    return [...byName.values()].sort((a, b) => (isBetter(a, b) ? -1 : 1));
  }

  /** The mark of a standby was added or removed; null if it proves nothing. */
  onMark(subject: string, standby: MarkedStandby | null, isThere: boolean, now: Millis): void {
    if (!isThere) this.#standbys.delete(subject);
    if (!isThere || standby === null) return;
    if (this.#standbys.size >= STANDBYS_MAX) {
      const [absent] = [...this.#standbys].find(([, { isPresent }]) => !isPresent) ?? [];
      if (absent === undefined) return;
      this.#standbys.delete(absent);
    }
    this.#standbys.set(subject, standby);
    this.deadline = Math.min(this.deadline, now);
  }

  /** Returns the changes for the next pulse, which answers each standby. It must differ from all earlier
   *  ones, and is the current time. */
  next(
    appliance: string,
    place: HubLogin,
    secret: string,
    { heir, nonce }: { readonly heir: string; readonly nonce: string },
    now: Millis,
  ): MarkChange[] {
    const before = this.#last;
    const signal = pulseSignal(now, heir);
    const readers = new Map([...this.#standbys.values()].map((each) => [each.nonce, each.server]));
    this.#last = [...readers].map(([answers, server]) =>
      markOf(server, appliance, place, { signal, nonce, answers }, secret),
    );
    this.deadline = readers.size === 0 ? NEVER : now + this.intervalMillis;
    return [
      ...this.#last.map((subject): MarkChange => [bytesOf(subject), true]),
      ...before.map((subject): MarkChange => [bytesOf(subject), false]),
    ];
  }

  /** Whether a standby has been connected to more regions for some time. `missing`: how many we lack. */
  isOutdone(missing: number, now: Millis): boolean {
    return this.#comparison.isOutdone(missing, this.#present, now);
  }

  /** Whether the hub is silent although it was sent a PING with each pulse. */
  isLost(lastActivity: Millis, now: Millis): boolean {
    return this.hasStandby && now - lastActivity > HUB_SILENCE * this.intervalMillis;
  }
}

/** The standby side: one active server. */
export class PulseWatch {
  /** The number of its last pulse. */
  #last = 0;
  /** When to call look() next. */
  deadline: Millis;
  #lookedAt: Millis;
  #pulsedAt: Millis;
  readonly #patience: Patience;
  #silences = 0;

  constructor(
    readonly active: Mark,
    private readonly intervalMillis: Millis,
    now: Millis,
  ) {
    this.#lookedAt = this.#pulsedAt = now;
    this.#patience = new Patience(intervalMillis);
    this.deadline = now + intervalMillis;
  }

  /** A pulse arrived that answers us. Repeated ones do not count, because others may have read them. */
  onPulse({ appliance, signal }: Mark, now: Millis): void {
    const pulse = pulseOf(signal);
    if (appliance !== this.active.appliance || !(pulse > this.#last)) return;
    if (this.#last > 0) this.#patience.measured(now - this.#pulsedAt);
    this.#last = pulse;
    this.#silences = 0;
    this.#pulsedAt = now;
  }

  /** The next pulses answer another nonce. They may have lower numbers, if the server has started
   *  again. */
  renew(): void {
    this.#last = 0;
  }

  /** Returns what to do about an active server that does not respond: first its connection must be
   *  replaced. If its marks are still there after that, they are not its own. */
  look(now: Millis): "wait" | "replace" | "ignore" {
    // If this process paused itself, the pulses of that time are still to be read.
    const { intervalMillis } = this;
    const hasPaused = now - this.#lookedAt > 2 * intervalMillis;
    this.#lookedAt = now;
    this.deadline = now + intervalMillis;
    if (hasPaused) this.#pulsedAt = now;
    const silence = this.#patience.millis;
    this.deadline = Math.min(this.deadline, this.#pulsedAt + silence);
    if (now < this.#pulsedAt + silence) return "wait";
    this.#pulsedAt = now;
    return ++this.#silences > REPLACEMENTS ? "ignore" : "replace";
  }
}
