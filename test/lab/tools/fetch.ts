// Puts the programs that the tests need into the cache of this repository, unless they are there already or
// on the PATH. The arguments name release lines of nats-server and other programs, such as `2.15 helm`.
// Without arguments it provides everything except `kubernetes`.

import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { whyNo } from "../skip.ts";
import { debianRoot } from "../systemd/debian-root.ts";
import { cachedTool, findTool, SOURCES, type Source } from "./find.ts";
import {
  KUBERNETES_DIR,
  KUBERNETES_PACKAGES,
  NODE_PACKAGES,
  RELOADER,
  RELOADER_VERSION,
} from "./kubernetes.ts";
import { executableOf, LAST_RELEASE } from "./last-release.ts";
import { GO_SERVICE, GO_SOURCE, NATS_GO_VERSION, NATS_PY_DIR, NATS_PY_VERSION } from "./libraries.ts";
import {
  CACHE_DIR,
  cachedNatsServer,
  findNatsServer,
  NATS_LINES,
  type NatsLine,
  REPO_ROOT,
} from "./nats-server.ts";

const STEP_MILLIS = 900_000;
const GO = Bun.which("go") ?? Bun.which("/usr/local/go/bin/go") ?? "go";

/** The remedies for programs that Debian lacks, or has in too old a version. */
const INSTALL: Readonly<Record<string, string>> = {
  go: "there is no go; install 1.27 from https://go.dev/dl, or run: micromamba install -c conda-forge go",
  micromamba: 'there is no micromamba; run: "$SHELL" <(curl -L https://micro.mamba.pm/install.sh)',
  "apt-get": "this is not Debian or Ubuntu, so install it on the PATH yourself",
};

/** nats-server 2.15 needs this release too. */
const GO_VERSION = "1.27.0";

/** No optimizer and no debug information: tests need neither, and the build is quicker. */
const QUICK_BUILD = ["-gcflags=all=-N -l -dwarf=false", "-ldflags=-s -w"];

/** Each function does nothing if its program is there, and throws if it cannot provide it. */
const PROVIDERS = new Map<string, () => Promise<void>>([
  ...(Object.keys(NATS_LINES) as NatsLine[]).map((line) => [line, () => provideNatsServer(line)] as const),
  ...Object.entries(SOURCES).map(([name, source]) => [name, () => provideTool(name, source)] as const),
  ["nats.go", provideNatsGo],
  ["nats.py", provideNatsPy],
  ["release", provideLastRelease],
  ["kubernetes", provideKubernetes],
]);

async function main(names: readonly string[]): Promise<void> {
  const known = [...PROVIDERS.keys()];
  if (!names.every((name) => PROVIDERS.has(name))) throw new Error(`usage: fetch.ts [${known.join(" | ")}]…`);
  const queue = (names.length > 0 ? names : known.filter((name) => name !== "kubernetes")).values();
  const work = async (): Promise<void> => {
    for (const name of queue) {
      await PROVIDERS.get(name)!().catch((error: Error) => {
        console.error(`*** Could not provide ${name}, so its tests cannot run: ${error.message}`);
        process.exitCode = 1;
      });
    }
  };
  // Much of a Go build uses only one core, so two run at once.
  await Promise.all([work(), work()]);
}

/** The newest release is optimized, because the benchmarks compare with it. */
async function provideNatsServer(line: NatsLine): Promise<void> {
  if (findNatsServer(line) !== undefined) return;
  const module = `github.com/nats-io/nats-server/v2@v${NATS_LINES[line]}`;
  if (line === "2.15") await goInstall(module, cachedNatsServer(line), []);
  else await goInstall(module, cachedNatsServer(line), QUICK_BUILD);
}

async function provideTool(name: string, source: Source): Promise<void> {
  if (findTool(name) !== undefined) return;
  if ("go" in source) return goInstall(`${source.go}@v${source.version}`, cachedTool(name), QUICK_BUILD);
  await inScratch(async (scratch) => {
    const prefix =
      "conda" in source
        ? await fromConda([`${source.conda}=${source.version}`], scratch)
        : await fromDebian(source.debian, scratch);
    adopt(join(prefix, "bin", name), cachedTool(name));
  });
}

async function provideNatsGo(): Promise<void> {
  if (existsSync(GO_SERVICE)) return;
  const module = `github.com/nats-io/nats.go v${NATS_GO_VERSION}`;
  console.log(`go build with ${module}`);
  await inScratch(async (scratch) => {
    await Bun.write(join(scratch, "go.mod"), `module service\ngo ${GO_VERSION}\nrequire ${module}\n`);
    await Bun.write(join(scratch, "service.go"), Bun.file(GO_SOURCE));
    await run([GO, "build", "-mod=mod", "-buildvcs=false"], scratch, { CGO_ENABLED: "0" });
    adopt(join(scratch, "service"), GO_SERVICE);
  });
}

async function provideNatsPy(): Promise<void> {
  if (existsSync(NATS_PY_DIR)) return;
  const name = `nats-py==${NATS_PY_VERSION}`;
  console.log(`pip install ${name}`);
  await inScratch(async (scratch) => {
    const options = ["--no-deps", "--only-binary=:all:", "--target", "packages"];
    await run(["python3", "-m", "pip", "install", ...options, name], scratch);
    adopt(join(scratch, "packages"), NATS_PY_DIR);
  });
}

