// Finds the test files that `bun run check` runs because they differ from main.

import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Glob } from "bun";

/** A helper that more test files use is left to `.ci/run`. Most of test/lab is used by hundreds. */
const USERS_MAX = 5;

export interface Changes {
  readonly files: readonly string[];
  /** Sentences about the changes that `files` does not cover. */
  readonly notes: readonly string[];
}

/** Compares the working tree, including untracked files, with the commit at which its branch has left main,
 *  or main has left origin/main. A test file also counts if it imports a changed helper, directly or not. */
export function changesIn(root: string): Changes {
  const git = (...args: string[]): string[] | undefined => {
    const result = Bun.which("git") === null ? undefined : Bun.spawnSync(["git", ...args], { cwd: root });
    return result?.success ? `${result.stdout}`.split(/[\0\n]/).filter((line) => line !== "") : undefined;
  };
  const mains = git("branch", "--show-current")?.[0] === "main" ? ["origin/main"] : ["main", "origin/main"];
  const [base] = mains.flatMap((main) => git("merge-base", "HEAD", main) ?? []);
  const tracked = git("diff", "-z", "--name-only", "--relative", "--diff-filter=d", base ?? "HEAD");
  if (tracked === undefined)
    return { files: [], notes: ["Changed test files cannot be found without git and a repository."] };
  const changed = [...tracked, ...git("ls-files", "-z", "--others", "--exclude-standard")!];
  const importers = importersIn(root);
  const notes = base ? [] : [`HEAD shares no commit with ${mains[0]}, so only uncommitted changes count.`];
  const files = changed.flatMap((path) => {
    if (!path.startsWith("test/")) return [];
    const reached = new Set([path]);
    for (const file of reached) for (const importer of importers.get(file) ?? []) reached.add(importer);
    const users = [...reached].filter((file) => file.endsWith(".test.ts"));
    if (users.length === 0) notes.push(`${path} has changed, but no test file imports it.`);
    if (users.length <= USERS_MAX) return users;
    notes.push(`${path} has changed, but only .ci/run runs all ${users.length} test files that use it.`);
    return [];
  });
  return { files: [...new Set(files)], notes };
}

/** For each TypeScript file in `test`, the files there that import it. */
function importersIn(root: string): Map<string, string[]> {
  const files = [...new Glob("test/**/*.ts").scanSync(root)];
  const importers = new Map(files.map((file): [string, string[]] => [file, []]));
  for (const file of files)
    for (const [, path] of readFileSync(join(root, file), "utf8").matchAll(/ from "(\.[^"]*)"/g))
      importers.get(join(dirname(file), path!))?.push(file);
  return importers;
}
