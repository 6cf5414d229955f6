// Runs a command line: finds its command, parses the arguments, and reports errors.

import { ConfigurationError } from "../config/schema/diagnostic.ts";
import { nearest } from "../config/schema/nearest.ts";
import { printableLines } from "../lib/printable.ts";
import { refuseOlderBun } from "../lib/version.ts";
import { errorReport } from "./check.ts";
import { CommandError, EXIT_REFUSED, type Invocation } from "./command.ts";
import { COMMANDS } from "./commands.ts";
import { parseArguments } from "./flags.ts";
import type { Out } from "./output.ts";
import { usage } from "./usage.ts";

/** Takes the arguments after the program's name, and returns the exit code. Never throws. */
export async function runCommandLine(
  argv: readonly string[],
  process: Pick<Invocation, "environment" | "exit">,
  out: Out,
): Promise<number> {
  let name = "";
  try {
    refuseOlderBun(Bun.version);
    let rest: readonly string[];
    [name, rest] = splitCommand(argv);
    const command = COMMANDS[name]!;
    const parsed = parseArguments(command, rest);
    if (parsed.flags["help"] !== "true") return await command.run({ ...parsed, ...process }, out);
    out.write("stdout", usage(name));
    return 0;
  } catch (error) {
    const message = `${`isthmus ${name}`.trim()}: ${(error as Error).message}\n`;
    out.write("stderr", error instanceof ConfigurationError ? errorReport(error) : printableLines(message));
    return error instanceof CommandError ? error.exitCode : (COMMANDS[name]!.errorExitCode ?? EXIT_REFUSED);
  }
}

function splitCommand(argv: readonly string[]): [name: string, rest: readonly string[]] {
  const [first = "", ...rest] = argv;
  // nats-server accepts these two words as well as the flags.
  if (first === "help" || first === "version") return splitCommand([...rest, `--${first}`]);
  if (first.startsWith("-")) return ["", argv];
  if (Object.hasOwn(COMMANDS, first)) return [first, rest];
  if (Object.hasOwn(COMMANDS, `${first} ${rest[0]}`)) return [`${first} ${rest[0]}`, rest.slice(1)];
  const group = Object.keys(COMMANDS).filter((name) => name.startsWith(`${first} `));
  if (group.length > 0 && ["-h", "--help"].includes(rest[0] ?? "")) return ["", rest];
  if (group.length === 0) throw unknownCommand(first, nearestCommand(first), "see --help");
  const [second = ""] = rest;
  const choices = `use one of: ${group.map((name) => `isthmus ${name}`).join(", ")}`;
  if (second === "" || second.startsWith("-")) throw new Error(`missing subcommand; ${choices}`);
  const near = nearest(
    second,
    group.map((name) => name.slice(first.length + 1)),
  );
  throw unknownCommand(`${first} ${second}`, near && `${first} ${near}`, choices);
}

/** Also finds a command whose first word was left out, such as `tunnel enable` for `enable`. */
function nearestCommand(word: string): string | null {
  const names = [...Object.keys(COMMANDS), "help", "version"];
  const firstWords = names.map((name) => name.split(" ")[0]!);
  return names.find((name) => name.endsWith(` ${word}`)) ?? nearest(word, firstWords);
}

function unknownCommand(typed: string, near: string | null, advice: string): Error {
  return new Error(
    `unknown command ${JSON.stringify(typed)}; ${near === null ? advice : `did you mean ${near}?`}`,
  );
}
