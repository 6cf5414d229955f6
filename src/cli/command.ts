// Defines what a command declares, and what it receives when it runs.

import type { EnvironmentVariables } from "../config/schema/written.ts";
import type { Out } from "./output.ts";

export interface Flag {
  /** The flag's names as typed, such as `-c` and `--config`. */
  readonly names: readonly string[];
  /**
   * The name of the flag's value in the help; for `file`, shells complete file names. If absent, the flag is
   * a switch.
   */
  readonly takes?: string;
  /** Matches the valid values. If it is absent, any non-empty value is valid. */
  readonly pattern?: RegExp;
  /** A valid value, which the error for an invalid one shows. */
  readonly example?: string;
  /**
   * If true, `Arguments.flags` has the values of all occurrences of the flag, separated by spaces. Otherwise
   * it has only the last value.
   */
  readonly isRepeatable?: boolean;
  readonly help: string;
}

export interface Command {
  /** Its arguments as the help shows them: `<required>`, `[optional]` or `<repeated>...`. */
  readonly words: readonly string[];
  /** The advice to show if there are too many arguments (default: a pointer to the help). */
  readonly extraWordAdvice?: string;
  /** The exit code of an invalid command line, and of other errors (default: EXIT_REFUSED). */
  readonly errorExitCode?: number;
  readonly flags: readonly Flag[];
  readonly help: string;
  /** Returns the exit code. The message of an error that it throws is shown to the user. */
  run(invocation: Invocation, out: Out): number | Promise<number>;
}

/** A parsed command line. */
export interface Arguments {
  readonly words: readonly string[];
  /** Values as written, in the order of the command line. A switch is "true" or "false". */
  readonly flags: Readonly<Record<string, string>>;
}

export interface Invocation extends Arguments {
  readonly environment: EnvironmentVariables;
  /** Ends the process at once. */
  exit(code: number): void;
}

/** The command line is invalid, or the server refused the request. */
export const EXIT_REFUSED = 1;

/** An error that sets the command's exit code. All other errors exit with `Command.errorExitCode`. */
export class CommandError extends Error {
  constructor(
    message: string,
    readonly exitCode: number,
  ) {
    super(message);
  }
}

/** The key of a flag in `Invocation.flags`: its last name, without dashes. */
export function keyOf({ names }: Flag): string {
  return names.at(-1)!.replace(/^-+/, "");
}
