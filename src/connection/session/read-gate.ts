// Enforces the rule that no read begins inside other work. All sessions share the arena's input window and
// the frame, which a read overwrites, and the list of outputs to flush, which a read may rearrange. A read
// inside another read would therefore hand one peer's bytes to another peer's parser, and a read inside a
// flush would make the driver skip an output.
//
// A link defers the input that arrives while the gate is closed. A session that is made to read nevertheless
// closes its connection instead.

export class ReadGate {
  #depth = 0;

  /** Whether a session is reading, or the driver is flushing the list of outputs. */
  get isClosed(): boolean {
    return this.#depth > 0;
  }

  /** Closes the gate. Each call must be followed by leave(), even after an exception. */
  enter(): void {
    this.#depth++;
  }

  leave(): void {
    this.#depth--;
  }
}
