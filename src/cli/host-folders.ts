// Lays out the folder that `isthmus import --sidecar` writes for each host. A folder links to the region's
// files and to the host's certificate, so it stays current when those are edited or renewed.

import { existsSync, lstatSync, mkdirSync, readdirSync, realpathSync, symlinkSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import type { ClusterFile } from "../config/nats-conf/cluster-file.ts";
import { CLUSTER_CA, CLUSTER_TLS } from "../config/nats-conf/sidecar.ts";
import { restartScript, stagedName } from "../config/nats-conf/sidecar-restart.ts";
import { withoutBrackets } from "../lib/host-name.ts";
import { DEFAULT_FILE } from "./check.ts";

/** The subfolder of a nats-server's folder that holds restart.sh and both versions of each changed file. */
const SETUP = "sidecar-setup";

/** Files that the operator or users.sh adds to the shared folder after the import. */
const LATER_FILES = ["creds", "inspect.creds", CLUSTER_CA];

export class HostFolders {
  /** The folder with the files that all sidecars of the region share. */
  readonly shared: string;
  readonly folders: string[] = [];
  /** The text of each file that is not a link, by path. */
  readonly files = new Map<string, string>();
  /** The resolved path of the first missing certificate, key or password, by the folder that needs it. */
  readonly missing = new Map<string, string>();
  /** The target of each link, by path. */
  readonly #links = new Map<string, string>();

  /** `certificates` is a folder with the layout that certificates.sh creates. */
  constructor(
    private readonly output: string,
    private readonly certificates: string,
  ) {
    this.shared = join(output, "sidecar");
  }

  /** Plans the contents of /etc/isthmus for a sidecar whose configuration is `yaml`. */
  addSidecar(host: string, yaml: string): void {
    const folder = this.#addFolder(host, "isthmus");
    const isUsed = (name: string) => yaml.includes(name);
    const present = existsSync(this.shared) ? readdirSync(this.shared).filter(isUsed) : [];
    const expected = LATER_FILES.filter((name) => new RegExp(`: ${name}/?$`, "m").test(yaml));
    for (const name of [DEFAULT_FILE, ...present, ...expected].filter((each) => each !== "tls"))
      this.#links.set(join(folder, name), join(this.shared, name));
    const usedOf = (...names: string[]) => names.filter((name) => isUsed(`tls/${name}`));
    this.#addCertificate(join(folder, "tls"), host, usedOf("tls.crt", "tls.key", "ca.crt", "region.crt"));
    for (const name of usedOf("password", "other-password"))
      this.#require(join(folder, "tls", name), join(this.certificates, "password"));
  }

  /** Plans what a nats-server adds to /etc/nats. The caller writes each changed file as `<file>.new`. */
  addServer(host: string, cluster: ClusterFile, healthUrl: string, serverCount: number): void {
    const folder = this.#addFolder(host, "nats");
    const [main, changed] = [cluster.source.file, cluster.changed()];
    const names: string[] = [];
    for (const path of changed.keys()) {
      const name = relative(dirname(main), path);
      names.push(name);
      // This is a copy, because restart.sh must compare with the text from which the new file was made.
      this.files.set(join(folder, SETUP, stagedName(name, "old")), cluster.texts.get(path)!);
      this.#links.set(join(folder, SETUP, stagedName(name, "new")), `${path}.new`);
    }
    const script = restartScript(basename(main), names, healthUrl, serverCount);
    this.files.set(join(folder, SETUP, "restart.sh"), script);
    if (changed.values().some((text) => text.includes(CLUSTER_TLS.cert_file)))
      this.#addCertificate(join(folder, "leaf-tls"), host, ["tls.crt", "tls.key", "region.crt"]);
  }

  /** Creates the links that do not exist yet, in folders that only their owner can open. The links are
   *  relative, so the region's folder and the certificates can be moved together. */
  createLinks(): void {
    for (const [path, target] of this.#links) {
      mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
      if (lstatSync(path, { throwIfNoEntry: false }) === undefined)
        symlinkSync(relative(realpathSync(dirname(path)), target), path);
    }
  }

  #addFolder(host: string, program: "isthmus" | "nats"): string {
    const folder = join(this.output, "hosts", withoutBrackets(host), program);
    this.folders.push(folder);
    return folder;
  }

  #addCertificate(folder: string, host: string, names: readonly string[]): void {
    const sourceOf = (name: string) => join(this.certificates, withoutBrackets(host), name);
    // A host that sent a signing request already has its key.
    const keepsKey = existsSync(sourceOf("tls.csr")) && !existsSync(sourceOf("tls.key"));
    for (const name of names)
      if (name !== "tls.key" || !keepsKey) this.#require(join(folder, name), sourceOf(name));
  }

  #require(path: string, target: string): void {
    this.#links.set(path, target);
    if (!existsSync(target) && !this.missing.has(dirname(path)))
      this.missing.set(dirname(path), resolve(target));
  }
}
