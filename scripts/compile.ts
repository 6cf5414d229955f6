// `bun run compile` compiles the AssemblyScript sources (`*.as`) to the WebAssembly that is committed beside
// them. A test recompiles them and compares the result, so that the two cannot drift apart.

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** The part of the compiler's API that we use. Its own type declarations would redefine `console`. */
interface Compiler {
  main(
    args: readonly string[],
    files: {
      readFile(name: string): string | null;
      writeFile(name: string, contents: string | Uint8Array): void;
      listFiles(): string[];
    },
  ): Promise<{ error: Error | null; stderr: { toString(): string } }>;
}

export interface Module {
  /** The source folder, relative to the repository's root. */
  readonly folder: string;
  readonly source: string;
  readonly target: string;
  readonly constant: string;
  /** What the module does. It appears in the generated file's header. */
  readonly purpose: string;
  /** Whether the module uses SIMD instructions, which some machines lack. */
  readonly simd: boolean;
}

export const MODULES: readonly Module[] = [
  {
    folder: "src/router/routing/fast-path",
    source: "fast-path.as",
    target: "fast-path-code.ts",
    constant: "FAST_PATH_CODE",
    purpose: "The fast path",
    simd: true,
  },
  {
    folder: "src/interest/wasm",
    source: "interest.as",
    target: "interest-code.ts",
    constant: "INTEREST_CODE",
    purpose: "The interest store",
    simd: false,
  },
];

const COMPILER: string = "assemblyscript/asc";
const ROOT = join(import.meta.dir, "..");
const FLAGS = [
  ...["-O3", "--noAssert", "--runtime", "stub", "--enable", "bulk-memory"],
  ...["--importMemory", "--noExportMemory", "--zeroFilledMemory"],
];
const LINE = 100;

/** Returns the path of the generated file. */
export function targetOf({ folder, target }: Module): string {
  return join(ROOT, folder, target);
}

/** Compiles a module and returns the generated file's text. Throws an Error with the compiler's messages. */
export async function compiled({ folder, source, constant, purpose, simd }: Module): Promise<string> {
  const { default: compiler }: { default: Compiler } = await import(COMPILER);
  const entry = source.replace(/\.as$/, ".ts");
  let binary: Uint8Array | null = null;
  const flags = simd ? [...FLAGS, "--enable", "simd"] : FLAGS;
  const { error, stderr } = await compiler.main([entry, "-o", "code.wasm", ...flags], {
    // The compiler expects sources to end in .ts. Constants that both languages share are in real .ts files.
    readFile: (name) => {
      const names = [name.replace(/\.ts$/, ".as"), name];
      const path = names.map((file) => join(ROOT, folder, file)).find(existsSync);
      return path === undefined ? null : readFileSync(path, "utf8");
    },
    writeFile: (_name, contents) => {
      binary = Buffer.from(contents);
    },
    listFiles: () => [],
  });
  if (error !== null || binary === null) throw new Error(`${error}\n${stderr}`);
  const text = Buffer.from(binary).toString("base64");
  const lines = text.match(new RegExp(`.{1,${LINE}}`, "g")) ?? [];
  return `// ${purpose}, compiled: written by \`bun run compile\` from ${source}.

export const ${constant} = [
${lines.map((line) => `  "${line}",`).join("\n")}
].join("");
`;
}

if (import.meta.main) {
  for (const module of MODULES) writeFileSync(targetOf(module), await compiled(module));
}
