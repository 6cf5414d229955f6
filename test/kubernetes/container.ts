// The container of a pod as a plain process, with a network, a root folder, volumes and a user of its own.

import { chmodSync, chownSync, mkdirSync, mkdtempSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ConfigMap, Container, Pod, Probe, Secret, Volume } from "kubernetes-types/core/v1";
import { ServerProcess } from "../lab/process.ts";
import { findNatsServer } from "../lab/tools/nats-server.ts";
import type { ControlPlane } from "./control-plane.ts";

/** Pods are joined to this bridge of the test's namespace, which has the address NODE. */
export const BRIDGE = "pods";
export const NODE = "10.1.0.1";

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
  readonly #root: string;

  constructor(
    private readonly machine: Machine,
    private readonly pod: Pod,
  ) {
    this.spec = pod.spec!.containers[0]!;
    this.#root = mkdtempSync(join(machine.dir, "root-"));
    chmodSync(this.#root, 0o755);
    for (const folder of ["usr/bin", "etc", "proc", "dev", "lib", "lib64"])
      mkdirSync(join(this.#root, folder), { recursive: true });
  }

  /** Stands in for DNS: the container resolves the machine's hosts, and the names of these pods. */
  resolve(pods: Iterable<PodContainer>): void {
    const lines = Object.entries(this.machine.hosts).map(([name, address]) => `${address} ${name}\n`);
    for (const { address, pod } of pods) {
      const { namespace } = pod.metadata!;
      const name = `${pod.spec!.hostname}.${pod.spec!.subdomain}`;
      const short = namespace === this.pod.metadata!.namespace ? name : "";
      lines.push(`${address} ${name}.${namespace}.svc ${short}\n`);
    }
    const file = join(this.#root, "etc/hosts");
    writeFileSync(`${file}.new`, lines.join(""));
    renameSync(`${file}.new`, file);
  }

  /** An image has nothing but its entry point and the C library. */
  async start(): Promise<void> {
    const { dir } = this.machine;
    const root = this.#root;
    const isNats = this.spec.image!.startsWith("nats:");
    const executable = isNats ? findNatsServer("2.15")!.path : this.machine.executable;
    const entryPoint = `/usr/bin/${isNats ? "nats-server" : "isthmus"}`;
    writeFileSync(join(root, entryPoint), "");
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
      `mount --bind ${root} ${root}; mount --bind ${executable} ${root}${entryPoint}`,
      `for each in proc dev lib lib64; do [ ! -e /$each ] || mount --rbind /$each ${root}/$each; done`,
      ...mounts,
      this.spec.securityContext?.readOnlyRootFilesystem ? `mount -o remount,bind,ro ${root}` : "",
      `echo started; exec env -i "$@"`,
    ];
    const [user, group] = this.#ids;
    const variables = this.#variables;
    const args = [...(this.spec.command ?? [entryPoint]), ...(this.spec.args ?? [])];
    const command = [
      ...["unshare", "--net", "--mount", "sh", "-ec", script.join("\n"), "sh"],
      ...Object.entries(variables).map(([name, value]) => `${name}=${value}`),
      ...[Bun.which("unshare")!, `--root=${root}`, `--setuid=${user}`, `--setgid=${group}`],
      ...args.map((arg) => expand(arg, variables)),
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
    const variables: Record<string, string> = {};
    for (const { name, value = "", valueFrom } of this.spec.env ?? []) {
      if (valueFrom === undefined) variables[name] = expand(value, variables);
      else if (valueFrom.fieldRef?.fieldPath === "metadata.name") variables[name] = this.pod.metadata!.name!;
      else throw new Error(`the stand-in for the kubelet cannot find the value of ${name}`);
    }
    return variables;
  }

  /** Writes the files of a volume, once. Returns the commands that mount it. */
  async #fill(volume: Volume, folder: string): Promise<string[]> {
    const { configMap, secret, emptyDir, persistentVolumeClaim, projected } = volume;
    mkdirSync(folder, { recursive: true });
    // The token of the service account, which no container reads.
    if (projected !== undefined) return [];
    if (emptyDir !== undefined)
      return [
        `mount -t tmpfs -o size=${String(emptyDir.sizeLimit ?? "1Mi").replace(/i$/, "")} tmpfs ${folder}`,
      ];
    if (persistentVolumeClaim !== undefined) {
      const kept = join(
        this.machine.dir,
        "claims",
        this.pod.metadata!.namespace!,
        persistentVolumeClaim.claimName,
      );
      return [`mkdir -p ${kept}; mount --bind ${kept} ${folder}`];
    }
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

/** Replaces each `$(NAME)`. */
function expand(text: string, variables: Readonly<Record<string, string>>): string {
  return text.replace(/\$\((\w+)\)/g, (whole, name) => variables[name] ?? whole);
}
