// A Kubernetes cluster in the private network namespace of a test: a real control plane, and stand-ins for
// the kubelet and the load balancers.

import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { whyNoCertificates } from "../lab/certificates.ts";
import { findHelm } from "../lab/tools/helm.ts";
import { whyNoKubernetes } from "../lab/tools/kubernetes.ts";
import { REPO_ROOT, whyMissing } from "../lab/tools/nats-server.ts";
import { BRIDGE, NODE } from "./container.ts";
import { ControlPlane } from "./control-plane.ts";
import { Kubelet } from "./kubelet.ts";
import { LoadBalancers } from "./load-balancers.ts";

export const CHART = join(REPO_ROOT, "packaging/helm/isthmus");

const SYNC_MILLIS = 250;

export function whyNoCluster(): string | undefined {
  if (process.env["ISTHMUS_TEST_OWN_NETWORK"] === undefined)
    return "it needs root, unshare and ip, and runs by `bun run test kubernetes`";
  return (
    whyNoKubernetes() ?? whyNoCertificates() ?? whyMissing("2.15") ?? (findHelm() ? undefined : "no helm")
  );
}

export class Cluster {
  readonly dir = mkdtempSync(join(tmpdir(), "isthmus-kubernetes-"));
  readonly api = new ControlPlane(this.dir);
  /** The address of each host name outside the pods. */
  readonly hosts: Readonly<Record<string, string>>;
  readonly kubelet: Kubelet;
  readonly balancers: LoadBalancers;
  #isOver = false;
  #syncing: Promise<void> | undefined;

  constructor(names: readonly string[]) {
    this.hosts = Object.fromEntries(names.map((name, at) => [name, `10.1.1.${at + 1}`]));
    const executable = process.env["ISTHMUS_TEST_EXECUTABLE"] ?? "";
    const machine = { api: this.api, dir: this.dir, executable, hosts: this.hosts };
    this.kubelet = new Kubelet(machine);
    this.balancers = new LoadBalancers(machine);
  }

  async start(): Promise<void> {
    chmodSync(this.dir, 0o755);
    await Bun.$`ip link set lo up && ip link add ${BRIDGE} address 02:00:00:00:00:01 up type bridge`;
    for (const address of [NODE, ...Object.values(this.hosts)])
      await Bun.$`ip address add ${address}/16 dev ${BRIDGE}`;
    await this.api.start(NODE);
    this.#syncing = this.#sync();
  }

  /** Creates a secret with a certificate for these hosts. All have the same CA. */
  async certify(namespace: string, name: string, hosts: readonly string[]): Promise<void> {
    const owner = `${name}-${namespace}`;
    await Bun.$`${REPO_ROOT}/packaging/certificates.sh ${this.dir}/tls ${[owner, ...hosts].join()}`;
    const read = (file: string) => [file, readFileSync(join(this.dir, "tls", owner, file), "utf8")];
    const stringData = Object.fromEntries(["tls.crt", "tls.key", "ca.crt"].map(read));
    const path = `/api/v1/namespaces/${namespace}/secrets`;
    await this.api.request("POST", path, { metadata: { name }, stringData });
  }

  /** Installs or upgrades a release, and waits for it. Later values replace earlier ones. */
  deploy(namespace: string, release: string, chart: string, values: readonly object[], timeout = "3m") {
    const files = values.flatMap((each, at) => {
      const file = join(this.dir, `${namespace}-${release}-${at}.json`);
      writeFileSync(file, JSON.stringify(each));
      return ["-f", file];
    });
    const flags = ["--install", "-n", namespace, "--wait", "--timeout", timeout];
    return this.api.helm("upgrade", release, chart, ...flags, ...files);
  }

  async close(): Promise<void> {
    this.#isOver = true;
    try {
      await this.#syncing;
    } finally {
      this.balancers.close();
      await this.kubelet.close();
      await this.api.close();
      rmSync(this.dir, { recursive: true });
    }
  }

  async #sync(): Promise<void> {
    for (; !this.#isOver; await Bun.sleep(SYNC_MILLIS))
      await Promise.all([this.kubelet.sync(), this.balancers.sync()]);
  }
}
