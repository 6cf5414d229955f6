// Checks which folder may import which, and which code may use the operating system.

import { expect, test } from "bun:test";
import { LAYERS } from "./layers.ts";
import { sourcesOf } from "./sources.ts";

const sources = sourcesOf("src");
const imports = sources.flatMap(({ path, imports }) => imports.map((each) => ({ path, ...each })));
const ownImports = imports.filter(({ file }) => file !== "");

const folderOf = (path: string): string => path.split("/")[1]!;
const layerOf = (path: string): number => LAYERS.findIndex((folders) => folders.includes(folderOf(path)));
const describeImport = ({ path, from }: { path: string; from: string }): string => `${path} imports ${from}`;

test("every file but main.ts is in a layer", () => {
  expect(sources.map(({ path }) => path).filter((path) => layerOf(path) < 0)).toEqual(["src/main.ts"]);
});

test("a file imports only from its own folder and from lower layers", () => {
  const isAllowed = (path: string, file: string): boolean =>
    file.startsWith("src/") && (folderOf(path) === folderOf(file) || layerOf(path) < layerOf(file));
  expect(ownImports.filter(({ path, file }) => !isAllowed(path, file)).map(describeImport)).toEqual([]);
});

test("the dashboard imports nothing of the server, and the server nothing of the dashboard", () => {
  const isShared = (path: string): boolean =>
    path.startsWith("src/monitoring/api/") || path === "src/lib/region-name.ts";
  const isInBrowser = (path: string): boolean =>
    path.startsWith("src/monitoring/dashboard/") || isShared(path);
  const crossing = ownImports.filter(
    ({ path, file }) => !isShared(file) && isInBrowser(path) !== isInBrowser(file),
  );
  expect(crossing.map(describeImport)).toEqual([]);
});

test("the router's core is loaded only on demand, so a tunnel does not pay for it", () => {
  const onDemand = "src/appliance/router.ts";
  const loadedBy = (entry: string): Set<string> => {
    const importsOf = Map.groupBy(ownImports, ({ path }) => path);
    const loaded = new Set([entry]);
    for (const path of loaded)
      for (const { file, typeOnly, names } of importsOf.get(path) ?? [])
        if (!typeOnly && !(file === onDemand && names[0] === "*")) loaded.add(file);
    return loaded;
  };
  const isRouterPart = (file: string): boolean =>
    /^src\/router\/.*\/(forward|fast-path|failover|inspector|routes|clients|leafs|gateways)\.ts$/.test(file);
  expect([...loadedBy(onDemand)].filter(isRouterPart)).toHaveLength(8);
  expect([...loadedBy("src/main.ts")].filter(isRouterPart)).toEqual([]);
});

/** The files that may use clocks, random numbers, sockets and the process. */
const MAY_DO_IO = [
  /^src\/(cli|appliance)\//,
  /^src\/monitoring\/(?!status\/|super-cluster\/|api\/)/,
  /^src\/connection\/(net|link|tls|websocket|linux)\//,
  /^src\/(main|config\/load(-in-worker)?|lib\/clock|lib\/random)\.ts$/,
];
const IO_GLOBAL =
  /\b(Bun\.|setTimeout|setInterval|setImmediate|queueMicrotask|Date\b(?!\.parse)|performance\.|Math\.random|process\.|console\.|crypto\.getRandom|fetch\()/;
const IO_MODULE = /^(bun|node:(fs|dns|os|tls|child_process)|@nats-io)\b/;

test("the core uses no clock, random numbers, sockets or files of the system", () => {
  const isPure = (path: string): boolean => !MAY_DO_IO.some((pattern) => pattern.test(path));
  const globals = sources
    .filter(({ path }) => isPure(path))
    .flatMap(({ path, code }) =>
      code.split("\n").flatMap((line, i) => (IO_GLOBAL.test(line) ? [`${path}:${i + 1}`] : [])),
    );
  expect(globals).toEqual([]);
  const modules = imports.filter(({ path, from }) => isPure(path) && IO_MODULE.test(from));
  expect(modules.map(describeImport)).toEqual([]);
});
