// The container of a pod as a plain process, with a network, a root folder, volumes and a user of its own.

import { chmodSync, chownSync, mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ConfigMap, Container, Pod, Probe, Secret, Volume } from "kubernetes-types/core/v1";
import { ServerProcess } from "../lab/process.ts";
import type { ControlPlane } from "./control-plane.ts";

/** Pods are joined to this bridge of the test's namespace, which has the address NODE. */
export const BRIDGE = "pods";
export const NODE = "10.1.0.1";

/** The entry point of the image. The image has nothing else but the C library. */
const ENTRYPOINT = "/usr/bin/isthmus";

export interface Machine {
  readonly api: ControlPlane;
  readonly dir: string;
  readonly executable: string;
  /** The address of each host name. */
  readonly hosts: Readonly<Record<string, string>>;
}

export class PodContainer {
  static #count = 1;
  readonly address = `10.1.0.${++PodContainer.#count}`;
  readonly spec: Container;
  process: ServerProcess | undefined;

  constructor(
    private readonly machine: Machine,
    private readonly pod: Pod,
  ) {
    this.spec = pod.spec!.containers[0]!;
  }

  async start(): Promise<void> {
    const { dir, executable, hosts } = this.machine;
    const root = mkdtempSync(join(dir, "root-"));
    chmodSync(root, 0o755);
    for (const folder of ["usr/bin", "etc", "proc", "dev", "lib", "lib64"])
      mkdirSync(join(root, folder), { recursive: true });
    writeFileSync(join(root, ENTRYPOINT), "");
    const names = Object.entries(hosts).map(([name, address]) => `${address} ${name}\n`);
    writeFileSync(join(root, "etc/hosts"), names.join(""));
    const mounts = [];
    for (const { name, mountPath } of this.spec.volumeMounts ?? []) {
      const volume = this.pod.spec!.volumes!.find((each) => each.name === name)!;
      mounts.push(...(await this.#fill(volume, join(root, mountPath))));
    }
    const outside = `veth${this.address.split(".")[3]}`;
    const script = [
      `ip link add eth0 type veth peer name ${outside} netns ${process.pid}`,
      `nsenter -t ${process.pid} -n ip link set ${outside} master ${BRIDGE} up`,
      `ip address add ${this.address}/16 dev eth0; ip link set eth0 up; ip link set lo up`,
      `mount --bind ${root} ${root}; mount --bind ${executable} ${root}${ENTRYPOINT}`,
      `for each in proc dev lib lib64; do [ ! -e /$each ] || mount --rbind /$each ${root}/$each; done`,
      ...mounts,
      this.spec.securityContext?.readOnlyRootFilesystem ? `mount -o remount,bind,ro ${root}` : "",
      `echo started; exec env -i "$@"`,
    ];
    const [user, group] = this.#ids;
    const variables = this.#variables;
    const args = [...(this.spec.command ?? [ENTRYPOINT]), ...(this.spec.args ?? [])];
    const command = [
      ...["unshare", "--net", "--mount", "sh", "-ec", script.join("\n"), "sh"],
      ...Object.entries(variables).map(([name, value]) => `${name}=${value}`),
      ...[Bun.which("unshare")!, `--root=${root}`, `--setuid=${user}`, `--setgid=${group}`],
      ...args.map((arg) => arg.replace(/\$\((\w+)\)/g, (whole, name) => variables[name] ?? whole)),
    ];
    const { namespace, name } = this.pod.metadata!;
    const launch = { name: `${namespace}/${name}`, command, cwd: dir, ready: /^started$/m };
    this.process = await ServerProcess.start(launch);
  }

  /** Like `kubectl exec`. `out` has both outputs. */
  async exec(...command: string[]): Promise<{ code: number; out: string }> {
    const [user, group] = this.#ids;
    const enter = ["-t", this.process!.pid, "--net", "--mount", "--root", "--wd", "-S", user, "-G", group];
    const run = await Bun.$`${Bun.which("nsenter")} ${enter} ${command}`
      .env({ PATH: "/usr/bin", ...this.#variables })
      .nothrow()
      .quiet();
    return { code: run.exitCode, out: `${run.stdout}${run.stderr}` };
  }

  /** Makes one attempt of an HTTP probe. Like the kubelet, it does not verify the certificate. */
  async passes({ httpGet, timeoutSeconds = 1 }: Probe): Promise<boolean> {
    const { scheme = "HTTP", port, path } = httpGet!;
    const number = this.spec.ports!.find(({ name }) => name === port)?.containerPort ?? port;
    const signal = AbortSignal.timeout(timeoutSeconds * 1_000);
    const options = { signal, keepalive: false, tls: { rejectUnauthorized: false } };
    return fetch(`${scheme}://${this.address}:${number}${path}`, options).then(
      ({ ok }) => ok,
      () => false,
    );
  }

  get #ids(): [user: number, group: number] {
    const { runAsUser = 0, runAsGroup = 0 } = this.pod.spec!.securityContext ?? {};
    return [runAsUser, runAsGroup];
  }

  get #variables(): Record<string, string> {
    const entries = (this.spec.env ?? []).map(({ name, value = "", valueFrom }) => {
      if (valueFrom === undefined) return [name, value];
      if (valueFrom.fieldRef?.fieldPath === "metadata.name") return [name, this.pod.metadata!.name];
      throw new Error(`the stand-in for the kubelet cannot find the value of ${name}`);
    });
    return Object.fromEntries(entries);
  }

  /** Writes the files of a volume, once. Returns the commands that mount it. */
  async #fill({ configMap, secret, emptyDir }: Volume, folder: string): Promise<string[]> {
    mkdirSync(folder, { recursive: true });
    if (emptyDir !== undefined)
      return [`mount -t tmpfs -o size=${String(emptyDir.sizeLimit).replace(/i$/, "")} tmpfs ${folder}`];
    const object = secret === undefined ? `configmaps/${configMap!.name}` : `secrets/${secret.secretName}`;
    const path = `/api/v1/namespaces/${this.pod.metadata!.namespace}/${object}`;
    const { data = {} } = await this.machine.api.request<ConfigMap | Secret>("GET", path);
    for (const [name, text] of Object.entries(data)) {
      const file = join(folder, name);
      writeFileSync(file, text, {
        encoding: secret ? "base64" : "utf8",
        mode: (secret ?? configMap)!.defaultMode,
      });
      chownSync(file, 0, this.pod.spec!.securityContext?.fsGroup ?? 0);
    }
    return [];
  }
}
