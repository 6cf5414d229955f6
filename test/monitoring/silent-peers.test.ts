// Peers that fall silent without closing their connections, in virtual time.

import { expect, test } from "bun:test";
import { problemsOf } from "../../src/monitoring/status/problems/problems.ts";
import { severityOf } from "../../src/monitoring/status/problems/severity.ts";
import { TestServer } from "../support/test-server.ts";

const kindsAt = ({ core }: TestServer): string[] => problemsOf(core).map(({ kind }) => kind);

function pass(server: TestServer, seconds: number): void {
  for (let i = 0; i < seconds * 10; i++) server.wait(100);
}

test.each([
  ["a single sidecar", {}, {}, ["account down"]],
  ["the sidecar of a region that only dials out", { gateway: null }, { hub: true }, ["account down"]],
  ["an edge server, which keeps its interval,", { gateway: null }, {}, ["no progress"]],
])("a frozen hub: %s has these problems after 46 s", (_who, options, remote, kinds) => {
  for (const reloads of [false, true]) {
    const server = new TestServer({ ...options, leaf: { remotes: [remote] } });
    const hub = server.hub("east");
    if (reloads) server.core.leafs!.reconfigure(server.core.leafs!.options, server.core.now());
    pass(server, 20);
    expect(kindsAt(server)).toEqual([]);
    hub.answersPings = false;
    pass(server, 46);
    expect(kindsAt(server)).toEqual(kinds);
  }
});

test("an accepted leaf node without progress is a problem only if it is heard from, and never critical", () => {
  const server = new TestServer({ leaf: { remotes: [{}] } });
  const [edge, hub] = [server.spoke("edge"), server.hub("east")];
  const stall = ({ session }: typeof edge): void => {
    for (let i = 0; i < 20; i++) {
      pass(server, 1);
      session.progress.check(true, true, server.core.now());
    }
  };
  edge.answersPings = false;
  stall(edge);
  expect(kindsAt(server)).toEqual([]);
  edge.send("PING");
  const circumstances = {
    isAtStandby: false,
    isAboutActive: false,
    lastedMillis: null,
  };
  expect(kindsAt(server).map((kind) => [kind, severityOf(kind, circumstances) === "critical"])).toEqual([
    ["leaf node stalled", false],
  ]);
  stall(hub);
  expect(kindsAt(server)).toContain("no progress");
});
