// Generates docs/reference/configuration.md, which describes every key of the schema. `bun run generate`
// writes it; a test checks that the file is up to date.

import { CHAPTERS, SETTINGS } from "../src/config/blocks/config.ts";
import { CERTIFICATE_KEYS, REMOTE_TLS, UNSUPPORTED_CERTIFICATES } from "../src/config/blocks/tls.ts";
import {
  alternative,
  type Key,
  type Keys,
  type Range,
  type Unsupported,
  type UnsupportedKeys,
  type ValueKind,
} from "../src/config/schema/schema.ts";
import { EXAMPLES } from "./configuration-examples.ts";
import { NOTES, REASONS } from "./configuration-notes.ts";

export const CONFIGURATION_PAGE = new URL("../docs/reference/configuration.md", import.meta.url).pathname;

const HEAD = `# Configuration

<!-- Written by \`bun run generate\` from src/config. -->

This page lists every configuration key. Start Isthmus with \`isthmus -c FILE\`, and use
\`isthmus check -c FILE\` to find errors and risky settings beforehand.
[\`appliance.yaml\`](../../appliance.yaml) is a short file to start from, and the
[JSON schema](appliance.schema.json) gives your editor completion and validation.

The file is written in YAML or JSON, or in nats-server's format if its name ends in \`.conf\`. Settings that
nats-server also has use the same keys, and [those that Isthmus lacks](#unsupported-keys) are listed at the
end. Keys are not case-sensitive, and an unknown key is an error.

The following conventions apply to values:

- **Durations** look like \`500ms\`, \`2s\` or \`1m30s\`. A number without a unit means seconds.
- **Sizes** follow nats-server: \`64KB\`, \`64KiB\` and \`64Ki\` are 65,536 bytes, while \`64K\` is 64,000. A
  number without a unit means bytes. Counts accept the same suffixes.
- **Environment variables** replace any unquoted value of the form \`$NAME\`. Inside a URL, use
  \`\${NAME}\`, as in \`nats://east:\${PASSWORD}@host:7222\`. You do not need to escape special characters
  in the variable's value. An undefined variable is an error.
- **File names** are used as they are written, except for the \`credentials\` of a leaf node remote. As in
  nats-server, that path may begin with \`~\` and contain \`$NAME\` or \`\${NAME}\`, where an undefined
  variable is empty.
- **Quotes** are required around a string that begins with \`$\` or \`*\`, around the subject \`">"\`,
  and around a string of digits. In YAML, NATS's own names need none: the accounts \`$SYS\` and \`$G\`, and
  subjects such as \`$JS.API.>\` and \`$KV.>\`. A variable with the same name takes precedence.
- **Secrets** can be kept in separate files: use \`password_file\` instead of \`password\`, \`token_file\`
  instead of \`token\`, and so on. A secret's file must contain a single line. When it changes, Isthmus reads
  the new secret, but does not reload the rest of the configuration.
- **File paths** are relative to the working directory of the process.
- **Command-line flags** such as \`-p\` and \`-m\` override the file. \`isthmus --help\` lists them.

A [reload](reload.md) applies a changed key while Isthmus is running, unless the key's description says that a
change requires a restart. A reload that contains such a change is rejected as a whole. To reload, use
\`isthmus reload\`, \`kill -HUP\`, \`POST /-/reload\` or \`$SYS.REQ.SERVER.<id>.RELOAD\`.

In a key's description, "Also" introduces other names for that key. In section titles, \`[]\` stands for a
list entry and \`<name>\` for a name that you choose.
`;

const TLS_TITLE = "TLS keys";

const TLS_INTRODUCTION = `Every \`tls\` block takes these keys, unless its own section says otherwise.
A gateway or a route uses one certificate for both its incoming and its outgoing connections.`;

/** The keys that most tls blocks share. This block exists only on the page. */
const TLS: Block = {
  path: slug(TLS_TITLE),
  keys: { ...REMOTE_TLS.keys, ...CERTIFICATE_KEYS },
  unsupported: UNSUPPORTED_CERTIFICATES,
};

const UNSUPPORTED_TITLE = "Unsupported keys";

