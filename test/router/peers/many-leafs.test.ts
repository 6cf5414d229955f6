// Thousands of isolated leaf nodes in one account: what one of them does costs no work for each other one.

import { expect, spyOn, test } from "bun:test";
import { interest } from "../../support/leaf-peer.ts";
import { makeResumable } from "../../support/resumable-session.ts";
import { connectOf, TestServer } from "../../support/test-server.ts";

/** A server with a hub and isolated leaf nodes. Each wants a subject of its own, and one that all want. */
function serverWith(count: number) {
  const server = new TestServer({ leaf: { listen: { isolate: true }, remotes: [{}] } });
  server.hub("hub");
  server.inbound("B");
  const others = Array.from({ length: count }, (_, i) => server.spoke(`s${i}`));
  for (const [i, other] of others.entries()) other.send(`LS+ own.${i}`, "LS+ shared");
  server.client().send("SUB news 1");
  server.wait(1_000);
  return { server, others };
}

function comesAndGoes(server: TestServer): void {
  const leaf = server.rawLeaf();
  leaf.send(connectOf("new"));
  expect(interest(leaf.received())).toEqual(["LS+ news"]);
  leaf.send("LS+ own.new", "LS+ shared");
  leaf.disconnect();
}

test("a leaf node that connects, subscribes and disconnects causes no scan of the other leaf nodes", () => {
  const { server, others } = serverWith(10);
  const { session } = others[5]!;
  const read = new Set<string>();
  for (const key of ["peer", "ready", "originKey"] as const) {
    const value = session[key];
    Object.defineProperty(session, key, { get: () => read.add(key) && value });
  }
  comesAndGoes(server);
  expect([...read]).toEqual([]);
});

test("a leaf node that connects and disconnects costs as much work with 200 other leaf nodes as with 5", () => {
  const workBeside = (count: number): number[] => {
    const { server } = serverWith(count);
    const spies = [spyOn(server.core.store, "copySubject"), spyOn(server.core.store, "rowOwner")];
    comesAndGoes(server);
    return spies.map(({ mock }) => mock.calls.length);
  };
  expect(workBeside(200)).toEqual(workBeside(5));
});

test("the number of an account's leaf nodes leaves out those that are disconnected or closed", () => {
  const { server, others } = serverWith(3);
  const count = () => server.core.leafs!.linkedCount(server.account("$G"));
  const [back, gone] = others.map(({ session }) => session);
  for (const session of [back!, gone!]) {
    makeResumable(session);
    session.linkPaused("Read Error", server.now);
  }
  expect(count()).toBe(2);
  gone!.close("Not Resumed");
  expect(count()).toBe(2);
  back!.linkResumed(server.now);
  expect(count()).toBe(3);
});
