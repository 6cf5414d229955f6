// Checks the layers of the architecture: which folder may import which, and where system access is allowed.

import { expect, test } from "bun:test";
import { folderOf, layerOf } from "./layers.ts";
import { filesOf, sourcesOf } from "./sources.ts";

/** Packages and runtime modules, with the folders that may import them. */
const PACKAGES: Record<string, readonly string[]> = {
  yaml: ["config"],
  "@napi-rs/snappy": ["protocol"],
  "@nats-io/transport-node": ["survey", "load", "demo"],
  "hdr-histogram-js": ["load"],
  bun: ["net"],
  "bun:ffi": ["net"],
  "node:crypto": ["load", "net", "appliance", "config", "lib", "accounts"],
  "node:dns/promises": ["net"],
  "node:fs/promises": ["appliance"],
  "node:fs": ["load", "net", "appliance", "config", "cli", "systemd"],
  "node:os": ["net", "monitoring", "appliance", "systemd"],
  "node:path": ["appliance", "config", "systemd"],
  "node:stream": ["net"],
  "node:net": ["demo", "net", "accounts"],
  "node:tls": ["net"],
  "node:zlib": ["survey", "estate", "net", "wan"],
  "node:util": [
    "lib",
    "cli",
    "config",
    "server",
    "tunnel",
    "sidecar",
    "net",
    "status",
    "appliance",
    "sending",
  ],
  preact: ["dashboard"],
  "preact/hooks": ["dashboard"],
  uplot: ["dashboard"],
  "uplot/dist/uPlot.min.css": ["dashboard"],
};

/** Files that may use clocks, random numbers, sockets and the process. */
const WORLDLY =
  /^src\/(connection\/net|monitoring|cli|appliance)\/|^src\/main\.ts$|^src\/config\/load\.ts$|^src\/lib\/(clock|random)\.ts$/;
const WORLD =
  /\b(Bun\.|setTimeout|setInterval|setImmediate|queueMicrotask|Date\b(?!\.parse)|performance\.|Math\.random|process\.|console\.|crypto\.getRandom|fetch\()/;

const sources = sourcesOf("src");

test("every folder of src has a layer", () => {
  const folders = new Set(sources.map(({ path }) => folderOf(path)));
  expect([...folders].filter((folder) => layerOf(folder) < 0)).toEqual([]);
});

test("a file imports from its own folder and from lower layers only", () => {
  const upward: string[] = [];
  for (const { path, imports } of sources) {
    for (const { file, from } of imports) {
      if (file === "") continue;
      const [mine, theirs] = [folderOf(path), folderOf(file)];
      const allowed = file.startsWith("src/") && (mine === theirs || layerOf(mine) < layerOf(theirs));
      if (!allowed) upward.push(`${path} imports ${from}`);
    }
  }
  expect(upward).toEqual([]);
});

test("the rest of src imports two files of failover", () => {
  const isFailover = (path: string): boolean => path.startsWith("src/router/sidecar/failover/");
  const outside = sources.filter(({ path }) => !isFailover(path));
  const used = outside.flatMap(({ imports }) => imports.map(({ file }) => file));
  expect([...new Set(used.filter(isFailover))].sort()).toEqual([
    "src/router/sidecar/failover/failover.ts",
    "src/router/sidecar/failover/status.ts",
  ]);
});

test("the tunnel imports nothing of a router, not even its gateway sessions", () => {
  const tunnel = sources.filter(({ path }) => folderOf(path) === "tunnel");
  const used = tunnel.flatMap(({ imports }) => imports.map(({ file }) => file).filter((file) => file !== ""));
  const above = used.map(folderOf).filter((folder) => layerOf(folder) < layerOf("sessions/gateway-common"));
  expect([...new Set(above)]).toEqual(["tunnel"]);
});

test("sessions/common has at most 20 files", () => {
  // What only some kinds of sessions use belongs in another folder of sessions.
  expect(filesOf("src/connection/session").length).toBeLessThanOrEqual(20);
});

test("what runs in the browser imports nothing of the server, and the server nothing of it", () => {
  const isInBrowser = (path: string): boolean => folderOf(path) === "dashboard" || isShared(path);
  const isShared = (path: string): boolean =>
    folderOf(path) === "monitoring-api" || path === "src/lib/region-name.ts";
  const crossing = sources.flatMap(({ path, imports }) =>
    imports
      .filter(({ file }) => file !== "" && !isShared(file) && isInBrowser(path) !== isInBrowser(file))
      .map(({ from }) => `${path} imports ${from}`),
  );
  expect(crossing).toEqual([]);
});

test("imports of our own files name them with their extension", () => {
  const known = new Set(filesOf("src"));
  const wrong = sources.flatMap(({ path, imports }) =>
    imports
      .filter(({ file }) => file.startsWith("src/") && !known.has(file))
      .map(({ from }) => `${path}: ${from}`),
  );
  expect(wrong.filter((line) => !line.endsWith(".html"))).toEqual([]);
});

test("packages are imported only where they belong", () => {
  const wrong: string[] = [];
  for (const { path, imports } of sources) {
    for (const { file, from } of imports) {
      if (file === "" && !PACKAGES[from]?.includes(folderOf(path))) wrong.push(`${path} imports ${from}`);
    }
  }
  expect(wrong).toEqual([]);
});

test("clocks, chance, sockets and the process are touched only where that is allowed", () => {
  const touched: string[] = [];
  for (const { path, code } of sources) {
    if (WORLDLY.test(path)) continue;
    code.split("\n").forEach((line, i) => {
      const found = WORLD.exec(line);
      if (found !== null) touched.push(`${path}:${i + 1} ${found[0]}`);
    });
  }
  expect(touched).toEqual([]);
});
