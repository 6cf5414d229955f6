// Which missing connections keep a rollout from beginning.

import { expect, test } from "bun:test";
import { type ServerState, startProblems } from "../../src/cli/rollout-state.ts";

function server(name: string, lacks: string[], accountsDown: string[] = []): ServerState {
  const role = name === "east/1" ? "active" : "standby";
  const gateways = ["east/1", "east/2", ...(lacks.includes("north") ? [] : ["north/1"])];
  const servers = [{ name, role, link: "self", lacks }] as const;
  const region = { name: "east", active: "east/1", since: "", reason: "", servers: [...servers] };
  return { name, id: name, region, gateways, accountsDown };
}

test("a missing region counts only if another server reaches it, and a missing account always", () => {
  const standby = server("east/2", ["north"]);
  expect(startProblems([server("east/1", ["north"]), standby])).toEqual([]);
  expect(startProblems([server("east/1", []), standby])).toEqual(["east/2 lacks north"]);
  expect(startProblems(["east/1", "east/2"].map((name) => server(name, ["1 account"], ["A"])))).toHaveLength(
    2,
  );
});
