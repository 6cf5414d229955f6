// Checks that imports go one way: between folders, and between the files of one folder.

import { expect, test } from "bun:test";
import { dirname } from "node:path";
import { sourcesOf } from "./sources.ts";

const imports = sourcesOf("src").flatMap(({ path, imports }) =>
  imports.filter(({ file }) => file !== "").map(({ file, typeOnly }) => ({ path, file, typeOnly })),
);

test("no folders import each other, not even types; a subfolder counts apart from its parent", () => {
  const folders = imports.map(({ path, file }) => [dirname(path), dirname(file)] as const);
  expect(cyclesOf(folders.filter(([from, to]) => from !== to))).toEqual([]);
});

test("no files import each other, except for types", () => {
  const values = imports.filter(({ typeOnly }) => !typeOnly);
  expect(cyclesOf(values.map(({ path, file }) => [path, file]))).toEqual([]);
});

test.each(["config/blocks", "tunnel"])("no files of %s import each other, not even types", (folder) => {
  const inside = imports.filter(({ path }) => path.startsWith(`src/${folder}/`));
  expect(inside.length).toBeGreaterThan(100);
  expect(cyclesOf(inside.map(({ path, file }) => [path, file]))).toEqual([]);
});

test("no part of the server imports a core", () => {
  const isCore = (file: string): boolean => /^src\/server\/(any-|tunnel-)?core\.ts$/.test(file);
  const users = imports.filter(({ file }) => isCore(file)).map(({ path }) => path);
  expect(users).toContain("src/appliance/appliance.ts");
  expect(users.filter((path) => path.startsWith("src/server/") && !isCore(path))).toEqual([]);
});

test("a cycle is found over several steps, and two ways to one node are none", () => {
  const edges = (text: string) => text.split(" ").map(([from, to]) => [from!, to!] as const);
  expect(cyclesOf(edges("ab bc cd db"))).toEqual(["b → c → d → b"]);
  expect(cyclesOf(edges("ab ac bd cd"))).toEqual([]);
});

/** Returns at least one cycle, as a path, for each group of nodes that reach each other. */
function cyclesOf(edges: readonly (readonly [from: string, to: string])[]): string[] {
  const edgesOf = Map.groupBy(edges, ([from]) => from);
  const done = new Set<string>();
  const cycles = new Set<string>();
  const visit = (node: string, trail: readonly string[]): void => {
    const at = trail.indexOf(node);
    if (at >= 0) cycles.add([...trail.slice(at), node].join(" → "));
    if (at >= 0 || done.has(node)) return;
    for (const [, to] of edgesOf.get(node) ?? []) visit(to, [...trail, node]);
    done.add(node);
  };
  for (const node of edgesOf.keys()) visit(node, []);
  return [...cycles];
}
