// A server process under attack, with a client that measures its response time. The tests run a second
// one without attack beside it, so that the comparison doesn't depend on the load of the machine.

import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Socket } from "bun";
import { commandFor, type JsonObject } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { ServerProcess } from "../../lab/process.ts";
import { REPO_ROOT } from "../../lab/tools/nats-server.ts";
import { until } from "../../lab/wait.ts";

/** Pause between a PONG and the next PING, in milliseconds. */
const PAUSE_MILLIS = 10;

/** Minimum number of measurements for a median. */
const PINGS_MIN = 15;

export interface ServerPorts {
  readonly client: number;
  readonly monitor: number;
  readonly leaf: number;
  readonly webSocket: number;
}

export interface Readings {
  readonly mebibytes: number;
  readonly descriptors: number;
}

export class AttackedServer {
  private constructor(
    readonly ports: ServerPorts,
    readonly process: ServerProcess,
    private readonly dir: string,
  ) {}

  /** `descriptorsMax`: the process's limit of open file descriptors; inherited from this process if
   *  absent. */
  static async start(
    config: (ports: ServerPorts) => JsonObject,
    descriptorsMax?: number,
  ): Promise<AttackedServer> {
    const ports = { client: freePort(), monitor: freePort(), leaf: freePort(), webSocket: freePort() };
    const dir = mkdtempSync(join(tmpdir(), "isthmus-attack-"));
    const file = join(dir, "isthmus.yaml");
    const listen = { listen: `127.0.0.1:${ports.client}`, http: `127.0.0.1:${ports.monitor}` };
    await Bun.write(file, JSON.stringify({ ...listen, ...config(ports) }));
    const limit = descriptorsMax === undefined ? "" : `ulimit -n ${descriptorsMax}; `;
    const process = await ServerProcess.start({
      name: "Isthmus",
      command: ["sh", "-c", `${limit}exec "$@"`, "sh", ...commandFor("isthmus"), "-c", file],
      cwd: REPO_ROOT,
      ready: /Server is ready/,
      readyWithinMillis: 40_000,
    });
    return new AttackedServer(ports, process, dir);
  }

  readings(): Readings {
    const { pid } = this.process;
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    const kibibytes = Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1]);
    return { mebibytes: kibibytes / 1024, descriptors: readdirSync(`/proc/${pid}/fd`).length };
  }

  async varz(): Promise<Record<string, unknown>> {
    const answer = await fetch(`http://127.0.0.1:${this.ports.monitor}/varz`);
    return (await answer.json()) as Record<string, unknown>;
  }

  async stop(): Promise<void> {
    await this.process.stop();
    rmSync(this.dir, { recursive: true, force: true });
  }
}

/** A client that sends only PING and records the time until each PONG. */
export class Pinger {
  isGone = false;
  readonly #millis: number[] = [];
  #socket: Socket | undefined;
  #sentAt = 0;

  static async at(port: number, options: object = {}): Promise<Pinger> {
    const pinger = new Pinger();
    pinger.#socket = await Bun.connect({
      hostname: "127.0.0.1",
      port,
      socket: {
        data: (_, chunk) => pinger.#received(chunk),
        close: () => {
          pinger.isGone = true;
        },
      },
    });
    pinger.#socket.write(`CONNECT ${JSON.stringify({ verbose: false, ...options })}\r\n`);
    pinger.#ping();
    await until("a PING is answered", () => pinger.#millis.length > 0);
    return pinger;
  }

  /** The median of the measurements from now on, in milliseconds. */
  async median(): Promise<number> {
    this.#millis.length = 0;
    await until("PINGs are answered", () => this.isGone || this.#millis.length >= PINGS_MIN, 20_000);
    if (this.isGone) throw new Error("Isthmus closed the connection of a client that did nothing wrong");
    const sorted = this.#millis.toSorted((a, b) => a - b);
    return sorted[sorted.length >> 1]!;
  }

  stop(): void {
    this.#socket?.end();
  }

  #ping(): void {
    this.#sentAt = performance.now();
    this.#socket?.write("PING\r\n");
  }

  #received(chunk: Buffer): void {
    const text = chunk.toString("latin1");
    if (text.includes("PING\r\n")) this.#socket?.write("PONG\r\n");
    if (!text.includes("PONG\r\n")) return;
    this.#millis.push(performance.now() - this.#sentAt);
    setTimeout(() => this.#ping(), PAUSE_MILLIS);
  }
}
