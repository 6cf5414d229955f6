// Follows a document as a reader would: writes its files and runs its commands in order, with real servers.
// The first line of a code block has its marks:
//
//   file=NAME   the block is this file; into=NAME: it is merged into this file
//   run         the commands succeed; refused: they end with "no responders"
//   start       the command is a server or a subscriber, which runs until the end
//   at=HOST     the machine of the file or the command, HOST.example.com; or several: at=HOST,HOST
//   with=WHAT   the block is only for readers who have this; a test removes the mark to follow it
//
// A machine is a folder, in which ssh runs its command. Its addresses are free ports of this machine.
// What a page promises with "It prints" after a block is compared with the output.

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isMap, isSeq, parseDocument, type YAMLMap, type YAMLSeq } from "yaml";
import { FLAGS_OF_RUN, withFlags } from "./feature-flags.ts";
import { ISTHMUS_COMMAND } from "./member.ts";
import { freePort, freePortForTwoPairs } from "./ports.ts";
import { ServerProcess } from "./process.ts";
import { findTool } from "./tools/find.ts";
import { findNatsCli, whyNoNatsCli } from "./tools/nats-cli.ts";
import { findNatsServer, REPO_ROOT, whyMissing } from "./tools/nats-server.ts";
import { until } from "./wait.ts";

export interface Block {
  /** The language, then the marks. */
  readonly marks: readonly string[];
  readonly text: string;
  /** What the page says that the commands print. */
  readonly prints: readonly string[];
}

export const readPage = (path: string): string => readFileSync(join(REPO_ROOT, path), "utf8");

/** The section of a page with this heading, at any level, including the heading and its subsections. Throws
 *  unless the page has exactly one such heading outside its code blocks. */
