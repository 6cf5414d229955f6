// Grows a typed array by copying it.

type Numbers = Uint8Array | Int32Array | Uint32Array | Float64Array;

/** Returns a copy with room for `least` items, and at least twice the previous length. New items are 0. */
export function grown<Kind extends Numbers>(before: Kind, least: number): Kind {
  const KindOf = before.constructor as new (length: number) => Kind;
  const after = new KindOf(Math.max(least, before.length * 2));
  after.set(before);
  return after;
}
