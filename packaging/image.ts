// Builds the multi-platform container image as one archive, without a container engine or a base image. Its
// only layer holds the executable and Debian's C library. Source: OCI Image Format 1.1, image-layout.md.

import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { $ } from "bun";
import manifest from "../package.json";
import { PRODUCT_VERSION } from "../src/lib/version.ts";

const ROOT = join(import.meta.dir, "..");
const MEDIA = "application/vnd.oci.image";
const PROGRAM = "/usr/bin/isthmus";
const CONFIGURATION = "/etc/isthmus/appliance.yaml";
const STATE = "/var/lib/isthmus";

/** The executables' paths by architecture. Docker and Debian use the same architecture names. */
type Executables = ReadonlyMap<string, string>;

const SETTINGS = {
  User: "10001:10001",
  Entrypoint: [PROGRAM],
  Cmd: ["-c", CONFIGURATION],
  WorkingDir: "/etc/isthmus",
  // Bun would collect garbage every second, and each collection delays messages by 1 to 3 ms.
  Env: ["PATH=/usr/bin", "BUN_GC_TIMER_INTERVAL=10000", `STATE_DIRECTORY=${STATE}`],
  Volumes: { [STATE]: {} },
  Labels: {
    "org.opencontainers.image.title": manifest.name,
    "org.opencontainers.image.description": manifest.description,
    "org.opencontainers.image.licenses": manifest.license,
    "org.opencontainers.image.version": PRODUCT_VERSION,
  },
};

/** A shell hook that records the installed packages where vulnerability scanners look if dpkg is absent. */
const LIST_PACKAGES = `mkdir -p "$1/var/lib/dpkg/status.d" && for deb in "$1"/var/cache/apt/archives/*.deb; do
  dpkg-deb -f "$deb" >"$1/var/lib/dpkg/status.d/$(dpkg-deb -f "$deb" Package)"; done`;

/** Writes the archive into `folder` and returns its file name in a list. If mmdebstrap is not installed, it
 *  prints a warning and returns an empty list. Throws if a tool fails. */
export async function writeImage(executables: Executables, folder: string): Promise<string[]> {
  if (Bun.which("mmdebstrap") === null) {
    console.error("build: the image is left out, because mmdebstrap is not installed");
    return [];
  }
  const name = `isthmus-${PRODUCT_VERSION}-image.tar`;
  const scratch = mkdtempSync(join(tmpdir(), "isthmus-image-"));
  try {
    const layout = join(scratch, "layout");
    mkdirSync(join(layout, "blobs/sha256"), { recursive: true });
    const manifests: object[] = [];
    for (const [architecture, executable] of executables) {
      const tree = join(scratch, architecture);
      await writeTree(tree, architecture, executable);
      manifests.push(addPlatform(layout, architecture, await tarOf(tree)));
    }
    const annotations = {
      "org.opencontainers.image.ref.name": `isthmus:${PRODUCT_VERSION}`,
      // Kubernetes needs the fully qualified name to start an image that containerd has imported.
      "io.containerd.image.name": `docker.io/library/isthmus:${PRODUCT_VERSION}`,
    };
    const image = { ...addDocument(layout, "index", { manifests }), annotations };
    writeFileSync(join(layout, "index.json"), JSON.stringify({ schemaVersion: 2, manifests: [image] }));
    writeFileSync(join(layout, "oci-layout"), JSON.stringify({ imageLayoutVersion: "1.0.0" }));
    writeFileSync(join(folder, name), await tarOf(layout));
    return [name];
  } catch (error) {
    throw error instanceof $.ShellError ? new Error(`the image: ${error.stderr}`) : error;
  } finally {
    rmSync(scratch, { recursive: true });
  }
}

/** Creates the image's root file system. mmdebstrap verifies Debian's signatures and only unpacks the
 *  packages, so it needs neither root nor an emulator. */
async function writeTree(tree: string, architecture: string, executable: string): Promise<void> {
  const options = ["--variant=extract", "--mode=chrootless", "--skip=check/qemu,check/chrootless"];
  const content = [`--architectures=${architecture}`, "--include=libc6,libgcc-s1"];
  await $`mmdebstrap ${options} ${content} --extract-hook=${LIST_PACKAGES} bookworm ${tree}`.quiet();
  // Remove apt's configuration, which would reveal the build machine's mirror, and the unused character sets.
  await $`sh -c ${"rm -rf dev/* etc/* usr/lib/*/gconv var/cache var/log var/lib/apt var/lib/dpkg/status"}`.cwd(
    tree,
  );
  writeFileSync(join(tree, "etc/os-release"), 'ID=debian\nVERSION_ID="12"\n');
  cpSync(executable, join(tree, PROGRAM));
  cpSync(join(ROOT, "examples/sidecar.yaml"), join(tree, CONFIGURATION));
  cpSync(join(ROOT, "LICENSE"), join(tree, "usr/share/doc/isthmus/LICENSE"));
  await $`mkdir -p run/isthmus .${STATE} && chmod -R u=rwX,go=rX .`.cwd(tree);
  await $`chmod 1777 tmp run/isthmus .${STATE}`.cwd(tree);
}

async function tarOf(folder: string): Promise<Uint8Array<ArrayBuffer>> {
  const reproducible = ["--sort=name", "--mtime=@0", "--owner=0", "--group=0", "--numeric-owner"];
  return new Uint8Array(await $`tar -c ${reproducible} -C ${folder} .`.arrayBuffer());
}

/** Returns the descriptor of the platform's manifest. */
function addPlatform(layout: string, architecture: string, layer: Uint8Array<ArrayBuffer>): object {
  const platform = { os: "linux", architecture };
  const rootfs = { type: "layers", diff_ids: [digestOf(layer)] };
  const config = addBlob(layout, "config.v1+json", JSON.stringify({ ...platform, config: SETTINGS, rootfs }));
  const layers = [addBlob(layout, "layer.v1.tar+gzip", Bun.gzipSync(layer, { library: "libdeflate" }))];
  return { ...addDocument(layout, "manifest", { config, layers }), platform };
}

function addDocument(layout: string, kind: "index" | "manifest", fields: object): object {
  const type = `${kind}.v1+json`;
  return addBlob(
    layout,
    type,
    JSON.stringify({ schemaVersion: 2, mediaType: `${MEDIA}.${type}`, ...fields }),
  );
}

/** Returns the blob's descriptor. */
function addBlob(layout: string, type: string, content: string | Uint8Array): object {
  const digest = digestOf(content);
  writeFileSync(join(layout, "blobs", digest.replace(":", "/")), content);
  return { mediaType: `${MEDIA}.${type}`, digest, size: Buffer.byteLength(content) };
}

function digestOf(content: string | Uint8Array): string {
  return `sha256:${Bun.CryptoHasher.hash("sha256", content, "hex")}`;
}
