// Records which assertions of src are reached, by marking each call of assert() while its module is loaded.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Glob } from "bun";

const ROOT = join(import.meta.dir, "../../..");
const CALL = /(?<![\w.]|function )assert\(/;

/** The places of all assertions, as `path:line`. */
export const ASSERTIONS: readonly string[] = [...new Glob("src/**/*.ts").scanSync(ROOT)]
  .sort()
  .flatMap((path) =>
    readFileSync(join(ROOT, path), "utf8")
      .split("\n")
      .flatMap((line, i) => (CALL.test(line) && !/^\s*(\/\/|\/?\*)/.test(line) ? [`${path}:${i + 1}`] : [])),
  );

/** Call it before any module of src is loaded. The set fills as the assertions run. */
export function recordAssertions(): ReadonlySet<string> {
  const reached = new Set<string>();
  Object.assign(globalThis, { reachedAssertions: reached });
  const paths = new Set(ASSERTIONS.map((place) => place.split(":")[0]!));
  const mark = (line: string, place: string): string =>
    ASSERTIONS.includes(place) ? line.replace(CALL, `(reachedAssertions.add("${place}"), assert)(`) : line;
  Bun.plugin({
    name: "record assertions",
    setup(build) {
      build.onLoad({ filter: new RegExp(`/(${[...paths].join("|")})$`) }, ({ path }) => {
        const lines = readFileSync(path, "utf8").split("\n");
        const marked = lines.map((line, i) => mark(line, `${path.slice(ROOT.length + 1)}:${i + 1}`));
        return { contents: marked.join("\n"), loader: "ts" };
      });
    },
  });
  return reached;
}
