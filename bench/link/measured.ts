// The result of measuring one situation on a link.

/** Values by the names of the figures; null if no message arrived. */
export interface Measured {
  readonly values: Readonly<Record<string, number | null>>;
  /** For the plot of the situation. */
  readonly points: readonly [x: number, y: number][];
}
