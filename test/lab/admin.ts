// A server process with an admin socket, for tests of the admin API.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ISTHMUS_COMMAND, startWithFile } from "./member.ts";
import type { ServerProcess } from "./process.ts";

export interface Ports {
  readonly nats: readonly string[];
  readonly monitoring: readonly string[];
  readonly gateway: readonly string[];
  readonly leafnodes: readonly string[];
}

export class IsthmusProcess {
  private constructor(
    readonly process: ServerProcess,
    readonly ports: Ports,
    readonly file: string,
    readonly socket: string,
  ) {}

  /** Starts a server with these settings plus a client listener, monitoring and an admin socket; all
   *  files are in `dir`. */
  static async start(dir: string, settings: object = {}): Promise<IsthmusProcess> {
    const file = join(dir, "isthmus.yaml");
    const socket = join(dir, "admin.sock");
    const common = { listen: "127.0.0.1:-1", http: "127.0.0.1:-1", ports_file_dir: dir, admin: socket };
    await Bun.write(file, JSON.stringify({ ...common, ...settings }));
    const started = await startWithFile(ISTHMUS_COMMAND, file, "isthmus");
    const ports = readFileSync(join(dir, `isthmus_${started.pid}.ports`), "utf8");
    return new IsthmusProcess(started, JSON.parse(ports) as Ports, file, socket);
  }

  ask(path: string, init: RequestInit = {}): Promise<Response> {
    return fetch(`http://isthmus${path}`, { ...init, unix: this.socket });
  }

  /** The HTTP status and the JSON body of the response. */
  async json(path: string, init: RequestInit = {}): Promise<[number, unknown]> {
    const answer = await this.ask(path, init);
    return [answer.status, await answer.json()];
  }

  /** Replaces the configuration file. */
  async rewrite(change: (settings: Record<string, unknown>) => object): Promise<void> {
    await Bun.write(
      this.file,
      JSON.stringify(change((await Bun.file(this.file).json()) as Record<string, unknown>)),
    );
  }
}

/** Runs a subcommand of the isthmus program; returns its output and exit code. */
export async function isthmus(
  ...words: readonly string[]
): Promise<{ code: number; out: string; err: string }> {
  const child = Bun.spawn([...ISTHMUS_COMMAND, ...words], {
    stdout: "pipe",
    stderr: "pipe",
    stdin: "ignore",
  });
  const [out, err] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
  ]);
  return { code: await child.exited, out, err };
}

/** Runs a command on a terminal of 80 by 24, and returns its exit code and what the terminal showed. */
export async function isthmusOnTerminal(...words: readonly string[]): Promise<{ code: number; out: string }> {
  const chunks: Buffer[] = [];
  const ended = Promise.withResolvers<void>();
  const child = Bun.spawn([...ISTHMUS_COMMAND, ...words], {
    terminal: {
      cols: 80,
      rows: 24,
      data: (_, bytes) => void chunks.push(Buffer.from(bytes)),
      exit: () => ended.resolve(),
    },
  });
  const [code] = await Promise.all([child.exited, ended.promise]);
  child.terminal?.close();
  return { code, out: Buffer.concat(chunks).toString().replaceAll("\r\n", "\n") };
}
