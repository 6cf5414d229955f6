// The control plane of Kubernetes, against which `bun run test kubernetes` runs the chart.

import { findTool } from "./promtool.ts";

/** Packages of conda-forge. Its programs are linked statically. */
export const KUBERNETES_PACKAGES = ["kubernetes-server=1.34", "etcd"];
export const KUBERNETES_PROGRAMS = ["etcd", "kube-apiserver", "kube-controller-manager"] as const;

/** Why Kubernetes can't run on this machine; undefined if it can. */
export function whyNoKubernetes(): string | undefined {
  const missing = KUBERNETES_PROGRAMS.find((name) => findTool(name) === undefined);
  return missing && `no ${missing} in PATH or .cache; run: bun test/lab/tools/fetch.ts kubernetes`;
}