const UNSUPPORTED_INTRODUCTION = `You cannot use the following nats-server keys.
[Features of nats-server](../explanation/sidecar-differences.md#features-of-nats-server) describes what
Isthmus lacks, and what you can do instead.`;

/** Maps a block to a similar one earlier on the page. Its section lists only the differences. */
const SIMILAR_BLOCKS: Readonly<Record<string, string>> = {
  "cluster.permissions.export": "cluster.permissions.import",
  "gateway.gateways[].accounts.<name>": "gateway.gateways[]",
  "leafnodes.compression": "cluster.compression",
  "leafnodes.link": "gateway.link",
  "leafnodes.link.traffic_classes[]": "gateway.link.traffic_classes[]",
  "authorization.default_permissions.subscribe": "authorization.default_permissions.publish",
};

/** Longer lists of values are printed once, at the end. */
const VALUES_IN_PLACE = 9;

const OR = new Intl.ListFormat("en-GB", { type: "disjunction" });

interface Block {
  readonly path: string;
  readonly keys: Keys;
  readonly unsupported: UnsupportedKeys;
}

/** A row in the table of unsupported keys, as the text of its cells. */
interface UnsupportedRow {
  readonly key: string;
  readonly block: string;
  readonly outcome: string;
  readonly reason: string;
}

/** Renders the page. It remembers what it has printed, so that a block or a long list of values that several
 *  keys share appears only once. */
class Page {
  readonly #told = new Map<Block["keys"], string>();
  readonly #printed = new Map<string, Block>();
  readonly #values = new Map<string, readonly string[]>();
  readonly #unsupported: UnsupportedRow[] = [];

  text(): string {
    const { unsupported } = blockOf(SETTINGS, "")!;
    const chapters = Object.entries(CHAPTERS).map(([title, keys]) => {
      const rest = title === "The process" ? unsupported : {};
      const table = this.#table({ path: "", keys, unsupported: rest }, NOTES[title]);
      return `\n## ${title}\n\n${table}${this.#below("", keys)}`;
    });
    const tls = `\n## ${TLS_TITLE}\n\n${TLS_INTRODUCTION}\n\n${this.#table(TLS)}`;
    const lacking = unsupportedSection(this.#unsupported);
    const values = [...this.#values].map(
      ([title, all]) => `\n### ${title}\n\n${all.map((value) => `\`${value}\``).join(", ")}\n`,
    );
    return `${HEAD}\n${this.#contents()}${chapters.join("")}${tls}${lacking}\n## Values\n${values.join("")}`;
  }

  #contents(): string {
    const links = [...Object.keys(CHAPTERS), TLS_TITLE, UNSUPPORTED_TITLE, "Values"].map(
      (title) => `[${title}](#${slug(title)})`,
    );
    return `${links.join(" · ")}\n`;
  }

