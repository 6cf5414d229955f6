// Rare sequences of events from the simulation, each reduced to the shortest steps.

import { expect, test } from "bun:test";
import { hash6 } from "../../../src/lib/digest.ts";
import { complete, connectOf, start, TestServer } from "../../support/test-server.ts";

test("a hub that routed a response to another region does not receive that response again", () => {
  const server = new TestServer({ leaf: { remotes: [{}] } });
  const hub = server.hub("east");
  const remote = server.outbound("B");
  const dialer = server.inbound("B");
  remote.send(start("B", "$G"), complete("B", "$G"));
  hub.send("LS+ svc", "LS+ >");
  hub.received();
  const mapped = `_GR_.${hash6("B")}.dddddd._INBOX.1`;
  dialer.send(`RMSG $G svc ${mapped} 1`, "?");
  expect(hub.received()).toContain("LMSG svc _INBOX.1 1");
  // The hub delivers the response to its own subscribers when it sends it.
  hub.send("LMSG _INBOX.1 1", "!");
  expect(remote.received()).toEqual([`RMSG $G ${mapped} 1`, "!"]);
  // The region with the requester would forward it to every interested peer, but the response came from there
  // (gateway.md §4.5).
  dialer.send("RMSG $G _INBOX.1 1", "!");
  expect(hub.received()).toEqual([]);
});

test("a reconnecting leaf node without a cluster does not receive the interest of its old connection", () => {
  const server = new TestServer();
  const old = server.spoke("edge", { cluster: "" });
  const mark = "$LDS.ofTheEdgeServerItself00";
  old.send(`LS+ ${mark}`, "LS+ x");
  // The old connection is half-open: only the leaf node has noticed its end. It is replaced, but its interest
  // still exists.
  const again = server.rawLeaf();
  again.send(connectOf("edge", { cluster: "" }));
  const advertised = again.received().filter((line) => line.startsWith("LS+"));
  expect(advertised.map((line) => line.split(" ")[1])).not.toContain(mark);
  expect(advertised).not.toContain("LS+ x");
});
