// Two-phase changes for a reload: each part is prepared first, then all are applied or all are undone.

/** Exactly one of the two methods is called, once, and it must not fail. */
export interface Staged {
  /** Replaces the current state with the prepared one. */
  use(): void;
  /** Discards the prepared state and keeps the current one. */
  drop(): void;
}

/** The parts of one reload, in the order of their preparation. */
export class Stage implements Staged {
  readonly #parts: Staged[] = [];

  add<S extends Staged>(part: S): S {
    this.#parts.push(part);
    return part;
  }

  use(): void {
    for (const part of this.#parts) part.use();
  }

  /** Undoes the parts in reverse order, so that a new listener releases its port before the old listener
   *  reopens it. */
  drop(): void {
    for (const part of this.#parts.reverse()) part.drop();
  }
}

/** A listener that can release its port and take it again. */
export interface PortOwner {
  readonly port: number;
  /** Stops accepting connections. Existing connections stay open. */
  stop(): void;
  /** Listens again on the same port. When that fails, it retries later. */
  reopen(): void;
}

/** Time before the next attempt to reopen a port that another listener has only just released. */
export const REOPEN_MILLIS = 1_000;

/** Opens a listener. If the port is in use and `owner`, the previous listener, is given, stops `owner` and
 *  tries again. If opening fails, reopens `owner` if it was stopped, and throws the system's error. The
 *  returned `drop` closes the new listener, and also reopens `owner` if it was stopped. */
export function takePort<L extends PortOwner>(
  owner: PortOwner | null,
  open: () => L,
): { readonly listener: L; drop(): void } {
  try {
    const listener = open();
    return { listener, drop: () => listener.stop() };
  } catch (error) {
    if (owner === null || (error as { code?: string }).code !== "EADDRINUSE") throw error;
  }
  owner.stop();
  try {
    const listener = open();
    const drop = (): void => {
      listener.stop();
      owner.reopen();
    };
    return { listener, drop };
  } catch (error) {
    owner.reopen();
    throw error;
  }
}
