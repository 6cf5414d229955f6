// Checks the source parser on which the architecture tests depend.

import { expect, test } from "bun:test";
import { codeOf, sourcesOf } from "./sources.ts";

test("comments and the insides of strings, templates and regular expressions are no code", () => {
  const hole = (inside: string): string => `\${${inside}}`;
  const cases: [string, string][] = [
    ["a; // let b\nc", "a;         \nc"],
    ["a /* let\nb */ c", "a       \n     c"],
    ["f(\"let // x\", 'it\\'s')", "f(\"        \", '     ')"],
    [`\`let ${hole(`a + \`b${hole("c")}\``)} d\`;e`, `\`    ${hole(`a + \` ${hole("c")}\``)}  \`;e`],
    ["x = /[/'\"]let/g; y / 2 / z", "x = /        /g; y / 2 / z"],
    [`\`${hole("{ a: 1 }.a")}let\``, `\`${hole("{ a: 1 }.a")}   \``],
    ["return /`/.test(a)", "return / /.test(a)"],
  ];
  for (const [text, code] of cases) expect(codeOf(text)).toBe(code);
});

test("imports and exports are found with their names", () => {
  const source = sourcesOf("src").find(({ path }) => path === "src/protocol/line-reader.ts")!;
  expect(source.exports).toEqual(["LineReader"]);
  expect(source.imports).toContainEqual({
    from: "../lib/arena.ts",
    file: "src/lib/arena.ts",
    names: ["Arena"],
    typeOnly: true,
  });
  expect(source.imports).toContainEqual({
    from: "./op.ts",
    file: "src/protocol/op.ts",
    names: ["Op"],
    typeOnly: false,
  });
});
