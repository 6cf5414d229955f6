// Walks the state tables through which a session and its link end.

import { expect, test } from "bun:test";
import { LINK_STATES } from "../../../src/connection/link/link-input.ts";
import { STAGES } from "../../../src/connection/session/life-cycle.ts";

/** Returns the states to which any sequence of events leads from `start`, including `start`. */
function reachable(table: Record<string, Record<string, string>>, start: string): Set<string> {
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
