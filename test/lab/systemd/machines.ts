// Debian machines with a real systemd, as containers in a network of their own. They know each other by name,
// and stand-ins for ssh and scp reach them.

import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { $ } from "bun";
import { ServerProcess } from "../process.ts";
import { whyNotOnPath } from "../skip.ts";
import { findNatsCli } from "../tools/nats-cli.ts";
import { findNatsServer } from "../tools/nats-server.ts";
import { until } from "../wait.ts";
import { debianRoot } from "./debian-root.ts";

const BOOT_MILLIS = 60_000;
const PATH = "/usr/local/bin:/usr/sbin:/usr/bin";

/** An interrupted test kills its children. The command behind these words then gets SIGTERM. */
const GUARD = ["timeout", "12h", "setpriv", "--pdeathsig", "TERM"];

/** Why there can be no machines here; undefined if there can. */
export function whyNoMachines(): string | undefined {
  const missing = whyNotOnPath("unshare", "nsenter", "setpriv", "ip");
  if (missing !== undefined) return missing;
  if (Bun.which("apt-get") === null) return "they need Debian or Ubuntu";
  const tried = Bun.spawnSync(["unshare", "--net", "--mount", "ip", "link", "add", "lan", "type", "bridge"]);
  return tried.success ? undefined : `they need root and namespaces: ${`${tried.stderr}`.trim()}`;
}

export interface Machine {
  readonly host: string;
  /** Its root folder on this machine. /run and /tmp are not in it. */
  readonly root: string;
  /** Runs a shell command as root in /srv, and returns both outputs. Throws them if the command fails. */
  run(command: string): Promise<string>;
  /** Shuts the machine down, and boots it again with an empty /run. */
  reboot(): Promise<void>;
  /** Ends the machine so that its peers get neither a FIN nor a reset. Returns a function that boots it. */
  cutPower(): Promise<() => Promise<void>>;
}

export class Machines {
  readonly dir = mkdtempSync(join(tmpdir(), "isthmus-machines-"));
  /** The folder with `ssh root@HOST COMMAND`, `scp` and `nats`. */
  readonly programs = join(this.dir, "bin");
  readonly #machines: Machine[] = [];
  readonly #processes: ServerProcess[] = [];

  constructor() {
    // Unlike rmSync, rm goes on when a machine that is ending deletes a file first.
    process.once("exit", () => Bun.spawnSync(["rm", "-rf", this.dir]));
    mkdirSync(this.programs);
    const enter = `nsenter --all --target "$(cat ${this.dir}/$host.pid)" env -i HOME=/root TERM=$TERM PATH=${PATH}`;
    const path = `s#^root@([^:]*):#${this.dir}/\\1#`;
    for (const [name, script] of Object.entries({
      ssh: `host=\${1#root@}; shift; exec ${enter} sh -c "cd /srv; \${*:-bash}"`,
      nats: `exec ${findNatsCli()} --no-context "$@"`,
      // The paths are not quoted, because scp expands wildcards in a remote path.
      scp: `for word; do shift; set -- "$@" $(echo "$word" | sed -E '${path}'); done; exec cp -L "$@"`,
    }))
      writeFileSync(join(this.programs, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }

  /** Starts a fresh machine, with nats-server and nats in /usr/local/bin, or else with nothing but
   *  `packages`. One call at a time. */
  async boot(host: string, packages?: string): Promise<Machine> {
    const lan = this.#processes[0] ?? (await this.#openLan());
    const root = join(this.dir, host);
    const tools = [findNatsServer("2.15")?.path, findNatsCli()].filter((path) => path !== undefined);
    await $`cp -a --reflink=auto ${await debianRoot(packages)} ${root}`;
    if (packages === undefined)
      for (const tool of tools) await $`cp --reflink=auto ${tool} ${root}/usr/local/bin/`;
    const enter = [...GUARD, "nsenter", `--net=/proc/${lan.pid}/ns/net`, "unshare", "--mount"];
    const address = addressOf(this.#machines.length);
    const run = (command: string) => this.run("ssh", `root@${host}`, command);
    const powerOn = async (): Promise<ServerProcess> => {
      rmSync(`${root}.pid`, { force: true });
      const command = [...enter, join(import.meta.dir, "boot.sh"), root, host];
      const started = await this.start(host, command, /runs systemd/);
      await run(`ip address add ${address}/24 dev host0 && ip link set host0 up`);
      await until(`${host} has booted`, () => run("systemctl is-active multi-user.target"), BOOT_MILLIS);
      return started;
    };
    const reboot = async (): Promise<void> => {
      await run("systemctl poweroff --no-block");
      const systemd = `/proc/${readFileSync(`${root}.pid`, "utf8").trim()}`;
      await until(`${host} has shut down`, () => !existsSync(systemd), BOOT_MILLIS);
      await running.stop();
      running = await powerOn();
    };
    const cutPower = async () => {
      await run("ip link set host0 down");
      await running.stop();
      return async (): Promise<void> => {
        running = await powerOn();
      };
    };
    const machine = { host, root, run, reboot, cutPower };
    this.#machines.push(machine);
    const hosts = this.#machines.map((each, index) => `${addressOf(index)} ${each.host}\n`).join("");
    for (const folder of [this.dir, ...this.#machines.map((each) => join(each.root, "etc"))])
      writeFileSync(join(folder, "hosts"), `127.0.0.1 localhost\n${hosts}`);
    let running = await powerOn();
    return machine;
  }

  /** Runs a command of this machine in `dir`, with the stand-ins in its PATH. Returns and throws as
   *  `Machine.run` does. */
  async run(...command: string[]): Promise<string> {
    const environment = { ...process.env, PATH: `${this.programs}:${process.env["PATH"]}` };
    const { exitCode, stdout } = await $`env ${command} 2>&1`
      .cwd(this.dir)
      .env(environment)
      .nothrow()
      .quiet();
    if (exitCode !== 0) throw new Error(`${command.join(" ")}: exit ${exitCode}: ${stdout}`);
    return `${stdout}`;
  }

  /** The words behind which a command of this machine reaches the machines' ports, by their names. */
  get onLan(): string[] {
    const enter = ["nsenter", `--net=/proc/${this.#processes[0]!.pid}/ns/net`, "unshare", "--mount"];
    const script = `mount --bind ${this.dir}/hosts /etc/hosts && PATH=${this.programs}:$PATH exec "$@"`;
    return [...enter, "sh", "-c", script, "sh"];
  }

  async close(): Promise<void> {
    for (const each of this.#processes.splice(0).reverse()) await each.stop();
    rmSync(this.dir, { recursive: true, force: true });
  }

  /** The process that holds the network namespace with the bridge. */
  #openLan(): Promise<ServerProcess> {
    const script = `ip link add lan up type bridge && ip address add 192.0.2.254/24 dev lan &&
      echo bridged && exec sleep infinity`;
    return this.start("lan", ["unshare", "--net", "sh", "-c", script], /bridged/);
  }

  /** Starts a process in `dir`, which runs until `close`. */
  async start(name: string, command: readonly string[], ready: RegExp): Promise<ServerProcess> {
    const started = await ServerProcess.start({ name, command, cwd: this.dir, ready });
    this.#processes.push(started);
    return started;
  }
}

function addressOf(index: number): string {
  return `192.0.2.${index + 1}`;
}
