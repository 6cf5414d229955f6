// Servers with the configuration files of packaging/, each at a loopback address of its own. They find each
// other by the names in those files, which the hosts file has, and have certificates of
// packaging/certificates.sh.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RegionProblem, Statusz } from "../../../src/monitoring/api/shapes/statusz.ts";
import { findingsOf } from "../../../src/monitoring/api/status.ts";
import { whyNoCertificates } from "../certificates.ts";
import { startWithFile } from "../member.ts";
import type { ServerProcess } from "../process.ts";
import { whyNoMountNamespace } from "../skip.ts";
import { findNatsServer, REPO_ROOT, whyMissing } from "../tools/nats-server.ts";

interface Started {
  readonly isNats?: boolean;
  readonly config: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** Why deployments can't be started on this machine; undefined if they can. */
export function whyNoDeployment(): string | undefined {
  return whyNoMountNamespace() ?? whyNoCertificates() ?? whyMissing("2.15");
}

export class Deployment {
  readonly dir = mkdtempSync(join(tmpdir(), "isthmus-deployment-"));
  readonly #hosts = join(this.dir, "hosts");
  readonly #addresses: ReadonlyMap<string, string>;
  readonly #started = new Map<string, ServerProcess>();

  /** `names`: the servers, each with all names of its host after the first one, such as
   *  "east-0,gw-0.east". A name that begins with one of `regions` gets a certificate of that region. */
  constructor(names: readonly string[], regions: readonly string[] = []) {
    // Other test processes have other addresses, so that all can use the ports of the files.
    const network = [1 + Math.floor(Math.random() * 250), Math.floor(Math.random() * 250)].join(".");
    const servers = names.map((written) => written.split(","));
    this.#addresses = new Map(servers.map(([name], at) => [name!, `127.${network}.${at + 1}`]));
    const lines = servers.map((written) => `${this.addressOf(written[0]!)} ${written.join(" ")}\n`);
    writeFileSync(this.#hosts, `127.0.0.1 localhost\n${lines.join("")}`);
    const hosts = servers.map((written) => [...written, this.addressOf(written[0]!)].join(","));
    for (const [region, own] of Map.groupBy(hosts, (host) => regions.find((name) => host.startsWith(name)))) {
      const flags = region === undefined ? [] : ["--region", region];
      const command = [join(REPO_ROOT, "packaging/certificates.sh"), ...flags, this.#certificates, ...own];
      const made = Bun.spawnSync(command, { stderr: "pipe" });
      if (!made.success) throw new Error(`certificates.sh: ${made.stderr}`);
    }
  }

  get #certificates(): string {
    return join(this.dir, "certificates");
  }

  addressOf(name: string): string {
    return this.#addresses.get(name)!;
  }

  /** The folder with tls.crt, tls.key and ca.crt. */
  certificatesOf(name: string): string {
    return join(this.#certificates, name);
  }

  /** The text of a file, with paths and addresses of this machine in place of those in a container. */
  here(name: string, text: string): string {
    return text
      .replaceAll("/run/secrets/tls/", `${this.certificatesOf(name)}/`)
      .replaceAll("/run/isthmus/", `${this.dir}/${name}-`)
      .replaceAll(/\b(?:0\.0\.0\.0|127\.0\.0\.1):/g, `${this.addressOf(name)}:`);
  }

  async start(name: string, { isNats = false, config, env = {} }: Started): Promise<ServerProcess> {
    const file = join(this.dir, `${name}.${isNats ? "conf" : "yaml"}`);
    writeFileSync(file, this.here(name, config));
    const program = isNats
      ? [findNatsServer("2.15")!.path]
      : [process.execPath, join(REPO_ROOT, "src/main.ts"), "-a", this.addressOf(name)];
    const script = `mount --make-rprivate / && mount --bind ${this.#hosts} /etc/hosts && exec "$@"`;
    const variables = Object.entries(env).map(([key, value]) => `${key}=${value}`);
    const command = ["unshare", "--mount", "sh", "-c", script, "sh", "env", ...variables, ...program];
    const started = await startWithFile(command, file, name);
    this.#started.set(name, started);
    return started;
  }

  /** The problems and notices that a server, with monitoring at port 8222, knows of in any region. */
  async findingsAt(name: string): Promise<RegionProblem[]> {
    const response = await fetch(`http://${this.addressOf(name)}:8222/statusz`, { keepalive: false });
    return findingsOf((await response.json()) as Statusz);
  }

  async stop(name: string): Promise<void> {
    await this.#started.get(name)!.stop();
  }

  async close(): Promise<void> {
    await Promise.all([...this.#started.values()].map((each) => each.stop()));
    rmSync(this.dir, { recursive: true, force: true });
  }
}
