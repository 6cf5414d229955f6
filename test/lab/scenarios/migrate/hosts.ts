// Hosts for a page that restarts services by ssh. Each host is a folder and a loopback address of its own, so
// commands and files keep their names and ports; a service reads a copy of its files with that address and
// folder in their place. Unlike on a Stage, `systemctl` returns when the service has started or stopped.

import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { ISTHMUS_COMMAND } from "../../member.ts";
import { blocksOf, readPage } from "../../page.ts";
import { freePort } from "../../ports.ts";
import { ServerProcess } from "../../process.ts";
import { findNatsServer, type NatsLine, REPO_ROOT } from "../../tools/nats-server.ts";
import { until } from "../../wait.ts";

export type Service = "isthmus" | "nats-server";

const FOLDERS = "/(etc/(isthmus|nats|default)|run/isthmus|var/lib/nats)";
const [SCRIPTS, SCRIPTS_HERE] = ["/usr/share/isthmus/", join(REPO_ROOT, "packaging/")];
const ISTHMUS_ARGUMENTS = /^ExecStart=\S+ (.*)$/m.exec(readPage("packaging/isthmus.service"))![1]!;

const COMMAND_MILLIS = 300_000;

/** A command whose output the page promises is repeated for so long. */
const PRINTS_MILLIS = 90_000;

export class Hosts {
  readonly dir = mkdtempSync(join(tmpdir(), "isthmus-hosts-"));
  /** Two bytes of all addresses. Like a port, it differs between the tests that run at the same time. */
  readonly #network = freePort();
  /** All processes so far, and the latest of each host and service. */
  readonly processes: ServerProcess[] = [];
  readonly #services = new Map<string, ServerProcess>();
  readonly #systemd = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    idleTimeout: 0,
    fetch: async (request) => {
      const [host, action, ...rest] = (await request.text()).split(" ");
      const service = rest.at(-1) as Service;
      if (service !== "isthmus" && service !== "nats-server") return new Response(null, { status: 404 });
      if (action !== "restart" && action !== "disable") return new Response();
      await this.#services.get(`${host} ${service}`)?.stop();
      if (action === "restart") await this.start(host!, service);
      return new Response();
    },
  });

  constructor(
    readonly names: readonly string[],
    private readonly release: NatsLine,
    private readonly environment: Readonly<Record<string, string>>,
  ) {
    const here = `s#${FOLDERS}#$ROOT&#g; s#${SCRIPTS}#${SCRIPTS_HERE}#g; s#127.0.0.1:#$(cat address):#g`;
    const programs = {
      isthmus: `case $1 in status) set -- "$@" --admin "$ROOT/run/isthmus/admin.sock" ;; esac
exec ${ISTHMUS_COMMAND.join(" ")} "$@"`,
      scp: `exec cp $(echo "$*" | sed -E 's#root@([^:]*):#${this.dir}/\\1#')`,
      ssh: `export HOST=\${1#root@}; export ROOT=${this.dir}/$HOST; shift; cd $ROOT
exec sh -c "$(printf '%s\\n' "$*" | sed -E "${here}")"`,
      systemctl: `exec curl --fail --silent --data "$HOST $*" ${this.#systemd.url}`,
      // This machine has no user for the service.
      chown: "exit 0",
    };
    for (const folder of ["bin", "reader"]) mkdirSync(join(this.dir, folder));
    for (const [name, script] of Object.entries(programs))
      writeFileSync(join(this.dir, "bin", name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    for (const host of names) {
      this.write(host, "address", this.addressOf(host));
      for (const folder of ["etc/isthmus", "run/isthmus"])
        mkdirSync(join(this.dir, host, folder), { recursive: true });
    }
  }

  addressOf(host: string): string {
    return `127.${this.#network >> 8}.${this.#network & 255}.${this.names.indexOf(host) + 1}`;
  }

  /** The host "reader" is the folder in which the commands of the page run. */
  write(host: string, path: string, text: string): void {
    const file = join(this.dir, host, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }

  read(host: string, path: string): string {
    return readFileSync(join(this.dir, host, path), "utf8");
  }

  /** Runs the commands of a part of a page, each once, and returns their output. Throws if one fails. */
  async follow(page: string): Promise<string> {
    let said = "";
    for (const { text, prints } of blocksOf(page).filter(({ marks }) => marks.includes("run"))) {
      for (const command of text.replaceAll("\\\n", " ").trim().split("\n")) {
        said += await (prints.length === 0 ? this.run(command) : this.#untilPrinted(command, prints));
      }
    }
    return said;
  }

  #untilPrinted(command: string, prints: readonly string[]): Promise<string> {
    const attempt = async (): Promise<string> => {
      const output = await this.run(command).catch(String);
      if (prints.every((promised) => output.includes(promised))) return output;
      // Each attempt starts a process.
      await Bun.sleep(1_000);
      throw new Error(output);
    };
    return until(`${command} prints ${prints}`, attempt, PRINTS_MILLIS);
  }

  /** Returns the output; throws it if the command fails. */
  async run(command: string): Promise<string> {
    const child = Bun.spawn(["sh", "-c", `${command.replaceAll(SCRIPTS, SCRIPTS_HERE)} 2>&1`], {
      cwd: join(this.dir, "reader"),
      env: { ...process.env, ...this.environment, PATH: `${this.dir}/bin:${process.env["PATH"]}` },
      stdin: "ignore",
      timeout: COMMAND_MILLIS,
    });
    const said = await new Response(child.stdout).text();
    if ((await child.exited) !== 0) throw new Error(`${command}\n${said}`);
    return said;
  }

  /** Does nothing if the service runs. */
  async start(host: string, service: Service): Promise<void> {
    if (this.runs(host, service)) return;
    const folder = service === "isthmus" ? "/etc/isthmus" : "/etc/nats";
    const copy = join(this.dir, host, `running-${service}`);
    cpSync(join(this.dir, host, folder), copy, { recursive: true });
    for (const name of readdirSync(copy).filter((file) => /\.(?:yaml|conf)$/.test(file)))
      writeFileSync(join(copy, name), this.#here(readFileSync(join(copy, name), "utf8"), host));
    const command =
      service === "isthmus"
        ? [...ISTHMUS_COMMAND, ...this.#here(ISTHMUS_ARGUMENTS.replace(folder, "."), host).split(" ")]
        : [findNatsServer(this.release)!.path, "-c", "nats.conf", "--addr", this.addressOf(host)];
    const variables = Object.entries(this.environment).map((pair) => pair.join("="));
    const name = `${host} ${service}`;
    const launch = { name, command: ["env", ...variables, ...command], cwd: copy, ready: /Server is ready/ };
    const started = await ServerProcess.start(launch);
    this.processes.push(started);
    this.#services.set(name, started);
  }

  runs(host: string, service: Service): boolean {
    return this.#services.get(`${host} ${service}`)?.running === true;
  }

  #here(text: string, host: string): string {
    return text
      .replaceAll(/\b(?:0\.0\.0\.0|127\.0\.0\.1)\b/g, this.addressOf(host))
      .replaceAll(/[\w.-]+\.example\.com/g, (name) => this.addressOf(name))
      .replaceAll(new RegExp(FOLDERS, "g"), `${join(this.dir, host)}$&`);
  }

  /** `INTEROP_LOGS=1` prints the logs. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#systemd.stop(true);
    await Promise.all(this.#services.values().map((service) => service.kill()));
    if (process.env["INTEROP_LOGS"])
      for (const { name, log } of this.processes) console.error(`--- log of ${name}:\n${log}`);
    rmSync(this.dir, { recursive: true, force: true });
  }
}
