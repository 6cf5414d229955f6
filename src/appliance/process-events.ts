// Handlers for signals, with the same effects as in nats-server, and for uncaught exceptions. Source:
// nats-server 2.15, signal.go.

import type { Log } from "../lib/log.ts";
import { printableLines } from "../lib/printable.ts";
import { errorText } from "../lib/unexpected.ts";
import type { Control } from "./control.ts";

/** Go's names for the signals, which nats-server uses in its log. */
const NAMES = {
  SIGINT: "interrupt",
  SIGTERM: "terminated",
  SIGHUP: "hangup",
  SIGUSR1: "user defined signal 1",
  SIGUSR2: "user defined signal 2",
} as const;

/** Exit code of Go's runtime after it has printed its stacks. */
const QUIT_CODE = 2;

const IDLE_MILLIS = 3_600_000;

/** What the handlers need of the server. */
interface Signalled {
  readonly log: Log;
  readonly control: Control;
  readonly isLame: boolean;
  stop(): Promise<void>;
  /** Internal state, for diagnosis. */
  state(): object;
}

/** Installs the handlers. `exit` ends the process. */
export function handleSignals(server: Signalled, exit: (code: number) => void): void {
  const { control } = server;
  const acts: Record<keyof typeof NAMES, () => void> = {
    SIGINT: () => void server.stop(),
    // In lame duck mode, SIGTERM does not cut the drain short.
    SIGTERM: () => {
      if (!server.isLame) void server.stop();
    },
    SIGHUP: () => void control.reload(),
    SIGUSR1: () => void control.reopenLog(),
    SIGUSR2: () => control.lameDuck(),
  };
  for (const [signal, act] of Object.entries(acts)) {
    process.on(signal, () => {
      server.log.info(`Trapped "${NAMES[signal as keyof typeof NAMES]}" signal`);
      act();
    });
  }
  process.on("SIGQUIT", () => {
    process.stderr.write(`SIGQUIT: quit\n${printableLines(JSON.stringify(server.state(), null, 2))}\n`);
    exit(QUIT_CODE);
  });
}

/** Removes the handlers of a server that has failed to start. */
export function removeHandlers(): void {
  for (const event of [...Object.keys(NAMES), "SIGQUIT", "uncaughtException", "unhandledRejection"])
    process.removeAllListeners(event);
}

/** Keeps a process without a server alive until SIGINT or SIGTERM, and ignores the other signals that a
 *  server handles. */
export function idleUntilStopped(): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  for (const signal of Object.keys(NAMES)) {
    process.on(signal, () => {
      if (signal === "SIGINT" || signal === "SIGTERM") resolve();
    });
  }
  // Signal handlers alone do not keep the event loop running.
  const timer = setInterval(() => {}, IDLE_MILLIS);
  return promise.finally(() => clearInterval(timer));
}

/** Handles uncaught exceptions in timers, promises and runtime callbacks. Such an exception is logged and the
 *  server continues, because all background work is periodic and will run again. Only a failed assertion ends
 *  the process, by a call of `exit`. */
export function handleUncaughtErrors({ log }: Pick<Signalled, "log">, exit: (code: number) => void): void {
  const caught = (error: unknown): void => {
    try {
      log.unexpected("background work", error);
    } catch (broken) {
      log.error(`Exiting after an internal error: ${errorText(broken)}`);
      exit(1);
    }
  };
  process.on("uncaughtException", caught);
  process.on("unhandledRejection", caught);
}
