// The files of a minimal Debian, by default with systemd, which mmdebstrap writes into the cache once.

import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { $ } from "bun";
import { findTool } from "../tools/find.ts";
import { CACHE_DIR } from "../tools/nats-server.ts";

const SUITE = "bookworm";

/** The root has its own systemd-nspawn, so that this machine needs none. The units of NATS need the `kill` of
 *  procps, certificates.sh needs openssl, and the tests use curl. */
const PACKAGES = "systemd,dbus,systemd-container,iproute2,rpm,procps,openssl,curl";

/** Adds Debian's own nats-server, which starts with the machine, and a firewall. */
export const WITH_NATS_SERVER = `${PACKAGES},nftables,nats-server`;

/** Returns the folder. The first call takes a minute, and throws the error of apt or mmdebstrap. */
export async function debianRoot(packages = PACKAGES): Promise<string> {
  const root = join(CACHE_DIR, `debian-${SUITE}-${Bun.hash.crc32(packages)}`);
  if (existsSync(root)) return root;
  const mmdebstrap = findTool("mmdebstrap");
  if (mmdebstrap === undefined) throw new Error("no mmdebstrap; run: bun test/lab/tools/fetch.ts mmdebstrap");
  mkdirSync(CACHE_DIR, { recursive: true });
  const scratch = mkdtempSync(join(CACHE_DIR, "fetch-"));
  try {
    const options = ["--quiet", "--variant=apt", `--include=${packages}`];
    await $`unshare --mount ${mmdebstrap} ${options} ${SUITE} ${scratch}/root`;
    renameSync(join(scratch, "root"), root);
    return root;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
