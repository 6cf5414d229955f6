// The files with which the tests run NATS's Helm chart.

import { join } from "node:path";
import { REPO_ROOT } from "./nats-server.ts";

/** NATS's own chart with its licence, Apache-2.0: `helm package` of helm/charts/nats in
 *  github.com/nats-io/k8s at 957650fb. No package registry has it. */
export const NATS_CHART = join(import.meta.dir, "nats-chart-2.14.2.tgz");

/** Our values for that chart. */
export const TUNNEL_VALUES = join(REPO_ROOT, "packaging/helm/nats-tunnel.yaml");
export const BOX_VALUES = join(REPO_ROOT, "packaging/helm/nats-box.yaml");
