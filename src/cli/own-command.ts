// The command line with which this program starts itself.

/** Returns the executable, followed by the main script if the program runs from source. */
export function ownCommand(): string[] {
  if (Bun.isStandaloneExecutable) return [process.execPath];
  return [process.execPath, Bun.fileURLToPath(new URL("../main.ts", import.meta.url))];
}
