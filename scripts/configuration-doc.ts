// Generates docs/reference/configuration.md, which describes every key of the schema. `bun run generate`
// writes it; a test checks that the file is up to date.

import { CHAPTERS, SETTINGS } from "../src/config/blocks/config.ts";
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

export const CONFIGURATION_PAGE = new URL("../docs/reference/configuration.md", import.meta.url).pathname;

const HEAD = `# Configuration

<!-- Written by \`bun run generate\` from src/config. -->

All keys of the file that \`isthmus -c FILE\` reads. [\`appliance.yaml\`](../../appliance.yaml) is a short
file to begin with. Editors can use the [JSON schema](appliance.schema.json). \`isthmus check -c
FILE\` reports errors and risky settings.

- **Format**: YAML or JSON. A file with the extension \`.conf\` is read in nats-server's format. Keys are
  those of nats-server and are not case-sensitive. Unknown keys are errors.
- **Durations**: \`500ms\`, \`2s\`, \`1m30s\`. A number without a unit is in seconds.
- **Sizes**: \`64KB\`, \`64KiB\` and \`64Ki\` are 65,536 bytes, \`64K\` is 64,000. A number without a unit
  is in bytes. Counts accept the same units.
- **Environment variables**: an unquoted \`$NAME\` as a value is replaced by the variable \`NAME\`. An
  undefined variable is an error. Write \`"$SYS"\` in quotes for the text itself.
  Within a URL write \`\${NAME}\`; the value may have any characters.
- **Secrets in files**: each password and token can be in a file with one line, whose name is the value of
  \`password_file\`, \`token_file\` and so on. When such a file changes, the server renews that secret alone.
- **Quotes** are required around a text that begins with \`$\` or \`*\`, is only \`>\`, or consists of
  digits.
- **Flags** override the file: \`-a -p -n -P -m -ms -l -T -D -V --admin --ports_file_dir --log_size_limit\`
  (\`isthmus --help\`).
- **File paths** are relative to the working directory of the process.
- **Reload** *yes* means that a reload applies the change (\`kill -HUP\`, \`POST /-/reload\` or
  \`$SYS.REQ.SERVER.<id>.RELOAD\`). *restart* means that the server must be restarted; a reload with such
  a change is rejected as a whole. [Reload](../operate/reload.md) says what happens to existing connections.

In the names of the sections, \`[]\` stands for an entry of a list and \`<name>\` for a name that you
choose.
`;

/** Longer lists of values are printed once, at the end. */
const VALUES_IN_PLACE = 9;

interface Block {
  readonly path: string;
  readonly keys: Keys;
  readonly unsupported: UnsupportedKeys;
}

/** Renders the page. It remembers what it has printed, so that a block or a long list of values that several
 *  keys share appears only once. */
class Page {
  readonly #told = new Map<Block["keys"], string>();
  readonly #values = new Map<string, readonly string[]>();

  text(): string {
    const { unsupported } = blockOf(SETTINGS, "")!;
    const chapters = Object.entries(CHAPTERS).map(([title, keys]) => {
      const rest = title === "The process" ? unsupported : {};
      return `\n## ${title}\n\n${this.#table({ path: "", keys, unsupported: rest })}${this.#below("", keys)}`;
    });
    const values = [...this.#values].map(
      ([title, all]) => `\n### ${title}\n\n${all.map((value) => `\`${value}\``).join(", ")}\n`,
    );
    return `${HEAD}\n${this.#contents()}${chapters.join("")}\n## Values\n${values.join("")}`;
  }

  #contents(): string {
    const links = [...Object.keys(CHAPTERS), "Values"].map((title) => `[${title}](#${slug(title)})`);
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
    return `\n### \`${block.path}\`\n\n${example}${this.#table(block)}${this.#below(block.path, block.keys)}`;
  }

  #table({ path, keys, unsupported }: Block): string {
    const rows = Object.entries(keys).map(([name, key]) => this.#row(join(path, name), name, key));
    const head = "| key | value | default | reload | description |\n| --- | --- | --- | --- | --- |\n";
    const others = Object.entries(unsupported).filter(([name]) => !Object.hasOwn(keys, name));
    const { ignored = [], refused = [] } = Object.groupBy(others, ([, { isIgnored }]) =>
      isIgnored ? "ignored" : "refused",
    );
    const notes = otherKeys("Not supported", refused) + otherKeys("Ignored with a warning", ignored);
    return `${head}${rows.join("\n")}\n${notes}`;
  }

  #row(path: string, name: string, key: Key): string {
    const { aliases = [], default: absent } = key;
    const told = / \(default(?: or -1)?: ([^)]*)\)/.exec(key.help);
    const byDefault = absent === undefined ? (told?.[1] ?? "") : `\`${plain(absent)}\``;
    const help = absent === undefined && told !== null ? key.help.replace(told[0], "") : key.help;
    const others = aliases.length === 0 ? "" : ` Also: ${aliases.map((one) => `\`${one}\``).join(", ")}.`;
    const cells = [
      `<a id="${anchor(path)}"></a>\`${name}\``,
      this.#value(path, key.kind),
      byDefault,
      key.restart ? "restart" : "yes",
      help + others,
    ];
    return `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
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
    if (range !== undefined) return bounds(range, unit);
    if (values === undefined) return wants;
    if (values.length <= VALUES_IN_PLACE) return values.map((value) => `\`${value}\``).join(", ");
    const title = /suite/.test(wants) ? "Cipher suites" : wants;
    this.#values.set(title, values);
    return `[${wants}](#${slug(title)})`;
  }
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
    const isRound = value >= 1024 && (unit === "bytes" || value % 1024 === 0);
    if (isRound && value % 1024 === 0)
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
  const what = unit === "milliseconds" ? "a duration" : unit === "bytes" ? "a size" : unit;
  return `${what}, ${say(min)} to ${say(max)}`;
}

/** Formats a value in the largest unit that gives a whole number. */
function inUnits(value: number, units: readonly (readonly [number, string])[], least: string): string {
  const found = units.find(([size]) => value >= size && value % size === 0);
  return found === undefined ? `${value}${least}` : `${value / found[0]}${found[1]}`;
}

/** Lists the nats-server keys that Isthmus lacks in a block, grouped by their description. */
function otherKeys(title: string, unsupported: [string, Unsupported][]): string {
  const groups = new Map<string, string[]>();
  for (const [name, { what, off }] of unsupported) {
    const allowed = off === undefined ? "" : ` (except ${off.map((value) => `\`${value}\``).join(", ")})`;
    groups.set(what, [...(groups.get(what) ?? []), `\`${name}\`${allowed}`]);
  }
  if (groups.size === 0) return "";
  const told = [...groups].map(([what, names]) => `${names.join(", ")}: ${what}`);
  return `\n${title}: ${told.join("; ")}.\n`;
}

export function configurationPage(): string {
  return new Page().text();
}

if (import.meta.main) await Bun.write(CONFIGURATION_PAGE, configurationPage());
