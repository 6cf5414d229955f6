// The files of a release: executables, chart, components and checksums. The executable runs without
// Bun, node_modules and a writable file system.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { connect } from "@nats-io/transport-node";
import { $ } from "bun";
import { PRODUCT_VERSION } from "../../src/lib/version.ts";
import { buildDashboard } from "../../src/monitoring/ui-build.ts";
import { freePort } from "../lab/ports.ts";
import { guardProcesses, ServerProcess } from "../lab/process.ts";
import { describeUnless, testUnless, whyNo, whyNotOnPath } from "../lab/skip.ts";
import { findTool } from "../lab/tools/find.ts";
import { findNatsServer, REPO_ROOT, whyMissing } from "../lab/tools/nats-server.ts";
import { collect, reaches, unique } from "../lab/traffic/messages.ts";
import { eventually } from "../lab/wait.ts";
import { execCommand, runCommand, unpackImage } from "./image.ts";

setDefaultTimeout(60_000);
guardProcesses();

/** The first build also downloads Bun for the other platform. */
const BUILD_MILLIS = 240_000;
const MESSAGES = 200;
const PAYLOAD = "the same words again and again, ".repeat(64);

const dir = mkdtempSync(join(tmpdir(), "isthmus-release-"));
const binary = join(dir, "isthmus");
const elsewhere = mkdtempSync(join(tmpdir(), "isthmus-elsewhere-"));
// The container of the image has a user of its own.
for (const folder of [dir, elsewhere]) chmodSync(folder, 0o755);
afterAll(() => {
  for (const folder of [dir, elsewhere]) rmSync(folder, { recursive: true, force: true });
});

/** A command as a container runs it: in a file system that is read-only, and with the user of the image.
 *  `tmp`: a folder that becomes its temporary folder, in memory as in the chart. `options` are that folder's
 *  mount options. */
function contained(command: readonly string[], tmp?: string, options = "size=8m"): string[] {
  const readOnly = ["/", "/tmp", "/dev/shm"]
    .map((path) => `mount --bind ${path} ${path} && mount -o remount,bind,ro ${path}`)
    .join(" && ");
  const user = "setpriv --reuid 10001 --regid 10001 --clear-groups --no-new-privs --bounding-set=-all";
  const volume =
    tmp === undefined ? "unset TMPDIR" : `mount -t tmpfs -o ${options} tmp ${tmp} && export TMPDIR=${tmp}`;
  const script = `mount --make-rprivate / && ${readOnly} && ${volume} && cd / && exec ${user} "$@"`;
  return ["unshare", "--mount", "sh", "-c", script, "sh", ...command];
}

function whyNoContainer(): string | undefined {
  const missing = whyNotOnPath("unshare", "setpriv");
  if (missing !== undefined) return missing;
  const tried = Bun.spawnSync(contained(["sh", "-c", "! touch /tmp/x"]), { stderr: "pipe" });
  return tried.success ? undefined : `${tried.stderr}`.trim();
}

const mmdebstrap = findTool("mmdebstrap");

/** Undefined if the release was built. */
const whyNot = build();

function build(): string | undefined {
  const run = Bun.spawnSync([process.execPath, "packaging/build.ts", "--to", dir], {
    cwd: REPO_ROOT,
    env: { ...process.env, PATH: `${process.env["PATH"]}:${dirname(mmdebstrap ?? "/")}` },
    stdout: "pipe",
    stderr: "pipe",
    timeout: BUILD_MILLIS,
  });
  const said = `${run.stdout}${run.stderr}`;
  if (run.success && existsSync(binary)) return undefined;
  // The compiler needs disk space and a Bun that can copy itself; every other failure is an error of ours.
  if (/ENOSPC|no space left|EROFS|read-only file system/i.test(said)) return `cannot compile here: ${said}`;
  throw new Error(`the build failed: ${said}`);
}

const IMAGE = `isthmus-${PRODUCT_VERSION}-image.tar`;
const CHART = `isthmus-chart-${PRODUCT_VERSION}.tgz`;
/** The machine in the head of an executable for Linux. Source: elf.h, EM_X86_64 and EM_AARCH64. */
const MACHINES = { amd64: 62, arm64: 183 };
const executableOf = (cpu: string): string => `isthmus-${PRODUCT_VERSION}-linux-${cpu}`;
const debOf = (cpu: string): string => `isthmus_${PRODUCT_VERSION}_${cpu}.deb`;
const rpmOf = (cpu: string): string =>
  `isthmus-${PRODUCT_VERSION}-1.${cpu === "amd64" ? "x86_64" : "aarch64"}.rpm`;

const [hasDeb, hasRpm] = ["dpkg-deb", "rpmbuild"].map((tool) => Bun.which(tool) !== null);

