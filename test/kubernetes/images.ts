// The images of the node, which has no registry: that of a release, and ones with NATS's programs.

import { cpSync, mkdirSync, mkdtempSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { $ } from "bun";
import { PRODUCT_VERSION } from "../../src/lib/version.ts";
import { findTool } from "../lab/tools/find.ts";
import { RELOADER, RELOADER_VERSION } from "../lab/tools/kubernetes.ts";
import { findNatsServer, REPO_ROOT } from "../lab/tools/nats-server.ts";

export const REGISTRY = "registry.example.com";
export const NATS_TAG = "2.15";
export const NEXT_VERSION = "next";
export const EXPORTER = "prometheus-nats-exporter";
/** The tag that the chart asks for. The program has the version of the other tests. */
const EXPORTER_TAG = "0.20.1";

const ARCHITECTURE = process.arch === "x64" ? "amd64" : process.arch;

/** Writes `dir`/images/NAME.tar for each image. `busybox` is linked statically. */
export async function writeImages(dir: string, busybox: string): Promise<void> {
  const folder = join(dir, "images", REGISTRY);
  mkdirSync(join(folder, "natsio"), { recursive: true });
  await writeRelease(folder);
  const images = {
    "pause:test": [{ sleep: busybox }, "sleep", "infinity"],
    [`nats:${NATS_TAG}`]: [{ "nats-server": findNatsServer("2.15")!.path, busybox }, "nats-server"],
    [`natsio/${RELOADER}:${RELOADER_VERSION}`]: [{ reloader: findTool(RELOADER)! }, "reloader"],
  } as const;
  for (const [name, [programs, ...command]] of Object.entries(images))
    await writeArchive(join(folder, `${name}.tar`), mkdtempSync(join(dir, "image-")), programs, command);
}

/** Adds what a release of gateway boxes needs to the images of `writeImages`: the reloader and the exporter
 *  under the names that NATS's chart uses by default, and Isthmus as the version `NEXT_VERSION`. */
export async function writeBoxImages(dir: string): Promise<void> {
  const [own, natsio] = [join(dir, "images", REGISTRY), join(dir, "images/docker.io/natsio")];
  for (const folder of [own, natsio]) mkdirSync(folder, { recursive: true });
  symlinkSync(`isthmus:${PRODUCT_VERSION}.tar`, join(own, `isthmus:${NEXT_VERSION}.tar`));
  const reloader = `${RELOADER}:${RELOADER_VERSION}.tar`;
  symlinkSync(join(own, "natsio", reloader), join(natsio, reloader));
  const [file, scratch] = [join(natsio, `${EXPORTER}:${EXPORTER_TAG}.tar`), mkdtempSync(join(dir, "image-"))];
  await writeArchive(file, scratch, { exporter: findTool(EXPORTER)! }, ["exporter"]);
}

/** It downloads Debian's C library, so it runs in the network of the runner. */
async function writeRelease(folder: string): Promise<void> {
  const executables = JSON.stringify([[ARCHITECTURE, process.env["ISTHMUS_TEST_EXECUTABLE"]]]);
  const script = `await (await import("./packaging/image.ts")).writeImage(new Map(${executables}), "${folder}")`;
  const PATH = `${process.env["PATH"]}:${dirname(findTool("mmdebstrap")!)}`;
  await $`nsenter --target ${process.ppid} --net ${process.execPath} -e ${script}`
    .cwd(REPO_ROOT)
    .env({ ...process.env, PATH });
  renameSync(
    join(folder, `isthmus-${PRODUCT_VERSION}-image.tar`),
    join(folder, `isthmus:${PRODUCT_VERSION}.tar`),
  );
}

/** In the format of `docker save`. As in NATS's images, the user is root. */
async function writeArchive(file: string, scratch: string, programs: object, command: readonly string[]) {
  for (const [name, path] of Object.entries(programs)) cpSync(path, join(scratch, "bin", name));
  const layer = await $`tar -c bin`.cwd(scratch).arrayBuffer();
  const files = {
    "layer.tar": new Uint8Array(layer),
    "config.json": JSON.stringify({
      os: "linux",
      architecture: ARCHITECTURE,
      config: { Env: ["PATH=/bin"], Entrypoint: command },
      rootfs: { type: "layers", diff_ids: [`sha256:${Bun.CryptoHasher.hash("sha256", layer, "hex")}`] },
    }),
    "manifest.json": JSON.stringify([{ Config: "config.json", Layers: ["layer.tar"] }]),
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(scratch, name), content);
  await $`tar -cf ${file} ${Object.keys(files)}`.cwd(scratch);
}
