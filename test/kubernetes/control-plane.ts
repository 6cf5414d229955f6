// A real control plane of Kubernetes: etcd, the API server, and the controllers that the chart needs.

import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { ServerProcess } from "../lab/process.ts";
import { findHelm } from "../lab/tools/helm.ts";
import type { KUBERNETES_PROGRAMS } from "../lab/tools/kubernetes.ts";
import { findTool } from "../lab/tools/promtool.ts";
import { until } from "../lab/wait.ts";

/** The ports are fixed, because the network namespace is private. */
const SERVER = "https://127.0.0.1:6443";
const ETCD = "http://127.0.0.1:2379";
const TOKEN = "token-of-the-test";
const CONTROLLERS = ["statefulset", "endpointslice", "serviceaccount", "disruption", "garbagecollector"];
const START_MILLIS = 180_000;

export class ControlPlane {
  readonly #processes: ServerProcess[] = [];
  readonly #kubeconfig: string;

  constructor(private readonly dir: string) {
    this.#kubeconfig = this.#write("kubeconfig", {
      clusters: [{ name: "test", cluster: { server: SERVER, "insecure-skip-tls-verify": true } }],
      users: [{ name: "test", user: { token: TOKEN } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
      "current-context": "test",
    });
  }

  /** `address`: one of this namespace that is not on the loopback. */
  async start(address: string): Promise<void> {
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2_048 });
    const key = this.#write("accounts.key", String(privateKey.export({ type: "pkcs1", format: "pem" })));
    await this.#run("etcd", /ready to serve client requests/, {
      "data-dir": join(this.dir, "etcd"),
      "listen-client-urls": ETCD,
      "advertise-client-urls": ETCD,
    });
    await this.#run("kube-apiserver", /Serving securely/, {
      "etcd-servers": ETCD,
      "advertise-address": address,
      "cert-dir": join(this.dir, "api-server"),
      "token-auth-file": this.#write("tokens.csv", `${TOKEN},test,1,system:masters\n`),
      "service-account-issuer": SERVER,
      "service-account-key-file": key,
      "service-account-signing-key-file": key,
      "service-cluster-ip-range": "10.96.0.0/24",
    });
    await until(
      "the API server answers",
      () => this.request("GET", "/api/v1/namespaces/default"),
      START_MILLIS,
    );
    await this.#run("kube-controller-manager", /Caches are synced/, {
      kubeconfig: this.#kubeconfig,
      controllers: CONTROLLERS.join(),
      "leader-elect": "false",
      "secure-port": "0",
    });
  }

  /** Throws the API server's message unless the request succeeds. PATCH merges. */
  async request<T>(method: "GET" | "POST" | "PATCH" | "DELETE", path: string, body?: object): Promise<T> {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const response = await fetch(SERVER + path, {
      method,
      headers: { authorization: `Bearer ${TOKEN}`, "content-type": type },
      body: body === undefined ? null : JSON.stringify(body),
      tls: { rejectUnauthorized: false },
    });
    const answer = (await response.json()) as T & { message?: string };
    if (!response.ok) throw new Error(`${method} ${path}: ${answer.message}`);
    return answer;
  }

  async list<T>(path: string): Promise<T[]> {
    return (await this.request<{ items: T[] }>("GET", path)).items;
  }

  /** `out` has both outputs. */
  async helm(...args: string[]): Promise<{ code: number; out: string }> {
    const run = await Bun.$`${findHelm()} --kubeconfig ${this.#kubeconfig} ${args}`
      .env({ HOME: this.dir })
      .nothrow()
      .quiet();
    return { code: run.exitCode, out: `${run.stdout}${run.stderr}` };
  }

  async close(): Promise<void> {
    await Promise.all(this.#processes.map((each) => each.kill()));
  }

  async #run(name: (typeof KUBERNETES_PROGRAMS)[number], ready: RegExp, flags: Record<string, string>) {
    const command = [findTool(name)!, ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)];
    const launch = { name, command, cwd: this.dir, ready, readyWithinMillis: START_MILLIS };
    this.#processes.push(await ServerProcess.start(launch));
  }

  #write(name: string, content: string | object): string {
    const file = join(this.dir, name);
    writeFileSync(file, typeof content === "string" ? content : JSON.stringify(content), { mode: 0o600 });
    return file;
  }
}
