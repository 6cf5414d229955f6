// The load generator, which divides a load among child processes. Logins reach them over IPC.

import { availableParallelism, cpus } from "node:os";
import { ownCommand } from "../own-command.ts";
import type { GeneratorAnswer, GeneratorOrder, LoadEnds } from "./generator-process.ts";
import type { Measurement } from "./load-test.ts";
import type { Workload } from "./report.ts";

/** With this environment variable, `isthmus bench` runs as a process of the generator. */
export const CHILD_VARIABLE = "ISTHMUS_LOAD_GENERATOR";

/** Another process helps only if this much of a core is idle. */
const IDLE_CORES_MIN = 0.5;

/** How long the processes have to report after they were told to stop. */
const STOP_MILLIS = 3000;

export class LoadGenerator {
  readonly #children: Child[] = [];
  #idleCores = 0;

  constructor(
    private readonly ends: LoadEnds,
    processCount: number,
  ) {
    while (this.#children.length < processCount) this.#children.push(new Child());
  }

  /** Adds a process if this machine had a core to spare during the last run. */
  addProcess(): boolean {
    if (this.#idleCores < IDLE_CORES_MIN || this.#children.length >= availableParallelism()) return false;
    this.#children.push(new Child());
    return true;
  }

  /** Resolves once a probe of each process has got through. Throws an Error with the remedy otherwise. */
  async prepare(whole: Workload): Promise<void> {
    const load = { ...whole, rate: whole.rate === null ? null : whole.rate / this.#children.length };
    await Promise.all(this.#children.map((child) => child.ask({ type: "prepare", ends: this.ends, load })));
  }

  /** Sends the prepared load, and returns a measurement for each process. */
  async run(): Promise<Measurement[]> {
    const [start, idleBefore] = [performance.now(), idleMillis()];
    const answers = await Promise.all(this.#children.map((child) => child.ask({ type: "run" })));
    this.#idleCores = (idleMillis() - idleBefore) / (performance.now() - start);
    return answers.flatMap((answer) => (answer.type === "measured" ? [answer.measurement] : []));
  }

  /** Makes `run` return at once, with what has been measured. It throws if a process is frozen. */
  stop(): void {
    for (const child of this.#children) child.tell({ type: "stop" });
    setTimeout(() => this.close(), STOP_MILLIS).unref();
  }

  /** Resolves when all processes have ended. */
  async close(): Promise<void> {
    await Promise.all(this.#children.map((child) => child.kill()));
  }
}

class Child {
  #answer = Promise.withResolvers<GeneratorAnswer>();
  #hasEnded = false;
  readonly #process = Bun.spawn([...ownCommand(), "bench"], {
    env: { ...process.env, [CHILD_VARIABLE]: "true" },
    stdio: ["ignore", "ignore", "inherit"],
    ipc: (answer: GeneratorAnswer) => this.#answer.resolve(answer),
    onExit: (_, code, signal) => {
      this.#hasEnded = true;
      const message = `a process of the load generator ended (${signal ?? `exit code ${code}`})`;
      this.#answer.resolve({ type: "failed", message });
    },
  });

  async ask(order: GeneratorOrder): Promise<GeneratorAnswer> {
    if (this.#hasEnded) throw new Error("a process of the load generator has ended");
    this.#answer = Promise.withResolvers();
    this.tell(order);
    const answer = await this.#answer.promise;
    if (answer.type === "failed") throw new Error(answer.message);
    return answer;
  }

  tell(order: GeneratorOrder): void {
    try {
      this.#process.send(order);
    } catch {
      // The process has ended, which `onExit` reports.
    }
  }

  kill(): Promise<number> {
    this.#process.kill("SIGKILL");
    return this.#process.exited;
  }
}

/** The time for which this machine's cores have been idle, in total. */
function idleMillis(): number {
  return cpus().reduce((sum, { times }) => sum + times.idle, 0);
}
