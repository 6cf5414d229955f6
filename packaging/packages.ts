// Builds the .deb and .rpm packages. It copies their files into a tree and runs dpkg-deb or rpmbuild on it.

import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { $ } from "bun";
import { PRODUCT_VERSION } from "../src/lib/version.ts";
import { componentList } from "./components.ts";

const ROOT = join(import.meta.dir, "..");
const DOC = "usr/share/doc/isthmus";
const SHARE = "usr/share/isthmus";

/** Maps Debian's architecture names to RPM's. */
const ARCHITECTURES = { amd64: "x86_64", arm64: "aarch64" } as const;
export type Architecture = keyof typeof ARCHITECTURES;

/** Maps each path in the package to its source in the repository. */
type Files = Readonly<Record<string, string>>;

const DOCUMENTS = ["README.md", "explanation", "how-to", "images", "reference", "tutorials"].map(
  (name) => `docs/${name}`,
);
const EXAMPLES = ["appliance.yaml", "examples/sidecar.yaml", "examples/west.yaml"];
const SHARED = ["certificates.sh", "compose/alerts.yaml", "grafana"];
const UNITS = ["isthmus", "isthmus@", "isthmus-tunnel@", "isthmus-tunnel-start@", "isthmus-tunnel-watch@"];

const COMMON: Files = {
  // The example box would accept any local client without a login, and take the ports of a nats-server.
  "etc/isthmus/appliance.yaml": "examples/sidecar.yaml",
  "usr/lib/isthmus/tunnel-supervisor": "packaging/tunnel-supervisor",
  ...Object.fromEntries(
    UNITS.map((name) => [`usr/lib/systemd/system/${name}.service`, `packaging/${name}.service`]),
  ),
  "usr/share/bash-completion/completions/isthmus": "packaging/completion/isthmus.bash",
  "usr/share/fish/vendor_completions.d/isthmus.fish": "packaging/completion/isthmus.fish",
  ...Object.fromEntries(SHARED.map((path) => [`${SHARE}/${path}`, `packaging/${path}`])),
  ...Object.fromEntries(
    ["README.md", "CHANGELOG.md", "SECURITY.md", ...DOCUMENTS, ...EXAMPLES].map((path) => [
      `${DOC}/${path}`,
      path,
    ]),
  ),
};

interface Format {
  readonly tool: string;
  readonly files: Files;
  /** Writes the package into `folder`, and returns its name. The parent of `tree` is for temporary files. */
  pack(tree: string, architecture: Architecture, folder: string): Promise<string>;
}

const FORMATS: readonly Format[] = [
  {
    tool: "dpkg-deb",
    files: {
      "etc/needrestart/conf.d/isthmus.conf": "packaging/needrestart.conf",
      "usr/share/zsh/vendor-completions/_isthmus": "packaging/completion/_isthmus",
      [`${DOC}/copyright`]: "packaging/copyright",
      DEBIAN: "packaging/deb",
    },
    pack: packDeb,
  },
  {
    tool: "rpmbuild",
    files: {
      "usr/share/zsh/site-functions/_isthmus": "packaging/completion/_isthmus",
      "usr/share/licenses/isthmus/LICENSE": "LICENSE",
    },
    pack: packRpm,
  },
];

/** Writes the packages for one executable into `folder` and returns their file names. A format whose tool is
 *  not installed is skipped with a warning. Throws if a tool fails. */
export async function writePackages(
  executable: string,
  architecture: Architecture,
  folder: string,
): Promise<string[]> {
  const names = FORMATS.map(async ({ tool, files, pack }) => {
    if (Bun.which(tool) === null) {
      console.error(`build: a package for ${architecture} is left out, because ${tool} is not installed`);
      return [];
    }
    const scratch = mkdtempSync(join(tmpdir(), "isthmus-package-"));
    try {
      const tree = join(scratch, "tree");
      await writeTree(tree, { ...COMMON, ...files, "usr/bin/isthmus": executable });
      return [await pack(tree, architecture, folder)];
    } catch (error) {
      throw error instanceof $.ShellError ? new Error(`${tool}: ${error.stderr}`) : error;
    } finally {
      rmSync(scratch, { recursive: true });
    }
  });
  return (await Promise.all(names)).flat();
}

async function writeTree(tree: string, files: Files): Promise<void> {
  for (const [path, source] of Object.entries(files))
    cpSync(resolve(ROOT, source), join(tree, path), { recursive: true });
  writeFileSync(join(tree, DOC, "isthmus.cdx.json"), JSON.stringify(componentList(), null, 2));
  // The documentation's relative links point to this path.
  symlinkSync("../../isthmus", join(tree, DOC, "packaging"));
  await $`chmod -R u=rwX,go=rX ${tree}`.quiet();
}

async function packDeb(tree: string, architecture: Architecture, folder: string): Promise<string> {
  const name = `isthmus_${PRODUCT_VERSION}_${architecture}.deb`;
  const control = join(tree, "DEBIAN/control");
  const text = readFileSync(control, "utf8")
    .replace("@VERSION@", PRODUCT_VERSION)
    .replace("@ARCHITECTURE@", architecture)
    .replace("@KIBIBYTES@", `${Number.parseInt(await $`du -sk ${tree}`.text(), 10)}`);
  writeFileSync(control, text);
  await $`sh -c ${"find usr -type f -exec md5sum {} + >DEBIAN/md5sums; chmod 644 DEBIAN/md5sums"}`
    .cwd(tree)
    .quiet();
  // Every dpkg reads gzip, and xz would take a minute.
  await $`dpkg-deb --build --root-owner-group -Zgzip -z6 ${tree} ${join(folder, name)}`.quiet();
  return name;
}

async function packRpm(tree: string, architecture: Architecture, folder: string): Promise<string> {
  const target = ARCHITECTURES[architecture];
  const name = `isthmus-${PRODUCT_VERSION}-1.${target}.rpm`;
  const macros = {
    version: PRODUCT_VERSION,
    tree,
    _topdir: `${tree}.rpm`,
    _rpmdir: folder,
    _rpmfilename: name,
  };
  const defines = Object.entries(macros).flatMap((macro) => ["--define", macro.join(" ")]);
  await $`rpmbuild -bb --target ${target}-linux ${defines} ${ROOT}/packaging/isthmus.spec`.quiet();
  return name;
}
