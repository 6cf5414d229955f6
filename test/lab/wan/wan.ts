// A packet network between sites. Each site is a network namespace with its own loopback, system settings and
// host name. The namespaces have no names, so the kernel removes each with its last process.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Subprocess } from "bun";
import { whyNotOnPath } from "../skip.ts";
import { INNER_HOST, PREFIX } from "./packet.ts";
import { type Conditions, SOUND } from "./uplink.ts";

export interface Site {
  /** The name under which all sites reach it. */
  readonly hostName: string;
  /** The address on which a server listens that other sites are to reach. */
  readonly listenHost: string;
  /** Put before a command to run it in this site. The process id stays that of the command. */
  readonly enter: readonly string[];
  readonly conditions: Conditions;
  /** Changes its uplink; faults/packet-faults.ts has the usual changes. */
  change(change: Partial<Conditions>): void;
  /** Runs a command in this site, such as `ss -ti`, and returns its output. Throws if it fails. */
  run(...command: readonly string[]): string;
  /** Makes these ports of its loopback reachable at the loopback of the tests. */
  forward(ports: readonly number[]): Promise<void>;
}

/** Why this machine cannot have a `Wan`; undefined if it can. */
export function whyNoWan(): string | undefined {
  const missing = whyNotOnPath("unshare", "nsenter", "mount", "ip");
  if (missing !== undefined) return missing;
  const trial = Bun.spawnSync(["unshare", "--net", "--mount", "ip", "tuntap", "add", "mode", "tun"]);
  return trial.success ? undefined : "a network namespace with a TUN device needs root";
}

/** The folders of networks that are not closed. An interrupted run leaves none behind. */
const dirs = new Set<string>();
process.once("exit", () => {
  for (const dir of dirs) rmSync(dir, { recursive: true, force: true });
});

export class Wan<Name extends string = string> {
  readonly sites = {} as Record<Name, Site>;
  readonly #dir = mkdtempSync(join(tmpdir(), "isthmus-wan-"));
  readonly #children: Subprocess<"pipe">[] = [];

  /** Site `east` has the host name `east.test`. */
  static async open<Name extends string>(roundTripMillis: number, ...names: Name[]): Promise<Wan<Name>> {
    const wan = new Wan<Name>();
    dirs.add(wan.#dir);
    const { child, output } = await wan.#start("delay-line.ts", names.length, roundTripMillis / 2);
    for (const [index, fd] of (JSON.parse(output) as number[]).entries())
      wan.sites[names[index]!] = wan.#siteOf(names[index]!, index, child, `/proc/${child.pid}/fd/${fd}`);
    wan.#writeHosts();
    return wan;
  }

  async close(): Promise<void> {
    for (const child of this.#children.splice(0)) {
      await child.stdin.end();
      await child.exited;
    }
    rmSync(this.#dir, { recursive: true, force: true });
    dirs.delete(this.#dir);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #siteOf(name: string, index: number, line: Subprocess<"pipe">, namespace: string): Site {
    const hostName = `${name}.test`;
    const withHosts = ["sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', join(this.#dir, hostName)];
    const site = {
      hostName,
      listenHost: `${PREFIX}.${index}.${INNER_HOST}`,
      enter: ["nsenter", `--net=${namespace}`, "unshare", "--mount", "--propagation=private", ...withHosts],
      conditions: SOUND,
      change: (change: Partial<Conditions>): void => {
        site.conditions = { ...site.conditions, ...change };
        line.stdin.write(`${JSON.stringify([index, change])}\n`);
        void line.stdin.flush();
        if (change.host !== undefined) this.#writeHosts();
      },
      run: (...command: readonly string[]): string => {
        const ran = Bun.spawnSync([...site.enter, ...command], { stderr: "pipe" });
        if (!ran.success) throw new Error(`${command.join(" ")} in ${name}: ${ran.stderr}`);
        return ran.stdout.toString();
      },
      forward: async (ports: readonly number[]): Promise<void> => {
        await this.#start("port-forward.ts", namespace, ...ports);
      },
    };
    return site;
  }

  /** A site knows itself by its inner address, so that its servers reach each other without the WAN. */
  #writeHosts(): void {
    const sites = Object.values<Site>(this.sites);
    for (const own of sites) {
      const lines = sites.map((site, index) => {
        return `${PREFIX}.${index}.${site === own ? INNER_HOST : site.conditions.host} ${site.hostName}\n`;
      });
      writeFileSync(join(this.#dir, own.hostName), `127.0.0.1 localhost\n${lines.join("")}`);
    }
  }

  /** Starts a script of this folder, and waits for its first output. If it fails, the network closes. */
  async #start(script: string, ...args: readonly (string | number)[]) {
    const command = [process.execPath, join(import.meta.dir, script), ...args.map(String)];
    const child = Bun.spawn(command, { stdin: "pipe", stderr: "pipe" });
    this.#children.push(child);
    const { value } = await child.stdout.getReader().read();
    if (value !== undefined) return { child, output: Buffer.from(value).toString() };
    await this.close();
    throw new Error(`${script} did not start: ${await child.stderr.text()}`);
  }
}
