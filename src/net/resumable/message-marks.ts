// How many messages a resumable link had taken at which of its positions. The kept bytes may be compressed,
// so only this tells how many messages the peer has acknowledged.

/** Over this many marks, the newest one moves. Fewer messages then count as acknowledged, never more. */
const MARKS_MAX = 1_024;

export class MessageMarks {
  readonly #positions: number[] = [];
  readonly #counts: number[] = [];
  /** Messages that end at or before the last acknowledged position. */
  acknowledged = 0;

  /** All of the first `count` messages end at or before `position`. */
  add(position: number, count: number): void {
    const at = Math.min(this.#positions.length, MARKS_MAX - 1);
    this.#positions[at] = position;
    this.#counts[at] = count;
  }

  acknowledge(position: number): void {
    while (this.#positions.length > 0 && this.#positions[0]! <= position) {
      this.#positions.shift();
      this.acknowledged = this.#counts.shift()!;
    }
  }
}
