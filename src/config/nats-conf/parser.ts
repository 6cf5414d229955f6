// Parses nats-server's configuration syntax: maps, lists, keys, includes and variables. It rejects truncated
// text and keys without a value, which nats-server misinterprets. Source: nats-server 2.15 conf/lex.go and
// conf/parse.go.

import { ConfigurationError } from "../schema/diagnostic.ts";
import { ConfCursor, END, isNewLine, isSpace, PendingComments } from "./cursor.ts";
import { fileBeside, readBetweenQuotes, readIncludeName, readScalar } from "./scalars.ts";
import {
  type ConfEntry,
  ConfFault,
  type ConfFile,
  type ConfItem,
  ConfSession,
  type ConfSource,
  type ConfValue,
  DEPTH_MAX,
  INCLUDE_DEPTH_MAX,
  INCLUDES_MAX,
  MISSING_MAX,
  VALUES_MAX,
  VARIABLE_DEPTH_MAX,
} from "./tree.ts";

/** Parses a configuration with its includes and variables. Throws only ConfigurationError. Parsing stops at
 *  the first syntax error, but the undefined variables before it are reported too. */
export function parseNatsConf(text: string, source: ConfSource): ConfFile {
  const session = new ConfSession(source);
  const cursor = new ConfCursor(text, source.file);
  const parser = new ConfParser(cursor, session);
  try {
    const { entries } = parser.read();
    if (session.diagnostics.length > 0) throw new ConfigurationError(session.diagnostics);
    const location = { file: source.file, line: 1, column: 1 };
    return { root: { is: "map", entries, location, variable: null }, head: parser.head };
  } catch (error) {
    if (!(error instanceof ConfFault)) throw error;
    const fault = { ...error.location, path: "", message: error.message, severity: "error" } as const;
    throw new ConfigurationError([...session.diagnostics, fault]);
  }
}

const [BRACE, BRACE_END, BRACKET, BRACKET_END] = [0x7b, 0x7d, 0x5b, 0x5d];

const [QUOTE, APOSTROPHE] = [0x22, 0x27];

const [EQUALS, COLON, COMMA] = [0x3d, 0x3a, 0x2c];

const SEMICOLON = 0x3b;

interface Sized {
  readonly value: ConfValue;
  /** The number of values in this value, counting itself, and its nesting depth. */
  readonly values: number;
  readonly height: number;
}

/** The key under which the value of an environment variable is parsed. */
const VARIABLE_KEY = "pk";

type VariableScope = Map<string, { readonly entry: ConfEntry; readonly sized: Sized }>;

/** A map that is being parsed. */
interface OpenMap {
  readonly entries: ConfEntry[];
  readonly scope: VariableScope;
  readonly pending: PendingComments;
  values: number;
  height: number;
}

class ConfParser {
  /** Enclosing maps, outermost first; variables are looked up in them. */
  readonly #blocks: OpenMap[] = [];
  /** Comments at the top of the file that belong to no key. */
  head: readonly string[] = [];
  #depth = 0;

  constructor(
    readonly cursor: ConfCursor,
    readonly session: ConfSession,
    /** The environment variable whose value is being parsed, or null when parsing a file. */
    readonly variable: string | null = null,
  ) {}

  /** Parses the whole text. Throws ConfFault. */
  read(): OpenMap {
    const { cursor } = this;
    const nul = cursor.text.indexOf("\0");
    if (nul >= 0) throw cursor.fault("unexpected NUL byte; the configuration must be a text file", nul);
    const block = this.#open();
    this.#readTop(block, false);
    return block;
  }

