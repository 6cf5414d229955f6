// Compiles Isthmus, its dashboard and its native module into one executable.

import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { BunPlugin, CompileBuildOptions } from "bun";
import manifest from "../package.json";
import { requireTestedBun } from "../src/lib/version.ts";
import { buildDashboard } from "../src/monitoring/ui-build.ts";

const ROOT = join(import.meta.dir, "..");
const ENTRY_POINTS = ["src/main.ts", "src/config/load-worker.ts"];
const SNAPPY = "@napi-rs/snappy";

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

/** Embeds the native module of snappy for this platform. Its package looks for the module at run time, which
 *  the bundler cannot follow. */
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

/** Installs the packages for another platform into `folder`, with the checksums of the lock file. */
function installSnappy(system: string, cpu: string, folder: string): string {
  const dependencies = { [SNAPPY]: manifest.dependencies[SNAPPY] };
  writeFileSync(join(folder, "package.json"), JSON.stringify({ dependencies }));
  cpSync(join(ROOT, "bun.lock"), join(folder, "bun.lock"));
  const install = [process.execPath, "install", "--ignore-scripts", `--os=${system}`, `--cpu=${cpu}`];
  const { success, stderr } = Bun.spawnSync(install, { cwd: folder });
  if (!success) throw new Error(`cannot install ${SNAPPY} for ${cpu}: ${stderr}`);
  return folder;
}

/** Without a `target`, the executable is for this machine. It contains the Bun that compiles it, so this
 *  throws for an untested Bun, as well as for the compiler's errors. */
export async function compileExecutable(
  output: Pick<CompileBuildOptions, "outfile" | "target">,
): Promise<void> {
  requireTestedBun(Bun.version);
  const [, system = process.platform, cpu = process.arch] = output.target?.split("-") ?? [];
  const scratch = mkdtempSync(join(tmpdir(), "isthmus-build-"));
  try {
    const built = await Bun.build({
      entrypoints: ENTRY_POINTS.map((file) => join(ROOT, file)),
      // All are in one folder, where `new URL("./…", import.meta.url)` finds them.
      naming: "[name].[ext]",
      compile: { ...output, execArgv: EXEC_ARGV, autoloadBunfig: false, autoloadDotenv: false },
      format: "esm",
      // Both save memory at rest: no source is parsed, and what is imported on demand is not loaded before.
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
