// A real Kubernetes cluster of one node, in the private network namespace of a test. The test plays the
// cloud: it gives load balancers their addresses, which kube-proxy then serves.

import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { $ } from "bun";
import type { Pod, Service } from "kubernetes-types/core/v1";
import { whyNoCertificates } from "../lab/certificates.ts";
import { ServerProcess } from "../lab/process.ts";
import { whyNo } from "../lab/skip.ts";
import { debianRoot } from "../lab/systemd/debian-root.ts";
import { findTool } from "../lab/tools/find.ts";
import { KUBERNETES_DIR, NODE_PACKAGES, whyNoKubernetes } from "../lab/tools/kubernetes.ts";
import { REPO_ROOT, whyMissing } from "../lab/tools/nats-server.ts";
import { until } from "../lab/wait.ts";
import { writeImages } from "./images.ts";

/** The annotation of a load balancer that has its host name. */
export const HOST_NAME = "external-dns.alpha.kubernetes.io/hostname";
/** The addresses of `Cluster.hosts`. */
export const HOSTS_NETWORK = "10.1.1.0/24";
/** The node's own address, as in node.sh. */
export const NODE = "10.1.0.1";

const START_MILLIS = 180_000;
const CGROUPS = "/sys/fs/cgroup";

export function whyNoCluster(): string | undefined {
  if (process.env["ISTHMUS_TEST_OWN_NETWORK"] === undefined)
    return "it needs root, unshare and ip, and runs by `bun run test kubernetes`";
  return whyNoKubernetes() ?? whyNoCertificates() ?? whyMissing("2.15") ?? whyNo("helm", findTool("helm"));
}

export class Cluster {
  readonly dir = mkdtempSync(join(tmpdir(), "isthmus-kubernetes-"));
  /** The address of each host name of a load balancer. */
  readonly hosts: Readonly<Record<string, string>>;
  #node: ServerProcess | undefined;

  /** `names` end in example.com. */
  constructor(names: readonly string[]) {
    const addressOf = (at: number) => HOSTS_NETWORK.replace("0/24", `${at + 1}`);
    this.hosts = Object.fromEntries(names.map((name, at) => [name, addressOf(at)]));
  }

