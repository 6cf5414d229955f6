// Compiles Isthmus, its dashboard and its native module into one executable.

import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { BunPlugin, CompileBuildOptions } from "bun";
import manifest from "../package.json";
import { refuseOlderBun, untestedBunWarning } from "../src/lib/version.ts";
import { buildDashboard } from "../src/monitoring/ui-build.ts";

const ROOT = join(import.meta.dir, "..");
const ENTRY_POINTS = ["src/main.ts", "src/config/load-worker.ts"];
const SNAPPY = "@napi-rs/snappy";

/** Repeats the settings in bunfig.toml, because the executable is built to ignore that file. */
const EXEC_ARGV = ["--smol"];

/** Builds the dashboard at compile time and embeds the resulting files. */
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

/** Embeds snappy's native module for the target platform. The package normally locates the module at run
 *  time, where the bundler cannot see it. */
function snappy(system: string, cpu: string, scratch: string): BunPlugin {
  const platform = system === "linux" ? `linux-${cpu}-gnu` : `${system}-${cpu}`;
  const module = `node_modules/${SNAPPY}-${platform}/snappy.${platform}.node`;
  const folder = existsSync(join(ROOT, module)) ? ROOT : installSnappy(system, cpu, scratch);
  return {
    name: "snappy",
    setup: (build) =>
      void build.onResolve({ filter: /^@napi-rs\/snappy$/ }, () => ({ path: join(folder, module) })),
  };
}

/** Installs snappy for another platform into `folder`, verified against the lock file's checksums. */
function installSnappy(system: string, cpu: string, folder: string): string {
  const dependencies = { [SNAPPY]: manifest.dependencies[SNAPPY] };
  writeFileSync(join(folder, "package.json"), JSON.stringify({ dependencies }));
  cpSync(join(ROOT, "bun.lock"), join(folder, "bun.lock"));
  const install = [process.execPath, "install", "--ignore-scripts", `--os=${system}`, `--cpu=${cpu}`];
  const { success, stderr } = Bun.spawnSync(install, { cwd: folder });
  if (!success) throw new Error(`cannot install ${SNAPPY} for ${cpu}: ${stderr}`);
  return folder;
}

/** Compiles for `target`, which defaults to this machine. The executable embeds the running Bun, so this
 *  function warns if that is newer than the tested version. Throws if it is older, or if compilation
 *  fails. */
export async function compileExecutable(
  output: Pick<CompileBuildOptions, "outfile" | "target">,
): Promise<void> {
  refuseOlderBun(Bun.version);
  const warning = untestedBunWarning(Bun.version);
  if (warning !== null) console.warn(`warning: ${warning}`);
  const [, system = process.platform, cpu = process.arch] = output.target?.split("-") ?? [];
  const scratch = mkdtempSync(join(tmpdir(), "isthmus-build-"));
  try {
    const built = await Bun.build({
      entrypoints: ENTRY_POINTS.map((file) => join(ROOT, file)),
      // Keep all outputs in one folder, where `new URL("./…", import.meta.url)` finds them.
      naming: "[name].[ext]",
      compile: { ...output, execArgv: EXEC_ARGV, autoloadBunfig: false, autoloadDotenv: false },
      format: "esm",
      // Both options reduce idle memory: bytecode needs no parsing, and splitting defers dynamic imports.
      bytecode: true,
      splitting: true,
      plugins: [dashboard, snappy(system, cpu, scratch)],
      throw: false,
    });
    if (!built.success) throw new Error(`${output.outfile}: ${built.logs.map(String).join("\n")}`);
  } finally {
    rmSync(scratch, { recursive: true });
  }
}
