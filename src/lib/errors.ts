// Base class of errors shown to people. Each message says what is wrong, where, and what to do.

/** Base class of all errors except failed assertions. `code` is stable, so that scripts can rely on it. */
export abstract class IsthmusError extends Error {
  abstract readonly code: string;
}