/** Builds the last release of Isthmus from the history of this repository, which a shallow clone lacks. */
async function provideLastRelease(): Promise<void> {
  const release = LAST_RELEASE;
  if (release === null || existsSync(executableOf(release))) return;
  await inScratch(async (scratch) => {
    const archive = join(scratch, "sources.tar");
    const compile = `(await import("./packaging/executable.ts")).compileExecutable({ outfile: "isthmus" })`;
    await run(["git", "archive", "--output", archive, release.commit], REPO_ROOT);
    await run(["tar", "-xf", archive], scratch);
    await run([process.execPath, "install", "--production", "--ignore-scripts"], scratch);
    await run([process.execPath, "-e", `await ${compile}`], scratch);
    adopt(join(scratch, "isthmus"), executableOf(release));
  });
}

async function provideKubernetes(): Promise<void> {
  await provideTool("mmdebstrap", SOURCES["mmdebstrap"]!);
  await debianRoot(NODE_PACKAGES);
  await inScratch(async (scratch) => {
    if (!existsSync(KUBERNETES_DIR))
      renameSync(await fromConda(KUBERNETES_PACKAGES, scratch), KUBERNETES_DIR);
  });
  if (findTool(RELOADER) === undefined) await inScratch(buildReloader);
}

/** Built as a dependency: `go install` also needs a list of versions, which a module proxy may lack. */
async function buildReloader(scratch: string): Promise<void> {
  const module = "github.com/nats-io/nack";
  await Bun.write(
    join(scratch, "go.mod"),
    `module tool\ngo ${GO_VERSION}\nrequire ${module} v${RELOADER_VERSION}\n`,
  );
  const build = [GO, "build", "-mod=mod", "-buildvcs=false", `${module}/cmd/${RELOADER}`];
  await run(build, scratch, { CGO_ENABLED: "0" });
  adopt(join(scratch, RELOADER), cachedTool(RELOADER));
}

/** Installs packages of conda-forge in `scratch`, and returns their prefix. */
async function fromConda(packages: readonly string[], scratch: string): Promise<string> {
  console.log(`micromamba create ${packages.join(" ")}`);
  const options = ["--yes", "--always-copy", "--prefix", "./env", "--override-channels", "-c", "conda-forge"];
  await run(["micromamba", "create", ...options, ...packages], scratch);
  return join(scratch, "env");
}

/** Unpacks the first of these packages that Debian or Ubuntu has in `scratch`, and returns its prefix. It
 *  keeps a package list of its own and installs nothing, so it needs no root and starts no service. */
async function fromDebian(packages: readonly string[], scratch: string): Promise<string> {
  console.log(`apt-get download ${packages[0]}`);
  const apt = ["apt-get", "-o", `Dir::State::Lists=${scratch}`, "-o", `Dir::Cache=${scratch}`];
  await run([...apt, "update"], scratch);
  const download = packages.map((name) => `"$@" download ${name}`).join(" || ");
  await run(["sh", "-c", `(${download}) && dpkg -x *.deb unpacked`, "sh", ...apt], scratch);
  return join(scratch, "unpacked/usr");
}

async function goInstall(module: string, target: string, flags: readonly string[]): Promise<void> {
  console.log(`go install ${module}`);
  await inScratch(async (scratch) => {
    await run([GO, "install", ...flags, module], scratch, {
      GOBIN: scratch,
      GOFLAGS: "-buildvcs=false",
      CGO_ENABLED: "0",
      // The compiler collects garbage less often.
      GOGC: "400",
    });
    adopt(join(scratch, basename(target)), target);
  });
}

/** Moves a binary to the cache in one step, so that an interrupted download leaves nothing there. */
function adopt(binary: string, target: string): void {
  mkdirSync(dirname(target), { recursive: true });
  renameSync(binary, target);
}

/** Throws if the command is not installed, or with its last lines of output if it fails. */
async function run(command: string[], cwd: string, env: Record<string, string> = {}): Promise<void> {
  if (Bun.which(command[0]!) === null) throw new Error(INSTALL[command[0]!] ?? whyNo(command[0]!, null));
  const child = Bun.spawn(command, {
    cwd,
    env: { ...process.env, ...env },
    stdin: "ignore",
    stdout: "ignore",
    stderr: "pipe",
    timeout: STEP_MILLIS,
  });
  const said = await new Response(child.stderr).text();
  const code = await child.exited;
  if (code === 0) return;
  const ended = child.signalCode === null ? `exit ${code}` : `cut off after ${STEP_MILLIS / 1000} s`;
  throw new Error(`${command.join(" ")}: ${ended}: ${said.trim().split("\n").slice(-3).join(" | ")}`);
}

async function inScratch(work: (scratch: string) => Promise<void>): Promise<void> {
  mkdirSync(CACHE_DIR, { recursive: true });
  const scratch = mkdtempSync(join(CACHE_DIR, "fetch-"));
  const remove = () => rmSync(scratch, { recursive: true, force: true });
  process.once("exit", remove);
  try {
    await work(scratch);
  } finally {
    process.off("exit", remove);
    remove();
  }
}

// Without a listener, a signal would end the process without the event "exit".
process.once("SIGINT", () => process.exit(130));
process.once("SIGTERM", () => process.exit(143));
await main(process.argv.slice(2));
