// The runner hides the output of a file that passes, so a test that has replayed a difference reports that in
// a line which the summary repeats.

const MARK = "replayed: ";

export interface Replays {
  readonly count: number;
  /** The command that reproduces the comparison, and what has differed. */
  readonly report: string;
}

export function reportReplays(count: number, report: string): void {
  if (count > 0) console.log(`${MARK}${JSON.stringify({ count, report } satisfies Replays)}`);
}

export function replaysIn(output: string): Replays[] {
  return output
    .split("\n")
    .flatMap((line) => (line.startsWith(MARK) ? JSON.parse(line.slice(MARK.length)) : []));
}
