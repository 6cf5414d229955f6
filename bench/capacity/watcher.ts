// Process with the client of another account, which sends PING every millisecond. Controlled over IPC.

import { connectLine, dialWire } from "../lib/wire-end.ts";
import { answer } from "../lib/worker.ts";
import { Probe, type Span } from "./probe.ts";

/** Starts watching at a client port, or returns the longest wait of a time span in milliseconds. */
export type Watch = { readonly port: number; readonly login: object } | Span;

let watched: { probe: Probe; answered(): Promise<void> } | undefined;

answer(async (question: Watch): Promise<number> => {
  if ("from" in question) {
    await watched!.answered();
    return watched!.probe.longestMillis(question);
  }
  watched?.probe.stop();
  const end = await dialWire(question.port);
  end.sendText(connectLine(question.login));
  await end.answered();
  watched = { probe: new Probe(end), answered: () => end.answered() };
  watched.probe.start();
  return 0;
});