describeUnless(whyNot, "the release", () => {
  test("has an executable for each platform, and the checksums of all files", () => {
    for (const [cpu, machine] of Object.entries(MACHINES)) {
      const name = executableOf(cpu);
      const file = readFileSync(join(dir, name));
      expect([name, file.readUInt16LE(18)]).toEqual([name, machine]);
      const embeds = (cpu: string): boolean => file.includes(`snappy.linux-${cpu}-gnu-`);
      expect(["x64", "arm64"].filter(embeds)).toEqual([name.endsWith("arm64") ? "arm64" : "x64"]);
    }
    const sums = readFileSync(join(dir, "SHA256SUMS"), "utf8").trim().split("\n");
    const files = sums.map((line) => line.split("  ")[1]!);
    const ofPlatforms = Object.keys(MACHINES).flatMap((cpu) => [
      executableOf(cpu),
      ...(hasDeb ? [debOf(cpu)] : []),
      ...(hasRpm ? [rpmOf(cpu)] : []),
    ]);
    expect(files).toEqual([
      ...ofPlatforms,
      ...(mmdebstrap === undefined ? [] : [IMAGE]),
      CHART,
      `isthmus-box-values-${PRODUCT_VERSION}.yaml`,
      `isthmus-tunnel-values-${PRODUCT_VERSION}.yaml`,
      "isthmus.cdx.json",
    ]);
    const small = files.slice(-3);
    for (const name of small) {
      const digest = new Bun.CryptoHasher("sha256").update(readFileSync(join(dir, name))).digest("hex");
      expect(sums).toContain(`${digest}  ${name}`);
    }
  });

  testUnless(
    whyNo("dpkg-deb", Bun.which("dpkg-deb")),
    "a .deb has its executable, its configuration, and what its documents name",
    async () => {
      const [deb, root] = [join(dir, debOf("arm64")), join(dir, "unpacked")];
      await $`dpkg-deb --raw-extract ${deb} ${root} && cmp ${root}/usr/bin/isthmus ${dir}/${executableOf("arm64")}`;
      const read = (path: string): string => readFileSync(join(root, path), "utf8");
      expect(read("DEBIAN/control")).toContain(`Version: ${PRODUCT_VERSION}\nArchitecture: arm64\n`);
      expect(read("etc/isthmus/appliance.yaml")).toBe(read("usr/share/doc/isthmus/examples/sidecar.yaml"));
      const inEtc = await $`find etc -type f`.cwd(root).text();
      expect([...read("DEBIAN/conffiles").match(/etc.*/g)!].sort()).toEqual(inEtc.trim().split("\n").sort());
      const pages = [...new Bun.Glob("usr/share/doc/isthmus/**/*.md").scanSync(root)];
      const texts = [...pages, ...new Bun.Glob("usr/lib/systemd/system/*").scanSync(root)]
        .map(read)
        .join("\n");
      const named = texts.match(/\/usr\/(?:bin|share|share\/doc)\/isthmus[\w/.-]*\w/g)!;
      expect(named).toContain("/usr/share/isthmus/certificates.sh");
      expect(named.filter((path) => !existsSync(join(root, path)))).toEqual([]);
    },
  );

  testUnless(
    whyNo("rpmbuild", Bun.which("rpmbuild")),
    "an .rpm keeps an edited configuration, which other users cannot read",
    async () => {
      const format =
        "%{VERSION} %{ARCH}\n[%{FILENAMES} %{FILEMODES:perms} %{FILEGROUPNAME} %{FILEFLAGS:fflags}\n]";
      const lines = (await $`rpm -qp --queryformat ${format} ${dir}/${rpmOf("arm64")}`.text()).split("\n");
      expect(lines.slice(0, 4)).toEqual([
        `${PRODUCT_VERSION} aarch64`,
        "/etc/isthmus drwxr-x--- isthmus ",
        "/etc/isthmus/appliance.yaml -rw-r--r-- root cn",
        "/usr/bin/isthmus -rwxr-xr-x root ",
      ]);
    },
  );

  test("lists its components, each with a licence", () => {
    interface Component {
      readonly name: string;
      readonly licenses: readonly { license: { id: string; text?: object; url?: string } }[];
    }
    const list = JSON.parse(readFileSync(join(dir, "isthmus.cdx.json"), "utf8")) as {
      components: Component[];
    };
    const names = list.components.map(({ name }) => name);
    for (const name of ["bun", "JavaScriptCore", "preact", "uplot", "yaml"]) expect(names).toContain(name);
    for (const { licenses } of list.components) {
      const [{ license }] = licenses as [Component["licenses"][0]];
      expect(license.id).toMatch(/^[A-Z][\w.-]+$/);
      expect(license.text ?? license.url).toBeDefined();
    }
  });

  const helm = findTool("helm");
  testUnless(whyNo("helm", helm), "Helm can read the packed chart", () => {
    const shown = Bun.spawnSync([helm!, "show", "chart", join(dir, CHART)], { stdout: "pipe" });
    expect(`${shown.stdout}`).toContain(`version: ${PRODUCT_VERSION}\n`);
  });
});

