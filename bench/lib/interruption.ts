// Lets a run that is interrupted report what its current suite has measured, and end its processes.

import type { Report } from "./report.ts";

let soFar: (() => Report) | undefined;

/** A suite calls this before its first case, with a function that reports the cases that have finished. */
export function ifInterrupted(report: (() => Report) | undefined): void {
  soFar = report;
}

/** Undefined if the current suite can only report at its end. */
export function reportSoFar(): Report | undefined {
  return soFar?.();
}

const running = new Set<Bun.Subprocess>();
process.once("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});

/** For processes other than servers, which the laboratory already kills. */
export function killAtExit(child: Bun.Subprocess): void {
  running.add(child);
  void child.exited.then(() => running.delete(child));
}
