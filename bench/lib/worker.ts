// Controls a process that plays a role in a case: sends one request at a time and waits for its response. The
// script of that process calls `answer`.

import { killAtExit } from "./interruption.ts";
import { onCores } from "./machine.ts";

interface Reply {
  readonly value?: unknown;
  readonly error?: string;
}

export class Worker<Question, Answer> {
  readonly #child: Bun.Subprocess;
  #reply: (reply: Reply) => void = () => {};

  /** Starts `script` on `cores`. `enter` is that of its network. */
  constructor(script: string, cores: string | null | undefined, enter: readonly string[] = []) {
    this.#child = Bun.spawn([...enter, ...onCores(cores), process.execPath, script], {
      // Not in the top folder, because bunfig.toml there makes the garbage collector run more often than a
      // load should.
      cwd: import.meta.dir,
      stdin: "ignore",
      stdout: "inherit",
      stderr: "inherit",
      ipc: (reply: Reply) => this.#reply(reply),
    });
    killAtExit(this.#child);
    void this.#child.exited.then((code) => this.#reply({ error: `the load process ended with ${code}` }));
  }

  get pid(): number {
    return this.#child.pid;
  }

  async ask(question: Question): Promise<Answer> {
    const reply = await new Promise<Reply>((resolve) => {
      this.#reply = resolve;
      this.#child.send(question);
    });
    if (reply.error !== undefined) throw new Error(reply.error);
    return reply.value as Answer;
  }

  async stop(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#child.exited;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}

/** In the process itself: answers every request until the bench ends. */
export function answer<Question>(perform: (question: Question) => Promise<unknown>): void {
  process.on("message", (question: Question) => {
    perform(question).then(
      (value) => process.send?.({ value } satisfies Reply),
      (error: Error) => process.send?.({ error: error.message } satisfies Reply),
    );
  });
  process.on("disconnect", () => process.exit(0));
}
