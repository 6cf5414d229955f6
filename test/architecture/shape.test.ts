// Checks the style rules that Biome cannot check: long comments, mutable state, unused exports and forbidden
// words.

import { expect, test } from "bun:test";
import { type Source, sourcesOf } from "./sources.ts";

const COLUMNS_MAX = 110;

const src = sourcesOf("src");
const all = ["src", "test", "bench", "scripts", "packaging", "examples"].flatMap(sourcesOf);
/** The architecture tests contain the forbidden words themselves. */
const others = all.filter(({ path }) => !path.startsWith("test/architecture/"));

/** `path:line` of every line that matches. */
function hits(files: readonly Source[], part: "text" | "code", pattern: RegExp): string[] {
  return files.flatMap((source) =>
    source[part].split("\n").flatMap((line, i) => {
      const found = pattern.exec(line);
      return found === null ? [] : [`${source.path}:${i + 1} ${found[0].trim()}`];
    }),
  );
}

/** Columns of a line, without the content of strings, which are not wrapped. A line that is too long because
 *  of a comment counts in full. */
function columnsOf(line: string, code: string): number {
  const length = [...line.trimEnd()].length;
  const isComment = code.trimEnd().length < line.trimEnd().length;
  const blanked = [...code].filter((char, i) => char === " " && line[i] !== " ").length;
  return isComment ? length : length - blanked;
}

test("a line has at most 110 columns, save those of a long string", () => {
  const long = all.flatMap(({ path, lines, code }) => {
    const codeLines = code.split("\n");
    return lines.flatMap((line, i) => {
      if (line.length <= COLUMNS_MAX || columnsOf(line, codeLines[i]!) <= COLUMNS_MAX) return [];
      return [`${path}:${i + 1}`];
    });
  });
  expect(long).toEqual([]);
});

test("no module holds state that can change", () => {
  const state =
    /^(?:export )?(?:let|var) |^(?:export )?const \w+(?:: [^=]+)? = (?:new (?:Map|Set|WeakMap|WeakSet)(?:<.*>)?\(\)|\[\]|\{\});/;
  expect(hits(src, "code", state)).toEqual([]);
});

/** Values must be imported elsewhere. A type may instead be part of another export of its own file. */
function isAlive({ code, path }: Source, name: string, wanted: ReadonlySet<string>): boolean {
  if (wanted.has(`${path} ${name}`) || wanted.has(`${path} *`)) return true;
  const isType = new RegExp(`^export (?:interface|type) ${name}\\b`, "m").test(code);
  return isType && code.split(new RegExp(`\\b${name}\\b`)).length > 2;
}

test("what is exported is used elsewhere", () => {
  const wanted = new Set(
    all.flatMap(({ imports }) =>
      imports.flatMap(({ file, names }) => names.map((name) => `${file} ${name}`)),
    ),
  );
  const dead = all.flatMap((source) =>
    source.exports.filter((name) => !isAlive(source, name, wanted)).map((name) => `${source.path} ${name}`),
  );
  expect(dead).toEqual([]);
});

test("no two exported types have the same name", () => {
  const types = hits(src, "code", /(?<=^export (?:abstract )?(?:class|interface|type) )\w+/);
  const byName = Map.groupBy(types, (hit) => hit.split(" ")[1]);
  expect([...byName.values()].filter((same) => same.length > 1)).toEqual([]);
});

test("a file of src says first why it exists", () => {
  const silent = src.filter(({ text }) => !/^(?:#!.*\n)?(?:\/\/ |\/\*\* )\S/.test(text));
  expect(silent.map(({ path }) => path)).toEqual([]);
});

test("nothing is left for later, and no type error is suppressed", () => {
  expect(hits(others, "text", /\b(?:TODO|FIXME|XXX|HACK)\b/)).toEqual([]);
  expect(hits(others, "text", /@ts-(?:ignore|nocheck|expect-error)/)).toEqual([]);
});

test("no text depends on the machine that it was written on", () => {
  expect(hits(others, "text", /(?<![\w.])\/(?:work|home|root|Users)\/|\.\.\/shared\//)).toEqual([]);
});

test("no test is left unwritten or expected to fail", () => {
  expect(hits(others, "code", /\b(?:test|describe|it)\.(?:todo|failing)\b/)).toEqual([]);
});

test("no test waits for a promise in a nested event loop", () => {
  const nested = /\.(?:rejects|resolves)\b|\bexpect\(async\b/;
  expect(hits(others, "code", nested), "use await, or rejectionOf() of lab/wait.ts").toEqual([]);
});

test("the random input of a test comes from its seed", () => {
  // Ports and addresses must differ between processes, and the soak prints a seed of its own.
  const exempt = /^test\/lab\/(?:seed|ports|topology\/deployment|scenarios\/soak\/command)\.ts$/;
  const tests = others.filter(({ path }) => path.startsWith("test/") && !exempt.test(path));
  const unseeded = /\b(?:Math\.random|getRandomValues|random(?:Bytes|Fill|FillSync|Int|UUID))\(/;
  expect(hits(tests, "code", unseeded), "use lab/seed.ts").toEqual([]);
});
