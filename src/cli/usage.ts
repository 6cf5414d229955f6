// Generates the output of --help from the table of commands.

import { COMMANDS } from "./commands.ts";
import { HELP } from "./flags.ts";
import { table } from "./output.ts";
import { DEFAULT_SOCKETS, DEFAULT_URL } from "./server-client.ts";

const INTRODUCTION = `Isthmus connects NATS regions over a WAN, as a gateway box for clients and
leaf nodes, as a sidecar of a cluster, or as a tunnel for a nats-server's gateways.

Usage: isthmus <command> [options]
       isthmus [server options]       Run a box or a sidecar
`;

/** The names of the commands, grouped by task. */
const TASKS: Readonly<Record<string, readonly string[]>> = {
  "Evaluate Isthmus": ["demo", "bench"],
  "Set up a tunnel": ["tunnel enable", "tunnel disable", "tunnel run", "tunnel prepare"],
  Configure: ["import", "check", "plan", "reload"],
  "Monitor and troubleshoot": ["status", "traffic", "explain", "tap", "healthcheck", "diag"],
  "Manage a running server": ["log-level", "kick", "drain", "yield", "dismiss"],
};

const NOTES = `Run isthmus <command> --help for the options of a command.

Server options override the configuration file. An option takes one dash or two, and its value
follows a space or =. To turn an option off, set it to false, as in -T=false.

Commands reach a running server through its admin socket (--admin). Read-only commands can also
use its monitoring port (--url). By default they try ${DEFAULT_SOCKETS},
then the socket of this host's tunnel, and then ${DEFAULT_URL}.

The exit code is 0 on success, 1 if the server reports a problem, and 2 if it cannot be reached
(status and healthcheck exit with 1 in that case too).
`;

/** Returns the help of a command. The help of the server itself (name "") first lists all commands. */
export function usage(name: string): string {
  const { help, words, flags } = COMMANDS[name]!;
  const options = table(
    [...flags, HELP].map(({ names, takes, help }) => [
      names.join(", ") + (takes === undefined ? "" : ` <${takes}>`),
      help,
    ]),
  );
  const synopsis = `Usage: isthmus ${[name, ...words].join(" ")} [options]\n`;
  if (name !== "") return [synopsis, `${help}.\n`, section("Options", options)].join("\n");
  // All groups are cut from one table, so that their columns line up.
  const lines = table(
    Object.values(TASKS).flatMap((names) => names.map((each) => [each, COMMANDS[each]!.help])),
  );
  const tasks = Object.entries(TASKS).map(([task, names]) => section(task, lines.splice(0, names.length)));
  return [INTRODUCTION, ...tasks, section("Server options (as in nats-server)", options), NOTES].join("\n");
}

function section(title: string, lines: readonly string[]): string {
  return `${title}:\n${lines.map((line) => `    ${line}\n`).join("")}`;
}
