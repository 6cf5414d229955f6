// Finds the known name that a mistyped one was meant to be. Similar names often have different or opposite
// meanings, such as `advertise` and `no_advertise`, so only a slip of the keyboard gets a suggestion.

/** Longer names are not compared, because the cost grows with the product of the lengths. */
const LENGTH_MAX = 64;

/** A word of this many letters may have two mistakes. */
const LONG_WORD_LETTERS = 8;

const SEPARATORS = /[_ -]/g;

/**
 * Returns the candidate that `written` is a misspelling of, or null if there is none. A misspelling has the
 * same words as the candidate, apart from separators and typing mistakes. It may also lack the suffix
 * `_file`. Of several candidates, the one with the fewest mistakes wins.
 */
export function nearest(written: string, candidates: Iterable<string>): string | null {
  if (written.length > LENGTH_MAX) return null;
  let best: string | null = null;
  let fewest = Number.POSITIVE_INFINITY;
  for (const candidate of candidates) {
    const mistakes = mistakesIn(written, candidate);
    if (mistakes < fewest) [best, fewest] = [candidate, mistakes];
  }
  return best;
}

/** Counts the typing mistakes that turn `meant` into `written`. Returns infinity if they differ in a word. */
function mistakesIn(written: string, meant: string): number {
  const [words, meantWords] = [written.split(SEPARATORS), meant.split(SEPARATORS)];
  if (words.join("") === meantWords.join("") || meant === `${written}_file`) return 0;
  if (words.length !== meantWords.length) return Number.POSITIVE_INFINITY;
  return words.reduce((sum, word, at) => sum + mistakesInWord(word, meantWords[at]!), 0);
}

/** Allows one mistake in a word that begins with the right letter, and one more in a long word. Anything more
 *  would turn `pub` into `sub`, `min` into `max`, or `import` into `export`. */
function mistakesInWord(word: string, meant: string): number {
  const edits = editDistance(word, meant);
  const isLong = Math.max(word.length, meant.length) >= LONG_WORD_LETTERS;
  const allowed = Number(isLong) + Number(word[0] === meant[0]);
  return edits <= allowed ? edits : Number.POSITIVE_INFINITY;
}

/** Counts the insertions, deletions, replacements and swaps of adjacent characters that turn `a` into `b`
 *  (the optimal string alignment distance). */
function editDistance(a: string, b: string): number {
  const rows = [Array.from({ length: b.length + 1 }, (_, column) => column)];
  for (let row = 1; row <= a.length; row++) {
    const [previous, current] = [rows[row - 1]!, [row]];
    for (let column = 1; column <= b.length; column++) {
      const replaced = previous[column - 1]! + (a[row - 1] === b[column - 1] ? 0 : 1);
      const isSwap = row > 1 && column > 1 && a[row - 1] === b[column - 2] && a[row - 2] === b[column - 1];
      const swapped = isSwap ? rows[row - 2]![column - 2]! + 1 : replaced;
      current.push(Math.min(replaced, swapped, previous[column]! + 1, current[column - 1]! + 1));
    }
    rows.push(current);
  }
  return rows[a.length]![b.length]!;
}
