// `bun run build` writes all files of a release to dist/. Each platform gets an executable, a .deb and an
// .rpm. The release also has a container image, a Helm chart, values for the NATS chart, a list of components
// with their licences, and checksums. Arguments select the platforms, and --to selects another folder.

import { cpSync, linkSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { BUN_VERSION, PRODUCT_VERSION, USE_TESTED_BUN } from "../src/lib/version.ts";
import { componentList } from "./components.ts";
import { compileExecutable } from "./executable.ts";
import { writeImage } from "./image.ts";
import { writePackages } from "./packages.ts";

const ROOT = join(import.meta.dir, "..");
const COMPONENTS = "isthmus.cdx.json";
const CHECKSUMS = "SHA256SUMS";

/** The platforms, with the names that nats-server and Docker use. `target` is Bun's name. */
const PLATFORMS = {
  "linux-amd64": { target: "bun-linux-x64", architecture: "amd64" },
  "linux-arm64": { target: "bun-linux-arm64", architecture: "arm64" },
} as const;
type Platform = keyof typeof PLATFORMS;

const HELP = `bun run build [--to FOLDER] [PLATFORM…]
Writes the executables, packages, container image and Helm chart of a release.
  PLATFORM     ${Object.keys(PLATFORMS).join(" or ")} (default: all)
  --to FOLDER  where to write the files (default: dist)`;

const OPTIONS = { to: { type: "string" }, help: { type: "boolean", short: "h" } } as const;

const HERE = `${process.platform}-${process.arch === "x64" ? "amd64" : process.arch}`;

function run(cwd: string, ...command: string[]): string {
  const child = Bun.spawnSync(command, { cwd, stdout: "pipe", stderr: "pipe" });
  if (!child.success) throw new Error(`${command.join(" ")}: ${child.stderr}`);
  return `${child.stdout}`.trim();
}

function packChart(folder: string): string {
  const chart = `isthmus-chart-${PRODUCT_VERSION}.tgz`;
  run(ROOT, "tar", "-czf", join(folder, chart), "-C", "packaging/helm", "isthmus");
  return chart;
}

async function checksum(file: string): Promise<string> {
  const hasher = new Bun.CryptoHasher("sha256");
  for await (const bytes of Bun.file(file).stream()) hasher.update(bytes);
  return hasher.digest("hex");
}

async function main(): Promise<void> {
  const { values, positionals } = parseArgs({ options: OPTIONS, allowPositionals: true });
  if (values.help) return console.log(HELP);
  if (Bun.version !== BUN_VERSION)
    throw new Error(
      `a release must embed Bun ${BUN_VERSION}, but this is Bun ${Bun.version}; ${USE_TESTED_BUN}`,
    );
  const folder = resolve(values.to ?? join(ROOT, "dist"));
  const platforms = (positionals.length > 0 ? positionals : Object.keys(PLATFORMS)) as Platform[];
  const unknown = platforms.find((name) => !Object.hasOwn(PLATFORMS, name));
  if (unknown !== undefined)
    throw new Error(`unknown platform ${unknown}; use ${Object.keys(PLATFORMS).join(" or ")}`);
  mkdirSync(folder, { recursive: true });
  const files: string[] = [];
  const executables = new Map<string, string>();
  for (const platform of platforms) {
    const { target, architecture } = PLATFORMS[platform];
    const name = `isthmus-${PRODUCT_VERSION}-${platform}`;
    await compileExecutable({ target, outfile: join(folder, name) });
    executables.set(architecture, join(folder, name));
    files.push(name, ...(await writePackages(join(folder, name), architecture, folder)));
    if (platform !== HERE) continue;
    // The documentation refers to the native executable as dist/isthmus.
    rmSync(join(folder, "isthmus"), { force: true });
    linkSync(join(folder, name), join(folder, "isthmus"));
  }
  files.push(...(await writeImage(executables, folder)), packChart(folder));
  for (const deployment of ["box", "tunnel"]) {
    const name = `isthmus-${deployment}-values-${PRODUCT_VERSION}.yaml`;
    cpSync(join(ROOT, `packaging/helm/nats-${deployment}.yaml`), join(folder, name));
    files.push(name);
  }
  files.push(COMPONENTS);
  writeFileSync(join(folder, COMPONENTS), `${JSON.stringify(componentList(), null, 2)}\n`);
  const sums = await Promise.all(
    files.map(async (name) => `${await checksum(join(folder, name))}  ${name}\n`),
  );
  writeFileSync(join(folder, CHECKSUMS), sums.join(""));
  for (const name of [...files, CHECKSUMS]) console.log(join(folder, name));
}

try {
  await main();
} catch (error) {
  console.error(`build: ${(error as Error).message}`);
  process.exit(1);
}
