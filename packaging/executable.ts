// Compiles Isthmus and its dashboard into one executable.

import { join } from "node:path";
import type { BuildConfig, BunPlugin, CompileBuildOptions } from "bun";
import { buildDashboard } from "../src/monitoring/ui-build.ts";

/** The settings of bunfig.toml for `bun src/main.ts`: an executable reads neither that file nor a .env file
 *  in the working directory. */
const EXEC_ARGV = ["--smol"];

/** Embeds the dashboard in the executable as built files. */
const dashboard: BunPlugin = {
  name: "dashboard",
  async setup(build) {
    const files = JSON.stringify(await buildDashboard());
    build.onLoad({ filter: /[\\/]ui-build\.ts$/ }, () => ({
      loader: "js",
      contents: `export const buildDashboard = async () => (${files});`,
    }));
  },
};

/** Without a `target`, the executable is for this machine. Throws the compiler's errors. */
export async function compileExecutable(
  output: Pick<CompileBuildOptions, "outfile" | "target">,
  { bytecode = false, plugins = [] }: Pick<BuildConfig, "bytecode" | "plugins"> = {},
): Promise<void> {
  const built = await Bun.build({
    entrypoints: [join(import.meta.dir, "../src/main.ts")],
    compile: { ...output, execArgv: EXEC_ARGV, autoloadBunfig: false, autoloadDotenv: false },
    format: "esm",
    bytecode,
    plugins: [dashboard, ...plugins],
    throw: false,
  });
  if (!built.success) throw new Error(`${output.outfile}: ${built.logs.map(String).join("\n")}`);
}