  async start(): Promise<void> {
    // Create the CA now, because the regions get their certificates at the same time.
    await $`${REPO_ROOT}/packaging/certificates.sh ${this.dir}/tls`;
    const debian = await debianRoot(NODE_PACKAGES);
    await writeImages(this.dir, join(debian, "usr/bin/busybox"));
    const lines = Object.entries(this.hosts).map(([name, address]) => `${address} ${name}\n`);
    writeFileSync(join(this.dir, "hosts"), lines.join(""));
    const unshare = ["unshare", "--pid", "--mount", "--uts", "--kill-child", "--mount-proc"];
    this.#node = await ServerProcess.start({
      name: "the node",
      command: [...unshare, join(import.meta.dir, "node.sh"), this.dir, debian, KUBERNETES_DIR],
      cwd: this.dir,
      ready: /the node is ready/,
      readyWithinMillis: START_MILLIS,
    }).catch(async (error) => {
      throw new Error(`${error.message}\n${await $`tail -n 5 *.log`.cwd(this.dir).nothrow().text()}`);
    });
  }

  /** Throws the API server's message unless the request succeeds. PATCH merges. */
  async request<T>(method: "GET" | "POST" | "PUT" | "PATCH", path: string, body?: object): Promise<T> {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const response = await fetch(`https://127.0.0.1:6443/api/v1/${path}`, {
      method,
      headers: { authorization: "Bearer secret", "content-type": type },
      body: body === undefined ? null : JSON.stringify(body),
      tls: { rejectUnauthorized: false },
    });
    const answer = (await response.json()) as T & { message?: string };
    if (!response.ok) throw new Error(`${method} ${path}: ${answer.message}`);
    return answer;
  }

  /** In the order of their names. */
  async pods(namespace: string): Promise<Pod[]> {
    return (await this.request<{ items: Pod[] }>("GET", `namespaces/${namespace}/pods`)).items;
  }

  kubectl(namespace: string, ...args: string[]) {
    return this.#run(join(KUBERNETES_DIR, "bin/kubectl"), "-n", namespace, ...args);
  }

  helm(namespace: string, ...args: string[]) {
    return this.#run(findTool("helm")!, "-n", namespace, ...args);
  }

  /** Runs commands of nftables on the node, and returns their output. Throws nft's error. */
  nft(commands: string): Promise<string> {
    return $`nsenter --target ${this.#node!.pid} --mount /usr/sbin/nft ${commands}`.text();
  }

  /** Creates or renews a secret with a certificate for these hosts, and returns the folder with its files.
   *  All have the same CA. */
  async certify(namespace: string, name: string, hosts: readonly string[]): Promise<string> {
    const owner = `${name}-${namespace}`;
    const folder = join(this.dir, "tls", owner);
    const isRenewal = existsSync(folder);
    rmSync(folder, { recursive: true, force: true });
    await $`${REPO_ROOT}/packaging/certificates.sh ${this.dir}/tls ${[owner, ...hosts].join()}`;
    const read = (file: string) => [file, readFileSync(join(folder, file), "utf8")];
    const stringData = Object.fromEntries(["tls.crt", "tls.key", "ca.crt"].map(read));
    const [path, secret] = [`namespaces/${namespace}/secrets`, { metadata: { name }, stringData }];
    await (isRenewal ? this.request("PUT", `${path}/${name}`, secret) : this.request("POST", path, secret));
    return folder;
  }

  /** Installs or upgrades a release, and waits for it. */
  async deploy(namespace: string, release: string, chart: string, values: object, timeout = "3m") {
    const file = join(this.dir, `${namespace}-${release}.json`);
    writeFileSync(file, JSON.stringify(values));
    const flags = ["--install", "--wait", "--timeout", timeout, "-f", file];
    return this.#asCloud(namespace, this.helm(namespace, "upgrade", release, chart, ...flags));
  }

  /** Runs a guide's commands in `dir`, until one fails. They may create load balancers in `namespace`. */
  shell(namespace: string, commands: string) {
    const path = [join(KUBERNETES_DIR, "bin"), dirname(findTool("helm")!), process.env["PATH"]].join(":");
    return this.#asCloud(namespace, this.#run("env", "-C", this.dir, `PATH=${path}`, "sh", "-ec", commands));
  }

  /** The pods, events and latest log lines of a namespace, to explain a failure. */
  async report(namespace: string): Promise<string> {
    const state = await this.kubectl(namespace, "get", "pods,events", "--output=wide");
    const flags = ["--all-containers", "--prefix", "--ignore-errors", "--tail=30"];
    const logs = await this.kubectl(namespace, "logs", "--selector=app.kubernetes.io/name", ...flags);
    return `--- ${namespace}:\n${state.out}${logs.out}`;
  }

  async close(): Promise<void> {
    await this.#node?.kill();
    // All else ends with the namespaces.
    const tasks = join(this.dir, "containerd/io.containerd.runtime.v2.task/k8s.io");
    for (const id of existsSync(tasks) ? readdirSync(tasks) : [])
      for (const hierarchy of ["", ...readdirSync(CGROUPS)]) {
        const cgroup = join(CGROUPS, hierarchy, "k8s.io", id);
        if (existsSync(cgroup)) await until(`${cgroup} is empty`, () => rmdirSync(cgroup) ?? true);
      }
    rmSync(this.dir, { recursive: true });
  }

  /** Gives the load balancers of a namespace their addresses while `work` lasts. */
  async #asCloud<T>(namespace: string, work: Promise<T>): Promise<T> {
    while (Bun.peek.status(work) === "pending") {
      await this.#assignAddresses(namespace);
      await Bun.sleep(500);
    }
    return work;
  }

  async #assignAddresses(namespace: string): Promise<void> {
    const path = `namespaces/${namespace}/services`;
    for (const { metadata, status } of (await this.request<{ items: Service[] }>("GET", path)).items) {
      const ip = this.hosts[metadata!.annotations?.[HOST_NAME] ?? ""];
      if (ip === undefined || status?.loadBalancer?.ingress !== undefined) continue;
      const assigned = { status: { loadBalancer: { ingress: [{ ip }] } } };
      await this.request("PATCH", `${path}/${metadata!.name}/status`, assigned);
    }
  }

  /** `out` has both outputs. */
  async #run(...command: string[]): Promise<{ code: number; out: string }> {
    const env = { HOME: this.dir, KUBECONFIG: join(this.dir, "kubeconfig") };
    const run = await $`${command}`.env(env).nothrow().quiet();
    return { code: run.exitCode, out: `${run.stdout}${run.stderr}` };
  }
}
