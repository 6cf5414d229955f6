// Reads and writes the syntax of unit files. Source: systemd.syntax(7), systemd.service(5) "Command lines".

/** One line of a unit, as it is written. */
export interface UnitSetting {
  /** `[Unit]` or `[Service]`. */
  readonly section: string;
  readonly key: string;
  readonly value: string;
  readonly file: string;
  readonly line: number;
}

export interface UnitFile {
  readonly path: string;
  readonly text: string;
}

/** The settings of `[Unit]` and `[Service]` in a unit's file and its drop-ins, in that order. An empty value
 *  removes the earlier settings of its key. */
export function unitSettings(files: readonly UnitFile[]): UnitSetting[] {
  let settings: UnitSetting[] = [];
  for (const { path, text } of files) {
    let section = "";
    for (const { line, content } of logicalLines(text)) {
      if (content.startsWith("[")) section = content;
      const [, key, value] = /^(\w+)\s*=\s*(.*)$/.exec(content) ?? [];
      if (!/^\[(?:Unit|Service)\]$/.test(section) || key === undefined) continue;
      if (value) settings.push({ section, key, value, file: path, line });
      else settings = settings.filter((each) => each.key !== key);
    }
  }
  return settings;
}

/** Whether this key is a boolean whose last setting turns it off. */
export function isOff(settings: readonly UnitSetting[], key: string): boolean {
  const { value = "" } = settings.findLast((each) => each.key === key) ?? {};
  // For other keys, 0 is a number.
  return /^(?:no|false|off)$/i.test(value) || (value === "0" && /^(?:Dynamic|Private|Protect)/.test(key));
}

/** Joins each line that ends with a backslash to the next one. Comments are skipped, even between such
 *  lines. */
function logicalLines(text: string): { line: number; content: string }[] {
  const lines: { line: number; content: string }[] = [];
  let isContinued = false;
  for (const [index, written] of text.split(/\r?\n/).entries()) {
    if (/^\s*[#;]/.test(written)) continue;
    if (!isContinued) lines.push({ line: index + 1, content: "" });
    isContinued = /(?<!\\)(?:\\\\)*\\$/.test(written);
    lines.at(-1)!.content += isContinued ? `${written.slice(0, -1)} ` : written;
  }
  return lines.map(({ line, content }) => ({ line, content: content.trim() }));
}

const ESCAPES: Readonly<Record<string, string>> = {
  ...{ a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", s: " ", t: "\t", v: "\v" },
};

/** Splits a command line, or a list that `systemctl show` prints, into words without quotes and escapes. */
export function wordsOf(value: string): string[] {
  const words = value.match(/(?:"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\\.|[^\s"'\\])+/g) ?? [];
  return words.map((word) =>
    word
      .replace(
        /"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|\\./g,
        (all, double, single) => double ?? single ?? all,
      )
      .replace(/\\(?:x(\p{AHex}{2})|([0-7]{3})|(.))/gu, (_, hex, octal, other: string | undefined) => {
        if (other !== undefined) return ESCAPES[other] ?? other;
        return String.fromCharCode(hex === undefined ? Number.parseInt(octal, 8) : Number.parseInt(hex, 16));
      }),
  );
}

/** Escapes the specifiers in a value. */
export function literal(value: string): string {
  return value.replaceAll("%", "%%");
}

/** Quotes a word for a command line or a list, so that no character in it can end the word or the line. */
export function quoted(word: string): string {
  if (/^[\w@%$+=:,./-]+$/.test(word)) return literal(word);
  const escaped = [...literal(word)].map((char) => {
    if (char < " " || char === "\x7f") return `\\x${char.charCodeAt(0).toString(16).padStart(2, "0")}`;
    return char === '"' || char === "\\" ? `\\${char}` : char;
  });
  return `"${escaped.join("")}"`;
}

/** Escapes the variables in an argument of a command. */
export function unexpanded(word: string): string {
  return word.replaceAll("$", "$$$$");
}
