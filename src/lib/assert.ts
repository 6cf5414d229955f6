// Assertions on the program's own logic. A failed one ends the process, because a restart is safer than
// continuing in an invalid state.

/** The error of a failed assertion. Only the code that ends the process may catch it. */
export class BrokenInvariant extends Error {
  override readonly name = "BrokenInvariant";
}

/** Throws BrokenInvariant if the condition is false. `rule` states what must hold, not what went wrong. It
 *  must never be used to check input from peers or users. */
export function assert(condition: boolean, rule: string): asserts condition {
  // Allocates only for a failed assertion.
  if (!condition) throw new BrokenInvariant(`assertion failed: ${rule}`);
}
