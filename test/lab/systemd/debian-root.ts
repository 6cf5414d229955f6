// The files of a minimal Debian with systemd, which mmdebstrap writes into the cache once.

import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { $ } from "bun";
import { CACHE_DIR } from "../tools/nats-server.ts";

const SUITE = "bookworm";

/** The root has its own systemd-nspawn, so that this machine needs none. install.sh and certificates.sh need
 *  the last two. */
const PACKAGES = "systemd,dbus,systemd-container,iproute2,rpm,openssl,patch";

/** Returns the folder. The first call takes a minute, and throws the error of apt or mmdebstrap. */
export async function debianRoot(): Promise<string> {
  const root = join(CACHE_DIR, `debian-${SUITE}`);
  if (existsSync(root)) return root;
  mkdirSync(CACHE_DIR, { recursive: true });
  const scratch = mkdtempSync(join(CACHE_DIR, "fetch-"));
  try {
    const mmdebstrap = Bun.which("mmdebstrap") ?? (await unpackMmdebstrap(scratch));
    const options = ["--quiet", "--variant=apt", `--include=${PACKAGES}`];
    await $`unshare --mount ${mmdebstrap} ${options} ${SUITE} ${scratch}/root`;
    renameSync(join(scratch, "root"), root);
    return root;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** It is a Perl script, which runs without being installed. */
async function unpackMmdebstrap(scratch: string): Promise<string> {
  const apt = ["apt-get", "-o", `Dir::State::Lists=${scratch}`, "-o", `Dir::Cache=${scratch}`];
  await $`${apt} update && ${apt} download mmdebstrap && dpkg -x *.deb unpacked`.cwd(scratch).quiet();
  return join(scratch, "unpacked/usr/bin/mmdebstrap");
}
