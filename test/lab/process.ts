// A server under test as a child process: start, wait for log lines, stop and kill.

import { afterAll } from "bun:test";
import type { Subprocess } from "bun";
import { watchLog } from "./unexpected-errors.ts";
import { until, within } from "./wait.ts";

/** Several processes on a busy machine take long. One that ends is noticed at once. */
const READY_MILLIS = 60_000;
/** An active server yields first and then flushes its output, which can take 5 seconds. */
const STOP_MILLIS = 10_000;
const LOG_BYTES_MAX = 8 << 20;

/** The running processes, so that a test file can check that it leaves none. */
const alive = new Set<ServerProcess>();

// If a run is interrupted or fails, no `afterAll` or `finally` runs.
process.once("exit", () => {
  for (const left of alive) left.killNow();
});
for (const [signal, code] of Object.entries({ SIGHUP: 129, SIGINT: 130, SIGTERM: 143 }))
  process.once(signal, () => process.exit(code));

export interface Launch {
  /** The name of this process in errors and logs. */
  readonly name: string;
  readonly command: readonly string[];
  readonly cwd: string;
  /** The log line that shows that the process is ready. */
  readonly ready: RegExp;
  readonly readyWithinMillis?: number;
}

export class ServerProcess {
  readonly pid: number;
  readonly name: string;
  readonly #child: Subprocess<"ignore", "pipe", "pipe">;
  #log = "";

  private constructor(launch: Launch) {
    this.name = launch.name;
    this.#child = Bun.spawn([...launch.command], {
      cwd: launch.cwd,
      // The test process may run without this optimizer. A server has it, as in production.
      env: { ...process.env, BUN_JSC_useFTLJIT: "1" },
      stdin: "ignore",
      stdout: "pipe",
      stderr: "pipe",
    });
    this.pid = this.#child.pid;
    alive.add(this);
    void this.#child.exited.then(() => alive.delete(this));
    void this.#follow(this.#child.stdout);
    void this.#follow(this.#child.stderr);
  }

  /** Starts the process and waits for its ready line. If the process exits or the line doesn't come, throws
   *  an error with the log. */
  static async start(launch: Launch): Promise<ServerProcess> {
    const started = new ServerProcess(launch);
    try {
      await until(
        `${launch.name} is ready`,
        () => launch.ready.test(started.log) || !started.running,
        launch.readyWithinMillis ?? READY_MILLIS,
      );
      if (!started.running) throw new Error(`${launch.name} ended at start`);
    } catch (error) {
      await started.kill();
      throw new Error(`${(error as Error).message}\n--- log of ${launch.name}:\n${started.log}`);
    }
    return started;
  }

  /** The standard output and standard error of the process so far; the oldest part is removed first. */
  get log(): string {
    return this.#log;
  }

  get running(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  get exitCode(): number | null {
    return this.#child.exitCode;
  }

  signal(name: NodeJS.Signals): void {
    this.#child.kill(name);
  }

  /** Sends SIGTERM, then SIGKILL after a timeout. Returns the exit code, or null if a signal ended the
   *  process. */
  async stop(): Promise<number | null> {
    if (this.running) this.#child.kill("SIGTERM");
    try {
      await within(`${this.name} stops`, this.#child.exited, STOP_MILLIS);
    } catch {
      await this.kill();
    }
    return this.#child.exitCode;
  }

  /** Kills the process without a shutdown. */
  async kill(): Promise<void> {
    if (this.running) this.#child.kill("SIGKILL");
    await this.#child.exited;
  }

  /** Sends SIGKILL without waiting for the exit. */
  killNow(): void {
    this.#child.kill("SIGKILL");
  }

  async #follow(stream: ReadableStream<Uint8Array>): Promise<void> {
    const decoder = new TextDecoder();
    for await (const chunk of stream) {
      const text = decoder.decode(chunk, { stream: true });
      watchLog(this.name, this.#log.slice(this.#log.lastIndexOf("\n") + 1) + text);
      this.#log = (this.#log + text).slice(-LOG_BYTES_MAX);
    }
  }
}

/** Call this once at the top of a test file: after the tests it fails if a process is left, and kills it. */
export function guardProcesses(): void {
  afterAll(async () => {
    const left = [...alive];
    for (const server of left) await server.kill();
    if (left.length > 0)
      throw new Error(`left running: ${left.map((p) => `${p.name} (${p.pid})`).join(", ")}`);
  });
}
