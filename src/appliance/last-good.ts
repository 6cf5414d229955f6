// Keeps a copy of the last settings file (`-c`) that a tunnel has applied, so that a mistake in that file
// does not keep the tunnel from starting. Unlike the snapshot, the copy outlives the nats-server's process.

import { RULES } from "../config/blocks/gateway-rules.ts";
import { readFile } from "../config/load.ts";
import type { Loaded } from "../config/read/read.ts";
import type { Diagnostic } from "../config/schema/diagnostic.ts";
import type { Log } from "../lib/log.ts";
import { replaceFile } from "./tunnel-host.ts";

export class LastGood {
  #text: string | null = null;
  #rules: readonly string[] = [];

  /** Reads the copy at `path`, unless it is missing, damaged, or a copy of another file than `file`. */
  constructor(
    private readonly path: string,
    private readonly file: string,
  ) {
    const read = readFile(path);
    if ("problem" in read) return;
    try {
      const saved = JSON.parse(read.text);
      if (saved.file === file) [this.#text, this.#rules] = [`${saved.text}`, [...saved.rules]];
    } catch {
      // The next configuration that is applied replaces a damaged copy.
    }
  }

  /** The copy, as the option `texts` of a load; undefined if there is none. */
  get texts(): Loaded["texts"] | undefined {
    return this.#text === null ? undefined : new Map([[this.file, this.#text]]);
  }

  /** Returns a warning if `loaded` lacks rules that the copy has. A file that was cut off at the end of a
   *  line can be valid, and this is the only sign of it. */
  removedRules(loaded: Loaded): Diagnostic[] {
    const { file } = this;
    const text = loaded.texts.get(file);
    if (text === undefined || text === this.#text) return [];
    const [first, ...more] = new Set(this.#rules).difference(new Set(rulesOf(loaded)));
    if (first === undefined) return [];
    const line = text.trimEnd().split("\n").length;
    const rules = `"${first}"${more.length === 0 ? "" : ` and ${more.length} more`}`;
    const message = `this file removes the rule ${rules}; check that ${file} is meant to end at line ${line}`;
    return [{ file, line, column: 1, path: "gateway.gateways", message, severity: "warning" }];
  }

  /** Call it with each configuration that is applied. */
  applied(loaded: Loaded, log: Log): void {
    const text = loaded.texts.get(this.file)!;
    if (text === this.#text) return;
    [this.#text, this.#rules] = [text, rulesOf(loaded)];
    try {
      replaceFile(this.path, JSON.stringify({ file: this.file, text, rules: this.#rules }));
    } catch (error) {
      log.warn(`No copy of ${this.file} was saved for the next start: ${(error as Error).message}`);
    }
  }
}

/** Lists each rule as its region, its keys and its subject, such as "west export deny internal.>". */
function rulesOf({ settings }: Loaded): string[] {
  return (settings.gateway?.gateways ?? []).flatMap((entry) =>
    Object.entries(entry).flatMap(([key, value]) =>
      key in RULES ? flatten(`${entry.name} ${key}`, value) : [],
    ),
  );
}

function flatten(path: string, value: unknown): string[] {
  if (value == null) return [];
  if (typeof value !== "object") return [`${path} ${value}`];
  if (Array.isArray(value)) return value.flatMap((item) => flatten(path, item));
  // A block counts even if it is empty, because `accounts: {}` is a rule.
  return [...Object.entries(value).flatMap(([key, inner]) => flatten(`${path} ${key}`, inner)), path];
}
