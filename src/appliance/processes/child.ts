// One server process of `processes: N`, and its tie to the starter. The starter passes a Member in the
// environment. The process answers with one message when it is ready, and stops when the starter is gone.

import type { Member } from "./member.ts";

const VARIABLE = "ISTHMUS_PROCESS";

/** The first argument of a child. Because of it, `isthmus --signal` finds only the starter. */
const WORD = "process";

/** This program: an executable, or Bun with a script. */
const PROGRAM = Bun.main.startsWith("/$bunfs/")
  ? [process.execPath]
  : [process.execPath, ...process.execArgv, Bun.main];

export interface ChildProcess {
  /** Resolves when the server accepts connections; never if it ends before that. */
  readonly ready: Promise<void>;
  /** Resolves with the words for the log, such as `ended with exit code 1`. */
  readonly ended: Promise<string>;
  signal(name: NodeJS.Signals): void;
}

/** Runs this program again with the same arguments. A process that the system cannot create ends at once. */
export function spawnChild(member: Member): ChildProcess {
  const { promise: ready, resolve } = Promise.withResolvers<void>();
  try {
    const child = Bun.spawn([...PROGRAM, WORD, ...commandLine()], {
      env: { ...process.env, [VARIABLE]: JSON.stringify(member) },
      stdio: ["ignore", "inherit", "inherit"],
      // Ctrl-C in a terminal reaches only the starter, which passes it on.
      detached: true,
      ipc: () => resolve(),
    });
    const ended = child.exited.then(
      (code) =>
        `ended with ${child.signalCode === null ? `exit code ${code}` : `signal ${child.signalCode}`}`,
    );
    return { ready, ended, signal: (name) => child.kill(name) };
  } catch (error) {
    const ended = Promise.resolve(`could not be created: ${(error as Error).message}`);
    return { ready, ended, signal: () => {} };
  }
}

/** What the starter has passed; null unless a starter runs this process. */
export function ownMember(): Member | null {
  const passed = process.env[VARIABLE];
  return process.argv[2] === WORD && passed !== undefined ? (JSON.parse(passed) as Member) : null;
}

/** The arguments of this program as the operator wrote them. */
export function commandLine(): string[] {
  return process.argv.slice(ownMember() === null ? 2 : 3);
}

/** In a child: reports that the server is ready. Calls `stop` when the starter is gone, also if it was killed
 *  or has ended already. */
export function reportToStarter(stop: () => void): void {
  process.on("disconnect", stop);
  process.send?.("ready", (error: Error | null) => error && stop());
}