  /** Renders a section for each block under these keys, unless the block has appeared earlier. */
  #below(path: string, keys: Block["keys"]): string {
    return Object.entries(keys)
      .map(([name, { kind }]) => blockOf(kind, join(path, name)))
      .map((inner) =>
        inner === null || this.#told.get(inner.keys) !== inner.path ? "" : this.#section(inner),
      )
      .join("");
  }

  #section(block: Block): string {
    const example = EXAMPLES[block.path]?.replace(/.*/s, "```yaml$&```\n\n") ?? "";
    const base = block.path.endsWith("tls") ? TLS : this.#printed.get(SIMILAR_BLOCKS[block.path] ?? "");
    const body = base === undefined ? this.#table(block) : this.#differences(block, base);
    this.#printed.set(block.path, block);
    return `\n### \`${block.path}\`\n\n${example}${body}${this.#below(block.path, block.keys)}`;
  }

  /** Renders a link to `base`, followed by the keys that `block` adds or defines differently. */
  #differences(block: Block, base: Block): string {
    const needsRestart = Object.values(block.keys).every(({ restart }) => restart);
    const isShared = ([name, key]: [string, Key]): boolean => {
      const other = base.keys[name];
      if (other === undefined) return false;
      const expected = this.#cells(join(base.path, name), needsRestart ? { ...other, restart: true } : other);
      return Bun.deepEquals(this.#cells(join(block.path, name), key), expected);
    };
    const own = Object.entries(block.keys).filter((entry) => !isShared(entry));
    const unsupported = Object.entries(block.unsupported).filter(
      ([name, entry]) => !Bun.deepEquals(entry, base.unsupported[name]),
    );
    const sentences = [
      reference(block, base),
      ...(needsRestart ? ["Changing any of them requires a restart."] : []),
      ...(own.length > 0 ? ["The keys below have a meaning specific to this block:\n"] : []),
    ];
    const rest = { ...block, keys: Object.fromEntries(own), unsupported: Object.fromEntries(unsupported) };
    return `${sentences.join(" ")}\n${this.#table(rest)}`;
  }

  /** Renders the keys of a block, and saves its unsupported keys for the end of the page. */
  #table({ path, keys, unsupported }: Block, note = NOTES[path] ?? ""): string {
    const rows = Object.entries(keys).map(([name, key]) => this.#row(join(path, name), name, key));
    const head = "| key | value | default | description |\n| --- | --- | --- | --- |\n";
    const others = Object.entries(unsupported).filter(([name]) => !Object.hasOwn(keys, name));
    this.#unsupported.push(...others.map(([name, entry]) => unsupportedRow(path, name, entry)));
    return rows.length === 0 ? note : `${head}${rows.join("\n")}\n${note}`;
  }

  #row(path: string, name: string, key: Key): string {
    const cells = [`<a id="${anchor(path)}"></a>\`${name}\``, ...this.#cells(path, key)];
    return `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  }

  /** Returns a key's value, default and description columns. */
  #cells(path: string, key: Key): string[] {
    const { aliases = [], default: absent } = key;
    const told = / \(default(?: or -1)?: ([^)]*)\)/.exec(key.help);
    const isInherited = told !== null && path.endsWith(`.${told[1]}`);
    const described = isInherited ? `the top-level \`${told[1]}\`` : (told?.[1] ?? "");
    const byDefault = absent === undefined ? described : `\`${plain(absent)}\``;
    const help = absent === undefined && told !== null ? key.help.replace(told[0], "") : key.help;
    const others = aliases.length === 0 ? "" : ` Also: ${aliases.map((one) => `\`${one}\``).join(", ")}.`;
    const restart = key.restart ? " *Requires a restart.*" : "";
    return [this.#value(path, key.kind), byDefault, help + others + restart];
  }

  #value(path: string, kind: ValueKind): string {
    const inner = blockOf(kind, path);
    const { wants } = kind;
    if (inner !== null) {
      const place = this.#told.get(inner.keys) ?? inner.path;
      this.#told.set(inner.keys, place);
      return `[${wants}](#${slug(place)})`;
    }
    const { unit, range, values } = kind.is === "list" ? kind.entry : kind;
    const each = kind.is === "list" ? "a list, each entry " : "";
    if (range !== undefined) return each + bounds(range, unit);
    // If a key takes numbers as well as words, `values` has only the words.
    if (values === undefined || /\d to \d/.test(wants)) return wants;
    if (values.length <= VALUES_IN_PLACE)
      return (each && `${each}one of `) + values.map((value) => `\`${value}\``).join(", ");
    const title = /suite/.test(wants) ? "Cipher suites" : wants;
    this.#values.set(title, values);
    return `[${wants}](#${slug(title)})`;
  }
}

/** Says which keys of `base` a block takes, by naming those it has or those it lacks, whichever are fewer. */
function reference(block: Block, base: Block): string {
  const link = `[${base === TLS ? TLS_TITLE : `keys of \`${base.path}\``}](#${slug(base.path)})`;
  const { present = [], missing = [] } = Object.groupBy(Object.keys(base.keys), (name) =>
    Object.hasOwn(block.keys, name) ? "present" : "missing",
  );
  const listed = (names: string[]): string => names.map((name) => `\`${name}\``).join(", ");
  if (missing.length === 0) return `This block takes the ${link}.`;
  if (missing.length < present.length) return `This block takes the ${link}, except ${listed(missing)}.`;
  return `This block takes only these ${link}: ${listed(present)}.`;
}

