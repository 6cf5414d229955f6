// Generates the output of --help from the table of commands.

import { COMMANDS } from "./commands.ts";
import { HELP } from "./flags.ts";
import { table } from "./output.ts";
import { DEFAULT_SOCKETS, DEFAULT_URL } from "./server-client.ts";

const NOTES = `isthmus <command> --help lists the options of a command.

Options override the configuration file. They can be written with one dash or two, and with a
space or = before the value. -T=false turns an option off.

Commands that ask a running server use its admin socket (--admin); those that only read also work
with its monitoring port (--url). Default: ${DEFAULT_SOCKETS},
else ${DEFAULT_URL}. Exit code: 0 on success, 1 if the server reports a problem, 2 if the
server cannot be reached (for status: 1).
`;

/** Returns the help of a command. The help of the server itself (name "") also lists all commands. */
export function usage(name: string): string {
  const { help, flags } = COMMANDS[name]!;
  const options = section(
    "Options",
    [...flags, HELP].map(({ names, takes, help }) => [
      names.join(", ") + (takes === undefined ? "" : ` <${takes}>`),
      help,
    ]),
  );
  if (name !== "") return [`Usage: isthmus ${synopsis(name)} [options]\n`, `${help}.\n`, options].join("\n");
  const commands = Object.entries(COMMANDS)
    .filter(([other]) => other !== "")
    .map(([other, command]) => [synopsis(other), command.help]);
  const head = "Usage: isthmus [options]\n       isthmus <command> [options]\n";
  return [head, options, section("Commands", commands), NOTES].join("\n");
}

function synopsis(name: string): string {
  return [name, ...COMMANDS[name]!.words].join(" ");
}

function section(title: string, rows: readonly string[][]): string {
  const lines = table(rows).map((line) => `    ${line}\n`);
  return `${title}:\n${lines.join("")}`;
}