  /** Reads the top-level keys. `isBraced` is true if braces enclose all of them, as in JSON. */
  #readTop(block: OpenMap, isBraced: boolean): void {
    const { cursor } = this;
    const start = cursor.at - 1;
    for (;;) {
      cursor.skipSpaces();
      const next = cursor.peek();
      if (next === END && isBraced) throw cursor.fault("the brace is not closed; write } at its end", start);
      if (next === END) return;
      const comment = cursor.comment();
      if (comment !== null) block.pending.add(comment);
      else if (next === BRACE) {
        if (isBraced) throw cursor.fault("a map needs a key before its brace");
        cursor.at += 1;
        this.#readTop(block, true);
        cursor.at += 1;
      } else if (isBraced && next === BRACE_END) return;
      else if (isStrayEnd(cursor)) return;
      else {
        this.#readEntry(block, false);
        endEntry(cursor, block.pending, isBraced ? "braced" : "top");
      }
    }
  }

  #readMap(): Sized {
    const { cursor } = this;
    const start = cursor.at;
    const location = cursor.location();
    this.#descend();
    const block = this.#open();
    cursor.at += 1;
    for (;;) {
      cursor.skipSpaces();
      const next = cursor.peek();
      if (next === END) throw cursor.fault("the map is not closed; write } at its end", start);
      if (next === BRACE_END) break;
      if (next === BRACKET_END) throw cursor.fault("unmatched bracket; a map ends with }");
      const comment = cursor.comment();
      if (comment !== null) block.pending.add(comment);
      else {
        this.#readEntry(block, true);
        endEntry(cursor, block.pending, "map");
      }
    }
    cursor.at += 1;
    this.#depth -= 1;
    this.#blocks.pop();
    const { entries, values, height } = block;
    return { value: { is: "map", entries, location, variable: null }, values, height: height + 1 };
  }

  #readList(): Sized {
    const { cursor } = this;
    const start = cursor.at;
    const location = cursor.location();
    this.#descend();
    cursor.at += 1;
    const items: ConfItem[] = [];
    const pending = new PendingComments();
    let [values, height] = [1, 0];
    for (;;) {
      cursor.skipSpaces();
      const next = cursor.peek();
      if (next === BRACKET_END) break;
      if (next === END) throw cursor.fault("the list is not closed; write ] at its end", start);
      if (next === COMMA) throw cursor.fault("expected a value before the comma");
      const comment = cursor.comment();
      if (comment !== null) {
        pending.add(comment);
        continue;
      }
      const { line } = cursor.location();
      const sized = this.#readValue(true);
      const item: ConfItem = { value: sized.value, comments: pending.above(line).adjacent, trailing: null };
      items.push(item);
      values += sized.values;
      height = Math.max(height, sized.height);
      pending.follow(item, cursor.location().line);
      endItem(cursor, pending);
    }
    cursor.at += 1;
    this.#depth -= 1;
    return { value: { is: "list", items, location, variable: null }, values, height: height + 1 };
  }

  /** Reads a key with its value, or an include. */
  #readEntry(block: OpenMap, isInMap: boolean): void {
    const { cursor } = this;
    const start = cursor.at;
    const location = cursor.location();
    const { adjacent, earlier } = block.pending.above(location.line);
    if (this.#blocks.length === 1 && block.entries.length === 0) this.head = earlier;
    const isQuoted = cursor.peek() === QUOTE || cursor.peek() === APOSTROPHE;
    const key = isQuoted ? readBetweenQuotes(cursor) : bareKey(cursor);
    if (!isQuoted && key.toLowerCase() === "include" && isSpace(cursor.peek())) {
      this.#include(block, adjacent);
      return;
    }
    cursor.skipSpaces();
    const isSeparated = cursor.peek() === EQUALS || cursor.peek() === COLON;
    if (isSeparated) cursor.at += 1;
    if (isInMap) cursor.skipSpaces();
    else cursor.skipBlanks();
    const next = cursor.peek();
    const isMissing = next === END ? !isSeparated : isInMap && (next === COMMA || next === BRACE_END);
    if (isMissing) throw cursor.fault("the key has no value; write KEY: VALUE", start);
    const sized = this.#readValue(false);
    const entry = {
      key,
      location,
      value: sized.value,
      comments: adjacent,
      trailing: null,
      isVariable: false,
    };
    add(block, entry, sized);
    block.pending.follow(entry, cursor.location().line);
  }

  #readValue(inList: boolean): Sized {
    const { cursor, session } = this;
    const next = cursor.peek();
    if (++session.values > VALUES_MAX) throw cursor.fault(`more than ${VALUES_MAX} values`);
    if (next === BRACE) return this.#readMap();
    if (next === BRACKET) return this.#readList();
    const start = cursor.at;
    const written = readScalar(cursor, inList);
    if (written.is === "reference") return this.#lookUp(written.name, start);
    return { value: written, values: 1, height: 0 };
  }

  /** Looks up a variable in the enclosing maps, innermost first, then in the environment. */
  #lookUp(name: string, start: number): Sized {
    const { cursor, session } = this;
    const location = cursor.location(start);
    for (const { scope } of this.#blocks.toReversed()) {
      const found = scope.get(name);
      if (found === undefined) continue;
      found.entry.isVariable = true;
      const { values, height } = found.sized;
      session.values += values;
      if (session.values > VALUES_MAX)
        throw cursor.fault(`variables expand to more than ${VALUES_MAX} values`, start);
      if (this.#depth + height > DEPTH_MAX) throw cursor.fault("nested too deeply", start);
      return { ...found.sized, value: { ...found.sized.value, location } };
    }
    const { environment } = session.source;
    const text = Object.hasOwn(environment, name) ? environment[name] : undefined;
    if (text !== undefined) return this.#fromEnvironment(name, text, start);
    if (session.source.keepsUnset)
      return { value: { is: "text", value: "", location, variable: name }, values: 1, height: 0 };
    const hint = `set it, or put a text that begins with $ in quotes: "$${name}"`;
    const message = `${name} is neither an earlier key nor an environment variable; ${hint}`;
    const isLast = this.variable !== null || session.diagnostics.length >= MISSING_MAX;
    if (isLast) throw cursor.fault(message, start);
    session.diagnostics.push({ ...location, path: "", message, severity: "error" });
    return { value: { is: "text", value: "", location, variable: null }, values: 1, height: 0 };
  }

  /** Parses an environment variable as if its value were written here. Messages never contain the value. */
  #fromEnvironment(name: string, text: string, start: number): Sized {
    const { cursor, session } = this;
    if (session.variables.has(name))
      throw cursor.fault(`the environment variable ${name} refers to itself`, start);
    if (session.variables.size >= VARIABLE_DEPTH_MAX) throw cursor.fault("too many nested variables", start);
    session.variables.add(name);
    const parser = new ConfParser(new ConfCursor(`${VARIABLE_KEY}=${text}`, cursor.file), session, name);
    try {
      const found = parser.readVariable();
      const location = cursor.location(start);
      return { ...found, value: { ...found.value, location, variable: name } };
    } catch (error) {
      if (!(error instanceof ConfFault)) throw error;
      const hint = `a text with spaces needs quotes: ${name}='"..."'`;
      throw cursor.fault(`the value of the environment variable ${name} cannot be read; ${hint}`, start);
    } finally {
      session.variables.delete(name);
    }
  }

  /** Parses a text that consists of a single value. */
  readVariable(): Sized {
    const { cursor } = this;
    const block = this.#open();
    this.#readTop(block, false);
    const found = block.scope.get(VARIABLE_KEY);
    if (found === undefined) throw cursor.fault("no value");
    return found.sized;
  }

  /** Adds the keys of another file at this location. That file cannot use the variables of this one. */
  #include(block: OpenMap, comments: readonly string[]): void {
    const { cursor, session } = this;
    cursor.skipBlanks();
    const start = cursor.at;
    const file = fileBeside(cursor.file, readIncludeName(cursor));
    if (this.variable !== null) throw cursor.fault("an environment variable cannot include a file", start);
    if (session.files.includes(file)) throw cursor.fault(`${file} includes itself`, start);
    if (session.files.length > INCLUDE_DEPTH_MAX) throw cursor.fault("too many nested includes", start);
    if (++session.includes > INCLUDES_MAX) throw cursor.fault(`more than ${INCLUDES_MAX} includes`, start);
    const outcome = session.source.readFile(file);
    if ("problem" in outcome) throw cursor.fault(`the included file ${file}: ${outcome.problem}`, start);
    session.files.push(file);
    const included = new ConfParser(new ConfCursor(outcome.text, file), session).read();
    session.files.pop();
    if (this.#depth + included.height > DEPTH_MAX) throw cursor.fault("nested too deeply", start);
    const first = included.entries[0];
    if (first !== undefined) first.comments = [...comments, ...first.comments];
    for (const entry of included.entries) block.entries.push(entry);
    for (const [key, found] of included.scope) block.scope.set(key, found);
    block.values += included.values;
    block.height = Math.max(block.height, included.height);
  }

  #open(): OpenMap {
    const block: OpenMap = {
      entries: [],
      scope: new Map(),
      pending: new PendingComments(),
      values: 1,
      height: 0,
    };
    this.#blocks.push(block);
    return block;
  }

  #descend(): void {
    this.#depth += 1;
    if (this.#depth > DEPTH_MAX) throw this.cursor.fault("nested too deeply");
  }
}

