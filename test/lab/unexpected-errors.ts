// Isthmus survives an exception or a nested read by closing one connection, which a test may not notice. So
// such a line in the log of any server fails the test file, the scenario or the benchmark.

const UNEXPECTED_ERROR = /^.*: unexpected error: .*$/m;

const found: string[] = [];

/** Remembers the first unexpected error in this part of a server's log. */
export function watchLog(server: string, text: string): void {
  const line = UNEXPECTED_ERROR.exec(text)?.[0];
  if (line !== undefined) found.push(`${server} logged: ${line}`);
}

// nats.js only prints an exception from a callback, so a failed assertion or a damaged message would pass
// unnoticed there. A callback may still publish to a client that is closing at the end of a test.
const printError = console.error;
console.error = (...values: unknown[]): void => {
  const [error] = values;
  if (error instanceof Error && error.name === "UnhandledCallbackError") {
    const isClosing = error.cause instanceof Error && /^(Closed|Draining)Connection/.test(error.cause.name);
    if (!isClosing) found.push(error.message);
  }
  printError(...values);
};

/** Throws if a server has logged an unexpected error or a callback has thrown since the last call. */
export function checkLogs(): void {
  if (found.length > 0) throw new Error(found.splice(0).join("\n"));
}

// `bun test` does not emit this event at its regular end, so runner/preload.ts calls checkLogs() too.
process.once("exit", () => {
  for (const line of found) console.error(line);
  if (found.length > 0) process.exitCode ||= 1;
});