describeUnless(whyNot ?? whyNo("mmdebstrap", mmdebstrap), "the image", () => {
  const unpack = (cpu: string) => unpackImage(join(dir, IMAGE), cpu, mkdtempSync(join(elsewhere, "image-")));

  test("has the executable and the C library of each platform", async () => {
    for (const [cpu, machine] of Object.entries(MACHINES)) {
      const { root } = await unpack(cpu);
      const files = ["usr/bin/isthmus", ...new Bun.Glob("lib/*/libc.so.6").scanSync(root)];
      expect(files.map((file) => readFileSync(join(root, file)).readUInt16LE(18))).toEqual([
        machine,
        machine,
      ]);
    }
  });

  const why = whyNoContainer();
  testUnless(why, "starts as it is, compresses, and answers status and diag", async () => {
    const image = await unpack(process.arch === "x64" ? "amd64" : process.arch);
    const ready = /Server is ready/;
    const server = await ServerProcess.start({ name: "image", command: runCommand(image), cwd: dir, ready });
    try {
      const exec = (...words: string[]) => $`${execCommand(image, server.pid, ...words)}`.nothrow();
      expect(await exec("status").text()).toMatch(/^east +this region /m);
      const archive = await new Bun.Archive(await exec("diag", "-o", "-").blob()).files("*/log.txt");
      expect(await [...archive.values()][0]!.text()).toContain("/run/isthmus/admin.sock");
      expect(server.log).not.toContain(NO_SNAPPY);
    } finally {
      expect(await server.stop()).toBe(0);
    }
  });
});

interface MachineCase {
  readonly title: string;
  readonly isContained: boolean;
  command(isthmus: readonly string[]): string[];
  readonly compresses: boolean;
  /** The beginnings of its warnings about the machine. */
  readonly warnings: readonly string[];
}

const [NO_FAST_PATH, NO_SNAPPY] = ["The fast path is off", "S2 blocks are sent uncompressed"];

const MACHINE_CASES: readonly MachineCase[] = [
  {
    title: "without WebAssembly SIMD",
    isContained: false,
    command: (isthmus) => ["env", "BUN_JSC_useWasmSIMD=0", ...isthmus],
    compresses: true,
    warnings: [NO_FAST_PATH],
  },
  {
    title: "as in the chart: no capability, a user without a name, and a read-only root",
    isContained: true,
    command: (isthmus) => contained(isthmus, mkdtempSync(join(elsewhere, "tmp-"))),
    compresses: true,
    warnings: [],
  },
  {
    title: "with nothing that it can write to",
    isContained: true,
    command: (isthmus) => contained(isthmus),
    compresses: true,
    warnings: [],
  },
  {
    title: "with a temporary folder that is mounted noexec",
    isContained: true,
    command: (isthmus) => contained(isthmus, mkdtempSync(join(elsewhere, "tmp-")), "size=8m,noexec"),
    compresses: false,
    warnings: [NO_SNAPPY],
  },
];

describeUnless(whyNot, "the executable", () => {
  test("prints its version, checks a configuration, and has the tools", () => {
    const run = (...args: string[]) =>
      Bun.spawnSync([binary, ...args], { cwd: elsewhere, env: {}, stdout: "pipe", stderr: "pipe" });
    expect(`${run("-v").stdout}`).toBe(`isthmus: v${PRODUCT_VERSION}\n`);
    const checked = run("-c", join(REPO_ROOT, "appliance.yaml"), "-t");
    expect(`${checked.stderr}`).toContain("is valid");
    expect(checked.exitCode).toBe(0);
    const closed = `127.0.0.1:${freePort()}`;
    expect(run("healthcheck", "--url", `http://${closed}`).exitCode).toBe(1);
    expect(`${run("bench", "--from", closed, "--to", closed).stderr}`).toContain("cannot connect");
  });

  const noContainer = whyNoContainer();
  const noServer = whyMissing("2.15");
  for (const machine of MACHINE_CASES) {
    const why = noServer ?? (machine.isContained ? noContainer : undefined);
    describeUnless(why, `${machine.title}, with a leaf node`, () => leafOfBinary(machine));
  }
});