function add(block: OpenMap, entry: ConfEntry, sized: Sized): void {
  block.entries.push(entry);
  block.scope.set(entry.key, { entry, sized });
  block.values += sized.values;
  block.height = Math.max(block.height, sized.height);
}

function bareKey(cursor: ConfCursor): string {
  const start = cursor.at;
  for (let next = cursor.peek(); next !== END && !isSpace(next); next = cursor.peek()) {
    if (next === EQUALS || next === COLON) break;
    cursor.at += 1;
  }
  if (cursor.at === start) throw cursor.fault(`expected a key before ${cursor.near()}`);
  return cursor.text.slice(start, cursor.at);
}

/** Reads the separator between a value and the next key. */
function endEntry(cursor: ConfCursor, pending: PendingComments, where: "top" | "braced" | "map"): void {
  for (;;) {
    cursor.skipBlanks();
    const next = cursor.peek();
    if (next === END && where !== "top") return;
    const comment = cursor.comment();
    if (comment !== null) {
      pending.add(comment);
      continue;
    }
    const isEnd = next === BRACE_END && where !== "top";
    if (next === END || isEnd) return;
    if (!isNewLine(next) && next !== COMMA && next !== SEMICOLON && next !== BRACE_END) {
      const hint = "write a text with spaces or brackets in quotes";
      throw cursor.fault(`expected a new line, a comma or a comment, not ${cursor.near()}; ${hint}`);
    }
    cursor.at += 1;
    return;
  }
}

/** Reads the separator after an item of a list. */
function endItem(cursor: ConfCursor, pending: PendingComments): void {
  for (;;) {
    cursor.skipBlanks();
    const next = cursor.peek();
    const comment = cursor.comment();
    if (comment !== null) {
      pending.add(comment);
      continue;
    }
    if (next === BRACKET_END || next === END) return;
    if (next !== COMMA && !isNewLine(next)) {
      const hint = "write a text with spaces or brackets in quotes";
      throw cursor.fault(`expected a comma or ] after the value, not ${cursor.near()}; ${hint}`);
    }
    cursor.at += 1;
    return;
  }
}

/** Accepts one surplus closing brace at the end of a file, like nats-server. */
function isStrayEnd(cursor: ConfCursor): boolean {
  if (cursor.peek() !== BRACE_END) return false;
  if (cursor.text.slice(cursor.at + 1).trim() === "") return true;
  throw cursor.fault("unmatched brace; remove it");
}
