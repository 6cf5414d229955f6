// A server process under attack, with a client that measures its response time. The tests run a second
// one without attack beside it, so that the comparison doesn't depend on the load of the machine.

import { readdirSync, readFileSync } from "node:fs";
import type { Socket } from "bun";
import { commandFor, type JsonObject, type Member } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { freePorts, type Ports } from "../../lab/ports.ts";
import type { ServerProcess } from "../../lab/process.ts";
import { World } from "../../lab/topology/world.ts";
import { until } from "../../lab/wait.ts";

/** Pause between a PONG and the next PING, in milliseconds. */
const PAUSE_MILLIS = 10;

/** Minimum number of measurements for a median. */
const PINGS_MIN = 15;

export interface Readings {
  readonly mebibytes: number;
  readonly descriptors: number;
}

export class AttackedServer {
  private constructor(
    readonly ports: Ports,
    private readonly world: World,
    private readonly member: Member,
  ) {}

  get process(): ServerProcess {
    return this.member.process;
  }

  /** `descriptorsMax`: the process's limit of open file descriptors; inherited from this process if
   *  absent. */
  static async start(config: (ports: Ports) => JsonObject, descriptorsMax?: number): Promise<AttackedServer> {
    const [world, ports] = [new World(), freePorts()];
    const member = world.add("Isthmus", "isthmus", config(ports), ports);
    const limit = descriptorsMax === undefined ? "" : `ulimit -n ${descriptorsMax}; `;
    member.command = ["sh", "-c", `${limit}exec "$@"`, "sh", ...commandFor("isthmus")];
    await world.startAll();
    return new AttackedServer(ports, world, member);
  }

  readings(): Readings {
    const { pid } = this.process;
    const status = readFileSync(`/proc/${pid}/status`, "utf8");
    const kibibytes = Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1]);
    return { mebibytes: kibibytes / 1024, descriptors: readdirSync(`/proc/${pid}/fd`).length };
  }

  varz(): Promise<Record<string, unknown>> {
    return monitor(this.member, "varz");
  }

  stop(): Promise<void> {
    return this.world.close();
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
