// Maps byte positions of a resumable link to the number of messages written up to there. The unacknowledged
// bytes may be compressed, so this is the only way to know how many messages the peer has acknowledged.

/** Beyond this many marks, the newest is overwritten. That can only undercount acknowledged messages. */
const MARKS_MAX = 1_024;

export class MessageMarks {
  readonly #positions: number[] = [];
  readonly #counts: number[] = [];
  /** Messages that end at or before the last acknowledged position. */
  acknowledged = 0;

  /** Records that the link's first `count` messages end at or before `position`. */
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
