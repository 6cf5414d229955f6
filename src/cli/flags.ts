// Parses the arguments of a command, in the syntax of Go's flag package: one dash or two, `-DV` is one flag,
// and `-1` can be a value.

import { nearest } from "../config/schema/nearest.ts";
import { PAIR_NAMES } from "../lib/pair-name.ts";
import { type Arguments, type Command, type Flag, keyOf } from "./command.ts";

/** Every command has this flag. */
export const HELP: Flag = { names: ["-h", "--help"], help: "Show this message" };

/** Selects one of the gateway boxes or pairs of sidecars on this host. */
export const PAIR: Flag = {
  names: ["--box", "--pair"],
  takes: "letter",
  pattern: new RegExp(`^[${PAIR_NAMES.join("")}]$`),
  help: "Gateway box or pair of sidecars, if this host runs several (default: a)",
};

/** nats-server flags that are not supported. */
const UNSUPPORTED = new Set([
  ...["client_advertise", "logtime_utc", "s", "syslog", "r", "remote_syslog", "max_traced_msg_len", "js"],
  ...["jetstream", "sd", "store_dir"],
  ...["user", "pass", "auth", "tls", "tlscert", "tlskey", "tlsverify", "tlscacert", "help_tls", "routes"],
  ...["cluster", "cluster_name", "cluster_listen", "cluster_advertise", "no_advertise", "connect_retries"],
  "profile",
]);

const SEE_HELP = "see --help";

/** Parses the arguments after the name of the command. Throws an Error that says what is wrong. */
export function parseArguments(command: Command, argv: readonly string[]): Arguments {
  const words: string[] = [];
  const flags: Record<string, string> = {};
  const rest = [...argv];
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (word === "--") words.push(...rest.splice(0));
    else if (!word.startsWith("-")) words.push(word);
    else {
      const [, written, attached] = /^(--?[^-=][^=]*)(?:=(.*))?$/s.exec(word) ?? [];
      if (written === undefined) throw new Error(`invalid flag ${word}; ${SEE_HELP}`);
      const flag = flagNamed(written, [...command.flags, HELP]);
      const value =
        flag.takes === undefined
          ? switchValue(written, attached ?? "true")
          : checkedValue(written, flag, attached ?? rest.shift() ?? "");
      const earlier = flag.isRepeatable ? flags[keyOf(flag)] : undefined;
      // Delete the key first, so that a repeated flag moves to the end of the key order.
      delete flags[keyOf(flag)];
      flags[keyOf(flag)] = earlier === undefined ? value : `${earlier} ${value}`;
    }
  }
  if (flags["help"] !== "true") checkWords(command, words);
  return { words, flags };
}

/** Names are case-sensitive: -v is not -V. */
function flagNamed(written: string, flags: readonly Flag[]): Flag {
  const bare = (name: string): string => name.replace(/^-+/, "");
  const byName = new Map(flags.flatMap((flag) => flag.names.map((name) => [bare(name), flag] as const)));
  const name = bare(written);
  const flag = byName.get(name);
  if (flag !== undefined) return flag;
  if (UNSUPPORTED.has(name)) throw new Error(`${written} is not supported yet; ${SEE_HELP}`);
  const near = name.length < 3 ? null : nearest(name, byName.keys());
  throw new Error(`unknown flag ${written}; ${near === null ? SEE_HELP : `did you mean --${near}?`}`);
}

/** Accepts the values that Go's flag package parses as booleans. */
function switchValue(written: string, value: string): string {
  if (/^(1|t|true)$/i.test(value)) return "true";
  if (/^(0|f|false)$/i.test(value)) return "false";
  throw new Error(`${written} must be true or false, not ${JSON.stringify(value)}`);
}

function checkedValue(written: string, { takes, pattern, example }: Flag, value: string): string {
  const advice = `use ${written} <${takes}>${example === undefined ? "" : `, such as ${example}`}`;
  if (value === "") throw new Error(`${written} requires a value; ${advice}`);
  if (pattern?.test(value) === false) throw new Error(`invalid value ${JSON.stringify(value)}; ${advice}`);
  return value;
}

function checkWords({ words: wanted, extraWordAdvice = SEE_HELP }: Command, words: readonly string[]): void {
  const missing = wanted.slice(words.length).filter((word) => word.startsWith("<"));
  if (missing.length > 0) throw new Error(`missing ${missing.join(" ")}; ${SEE_HELP}`);
  const extra = words[wanted.length];
  if (extra !== undefined && wanted.at(-1)?.endsWith("...") !== true)
    throw new Error(`unexpected argument ${JSON.stringify(extra)}; ${extraWordAdvice}`);
}
