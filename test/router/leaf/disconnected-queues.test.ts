// The queue groups of a disconnected leaf node are suspended and restored in slices.

import { expect, test } from "bun:test";
import { makeResumable } from "../../support/resumable-session.ts";
import { TestServer } from "../../support/test-server.ts";

const GROUPS = 15_000;

/** An edge server with two members in each of many groups, whose link has just been found unreachable. */
function suspending() {
  const server = new TestServer();
  const [edge, other] = [server.spoke("edge"), server.spoke("other")];
  edge.send(...Array.from({ length: GROUPS }, (_, index) => `LS+ jobs.${index} q 2`));
  /** The weights that the other leaf node knows, by subject. */
  const known = new Map<string, string>();
  const read = (): typeof known => {
    for (const [verb, subject = "", , weight = ""] of other.received().map((line) => line.split(" ")))
      if (verb === "LS+" && subject.startsWith("jobs.")) known.set(subject, weight);
      else if (verb === "LS-") known.delete(subject);
    return known;
  };
  const finish = (): typeof known => {
    while (server.core.cleanup.step());
    return read();
  };
  expect(finish().size).toBe(GROUPS);
  makeResumable(edge.session);
  edge.session.linkPaused("Read Error", server.now);
  edge.session.tick(server.now + 1_000);
  return { server, edge, read, finish };
}

test("neither the suspension nor the restoration changes all groups in one step", () => {
  const { server, edge, read, finish } = suspending();
  expect(read().size).toBeWithin(1, GROUPS);
  expect(finish().size).toBe(0);
  edge.session.linkResumed(server.now);
  expect(read().size).toBeWithin(1, GROUPS);
  expect([...finish().values()]).toEqual(Array(GROUPS).fill("2"));
});

test("a link that returns during the suspension gets all groups back", () => {
  const { server, edge, finish } = suspending();
  edge.session.linkResumed(server.now);
  expect([...finish().values()]).toEqual(Array(GROUPS).fill("2"));
});

test("the restoration does not undo what the leaf node has changed since its return", () => {
  const { server, edge, read, finish } = suspending();
  finish();
  edge.session.linkResumed(server.now);
  expect([read().get("jobs.0"), read().get("jobs.1")]).toEqual([undefined, undefined]);
  edge.send("LS+ jobs.0 q 5", "LS- jobs.1 q", "LS+ jobs.new q 7");
  const known = finish();
  expect(["0", "1", "2", "new"].map((name) => known.get(`jobs.${name}`))).toEqual(["5", undefined, "2", "7"]);
});
