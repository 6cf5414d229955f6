// The programs of a Kubernetes node, on which `bun run test kubernetes` runs the charts.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { findTool } from "./find.ts";
import { CACHE_DIR } from "./nats-server.ts";

/** Packages of conda-forge. */
export const KUBERNETES_PACKAGES = [
  ...["server", "node", "client"].map((part) => `kubernetes-${part}=1.34`),
  "etcd",
  "coredns",
];
export const KUBERNETES_DIR = join(CACHE_DIR, `kubernetes-${Bun.hash.crc32(KUBERNETES_PACKAGES.join())}`);

/** The container runtime and the network of the node, from Debian. */
export const NODE_PACKAGES = "containerd,containernetworking-plugins,nftables,iproute2,mount,busybox-static";

/** NATS's chart runs it in each pod. */
export const RELOADER = "nats-server-config-reloader";
export const RELOADER_VERSION = "0.23.0";

/** Why Kubernetes can't run on this machine; undefined if it can. */
export function whyNoKubernetes(): string | undefined {
  const isThere = existsSync(KUBERNETES_DIR) && findTool(RELOADER) && findTool("mmdebstrap");
  return isThere ? undefined : "no Kubernetes; run: bun test/lab/tools/fetch.ts kubernetes";
}
