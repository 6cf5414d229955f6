// Which missing connections keep a rollout from beginning.

import { expect, test } from "bun:test";
import { accountWarnings, type ServerState, startProblems } from "../../src/cli/rollout-state.ts";

function server(name: string, missing: string[], accountsDown: string[] = []): ServerState {
  const role = name === "east/1" ? "active" : "standby";
  const gateways = ["east/1", "east/2", ...(missing.includes("north") ? [] : ["north/1"])];
  const servers = [{ name, role, link: "self", missing }] as const;
  const region = { name: "east", active: "east/1", since: "", reason: "", servers: [...servers] };
  const accountsUp = ["A", "B"].filter((account) => !accountsDown.includes(account));
  return { name, id: name, region, gateways, accountsUp, accountsDown };
}

test("a missing region counts only if another server reaches it", () => {
  const standby = server("east/2", ["north"]);
  expect(startProblems([server("east/1", ["north"]), standby])).toEqual([]);
  expect(startProblems([server("east/1", []), standby])).toEqual(["east/2 is missing north"]);
});

test("an account that is down does not keep a rollout from beginning, and is named", () => {
  const [active, standby] = ["east/1", "east/2"].map((name) => server(name, ["1 account"], ["A"]));
  expect(startProblems([active!, standby!])).toEqual([]);
  expect(startProblems([server("east/1", []), standby!])).toEqual([]);
  expect(accountWarnings([server("east/1", []), standby!])).toEqual([
    "warning: east/2 is not connected to the cluster in account A",
  ]);
});

test("no server has to be active while all accounts are down", () => {
  const waiting = (name: string, accountsDown: string[]): ServerState => {
    const state = server(name, [], accountsDown);
    const servers = [{ name, role: "candidate" as const, link: "self" as const, missing: [] }];
    return { ...state, region: { ...state.region, active: "", servers } };
  };
  expect(startProblems(["east/1", "east/2"].map((name) => waiting(name, ["A", "B"])))).toEqual([]);
  expect(startProblems(["east/1", "east/2"].map((name) => waiting(name, ["A"])))).toHaveLength(1);
});
