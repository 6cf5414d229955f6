// Generates the shell completions for bash, zsh and fish in packaging/completion from the table of commands.
// `bun run generate` runs it.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { COMMANDS } from "../src/cli/commands.ts";
import { HELP } from "../src/cli/flags.ts";

interface CompletedFlag {
  readonly names: readonly string[];
  readonly takes: "file" | "value" | "nothing";
  readonly isRepeatable?: boolean;
  readonly help: string;
}

const FOLDER = join(import.meta.dir, "../packaging/completion");
const NOTE = "Written by `bun run generate` from src/cli; not to be edited.";

/** The flags of the server itself, in the order of --help. */
const FLAGS = flagsOf("");
/** The commands, grouped by their first word. `next` lists the second words, such as `run` in `tunnel run`.
 *  All commands in a group are completed with the union of their flags. */
const SUBCOMMANDS = [...Map.groupBy(Object.keys(COMMANDS), (name) => name.split(" ")[0]!)]
  .filter(([name]) => name !== "")
  .map(([name, all]) => ({
    name,
    next: all.flatMap((each) => each.split(" ").slice(1)),
    flags: [...new Map(all.flatMap(flagsOf).map((flag) => [flag.names[0], flag])).values()],
  }));

/** The text of each completion file, by file name. */
export function completionFiles(): Record<string, string> {
  return { "isthmus.bash": bash(), _isthmus: zsh(), "isthmus.fish": fish() };
}

function flagsOf(command: string): CompletedFlag[] {
  return [...COMMANDS[command]!.flags, HELP].map(({ takes, help, ...flag }) => ({
    ...flag,
    takes: takes === undefined ? "nothing" : takes === "file" || takes === "dir" ? "file" : "value",
    help: help.replace(/ \(.*$/, ""),
  }));
}

const namesOf = (flags: readonly CompletedFlag[], kind?: CompletedFlag["takes"]): string[] =>
  flags.filter((flag) => kind === undefined || flag.takes === kind).flatMap(({ names }) => names);

function bash(): string {
  const cases = SUBCOMMANDS.map(
    ({ name, next, flags }) => `    ${name}) words="${[...next, ...namesOf(flags)].join(" ")}" ;;`,
  );
  const subs = SUBCOMMANDS.flatMap(({ flags }) => flags);
  const files = [...new Set([...namesOf(FLAGS, "file"), ...namesOf(subs, "file")])];
  return `# ${NOTE}
# Into a folder of bash-completion as "isthmus", or: source isthmus.bash
# The names of files are neither split into words nor expanded.
_isthmus_files() {
  local name
  while IFS= read -r name; do COMPREPLY+=("$name"); done < <(compgen -f -- "$current")
}
_isthmus() {
  local current=\${COMP_WORDS[COMP_CWORD]} previous=\${COMP_WORDS[COMP_CWORD-1]} words
  COMPREPLY=()
  case $previous in
    ${files.join("|")}) _isthmus_files; return ;;
    ${namesOf(FLAGS, "value").join("|")}) return ;;
  esac
  case \${COMP_WORDS[1]} in
${cases.join("\n")}
    *) words="${namesOf(FLAGS).join(" ")}"
      if [ "$COMP_CWORD" = 1 ]; then words="${SUBCOMMANDS.map(({ name }) => name).join(" ")} $words"; fi ;;
  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
  if [ \${#COMPREPLY[@]} = 0 ]; then _isthmus_files; fi
}
complete -o filenames -F _isthmus isthmus
`;
}

function zsh(): string {
  const spec = ({ names, takes, isRepeatable, help }: CompletedFlag): string[] => {
    const value = takes === "nothing" ? "" : takes === "file" ? ":file:_files" : ":value:";
    const excluded = names.length > 1 ? `(${names.join(" ")})` : "";
    const told = `[${help.replace(/[[\]:]/g, "\\$&").replaceAll("'", "'\\''")}]`;
    return names.map((name) => `'${isRepeatable ? "*" : excluded}${name}${told}${value}'`);
  };
  const cases = SUBCOMMANDS.map(({ name, next, flags }) => {
    const words = next.length === 0 ? "'*:file:_files'" : `':command:(${next.join(" ")})'`;
    return `  ${name}) _arguments ${[...flags.flatMap(spec), words].join(" ")} ;;`;
  });
  return `#compdef isthmus
# ${NOTE}
# Into a folder of $fpath, under this name.
case \${words[2]} in
${cases.join("\n").replaceAll("_arguments ", "shift words; (( CURRENT-- )); _arguments ")}
  *)
    (( CURRENT == 2 )) && compadd ${SUBCOMMANDS.map(({ name }) => name).join(" ")}
    _arguments ${FLAGS.flatMap(spec).join(" \\\n      ")} ;;
esac
`;
}

function fish(): string {
  const option = (name: string): string => {
    if (name.startsWith("--")) return `-l ${name.slice(2)}`;
    return name.length === 2 ? `-s ${name.slice(1)}` : `-o ${name.slice(1)}`;
  };
  const line = ({ names, takes, help }: CompletedFlag, when: string): string => {
    const value = takes === "nothing" ? "" : takes === "file" ? " -r -F" : " -x";
    const told = ` -d '${help.replaceAll("'", "\\'")}'`;
    return `complete -c isthmus -n '${when}' ${names.map(option).join(" ")}${value}${told}`;
  };
  const subs = SUBCOMMANDS.map(({ name }) => name);
  const none = `not __fish_seen_subcommand_from ${subs.join(" ")}`;
  return [
    `# ${NOTE}`,
    "# Into ~/.config/fish/completions.",
    ...subs.map((name) => `complete -c isthmus -n __fish_use_subcommand -a ${name}`),
    ...SUBCOMMANDS.flatMap(({ name, next }) =>
      next.map((word) => `complete -c isthmus -n '__fish_seen_subcommand_from ${name}' -f -a ${word}`),
    ),
    ...FLAGS.map((flag) => line(flag, none)),
    ...SUBCOMMANDS.flatMap(({ name, flags }) =>
      flags.map((flag) => line(flag, `__fish_seen_subcommand_from ${name}`)),
    ),
    "",
  ].join("\n");
}

if (import.meta.main) {
  mkdirSync(FOLDER, { recursive: true });
  for (const [name, text] of Object.entries(completionFiles())) writeFileSync(join(FOLDER, name), text);
}
