// A temporary copy of the repository, to which mutations are applied.

import { cpSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { REPO_ROOT } from "../lab/tools/nats-server.ts";
import { scratchFolder } from "../runner/group.ts";
import type { Edit, Mutation } from "./mutations.ts";

const COPIED = [
  "src",
  "test",
  "bench",
  "scripts",
  "packaging",
  "examples",
  "package.json",
  "tsconfig.json",
  "bunfig.toml",
];

export async function inCopy<T>(act: (copy: string) => Promise<T>): Promise<T> {
  await using copy = scratchFolder("mutated-");
  for (const name of COPIED) cpSync(join(REPO_ROOT, name), join(copy.path, name), { recursive: true });
  for (const name of ["node_modules", ".cache"]) symlinkSync(join(REPO_ROOT, name), join(copy.path, name));
  return await act(copy.path);
}

export async function mutate(
  copy: string,
  { file, from, to, also }: Edit & Pick<Mutation, "also">,
): Promise<void> {
  if (also !== undefined) await mutate(copy, also);
  const path = join(copy, file);
  writeFileSync(
    path,
    readFileSync(path, "utf8").replace(from, () => to),
  );
  if (file.endsWith(".as")) await compile(copy, file);
}

/** Compiles the module of this source, in the copy. */
async function compile(copy: string, file: string): Promise<void> {
  const compiler: typeof import("../../scripts/compile.ts") = await import(join(copy, "scripts/compile.ts"));
  const module = compiler.MODULES.find(({ folder }) => file.startsWith(folder))!;
  writeFileSync(compiler.targetOf(module), await compiler.compiled(module));
}