/** Returns the block that a key contains, directly or in a list or table; null if there is none. */
function blockOf(kind: ValueKind, path: string): Block | null {
  const map = alternative(kind, "map");
  const inner = map.is === "choice" ? alternative(kind, "list") : map;
  if (inner.is === "block") return { path, keys: inner.keys, unsupported: inner.unsupported };
  if (inner.is === "list") return blockOf(inner.entry, `${path}[]`);
  if (inner.is === "table") return blockOf(inner.entry, join(path, "<name>"));
  return null;
}

function join(path: string, name: string): string {
  return path === "" ? name : `${path}.${name}`;
}

function anchor(path: string): string {
  return `key-${path.replaceAll(/[[\]<>]/g, "")}`;
}

/** The anchor of a heading, as Markdown renderers create it. */
function slug(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\w\s-]/g, "")
    .replaceAll(" ", "-");
}

function plain(value: unknown): string {
  return Array.isArray(value) ? `[${value.join(", ")}]` : String(value);
}

function bounds({ min, max }: Range, unit: string | undefined): string {
  const say = (value: number): string => {
    if (unit === "milliseconds")
      return inUnits(
        value,
        [
          [3_600_000, "h"],
          [60_000, "m"],
          [1_000, "s"],
        ],
        "ms",
      );
    if (unit === "bytes" && value >= 1024 && value % 1024 === 0)
      return inUnits(
        value,
        [
          [1024 ** 4, "TB"],
          [1024 ** 3, "GB"],
          [1024 ** 2, "MB"],
          [1024, "KB"],
        ],
        "",
      );
    return value.toLocaleString("en");
  };
  const what = unit === "milliseconds" ? "a duration" : unit === "bytes" ? "a size" : "a number";
  return `${what}, ${say(min)} to ${say(max)}`;
}

/** Formats a value in the largest unit that gives a whole number. */
function inUnits(value: number, units: readonly (readonly [number, string])[], least: string): string {
  const found = units.find(([size]) => value >= size && value % size === 0);
  return found === undefined ? `${value}${least}` : `${value / found[0]}${found[1]}`;
}

function unsupportedRow(path: string, name: string, entry: Unsupported): UnsupportedRow {
  const block = path === "" ? "top level" : path === TLS.path ? "any `tls` block" : `\`${path}\``;
  return { key: `\`${name}\``, block, outcome: outcome(entry), reason: reason(entry) };
}

/** Renders the nats-server keys that Isthmus lacks. Keys and blocks that are treated alike share a row. */
function unsupportedSection(all: readonly UnsupportedRow[]): string {
  const rows = merged(merged(all, "key"), "block")
    .toSorted((one, other) => one.key.localeCompare(other.key, "en"))
    .map((row) => `| ${row.key} | ${row.block} | ${row.outcome} | ${row.reason} |\n`);
  const head = "| key | block | if you set it | reason |\n| --- | --- | --- | --- |\n";
  return `\n## ${UNSUPPORTED_TITLE}\n\n${UNSUPPORTED_INTRODUCTION}\n\n${head}${rows.join("")}`;
}

/** Merges the rows that differ only in one column. */
function merged(rows: readonly UnsupportedRow[], column: keyof UnsupportedRow): UnsupportedRow[] {
  const groups = Map.groupBy(rows, (row) => JSON.stringify({ ...row, [column]: "" }));
  return [...groups.values()].map((group) => ({
    ...group[0]!,
    [column]: group.map((row) => row[column]).join(", "),
  }));
}

function outcome({ off = [], isIgnored }: Unsupported): string {
  const values = OR.format(off.map((value) => `\`${value}\``));
  const unless = off.length === 0 ? "" : ` unless it is ${values}`;
  if (off.includes(true) && off.includes(false))
    return isIgnored ? "ignored" : `ignored if it is ${values}, otherwise an error`;
  return isIgnored ? `ignored, with a warning${unless}` : `an error${unless}`;
}

function reason({ what, isIgnored }: Unsupported): string {
  if (Object.hasOwn(REASONS, what)) return REASONS[what]!;
  if (!isIgnored) return `Isthmus does not support ${what}.`;
  return `${what.replace(/^[a-z](?=[a-z]* )/, (first) => first.toUpperCase())}.`;
}

export function configurationPage(): string {
  return new Page().text();
}

if (import.meta.main) await Bun.write(CONFIGURATION_PAGE, configurationPage());
