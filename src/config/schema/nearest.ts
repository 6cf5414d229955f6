// Finds the known key that is most similar to a mistyped one.

/** Longer keys are not compared, because the cost grows with the product of the lengths. */
const LENGTH_MAX = 64;

/** Returns the first candidate that begins with `word` and an underscore, such as cert_file for cert.
 *  Otherwise returns the candidate with the smallest edit distance, or null if none is close enough. In a
 *  tie, a candidate with the same letters wins, because swapped letters are a common mistake. */
export function nearest(word: string, candidates: Iterable<string>): string | null {
  if (word.length > LENGTH_MAX) return null;
  let best: string | null = null;
  let bestEdits = Math.max(2, Math.ceil(word.length / 3)) + 1;
  for (const candidate of candidates) {
    if (candidate.startsWith(`${word}_`)) return candidate;
    const edits = editDistance(word, candidate);
    const winsTie = best !== null && edits === bestEdits && lettersOf(candidate) === lettersOf(word);
    if ((edits < bestEdits || winsTie) && edits < candidate.length) {
      best = candidate;
      bestEdits = edits;
    }
  }
  return best;
}

function lettersOf(word: string): string {
  return [...word].sort().join("");
}

/** Levenshtein distance: single-character insertions, deletions and replacements. */
export function editDistance(a: string, b: string): number {
  let previous = Array.from({ length: b.length + 1 }, (_, column) => column);
  for (let row = 1; row <= a.length; row++) {
    const current = [row];
    for (let column = 1; column <= b.length; column++) {
      const replaced = previous[column - 1]! + (a[row - 1] === b[column - 1] ? 0 : 1);
      current.push(Math.min(replaced, previous[column]! + 1, current[column - 1]! + 1));
    }
    previous = current;
  }
  return previous[b.length]!;
}
