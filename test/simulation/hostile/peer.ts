// One end of a connection that the test plays: it reads lines, answers PINGs and writes text.

import type { VirtualClock } from "../clock.ts";
import { type Line, LineReader, Outlet } from "../frames.ts";
import type { End } from "../network.ts";

export class Peer {
  readonly #outlet: Outlet;

  constructor(
    clock: VirtualClock,
    readonly end: End,
    onLine: (line: Line) => void,
    gone: () => void = () => {},
  ) {
    const reader = new LineReader();
    this.#outlet = new Outlet(clock, end);
    const data = (chunk: Uint8Array): void => {
      for (const line of reader.feed(chunk)) {
        if (line.verb === "PING") this.send("PONG\r\n");
        else onLine(line);
      }
    };
    end.events = { data, drain: () => this.#outlet.flush(), gone };
  }

  get isOpen(): boolean {
    return !this.end.connection.isOver;
  }

  send(text: string): void {
    this.#outlet.put(text);
  }
}

/** The reply of a message; "" without one. `skipped`: the number of words up to the subject or sid. */
export function replyOf({ verb, args }: Line, skipped: number): string {
  const [first = "", second = ""] = args.slice(skipped, verb === "HMSG" ? -2 : -1);
  if (first === "+") return second;
  return first === "|" ? "" : first;
}
