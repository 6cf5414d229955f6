// Isthmus survives an exception or a nested read by closing one connection, which a test may not notice. So
// such a line in the log of any server fails the test file, the scenario or the benchmark.

const UNEXPECTED_ERROR = /^.*: unexpected error: .*$/m;

const found: string[] = [];

/** Remembers the first unexpected error in this part of a server's log. */
export function watchLog(server: string, text: string): void {
  const line = UNEXPECTED_ERROR.exec(text)?.[0];
  if (line !== undefined) found.push(`${server} logged: ${line}`);
}

/** Throws if a server has logged an unexpected error since the last call. */
export function checkLogs(): void {
  if (found.length > 0) throw new Error(found.splice(0).join("\n"));
}

// `bun test` does not emit this event at its regular end, so runner/preload.ts calls checkLogs() too.
process.once("exit", () => {
  for (const line of found) console.error(line);
  if (found.length > 0) process.exitCode ||= 1;
});
