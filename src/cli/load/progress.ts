// Shows the progress of a load test on standard error.

import type { Out } from "../output.ts";
import { paceText } from "./conclusion.ts";
import { stepLine } from "./render.ts";
import type { LoadStep, Workload } from "./report.ts";

const TERMINAL_MILLIS = 1000;
const LOG_MILLIS = 10_000;

/** Moves the cursor to the start of the line and clears it. */
const CLEAR_LINE = "\r\x1b[K";

/** Prints a line for each step. Meanwhile, it rewrites one line on a terminal, and otherwise adds lines. */
export class ProgressLines {
  #timer: Timer | undefined;

  constructor(
    private readonly out: Out,
    private readonly isTerminal: boolean,
  ) {}

  began({ rate, seconds }: Workload): void {
    const start = performance.now();
    const show = (): void => {
      const elapsed = Math.round((performance.now() - start) / 1000);
      const state = elapsed > seconds ? "waiting for the last messages" : `${elapsed} of ${seconds} s`;
      const line = `${paceText(rate)}: ${state}`;
      this.out.write("stderr", this.isTerminal ? CLEAR_LINE + line : `${line}\n`);
    };
    if (this.isTerminal) show();
    this.#timer = setInterval(show, this.isTerminal ? TERMINAL_MILLIS : LOG_MILLIS);
  }

  ended(step: LoadStep): void {
    this.clear();
    this.out.write("stderr", `${stepLine(step)}\n`);
  }

  clear(): void {
    clearInterval(this.#timer);
    if (this.isTerminal) this.out.write("stderr", CLEAR_LINE);
  }
}
