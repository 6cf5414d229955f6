// Functions marked `@hot` run for each message, and must not allocate.

import { expect, test } from "bun:test";
import { hotFunctions } from "./hot.ts";
import { codeOf, sourcesOf } from "./sources.ts";

const marked = sourcesOf("src").flatMap(hotFunctions);

test("each @hot mark stands before a function", () => {
  expect(marked.length).toBeGreaterThan(80);
  expect(marked.filter(({ allocations }) => allocations === null).map(({ at }) => at)).toEqual([]);
});

test("no @hot function allocates, except below a comment `// Allocates only …` that says when", () => {
  expect(marked.flatMap(({ allocations }) => allocations ?? [])).toEqual([]);
});

function allocationsOf(body: string): readonly string[] | null {
  const text = `/** @hot */\nfunction f(\n  { a }: A,\n): void {\n  ${body}\n}\nconst cold = [];\n`;
  return hotFunctions({ path: "f", text, code: codeOf(text) })[0]!.allocations;
}

test.each([
  ["object", "use(new Thing());"],
  ["object", "return { from, to };"],
  ["array", "const pair = a ? b : [from, to];"],
  ["closure", "list.some((one) => one === a);"],
  ["spread", "use(...list);"],
  ["iterator", "for (const one of list) use(one);"],
  ["string", `use(\`$\{a} b\`);`],
  ["string", 'use(a + "b");'],
  ["copy", "use(buf.subarray(from, to));"],
  ["built-in", "use(Uint8Array.of(1));"],
])("the check finds: %s in %s", (what, body) => {
  expect(allocationsOf(body)).toEqual([`f:5 ${what}`]);
});

test("patterns, indexes, blocks and constant texts are no allocations, and an exception covers one line", () => {
  expect(allocationsOf('const { b } = a[0]![1]; if (b) { use("new [x]"); }')).toEqual([]);
  expect(allocationsOf("// Allocates only at first.\n  a ??= [];\n  b = [];")).toEqual(["f:7 array"]);
});