export function sectionOf(page: string, title: string): string {
  const headings = [...page.matchAll(/^```[\s\S]*?^```$|^(#+) (.*)$/gm)].filter(([, level]) => level);
  const [start, ...others] = headings.filter(([, , text]) => text === title);
  if (start === undefined || others.length > 0)
    throw new Error(`the page has ${start === undefined ? "no" : "more than one"} section "${title}"`);
  const end = headings.find((next) => next.index > start.index && next[1]!.length <= start[1]!.length);
  return page.slice(start.index, end?.index);
}

export function blocksOf(page: string): Block[] {
  const blocks = page.matchAll(/^```(.*)\n([\s\S]*?)^```$(?:\n\n(It prints [\s\S]*?\.)\s)?/gm);
  return [...blocks].map(([, marks, text, promise = ""]) => ({
    marks: marks!.split(" "),
    text: text!,
    prints: [...promise.matchAll(/`([^`]+)`/g)].map(([, printed]) => printed!),
  }));
}

/** The commands below a heading of a page for sidecars, for another folder than `east` and other hosts. */
export function commandsFor(path: string, title: string, folder: string, hosts: string): string {
  const { text } = blocksOf(sectionOf(readPage(path), title))[0]!;
  return text
    .replace(/^\(for host in .*;/m, `(for host in ${hosts};`)
    .replace(/^host=.*/, `host=${hosts}`)
    .replaceAll(" east/", ` ${folder}/`);
}

/** Why pages can't be followed on this machine; undefined if they can. */
export function whyNoPages(): string | undefined {
  return whyMissing("2.15") ?? whyNoNatsCli();
}

/** A loop, a block for one host, or a line that is not a comment, with the lines that && joins to it. */
const COMMAND = /^\(for .*; do\n[\s\S]*?^done\)$|^host=[\s\S]*|^[^#\n](?:.*&&\n)*.*/gm;

/** Commands take turns with other processes of a busy machine. */
const COMMAND_MILLIS = 60_000;

/** Commands that find the admin socket of this machine. */
const ASKING =
  /(?<=^|^ssh \S+ )isthmus (?:status|explain|diag|healthcheck|reload|log-level|yield|dismiss)\b(?!.* --(?:url|admin))/;

/** What systemd starts. */
const SERVICE = /^ExecStart=\S+\/(.*)$/m.exec(readPage("packaging/isthmus.service"))![1]!;
const PAIR_SERVICE = /^ExecStart=\S+\/(.*)$/m.exec(readPage("packaging/isthmus@.service"))![1]!;

/** What systemd starts for each service. `systemctl` leaves a file with its name on the machine. */
const SERVICES = { isthmus: SERVICE, "nats-server": "nats-server -c nats-server.conf" };

/** The scripts of the package. Each machine seems to have it; `bun run test systemd` installs it. */
const [SCRIPTS, SCRIPTS_HERE] = ["/usr/share/isthmus/", join(REPO_ROOT, "packaging/")];

/** An expression of sed that turns the folders of a machine into its working folder. */
const FOLDERS = `s#/(etc/(isthmus|nats|default)|run/isthmus)/#./#g; s#/etc/nats#./nats#g; s#/var/lib/nats#store#g; s#${SCRIPTS}#${SCRIPTS_HERE}#g`;

/** A sidecar finds itself by its certificate, so each has an address that no other certificate has. */
const SIDECAR = /^gw-\d\./;

/** The folder of the copies that servers read. */
const HERE = ".here";

/** The reader's own machine, in the root folder of the repository. */
const READER = "";

export class Stage {
  readonly dir = mkdtempSync(join(tmpdir(), "isthmus-page-"));
  /** The feature flags that a nats-server gets, in addition to its file, when it next starts or reloads. */
  featureFlags = FLAGS_OF_RUN;
  readonly #environment: Readonly<Record<string, string>>;
  readonly #ports = new Map<string, number>();
  readonly #sidecars: string[] = [];
  #started: { readonly at: string; readonly process: ServerProcess }[] = [];
  #starting = Promise.resolve();

  constructor(environment: Readonly<Record<string, string>>) {
    const programs = join(this.dir, "bin");
    mkdirSync(programs);
    for (const [name, script] of Object.entries({
      bun: `exec ${process.execPath} "$@"`,
      isthmus: `exec ${ISTHMUS_COMMAND.join(" ")} "$@"`,
      nats: `exec ${findNatsCli()} --no-context "$@"`,
      "nats-server": `exec ${findNatsServer("2.15")?.path} "$@"`,
      nsc: `exec ${findTool("nsc")} --all-dirs ${this.dir}/nsc "$@"`,
      scp: `for last; do :; done
case $last in root@*) host=\${last#root@}; mkdir -p ${this.dir}/\${host%%:*} ;; esac
exec cp -L $(echo "$*" | sed -E '${FOLDERS}; s#root@([^:]*):#${this.dir}/\\1/#')`,
      ssh: `at=${this.dir}/\${1#root@}; shift; mkdir -p $at; cd $at
exec sh -c "$(printf '%s\\n' "$*" | sed -E '${FOLDERS}')"`,
      systemctl: `[ $1 = show ] && exit; for last; do :; done; touch ${HERE}-$last`,
      // This machine has no user for the service.
      chown: "exit 0",
      // A service starts only after the command that asks for it, so restart.sh can neither check it nor wait
      // for it here. ../systemd/rolling-restart.test.ts covers both.
      runuser: "exit 0",
      curl: `case $* in *--noproxy*/healthz) exit ;; esac; exec ${Bun.which("curl")} "$@"`,
    })) {
      writeFileSync(join(programs, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    }
    this.#environment = { ...environment, PATH: `${programs}:${process.env["PATH"]}` };
    for (const name of ["src", "packaging", "node_modules", "package.json"])
      symlinkSync(join(REPO_ROOT, name), join(this.folderOf(READER), name));
    symlinkSync(programs, join(this.folderOf(READER), "dist"));
  }

  /** Where the files of a machine are, as the page writes them. */
  folderOf(machine: string): string {
    const folder = join(this.dir, machine === READER ? "reader" : `${machine}.example.com`);
    mkdirSync(folder, { recursive: true });
    return folder;
  }

  /** Returns the address that stands in for a page's HOST:PORT. */
  address(written: string): string {
    return this.#here(written, READER);
  }

  /** Follows the text of a page, or a part of it, and returns the output of its commands. */
  async follow(page: string): Promise<string> {
    let said = "";
    for (const block of blocksOf(page)) {
      if (markOf(block, "with") !== undefined) continue;
      const commands = block.text.replaceAll("\\\n", " ").match(COMMAND) ?? [];
      for (const at of (markOf(block, "at") ?? READER).split(",")) {
        writeBlock(block, (name) => join(this.folderOf(at), name));
        for (const command of commands) {
          if (block.marks.includes("start")) await this.#start(command, at);
          if (block.marks.includes("run")) said += await this.#run(command, at, block);
          await this.#startServices();
        }
      }
    }
    return said;
  }

  /** Stops the servers of a machine, so that `systemctl` can start them again. */
  async stop(machine: string): Promise<void> {
    for (const { at, process } of this.#started) if (at === machine) await process.stop();
    this.#started = this.#started.filter(({ at }) => at !== machine);
  }

  /** Makes the servers of a machine read their files again. It does not wait for them. */
  reload(machine: string): void {
    this.#prepare(machine);
    this.signal(machine, "SIGHUP");
  }

  /** Sends a signal to the servers of a machine. If it ends them, call `stop` before they start again. */
  signal(machine: string, name: NodeJS.Signals): void {
    for (const { at, process } of this.#started) if (at === machine) process.signal(name);
  }

  async close(): Promise<void> {
    for (const { process } of this.#started.reverse()) await process.stop();
    rmSync(this.dir, { recursive: true, force: true });
  }

  /** Pages that are followed at the same time take turns here, or both could start the same service. */
  #startServices(): Promise<void> {
    const start = () => this.#startAskedServices();
    this.#starting = this.#starting.then(start, start);
    return this.#starting;
  }

  /** Starts the services that `systemctl` was asked for, unless they run. */
  async #startAskedServices(): Promise<void> {
    for (const folder of readdirSync(this.dir)) {
      for (const [service, command] of Object.entries(SERVICES)) {
        const [at, asked] = [
          folder.replace(".example.com", ""),
          join(this.dir, folder, `${HERE}-${service}`),
        ];
        if (!existsSync(asked)) continue;
        rmSync(asked);
        if (!this.#started.some((other) => other.at === at)) await this.#start(command, at);
      }
    }
  }

  #addressOf(sidecar: string): string {
    if (!this.#sidecars.includes(sidecar)) this.#sidecars.push(sidecar);
    return `127.0.1.${this.#sidecars.indexOf(sidecar) + 1}`;
  }

  /** The text with free ports in place of the addresses of the document, and folders in place of machines. */
  #here(text: string, at: string): string {
    const written = /((?:[\w-]+\.)+example\.com|127\.0\.0\.1|0\.0\.0\.0):(\d{4})\b/g;
    return text
      .replace(ASKING, "$& --admin /run/isthmus/admin.sock")
      .replace(/^systemctl .*\bisthmus$/, SERVICE)
      .replace(/^systemctl .*\bisthmus@(\w)$/, PAIR_SERVICE.replace("%i", "$$1"))
      .replaceAll(SCRIPTS, SCRIPTS_HERE)
      .replace(/^\S+\/certificates\.sh .*/, (line) =>
        line.replace(
          /(gw-\d\.\w+)\.example\.com/g,
          (host, name: string) => `${host},${this.#addressOf(name)}`,
        ),
      )
      .replace(/(?:root@)?([\w.-]+)\.example\.com:\/etc\/\w+/g, (_, machine: string) =>
        this.folderOf(machine),
      )
      .replaceAll("/var/lib/nats", "store")
      .replaceAll(/\/(?:etc|run)\/(?:isthmus|nats)\//g, "./")
      .replaceAll("/var/lib/isthmus/", "./")
      .replace(written, (_, host: string, port: string) => {
        const isName = !/^\d/.test(host);
        const machine = isName ? host.replace(".example.com", "") : at;
        const address = `${machine}:${port}`;
        if (!this.#ports.has(address))
          this.#ports.set(address, SIDECAR.test(machine) ? freePortForTwoPairs() : freePort());
        if (SIDECAR.test(machine) && host !== "127.0.0.1")
          return `${this.#addressOf(machine)}:${this.#ports.get(address)}`;
        // The certificates have both.
        return `${isName ? "localhost" : "127.0.0.1"}:${this.#ports.get(address)}`;
      });
  }

  async #run(command: string, at: string, { marks, prints }: Block): Promise<string> {
    this.#prepare(at);
    // Interest takes some time to propagate, which a reader doesn't notice.
    return until(
      `${command} goes well`,
      async () => {
        const child = Bun.spawn(["sh", "-c", this.#here(command, at)], {
          cwd: this.folderOf(at),
          env: this.#environmentOf(at),
          stdin: "ignore",
          stdout: "pipe",
          stderr: "pipe",
          timeout: COMMAND_MILLIS,
        });
        const outputs = [child.stdout, child.stderr].map((output) => new Response(output).text());
        const said = (await Promise.all(outputs)).join("");
        const isRefused = /no responders/i.test(said);
        const isRight = marks.includes("refused") ? isRefused : (await child.exited) === 0 && !isRefused;
        if (!isRight || prints.some((text) => !said.includes(text))) throw new Error(said);
        return said;
      },
      COMMAND_MILLIS,
    );
  }

  async #start(command: string, at: string): Promise<void> {
    this.#prepare(at);
    const line = this.#here(command, at).replace(/ -c (\S+)/, ` -c ${HERE}/$1`);
    const variables = Object.entries(this.#environmentOf(at)).map((pair) => pair.join("="));
    const process = await ServerProcess.start({
      name: command,
      command: ["env", ...variables, "sh", "-c", `exec ${line}`],
      cwd: this.folderOf(at),
      ready: /Server is ready|Listening on|Subscribing on/,
    });
    this.#started.push({ at, process });
  }

  /** Writes copies of the machine's configurations with the addresses of this machine, for its servers. */
  #prepare(at: string): void {
    const folder = this.folderOf(at);
    mkdirSync(join(folder, HERE), { recursive: true });
    for (const name of readdirSync(folder).filter((file) => /\.(?:yaml|conf)$/.test(file))) {
      const text = this.#here(readFileSync(join(folder, name), "utf8"), at);
      const flags = name === "nats-server.conf" ? this.featureFlags : [];
      writeFileSync(join(folder, HERE, name), withFlags(text, flags));
    }
  }

  #environmentOf(at: string): Record<string, string> {
    return { ...(process.env as Record<string, string>), ...this.#environment, HOSTNAME: at };
  }
}

export function markOf({ marks }: Block, name: string): string | undefined {
  return marks.find((mark) => mark.startsWith(`${name}=`))?.slice(name.length + 1);
}

/** Writes the file that a block names, if it names one. `pathOf` says where that file is. */
export function writeBlock(block: Block, pathOf: (name: string) => string): void {
  const [file, into] = [markOf(block, "file"), markOf(block, "into")];
  if (file !== undefined) writeFileSync(pathOf(file), block.text);
  if (into === undefined) return;
  const old = readFileSync(pathOf(into), "utf8");
  if (block.marks[0] === "conf") {
    writeFileSync(pathOf(into), replaceLines(old, block.text));
    return;
  }
  const base = parseDocument(old);
  merge(base.contents as YAMLMap, parseDocument(block.text).contents as YAMLMap);
  writeFileSync(pathOf(into), `${base}`);
}

/** Each new line replaces the line that is the same up to its first list. */
function replaceLines(text: string, more: string): string {
  const lines = text.split("\n");
  for (const line of more.trimEnd().split("\n")) {
    const at = lines.findIndex((old) => old.split("[")[0]!.trim() === line.split("[")[0]!.trim());
    if (at < 0) throw new Error(`the file has no line like ${line}`);
    lines[at] = line;
  }
  return lines.join("\n");
}

/** Adds the keys of `more` to `base`. Texts keep their quotes, which decide what is a variable. */
function merge(base: YAMLMap, more: YAMLMap): void {
  for (const { key, value } of more.items) {
    const old = base.get(key, true);
    if (isMap(old) && isMap(value)) merge(old, value);
    else if (isSeq(old) && isSeq(value) && value.items.every(isMap)) mergeEntries(old, value.items);
    else base.set(key, value);
  }
}

/** Entries with the same name or user are the same entry. */
function mergeEntries(base: YAMLSeq, more: readonly YAMLMap[]): void {
  const nameOf = (entry: YAMLMap) => entry.get("name") ?? entry.get("user");
  for (const entry of more) {
    const old = base.items.filter(isMap).find((each) => nameOf(each) === nameOf(entry));
    if (old === undefined) base.add(entry);
    else merge(old, entry);
  }
}
