// Reduces a failing case of a random test to a small one.

/** Removes ever shorter runs of items, and keeps each removal after which the case `stillFails`. */
export async function shrink<T>(
  items: readonly T[],
  stillFails: (fewer: readonly T[]) => Promise<boolean>,
): Promise<readonly T[]> {
  let kept = items;
  for (let size = kept.length; size > 0; size = size > 1 ? Math.ceil(Math.min(size, kept.length) / 2) : 0) {
    for (let from = 0; from < kept.length;) {
      const fewer = kept.toSpliced(from, size);
      if (await stillFails(fewer)) kept = fewer;
      else from += size;
    }
  }
  return kept;
}
