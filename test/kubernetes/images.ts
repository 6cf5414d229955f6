// The images of the node, which has no registry: that of a release, and ones with NATS's programs.

import { cpSync, mkdirSync, mkdtempSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { $ } from "bun";
import { PRODUCT_VERSION } from "../../src/lib/version.ts";
import { findTool } from "../lab/tools/find.ts";
import { RELOADER, RELOADER_VERSION } from "../lab/tools/kubernetes.ts";
import { findNatsServer, REPO_ROOT } from "../lab/tools/nats-server.ts";

export const REGISTRY = "registry.example.com";
export const NATS_TAG = "2.15";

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
