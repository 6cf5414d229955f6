// Walks the state tables of a session and its link.

import { expect, test } from "bun:test";
import { INPUT_STAGES } from "../../../src/connection/link/input-stages.ts";
import { Link } from "../../../src/connection/link/link.ts";
import { LINK_STATES } from "../../../src/connection/link/link-input.ts";
import { STAGES } from "../../../src/connection/session/life-cycle.ts";

/** Returns the states to which any sequence of events leads from `start`, including `start`. */
function reachable(
  table: Record<string, Record<string, string> | readonly string[]>,
  start: string,
): Set<string> {
  const found = new Set([start]);
  for (const state of found) for (const next of Object.values(table[state]!)) found.add(next);
  return found;
}

const ENDED = ["Closed", "Aborted", "Retired"];

test("a new session can reach every stage, and a new link every state", () => {
  expect(reachable(STAGES, "Open")).toEqual(new Set(Object.keys(STAGES)));
  expect(reachable(LINK_STATES, "Reading")).toEqual(new Set(Object.keys(LINK_STATES)));
});

test("a session never returns to a stage that it has left", () => {
  for (const [stage, row] of Object.entries(STAGES))
    for (const next of Object.values(row))
      if (next !== stage) expect(reachable(STAGES, next)).not.toContain(stage);
});

test("a session ends when its transport is lost, and no later event changes how it ended", () => {
  for (const { lost } of Object.values(STAGES)) {
    expect(ENDED).toContain(lost);
    expect([...reachable(STAGES, lost)]).toEqual([lost]);
  }
});

test("a link whose transport has closed never returns to reading", () => {
  for (const { disconnected } of Object.values(LINK_STATES))
    expect(reachable(LINK_STATES, disconnected)).not.toContain("Reading");
});

test("a closed link stays closed, and holds no input once it is drained", () => {
  for (const { close } of Object.values(LINK_STATES)) {
    expect(reachable(LINK_STATES, close)).toEqual(new Set(["Closed", "Discarding"]));
    expect(LINK_STATES[close].drained).toBe("Closed");
  }
});

test("a new link can reach every input stage, and ciphertext or frames never reach a session", () => {
  expect(reachable(INPUT_STAGES, "Session").add("Ignored")).toEqual(new Set(Object.keys(INPUT_STAGES)));
  for (const stage of ["Ciphertext", "Frames", "Probe", "Ignored"])
    expect(reachable(INPUT_STAGES, stage)).not.toContain("Session");
});

test("a link refuses an input stage that cannot follow, and stays deaf once it ignores its input", () => {
  const link = new Link({ now: () => 0 }, { write: () => 0, end() {}, terminate() {} });
  const received: number[] = [];
  link.divert("HttpRequest", (chunk) => received.push(...chunk));
  expect(() => link.endDiversion()).toThrow("the input stage Session cannot follow HttpRequest");
  link.data(Uint8Array.of(1));
  link.ignoreInput();
  link.divert("Upgrading", (chunk) => received.push(...chunk));
  link.data(Uint8Array.of(2));
  expect(received).toEqual([1]);
});