function leafOfBinary({ command, compresses, warnings }: MachineCase): void {
  const ports = { client: freePort(), gateway: freePort(), leaf: freePort(), monitor: freePort() };
  const leafPort = freePort();
  let isthmus: ServerProcess;
  let leaf: ServerProcess;

  beforeAll(async () => {
    if (whyNot !== undefined || findNatsServer("2.15") === undefined) return;
    const configuration = {
      server_name: "binary",
      listen: `127.0.0.1:${ports.client}`,
      http: `127.0.0.1:${ports.monitor}`,
      gateway: { name: "binary", listen: `127.0.0.1:${ports.gateway}` },
      leafnodes: { listen: `127.0.0.1:${ports.leaf}`, compression: "s2_best" },
    };
    writeFileSync(join(elsewhere, "isthmus.yaml"), JSON.stringify(configuration));
    const remote = `{ url: "nats-leaf://127.0.0.1:${ports.leaf}", compression: s2_best }`;
    writeFileSync(
      join(elsewhere, "leaf.conf"),
      `server_name: leaf\nlisten: "127.0.0.1:${leafPort}"\nleafnodes { remotes: [${remote}] }\n`,
    );
    const ready = /Server is ready/;
    const start = (name: string, command: string[]) =>
      ServerProcess.start({ name, command, cwd: elsewhere, ready });
    isthmus = await start("binary", command([binary, "-c", join(elsewhere, "isthmus.yaml")]));
    leaf = await start("leaf", [findNatsServer("2.15")!.path, "-c", "leaf.conf"]);
  });
  afterAll(async () => {
    await leaf?.stop();
    await isthmus?.stop();
  });

  test("reloads, for which it starts a thread from an embedded file", async () => {
    isthmus.signal("SIGHUP");
    await eventually(() => expect(isthmus.log).toMatch(/Reloaded configuration: no changes/), 20_000);
  });

  test("runs a load test, for which it starts itself", () => {
    const at = `127.0.0.1:${ports.client}`;
    const flags = ["--from", at, "--to", at, "--rate", "1", "--duration", "100ms"];
    const { stdout, stderr } = Bun.spawnSync(command([binary, "bench", ...flags]), { cwd: elsewhere });
    expect(`${stdout}${stderr}`).toContain("OK: each message arrived once and in order.");
  });

  const ask = (path: string) => fetch(`http://127.0.0.1:${ports.monitor}/${path}`);

  test("is healthy, and its leaf node connection is compressed", async () => {
    const health = await ask("healthz");
    expect([health.status, await health.json()]).toEqual([200, { status: "ok" }]);
    await eventually(async () => {
      const { leafs } = (await (await ask("leafz")).json()) as { leafs?: { compression?: string }[] };
      expect(leafs?.[0]?.compression).toBe("s2_fast");
    });
  });

  test("contains the same dashboard as the sources", async () => {
    const files = Object.entries(await buildDashboard());
    expect(files.map(([name]) => name).sort()).toEqual(["app.css", "app.js", "icon.svg", "index.html"]);
    for (const [name, text] of files) expect(await (await ask(`ui/${name}`)).text()).toBe(text);
    expect(await (await ask("ui/")).text()).toContain("app.js");
  });

  test("messages arrive over the compressed connection in both directions", async () => {
    const clients = [
      await connect({ servers: `127.0.0.1:${ports.client}` }),
      await connect({ servers: `127.0.0.1:${leafPort}` }),
    ] as const;
    try {
      for (const [from, to] of [clients, [clients[1], clients[0]]] as const) {
        const subject = unique("binary");
        const received = await collect(to, subject);
        await reaches(from, to);
        for (let i = 0; i < MESSAGES; i++) from.publish(subject, `${i} ${PAYLOAD}`);
        await received.has(MESSAGES);
        expect(received.texts[MESSAGES - 1]).toBe(`${MESSAGES - 1} ${PAYLOAD}`);
      }
    } finally {
      for (const client of clients) await client.close();
    }
    const metrics = await (await ask("metrics")).text();
    const bytesOf = (direction: string, side: string): number => {
      const lines = metrics
        .split("\n")
        .filter((line) => line.startsWith("isthmus_leaf_compression_bytes_total"));
      const chosen = lines.filter(
        (line) => line.includes(`side="${side}"`) && line.includes(`direction="${direction}"`),
      );
      return Number(chosen[0]?.split(" ").at(-1));
    };
    const isCompressed = (direction: string): boolean => {
      expect(bytesOf(direction, "plain")).toBeGreaterThan(MESSAGES * PAYLOAD.length);
      return bytesOf(direction, "wire") < bytesOf(direction, "plain") / 4;
    };
    expect([isCompressed("in"), isCompressed("out")]).toEqual([true, compresses]);
  });

  test("warns about what the machine is missing", () => {
    expect([NO_FAST_PATH, NO_SNAPPY].filter((text) => isthmus.log.includes(text))).toEqual([...warnings]);
  });

  test("stops cleanly", async () => {
    expect(await isthmus.stop()).toBe(0);
    await eventually(() => expect(isthmus.log).toContain("Server Exiting"));
    expect(isthmus.log).not.toContain("[ERR]");
  });
}
