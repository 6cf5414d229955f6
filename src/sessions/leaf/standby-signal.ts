// The marks with which a server announces itself at a hub as a standby. Active servers answer them with a
// pulse for as long as they are there.

import type { LeafHost } from "./host.ts";
import { type MarkChange, type RegionMarks, standbySignal } from "./marks.ts";

export class StandbySignal {
  /** How many configured regions this server lacks. */
  missing = 0;
  /** The last nonce of the active server; "" before its first pulse. */
  answers = "";
  #subjects: readonly Uint8Array[] = [];

  constructor(
    private readonly marks: RegionMarks,
    private readonly host: Pick<LeafHost, "standby">,
  ) {}

  get isShown(): boolean {
    return this.#subjects.length > 0;
  }

  /** Returns the changes that replace the marks by new ones with a new nonce, or that only remove them. */
  renew(isShown: boolean): MarkChange[] {
    const { marks, answers } = this;
    const before = this.#subjects;
    const signal = standbySignal(this.missing, this.host.standby.configuredRegions);
    if (isShown) marks.renewNonce();
    this.#subjects = isShown ? marks.signals({ signal, nonce: marks.nonce, answers }) : [];
    return [
      ...this.#subjects.map((subject): MarkChange => [subject, true]),
      ...before.map((subject): MarkChange => [subject, false]),
    ];
  }
}
