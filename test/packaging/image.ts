// Unpacks the image of a release, and runs it as a container engine would.

import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { $ } from "bun";

interface Descriptor {
  readonly digest: string;
  readonly size: number;
  readonly platform?: { readonly architecture: string };
}

export interface Image {
  readonly root: string;
  readonly config: { readonly User: string; readonly Entrypoint: string[]; readonly Cmd: string[] };
}

/** Unpacks one platform into `folder`. Throws if a digest or a size is wrong. */
export async function unpackImage(archive: string, architecture: string, folder: string): Promise<Image> {
  const root = join(folder, "root");
  mkdirSync(root, { recursive: true });
  await $`tar -xf ${archive} -C ${folder}`;
  const digestOf = (bytes: Uint8Array): string => `sha256:${Bun.CryptoHasher.hash("sha256", bytes, "hex")}`;
  const blob = ({ digest, size }: Descriptor) => {
    const bytes = readFileSync(join(folder, "blobs", digest.replace(":", "/")));
    if (digestOf(bytes) !== digest || bytes.length !== size) throw new Error(`${digest} has another content`);
    return bytes;
  };
  const read = (descriptor: Descriptor) => JSON.parse(`${blob(descriptor)}`);
  const { manifests } = read((await Bun.file(join(folder, "index.json")).json()).manifests[0]);
  const manifest = read(manifests.find((each: Descriptor) => each.platform?.architecture === architecture));
  const { config, rootfs } = read(manifest.config);
  const layer = Bun.gunzipSync(blob(manifest.layers[0]));
  if (digestOf(layer) !== rootfs.diff_ids[0]) throw new Error("the layer is not that of the configuration");
  await $`tar -xp -C ${root} < ${layer}`;
  return { root, config };
}

/** The image's own command, as its user, in a read-only root with the volumes that the chart mounts, and
 *  with a network of its own. Needs root. */
export function runCommand({ root, config }: Image): string[] {
  const steps = [
    `mount --make-rprivate / && mount --bind ${root} ${root} && cd ${root}`,
    "mkdir -p proc && mount -t proc proc proc && mount --rbind /dev dev",
    "mount -t tmpfs tmp tmp && mount -t tmpfs run run/isthmus",
    "mount -t tmpfs state var/lib/isthmus && mount -o remount,bind,ro .",
    `ip link set lo up && exec chroot --userspec=${config.User} . "$@"`,
  ];
  const words = [...config.Entrypoint, ...config.Cmd];
  return ["unshare", "--mount", "--net", "sh", "-c", steps.join(" && "), "sh", ...words];
}

/** Another command in the container of this process. */
export function execCommand({ config }: Image, pid: number, ...words: string[]): string[] {
  const user = config.User.split(":")[0]!;
  const enter = ["nsenter", `--target=${pid}`, "--mount", "--net", "--root", `--setuid=${user}`];
  return [...enter, ...config.Entrypoint, ...words];
}
