// Checks that a tunnel has a core of its own.

import { expect, test } from "bun:test";
import { sourcesOf } from "./sources.ts";

const sources = new Map(sourcesOf("src").map((source) => [source.path, source]));

/** The router's core, and the files or folders of the parts that it builds. */
const OF_ROUTER = [
  /^src\/server\/(core|memory|clients|readiness|lame-duck)\.ts$/,
  /^src\/server\/(gateways|leafs|routes|operator|common)\//,
  /^src\/server\/auth\/(logins|configured-users)\.ts$/,
  /^src\/routing\/(forward|propagate)\.ts$/,
  /^src\/routing\/fast-path\//,
  /^src\/sidecar\//,
];

const ON_DEMAND = "src/appliance/router.ts";

/** Returns the router's files that are loaded with this one. */
function routerPartsOf(path: string): string[] {
  const loaded = new Set([path]);
  for (const each of loaded)
    for (const { file, typeOnly } of sources.get(each)?.imports ?? [])
      if (!typeOnly && file !== ON_DEMAND) loaded.add(file);
  return [...loaded].filter((file) => OF_ROUTER.some((part) => part.test(file)));
}

test("a tunnel's core loads no part of a router, and so constructs none", () => {
  expect(routerPartsOf("src/server/tunnel-core.ts")).toEqual([]);
  const parts = routerPartsOf("src/server/router-core.ts");
  expect(OF_ROUTER.filter((part) => !parts.some((file) => part.test(file)))).toEqual([]);
});

test("the program loads the router's core only on demand", () => {
  const cores = /\/(core|forward|fast-path|failover|inspector|routes|clients|leafs|gateways)\.ts$/;
  expect(routerPartsOf("src/main.ts").filter((file) => cores.test(file))).toEqual([]);
  const importers = [...sources.values()].filter(({ imports }) =>
    imports.some(({ file }) => file === ON_DEMAND),
  );
  expect(importers.filter(({ text }) => /from "[\w./]*\/router\.ts"/.test(text))).toEqual([]);
});

test("the network code does not ask whether it drives a tunnel", () => {
  const asking = [...sources.values()].filter(({ code }) => /\bisTunnel\b|\bcore\.tunnel\b/.test(code));
  expect(asking.map(({ path }) => path).filter((path) => path.startsWith("src/connection/net/"))).toEqual([]);
});
